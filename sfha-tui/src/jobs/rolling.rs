//! Restarts all copies of a database: one at a time, in the order that changed settings need.

use std::time::Duration;

use serde_json::Value;
use sfha_core::refusal::invalid;
use sfha_proto::compat::Feature;

use sfha_proto::message::{FailoverParams, NameParams, method};
use sfha_proto::replication::{CopyParams, CopyState, CopyWarningCode};
use sfha_proto::status::ServiceStatus;
use tokio::time::sleep;

use super::copies::{carry_out, find, wait};
use super::{MOVE_TIMEOUT, Session, start};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone};

/// Two rounds of calls, in which the drivers carry the primary's settings to the replicas.
const SETTLING_TIME: Duration = Duration::from_secs(5);

pub async fn restart(session: &Session, name: &str) -> Result<Vec<Sentence>, Problem> {
    session.check_version("--all-copies", Feature::WatchedCopies).await?;
    restart_replicas(session, name).await?;
    wait(session, name, None, ServiceStatus::works).await?;
    let service = find(session, name).await?;
    let primary = primary(&service)?;
    let mut warnings = service.copies.iter().filter(|it| it.node == primary).flat_map(|it| &it.warnings);
    let is_lowering = warnings.any(|it| it.code == CopyWarningCode::LoweringPending);
    match service.ready_on.iter().any(|node| node != primary) {
        true if !is_lowering => {
            session.progress(Tone::Plain, t!("rolling-move", node = primary));
            let params = FailoverParams { names: [name.to_owned()].into(), ..FailoverParams::default() };
            let _: Value = session.call(method::FAILOVER, &params, MOVE_TIMEOUT).await?;
        }
        _ => {
            session.progress(Tone::Plain, t!("rolling-primary", node = primary));
            let params = NameParams { name: name.to_owned() };
            session.change(method::SERVICE_RESTART, &params).await?;
            start::wait(session, name).await?;
        }
    }
    if is_lowering {
        restart_replicas(session, name).await?;
    }
    wait(session, name, None, ServiceStatus::works).await
}

async fn restart_replicas(session: &Session, name: &str) -> Result<(), Problem> {
    primary(&find(session, name).await?)?;
    session.progress(Tone::Plain, t!("rolling-settings"));
    sleep(SETTLING_TIME).await;
    let service = find(session, name).await?;
    let is_fatal =
        |code: &CopyWarningCode| matches!(code, CopyWarningCode::BadLines | CopyWarningCode::OtherPort);
    if service.copies.iter().flat_map(|it| &it.warnings).any(|it| is_fatal(&it.code)) {
        return Err(Problem::local("not-in-sync", 1, t!("rolling-refused"), None));
    }
    let mut replicas: Vec<_> = service.copies.iter().filter(|it| it.state != CopyState::Primary).collect();
    // A copy that works is not stopped while another is down.
    replicas.sort_by_key(|copy| service.works(copy));
    for copy in replicas {
        session.progress(Tone::Plain, t!("rolling-replica", node = copy.node.as_str()));
        let params = CopyParams { name: name.to_owned(), node: copy.node.clone() };
        carry_out(session, method::SERVICE_RESTART_COPY, &params).await.map_err(|problem| {
            match problem.is(sfha_proto::ErrorCode::NotInSync) {
                true => Problem { message: t!("rolling-stopped", node = copy.node.as_str()), ..problem },
                false => problem,
            }
        })?;
    }
    Ok(())
}

fn primary(service: &ServiceStatus) -> Result<&str, Problem> {
    service.holder.as_deref().ok_or_else(|| invalid("name", &service.name, "no-primary").into())
}
