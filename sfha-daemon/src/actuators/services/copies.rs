//! The steps on this node's copy of a replicated service.

use std::path::PathBuf;
use std::time::Duration;

use sfha_core::config::resources::Service;
use sfha_core::driver::{Answer, Context, Step};
use sfha_core::timing::GUARD_MARGIN;
use sfha_core::{ActionId, Event};
use sfha_drivers::Verb;
use sfha_guard::groups::matching;
use sfha_proto::replication::DriverProblem;
use sfha_proto::status::ResourceProblem;
use tokio::time::timeout;
use tracing::{info, warn};

use super::stop::KILL_DEADLINE;
use super::{Task, killable, processes, unit};
use crate::actuators::volume::Volume;
use crate::lock::lock;

/// A killed server ends within this time, unless it waits for its disk.
const END_TIMEOUT: Duration = Duration::from_secs(2);
const END_INTERVAL: Duration = Duration::from_millis(20);

impl Task {
    /// Runs a step beside the service's own requests, in place of any earlier one. The core sends one at a time, except
    /// for a stop.
    pub(super) fn begin_step(&self, id: ActionId, step: Step, service: Service, context: Box<Context>) {
        self.cancel_step();
        let task = self.clone();
        let running = tokio::spawn(async move {
            let report = |answer| {
                // Fails once the event loop has ended.
                let _ = task.events.send(Event::CopyAnswered { id, name: task.name.clone(), answer });
            };
            let answer =
                task.step(step, &service, &context, |percent| report(Answer::Progress(percent))).await;
            if matches!(step, Step::Rebuild | Step::Release) {
                info!(service = task.name, ?step, ?answer, "the driver has ended");
            }
            report(answer);
        });
        *lock(&self.step) = Some(running.abort_handle());
    }

    pub(super) fn cancel_step(&self) {
        if let Some(running) = lock(&self.step).take() {
            running.abort();
        }
    }

    async fn step(&self, step: Step, service: &Service, context: &Context, progress: impl Fn(u8)) -> Answer {
        if let Some(volume) = Volume::of(&self.systemd, &self.name, service) {
            // A start first finishes the stop that a stalled disk has left unfinished.
            let is_left =
                step == Step::Start && self.kept.contains(&self.name) && !volume.has_stalled().await;
            if (step == Step::Stop || is_left) && self.stop(service).await.is_err() {
                return Answer::Failed(DriverProblem::StopFailed);
            }
            return volume.step(step, context, progress).await;
        }
        if let Err(problem) = self.finish_stalled_stop(service).await {
            return Answer::Failed(problem);
        }
        let verb = match step {
            Step::Stop => {
                if sfha_drivers::needs_saving(&service.unit)
                    && let failed @ Answer::Failed(_) =
                        self.driver.call(Verb::Save, service, context, progress).await
                {
                    return failed;
                }
                return self
                    .stop(service)
                    .await
                    .map_or(Answer::Failed(DriverProblem::StopFailed), |()| Answer::Done);
            }
            Step::Start => Verb::Prepare,
            Step::Position => Verb::Position,
            Step::Lead => Verb::Lead,
            Step::Follow => Verb::Follow,
            Step::Rebuild => Verb::Rebuild,
            Step::Release => Verb::Release,
        };
        let answer = self.driver.call(verb, service, context, progress).await;
        if step != Step::Start || answer != Answer::Done {
            return answer;
        }
        match unit::start(
            &self.systemd,
            &service.unit,
            Duration::from_millis(service.start_timeout_ms),
            async {},
        )
        .await
        {
            Ok(()) => Answer::Done,
            Err(ResourceProblem::NoSuchUnit | ResourceProblem::UnitMasked) => {
                Answer::Failed(DriverProblem::NotInstalled)
            }
            Err(_) => match self.driver.call(Verb::Explain, service, context, |_| {}).await {
                failed @ Answer::Failed(_) => failed,
                _ => Answer::Failed(DriverProblem::NotRunning),
            },
        }
    }

