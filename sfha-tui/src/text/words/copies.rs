//! The copies of a replicated service.

use jiff::Timestamp;
use sfha_core::agreement::replication::LATE_MS;
use sfha_proto::prospect::{self, Rescue};
use sfha_proto::replication::{CopyState, CopyStatus, CopyWarning, CopyWarningCode, DriverProblem};
use sfha_proto::status::ServiceStatus;
use sfha_proto::volume::FolderUsers;

use super::Tone;
use crate::text::escape::visible;
use crate::text::{format, t};

/// What is not one of sfha's codes is shown as it is.
pub fn problem(problem: &DriverProblem) -> String {
    let (code, names) = problem.parts();
    t!("driver-problem", problem = visible(code.as_str()), names = visible(names))
}

/// The code of a copy's problem, without its detail, such as a path.
pub fn problem_code(copy: &CopyStatus) -> Option<DriverProblem> {
    copy.problem.as_ref().map(|it| it.parts().0)
}

pub fn state(service: &ServiceStatus, copy: &CopyStatus, now: Timestamp) -> (Tone, String) {
    let is_in_sync = service.is_in_sync(&copy.node);
    let tone = prospect::copy(service, copy).map_or(Tone::Good, Tone::from);
    if copy.problem == Some(DriverProblem::Incomplete)
        && copy.stale_since.is_none()
        && !is_in_sync
        && copy.percent.is_none()
    {
        return (tone, t!("copy-first"));
    }
    if let Some(why) = copy.problem.as_ref().filter(|it| it.parts().0 == DriverProblem::LacksFolder) {
        return (tone, problem(why));
    }
    let mut parts = vec![t!("copy-state", state = copy.state.as_str())];
    parts.extend(copy.percent.map(|percent| format::share(f64::from(percent) / 100.0)));
    if copy.state != CopyState::Primary {
        parts.push(if is_in_sync {
            t!("copy-in-sync")
        } else if copy.replay_late {
            t!("copy-replay-late")
        } else if copy.behind {
            t!("copy-behind")
        } else if copy.is_async {
            t!("copy-async")
        } else {
            t!("copy-stale", since = stale_since(copy, now))
        });
    }
    parts.extend(copy.lag_ms.filter(|ms| *ms > 0).map(|ms| t!("copy-lag", time = format::millis(ms))));
    let replay_lag = copy.replay_lag_ms.filter(|ms| *ms >= LATE_MS);
    parts.extend(replay_lag.map(|ms| t!("copy-replay-lag", time = format::millis(ms))));
    parts.extend(copy.pending.as_ref().map(|task| t!("copy-pending", task = task.as_str())));
    let text = parts.join(", ");
    match &copy.problem {
        Some(why) => (tone, format!("{text} ({})", problem(why))),
        None => (tone, text),
    }
}

pub fn stale_since(copy: &CopyStatus, now: Timestamp) -> String {
    copy.stale_since.map_or_else(|| "none".to_owned(), |at| moment(at, now))
}

/// `at` is a Unix time.
pub fn moment(at: i64, now: Timestamp) -> String {
    format::moment_to_the_second(Timestamp::from_second(at).unwrap_or_default(), now, &format::zone())
}

pub fn line(service: &ServiceStatus, copy: &CopyStatus, now: Timestamp) -> (Tone, String) {
    let (tone, state) = state(service, copy, now);
    (tone, t!("copy-line", name = service.name.as_str(), node = copy.node.as_str(), state = state))
}

pub fn lines(service: &ServiceStatus, now: Timestamp) -> Vec<(Tone, String)> {
    let resumed = service.copies.iter().filter_map(|copy| {
        Some((Tone::Dim, resumed(&service.name, &copy.node, copy.volume.as_ref()?.resumed_from?, now)))
    });
    service
        .copies
        .iter()
        .map(|copy| line(service, copy, now))
        .chain(warnings(service))
        .chain(resumed)
        .chain(editable(service).map(|it| (Tone::Dim, it)))
        .collect()
}

