//! What a copy and its primary agree on before each stream.

use serde::{Deserialize, Serialize};

use super::state::{Lineage, Parents, Snapshot};

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Want {
    pub has: Vec<Snapshot>,
    /// The copy is damaged, so none of its snapshots can be a parent.
    pub is_damaged: bool,
    /// The name of the snapshot of a full copy that has partly arrived.
    pub begun: Option<String>,
    /// The rights of the parent folders that the primary has not named. After a failover under an older version, a
    /// replica may be the only node that knows them.
    #[serde(default)]
    pub parents: Parents,
    /// The copy accepts a stream with holes. `btrfs receive` refuses holes before 5.19.
    #[serde(default)]
    pub takes_compact: bool,
    /// The largest size to which the host of the copy lets it grow.
    pub max_size: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Offer {
    pub lineage: Lineage,
    /// The snapshot to send; `None` if the copy has the newest.
    pub snapshot: Option<Snapshot>,
    pub parent: Option<Snapshot>,
    /// A rough upper bound for the bytes of a full copy.
    pub bytes: u64,
    /// The size of the primary's volume.
    pub size: u64,
}
