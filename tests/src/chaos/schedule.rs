//! What goes wrong in a round, when and for how long: a function of the seed.

use std::fmt;
use std::time::Duration;

use crate::lab::{Lane, Line};
use crate::rng::Rng;

/// The unit of `sfhad`.
pub(super) const DAEMON: &str = "sfha.service";

/// The daemons of a node that can die or stand still.
const UNITS: [&str; 3] = [DAEMON, "corosync.service", "sfha-wg.service"];

/// What a daemon reads at its start and what is not the same on a node that joined anew.
const FILES: [&str; 4] = [
    "/var/lib/sfha/state.json",
    "/var/lib/sfha/config-base.json",
    "/etc/sfha/mesh.yml",
    "/etc/sfha/config.yml",
];

/// In a round a fault begins within that time.
const ROUND_MS: u64 = 15_000;

/// Something that goes wrong, or an operator who picks the worst moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// The power is cut, and comes back.
    PowerCut(usize),
    /// The cable is pulled, and put back.
    Unplug(usize),
    /// Two groups of nodes do not reach each other; the client reaches all.
    Partition(Vec<usize>, Vec<usize>),
    /// Nothing of the first node's reaches the second; the way back stays open.
    OneWay(usize, usize),
    /// Two nodes do not reach each other; both reach all others.
    BrokenPair(usize, usize),
    /// The large packets of a node are lost.
    LargePacketsLost(usize),
    /// So many frames of a hundred are lost between nodes.
    Loss(u8),
    /// So many frames of a hundred arrive twice.
    Twice(u8),
    /// The line of a node is slow, lossy or narrow.
    BadLine(usize, Line),
    /// Packets reach a node that many milliseconds late; after a third of the time, its line breaks.
    LateThenBroken(usize, u64),
    /// The line of a node breaks and works in turns, each of that many milliseconds.
    Flapping(usize, u64),
    /// The clock of the daemon jumps by that many seconds, and back again.
    Clock(usize, i64),
    /// Something on the node takes all memory but that many MiB, and more, again and again.
    Memory(usize, u8),
    /// A process is killed.
    Kill(usize, &'static str),
    /// A process stands still, and goes on.
    Freeze(usize, &'static str),
    /// A unit is restarted by hand.
    Restart(usize, &'static str),
    /// All processes of a node stand still, and go on.
    Pause(usize),
    /// What the daemon keeps cannot be written.
    ReadOnly(usize),
    /// The disk with what the daemon keeps is full.
    DiskFull(usize),
    /// The power is cut, and so much of a hundred is left of a file when it comes back; later an operator restores the
    /// file.
    Torn(usize, &'static str, u8),
    /// D-Bus is restarted.
    Bus(usize),
    /// More processes want to run than there are processors.
    Busy(usize),
    /// Another program removes the first VIP's address from that node.
    Withdraw(usize),
    /// An operator there adds a VIP of that number.
    Add(usize, u64),
    /// An operator there removes the VIP of that number.
    Remove(usize, u64),
    /// An operator there moves everything.
    Failover(usize),
    /// An operator puts this node into standby, and takes it out of it.
    Standby(usize),
    /// Maintenance, from the beginning to the end.
    Maintenance(usize),
    /// An operator there has all keys changed.
    RotateKeys(usize),
}

impl Fault {
    /// The node whose line it changes.
    pub(super) fn line(&self) -> Option<usize> {
        match self {
            Self::BadLine(node, _) | Self::LateThenBroken(node, _) | Self::Flapping(node, _) => Some(*node),
            _ => None,
        }
    }
}

/// A fault and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// Since the round's start.
    pub at: Duration,
    /// How long it lasts, where it lasts.
    pub lasts: Duration,
    /// It.
    pub fault: Fault,
}

/// A round.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Schedule {
    /// By their beginnings.
    pub steps: Vec<Step>,
    /// A majority reaches each other throughout, and has to serve.
    pub is_survivable: bool,
}

impl Schedule {
    /// A round's schedule. `round` keeps the names of what it adds apart from those of other rounds.
    pub fn new(rng: &mut Rng, nodes: usize, round: u64) -> Self {
        let mut plan = Plan { rng, nodes, steps: Vec::new(), added: Vec::new(), next: round * 100 };
        if nodes > 2 && plan.rng.chance(330) {
            return Self { steps: plan.lasting(), is_survivable: true };
        }
        for _ in 0..plan.rng.range(4, 10) {
            plan.step();
        }
        for _ in 0..plan.rng.below(3) {
            plan.at_the_worst_moment();
        }
        let mut steps = plan.steps;
        steps.sort_by_key(|step| step.at);
        Self { steps, is_survivable: false }
    }

    pub(super) fn longest_round_trip(&self) -> Duration {
        let round_trip = |step: &Step| match step.fault {
            Fault::BadLine(_, line) => line.up.delay + line.down.delay,
            _ => Duration::ZERO,
        };
        self.steps.iter().map(round_trip).max().unwrap_or_default()
    }
}

struct Plan<'a> {
    rng: &'a mut Rng,
    nodes: usize,
    steps: Vec<Step>,
    added: Vec<u64>,
    next: u64,
}

