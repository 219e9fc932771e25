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

use super::holding::Held;
use crate::agreement::impairments::{Impairment, severity};
use crate::agreement::ledger::Ledger;
use crate::agreement::message::{Failures, GroupMessage};
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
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
pub(crate) struct OwnImpairments(BTreeMap<String, Lack>);

#[derive(Debug, Clone)]
struct Lack {
    impairment: Option<Impairment>,
    since: Time,
    reported: Option<Impairment>,
}

impl OwnImpairments {
    /// What that node has reported.
    pub(crate) fn of(node: NodeId, ledger: &Ledger, now: Time) -> Self {
        let impairments = ledger.impairments.of_node(node);
        let lack = |impairment: &Impairment| Lack {
            impairment: Some(impairment.clone()),
            since: now,
            reported: Some(impairment.clone()),
        };
        Self(impairments.map(|(name, impairment)| (name.clone(), lack(impairment))).collect())
    }

    pub(crate) fn changed(&mut self, name: String, impairment: Option<Impairment>, now: Time) {
        let lack = self.0.entry(name).or_insert(Lack { impairment: None, since: now, reported: None });
        if lack.impairment != impairment {
            (lack.impairment, lack.since) = (impairment, now);
        }
    }

    /// An operator moves a VIP to this node: it need not be stable for longer.
    pub(crate) fn recovered(&mut self, name: &str) {
        if let Some(lack) = self.0.get_mut(name)
            && let (None, Some(Impairment::Recovering(_))) = (&lack.impairment, &lack.reported)
        {
            lack.reported = None;
        }
    }

    pub(crate) fn reported(&self) -> BTreeMap<String, Impairment> {
        self.0.iter().filter_map(|(name, lack)| Some((name.clone(), lack.reported.clone()?))).collect()
    }

    /// Reports what is due. Must follow everything in a turn that changes what this node holds.
    pub(crate) fn report(&mut self, cx: &GrantContext<'_>, held: &Held, out: &mut Outbox, now: Time) {
        let due = |(name, lack): (&String, &Lack)| {
            let (at, impairment) = lack.next_report(cx, held, name)?;
            (at <= now).then(|| (name.clone(), impairment))
        };
        for (name, impairment) in self.0.iter().filter_map(due).collect::<Vec<_>>() {
            if let Some(lack) = self.0.get_mut(&name) {
                lack.reported.clone_from(&impairment);
            }
            if impairment != Some(Impairment::Interface) && cx.ledger.is_unable(&name, cx.me) {
                cx.send(out, GroupMessage::Failures { name: name.clone(), failures: Failures::default() });
            }
            cx.send(out, GroupMessage::Impaired { name, impairment });
        }
        self.0.retain(|_, lack| lack.impairment.is_some() || lack.reported.is_some());
    }

    pub(crate) fn deadlines(
        &self,
        cx: &GrantContext<'_>,
        held: &Held,
    ) -> impl Iterator<Item = (Time, &'static str)> {
        self.0.iter().filter_map(|(name, lack)| Some((lack.next_report(cx, held, name)?.0, "lack")))
    }
}

impl Lack {
    /// What this node reports next about a VIP, and when.
    fn next_report(
        &self,
        cx: &GrantContext<'_>,
        held: &Held,
        name: &str,
    ) -> Option<(Time, Option<Impairment>)> {
        if self.impairment == self.reported {
            return None;
        }
        let me = cx.me;
        let holder = cx.ledger.holder(name);
        let is_mine = held.contains(name) || holder == Some(me);
        let (is, was) = (severity(self.impairment.as_ref()), severity(self.reported.as_ref()));
        let wait = match (is.cmp(&was), &self.impairment, holder) {
            (Ordering::Greater, Some(impairment), _) if is_mine => patience(impairment),
            (Ordering::Less, _, Some(holder)) if !is_mine => {
                let there = severity(cx.ledger.impairment(cx.state.order(), name, holder).as_ref());
                match (&self.impairment, &self.reported) {
                    _ if there > is => HOLDER_FIRST,
                    // A node that is recovering counts as ready.
                    (Some(_), Some(Impairment::Recovering(_))) => Duration::ZERO,
                    _ => STABLE_TIME,
                }
            }
            _ => Duration::ZERO,
        };
        let recovering = Some(Impairment::Recovering(was));
        if self.impairment.is_none() && !wait.is_zero() && self.reported != recovering {
            return Some((self.since, recovering));
        }
        Some((self.since + wait, self.impairment.clone()))
    }
}