/// What happens to the other users of folders that are to be replicated.
pub fn folder_users(all: &[FolderUsers]) -> Vec<(Tone, String)> {
    let lines = all.iter().flat_map(|users| {
        let (node, path) = (users.node.as_str(), visible(&users.folder));
        let listed = |names: &[String]| (!names.is_empty()).then(|| visible(&names.join(", ")));
        [
            listed(&users.containers)
                .map(|names| t!("plan-folder-containers", path = path.as_str(), node = node, names = names)),
            listed(&users.programs)
                .map(|names| t!("plan-folder-programs", path = path.as_str(), node = node, names = names)),
        ]
    });
    lines.flatten().map(|text| (Tone::Warn, text)).collect()
}

/// Says how much the volume writes per day on the node where it writes most, and how to lower that amount.
pub fn wear(service: &ServiceStatus) -> Option<String> {
    let most = service
        .copies
        .iter()
        .filter_map(|it| it.volume.as_ref())
        .max_by_key(|it| it.written_bytes_per_day)?;
    let interval =
        most.advised_interval_ms.map_or_else(|| "no-value".to_owned(), |ms| format!("{}s", ms / 1000));
    Some(t!("volume-wear", bytes = format::size(most.written_bytes_per_day?), interval = interval))
}

/// Where to repair the files of a service that runs nowhere.
pub fn editable(service: &ServiceStatus) -> Option<String> {
    let copy = service.copies.iter().find(|copy| copy.volume.as_ref().is_some_and(|it| it.editable))?;
    Some(t!("volume-editable", name = service.name.as_str(), node = copy.node.as_str()))
}

pub fn resumed(name: &str, node: &str, at: i64, now: Timestamp) -> String {
    t!("volume-resumed", name = name, node = node, time = moment(at, now))
}

pub fn warning(name: &str, nodes: &str, warning: &CopyWarning) -> String {
    t!(
        "copy-warning",
        name = name,
        nodes = nodes,
        code = visible(warning.code.as_str()),
        names = match warning.code {
            CopyWarningCode::VolumeFails => problem(&warning.names.as_str().into()),
            _ => visible(&warning.names),
        }
    )
}

/// One line for all nodes with the same warning.
pub fn warnings(service: &ServiceStatus) -> Vec<(Tone, String)> {
    let mut lines = Vec::new();
    for found in service.copies.iter().flat_map(|copy| &copy.warnings) {
        let copies = service.copies.iter().filter(|copy| copy.warnings.contains(found));
        let nodes: Vec<&str> = copies.map(|copy| copy.node.as_str()).collect();
        // Slots are there on purpose, and nothing can be done about them.
        let tone = if found.code == CopyWarningCode::Slots { Tone::Dim } else { Tone::Warn };
        let line = (tone, warning(&service.name, &nodes.join(", "), found));
        if !lines.contains(&line) {
            lines.push(line);
        }
    }
    lines
}

/// Where rebuilds have kept earlier data, and how to read it.
pub fn kept(service: &ServiceStatus) -> Vec<(Tone, String)> {
    let line = |copy: &CopyStatus| {
        let paths = visible(&copy.kept.as_ref().filter(|paths| !paths.is_empty())?.join(", "));
        Some((
            Tone::Warn,
            t!("copy-kept", name = service.name.as_str(), node = copy.node.as_str(), paths = paths),
        ))
    };
    let mut lines: Vec<(Tone, String)> = service.copies.iter().filter_map(line).collect();
    let next = if service.folders.is_empty() {
        t!("copy-kept-next")
    } else {
        t!("volume-kept-next", name = service.name.as_str())
    };
    lines.extend((!lines.is_empty()).then_some((Tone::Dim, next)));
    lines
}

