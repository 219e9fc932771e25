//! The events of the daemon's history as sentences.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use sfha_proto::history::{Author, EventKind, HistoryEvent, Level};
use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::CopyWarning;

use crate::text::escape::visible;
use crate::text::format;
use crate::text::i18n::{Lang, current};
use crate::text::paint::Paint;
use crate::text::t;
use crate::text::words::copies;
use crate::text::words::{self, Tone, carrier};

mod difference;

/// Most differences that a sentence lists. `--json` has more.
const MAX_DIFFERENCES: usize = 5;

pub fn tone(event: &HistoryEvent) -> Tone {
    match (event.level, event.kind) {
        (Level::Critical, _) => Tone::Bad,
        (Level::Warning, _) => Tone::Warn,
        (Level::Info, EventKind::LeaderChanged | EventKind::ConfigChanged | EventKind::PeerKey) => {
            Tone::Plain
        }
        (
            Level::Info,
            EventKind::FailoverRequested | EventKind::CleanupRequested | EventKind::RestartRequested,
        ) => Tone::Plain,
        (Level::Info, _) => Tone::Good,
    }
}

/// What happened, who asked for it, and which node saw it if this one did not.
pub fn sentence(event: &HistoryEvent) -> String {
    // These events name the operator themselves, but not the login.
    let is_named = matches!(event.kind, EventKind::FencingConfirmed | EventKind::UnfenceBegun);
    let by = event.by.as_ref().filter(|by| !is_named || by.login.is_some()).map(author);
    let seen = event.fetched.then(|| t!("event-seen-by", node = event.seen_by.as_str()));
    visible(&[Some(fact(event)), by, seen].into_iter().flatten().collect::<Vec<_>>().join(" "))
}

fn author(by: &Author) -> String {
    let (user, node) = (by.user.as_str(), by.node.as_str());
    match by.login.as_deref() {
        Some(login) => t!("event-by-login", login = login, user = user, node = node),
        None => t!("event-by", user = user, node = node),
    }
}

fn differences(event: &HistoryEvent) -> String {
    let mut listed: Vec<String> =
        event.changes.iter().take(MAX_DIFFERENCES).map(difference::phrase).collect();
    let more = (event.changes.len() - listed.len()).saturating_add(event.more_changes.unwrap_or(0));
    listed.extend((more > 0).then(|| t!("event-difference-more", count = more)));
    t!("event-config-differences", differences = listed.join(", "))
}

/// `no-value` selects a sentence without the value.
fn values(event: &HistoryEvent) -> [String; 5] {
    let values = [&event.node, &event.resource, &event.from, &event.to, &event.detail];
    values.map(|text| text.clone().unwrap_or_else(|| "no-value".to_owned()))
}

