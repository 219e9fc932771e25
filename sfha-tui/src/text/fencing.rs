//! Fencing as text: phase, reason, level, remaining time.

use sfha_proto::fencing::{
    FencingCause, FencingEntry, FencingFailure, FencingHappened, FencingHeld, FencingOutlook, FencingPhase,
    FencingPower, FencingProof, FencingStorm, FencingSummary, NodeFencing, WatchdogStatus,
};

use crate::text::problem::Problem;
use crate::text::words::Tone;
use crate::text::{format, t};

/// The phase of a node's fencing.
pub fn phase(phase: Option<FencingPhase>) -> (Tone, String) {
    match phase {
        None => (Tone::Dim, t!("fencing-none")),
        Some(FencingPhase::Suspected) => (Tone::Warn, t!("fencing-suspected")),
        Some(FencingPhase::Delayed) => (Tone::Warn, t!("fencing-delayed")),
        Some(FencingPhase::Fencing) => (Tone::Warn, t!("fencing-fencing")),
        Some(FencingPhase::Verifying) => (Tone::Warn, t!("fencing-verifying")),
        Some(FencingPhase::Fenced) => (Tone::Good, t!("fencing-fenced")),
        Some(FencingPhase::Failed) => (Tone::Bad, t!("fencing-failed")),
        Some(FencingPhase::Unknown) => (Tone::Warn, t!("fencing-unknown")),
    }
}

/// Why the fencing of a node is delayed.
pub fn held(held: FencingHeld) -> String {
    match held {
        FencingHeld::Storm => t!("held-storm"),
        FencingHeld::TooSoon => t!("held-too-soon"),
        FencingHeld::Maintenance => t!("held-maintenance"),
        FencingHeld::NoDriver => t!("held-no-driver"),
        FencingHeld::Unknown => t!("held-unknown"),
    }
}

/// Whether a node is on, as its fencing device reports.
pub fn power(power: FencingPower) -> String {
    match power {
        FencingPower::On => t!("power-on"),
        FencingPower::Off => t!("power-off"),
        FencingPower::Unknown => t!("power-unknown"),
    }
}

fn cause(cause: FencingCause) -> String {
    match cause {
        FencingCause::Lost => t!("cause-lost"),
        FencingCause::Unseen => t!("cause-unseen"),
        FencingCause::Requested => t!("cause-requested"),
        FencingCause::StopFailed => t!("cause-stop-failed"),
        FencingCause::Unknown => t!("cause-unknown"),
    }
}

fn proof(proof: FencingProof, level: Option<&str>) -> String {
    match (proof, level) {
        (FencingProof::Off, Some(level)) => t!("proof-off", level = level),
        (FencingProof::Answer, Some(level)) => t!("proof-answer", level = level),
        (FencingProof::Confirmed, _) => t!("proof-confirmed"),
        (FencingProof::Watchdog, _) => t!("proof-watchdog"),
        (FencingProof::Off | FencingProof::Answer, None) | (FencingProof::Unknown, _) => t!("proof-unknown"),
    }
}

/// Details of a node's fencing. `elapsed_ms` is the age of the report.
pub fn details(node: &NodeFencing, elapsed_ms: u64) -> String {
    let left = |ms: Option<u64>| ms.map(|ms| format::age(seconds_left(ms, elapsed_ms)));
    // The time comes first, since the end may be cut off.
    let mut parts: Vec<String> = Vec::new();
    parts.extend(left(node.next_ms).map(|time| t!("fencing-next", time = time)));
    if node.phase != Some(FencingPhase::Fenced) {
        parts.extend(left(node.watchdog_ms).map(|time| t!("fencing-watchdog", time = time)));
    }
    match node.phase {
        Some(FencingPhase::Suspected) => parts.extend(node.held.map(held)),
        Some(FencingPhase::Fencing | FencingPhase::Verifying) => {
            let level = node.level.as_deref().unwrap_or_default();
            // Before the watchdog, which only counts if this fails.
            parts.insert(0, t!("fencing-try", level = level, attempt = node.attempt.unwrap_or(1)));
        }
        Some(FencingPhase::Fenced) => {
            parts.extend(node.proof.map(|found| proof(found, node.level.as_deref())));
        }
        Some(_) | None => {}
    }
    parts.extend(node.by.as_deref().map(|by| t!("fencing-by-whom", by = by)));
    if node.phase != Some(FencingPhase::Fenced) {
        let error = node.error.as_ref().map(|error| Problem::from(error.clone()).message);
        parts.extend(error.filter(|_| node.phase.is_some()));
    }
    if node.switching_on {
        parts.push(t!("fencing-switching-on"));
    }
    if node.phase.is_none() && node.excused {
        parts.push(t!("fencing-excused"));
    }
    parts.join(", ")
}

