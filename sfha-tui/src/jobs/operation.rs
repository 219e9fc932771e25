//! Asks for an operation, and watches it. The cluster carries it out whether or not anybody watches.

use jiff::Timestamp;
use serde::Serialize;
use sfha_proto::message::Begun;
use sfha_proto::operation::{OperationProblem, OperationStatus, OperationStep};
use sfha_proto::status::{ClusterStatus, Phase};

use super::watch::{Look, Verdict};
use super::{SURVEY_TIMEOUT, Session};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Tone, copies, operations, remains};

/// Begins an operation on a service, and waits until it is done or only has to start a removed project again. `watch`
/// is called with each status.
pub async fn run(
    session: &Session,
    method: &'static str,
    name: &str,
    params: &impl Serialize,
    watch: impl FnMut(&ClusterStatus),
) -> Result<(), Problem> {
    let Begun { id: id @ Some(_) } = session.call(method, params, SURVEY_TIMEOUT).await? else {
        return Ok(());
    };
    follow(session, name, id, watch).await
}

/// Like `run`, for an operation that has already begun.
pub async fn follow(
    session: &Session,
    name: &str,
    id: Option<u64>,
    mut watch: impl FnMut(&ClusterStatus),
) -> Result<(), Problem> {
    session.progress(Tone::Dim, t!("operation-goes-on"));
    let judge = |Look { answer: status, .. }: Look<'_>| {
        let operation = status.operations.iter().find(|it| it.id == id && it.name == name);
        let Some(operation) = operation.filter(|_| status.phase == Phase::Operational) else {
            return Verdict::Unknown;
        };
        watch(status);
        match operation.has_ended() || operation.step == OperationStep::Resume {
            true => Verdict::Done(problem(operation, status).map_or(Ok(()), Err)),
            false => Verdict::Wait(vec![(Tone::Plain, operations::progress(operation))]),
        }
    };
    session.watch(judge).await.map_err(|_| {
        let (text, next) = (t!("operation-unknown", name = name), t!("operation-unknown-next"));
        Problem::local("connection-lost", 1, text, Some(next))
    })?
}

pub fn problem(operation: &OperationStatus, status: &ClusterStatus) -> Option<Problem> {
    use OperationProblem::{BadSettings, CopyDown, NoAddress, NotImported, NotStopped, SettingsMissing};
    let code = match operation.problem.as_ref()? {
        NotImported => "volume-failed",
        _ if let Some(error) = &operation.error => return Some(error.clone().into()),
        BadSettings | CopyDown | SettingsMissing => "not-in-sync",
        NoAddress => "not-started",
        NotStopped => "not-stopped",
        _ => "operation-failed",
    };
    let mut lines = Vec::new();
    for service in status.services.iter().filter(|it| it.name == operation.name) {
        let named =
            service.copies.iter().filter(|it| operation.nodes.contains(&it.node) && it.problem.is_some());
        lines.extend(
            named
                .map(|copy| copies::line(service, copy, Timestamp::now()).1)
                .chain(remains::sentences(service)),
        );
    }
    Some(Problem::local(
        code,
        1,
        operations::failure(operation)?,
        (!lines.is_empty()).then(|| lines.join("\n  ")),
    ))
}