fn fact(event: &HistoryEvent) -> String {
    let [node, name, from, to, detail] = values(event);
    let time = format::millis(event.duration_ms.unwrap_or_default());
    match event.kind {
        EventKind::DaemonStarted => t!("event-daemon-started", node = node),
        EventKind::NodeAdded => t!("event-node-added", node = node),
        EventKind::NodeRemoved => t!("event-node-removed", node = node),
        EventKind::NodeLost => t!("event-node-lost", node = node, how = detail),
        // The node was not lost before.
        EventKind::NodeBack if event.duration_ms.is_none() => t!("event-node-online", node = node),
        EventKind::NodeBack => t!("event-node-back", node = node),
        EventKind::NodeSteppedOut => t!("event-node-stepped-out", node = node, names = detail),
        EventKind::NodeCloned => t!("event-node-cloned", node = node),
        EventKind::NodePaused => t!("event-node-paused", node = node, time = time),
        EventKind::NodeOutdated => t!("event-node-outdated", node = node),
        EventKind::DiskFailed if detail == "stalled" => t!("event-disk-stalled", node = node),
        EventKind::DiskFailed if detail == "full" => t!("concern-disk-full", names = node),
        EventKind::DiskFailed => t!("event-disk-failed", node = node),
        EventKind::DiskRecovered => t!("event-disk-recovered", node = node),
        EventKind::SinglePoint if detail == "relay" => t!("event-only-relay", node = node),
        EventKind::SinglePoint => t!("concern-only-node", node = node, names = name),
        EventKind::SinglePointOver => t!("event-single-point-over", node = node),
        EventKind::DaemonLost => t!("event-daemon-lost", node = node, how = detail),
        EventKind::DaemonBack => t!("event-daemon-back", node = node),
        EventKind::StandbyOn => t!("event-standby", node = node),
        EventKind::StandbyOff => t!("event-unstandby", node = node),
        EventKind::CorosyncLost => t!("event-corosync-lost", node = node),
        EventKind::CorosyncBack => t!("event-corosync-back", node = node),
        EventKind::QuorumLost => t!("event-no-quorum"),
        EventKind::QuorumRegained => t!("event-quorum"),
        EventKind::DeviceLost => t!("event-device-lost", why = words::device_problem(&detail.into())),
        EventKind::DeviceBack => t!("event-device-back"),
        EventKind::LeaderChanged => match &event.to {
            Some(leader) => t!("event-leader", node = leader.as_str()),
            None => t!("event-no-leader"),
        },
        EventKind::MaintenanceOn => t!("event-maintenance-on"),
        EventKind::MaintenanceOff => t!("event-maintenance-off"),
        EventKind::ConfigChanged if !event.changes.is_empty() => differences(event),
        EventKind::ConfigChanged => t!("event-config-changed", version = detail),
        EventKind::FailoverRequested => t!("event-failover-requested", name = name, node = node),
        EventKind::CleanupRequested => t!("event-cleanup-requested", name = name),
        EventKind::RestartRequested => t!("event-restart-requested", name = name),
        EventKind::MeshDownRequested => t!("event-mesh-down-requested", node = node),
        EventKind::VipAdded => t!("event-vip-added", name = name),
        EventKind::VipRemoved => t!("event-vip-removed", name = name),
        EventKind::VipLost | EventKind::ServiceStopped if detail == "no-quorum" => {
            t!("event-unseen", name = name)
        }
        EventKind::VipLost => t!("event-vip-lost", name = name, node = node),
        EventKind::VipServed => t!("event-vip-active", name = name, node = node),
        EventKind::VipMoved => t!("event-vip-moved", name = name, from = from, to = to),
        EventKind::VipProblem => t!("event-vip-problem", name = name, why = words::problem(&detail.into())),
        EventKind::VipDegraded => {
            let (code, subject) = detail.split_once(':').unwrap_or((&detail, ""));
            t!("event-vip-degraded", name = name, node = node, why = words::lack(&code.into(), subject))
        }
        EventKind::VipRecovered => t!("event-vip-recovered", name = name, node = node),
        EventKind::VipConflict => t!("event-vip-conflict", name = name, by = detail),
        EventKind::VipConflictOver => t!("event-vip-conflict-over", name = name),
        EventKind::CarrierMoved => {
            t!("event-carrier-moved", name = name, node = node, driver = carrier::title(&detail), time = time)
        }
        EventKind::CarrierDiverted => {
            t!("event-carrier-diverted", name = name, node = node, driver = carrier::title(&detail), to = to)
        }
        EventKind::CarrierFailed => {
            t!("event-carrier-failed", name = name, node = node, why = carrier::error(&detail))
        }
        EventKind::CarrierRecovered => {
            t!("event-carrier-recovered", name = name, node = node, driver = carrier::title(&detail))
        }
        EventKind::ServiceAdded => t!("event-service-added", name = name),
        EventKind::ServiceRemoved => t!("event-service-removed", name = name),
        EventKind::ServiceStarted => t!("event-service-started", name = name, node = node),
        EventKind::ServiceMoved => t!("event-service-moved", name = name, from = from, to = to),
        EventKind::ServiceStopped if detail == "node-lost" => {
            t!("event-service-lost", name = name, node = node)
        }
        EventKind::ServiceStopped => t!("event-service-stopped", name = name, node = node),
        // Otherwise the detail is the number of failures.
        EventKind::ServiceFailed if detail.parse::<u32>().is_err() && event.detail.is_some() => {
            t!("event-service-failed-why", name = name, node = node, why = words::problem(&detail.into()))
        }
        EventKind::ServiceFailed => t!("event-service-failed", name = name, node = node),
        EventKind::CopyStale if detail == Obstacle::ReplayLate.as_str() => {
            t!("event-copy-late", name = name, node = node)
        }
        EventKind::CopyStale => t!("event-copy-stale", name = name, node = node),
        EventKind::ProjectProblem => {
            t!("event-project-problem", name = name, node = node, reason = words::project::reason(&detail))
        }
        EventKind::CopyInSync => t!("event-copy-in-sync", name = name, node = node),
        EventKind::VolumeResumed => {
            words::copies::resumed(&name, &node, detail.parse().unwrap_or_default(), jiff::Timestamp::now())
        }
        EventKind::OperationBegun | EventKind::OperationDone | EventKind::OperationFailed => {
            words::operations::event(event.kind, &name, &detail)
        }
        EventKind::SnapshotsDeleted => {
            let (reason, snapshot) = detail.split_once(' ').unwrap_or(("", &detail));
            t!("event-snapshots-deleted", name = name, node = node, reason = reason, snapshot = snapshot)
        }
        EventKind::CopyKept => t!("event-copy-kept", name = name, node = node, path = detail),
        EventKind::CopyProblem => {
            t!("copy-line", name = name, node = node, state = copies::problem(&detail.into()))
        }
        EventKind::CopyWarning => copies::warning(&name, &node, &CopyWarning::parse(&detail)),
        EventKind::CheckFailed => t!("event-check-bad", name = name),
        EventKind::CheckRecovered => t!("event-check-good", name = name),
        _ => fact_of_nodes(event),
    }
}

