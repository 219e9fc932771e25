//! Adds up the requests of three nodes.

use std::net::IpAddr;

use sfha_proto::carrier::{CarrierError, CarrierErrorKind, CarrierState, Options, Progress, Routed};

use super::*;
use crate::carrier::{Answer, Outcome};
use crate::config::provider::Provider;
use crate::ids::ActionId;

const NODES: usize = 3;

/// As the providers document them: requests, and the seconds over which they are counted.
const LIMITS: [(Via, u32, u64); 7] = [
    (Via::HetznerCloud, 3600, 3600),
    (Via::HetznerRobot, 100, 3600),
    (Via::Digitalocean, 5000, 3600),
    (Via::Digitalocean, 250, 60),
    (Via::Aws, 100, 5),
    (Via::Cloudflare, 1200, 300),
    (Via::Route53, 50, 5),
];

/// How long the provider takes for a move.
const MOVE: Duration = Duration::from_secs(20);

struct Account {
    nodes: Vec<(Vec<Carrier>, Budgets)>,
    /// For each VIP: its node, and when the move there is done.
    routes: Vec<(usize, Time)>,
    /// A node whose calls all fail.
    broken: Option<usize>,
    now: Time,
    requests: Vec<(Time, u32)>,
    moves: u32,
}

impl Account {
    /// All VIPs are on the first node.
    fn new(via: Via, vips: u8, recheck_ms: Option<u64>) -> Self {
        let (now, provider) = (Time::default(), Provider { recheck_ms, ..Provider::default() });
        let carrier = |host| {
            let address = IpAddr::from([203, 0, 113, host]);
            Carrier::new(Target::new(via, address, &Options::new(), &provider, "", vips.into()), now)
        };
        let nodes = vec![((0..vips).map(carrier).collect(), Budgets::default()); NODES];
        let routes = vec![(0, now); vips.into()];
        let mut account = Self { nodes, routes, broken: None, now, requests: Vec::new(), moves: 0 };
        account.give_to(0);
        account
    }

    fn give_to(&mut self, holder: usize) {
        for (node, (carriers, budgets)) in self.nodes.iter_mut().enumerate() {
            for carrier in carriers.iter_mut() {
                if node == holder {
                    carrier.claim(self.now);
                } else if carrier.is_claimed() {
                    carrier.drop_claim(self.now);
                }
            }
            budgets.share(carriers.iter(), NODES, self.now);
        }
    }

    fn answer(&mut self, node: usize, vip: usize, call: &ProviderCall) -> Outcome {
        let target = self.nodes[node].0[vip].target();
        self.requests.push((self.now, requests(target, call, self.routes.len().try_into().unwrap())));
        let (holder, done) = self.routes[vip];
        Ok(match call {
            _ if self.broken == Some(node) => return Err(CarrierError::new(CarrierErrorKind::Denied, "")),
            ProviderCall::Look | ProviderCall::Test => {
                Answer::Seen { server: node.to_string(), routed: Routed::To(holder.to_string()) }
            }
            ProviderCall::Assign { .. } => {
                let is_done = matches!(target.via, Via::HetznerRobot | Via::Cloudflare);
                (self.routes[vip], self.moves) = ((node, self.now + MOVE), self.moves + 1);
                Answer::Moving(if is_done { Progress::Done } else { Progress::Running(String::new()) })
            }
            ProviderCall::Poll { .. } if self.now >= done => Answer::Moving(Progress::Done),
            ProviderCall::Poll { .. } => Answer::Moving(Progress::Running(String::new())),
        })
    }

    fn pass(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        loop {
            let calls = self.nodes.iter().enumerate().flat_map(|(node, (carriers, budgets))| {
                let at = |carrier: &Carrier| carrier.due(budgets).max(self.now);
                carriers.iter().enumerate().map(move |(vip, it)| (at(it), it.rank(), node, vip))
            });
            let Some((at, _, node, vip)) = calls.min().filter(|(at, ..)| *at < end) else { break };
            self.now = at;
            let (carriers, budgets) = &mut self.nodes[node];
            let (id, call) = carriers[vip].call(true, budgets, || ActionId(1), at).unwrap();
            let outcome = self.answer(node, vip, &call);
            self.nodes[node].0[vip].answered(id, outcome, at);
        }
        self.now = end;
    }

    /// The most requests in any period of this length.
    fn most_within(&self, seconds: u64) -> u32 {
        let from = |first: usize| {
            let end = self.requests[first].0 + Duration::from_secs(seconds);
            self.requests[first..].iter().take_while(|(at, _)| *at < end).map(|(_, count)| count).sum()
        };
        (0..self.requests.len()).map(from).max().unwrap()
    }
}

#[test]
fn an_hour_with_a_failover_and_back_stays_within_each_limit() {
    for (via, limit, seconds) in LIMITS {
        for (vips, recheck_ms) in [(1, None), (1, Some(1000)), (10, None), (10, Some(1000)), (100, None)] {
            // Hetzner Robot allows fifty moves an hour.
            let vips = if via == Via::HetznerRobot { vips.min(20) } else { vips };
            let case = format!("{via}, {vips} VIPs, recheck {recheck_ms:?}");
            let mut account = Account::new(via, vips, recheck_ms);
            account.broken = Some(2);
            // Starting is a takeover, too.
            account.pass(3600);
            for (holder, stay) in [(1, 150), (0, 3450)] {
                account.give_to(holder);
                account.pass(if vips > 10 { 150 } else { 10 });
                assert!(account.routes.iter().all(|(node, _)| *node == holder), "{case}: a move has waited");
                account.pass(stay - if vips > 10 { 150 } else { 10 });
            }
            let most = account.most_within(seconds);
            assert!(most <= limit, "{case}: {most} requests in {seconds} s");
            assert_eq!(account.moves, 2 * u32::from(vips), "{case}");
            let is_here = |carrier: &Carrier| carrier.report().state == Some(CarrierState::Here);
            assert!(account.nodes[0].0.iter().all(is_here), "{case}");
        }
    }
}

#[test]
fn every_vip_has_its_turn_when_the_budget_is_short() {
    let mut account = Account::new(Via::HetznerRobot, 10, None);
    account.pass(3600);
    account.routes.fill((1, account.now));
    account.pass(3600);
    assert!(account.routes.iter().all(|(node, _)| *node == 0), "{:?}", account.routes);
}

#[test]
fn one_list_confirms_the_other_vips_that_it_routes_here() {
    let mut account = Account::new(Via::HetznerRobot, 2, None);
    account.pass(3600);
    let (carriers, now) = (&mut account.nodes[0].0, account.now + Duration::from_secs(1));
    let here = [carriers[0].target().address.into()];
    carriers.iter_mut().for_each(|carrier| carrier.listed("0", &here, now));
    let waits = |carrier: &Carrier| carrier.next.0 == now + carrier.target().recheck;
    assert_eq!(carriers.iter().map(waits).collect::<Vec<_>>(), [true, false]);
}
