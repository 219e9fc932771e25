//! Which folder is to blame when the examination refuses a plan.

use serde_json::Value;
use sfha_core::config::volume::Size;
use sfha_core::refusal::invalid;
use sfha_drivers::volume::length_for;
use sfha_proto::Failure;
use sfha_proto::message::ServiceChecked;
use sfha_proto::protect::ProtectParams;

use crate::control::volume_requests::{LARGEST, lacks_room};

pub struct Refusal {
    /// Another plan may succeed without the projects that use this folder.
    pub folder: Option<String>,
    pub failure: Failure,
}

impl Refusal {
    /// The service of `folder` is refused. If its volume lacks room, the failure names the largest folder in it.
    pub fn about(folder: &str, failure: Failure) -> Self {
        let detail = |key: &str| failure.details.get(key);
        let largest = detail(LARGEST).and_then(Value::as_str).zip(detail("bytes").and_then(Value::as_u64));
        let failure = match (largest, detail("node")) {
            (Some((largest, bytes)), None) => {
                invalid("folder", largest, "protect-size").with("size", Size::at_least(bytes).to_string())
            }
            (Some((largest, bytes)), Some(node)) if Size::with_margin(bytes) > Size::with_margin(0) => {
                too_large(largest, bytes, node)
            }
            _ => failure,
        };
        Self { folder: Some(folder.to_owned()), failure }
    }

    /// A node refuses the volumes together. If it lacks room, the largest folder of the largest volume is to blame.
    /// If no volume owes its size to its files, the operator has to choose.
    pub fn of_room(failure: Failure, found: &[ServiceChecked], wishes: &ProtectParams) -> Self {
        let Some(node) = failure.details.get("node").filter(|_| lacks_room(&failure)) else {
            return failure.into();
        };
        let volumes = found.iter().filter_map(|it| it.volume.as_ref());
        let large =
            volumes.filter(|it| wishes.size_bytes.is_none() && it.size_bytes > Size::with_margin(0).0);
        match large
            .max_by_key(|it| it.size_bytes)
            .and_then(|it| it.folders.iter().max_by_key(|(_, bytes)| bytes))
        {
            Some((folder, bytes)) => Self::about(folder, too_large(folder, *bytes, node)),
            None => {
                let size = Size(needed_bytes(found)).to_string();
                invalid("size", &size, "protect-room").with("node", node.clone()).into()
            }
        }
    }
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Self {
        Self { folder: None, failure }
    }
}

/// The room that each node needs for all new volumes together. Each one fits alone, but they all lie on one disk.
pub fn needed_bytes(found: &[ServiceChecked]) -> u64 {
    found.iter().filter_map(|it| it.volume.as_ref()).map(|it| length_for(it.size_bytes)).sum()
}

fn too_large(folder: &str, bytes: u64, node: &Value) -> Failure {
    invalid("folder", folder, "protect-large")
        .with("size", Size::at_least(bytes).to_string())
        .with("node", node.clone())
}