/// The same for the network between the nodes, and for fencing. A test finds kinds without a sentence.
fn fact_of_nodes(event: &HistoryEvent) -> String {
    let [node, name, _, to, detail] = values(event);
    match event.kind {
        EventKind::PeerLost => t!("event-peer-stale", node = node),
        EventKind::PeerConnected if event.duration_ms.is_none() => t!("event-peer-answers", node = node),
        EventKind::PeerConnected => t!("event-peer-connected", node = node),
        EventKind::PeerPath => t!("event-peer-path", node = node, path = words::path(&to)),
        EventKind::PeerKey => t!("event-peer-key", node = node),
        EventKind::LinkLost => t!("event-link-down", link = name, node = node),
        EventKind::LinkBack => t!("event-link-up", link = name, node = node),
        EventKind::FencingStarted => t!("event-fencing", node = node),
        EventKind::FencingBegun => t!("event-fencing-begun", node = node, level = name),
        EventKind::FencingTryFailed => {
            t!("event-fencing-try-failed", node = node, level = name, why = words::problem(&detail.into()))
        }
        EventKind::FencingFailed => {
            t!("event-fencing-failed", node = node, why = words::problem(&detail.into()))
        }
        EventKind::FencingHeld => t!("event-fencing-held", node = node, why = detail),
        EventKind::FencingStorm => t!("event-fencing-storm", node = node),
        EventKind::FencingConfirmed => t!("event-fencing-confirmed", node = node, by = detail),
        EventKind::FencingHandedOver => t!("event-fencing-handed-over", node = node, to = to),
        // Without a proof that it is off.
        EventKind::FencingOver if event.detail.is_none() => t!("event-fencing-needless", node = node),
        EventKind::FencingOver => t!("event-fencing-over", node = node),
        EventKind::UnfenceBegun => t!("event-unfence-begun", node = node, by = detail),
        EventKind::UnfenceDone => t!("event-unfence-done", node = node),
        EventKind::UnfenceFailed => {
            t!("event-unfence-failed", node = node, why = words::problem(&detail.into()))
        }
        EventKind::FencingTestFailed => {
            t!("event-fencing-test-failed", node = node, level = name, why = words::problem(&detail.into()))
        }
        EventKind::FencingTestGood => t!("event-fencing-test-good", node = node, level = name),
        EventKind::RoleChanged => t!("event-role", name = name, node = node, role = to),
        _ => t!("event-other"),
    }
}

/// How long the state lasted that the event ends.
pub fn lasted(event: &HistoryEvent) -> Option<String> {
    let ms = event
        .duration_ms
        .filter(|_| !matches!(event.kind, EventKind::CarrierMoved | EventKind::NodePaused))?;
    let time = match i64::try_from(ms / 1000) {
        Ok(seconds @ 60..) => format::age(seconds),
        _ => format::millis(ms),
    };
    Some(match event.kind {
        EventKind::VipMoved | EventKind::VipServed => t!("happened-unserved", time = time),
        EventKind::ServiceMoved | EventKind::ServiceStarted => t!("happened-stopped", time = time),
        _ => t!("happened-after", time = time),
    })
}

