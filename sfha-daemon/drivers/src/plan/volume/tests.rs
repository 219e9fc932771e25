//! Runs the real planner on a model of a disk. Each seed generates a story of writes, failovers and orders. Some orders
//! are also tried with a fault at each of their calls, on either side of a stream, and are then repeated.
//!
//! `SFHA_DISK_SEEDS=N` runs more seeds. `SFHA_DISK_SEED=N` repeats one, and prints its story.

mod model;
mod world;

use std::panic::catch_unwind;

use super::copy;
use super::disk::{Disk as _, Subvolume};
use super::state::Live;
use model::{FAULTS, Fault, Model};
use world::{Order, World};

const SEEDS: u64 = 100;

/// Seeds that have each found a bug that the usual seeds miss.
const RARE_SEEDS: [u64; 1] = [599];

const EVENTS: usize = 120;

struct Story {
    world: World,
    random: fastrand::Rng,
    is_printed: bool,
}

impl Story {
    fn tell(seed: u64, is_printed: bool) {
        let mut story = Self { world: World::new(), random: fastrand::Rng::with_seed(seed), is_printed };
        if story.one_in(4) {
            // This node has a volume from another cluster.
            story.promote(2);
            story.world.write(2, |it| it.files[0].as_mut());
        }
        story.promote(0);
        for _ in 0..EVENTS {
            story.next_event();
            story.world.check();
        }
        story.heal();
    }

    fn one_in(&mut self, count: u32) -> bool {
        self.random.u32(..count) == 0
    }

    fn next_event(&mut self) {
        let (primary, any) = (self.world.primary, self.random.usize(..3));
        let (copy, random, world) =
            ((primary + self.random.usize(1..3)) % 3, &mut self.random, &mut self.world);
        let seconds = random.choice([0, 1, 1, 1, 1, 7, 7, 70, 400]).unwrap()
            + if random.u32(..60) == 0 { 700_000 } else { 0 };
        world.nodes.iter().for_each(|it| it.btrfs.borrow_mut().seconds += seconds);
        let (folder, stall, replace) = (random.usize(..2), random.usize(..3) * 2, random.bool());
        match random.u32(..32) {
            0..5 => world.write(primary, |it| it.files[folder].as_mut()),
            5 | 6 => world.write(any, |it| it.files[folder].as_mut()),
            7 if stall == 0 => world.write(primary, |it| it.is_writable.then_some(&mut it.nested)),
            7 | 8 => self.open_or_close_file(any),
            9..12 => self.order(primary, &Order::Upkeep),
            12 | 13 => self.order(copy, &Order::Upkeep),
            14..18 => self.order(copy, &Order::Follow { stall }),
            18..21 => self.order(copy, &Order::Rebuild { replace }),
            21 => self.order(any, &Order::Start),
            22 | 23 => self.fail_over(copy),
            24 => self.promote(primary),
            25 => self.restore(),
            26 => [Order::Seal, Order::AllowEdits].iter().for_each(|it| self.order(primary, it)),
            27 => {
                world.nodes[any].btrfs.borrow_mut().is_tight = stall == 0;
                self.order(any, &Order::MakeRoom);
            }
            28 if world.source.is_none() => world.add_folder(),
            29 => copy::mark_damaged(&world.nodes[copy]).unwrap(),
            30 if let Some(name) = random.choice(world.nodes[any].kept_names()) => {
                self.order(any, &Order::Forget(name))
            }
            _ => {
                world.nodes[any].fault.set(Some((0, Fault::PowerCut)));
                world.nodes[any].recover();
            }
        }
    }

    fn open_or_close_file(&self, node: usize) {
        let is_mounted = self.world.nodes[node].recorded().live != Live::Unused;
        if let Ok(live) = self.world.nodes[node].btrfs.borrow_mut().tree(&Subvolume::Live) {
            live.is_open = !live.is_open && live.is_writable && is_mounted;
        }
    }

    /// Fails over without stopping the old primary. The core may choose any copy that has a position and the
    /// record's identity.
    fn fail_over(&mut self, to: usize) {
        self.insist(to, &Order::Start);
        let [old, new] = [self.world.primary, to].map(|it| self.world.nodes[it].recorded().lineage.data_id);
        if !self.world.has_position(to) {
            assert!(self.world.carry_out(to, &Order::Lead).is_err());
        } else if old == new {
            self.world.pinned.clear();
            self.promote(to);
        }
    }

