//! Stops a service: its unit, what systemd stops along with it, and what it has triggered, such as the job of a timer.

use std::time::Duration;

use sfha_core::config::{ServiceKind, is_probed};
use sfha_proto::status::{Remains, RemainsReason};
use tokio::time::Instant;
use tracing::{info, warn};

use super::proof::{Evidence, StopProof};
use super::{Kept, Started, killable, processes};
use crate::actuators::compose::Project;
use crate::actuators::{dockerd, ocf};
use crate::error::describe;
use crate::io::systemd::{Activity, DAEMON, Part, Snapshot, Systemd, SystemdError};

/// How long the processes of a unit are killed repeatedly until it counts as not stopped.
pub const KILL_DEADLINE: Duration = Duration::from_secs(5);

/// Time between two kills. They also hit `ExecStopPost=`, which runs after the main process has died.
const KILL_INTERVAL: Duration = Duration::from_millis(500);

/// Time between two attempts to stop a unit that is not down yet, or whose state cannot be queried.
const STOP_RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Stops a service that is on the list. Kills its processes if they do not stop in time.
///
/// # Errors
/// What may still run.
pub async fn stop(systemd: &Systemd, kept: &Kept, name: &str, started: &Started) -> Result<(), Remains> {
    attempt(systemd, kept, name, started).await.inspect_err(|remains| note_failure(kept, name, remains))
}

/// Like `stop`, but records no failure, for a caller that may still have another way to end the service.
///
/// # Errors
/// What may still run.
pub async fn attempt(systemd: &Systemd, kept: &Kept, name: &str, started: &Started) -> Result<(), Remains> {
    Stop { systemd, kept, name, unit: &started.unit, limit: started.stop_timeout() }.run().await
}

/// Records and logs that a stop has failed.
pub fn note_failure(kept: &Kept, name: &str, Remains { unit, reason, processes }: &Remains) {
    kept.note(name, |evidence| evidence.has_failed = true);
    let remedy = match reason {
        RemainsReason::Running => "end these processes; sfha keeps trying",
        RemainsReason::Stopping => "wait for the unit's stop command; sfha keeps trying",
        RemainsReason::CommandFailed | RemainsReason::ClientKilled => {
            "stop by hand what the unit has started, then run: sfha service cleanup"
        }
        RemainsReason::Agent | RemainsReason::Unknown => "see the unit's journal; sfha keeps trying",
    };
    warn!(service = name, unit, ?reason, ?processes, remedy, "stop failed: it starts on no other node");
}

/// Adds what the running processes of a service show.
pub fn observe(evidence: &mut Evidence, parts: &[Part]) {
    evidence.groups.retain(|group| group.exists());
    evidence.groups.extend(processes::foreign_groups(parts));
    for part in parts.iter().filter(|part| killable::is_client(part)) {
        let seen = evidence.units.entry(part.unit.clone()).or_default();
        seen.works_outside = true;
        seen.main_is_client |= killable::is_client_process(part.main_pid);
    }
}

struct Stop<'a> {
    systemd: &'a Systemd,
    kept: &'a Kept,
    name: &'a str,
    unit: &'a str,
    limit: Duration,
}

/// The units of a service and their states, in the order in which they are stopped.
type Units = Vec<(String, Snapshot)>;

