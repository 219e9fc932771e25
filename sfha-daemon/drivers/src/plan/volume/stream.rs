//! What a copy and its primary agree on before each stream.

use serde::{Deserialize, Serialize};

use super::state::{Lineage, Parents, Snapshot};

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Want {
    pub has: Vec<Snapshot>,
    /// None of them can be a parent.
    pub is_damaged: bool,
    /// The name of a snapshot of which it has the beginning.
    pub begun: Option<String>,
    /// Those that the primary has not named. After a failover under an older version, only a copy may know their rights.
    #[serde(default)]
    pub parents: Parents,
    /// The stream may have holes, and clones from its parent. `btrfs receive` refuses holes before 5.19.
    #[serde(default)]
    pub takes_compact: bool,
    /// How large its host lets the copy grow.
    pub max_size: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Offer {
    pub lineage: Lineage,
    /// `None`: the copy has the newest.
    pub snapshot: Option<Snapshot>,
    pub parent: Option<Snapshot>,
    /// A full copy has at most about so many bytes.
    pub bytes: u64,
    /// The size of the primary's volume; 0 from an older one.
    #[serde(default)]
    pub size: u64,
}