/// Remaining seconds, rounded up.
fn seconds_left(ms: u64, elapsed_ms: u64) -> i64 {
    i64::try_from(ms.saturating_sub(elapsed_ms).div_ceil(1000)).unwrap_or(i64::MAX)
}

/// The storm limit, and when fencing resumes if it is reached.
pub fn storm(storm: &FencingStorm, elapsed_ms: u64) -> String {
    let text = t!("storm", begun = storm.begun, limit = storm.limit);
    match storm.next_ms.filter(|_| storm.holding) {
        Some(ms) => {
            let time = format::age(seconds_left(ms, elapsed_ms));
            format!("{text}, {}", t!("fencing-next", time = time))
        }
        None => text,
    }
}

/// The watchdog of the node that answered.
pub fn watchdog(watchdog: &WatchdogStatus, elapsed_ms: u64) -> String {
    let device = watchdog.device.as_str();
    match (&watchdog.error, watchdog.reset_ms, watchdog.timeout_ms) {
        (Some(error), _, _) => Problem::from(error.clone()).message,
        (None, Some(ms), _) => {
            t!("watchdog-resets", device = device, time = format::age(seconds_left(ms, elapsed_ms)))
        }
        (None, None, Some(ms)) => t!("watchdog-runs", device = device, time = format::millis(ms)),
        (None, None, None) => t!("watchdog-rests", device = device),
    }
}

/// What happens if something fails at the same time as a node: one line for all nodes with the same answer.
pub fn outlook(fencing: &FencingSummary) -> Vec<(Tone, String)> {
    let mut found: Vec<(&FencingOutlook, Vec<&str>)> = Vec::new();
    for one in &fencing.outlook {
        let same = |other: &FencingOutlook| {
            (other.failure, &other.freed_by, other.after_ms) == (one.failure, &one.freed_by, one.after_ms)
        };
        match found.iter_mut().find(|(other, _)| same(other)) {
            Some((_, nodes)) => nodes.push(&one.node),
            None => found.push((one, vec![&one.node])),
        }
    }
    found.sort_by_key(|(one, _)| one.failure);
    let line = |(one, nodes): (&FencingOutlook, Vec<&str>)| {
        let what = match one.failure {
            FencingFailure::Host => t!("outlook-host"),
            FencingFailure::Device => t!("outlook-device"),
            FencingFailure::Lock => t!("outlook-lock"),
            FencingFailure::Unknown => t!("outlook-other"),
        };
        let (tone, then) = match (&one.freed_by, one.after_ms) {
            (None, _) => (Tone::Warn, t!("outlook-stopped")),
            (Some(level), None) => (Tone::Good, t!("outlook-freed", level = level.as_str())),
            (Some(level), Some(ms)) => {
                let time = format::millis(ms);
                (Tone::Good, t!("outlook-freed-after", level = level.as_str(), time = time))
            }
        };
        (tone, t!("outlook", what = what, then = then, nodes = nodes.join(", ")))
    };
    found.into_iter().map(line).collect()
}

