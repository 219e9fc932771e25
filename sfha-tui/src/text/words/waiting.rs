//! What a resource waits for before it starts, and how much longer.

use jiff::Timestamp;
use sfha_proto::status::{LongerWait, ServiceStatus, VipStatus, WaitCause, WaitsFor};

use crate::text::{format, t};

pub fn vip(vip: &VipStatus, now: Timestamp) -> Option<String> {
    Some(sentence(&vip.name, vip.target.as_deref(), vip.waits_for.as_ref()?, vip.waits_until, now))
}

pub fn service(service: &ServiceStatus, now: Timestamp) -> Option<String> {
    let waits = service.waits_for.as_ref()?;
    Some(sentence(&service.name, service.target.as_deref(), waits, service.waits_until, now))
}

fn sentence(name: &str, on: Option<&str>, waits: &WaitsFor, until: Option<i64>, now: Timestamp) -> String {
    let time = left(until, now).unwrap_or_else(|| "none".to_owned());
    let begin = t!("waits", name = name, node = on.unwrap_or("none"), time = time);
    t!("waits-because", begin = begin, why = reasons(waits))
}

/// The same for a row that names the resource already.
pub fn note(waits: &WaitsFor, until: Option<i64>, now: Timestamp) -> String {
    match left(until, now) {
        Some(time) => t!("waits-because", begin = t!("waits-time", time = time), why = reasons(waits)),
        None => reasons(waits),
    }
}

fn left(until: Option<i64>, now: Timestamp) -> Option<String> {
    let ms = until?.saturating_sub(now.as_millisecond()).max(0);
    // Rounded up: what starts in half a second has not started.
    Some(format::age(ms.saturating_add(999) / 1000))
}

fn reasons(waits: &WaitsFor) -> String {
    let reason = reason(&waits.code, waits.name.as_deref().unwrap_or("none"));
    let reasons: Vec<String> =
        std::iter::once(reason).chain(waits.longer.as_ref().and_then(longer)).collect();
    reasons.join(", ")
}

/// Unknown codes are shown as they are.
fn reason(code: &WaitCause, name: &str) -> String {
    match code {
        WaitCause::NodeMayStillRunIt => t!("waits-node", node = name),
        WaitCause::Fencing => t!("waits-fencing", node = name),
        WaitCause::Dependency => t!("waits-dependency", name = name),
        WaitCause::Maintenance => t!("waits-maintenance"),
        WaitCause::CurrentCopy => t!("waits-copy", nodes = name),
        WaitCause::CopyAhead => t!("waits-copy-ahead", node = name),
        WaitCause::BelowFloor => t!("waits-floor", nodes = name),
        WaitCause::Record => t!("waits-record"),
        WaitCause::IntactDisks => t!("waits-intact-disks", nodes = name),
        WaitCause::Probe => t!("waits-probe", node = name),
        WaitCause::Agreement => t!("waits-agreement", node = name),
        WaitCause::NodeRecord => t!("waits-node-record", node = name),
        WaitCause::Provider => t!("waits-provider"),
        WaitCause::StandbyUnit => t!("waits-standby-unit", node = name),
        WaitCause::Promotion => t!("waits-promotion"),
        WaitCause::FailureExpiry => t!("waits-failure-expiry", node = name),
        WaitCause::Other(code) => code.clone(),
    }
}

/// Why the wait is not shorter.
fn longer(code: &LongerWait) -> Option<String> {
    match code {
        LongerWait::NotCovered => Some(t!("waits-not-covered")),
        LongerWait::OldVersion | LongerWait::Other(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::i18n::{self, Lang};

    #[test]
    fn a_wait_counts_down_and_names_its_reason() {
        i18n::set(Lang::English);
        let waits = |code: &str, name: Option<&str>, longer: Option<&str>| WaitsFor {
            code: code.into(),
            name: name.map(str::to_owned),
            longer: longer.map(Into::into),
        };
        let now = Timestamp::from_millisecond(1_000_000).unwrap();
        let lost = waits("node-may-still-run-it", Some("node2"), None);
        let long = waits("node-may-still-run-it", None, Some("not-covered"));
        let cases = [
            (
                sentence("web", Some("node1"), &lost, Some(1_001_200), now),
                "web starts on node1 in 2 s: node2 may still run it",
            ),
            (
                sentence("web", None, &long, None, now),
                "web is not active yet: a lost node may still run it, sfha-guard does not cover it there (fencing would shorten the wait)",
            ),
            (
                sentence("web", None, &waits("dependency", Some("db"), None), Some(0), now),
                "web starts in 0 s: db has to be active first",
            ),
            (note(&lost, Some(1_001_200), now), "starts in 2 s: node2 may still run it"),
        ];
        for (is, expected) in cases {
            assert_eq!(is, expected);
        }
    }
}
