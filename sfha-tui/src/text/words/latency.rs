//! What the round trips mean for the profile and the sites.

use sfha_proto::status::{ClusterStatus, Latency, RoundTrip};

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

pub fn nodes_too_far(latency: &Latency, has_device: bool) -> String {
    let ([node, other], line) = (latency.between.clone(), &latency.longest);
    let text =
        t!("advice-latency", node = node, other = other, time = time(line), profile = line.profile.as_str());
    with_remedy(&text, line, has_device)
}

pub fn device_too_far(host: &str, line: &RoundTrip) -> String {
    let text = t!("advice-device-far", host = host, time = time(line), profile = line.profile.as_str());
    with_remedy(&text, line, true)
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
