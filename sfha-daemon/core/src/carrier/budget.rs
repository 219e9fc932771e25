//! Keeps the requests of all VIPs and nodes within the limits of a provider's account.
//!
//! The nodes exchange nothing for this. Each takes a share of the limit, which it computes from the VIPs that it has.
//!
//! * A *quota* is counted over minutes or an hour. Half of it is reserved for every VIP to move away and back. Routine
//!   calls share the other half: checks, tests, and those of a takeover that has used up its reserve.
//! * A *rate* is counted over seconds. All calls wait for it.

use std::collections::BTreeMap;
use std::time::Duration;

use sfha_proto::carrier::Via;

use super::{Carrier, ProviderCall};
use crate::config::provider::Target;
use crate::time::Time;

/// The part of a quota that routine calls use steadily. With the bursts of two holders it comes to a half.
const ROUTINE_PART: f64 = 1.0 / 3.0;

/// The part of a rate that is used steadily. With a burst it stays below the whole.
const RATE_PART: f64 = 0.75;

/// What a node may spend at once is what it would spend in this part of a period.
const BURST_PART: f64 = 0.25;

/// The part of a limit that is shared in proportion to the VIPs held. The rest is shared equally, for the tests.
const SHARE_BY_HELD_VIPS: f64 = 0.75;

/// Entries on a page of a list at Hetzner Cloud.
const PAGE_ENTRIES: u32 = 50;

/// So many requests in so many seconds.
type Limit = (u32, u32);

fn quota(via: Via) -> Option<Limit> {
    match via {
        Via::HetznerCloud => Some((3600, 3600)),
        Via::HetznerRobot => Some((100, 3600)),
        Via::Digitalocean => Some((5000, 3600)),
        Via::Cloudflare => Some((1200, 300)),
        _ => None,
    }
}

fn rate(via: Via) -> Option<Limit> {
    match via {
        Via::Digitalocean => Some((250, 60)),
        Via::Aws => Some((100, 5)),
        Via::Route53 => Some((50, 5)),
        _ => None,
    }
}

/// Whether the provider documents a limit.
#[must_use]
pub fn has_limit(via: Via) -> bool {
    quota(via).or(rate(via)).is_some()
}

/// The most requests that a driver sends for a call, in an account with so many VIPs.
#[must_use]
pub fn requests(target: &Target, call: &ProviderCall, vips: u32) -> u32 {
    let [look, test, assign, poll] = match target.via {
        Via::HetznerCloud if target.options.contains_key("network") => [2, 3, 3, 4],
        Via::HetznerCloud => {
            let pages = vips.div_ceil(PAGE_ENTRIES);
            [pages, pages + 1, pages + 1, 1]
        }
        // Moves have a quota of their own.
        Via::HetznerRobot => [1, 2, 0, 1],
        Via::Aws => {
            let tables = target.options.get("route_tables").map_or(1, |list| list.split(',').count());
            let tables = u32::try_from(tables).unwrap_or(1);
            [tables, 2 * tables + 2, tables + 3, 1]
        }
        _ => [1, 2, 2, 1],
    };
    match call {
        ProviderCall::Look => look,
        ProviderCall::Test => test,
        ProviderCall::Assign { .. } => assign,
        ProviderCall::Poll { .. } => poll,
    }
}

/// One node's budgets. All VIPs of a provider count as one account.
#[derive(Debug, Clone, Default)]
pub struct Budgets(BTreeMap<Via, Budget>);

#[derive(Debug, Clone, Default)]
struct Budget {
    vips: u32,
    /// Requests that one takeover may send without waiting for the quota.
    reserve: u32,
    routine: Meter,
    rate: Meter,
}

/// Spreads requests over time.
#[derive(Debug, Clone, Default)]
struct Meter {
    /// The time that one request takes up; zero without a limit.
    price: Duration,
    burst: Duration,
    /// The requests so far take up the time until then.
    taken_until: Time,
}

impl Meter {
    fn set(&mut self, limit: Option<Limit>, part: f64, now: Time) {
        let Some((requests, seconds)) = limit else { return };
        let period = Duration::from_secs(seconds.into());
        let price = period.div_f64(f64::from(requests) * part);
        if price != self.price && !self.price.is_zero() {
            self.taken_until = now + (self.taken_until - now).mul_f64(price.div_duration_f64(self.price));
        }
        (self.price, self.burst) = (price, period.mul_f64(BURST_PART));
    }

    fn opens(&self) -> Time {
        Time::default() + (self.taken_until - Time::default()).saturating_sub(self.burst)
    }

    fn spend(&mut self, requests: u32, now: Time) {
        self.taken_until = self.taken_until.max(now) + self.price * requests;
    }
}

impl Budgets {
    /// Computes this node's shares. Call it whenever VIPs have come, gone or moved.
    pub fn share<'a>(&mut self, carriers: impl Iterator<Item = &'a Carrier>, nodes: usize, now: Time) {
        let mut counts: BTreeMap<Via, (u32, u32)> = BTreeMap::new();
        for carrier in carriers {
            let (vips, held) = counts.entry(carrier.target.via).or_default();
            (*vips, *held) = (*vips + 1, *held + u32::from(carrier.is_claimed()));
        }
        for (via, (vips, held)) in counts {
            let equal = (1.0 - SHARE_BY_HELD_VIPS) / nodes.max(1) as f64;
            let share = equal + SHARE_BY_HELD_VIPS * f64::from(held) / f64::from(vips);
            let budget = self.0.entry(via).or_default();
            budget.vips = vips;
            budget.reserve = quota(via).map_or(u32::MAX, |(requests, _)| requests / 2 / (2 * vips));
            budget.routine.set(quota(via), ROUTINE_PART * share, now);
            budget.rate.set(rate(via), RATE_PART * share, now);
        }
    }

    /// Whether a takeover that has sent `spent` requests may make this call from the reserve.
    /// The first call of a takeover is always allowed.
    pub(super) fn has_reserve(&self, target: &Target, call: &ProviderCall, spent: u32) -> bool {
        let fits =
            |budget: &Budget| spent.saturating_add(requests(target, call, budget.vips)) <= budget.reserve;
        spent == 0 || self.0.get(&target.via).is_none_or(fits)
    }

    /// When a call may be made.
    pub(super) fn opens(&self, via: Via, is_routine: bool) -> Time {
        let Some(Budget { routine, rate, .. }) = self.0.get(&via) else { return Time::default() };
        if is_routine { routine.opens().max(rate.opens()) } else { rate.opens() }
    }

    /// Counts a call, and returns its requests.
    pub(super) fn spend(&mut self, target: &Target, call: &ProviderCall, is_routine: bool, now: Time) -> u32 {
        let Some(budget) = self.0.get_mut(&target.via) else { return 0 };
        let requests = requests(target, call, budget.vips);
        budget.rate.spend(requests, now);
        if is_routine {
            budget.routine.spend(requests, now);
        }
        requests
    }
}

#[cfg(test)]
mod tests;