/// A line of the fencing history.
pub fn happened(entry: &FencingEntry) -> (Tone, String) {
    let (tone, mut text) = match entry.what {
        FencingHappened::Suspected => (Tone::Bad, t!("happened-suspected")),
        FencingHappened::Held => (Tone::Warn, t!("happened-held")),
        FencingHappened::Begun => (Tone::Warn, t!("happened-begun")),
        FencingHappened::TryFailed => (Tone::Bad, t!("happened-try-failed")),
        FencingHappened::Failed => (Tone::Bad, t!("happened-failed")),
        FencingHappened::HandedOver => {
            (Tone::Warn, t!("happened-handed-over", actor = entry.actor.clone().unwrap_or_default()))
        }
        FencingHappened::Fenced => (Tone::Good, t!("happened-fenced")),
        FencingHappened::Returned => (Tone::Good, t!("happened-returned")),
        FencingHappened::SwitchOn => (Tone::Plain, t!("happened-switch-on")),
        FencingHappened::SwitchedOn => (Tone::Good, t!("happened-switched-on")),
        FencingHappened::SwitchOnFailed => (Tone::Bad, t!("happened-switch-on-failed")),
        FencingHappened::Unknown => (Tone::Plain, t!("fencing-unknown")),
    };
    let proven = entry.proof.map(|found| proof(found, entry.level.as_deref()));
    let level = entry.level.clone().filter(|_| entry.proof.is_none());
    let error = entry.error.as_ref().map(|error| Problem::from(error.clone()).message);
    let by = entry.by.as_deref().map(|by| t!("fencing-by-whom", by = by));
    // Only a failed attempt is followed by another.
    let attempt = entry.attempt.filter(|_| entry.what == FencingHappened::TryFailed);
    let attempt = attempt.map(|attempt| t!("fencing-attempt", attempt = attempt));
    let why = entry.why.as_deref().map(|why| t!("fencing-why", why = why));
    let parts = [entry.cause.map(cause), entry.held.map(held), proven, level, attempt, by, why, error];
    for part in parts.into_iter().flatten() {
        text.push_str(", ");
        text.push_str(&part);
    }
    (tone, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(phase: FencingPhase) -> NodeFencing {
        serde_json::from_value(serde_json::json!({"name": "node2", "phase": phase})).unwrap()
    }

    #[test]
    fn a_countdown_runs_and_ends_at_nothing() {
        let delayed = NodeFencing { next_ms: Some(9_500), ..node(FencingPhase::Delayed) };
        let text_of = |elapsed| details(&delayed, elapsed);
        assert_eq!(
            [text_of(0), text_of(600), text_of(20_000)],
            ["10", "9", "0"].map(|s| format!("suite dans {s}\u{a0}s"))
        );
    }

    #[test]
    fn nodes_with_the_same_outlook_share_a_line() {
        let one = |node: &str, failure, freed_by: Option<&str>, after_ms| FencingOutlook {
            node: node.to_owned(),
            failure,
            freed_by: freed_by.map(str::to_owned),
            after_ms,
        };
        let fencing = FencingSummary {
            outlook: vec![
                one("node1", FencingFailure::Host, Some("watchdog"), Some(20_000)),
                one("node1", FencingFailure::Device, None, None),
                one("node2", FencingFailure::Host, Some("watchdog"), Some(20_000)),
                one("node2", FencingFailure::Device, Some("strip"), None),
            ],
            ..FencingSummary::default()
        };
        let lines = outlook(&fencing);
        assert_eq!(lines.len(), 3, "{lines:?}");
        assert!(lines[0].1.contains("watchdog") && lines[0].1.contains("node1, node2"), "{lines:?}");
        assert_eq!([lines[0].0, lines[1].0, lines[2].0], [Tone::Good, Tone::Warn, Tone::Good]);
        assert!(lines[2].1.contains("strip"), "{lines:?}");
    }

    #[test]
    fn the_last_error_is_shown_only_while_it_matters() {
        let error = Some(
            sfha_proto::Failure::new(sfha_proto::ErrorCode::FenceDenied)
                .with("driver", "proxmox")
                .with("status", 401),
        );
        let failed =
            NodeFencing { error: error.clone(), next_ms: Some(20_000), ..node(FencingPhase::Failed) };
        assert_eq!(details(&failed, 0), "suite dans 20\u{a0}s, Accès refusé par proxmox (HTTP 401).");
        let fenced = NodeFencing {
            error,
            proof: Some(FencingProof::Off),
            level: Some("ipmi".into()),
            ..node(FencingPhase::Fenced)
        };
        assert_eq!(details(&fenced, 0), "extinction vérifiée par ipmi");
    }
}
