//! Takes this node out of its cluster.

use std::time::Duration;

use serde_json::Value;
use sfha_proto::message::{ForceParams, method};

use super::Session;
use crate::model::units;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone};

/// Time limit of leaving, the hand-over of the node's resources included.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(90);

pub async fn run(session: &Session, force: bool) -> Result<Vec<Sentence>, Problem> {
    let _: Value = session.call(method::LEAVE, &ForceParams { force }, LEAVE_TIMEOUT).await?;
    let mut lines = vec![(Tone::Plain, t!("done-left"))];
    if session.has_unit() && !units::disable().await {
        lines.push((Tone::Warn, t!("not-disabled")));
    }
    Ok(lines)
}
