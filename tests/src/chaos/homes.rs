//! Random faults of a home: two nodes behind one router, and a rented node.
//! A seed chooses the kind of home and its faults.
//!
//! Each fault begins as soon as all nodes are members again after the last one.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use super::{HEALED_WITHIN, PROBES};
use crate::cluster::{Cluster, MAX_WAIT};
use crate::home::{self, Endpoints, HOME};
use crate::lab::{AddressWatcher, LabOptions, Nat};
use crate::rng::Rng;

/// The kinds of home. Consecutive seeds take them in turn.
const KINDS: [(Nat, Endpoints); 4] = [
    (Nat::Cone, Endpoints::Detected),
    (Nat::Carrier, Endpoints::Detected),
    (Nat::Cone, Endpoints::Forwarded),
    (Nat::Cone, Endpoints::Ipv6),
];

const FAULTS_OF_A_HOME: usize = 8;

/// The longest time allowed from the return of the line until the home answers the rented node.
const BACK_WITHIN: Duration = Duration::from_secs(5);

/// How long a machine takes to get the time from the Internet.
const NTP_DELAY: Duration = Duration::from_secs(5);

const RENTED: usize = 0;

#[derive(Debug, Clone, Copy)]
enum Fault {
    /// The line is down for that long, and the IPv6 prefix is withdrawn.
    Break(Duration, Return),
    /// The power of one node is cut, and comes back.
    PowerCut(usize),
    /// The cable of one node at home is pulled for that long.
    Unplug(usize, Duration),
    /// The whole home loses power. Its nodes boot before the line is back, perhaps with a late clock.
    Blackout { is_late: bool, line: Return },
}

/// The state of the router when its line is back.
#[derive(Debug, Clone, Copy)]
enum Return {
    /// The router has kept its address, its prefix and its mappings.
    Unchanged,
    /// The router has its usual address and prefix, but no mappings.
    Restarted,
    /// The router has another address and another prefix.
    Renumbered,
}

/// The totals of a run.
#[derive(Debug, Default)]
pub struct Summary {
    /// The number of homes that were played, each on a new cluster.
    pub homes: usize,
    /// The number of breaks of a line. None of them has interrupted the VIP.
    pub breaks: usize,
    /// The longest time from the return of a line until the home answered the rented node.
    pub slowest_return: Duration,
}

/// Plays one home for each seed from `first` on, until the time is over.
///
/// # Errors
/// What was violated, with the seed and the faults until then.
pub fn run(first: u64, time: Duration) -> Result<Summary> {
    let (start, mut summary) = (Instant::now(), Summary::default());
    for seed in (first..).take_while(|_| start.elapsed() < time) {
        let (nat, endpoints) = KINDS[usize::try_from(seed)? % KINDS.len()];
        let cluster = Cluster::fresh(home::with_home(LabOptions::unique("chaos"), nat))?;
        home::form(&cluster, endpoints, "lan")?;
        let home = Home { watcher: cluster.lab().watch_address(home::VIP.into())?, cluster, endpoints };
        let mut rng = Rng::new(seed);
        let faults: Vec<Fault> = (0..FAULTS_OF_A_HOME).map(|_| draw(&mut rng)).collect();
        for (number, fault) in faults.iter().enumerate() {
            home.play(*fault, &mut summary).with_context(|| {
                let (cluster, journals) = (home.cluster.describe(), home.cluster.lab().diagnostics());
                format!(
                    "seed {seed}, {nat:?}, {endpoints:?}: {:?}\n{cluster}\n{journals}",
                    &faults[..=number]
                )
            })?;
        }
        summary.homes += 1;
        eprintln!("home with the seed {seed}: {summary:?}");
    }
    Ok(summary)
}

fn draw(rng: &mut Rng) -> Fault {
    let line =
        rng.pick(&[Return::Unchanged, Return::Restarted, Return::Renumbered]).unwrap_or(Return::Unchanged);
    match rng.below(9) {
        0 => Fault::Blackout { is_late: rng.chance(500), line },
        1 | 2 => Fault::PowerCut(rng.pick(&[RENTED, HOME[0], HOME[1]]).unwrap_or(RENTED)),
        // This break can outlast a mapping behind CGNAT.
        3 => Fault::Break(Duration::from_millis(rng.range(12_000, 40_000)), line),
        4 => {
            Fault::Unplug(rng.pick(&HOME).unwrap_or(HOME[0]), Duration::from_millis(rng.range(2000, 15_000)))
        }
        _ => Fault::Break(Duration::from_millis(rng.range(300, 12_000)), line),
    }
}