impl Plan<'_> {
    fn step(&mut self) {
        let fault = self.fault();
        let lasts = Duration::from_millis(match self.rng.below(3) {
            0 => self.rng.range(50, 800),
            1 => self.rng.range(800, 3000),
            _ => self.rng.range(3000, 9000),
        });
        let at = Duration::from_millis(self.rng.below(ROUND_MS));
        self.add(Step { at, lasts, fault });
    }

    /// One fault that stays. A bad disk only shows when another node fails, lost packets when something large is sent.
    fn lasting(&mut self) -> Vec<Step> {
        let node = self.node();
        let other = (node + 1 + usize::from(self.rng.chance(500))) % self.nodes;
        let (fault, then) = match self.rng.below(6) {
            0 => (Fault::BrokenPair(node, other), None),
            1 => (Fault::OneWay(node, other), None),
            2 => (Fault::LargePacketsLost(node), Some(Fault::Add(node, self.next + 1))),
            3 => (Fault::ReadOnly(node), Some(Fault::PowerCut(other))),
            4 => (Fault::BadLine(node, Line::round_trip(self.millis(1500, 2000))), None),
            _ => (Fault::DiskFull(node), Some(Fault::PowerCut(other))),
        };
        let (lasts, later) = (Duration::from_millis(ROUND_MS), Duration::from_secs(1));
        let then = then.map(|fault| Step { at: later, lasts: lasts - later, fault });
        [Step { at: Duration::ZERO, lasts, fault }].into_iter().chain(then).collect()
    }

    /// An operator acts in the very moment in which something breaks, or is mended.
    fn at_the_worst_moment(&mut self) {
        let Some(other) = self.rng.pick(&self.steps) else { return };
        let moment = if self.rng.chance(600) { other.at } else { other.at + other.lasts };
        let fault = self.operator();
        let at = moment + Duration::from_millis(self.rng.below(150));
        let lasts = Duration::from_millis(self.rng.range(50, 3000));
        self.add(Step { at, lasts, fault });
    }

    fn add(&mut self, step: Step) {
        // What ends one would end the other, too.
        let busy = self.steps.iter().any(|other| {
            let apart = other.at + other.lasts < step.at || step.at + step.lasts < other.at;
            !apart && clash(&other.fault, &step.fault)
        });
        if !busy {
            self.steps.push(step);
        }
    }

    fn fault(&mut self) -> Fault {
        let node = self.node();
        let unit = UNITS[usize::try_from(self.rng.below(3)).unwrap_or(0)];
        match self.rng.below(35) {
            0 | 1 => Fault::PowerCut(node),
            2 | 3 => Fault::Unplug(node),
            4 | 5 => self.partition(),
            6 => Fault::OneWay(node, (node + 1) % self.nodes),
            7 => Fault::Loss(u8::try_from(self.rng.range(5, 60)).unwrap_or(5)),
            8 | 9 => Fault::Kill(node, unit),
            10 | 11 => Fault::Freeze(node, unit),
            12 => Fault::Restart(node, unit),
            13 => Fault::Pause(node),
            14 => Fault::ReadOnly(node),
            15 => Fault::Busy(node),
            16 => Fault::Withdraw(node),
            17 => Fault::DiskFull(node),
            18 => {
                let file = FILES[usize::try_from(self.rng.below(4)).unwrap_or(0)];
                Fault::Torn(node, file, u8::try_from(self.rng.below(100)).unwrap_or(0))
            }
            19 => Fault::Bus(node),
            20 => Fault::Twice(u8::try_from(self.rng.range(5, 100)).unwrap_or(5)),
            21 => {
                let seconds = i64::try_from(self.rng.range(1, 90_000)).unwrap_or(1);
                Fault::Clock(node, if self.rng.chance(500) { seconds } else { -seconds })
            }
            22 => Fault::Memory(node, u8::try_from(self.rng.range(2, 12)).unwrap_or(2)),
            23 => Fault::BrokenPair(node, (node + 1) % self.nodes),
            24 => Fault::LargePacketsLost(node),
            25 | 26 => Fault::BadLine(node, Line { up: self.lane(), down: self.lane() }),
            27 => Fault::LateThenBroken(node, self.rng.range(100, 1500)),
            28 => Fault::Flapping(node, self.rng.range(200, 2000)),
            _ => self.operator(),
        }
    }

    fn lane(&mut self) -> Lane {
        let near = Lane::delayed(self.millis(0, 50));
        match self.rng.below(5) {
            0 => near,
            1 => Lane::delayed(self.millis(100, 1500)),
            2 => Lane { jitter: self.millis(20, 800), ..near },
            3 => Lane { loss_percent: u8::try_from(self.rng.range(1, 30)).unwrap_or(1), ..near },
            // So narrow that the cluster's own packets fill the queue.
            _ => {
                let kbit = u32::try_from(self.rng.range(30, 300)).unwrap_or(30);
                Lane { kbit, queue: self.millis(100, 2000), ..near }
            }
        }
    }

    fn millis(&mut self, low: u64, high: u64) -> Duration {
        Duration::from_millis(self.rng.range(low, high))
    }

    fn node(&mut self) -> usize {
        usize::try_from(self.rng.below(self.nodes as u64)).unwrap_or(0)
    }

    fn operator(&mut self) -> Fault {
        let node = self.node();
        match self.rng.below(9) {
            0..=2 => {
                self.next += 1;
                self.added.push(self.next);
                Fault::Add(node, self.next)
            }
            3 | 4 => match self.rng.pick(&self.added) {
                Some(number) => Fault::Remove(node, number),
                None => Fault::Failover(node),
            },
            5 | 6 => Fault::Failover(node),
            7 => match self.rng.chance(700) {
                true => Fault::Standby(node),
                false => Fault::Maintenance(node),
            },
            _ => Fault::RotateKeys(node),
        }
    }

    fn partition(&mut self) -> Fault {
        let mut sides = (Vec::new(), Vec::new());
        for node in 0..self.nodes {
            if self.rng.chance(500) { sides.0.push(node) } else { sides.1.push(node) }
        }
        match (sides.0.pop(), sides.1.is_empty()) {
            (None, _) => sides.0.extend(sides.1.pop()),
            (Some(last), true) => sides.1.push(last),
            (Some(last), false) => sides.0.push(last),
        }
        Fault::Partition(sides.0, sides.1)
    }
}

