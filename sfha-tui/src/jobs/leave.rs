//! Takes this node out of its cluster, and says what a cluster loses with a node.

use serde_json::Value;
use sfha_core::config::replicas::MIN_NODES;
use sfha_core::config::volume;
use sfha_proto::message::{ForceParams, method};
use sfha_proto::status::ClusterStatus;

use super::{MOVE_TIMEOUT, Session};
use crate::model::units;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone};

pub async fn run(session: &Session, force: bool) -> Result<Vec<Sentence>, Problem> {
    let _: Value = session.call(method::LEAVE, &ForceParams { force }, MOVE_TIMEOUT).await?;
    let mut lines = vec![(Tone::Plain, t!("done-left"))];
    let mut files = std::fs::read_dir(volume::HOME).into_iter().flatten().flatten();
    let has_volume =
        session.has_unit() && files.any(|it| it.path().extension().is_some_and(|it| it == "img"));
    lines.extend(has_volume.then(|| (Tone::Warn, t!("left-volumes"))));
    if session.has_unit() && !units::disable().await {
        lines.push((Tone::Warn, t!("not-disabled")));
    }
    Ok(lines)
}

/// What the cluster no longer survives with one node less.
pub fn warnings(status: &ClusterStatus) -> Vec<Sentence> {
    let left = status.nodes.len().saturating_sub(1);
    let replicated = status.services.iter().filter(|it| it.in_sync.is_some() && left < MIN_NODES);
    let names = Vec::from_iter(replicated.map(|it| it.name.as_str())).join(", ");
    let warnings = [
        (!names.is_empty()).then(|| t!("plan-leave-replicated", names = names)),
        (left == 2 && status.quorum.device.is_none()).then(|| t!("plan-leave-two")),
    ];
    warnings.into_iter().flatten().map(|text| (Tone::Warn, text)).collect()
}
