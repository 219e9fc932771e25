//! Whether something was on two nodes at once, except in the cases that `docs/*/security.md` describes.

use std::time::{Duration, Instant};

use sfha_core::timing::ADDRESS_GONE;

use crate::cluster::{Span, now};
use crate::lab::Holding;

/// Time that a node whose processes all stood still has for stopping what runs elsewhere by now.
const AWAKENING: Duration = Duration::from_secs(15);

/// What may be behind two holders.
#[derive(Debug, Default)]
pub(super) struct PermittedOverlaps {
    /// All processes of a node stood still, or its daemon alone.
    still: Vec<Still>,
    /// Some nodes did not reach each other.
    apart: Vec<Apart>,
}

#[derive(Debug)]
struct Still {
    node: usize,
    since: Instant,
    until: Instant,
    /// All others went on: what has to wait for a node to stop a service waits for this, too.
    daemon_alone: bool,
}

#[derive(Debug)]
struct Apart {
    one: Vec<usize>,
    other: Vec<usize>,
    since: Instant,
    until: Instant,
}

impl PermittedOverlaps {
    /// Until now.
    pub(super) fn stood_still(&mut self, node: usize, since: Instant) {
        self.still.push(Still { node, since, until: Instant::now(), daemon_alone: false });
    }

    /// Until now.
    pub(super) fn daemon_stood_still(&mut self, node: usize, since: Instant) {
        self.still.push(Still { node, since, until: Instant::now(), daemon_alone: true });
    }

    /// Until now. Some of what these nodes sent to those, or those to these, did not arrive.
    pub(super) fn were_apart(&mut self, one: &[usize], other: &[usize], since: Instant) {
        self.apart.push(Apart { one: one.into(), other: other.into(), since, until: Instant::now() });
    }

    /// When a node may run a service that runs elsewhere, too.
    pub(super) fn awakening(&self) -> Vec<Span> {
        let (wall, clock) = (now(), Instant::now());
        let at = |moment: Instant| wall - clock.saturating_duration_since(moment).as_nanos();
        let span = |still: &Still| Span {
            node: still.node,
            from: at(still.since),
            until: at(still.until) + AWAKENING.as_nanos(),
        };
        self.still.iter().filter(|still| !still.daemon_alone).map(span).collect()
    }

    /// Pairs of holdings that overlap, the earlier one first. Where the first holder stood still and the second did not
    /// reach it, its kernel may go on until the lifetime of the address is over: the second could not probe it.
    pub(super) fn two_holders(&self, start: Instant, holdings: &[Holding]) -> Vec<(Holding, Holding)> {
        let pairs = holdings.iter().enumerate().flat_map(|(at, one)| {
            let later = holdings[at + 1..].iter().filter(|other| other.from < one.until);
            later.map(move |other| (one.clone(), other.clone()))
        });
        pairs.filter(|(one, other)| !self.permits(start, one, other)).collect()
    }

    fn permits(&self, start: Instant, one: &Holding, other: &Holding) -> bool {
        let (taken, gone) = (start + other.from, start + one.until);
        let between = |apart: &Apart| {
            let sides = [(&apart.one, &apart.other), (&apart.other, &apart.one)];
            sides.iter().any(|(near, far)| near.contains(&one.node) && far.contains(&other.node))
        };
        let apart =
            self.apart.iter().any(|apart| (apart.since..=apart.until).contains(&taken) && between(apart));
        let stood = |still: &Still| {
            still.node == one.node && still.since <= gone && gone <= still.since + ADDRESS_GONE
        };
        apart && self.still.iter().any(stood)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_holders_are_found_unless_one_stood_still_apart_from_the_other() {
        let ms = Duration::from_millis;
        let start = Instant::now().checked_sub(ms(4600)).unwrap();
        let holding = |node, from, until| Holding { node, from: ms(from), until: ms(until) };
        let holdings = [holding(0, 0, 5000), holding(1, 4500, 9000), holding(2, 9000, 9500)];
        let found = |permitted: &PermittedOverlaps| permitted.two_holders(start, &holdings).len();
        let mut permitted = PermittedOverlaps::default();
        assert_eq!(found(&permitted), 1);
        permitted.stood_still(0, start + ms(4000));
        assert_eq!(found(&permitted), 1, "its kernel would have answered");
        permitted.were_apart(&[0, 1], &[2], start + ms(3000));
        assert_eq!(found(&permitted), 1, "the next holder reached it");
        permitted.were_apart(&[1, 2], &[0], start + ms(3000));
        assert_eq!(found(&permitted), 0);

        let mut alone = PermittedOverlaps::default();
        alone.daemon_stood_still(0, start + ms(4000));
        alone.were_apart(&[0], &[1, 2], start + ms(3000));
        assert_eq!((found(&alone), alone.awakening().len()), (0, 0));

        let mut too_long = PermittedOverlaps::default();
        too_long.stood_still(0, start + ms(3500));
        too_long.were_apart(&[0], &[1, 2], start + ms(3000));
        assert_eq!(found(&too_long), 1, "the lifetime was over");
    }
}
