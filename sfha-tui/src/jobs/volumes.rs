//! Follows the volume of a service, and returns it to a snapshot.

use std::time::Duration;

use sfha_proto::message::method;
use sfha_proto::operation::OperationStep;
use sfha_proto::replication::CopyStatus;
use sfha_proto::status::ServiceStatus;
use sfha_proto::volume::SnapshotParams;

use super::copies::{self, replicated};
use super::watch::{Look, Verdict};
use super::{CHANGE_TIMEOUT, READ_TIMEOUT, Session, operation, start};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// How long an import may show no progress. The cluster gives up one that keeps failing before that.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(60);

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
    let name = params.name.as_str();
    operation::run(session, method::OPERATION_RESTORE, name, params, |_| {}).await?;
    let line =
        if copies::find(session, name).await?.stopped { None } else { start::wait(session, name).await?.1 };
    let done = t!("done-volume-restored", name = name, snapshot = params.snapshot.as_str());
    Ok([(Tone::Plain, done)].into_iter().chain(line).collect())
}

/// Waits for the first import of a service that was just added on this node. Fails if the cluster gives it up.
pub async fn wait_imported(session: &Session, name: &str) -> Result<(), Problem> {
    let (mut shown, mut last_progress) = (0, Duration::ZERO);
    let judge = |Look { answer: status, waited, .. }: Look<'_>| {
        let operations = || status.operations.iter().filter(|it| it.name == name);
        if let Some(problem) = operations().find_map(|it| operation::problem(it, status)) {
            return Verdict::Done(Err(problem));
        }
        match operations().find(|it| it.step == OperationStep::Import).map(|it| it.percent) {
            Some(Some(percent)) => {
                last_progress = waited;
                let is_new = std::mem::replace(&mut shown, percent / 5) != percent / 5;
                let line = (Tone::Warn, t!("copy-progress", node = status.node.as_str(), percent = percent));
                Verdict::Wait(is_new.then_some(line).into_iter().collect())
            }
            Some(None) if waited - last_progress < IMPORT_TIMEOUT => Verdict::QUIET,
            _ => Verdict::Done(Ok(())),
        }
    };
    session.watch(judge).await?
}

/// Waits until the status shows the precopy of a folder that was just added, which takes the next
/// reports of the copies.
pub async fn wait_precopy_begun(session: &Session, name: &str) -> Result<(), Problem> {
    let is_as_before =
        |it: &ServiceStatus| it.holder.is_some() && it.copies.iter().all(|copy| copy.problem.is_none());
    let has_begun = |look: Look<'_>| {
        look.waited >= READ_TIMEOUT || !replicated(look.answer, name).is_ok_and(is_as_before)
    };
    session.watch(|look| Verdict::of(has_begun(look).then_some(()))).await?;
    session.progress(Tone::Warn, t!("folder-goes-on"));
    Ok(())
}

/// After a stop. Returns the line that names the node, if the service has a volume and its last primary is here.
pub async fn wait_editable(session: &Session, name: &str) -> Option<String> {
    let judge = |look: Look<'_>| match replicated(look.answer, name) {
        Ok(service) if !service.folders.is_empty() && look.waited < READ_TIMEOUT => {
            Verdict::of(words::copies::editable(service).map(Some))
        }
        _ => Verdict::Done(None),
    };
    session.watch(judge).await.ok().flatten()
}

/// Waits until it is so of all copies that are here.
pub async fn wait_all(
    session: &Session,
    name: &str,
    is_so: impl Fn(&CopyStatus) -> bool,
) -> Result<(), Problem> {
    let judge = |look: Look<'_>| match replicated(look.answer, name) {
        Err(problem) => Verdict::Done(Err(problem)),
        Ok(service) if service.copies.iter().filter(|it| it.volume.is_some()).all(&is_so) => {
            Verdict::Done(Ok(()))
        }
        Ok(_) if look.waited <= CHANGE_TIMEOUT => Verdict::QUIET,
        Ok(_) => {
            let (text, next) = (t!("copies-missing", name = name), t!("copies-missing-next"));
            Verdict::Done(Err(Problem::local("not-in-sync", 1, text, Some(next))))
        }
    };
    session.watch(judge).await?
}
