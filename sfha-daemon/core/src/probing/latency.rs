//! What follows from the round trips between nodes: the profile, the time of a takeover, and the sites.
//!
//! All times are in milliseconds.

use sfha_proto::status::{Latency, NodeStatus, RoundTrip};

use crate::state::ClusterState;
use crate::timing::{FEW_NODES, Profile, Timing, millis};

/// Nodes with a shorter round trip are taken to be at one site. It is not reported.
pub const FAR_MS: u32 = 5;

/// Round trips between the survivors in one takeover, as measured.
const TAKEOVER_ROUND_TRIPS: u32 = 18;

/// Corosync resends its token four times, so that many rotations must fit into its timeout.
const TOKEN_ROTATIONS: u64 = 4;

/// A connection to the quorum device takes about eight round trips. As many again are left for TCP's retransmissions.
const DEVICE_ROUND_TRIPS: u64 = 16;

/// Compares a round trip between two nodes with the ring's timeouts.
#[must_use]
pub fn between_nodes(timing: Timing, round_trip_ms: u32) -> RoundTrip {
    compare(timing, round_trip_ms, |timing| {
        // A rotation takes half a round trip for each hop. Among many nodes, most hops stay within a site.
        let hops = timing.nodes.clamp(1, FEW_NODES) as u64;
        (2 * millis(timing.token()) / (TOKEN_ROTATIONS * hops)).min(millis(timing.consensus()) / 2)
    })
}

/// Compares a round trip to the quorum device with its timeout.
#[must_use]
pub fn to_device(timing: Timing, round_trip_ms: u32) -> RoundTrip {
    compare(timing, round_trip_ms, |timing| millis(timing.device_timeout()) / DEVICE_ROUND_TRIPS)
}

fn compare(timing: Timing, round_trip_ms: u32, limit: fn(Timing) -> u64) -> RoundTrip {
    let fits = |profile| u64::from(round_trip_ms) <= limit(Timing { profile, ..timing });
    let enough = [timing.profile, Profile::Lan].into_iter().find(|it| fits(*it)).unwrap_or(Profile::Wan);
    RoundTrip {
        round_trip_ms,
        profile: timing.profile.name().to_owned(),
        fits: fits(timing.profile),
        advised_profile: (enough != timing.profile).then(|| enough.name().to_owned()),
    }
}

/// The profile to change to for a new node at that distance, with which the cluster has `nodes`.
#[must_use]
pub fn profile_for_join(state: &ClusterState, nodes: usize, round_trip_ms: u32) -> Option<String> {
    profile_for(state, between_nodes(Timing { nodes, ..state.timing() }, round_trip_ms))
}

/// The profile to change to for that line. Only the default is ever changed: an operator has named any other.
#[must_use]
pub fn profile_for(state: &ClusterState, line: RoundTrip) -> Option<String> {
    line.advised_profile
        .filter(|_| state.timing().profile == Profile::default() && !state.corosync.is_profile_pinned)
}

/// What to report after a measurement. Each change is a message to all members, so small ones are left out.
#[must_use]
pub fn to_report(reported: Option<u32>, measured: u32) -> Option<u32> {
    let is_close = |old: &u32| old.abs_diff(measured) <= (old / 10).max(2);
    reported.filter(is_close).or((measured >= FAR_MS).then_some(measured))
}

/// For the status. `reported` is what the first node reports about the second.
#[must_use]
pub fn summary(
    timing: Timing,
    nodes: &[NodeStatus],
    reported: impl Fn(&NodeStatus, &NodeStatus) -> Option<u32>,
) -> Option<Latency> {
    let between = |a: &NodeStatus, b: &NodeStatus| reported(a, b).into_iter().chain(reported(b, a)).min();
    let online = || nodes.iter().filter(|node| node.online);
    let pairs = online().flat_map(|a| online().filter(move |b| a.id < b.id).map(move |b| (a, b)));
    let (longest, names) = pairs.filter_map(|(a, b)| Some((between(a, b)?, [&a.name, &b.name]))).max()?;
    Some(Latency {
        between: names.map(String::clone),
        longest: between_nodes(timing, longest),
        takeover_ms: longest.saturating_mul(TAKEOVER_ROUND_TRIPS),
        proposed_sites: proposed_sites(nodes, |a, b| between(a, b).is_none()),
    })
}