fn clash(one: &Fault, other: &Fault) -> bool {
    let network = |fault: &Fault| {
        matches!(
            fault,
            Fault::Partition(..)
                | Fault::OneWay(..)
                | Fault::Loss(_)
                | Fault::Twice(_)
                | Fault::BrokenPair(..)
                | Fault::LargePacketsLost(_)
        )
    };
    let whole = |fault: &Fault| match fault {
        Fault::PowerCut(node) | Fault::Pause(node) | Fault::Unplug(node) | Fault::Torn(node, ..) => {
            Some(*node)
        }
        _ => None,
    };
    let process = |fault: &Fault| match fault {
        Fault::PowerCut(node)
        | Fault::Pause(node)
        | Fault::Freeze(node, _)
        | Fault::Kill(node, _)
        | Fault::Restart(node, _)
        | Fault::Clock(node, _)
        | Fault::Memory(node, _)
        | Fault::DiskFull(node)
        | Fault::Torn(node, ..)
        | Fault::ReadOnly(node) => Some(*node),
        _ => None,
    };
    let flag = |fault: &Fault| match fault {
        Fault::Standby(node) => Some(*node),
        Fault::Maintenance(_) => Some(usize::MAX),
        _ => None,
    };
    // The watcher asks a paused node over its line whether it still answers for an address.
    let line = |fault: &Fault| match fault {
        Fault::Pause(node) => Some(*node),
        _ => fault.line(),
    };
    let same = |of: &dyn Fn(&Fault) -> Option<usize>| of(one).is_some() && of(one) == of(other);
    (network(one) && network(other)) || same(&whole) || same(&process) || same(&flag) || same(&line)
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:7.3} {:?} for {:.3} s", self.at.as_secs_f64(), self.fault, self.lasts.as_secs_f64())
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for step in &self.steps {
            writeln!(f, "  {step}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_seed_is_a_schedule_and_all_faults_come() {
        let mut kinds = BTreeSet::new();
        for seed in 0..500 {
            let schedule = Schedule::new(&mut Rng::new(seed), 3, seed);
            assert_eq!(schedule, Schedule::new(&mut Rng::new(seed), 3, seed));
            for (number, step) in schedule.steps.iter().enumerate() {
                let text = format!("{:?}", step.fault);
                kinds.insert(text.split('(').next().unwrap_or_default().to_owned());
                if let Fault::Partition(one, other) = &step.fault {
                    assert!(!one.is_empty() && !other.is_empty() && one.len() + other.len() == 3);
                }
                for other in &schedule.steps[number + 1..] {
                    let apart = other.at > step.at + step.lasts;
                    assert!(apart || !clash(&step.fault, &other.fault), "{schedule}");
                }
            }
        }
        assert_eq!(kinds.len(), 29, "{kinds:?}");
    }
}
