//! Where the cluster sends its alerts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sfha_proto::Secret;
use sfha_proto::alert::Language;

pub const MAX_TARGETS: usize = 16;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertSettings {
    pub language: Language,
    /// The URL of each target, by the target's name.
    #[serde(serialize_with = "sfha_proto::secret::reveal")]
    pub targets: BTreeMap<String, Secret<String>>,
}

impl AlertSettings {
    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}