/// What only an operator can decide.
pub fn advice(service: &ServiceStatus) -> Vec<(Tone, String)> {
    let name = service.name.as_str();
    match prospect::rescue(service) {
        Some(Rescue::RestoreFiles) => {
            vec![(
                Tone::Bad,
                t!("volume-from-backup", name = name, paths = visible(&service.folders.join(", "))),
            )]
        }
        Some(Rescue::AcceptLoss) => vec![(Tone::Bad, t!("copy-accept-loss", name = name))],
        None if service.waits_for_copy() => Vec::new(),
        None => service.copies.iter().filter_map(|copy| Some((Tone::Warn, remedy(service, copy)?))).collect(),
    }
}

/// How to replace a copy that may never catch up.
fn remedy(service: &ServiceStatus, copy: &CopyStatus) -> Option<String> {
    let (name, node) = (service.name.as_str(), copy.node.as_str());
    // Only the database's own words tell damaged data from a bad setting.
    let has_failed = copy.state == CopyState::Failed
        && service.holder.is_some()
        && !matches!(
            problem_code(copy),
            Some(
                DriverProblem::NoLocale
                    | DriverProblem::Upgrading
                    | DriverProblem::LocalOnly
                    | DriverProblem::DiskStalled
            )
        )
        && (service.folders.is_empty() || matches!(problem_code(copy), Some(DriverProblem::Other(_))));
    match copy.state {
        CopyState::Foreign => Some(t!("copy-replace", name = name, node = node)),
        _ => has_failed.then(|| t!("copy-damaged", name = name, node = node)),
    }
}

/// Describes a copy in trouble. A remedy is only named while there is a primary to copy from.
pub fn unfit(service: &ServiceStatus, copy: &CopyStatus, now: Timestamp) -> String {
    let (_, line) = line(service, copy, now);
    match remedy(service, copy).filter(|_| service.holder.as_ref().is_some_and(|it| *it != copy.node)) {
        Some(remedy) => format!("{line} {remedy}"),
        None => line,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_that_never_had_the_data_has_not_failed() {
        let service: ServiceStatus = serde_json::from_value(serde_json::json!({
            "name": "app", "unit": "app.service", "state": "stopped", "failures": 0, "in_sync": [],
            "copies": [
                {"node": "a", "state": "failed", "problem": "incomplete"},
                {"node": "b", "state": "failed", "problem": "incomplete", "stale_since": 1},
            ],
        }))
        .unwrap();
        let has_failed = |copy| state(&service, copy, Timestamp::UNIX_EPOCH).1.contains("échec");
        assert_eq!(Vec::from_iter(service.copies.iter().map(has_failed)), [false, true]);
    }

    #[test]
    fn no_loss_is_advised_while_only_a_program_is_in_the_way() {
        let advises_loss = |problem| {
            let service = serde_json::json!({
                "name": "app", "unit": "app.service", "state": "stopped", "failures": 0, "in_sync": ["a"],
                "waits_for": {"code": "current-copy"},
                "copies": [{"node": "a", "state": "failed", "problem": problem}],
            });
            advice(&serde_json::from_value(service).unwrap()).iter().any(|it| it.1.contains("--accept-loss"))
        };
        assert_eq!(["folder-in-use: sh (PID 7)", "hung"].map(advises_loss), [false, true]);
    }

    #[test]
    fn an_async_copy_is_a_concern_unless_it_follows_within_a_minute() {
        let service: ServiceStatus = serde_json::from_value(serde_json::json!({
            "name": "db", "unit": "db.service", "state": "active", "failures": 0, "in_sync": [],
            "copies": [
                {"node": "a", "state": "following", "lag_ms": 9000, "async": true},
                {"node": "b", "state": "following", "lag_ms": 60_000, "async": true},
                {"node": "c", "state": "waiting", "async": true},
                {"node": "d", "state": "following"},
            ],
        }))
        .unwrap();
        let tones: Vec<Tone> = lines(&service, Timestamp::UNIX_EPOCH).iter().map(|(tone, _)| *tone).collect();
        assert_eq!(tones, [Tone::Good, Tone::Warn, Tone::Warn, Tone::Warn]);
    }
}