/// A line of the history. It is indented if its cause is shown, too.
pub fn line(event: &HistoryEvent, follows: bool, zone: &TimeZone, paint: Paint) -> String {
    let time = event.time.parse::<Timestamp>().map_or_else(
        |_| event.time.clone(),
        |at| {
            let at = at.to_zoned_datetime(zone.clone());
            let form = match current() {
                Lang::French => "%d/%m/%Y %H:%M:%S",
                Lang::English => "%Y-%m-%d %H:%M:%S",
            };
            at.strftime(form).to_string()
        },
    );
    let arrow = match (follows, paint.utf8) {
        (false, _) => "",
        (true, true) => "└ ",
        (true, false) => "\\ ",
    };
    let mark = paint.mark(tone(event));
    let lasted = lasted(event).map(|text| paint.tone(Tone::Dim, &format!(" ({text})"))).unwrap_or_default();
    format!(
        "{}  {}{mark} {}{lasted}\n",
        paint.tone(Tone::Dim, &time),
        paint.tone(Tone::Dim, arrow),
        sentence(event)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::i18n;

    fn event(kind: EventKind) -> HistoryEvent {
        HistoryEvent {
            node: Some("n2".into()),
            resource: Some("web".into()),
            from: Some("n1".into()),
            to: Some("n2".into()),
            detail: Some("7".into()),
            duration_ms: Some(412),
            ..HistoryEvent::new(1, "2026-01-02T03:04:05.678Z".into(), kind, "n1".into())
        }
    }

    #[test]
    fn every_kind_has_a_sentence_in_both_languages_also_when_little_is_known() {
        for lang in [Lang::French, Lang::English] {
            i18n::set(lang);
            let other = sentence(&event(EventKind::Other));
            for kind in EventKind::ALL {
                let full = sentence(&event(kind));
                assert!(full != other && full.len() > 8, "{kind:?}: {full}");
                let bare = HistoryEvent {
                    node: None,
                    resource: None,
                    from: None,
                    to: None,
                    detail: None,
                    ..event(kind)
                };
                let bare = sentence(&bare);
                assert!(!bare.contains(['{', '$']), "{kind:?}: {bare}");
            }
        }
    }

    #[test]
    fn a_change_names_its_differences_its_author_and_who_saw_it() {
        let changes = serde_json::json!([
            {"kind": "peer", "name": "laptop", "action": "added", "to": "10.100.0.9"},
            {"kind": "token", "name": "k7", "action": "removed"},
            {"kind": "cluster", "action": "changed", "field": "profile", "from": "lan", "to": "wan"},
            {"kind": "vip", "name": "web", "action": "changed", "field": "label", "to": "\n\u{1b}[31m"},
            {"kind": "stonith", "action": "changed", "field": "webhook.fence_url"},
            {"kind": "vip", "name": "db", "action": "removed"},
        ]);
        let changed = HistoryEvent {
            by: Some(Author { user: "root".into(), login: Some("alice".into()), node: "n2".into() }),
            changes: serde_json::from_value(changes).unwrap(),
            more_changes: Some(2),
            fetched: true,
            ..event(EventKind::ConfigChanged)
        };
        i18n::set(Lang::English);
        assert_eq!(
            sentence(&changed),
            "Configuration changed: peer laptop (10.100.0.9) added, token k7 removed, profile of the cluster changed \
             from lan to wan, label of VIP web set to \\u000A\\u001B[31m, setting “webhook.fence_url” of fencing changed, 3 more \
             changes. By alice (as root) on n2. Seen by n1."
        );
        i18n::set(Lang::French);
        let by = Some(Author { user: "bob".into(), login: None, node: "n3".into() });
        let standby = HistoryEvent { by, ..event(EventKind::StandbyOn) };
        assert_eq!(sentence(&standby), "n2 a été mis en veille. Par bob sur n3.");
        let start = "Configuration modifiée\u{a0}: ajout du pair laptop (10.100.0.9), retrait du jeton k7, ";
        assert!(sentence(&changed).starts_with(start), "{}", sentence(&changed));
    }

    #[test]
    fn a_failed_service_is_shown_with_its_reason() {
        i18n::set(Lang::French);
        let failed = |detail: &str| {
            sentence(&HistoryEvent { detail: Some(detail.into()), ..event(EventKind::ServiceFailed) })
        };
        assert_eq!(failed("unit-masked"), "Service web en échec sur n2\u{a0}: unité masquée.");
        assert_eq!(failed("3"), "Service web en échec sur n2.");
    }

    #[test]
    fn who_was_never_missed_is_not_back() {
        i18n::set(Lang::French);
        for kind in [EventKind::NodeBack, EventKind::PeerConnected] {
            let first = sentence(&HistoryEvent { duration_ms: None, ..event(kind) });
            assert!(!first.contains("retour") && !first.contains("nouveau"), "{first}");
            assert_ne!(first, sentence(&event(kind)));
        }
    }

    #[test]
    fn a_line_has_time_event_and_duration() {
        i18n::set(Lang::French);
        let paint = Paint { colour: false, utf8: true };
        let text = line(&event(EventKind::VipMoved), true, &TimeZone::UTC, paint);
        assert_eq!(
            text,
            "02/01/2026 03:04:05  └ ○ VIP web basculée de n1 à n2. (indisponible pendant 412\u{a0}ms)\n"
        );
        i18n::set(Lang::English);
        let text = line(&event(EventKind::VipMoved), false, &TimeZone::UTC, paint);
        assert_eq!(text, "2026-01-02 03:04:05  ○ VIP web moved from n1 to n2. (unavailable for 412 ms)\n");
    }
}
