//! Protects the projects of this server together, and follows them until another node could take them over.

use std::collections::BTreeMap;
use std::time::Duration;

use sfha_proto::message::method;
use sfha_proto::operation::{OperationStatus, OperationStep};
use sfha_proto::protect::{ProtectParams, ProtectPlan};
use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::{ClusterStatus, Phase, ServiceState, ServiceStatus};

use super::watch::{Look, STATUS_DELAY, Verdict};
use super::{SURVEY_TIMEOUT, Session};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// The wait ends when no operation, start or copy has been under way for this long. The cluster keeps trying.
const IDLE_TIMEOUT: Duration = Duration::from_secs(45);

/// Asks the daemon to protect the projects, and returns the plan.
/// Unless this is a dry run, the cluster has begun to carry the plan out.
pub async fn request(session: &Session, params: &ProtectParams) -> Result<ProtectPlan, Problem> {
    session.call(method::OPERATION_PROTECT, params, SURVEY_TIMEOUT).await
}

/// Follows the additions of a plan to their end. Fails if a service of the plan is not added, or does not run.
pub async fn follow(session: &Session, plan: &ProtectPlan) -> Result<Vec<Sentence>, Problem> {
    if plan.operation.is_none() {
        return Ok(Vec::new());
    }
    session.progress(Tone::Dim, t!("operation-goes-on"));
    let mut watch =
        Watch { plan, failures: BTreeMap::new(), shown: String::new(), last_progress: Duration::ZERO };
    session.watch(|look| watch.judge(&look)).await?
}

/// Whether a service runs, and only an operator can provide what other nodes still lack for it.
fn is_settled(service: &ServiceStatus) -> bool {
    use Obstacle::{
        LocalData, NoAddress, NoData, NoDevice, NoGpu, NoPath, NoRuntime, OldCompose, OldDocker,
        OtherDockerSetting, TooFewProcessors,
    };
    let stays = |it: &Obstacle| {
        it.is_expected()
            || [LocalData, NoPath, NoData, OldCompose, TooFewProcessors, NoRuntime, NoGpu, NoDevice]
                .contains(it)
            || [NoAddress, Obstacle::NoInterface, OldDocker, OtherDockerSetting].contains(it)
    };
    // A node only names its first obstacle, which may hide that its copy is not complete.
    let is_copied = |it: &CopyStatus| it.state != CopyState::Rebuilding;
    service.state == ServiceState::Active
        && service.not_ready.iter().all(|it| stays(&it.reason))
        && service.copies.iter().all(is_copied)
}

fn is_busy(service: &ServiceStatus) -> bool {
    service.state == ServiceState::Starting
        || service.retrying
        || service.copies.iter().any(|it| it.state == CopyState::Rebuilding)
}

struct Watch<'a> {
    plan: &'a ProtectPlan,
    /// Why an addition has failed, by service. The status forgets a failed addition while others may go on for hours.
    failures: BTreeMap<String, String>,
    shown: String,
    /// From the beginning of the wait.
    last_progress: Duration,
}

impl Watch<'_> {
    fn judge(
        &mut self,
        &Look { answer: status, waited, .. }: &Look<'_>,
    ) -> Verdict<Result<Vec<Sentence>, Problem>> {
        let is_late = waited - self.last_progress > IDLE_TIMEOUT;
        // The first status may have the failure of an earlier attempt.
        if waited < STATUS_DELAY || (status.phase != Phase::Operational && !is_late) {
            return Verdict::QUIET;
        }
        self.note_failures(status);
        let (ready, all) =
            (self.services(status).filter(|it| is_settled(it)).count(), self.plan.services.len());
        if is_late || ready + self.failures.len() >= all {
            return Verdict::Done(self.outcome(status));
        }
        if self.operations(status).next().is_some() || self.services(status).any(is_busy) {
            self.last_progress = waited;
        }
        let step = self.operations(status).find(|it| it.step != OperationStep::Queued);
        let count = t!("protect-progress", count = ready, all = all);
        let line = Vec::from_iter([count].into_iter().chain(step.map(words::operations::progress))).join(" ");
        if !self.shown.starts_with(&line) {
            self.shown = line;
        }
        Verdict::Wait(vec![(Tone::Plain, self.shown.clone())])
    }

    fn has(&self, name: &str) -> bool {
        self.plan.services.iter().any(|it| it.name == name)
    }

    fn services<'s>(&self, status: &'s ClusterStatus) -> impl Iterator<Item = &'s ServiceStatus> {
        status.services.iter().filter(|it| self.has(&it.name))
    }

    /// The plan's operations that are under way.
    /// An import that waits for an operator reports no progress, and is left out.
    fn operations<'s>(&self, status: &'s ClusterStatus) -> impl Iterator<Item = &'s OperationStatus> {
        status
            .operations
            .iter()
            .filter(|it| self.has(&it.name) && !it.has_ended() && (it.id.is_some() || it.percent.is_some()))
    }

    fn note_failures(&mut self, status: &ClusterStatus) {
        for operation in &status.operations {
            let failure = words::operations::failure(operation).filter(|_| self.has(&operation.name));
            self.failures.extend(failure.map(|text| (operation.name.clone(), text)));
        }
    }

    fn outcome(&self, status: &ClusterStatus) -> Result<Vec<Sentence>, Problem> {
        let runs =
            |name: &str| self.services(status).any(|it| it.name == name && it.state == ServiceState::Active);
        let missing =
            Vec::from_iter(self.plan.services.iter().map(|it| it.name.as_str()).filter(|it| !runs(it)));
        if !missing.is_empty() {
            let next = Vec::from_iter(self.failures.values().cloned().chain([t!("protect-incomplete-next")]));
            return Err(Problem::local(
                "not-started",
                1,
                t!("protect-incomplete", names = missing.join(", ")),
                Some(next.join("\n  ")),
            ));
        }
        let count = self.plan.services.iter().filter(|it| it.project.is_some()).count();
        let done = if self.plan.verdict.is_some() {
            t!("done-protect-docker")
        } else {
            t!("done-protect", count = count)
        };
        let mut lines = vec![(Tone::Plain, done)];
        lines.extend(
            words::readiness::hindered(status.readiness().filter(|it| self.has(it.name)))
                .iter()
                .map(|it| it.advice()),
        );
        let address = self.plan.vip.iter().filter_map(|it| it.address.split('/').next());
        lines.extend(address.map(|address| (Tone::Plain, t!("protect-clients", address = address))));
        lines.push((Tone::Plain, t!("volume-cd")));
        Ok(lines)
    }
}
