//! The safety line: what the cluster still survives, and what protects it.

use sfha_proto::findings::{Fault, findings};
use sfha_proto::safety::{CriticalSite, SiteCause};
use sfha_proto::status::{ClusterStatus, HoldRule};

use super::Tone;
use crate::text::t;

/// A warning if one more failure could stop everything or leave a resource on two nodes. `None` without quorum, or beside a node that is too old.
pub fn line(status: &ClusterStatus) -> Option<(Tone, String)> {
    let safety = status.assess_safety();
    let has_old_node = findings(status).iter().any(|it| matches!(it.fault, Fault::TooOld(_)));
    let count = safety.failures_survived.filter(|_| status.quorum.quorate && !has_old_node)?;
    let fencing = match (status.fencing.enabled, safety.fencing) {
        (false, _) => t!("safety-no-fencing"),
        (true, false) => t!("safety-dry-run"),
        (true, true) => t!("safety-levels", count = status.fencing.levels.len().max(1)),
    };
    let vote = match (status.nodes.len(), safety.third_voice) {
        (0 | 1, _) => None,
        // The vote is configured, but would not save the cluster from the next failure.
        (_, true) if count == 0 => None,
        // An odd number of nodes needs none.
        (_, true) if status.quorum.device.is_none() => None,
        (2 | 3, true) => Some(t!("safety-third-vote")),
        (2 | 3, false) => Some(t!("safety-no-third-vote")),
        (_, true) => Some(t!("safety-casting-vote")),
        (_, false) => Some(t!("safety-no-casting-vote")),
    };
    let survives = match status.nodes.iter().all(|node| node.online) {
        true => t!("survives", count = count),
        false => t!("survives-more", count = count),
    };
    let survives = match safety.site_loss_survived {
        Some(true) if count > 0 => t!("survives-site", nodes = survives),
        _ => survives,
    };
    let rule = (status.quorum.holds_by == Some(HoldRule::QuorumAndLease)).then(|| t!("safety-needs-quorum"));
    let parts: Vec<String> = [survives, fencing].into_iter().chain(vote).chain(rule).collect();
    let tone = if safety.warnings.is_empty() { Tone::Good } else { Tone::Warn };
    Some((tone, parts.join(", ")))
}

/// What the loss of that site would bring about.
pub fn critical_site(critical: &CriticalSite) -> String {
    let (site, names) = (critical.site.as_str(), critical.names.join(", "));
    match critical.cause {
        SiteCause::Quorum | SiteCause::Other(_) => t!("advice-site-quorum", site = site),
        SiteCause::Relay => t!("advice-site-relay", site = site),
        SiteCause::Resource => t!("advice-site-resource", site = site, names = names),
        SiteCause::Fencing => t!("advice-site-fencing", site = site, names = names),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::fixture;
    use crate::text::i18n::{self, Lang};

    #[test]
    fn a_lease_that_does_not_suffice_is_named() {
        let mut status = fixture("healthy");
        let named = [HoldRule::Quorum, HoldRule::QuorumAndLease, HoldRule::Lease].map(|rule| {
            status.quorum.holds_by = Some(rule);
            line(&status).unwrap().1.contains(&t!("safety-needs-quorum"))
        });
        assert_eq!(named, [false, true, false]);
    }

    #[test]
    fn the_loss_of_a_site_is_tolerated_or_the_site_is_named() {
        i18n::set(Lang::English);
        let mut status = fixture("healthy");
        status.nodes.iter_mut().zip(["x", "y", "z"]).for_each(|(node, site)| node.site = Some(site.into()));
        assert_eq!(
            line(&status).unwrap().1,
            "Tolerates 1 node failure or the loss of a site, without fencing"
        );
        status.nodes[1].site = Some("x".into());
        assert_eq!(line(&status).unwrap().1, "Tolerates 1 node failure, without fencing");
        assert!(
            critical_site(&status.assess_safety().critical_sites[0])
                .starts_with("If site x is lost, everything")
        );
    }

    #[test]
    fn the_line_warns_where_one_failure_is_enough() {
        i18n::set(Lang::English);
        let shown = |status: &ClusterStatus| line(status).unwrap();
        let mut status = fixture("healthy");
        assert_eq!(shown(&status), (Tone::Good, "Tolerates 1 node failure, without fencing".into()));
        status.nodes[2].online = false;
        status.quorum.votes = Some(2);
        assert_eq!(shown(&status), (Tone::Warn, "Tolerates no further node failure, without fencing".into()));
        status.nodes.pop();
        (status.quorum.votes, status.quorum.needed) = (Some(2), Some(1));
        assert_eq!(
            shown(&status),
            (Tone::Warn, "Tolerates 1 node failure, without fencing, without a third vote".into())
        );
        (status.fencing.enabled, status.fencing.levels) = (true, vec!["proxmox".into(), "watchdog".into()]);
        let fenced = "Tolerates 1 node failure, with 2 fencing levels, without a third vote";
        assert_eq!(shown(&status), (Tone::Good, fenced.into()));
        status.fencing.dry_run = true;
        assert_eq!(shown(&status).0, Tone::Warn);
        assert_eq!(line(&fixture("no-quorum")), None);
    }
}