impl Stop<'_> {
    async fn run(&self) -> Result<(), Remains> {
        let deadline = Instant::now() + self.limit;
        let Ok(before) = tokio::time::timeout_at(deadline + KILL_DEADLINE, self.prepare()).await else {
            return Err(self.remains(RemainsReason::Unknown));
        };
        let units: Vec<String> = before.iter().map(|(unit, _)| unit.clone()).collect();
        self.pin(&units, true).await;
        let after = match tokio::time::timeout_at(deadline, self.bring_down(&units)).await {
            Ok(after) => Ok(after),
            Err(_) => self.force(&units).await,
        };
        self.pin(&units, false).await;
        let after = after?;
        let is =
            |units: &Units, state| units.iter().any(|(unit, it)| unit == self.unit && it.activity == state);
        let limit = deadline.saturating_duration_since(Instant::now()).max(KILL_DEADLINE);
        match ServiceKind::of(self.unit) {
            ServiceKind::Systemd => {
                if let Some(remains) = self.kept.note(self.name, |evidence| evidence.judge(&after)) {
                    return Err(remains);
                }
                if self.kept.evidence(self.name).verdict != StopProof::Confirmed {
                    return Ok(());
                }
            }
            ServiceKind::Compose(location) => {
                let was_started = !is(&before, Activity::Inactive);
                if !Project::at(location).finish_stop(self.systemd, was_started, limit).await {
                    return Err(self.remains(RemainsReason::Unknown));
                }
            }
            ServiceKind::Docker => {
                if !dockerd::finish_stop(self.systemd, limit).await {
                    return Err(self.remains(RemainsReason::Unknown));
                }
            }
            ServiceKind::Ocf(_) => {
                let has_stopped = is(&before, Activity::Active) && is(&after, Activity::Inactive);
                if !has_stopped && !ocf::stop(self.systemd, &self.kept.ocf_folder(), self.unit, limit).await {
                    return Err(self.remains(RemainsReason::Agent));
                }
            }
        }
        for (unit, _) in after.iter().filter(|(_, it)| it.activity == Activity::Failed) {
            // Monitoring would report a failed unit, and it would make the next stop uncertain. The call fails for a
            // unit that is no longer loaded.
            let _ = self.systemd.reset_failed(unit).await;
        }
        Ok(())
    }

    fn remains(&self, reason: RemainsReason) -> Remains {
        Remains { unit: self.unit.to_owned(), reason, processes: Vec::new() }
    }

    /// Finds the units and notes their states, again and again until systemd answers.
    async fn prepare(&self) -> Units {
        loop {
            match self.inspect().await {
                Ok(units) => return units,
                Err(error) => warn!(unit = self.unit, error = describe(&error), "cannot inspect the unit"),
            }
            tokio::time::sleep(STOP_RETRY_INTERVAL).await;
        }
    }

    async fn inspect(&self) -> Result<Units, SystemdError> {
        let parts = self.systemd.parts(self.unit).await?;
        let known = self.kept.evidence(self.name).units;
        let counts = |part: &&Part| {
            let does_work = part.service_type.is_some() || part.unit.ends_with(".mount");
            let has_run = part.runs || known.get(&part.unit).is_some_and(|seen| seen.was_asked);
            part.unit == self.unit || (does_work && has_run && part.unit != DAEMON)
        };
        let mut names: Vec<String> = parts.iter().filter(counts).map(|part| part.unit.clone()).collect();
        if self.systemd.is_queued_with_daemon(self.unit).await? {
            // systemd's order will not apply: what needs the unit stops first.
            names.reverse();
        }
        names.extend(self.systemd.triggered(self.unit).await?);
        let units = self.snapshots(&names).await?;
        // An agent answers for its service itself, and a slice for its containers.
        if !is_probed(self.unit) {
            let containers = processes::containers_of_engine(&parts).await;
            self.kept.note(self.name, |evidence| {
                observe(evidence, &parts);
                evidence.groups.extend(containers);
                for (unit, before) in &units {
                    let seen = evidence.units.entry(unit.clone()).or_default();
                    seen.before_stop(before);
                    let mut commands = before.stop.iter().chain(&before.stop_post);
                    seen.works_outside |= commands.any(|command| killable::stops_outside(&command.arguments));
                }
            });
        }
        Ok(units)
    }

    async fn snapshots(&self, units: &[String]) -> Result<Units, SystemdError> {
        let mut all = Vec::new();
        for unit in units {
            all.push((unit.clone(), self.systemd.snapshot(unit).await?));
        }
        Ok(all)
    }

    fn works_outside(&self, unit: &str) -> bool {
        self.kept.evidence(self.name).units.get(unit).is_some_and(|seen| seen.works_outside)
    }

    async fn pin(&self, units: &[String], pinned: bool) {
        for unit in units.iter().filter(|unit| self.works_outside(unit)) {
            // Fails for a unit that no longer exists.
            let _ = self.systemd.pin(unit, pinned).await;
        }
    }

    /// The processes that have left the service's control groups. They may share their new group with others, so they
    /// are never killed.
    fn escaped(&self) -> Vec<u32> {
        self.kept.evidence(self.name).groups.iter().flat_map(|group| processes::of_group(group)).collect()
    }

    /// Whether such a process may be left.
    fn has_escaped(&self) -> bool {
        !self.kept.evidence(self.name).groups.iter().all(|group| processes::is_empty(group))
    }

    /// Stops the units, again and again until nothing of them is left.
    async fn bring_down(&self, units: &[String]) -> Units {
        loop {
            let mut errors = Vec::new();
            for unit in units {
                let limit = self.limit + KILL_DEADLINE;
                let stopped = match self.systemd.is_queued_with_daemon(unit).await {
                    Ok(true) => self.systemd.stop_out_of_order(unit, limit).await,
                    Ok(false) | Err(_) => self.systemd.stop_within(unit, limit).await,
                };
                errors.extend(stopped.err());
            }
            match self.snapshots(units).await {
                Ok(all) if all.iter().all(|(_, it)| it.is_down()) && !self.has_escaped() => return all,
                Ok(_) => {}
                Err(error) => errors.push(error),
            }
            for error in errors {
                warn!(unit = self.unit, error = describe(&error), "cannot stop the unit");
            }
            tokio::time::sleep(STOP_RETRY_INTERVAL).await;
        }
    }

    async fn force(&self, units: &[String]) -> Result<Units, Remains> {
        let (unit, seconds) = (self.unit, self.limit.as_secs_f32());
        warn!(unit, seconds, "the unit does not stop in time; its processes are killed");
        let killing = async {
            loop {
                for unit in units {
                    if let Err(error) = self.kill(unit).await {
                        warn!(unit, error = describe(&error), "cannot kill the unit");
                    }
                }
                tokio::time::sleep(KILL_INTERVAL).await;
            }
        };
        tokio::select! {
            after = self.bring_down(units) => {
                info!(unit, "stopped after its stop timeout");
                return Ok(after);
            }
            _ = tokio::time::timeout(KILL_DEADLINE, killing) => {}
        }
        let Ok(now) = self.snapshots(units).await else { return Err(self.remains(RemainsReason::Unknown)) };
        let (unit, left) = now
            .into_iter()
            .find(|(_, it)| !it.is_down())
            .unwrap_or_else(|| (unit.to_owned(), Snapshot::default()));
        let reason = match left.activity {
            Activity::InStopCommand => RemainsReason::Stopping,
            _ => {
                warn!(unit, "the unit runs in spite of being killed");
                RemainsReason::Running
            }
        };
        Err(Remains {
            unit,
            reason,
            processes: processes::named(left.processes.into_iter().chain(self.escaped())),
        })
    }

    async fn kill(&self, unit: &str) -> Result<(), SystemdError> {
        if self.works_outside(unit) {
            let now = self.systemd.snapshot(unit).await?;
            // Only its stop command can end the work, so that runs on.
            if now.is_down() || now.activity == Activity::InStopCommand {
                return Ok(());
            }
        }
        self.kept
            .note(self.name, |evidence| evidence.units.entry(unit.to_owned()).or_default().was_killed = true);
        self.systemd.kill(unit).await
    }
}
