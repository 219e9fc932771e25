//! Whether a unit that systemd reports as stopped has really stopped. No IO.
//!
//! | where the unit's work is | proof, besides that no process is left |
//! |---|---|
//! | in its own processes | none, but `ExecStopPost=` must not report an error in a regular stop |
//! | outside: a mount by a oneshot, a container | its stop commands have succeeded, or its client has exited by itself |
//!
//! systemd does not run stop commands twice. A stop without proof therefore stays so until an operator confirms it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use sfha_proto::status::{Remains, RemainsReason};

use crate::io::systemd::{Activity, End, Snapshot, StopCommand};

/// What was seen of one unit since the service was started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Seen {
    /// Its work does not end with its processes.
    pub works_outside: bool,
    /// Its main process is the client of a container.
    pub main_is_client: bool,
    /// It was active when sfha began to stop it.
    pub was_asked: bool,
    /// sfha has killed its processes.
    pub was_killed: bool,
}

/// What is known about a service. It outlives the daemon.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Evidence {
    /// Its unit, and those that have to stop with it.
    pub units: BTreeMap<String, Seen>,
    /// Other control groups to which its processes have moved, such as the session that `su -` opens.
    pub groups: BTreeSet<PathBuf>,
    /// An attempt to stop it has failed.
    pub has_failed: bool,
    pub verdict: StopProof,
}

/// Whether a stop that has ended counts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StopProof {
    #[default]
    Open,
    Unproven(Remains),
    /// By an operator.
    Confirmed,
}

impl Evidence {
    /// An operator confirms what sfha cannot check. It has no effect on a stop that has not failed yet.
    pub fn confirm(&mut self) {
        if self.has_failed {
            self.groups.clear();
        }
        if matches!(self.verdict, StopProof::Unproven(_)) {
            self.verdict = StopProof::Confirmed;
        }
    }

    /// Judges the units once they are down. Returns what may be left.
    pub fn judge(&mut self, units: &[(String, Snapshot)]) -> Option<Remains> {
        let doubt = |(unit, after): &(String, Snapshot)| {
            let reason = doubt(self.units.get(unit).copied().unwrap_or_default(), after)?;
            Some(Remains { unit: unit.clone(), reason, processes: Vec::new() })
        };
        if self.verdict == StopProof::Open
            && let Some(remains) = units.iter().find_map(doubt)
        {
            self.verdict = StopProof::Unproven(remains);
        }
        match &self.verdict {
            StopProof::Unproven(remains) => Some(remains.clone()),
            StopProof::Open | StopProof::Confirmed => None,
        }
    }
}

impl Seen {
    /// Adds the state of the unit before an attempt to stop it.
    pub fn before_stop(&mut self, unit: &Snapshot) {
        let is_active = unit.activity == Activity::Active;
        self.was_asked |= is_active;
        self.works_outside |=
            unit.remains_after_exit && (unit.is_oneshot || (is_active && unit.processes.is_empty()));
    }
}

/// Why the work of a unit that is down may go on.
fn doubt(seen: Seen, unit: &Snapshot) -> Option<RemainsReason> {
    if !unit.was_active {
        // The unit's stop commands are likely to fail, since there is nothing to stop.
        return None;
    }
    let is_failed = unit.activity == Activity::Failed;
    let has_exited = |command: &StopCommand| matches!(command.end, End::Exited(_));
    let is_error =
        |command: &StopCommand| has_exited(command) && command.end != End::Exited(0) && !command.may_fail;
    let was_cut_short =
        seen.was_killed || (unit.main_end == End::Killed && (is_failed || seen.main_is_client));
    if !seen.works_outside {
        let is_regular = seen.was_asked && !was_cut_short;
        return (is_regular && is_failed && unit.stop_post.iter().any(is_error))
            .then_some(RemainsReason::CommandFailed);
    }
    // After a client has ended by itself, ExecStop= finds nothing to stop.
    let stop = unit.stop.iter().filter(|_| seen.was_asked || unit.remains_after_exit);
    let has_error =
        stop.chain(&unit.stop_post).any(|command| is_error(command) || command.end == End::Killed);
    // A oneshot that was active can only fail while it stops, even if systemd has forgotten how.
    let is_forgotten =
        unit.is_oneshot && unit.stop.first().is_some_and(|command| command.end == End::Unknown);
    if is_failed && (has_error || is_forgotten) {
        return Some(RemainsReason::CommandFailed);
    }
    let has_cleaned_up = !unit.stop_post.is_empty() || unit.stop.iter().any(has_exited);
    (was_cut_short && !has_cleaned_up && !unit.is_oneshot).then_some(RemainsReason::ClientKilled)
}

