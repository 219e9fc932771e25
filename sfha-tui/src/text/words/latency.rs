//! What the round trips mean for the profile and the sites.

use sfha_proto::status::{ClusterStatus, RoundTrip};

use super::Tone;
use crate::text::{format, t};

fn time(line: &RoundTrip) -> String {
    format::millis(line.round_trip_ms.into())
}

/// The profile cannot change while there is a quorum device.
fn with_remedy(text: &str, line: &RoundTrip, has_device: bool) -> String {
    let remedy = match line.advised_profile.as_deref() {
        Some(profile) if has_device => t!("latency-change-device", profile = profile),
        Some(profile) => t!("latency-change", profile = profile),
        None => t!("latency-no-profile"),
    };
    format!("{text}\n{remedy}")
}

/// The lines that are too slow for the profile.
pub fn risks(status: &ClusterStatus) -> impl Iterator<Item = String> {
    let device = status.quorum.device.as_ref();
    let nodes = status.latency.as_ref().filter(|it| !it.longest.fits).map(|latency| {
        let ([node, other], line) = (latency.between.clone(), &latency.longest);
        let text = t!(
            "advice-latency",
            node = node,
            other = other,
            time = time(line),
            profile = line.profile.as_str()
        );
        with_remedy(&text, line, device.is_some())
    });
    let device = device.and_then(|device| {
        let (host, line) = (device.host.as_str(), device.too_far.as_ref()?);
        let text = t!("advice-device-far", host = host, time = time(line), profile = line.profile.as_str());
        Some(with_remedy(&text, line, true))
    });
    nodes.into_iter().chain(device)
}

/// What a join has measured, and the profile after it.
pub fn joined(line: &RoundTrip) -> (Tone, String) {
    let (time, profile) = (time(line), line.profile.as_str());
    match line.fits {
        true => (Tone::Good, t!("done-join-profile", time = time, profile = profile)),
        false => {
            (Tone::Warn, with_remedy(&t!("done-join-slow", time = time, profile = profile), line, false))
        }
    }
}

pub fn proposed_sites(status: &ClusterStatus) -> Option<String> {
    let sites = status.latency.as_ref()?.proposed_sites.iter();
    let sites: Vec<String> = sites.map(|nodes| nodes.join(" + ")).collect();
    (!sites.is_empty()).then(|| t!("advice-sites", count = sites.len(), sites = sites.join(", ")))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::fixtures::fixture;
    use crate::text::i18n::{self, Lang};

    #[test]
    fn a_line_that_is_too_slow_is_named_with_its_remedy() {
        i18n::set(Lang::English);
        let mut status = fixture("healthy");
        let line = json!({"between": ["a", "c"], "round_trip_ms": 180, "profile": "lan", "fits": false,
                          "advised_profile": "wan", "takeover_ms": 3240, "proposed_sites": [["a", "b"], ["c"]]});
        status.latency = from_value(line.clone()).unwrap();
        let text: String = risks(&status).collect();
        assert!(
            text.starts_with("a and c are too far apart") && text.ends_with("sfha profile wan"),
            "{text}"
        );
        assert!(proposed_sites(&status).unwrap().contains("2 sites: a + b, c."));
        status.latency.as_mut().unwrap().longest.fits = true;
        status.quorum.device = from_value(json!({"host": "q", "votes": true, "too_far": line})).unwrap();
        let text: String = risks(&status).collect();
        assert!(
            text.starts_with("Qdevice q is too far") && text.contains("remove; sfha profile wan"),
            "{text}"
        );
    }
}
