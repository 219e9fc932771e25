//! Commands on replicated services. They end when the status shows their result.

use jiff::Timestamp;
use sfha_proto::SCHEMA;
use sfha_proto::message::{FailoverDone, FailoverParams, Moved, method};
use sfha_proto::replication::CopyParams;
use tokio::time::Instant;

use super::{ask, moves, note, session, show, show_done};
use crate::cli::Global;
use crate::jobs::copies::{carry_out, find, loss, wait};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Tone, conversion};

pub async fn rebuild(global: &Global, params: CopyParams) -> Result<(), Problem> {
    let (name, node) = (params.name.as_str(), params.node.as_str());
    let session = session(global);
    // Ignore an unknown service here: the daemon refuses the rebuild with its own error.
    let before = find(&session, name).await.ok();
    let question = before.as_ref().map(|it| conversion::question(it, node));
    ask::destructive(global, &question.unwrap_or_else(|| t!("ask-rebuild", name = name, node = node)))?;
    let mut lines = carry_out(&session, method::SERVICE_REBUILD, &params).await?;
    if before.is_some_and(|it| conversion::is_due(&it, node)) {
        match conversion::outcome(&find(&session, name).await?, node) {
            Some(done @ (Tone::Good, _)) => lines.push(done),
            Some(warning) => note(warning),
            None => {}
        }
    }
    show_done(global, &lines)
}

/// `sfha failover NAME --to NODE --accept-loss`. To a copy in sync, it is a plain move.
pub async fn accept_loss(global: &Global, params: FailoverParams) -> Result<(), Problem> {
    let name = Vec::from_iter(params.names.iter().map(String::as_str)).join(" ");
    let (service, node) = (find(&session(global), &name).await?, params.to.clone().unwrap_or_default());
    let Some(loss) = loss(&service, &node, Timestamp::now()) else {
        return moves::failover(global, params).await;
    };
    ask::typed(global, &loss, &name)?;
    let (begun, params) = (Instant::now(), CopyParams { name: name.clone(), node: node.clone() });
    session(global).change(method::SERVICE_ACCEPT_LOSS, &params).await?;
    let lines =
        wait(&session(global), &name, Some(&node), |service, copy| service.is_in_sync(&copy.node)).await?;
    let elapsed_ms = u64::try_from(begun.elapsed().as_millis()).unwrap_or(u64::MAX);
    let moves = vec![Moved { name: name.clone(), from: service.holder, to: node.clone() }];
    show(
        global,
        &FailoverDone { schema: SCHEMA, moved: vec![name], to: node, elapsed_ms, moves },
        |_, paint| paint.lines(&lines),
    )
}