fn proposed_sites(
    nodes: &[NodeStatus],
    is_near: impl Fn(&NodeStatus, &NodeStatus) -> bool,
) -> Vec<Vec<String>> {
    if nodes.iter().all(|node| node.site.is_some()) {
        return Vec::new();
    }
    let mut sites: Vec<Vec<&NodeStatus>> = Vec::new();
    for node in nodes {
        match sites.iter_mut().find(|site| site.iter().all(|other| is_near(node, other))) {
            Some(site) => site.push(node),
            None => sites.push(vec![node]),
        }
    }
    sites.iter().map(|site| site.iter().map(|node| node.name.clone()).collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::Node;
    use crate::state::command::Command;

    #[test]
    fn a_join_changes_only_the_default_profile_and_only_for_a_long_round_trip() {
        for (profile, is_pinned, nodes, round_trip, expected) in [
            ("lan", false, 3, 35, None),
            ("lan", false, 16, 35, None),
            ("lan", false, 3, 125, None),
            ("lan", false, 2, 126, Some("wan")),
            ("lan", false, 5, 90, Some("wan")),
            ("lan", false, 3, 900, Some("wan")),
            ("lan", true, 3, 270, None),
            ("fast", false, 3, 270, None),
            ("wan", false, 3, 1, None),
        ] {
            let mut state = ClusterState::new("c", profile, None, Node::new("n1", [10, 0, 0, 1].into()));
            assert_eq!(state.apply(&Command::PinProfile { on: is_pinned }).is_ok(), is_pinned);
            assert_eq!(
                profile_for_join(&state, nodes, round_trip).as_deref(),
                expected,
                "{profile} {round_trip}"
            );
        }
    }

    #[test]
    fn a_round_trip_that_does_not_fit_comes_with_a_slower_profile_if_there_is_one() {
        let [metal, _, lan, wan] = Profile::ALL.map(|profile| Timing::new(profile, 3));
        for (found, fits, advised) in [
            (between_nodes(metal, 40), false, Some("lan")),
            (between_nodes(wan, 270), true, None),
            (between_nodes(wan, 400), false, None),
            (to_device(lan, 90), true, None),
            (to_device(metal, 180), false, Some("wan")),
            (to_device(wan, 180), true, None),
        ] {
            assert_eq!((found.fits, found.advised_profile.as_deref()), (fits, advised), "{found:?}");
        }
    }

    #[test]
    fn short_round_trips_and_small_changes_are_not_reported() {
        let cases = [(None, 4), (None, 5), (Some(5), 4), (Some(5), 1), (Some(90), 97), (Some(90), 130)];
        assert_eq!(
            cases.map(|(old, new)| to_report(old, new)),
            [None, Some(5), Some(5), None, Some(90), Some(130)]
        );
    }

    #[test]
    fn the_summary_has_the_longest_round_trip_and_groups_near_nodes() {
        // The id of a node is its place on a line.
        let shown = |ids: &[u32], change: fn(&mut NodeStatus)| {
            let node = |id: &u32| {
                serde_json::json!({"name": id.to_string(), "id": id, "online": true, "daemon": true,
                                   "standby": false, "leader": false, "address": ""})
            };
            let mut nodes: Vec<NodeStatus> = serde_json::from_value(ids.iter().map(node).collect()).unwrap();
            nodes.iter_mut().for_each(change);
            let it =
                summary(Timing::new(Profile::Lan, 3), &nodes, |a, b| to_report(None, a.id.abs_diff(b.id)))?;
            let sites: Vec<String> = it.proposed_sites.iter().map(|site| site.join("+")).collect();
            Some(format!("{} {} [{}]", it.between.join("-"), it.takeover_ms, sites.join(" ")))
        };
        assert_eq!(shown(&[1, 2, 3], |_| {}), None);
        assert_eq!(shown(&[1, 2, 36], |it| it.online = it.id < 36), None);
        assert_eq!(shown(&[1, 2, 11, 12, 36], |_| {}).unwrap(), "1-36 630 [1+2 11+12 36]");
        assert_eq!(shown(&[1, 11], |it| it.site = Some("x".into())).unwrap(), "1-11 180 []");
    }
}
