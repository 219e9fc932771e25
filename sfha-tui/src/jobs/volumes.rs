//! Follows the volume of a service, and returns it to a snapshot.

use serde_json::Value;
use sfha_proto::ErrorCode;
use sfha_proto::message::{NameParams, method};
use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::volume::SnapshotParams;
use tokio::time::{Instant, sleep};

use super::copies::{self, STATUS_INTERVAL};
use super::{CHANGE_TIMEOUT, READ_TIMEOUT, SURVEY_TIMEOUT, Session, start};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// As the status shows it, a kept snapshot has its path.
pub fn snapshot_name(path: &str) -> String {
    path.trim_end_matches('/').rsplit('/').next().unwrap_or_default().to_owned()
}

/// Fails unless the last primary has that snapshot. Returns the question.
pub async fn plan_restore(session: &Session, params: &SnapshotParams) -> Result<String, Problem> {
    session.change(method::VOLUME_RESTORE, &SnapshotParams { dry_run: true, ..params.clone() }).await?;
    Ok(t!("ask-volume-restore", name = params.name.as_str(), snapshot = params.snapshot.as_str()))
}

/// A service that an operator has stopped stays so.
pub async fn restore(session: &Session, params: &SnapshotParams) -> Result<Vec<Sentence>, Problem> {
    // The daemon only keeps the snapshot for a while, and the question may have been open for longer.
    plan_restore(session, params).await?;
    let (service, snapshot) = (NameParams { name: params.name.clone() }, params.snapshot.clone());
    let name = service.name.as_str();
    let was_stopped = copies::find(session, name).await?.stopped;
    let order = async |method| match session.change(method, &service).await {
        Err(problem) if !problem.is(ErrorCode::AlreadySo) => Err(problem),
        _ => Ok(()),
    };
    order(method::SERVICE_STOP).await?;
    let restored = async {
        start::wait_stopped(session, name).await?;
        wait_all(session, name, |copy| copy.state == CopyState::Stopped).await?;
        // Only the last primary will have the restored files, so its failures must not rule it out.
        order(method::SERVICE_CLEANUP).await?;
        wait_editable(session, name).await;
        session.call::<Value>(method::VOLUME_RESTORE, params, SURVEY_TIMEOUT).await
    };
    let restored = restored.await;
    if !was_stopped {
        order(method::SERVICE_START).await?;
    }
    restored?;
    let line = if was_stopped { None } else { start::wait(session, name).await?.1 };
    let done = t!("done-volume-restored", name = name, snapshot = snapshot.as_str());
    Ok([(Tone::Plain, done)].into_iter().chain(line).collect())
}

pub async fn wait_imported(session: &Session, name: &str, node: &str) -> Result<(), Problem> {
    let (mut shown, mut hopeful) = (0, Instant::now());
    while hopeful.elapsed() < CHANGE_TIMEOUT {
        match copies::find(session, name).await?.copies.iter().find(|it| it.node == node) {
            Some(CopyStatus { percent: Some(percent), .. }) => {
                hopeful = Instant::now();
                if std::mem::replace(&mut shown, percent / 5) != percent / 5 {
                    session.progress(Tone::Warn, t!("copy-progress", node = node, percent = (*percent)));
                }
            }
            Some(CopyStatus { state: CopyState::Starting | CopyState::Unknown, .. }) => {}
            _ => break,
        }
        sleep(STATUS_INTERVAL).await;
    }
    Ok(())
}

/// After a stop. Returns the line that names the node, if the service has a volume and its last primary is here.
pub async fn wait_editable(session: &Session, name: &str) -> Option<String> {
    let begun = Instant::now();
    while begun.elapsed() < READ_TIMEOUT {
        let service = copies::find(session, name).await.ok().filter(|it| !it.folders.is_empty())?;
        if let Some(line) = words::copies::editable(&service) {
            return Some(line);
        }
        sleep(STATUS_INTERVAL).await;
    }
    None
}

/// Waits until it is so of all copies that are here.
pub async fn wait_all(
    session: &Session,
    name: &str,
    is_so: impl Fn(&CopyStatus) -> bool,
) -> Result<(), Problem> {
    let begun = Instant::now();
    loop {
        let service = copies::find(session, name).await?;
        if service.copies.iter().filter(|it| it.volume.is_some()).all(&is_so) {
            return Ok(());
        } else if begun.elapsed() > CHANGE_TIMEOUT {
            return Err(Problem::local(
                "not-in-sync",
                1,
                t!("copies-missing", name = name),
                Some(t!("copies-missing-next")),
            ));
        }
        sleep(STATUS_INTERVAL).await;
    }
}