    fn promote(&mut self, node: usize) {
        self.world.primary = node;
        self.insist(node, &Order::Start);
        self.insist(node, &Order::Lead);
        let disk = &self.world.nodes[node];
        disk.memory().active_since = Some(disk.instant());
    }

    fn restore(&mut self) {
        let (node, disk) = (self.world.primary, &self.world.nodes[self.world.primary]);
        let labels = Vec::from_iter(disk.recorded().history().iter().map(|it| it.label()));
        let Some(name) = self.random.choice([labels.clone(), disk.kept_names()].concat()) else { return };
        if labels.contains(&name) {
            self.insist(node, &Order::Choose(name.clone()));
        }
        self.insist(node, &Order::Seal);
        self.order(node, &Order::MakeRoom);
        let had_position = self.world.has_position(node);
        self.order(node, &Order::Restore(name));
        assert_eq!(self.world.has_position(node), had_position, "a restore has dropped a folder");
    }

    /// Checks that each copy catches up once the faults are over.
    fn heal(&mut self) {
        let primary = self.world.primary;
        self.promote(primary);
        for copy in (0..3).filter(|it| *it != primary) {
            for _ in 0..3 {
                self.world.carry_out(primary, &Order::Upkeep).unwrap();
                self.world.carry_out(copy, &Order::Rebuild { replace: true }).unwrap();
                drop(self.world.carry_out(copy, &Order::Follow { stall: 0 }));
            }
            self.insist(copy, &Order::Start);
            assert_eq!(self.world.current(copy).unwrap().files, self.world.current(primary).unwrap().files);
        }
    }

    fn insist(&mut self, node: usize, order: &Order) {
        self.order(node, order);
        self.world.carry_out(node, order).unwrap();
        self.world.check();
    }

    /// Carries out an order, and may also try it with faults. The story goes on from the last faulty attempt,
    /// if there is one.
    fn order(&mut self, node: usize, order: &Order) {
        let mut whole = self.world.clone();
        self.print(format_args!("{node}: {order:?}"));
        let succeeds = whole.carry_out(node, order).is_ok();
        whole.check();
        let mut points = Vec::from_iter(
            (0..3).flat_map(|node| (0..whole.nodes[node].calls.get()).map(move |call| (node, call))),
        );
        self.random.shuffle(&mut points);
        if !self.one_in(20) {
            points.truncate(usize::from(self.one_in(3)));
        }
        let mut next = None;
        for (victim, call) in points {
            let (mut world, fault) = (self.world.clone(), self.random.choice(FAULTS).unwrap());
            self.print(format_args!("  {fault:?} at call {call} of {victim}"));
            world.nodes[victim].fault.set(Some((call, fault)));
            drop(world.carry_out(node, order));
            world.nodes.iter().for_each(Model::recover);
            world.check();
            next = Some(world.clone());
            if succeeds {
                repeat(world, node, order, &whole);
            }
        }
        self.world = next.unwrap_or(whole);
    }

    fn print(&self, line: std::fmt::Arguments<'_>) {
        if self.is_printed {
            println!("{line}");
        }
    }
}

/// Checks that an interrupted order, when it is given again, has the same result as in `whole`, where it had no fault.
fn repeat(mut world: World, node: usize, order: &Order, whole: &World) {
    let outcome = world.carry_out(node, order);
    world.check();
    // During a stall, the primary may give up the last common snapshot.
    assert!(outcome.is_ok() || matches!(order, Order::Follow { .. }), "it cannot be repeated: {outcome:?}");
    // A second offer may be for another snapshot. `heal` shows that the copy gets there.
    if !matches!(order, Order::Follow { .. } | Order::Rebuild { .. }) {
        let end = |world: &World| world.current(node).map(|it| (it.files, it.is_writable));
        assert_eq!(end(&world), end(whole), "the repeated order has another result");
    }
}

#[test]
fn no_fault_at_any_step_loses_a_write_or_a_pinned_snapshot() {
    let number = |name| std::env::var(name).ok().map(|it| it.parse::<u64>().unwrap());
    let one = number("SFHA_DISK_SEED");
    let seeds = one.map_or(0..number("SFHA_DISK_SEEDS").unwrap_or(SEEDS), |it| it..it + 1);
    let seeds = seeds.chain(RARE_SEEDS.into_iter().filter(|_| one.is_none()));
    let failed = Vec::from_iter(
        seeds.filter(|seed| catch_unwind(|| Story::tell(*seed, one.is_some())).is_err()).take(5),
    );
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}
