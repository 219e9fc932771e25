//! When this node reports that it lacks a link or gateway to serve a VIP, and that it has them again.
//!
//! Every member knows what the others lack. A VIP belongs on a node that lacks less than its holder, if there is one
//! ([`placement`](crate::agreement::placement)), so the time of a report decides whether a VIP moves:
//!
//! | this node lacks | it has the VIP | no node has it | a node has it that lacks more | another node has it |
//! |---|---|---|---|---|
//! | more | after [`patience`] | at once | at once | at once |
//! | less | at once | at once | after [`HOLDER_FIRST`] | after [`STABLE_TIME`] |
//!
//! Until then it reports that it is recovering, so that an operator can move the VIP there at once.
//!
//! All nodes notice the loss of a switch or router. By the time the holder reports it, it knows that no other node is
//! better, and the VIP stays. An unstable link moves a VIP once: the node does not get it back before the link is stable.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::Duration;

use super::Cluster;
use crate::agreement::impairments::{Impairment, severity};
use crate::agreement::ledger::Ledger;
use crate::agreement::message::{Failures, GroupMessage};
use crate::ids::NodeId;
use crate::time::Time;

/// Once a common switch or router is back, the holder has this long to notice it before another node does.
const HOLDER_FIRST: Duration = Duration::from_secs(2);

/// A node must have lacked nothing for this long before it takes a VIP back from a node that serves it. With spanning
/// tree, the port of a switch forwards nothing for the first 30 s.
const STABLE_TIME: Duration = Duration::from_secs(45);

/// How long the holder of a VIP waits before it reports a loss. A shorter one moves nothing, since a move ends the
/// connections to the VIP. Nodes ask a gateway at different times, so they notice its loss one after the other.
fn patience(impairment: &Impairment) -> Duration {
    match impairment {
        Impairment::Interface | Impairment::Link(_) | Impairment::Tracked(_) => Duration::from_millis(300),
        Impairment::Gateway(_) => Duration::from_secs(1),
        Impairment::Recovering(_) | Impairment::Check(_) | Impairment::Unchecked(_) => Duration::ZERO,
    }
}

/// What this node lacks, by VIP.
#[derive(Debug, Clone, Default)]
pub(super) struct OwnImpairments(BTreeMap<String, Own>);

#[derive(Debug, Clone)]
struct Own {
    impairment: Option<Impairment>,
    since: Time,
    reported: Option<Impairment>,
}

impl OwnImpairments {
    /// What that node has reported.
    pub(super) fn of(node: NodeId, ledger: &Ledger, now: Time) -> Self {
        let impairments = ledger.impairments.iter().flat_map(|impairments| impairments.of_node(node));
        let own = |impairment: &Impairment| Own {
            impairment: Some(impairment.clone()),
            since: now,
            reported: Some(impairment.clone()),
        };
        Self(impairments.map(|(name, impairment)| (name.clone(), own(impairment))).collect())
    }

    pub(super) fn changed(&mut self, name: String, impairment: Option<Impairment>, now: Time) {
        let own = self.0.entry(name).or_insert(Own { impairment: None, since: now, reported: None });
        if own.impairment != impairment {
            (own.impairment, own.since) = (impairment, now);
        }
    }

    /// An operator moves a VIP to this node: it need not be stable for longer.
    pub(super) fn recovered(&mut self, name: &str) {
        if let Some(own) = self.0.get_mut(name)
            && let (None, Some(Impairment::Recovering(_))) = (&own.impairment, &own.reported)
        {
            own.reported = None;
        }
    }

    pub(super) fn reported(&self) -> BTreeMap<String, Impairment> {
        self.0.iter().filter_map(|(name, own)| Some((name.clone(), own.reported.clone()?))).collect()
    }
}

impl Cluster {
    /// Reports what is due. Must follow everything in a turn that changes what this node holds.
    pub(super) fn report_impairments(&mut self, now: Time) {
        let due = |(name, own): (&String, &Own)| {
            let (at, impairment) = self.next_report(name, own)?;
            (at <= now).then(|| (name.clone(), impairment))
        };
        for (name, impairment) in self.impairments.0.iter().filter_map(due).collect::<Vec<_>>() {
            if let Some(own) = self.impairments.0.get_mut(&name) {
                own.reported.clone_from(&impairment);
            }
            if impairment != Some(Impairment::Interface) && self.ledger.is_unable(&name, self.settings.me) {
                self.send(GroupMessage::Failures { name: name.clone(), failures: Failures::default() });
            }
            if self.ledger.impairments.is_some() {
                self.send(GroupMessage::Impaired { name, impairment });
            }
        }
        self.impairments.0.retain(|_, own| own.impairment.is_some() || own.reported.is_some());
    }

    /// What this node reports next about a VIP, and when.
    fn next_report(&self, name: &str, own: &Own) -> Option<(Time, Option<Impairment>)> {
        if own.impairment == own.reported {
            return None;
        }
        let me = self.settings.me;
        let holder = self.ledger.holder(name);
        let is_mine = self.held.contains(name) || holder == Some(me);
        let (is, was) = (severity(own.impairment.as_ref()), severity(own.reported.as_ref()));
        let wait = match (is.cmp(&was), &own.impairment, holder) {
            (Ordering::Greater, Some(impairment), _) if is_mine => patience(impairment),
            (Ordering::Less, _, Some(holder)) if !is_mine => {
                let there = severity(self.ledger.impairment(self.state.order(), name, holder).as_ref());
                match (&own.impairment, &own.reported) {
                    _ if there > is => HOLDER_FIRST,
                    // A node that is recovering counts as ready.
                    (Some(_), Some(Impairment::Recovering(_))) => Duration::ZERO,
                    _ => STABLE_TIME,
                }
            }
            _ => Duration::ZERO,
        };
        let recovering = Some(Impairment::Recovering(was));
        if own.impairment.is_none() && !wait.is_zero() && own.reported != recovering {
            return Some((own.since, recovering));
        }
        Some((own.since + wait, own.impairment.clone()))
    }

    pub(super) fn impairment_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        self.impairments.0.iter().filter_map(|(name, own)| Some((self.next_report(name, own)?.0, "lack")))
    }
}