struct Home {
    watcher: AddressWatcher,
    cluster: Cluster,
    endpoints: Endpoints,
}

impl Home {
    fn play(&self, fault: Fault, summary: &mut Summary) -> Result<()> {
        let (cluster, all) = (&self.cluster, self.cluster.all());
        match fault {
            Fault::Break(time, line) => {
                summary.slowest_return = summary.slowest_return.max(self.outlive_break(time, line)?);
                summary.breaks += 1;
            }
            Fault::PowerCut(node) => cluster.boot_after_power_cut(node).map(drop)?,
            Fault::Unplug(node, time) => {
                cluster.node(node).unplug()?;
                sleep(time);
                cluster.node(node).plug()?;
            }
            Fault::Blackout { is_late, line } => self.outlive_blackout(is_late, line)?,
        }
        cluster.wait_in_step(&all, HEALED_WITHIN)?;
        let report = self.watcher.report();
        ensure!(report.two_holders.is_zero(), "the VIP was on two nodes: {report:?}");
        Ok(())
    }

    /// Breaks the line for `time`, and returns how long the home then took to answer the rented node again.
    fn outlive_break(&self, time: Duration, line: Return) -> Result<Duration> {
        let cluster = &self.cluster;
        let holder = cluster.wait_active("web", &cluster.all(), MAX_WAIT)?;
        self.watcher.wait_holders(&[holder], MAX_WAIT)?;
        let holdings = self.watcher.report().holdings.len();
        let address = cluster.status(holder)?.nodes[holder].address.parse()?;
        self.lose_line()?;
        let from_outside = cluster.node(RENTED).probe_mesh(address, PROBES)?;
        sleep(time);
        self.return_line(line)?;
        let since = Instant::now();
        from_outside.wait_answered_again(HEALED_WITHIN)?;
        let back = since.elapsed();
        ensure!(back <= BACK_WITHIN, "the home only answered {back:?} after the return of its line");
        cluster.wait_in_step(&cluster.all(), HEALED_WITHIN)?;
        let report = self.watcher.report();
        let has_stayed = self.watcher.holders() == [holder] && report.holdings.len() == holdings;
        ensure!(has_stayed, "the VIP was interrupted: {report:?}");
        Ok(back)
    }

    fn outlive_blackout(&self, is_late: bool, line: Return) -> Result<()> {
        let nodes = HOME.map(|it| self.cluster.node(it));
        self.lose_line()?;
        for node in nodes {
            node.cut()?;
            home::set_clock(node, if is_late { "-30m" } else { "+0" })?;
        }
        self.cluster.lab().boot_all()?;
        self.cluster.wait_active("web", &HOME, HEALED_WITHIN).context("without the line")?;
        self.return_line(line)?;
        if is_late {
            sleep(NTP_DELAY);
            nodes.iter().try_for_each(|node| home::set_clock(node, "+0"))?;
        }
        Ok(())
    }

    fn lose_line(&self) -> Result<()> {
        self.cluster.node(HOME[0]).set_online(false)?;
        let withdraw =
            |node: &usize| self.cluster.node(*node).sh("ip -6 address flush dev eth0 scope global");
        HOME.iter().try_for_each(|node| withdraw(node).map(drop))
    }

    fn return_line(&self, line: Return) -> Result<()> {
        let (router, is_renumbered) = (self.cluster.node(HOME[0]), matches!(line, Return::Renumbered));
        if !matches!(line, Return::Unchanged) {
            router.reconnect(is_renumbered)?;
        }
        if matches!(self.endpoints, Endpoints::Ipv6) {
            let prefix = if is_renumbered { "2001:db8:8" } else { "2001:db8:7" };
            for node in HOME {
                self.cluster.node(node).sh(&format!("ip address add {prefix}::{node}/64 dev eth0 nodad"))?;
            }
        }
        router.set_online(true)
    }
}
