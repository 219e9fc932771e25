//! How `service rebuild` converts a copy of a volume that has the older layout.

use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::ServiceStatus;

use super::{Sentence, Tone};
use crate::text::{format, t};

fn is_outdated(copy: &CopyStatus) -> bool {
    copy.volume.as_ref().is_some_and(|it| it.outdated_layout)
}

fn outdated_copy<'a>(service: &'a ServiceStatus, node: &str) -> Option<&'a CopyStatus> {
    service.copies.iter().find(|it| it.node == node && is_outdated(it))
}

/// Why a rebuild would not convert this copy, and the remedy.
fn obstacle(service: &ServiceStatus, copy: &CopyStatus) -> Option<String> {
    let (name, node) = (service.name.as_str(), copy.node.as_str());
    if copy.kept.as_ref().is_some_and(|it| !it.is_empty()) {
        return Some(t!("conversion-has-kept", name = name, node = node));
    }
    let bytes = copy.volume.as_ref()?.conversion_lacks_bytes?;
    Some(t!("conversion-lacks-room", node = node, size = format::size(bytes)))
}

/// Names the copies to convert, and the next step. A replica comes first, because a primary cannot be rebuilt.
pub fn advice(service: &ServiceStatus) -> Option<String> {
    let outdated = Vec::from_iter(service.copies.iter().filter(|it| is_outdated(it)));
    let next = outdated.iter().min_by_key(|it| (it.state == CopyState::Primary, obstacle(service, it)))?;
    let step = obstacle(service, next).unwrap_or_else(|| {
        let role = if next.state == CopyState::Primary { "primary" } else { "replica" };
        t!("conversion-next", name = service.name.as_str(), node = next.node.as_str(), role = role)
    });
    let nodes = Vec::from_iter(outdated.iter().map(|it| it.node.as_str())).join(", ");
    Some(format!("{} {step}", t!("volume-outdated-layout", nodes = nodes)))
}

/// Whether a rebuild is meant to convert the copy on `node`. The daemon refuses to rebuild a primary.
pub fn is_due(service: &ServiceStatus, node: &str) -> bool {
    outdated_copy(service, node).is_some_and(|it| it.state != CopyState::Primary)
}

/// The question that the operator confirms before the copy on `node` is rebuilt.
pub fn question(service: &ServiceStatus, node: &str) -> String {
    let name = service.name.as_str();
    match outdated_copy(service, node).filter(|_| is_due(service, node)).map(|it| obstacle(service, it)) {
        None => t!("ask-rebuild", name = name, node = node),
        Some(None) => t!("ask-conversion", name = name, node = node),
        Some(Some(why)) => format!("{why}\n{}", t!("ask-verification")),
    }
}

/// What has become of a copy that had the older layout before its rebuild; `None` while its node reports no layout.
pub fn outcome(service: &ServiceStatus, node: &str) -> Option<Sentence> {
    let (name, copy) = (service.name.as_str(), service.copies.iter().find(|it| it.node == node)?);
    if !copy.volume.as_ref()?.outdated_layout {
        return Some((Tone::Good, t!("done-conversion", name = name, node = node)));
    }
    let why = obstacle(service, copy).unwrap_or_else(|| t!("conversion-again", name = name, node = node));
    Some((Tone::Warn, why))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use sfha_proto::volume::VolumeStatus;

    use super::*;

    #[derive(Clone, Copy, PartialEq)]
    enum Layout {
        New,
        Old,
        OldWithKept,
        OldWithoutRoom,
    }
    use Layout::{New, Old, OldWithKept, OldWithoutRoom};

    /// A service with copies of these layouts on the nodes `a`, `b` and `c`. The primary is `a`.
    fn service(layouts: [Layout; 3]) -> ServiceStatus {
        let copy = |(node, layout): (&str, Layout)| {
            let volume = VolumeStatus {
                outdated_layout: layout != New,
                conversion_lacks_bytes: (layout == OldWithoutRoom).then_some(3 << 30),
                ..VolumeStatus::default()
            };
            let state = if node == "a" { CopyState::Primary } else { CopyState::Following };
            let kept = Vec::from_iter((layout == OldWithKept).then_some("kept-1"));
            json!({"node": node, "state": state, "volume": volume, "kept": kept})
        };
        let copies = Vec::from_iter(["a", "b", "c"].into_iter().zip(layouts).map(copy));
        let service =
            json!({"name": "app", "unit": "app.service", "state": "active", "failures": 0, "copies": copies});
        serde_json::from_value(service).unwrap()
    }

    #[test]
    fn the_advice_is_a_step_that_can_succeed() {
        for (layouts, step) in [
            ([Old, Old, New], "rebuild app b"),
            ([Old, OldWithKept, Old], "rebuild app c"),
            ([Old, OldWithKept, New], "volume forget app"),
            ([Old, OldWithoutRoom, New], "3G"),
            ([Old, New, New], "basculez"),
        ] {
            let text = advice(&service(layouts)).unwrap();
            assert!(text.contains(step), "{step}: {text}");
        }
        assert_eq!(advice(&service([New; 3])), None);
    }

    #[test]
    fn a_rebuild_tells_before_and_after_whether_it_converts_the_copy() {
        for (layout, before, tone, after) in [
            (Old, "app.img.sfha-old-", Tone::Warn, "rebuild app b"),
            (OldWithKept, "volume forget app", Tone::Warn, "volume forget app"),
            (OldWithoutRoom, "3G", Tone::Warn, "3G"),
            (New, "Remplacer", Tone::Good, "app.img.sfha-old-"),
        ] {
            let service = service([Old, layout, Old]);
            let (question, outcome) = (question(&service, "b"), outcome(&service, "b").unwrap());
            assert!(question.contains(before), "{question}");
            assert!(outcome.0 == tone && outcome.1.contains(after), "{outcome:?}");
            assert_eq!(["a", "b"].map(|node| is_due(&service, node)), [false, layout != New]);
        }
    }

    #[test]
    fn a_copy_without_a_report_is_not_called_converted() {
        let mut service = service([Old; 3]);
        service.copies.iter_mut().for_each(|copy| copy.volume = None);
        assert_eq!(["b", "gone"].map(|node| outcome(&service, node)), [None, None]);
    }
}