#[cfg(test)]
mod tests {
    use Activity::{Failed, Inactive};
    use End::{Exited, Killed, Unknown};
    use RemainsReason::{ClientKilled, CommandFailed};

    use super::*;

    fn unit(activity: Activity, main_end: End, stop: &[End], stop_post: &[End]) -> Snapshot {
        let commands = |ends: &[End]| {
            ends.iter().map(|end| StopCommand { end: *end, ..StopCommand::default() }).collect()
        };
        let (stop, stop_post) = (commands(stop), commands(stop_post));
        Snapshot { activity, was_active: true, main_end, stop, stop_post, ..Snapshot::default() }
    }

    fn oneshot(activity: Activity, stop: End) -> Snapshot {
        Snapshot { is_oneshot: true, remains_after_exit: true, ..unit(activity, Exited(0), &[stop], &[]) }
    }

    #[test]
    fn a_stop_is_proven_by_what_the_kind_of_unit_requires() {
        let (ok, error) = (Exited(0), Exited(1));
        let crashed = Seen::default();
        let asked = Seen { was_asked: true, ..crashed };
        let killed = Seen { was_killed: true, ..asked };
        let outside = |seen| Seen { works_outside: true, ..seen };
        let client = |seen| Seen { main_is_client: true, ..outside(seen) };
        let not_started = Snapshot { was_active: false, ..unit(Failed, error, &[Unknown], &[error]) };
        let mut tolerated = unit(Failed, Killed, &[], &[error]);
        tolerated.stop_post[0].may_fail = true;
        for (case, seen, after, expected) in [
            ("daemon stops", asked, unit(Inactive, Killed, &[ok], &[ok]), None),
            ("daemon exits, kill $MAINPID fails", crashed, unit(Failed, ok, &[error], &[error]), None),
            ("daemon hangs", killed, unit(Failed, Killed, &[Killed], &[Killed]), None),
            ("daemon is killed by the guard", asked, unit(Failed, Killed, &[Killed], &[error]), None),
            ("daemon fails to clean up", asked, unit(Failed, ok, &[], &[error]), Some(CommandFailed)),
            ("oneshot stops", outside(asked), oneshot(Inactive, ok), None),
            ("busy mount", outside(asked), oneshot(Failed, error), Some(CommandFailed)),
            ("busy mount, stopped by hand", outside(crashed), oneshot(Failed, error), Some(CommandFailed)),
            ("busy mount, then a reload", outside(asked), oneshot(Failed, Unknown), Some(CommandFailed)),
            ("systemd's timeout", outside(asked), oneshot(Failed, Killed), Some(CommandFailed)),
            ("start fails", outside(crashed), not_started, None),
            ("client passes the signal on", client(asked), unit(Failed, Exited(143), &[], &[]), None),
            ("container ends", client(crashed), unit(Failed, ok, &[error], &[]), None),
            ("container goes on", client(asked), unit(Failed, Killed, &[error], &[]), Some(CommandFailed)),
            (
                "client dies of the signal",
                client(asked),
                unit(Inactive, Killed, &[], &[]),
                Some(ClientKilled),
            ),
            ("its wrapper does", outside(asked), unit(Inactive, Killed, &[], &[]), None),
            ("client crashes", client(crashed), unit(Failed, Killed, &[Unknown], &[]), Some(ClientKilled)),
            ("client is killed", outside(killed), unit(Inactive, ok, &[], &[]), Some(ClientKilled)),
            ("and cleans up", client(killed), unit(Failed, Killed, &[], &[ok]), None),
            ("with the prefix -", client(killed), tolerated, None),
            ("or fails to", client(crashed), unit(Failed, error, &[], &[error]), Some(CommandFailed)),
        ] {
            assert_eq!(doubt(seen, &after), expected, "{case}");
        }
    }

    #[test]
    fn a_stop_without_proof_stays_so_until_it_is_confirmed_afterwards() {
        let failed = [("disk.service".to_owned(), oneshot(Failed, Exited(32)))];
        let mut evidence = Evidence::default();
        evidence.units.entry(failed[0].0.clone()).or_default().before_stop(&failed[0].1);
        evidence.confirm();
        let remains = evidence.judge(&failed);
        assert!(remains.is_some());
        // After `systemctl reset-failed`.
        assert_eq!(evidence.judge(&[("disk.service".to_owned(), Snapshot::default())]), remains);
        evidence.confirm();
        assert_eq!(evidence.judge(&failed), None);
    }
}