    /// Has the guard kill a service whose disk has stalled, and returns whether it is killed. A process that waits for
    /// such a disk cannot end, but once killed it never runs again, and its last write can only reach this node's copy.
    /// The service stays on the list of started services, and the guard keeps it from restarting.
    ///
    /// A database has no counters that show a stall. If its server `is_hung`, the server is killed to find out.
    pub(super) async fn kill_if_stalled(&self, service: &Service, is_hung: bool) -> bool {
        let is_stalled = match Volume::of(&self.systemd, &self.name, service) {
            Some(volume) => volume.has_stalled().await,
            None => is_hung && self.survives_its_kill(service).await,
        };
        let kill = async {
            let groups = self.groups(service).await?;
            self.leases.revoke(&self.name, &service.unit, groups.clone()).then_some(())?;
            while !groups.iter().flat_map(|it| matching(it)).all(|it| processes::are_killed(&it)) {
                tokio::time::sleep(GUARD_MARGIN).await;
            }
            warn!(service = self.name, "the service is killed, because its disk has stalled");
            Some(())
        };
        let is_killed = is_stalled && timeout(KILL_DEADLINE, kill).await == Ok(Some(()));
        if is_killed {
            self.driver.set_stalled(true);
        }
        is_killed
    }

    async fn groups(&self, service: &Service) -> Option<Vec<PathBuf>> {
        Some(self.with_driver(service, killable::groups(&self.systemd, &service.unit).await.ok()?.ok()?))
    }

    /// Kills a hung server, and returns whether its processes remain. Only a disk keeps a killed process from ending.
    async fn survives_its_kill(&self, service: &Service) -> bool {
        let outcome = self.systemd.kill(&service.unit).await;
        warn!(service = self.name, ?outcome, "killing the hung server");
        self.has_processes_after(service, END_TIMEOUT).await
    }

    async fn has_processes_after(&self, service: &Service, limit: Duration) -> bool {
        let groups = timeout(limit, killable::groups(&self.systemd, &service.unit)).await;
        let Ok(Ok(Ok(groups))) = groups else { return false };
        let ended = async {
            while !groups.iter().all(|it| processes::is_empty(it)) {
                tokio::time::sleep(END_INTERVAL).await;
            }
        };
        timeout(limit, ended).await.is_err()
    }

    /// Finishes the stop of a server that was killed on a stalled disk. Fails while its processes remain, so that the
    /// copy takes no other step before they have ended.
    async fn finish_stalled_stop(&self, service: &Service) -> Result<(), DriverProblem> {
        if !self.driver.is_stalled() {
            return Ok(());
        }
        if self.has_processes_after(service, END_TIMEOUT).await {
            return Err(DriverProblem::DiskStalled);
        }
        self.stop(service).await.map_err(|_| DriverProblem::StopFailed)
    }

    pub(super) async fn seal_volume(&self, service: &Service) {
        if let Some(volume) = Volume::of(&self.systemd, &self.name, service)
            && let Answer::Failed(problem) = volume.seal().await
        {
            warn!(service = self.name, %problem, "cannot take the last snapshot");
        }
    }

    /// A unit that has stopped since its position was read is not started again: it may have less data.
    pub(super) async fn promote(
        &self,
        service: &Service,
        context: &Context,
        ends: u64,
    ) -> Result<(), ResourceProblem> {
        let volume = Volume::of(&self.systemd, &self.name, service);
        let answer = match &volume {
            Some(volume) => volume.lead(context).await,
            None => {
                self.list_and_lease(service, ends).await?;
                self.driver.call(Verb::Lead, service, context, |_| {}).await
            }
        };
        let Answer::Failed(problem) = answer else {
            info!(service = self.name, generation = context.generation, waits_for = ?context.wait_for, "promoted");
            return if volume.is_some() { self.start(service, ends).await } else { Ok(()) };
        };
        warn!(service = self.name, %problem, "the promotion has failed");
        // Fails once the event loop has ended.
        let _ = self.events.send(Event::ExitReason { name: self.name.clone(), reason: problem.to_string() });
        Err(if problem == DriverProblem::TimedOut {
            ResourceProblem::StartTimedOut
        } else {
            ResourceProblem::StartFailed
        })
    }
}
