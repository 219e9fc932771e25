//! How a fault is brought about in the lab, and ended.
//!
//! A fault that should have had an effect and had none is an error. A fault whose node was off, or whose process was
//! not running, is counted as missed.

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use nix::sys::signal::Signal;

use super::schedule::DAEMON;
use super::{Chaos, Fault, Step, Story};
use crate::cluster::{VIP, now};
use crate::lab::{Endpoint, Lane, Line, Node, run, wait_for, wait_until};

/// Timeout of an operator's command.
const COMMAND_DEADLINE: Duration = Duration::from_secs(40);

/// The outcome of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The lab did it.
    Done,
    /// There was nothing to do it to: the node was off, the process did not run.
    Missed,
    /// An operator's command was acknowledged.
    Acknowledged,
    /// It was refused, failed, or not answered: it may have happened or not.
    Unknown,
}

impl Chaos {
    /// Returns when the fault is over. A node that is off at that moment has nothing that could go wrong.
    pub(super) fn bring_about(&self, step: &Step, start: Instant, story: &Story) -> Result<Outcome> {
        story.log(&format!("{:?}", step.fault));
        let outcome = self.begin(&step.fault, step, start, story)?;
        story.log(&format!("{:?}: over, {outcome:?}", step.fault));
        Ok(outcome)
    }

    fn begin(&self, fault: &Fault, step: &Step, start: Instant, story: &Story) -> Result<Outcome> {
        let lab = self.cluster.lab();
        let end = start + step.at + step.lasts;
        let last = || thread::sleep(end.saturating_duration_since(Instant::now()));
        let apart = |one: &[usize], other: &[usize], cut: Result<()>| {
            cut?;
            let since = Instant::now();
            last();
            lab.heal()?;
            self.ends.permitted().were_apart(one, other, since);
            anyhow::Ok(())
        };
        match fault {
            Fault::PowerCut(node) => {
                let _power = self.power_of(*node);
                self.cluster.node(*node).cut()?;
                self.ends.cut(*node);
                last();
                self.cluster.node(*node).boot()?;
            }
            Fault::Unplug(node) => {
                self.cluster.node(*node).unplug()?;
                last();
                self.cluster.node(*node).plug()?;
            }
            Fault::Partition(one, other) => apart(one, other, lab.partition(&[one, other]))?,
            Fault::OneWay(from, to) => {
                let cut = lab.block_one_way(Endpoint::Node(*from), Endpoint::Node(*to));
                apart(&[*from], &[*to], cut)?;
            }
            Fault::BrokenPair(one, other) => {
                apart(&[*one], &[*other], lab.block(Endpoint::Node(*one), Endpoint::Node(*other)))?;
            }
            Fault::LargePacketsLost(node) => {
                let others = self.cluster.all().into_iter().filter(|other| other != node);
                lab.lose_larger_than(700, &others.map(|other| (*node, other)).collect::<Vec<_>>())?;
                last();
                lab.heal()?;
            }
            Fault::Loss(percent) => {
                let all = self.cluster.all();
                apart(&all, &all, lab.lose(*percent))?;
            }
            Fault::Twice(percent) => {
                lab.duplicate(*percent)?;
                last();
                lab.heal()?;
            }
            Fault::BadLine(node, line) => self.change_line(*node, [(*line, step.lasts)], end)?,
            Fault::LateThenBroken(node, ms) => {
                let late = Line { down: Lane::delayed(Duration::from_millis(*ms)), ..Line::default() };
                self.change_line(*node, [(late, step.lasts / 3), (Line::broken(), step.lasts)], end)?;
            }
            Fault::Flapping(node, ms) => {
                let turns = [Line::broken(), Line::default()].map(|line| (line, Duration::from_millis(*ms)));
                self.change_line(*node, turns.into_iter().cycle(), end)?;
            }
            Fault::Clock(node, seconds) => {
                let place = self.cluster.node(*node);
                let Ok(pid) = self.cluster.unit_pid(*node, "sfha.service") else {
                    return Ok(Outcome::Missed);
                };
                // A node that is off has no clock, and its next daemon the right one.
                if set_clock(place, *seconds).is_err() {
                    return Ok(Outcome::Missed);
                }
                takes_its_time_from_us(pid)?;
                last();
                let _ = set_clock(place, 0);
            }
            Fault::Memory(node, mib) => return self.take_memory(*node, *mib, last),
            Fault::Kill(node, unit) => {
                if self.cluster.signal(*node, unit, Signal::SIGKILL).is_err() {
                    return Ok(Outcome::Missed);
                }
            }
            Fault::Freeze(node, unit) => {
                let Ok(since) = self.cluster.signal(*node, unit, Signal::SIGSTOP) else {
                    return Ok(Outcome::Missed);
                };
                last();
                if *unit == DAEMON {
                    self.ends.permitted().daemon_stood_still(*node, since);
                }
                let _ = self.cluster.signal(*node, unit, Signal::SIGCONT);
            }
            Fault::Pause(node) => {
                let since = Instant::now();
                self.cluster.node(*node).pause()?;
                last();
                self.ends.permitted().stood_still(*node, since);
                self.cluster.node(*node).resume()?;
            }
            Fault::ReadOnly(node) => {
                if self.remount(*node, "ro").is_err() {
                    return Ok(Outcome::Missed);
                }
                last();
                // Another daemon has its own view of the disk.
                let _ = self.remount(*node, "rw");
            }
            Fault::DiskFull(node) => {
                let disk = self.cluster.node(*node).disk().join(STATE.trim_start_matches('/'));
                fill(&disk)?;
                last();
                // Another one of these may have been slow, and over first.
                let _ = fs::remove_file(disk.join(FILLING));
            }
            Fault::Torn(node, file, left) => return self.tear(*node, file, *left, last),
            Fault::Bus(node) => {
                let restarted = self.cluster.node(*node).exec(&["systemctl", "restart", "dbus.service"]);
                if !restarted.is_ok_and(|output| output.success()) {
                    return Ok(Outcome::Missed);
                }
            }
            Fault::Busy(node) => {
                let busy = "for i in 1 2 3 4; do (while :; do :; done) & done; wait";
                let task = self.cluster.node(*node).spawn(&["sh", "-c", busy]);
                last();
                drop(task);
            }
            Fault::Restart(node, unit) => {
                let _ = self.cluster.node(*node).exec(&["systemctl", "try-restart", unit]);
            }
            Fault::Withdraw(node) => {
                let _ = self.cluster.node(*node).exec(&[
                    "ip",
                    "addr",
                    "del",
                    &format!("{VIP}/32"),
                    "dev",
                    "eth0",
                ]);
            }
            Fault::Add(node, number) => {
                let ip = format!("10.77.0.{}/24", 150 + number % 60);
                return Ok(self.command(*node, &["vip", "add", &super::changes::name(*number), &ip], story));
            }
            Fault::Remove(node, number) => {
                let name = super::changes::name(*number);
                return Ok(self.command(*node, &["vip", "remove", &name, "--yes"], story));
            }
            Fault::Failover(node) => return Ok(self.command(*node, &["failover"], story)),
            Fault::RotateKeys(node) => {
                return Ok(self.command(*node, &["mesh", "rotate-keys"], story));
            }
            Fault::Standby(node) => {
                let name = self.cluster.node(*node).name();
                self.command(*node, &["standby", &name], story);
                last();
                self.insist(&["unstandby", &name])?;
            }
            Fault::Maintenance(node) => {
                self.command(*node, &["maintenance", "on"], story);
                last();
                self.insist(&["maintenance", "off"])?;
            }
        }
        Ok(Outcome::Done)
    }

    /// Gives a node these lines, each for its time, and a good one at `end`.
    fn change_line(
        &self,
        node: usize,
        lines: impl IntoIterator<Item = (Line, Duration)>,
        end: Instant,
    ) -> Result<()> {
        let (lab, since) = (self.cluster.lab(), Instant::now());
        for (line, time) in lines {
            let Some(left) = end.checked_duration_since(Instant::now()) else { break };
            lab.set_line(node, line)?;
            thread::sleep(time.min(left));
        }
        lab.set_line(node, Line::default())?;
        // This excuses only a holder that also stood still.
        self.ends.permitted().were_apart(&[node], &self.cluster.all(), since);
        Ok(())
    }

    fn command(&self, node: usize, words: &[&str], story: &Story) -> Outcome {
        let mut line = vec!["sfha", "--json"];
        line.extend(words);
        match self.cluster.node(node).exec_within(COMMAND_DEADLINE, &line) {
            Ok(output) if output.success() => Outcome::Acknowledged,
            Ok(output) => {
                story.log(&format!("{words:?}: exit status {}: {}", output.code, output.stdout.trim()));
                Outcome::Unknown
            }
            Err(error) => {
                story.log(&format!("{words:?}: {error:#}"));
                Outcome::Unknown
            }
        }
    }

    /// Has it done by whichever node can: what is left of it would be no fault of the cluster's.
    fn insist(&self, words: &[&str]) -> Result<()> {
        let mut line = vec!["sfha", "--json"];
        line.extend(words);
        wait_for(&format!("{words:?}"), Duration::from_secs(120), || {
            self.cluster.lab().nodes().iter().find(|node| done(node, &line))
        })
        .map(drop)
    }

    /// Something on the node takes what memory there is, is killed for it, and begins again.
    fn take_memory(&self, index: usize, mib: u8, last: impl Fn()) -> Result<Outcome> {
        let (node, since) = (self.cluster.node(index), Instant::now());
        let Ok(before) = node.memory_refusals().and_then(|count| node.pid().map(|_| count)) else {
            return Ok(Outcome::Missed);
        };
        node.limit_memory(Some(u64::from(mib) << 20))?;
        let greedy =
            "exec 2>/dev/null; echo 1000 >/proc/self/oom_score_adj; while :; do tail /dev/zero; done";
        let task = node.spawn(&["sh", "-c", greedy]);
        last();
        // This is slow on a busy machine.
        let refused = || node.memory_refusals().is_ok_and(|count| count > before);
        let bitten = wait_until("memory to be short", ANSWERS_WITHIN, || node.pid().is_err() || refused());
        let ended = node.limit_memory(None);
        drop(task);
        if node.pid().is_ok() {
            ended?;
            bitten.with_context(|| node.name().to_owned())?;
        } else {
            // The kernel killed its init: a machine panics then, and starts anew.
            self.ends.permitted().stood_still(index, since);
            let _power = self.power_of(index);
            node.cut()?;
            self.ends.cut(index);
            node.boot()?;
        }
        Ok(Outcome::Done)
    }

    /// Cuts the power and truncates a file, then restores the file later. Until then the daemon must report the fault
    /// or work without the file.
    fn tear(&self, node: usize, file: &str, left: u8, last: impl Fn()) -> Result<Outcome> {
        let place = self.cluster.node(node);
        let power = self.power_of(node);
        place.cut()?;
        self.ends.cut(node);
        let whole = place.read_file(file)?;
        let torn: String = whole.chars().take(whole.chars().count() * usize::from(left) / 100).collect();
        place.write_file(file, &torn)?;
        let booted = now();
        place.boot()?;
        drop(power);
        let since = format!("@{}", booted / 1_000_000_000);
        let refused = || {
            let journal = place.journal(&["-u", "sfha.service", "-o", "cat", "--since", &since]);
            journal.is_ok_and(|text| text.lines().any(|l| l.contains("file-invalid") && l.contains(file)))
        };
        let what = format!("{} to refuse {file}, or to do without", place.name());
        wait_until(&what, ANSWERS_WITHIN, || refused() || self.cluster.look(node).is_some())?;
        last();
        if self.cluster.look(node).is_none() {
            place.write_file(file, &whole)?;
            let again = "systemctl reset-failed sfha.service; systemctl restart --no-block sfha.service";
            place.sh(again)?;
        }
        Ok(Outcome::Done)
    }

    /// Remounts what the daemon of a node keeps, as that daemon sees it.
    fn remount(&self, node: usize, how: &str) -> Result<()> {
        let pid = self.cluster.unit_pid(node, "sfha.service")?.to_string();
        let options = format!("remount,bind,{how}");
        run("nsenter", &["-t", &pid, "-m", "mount", "-o", &options, STATE]).context("remount")?;
        let probe = format!("{STATE}/.probe");
        let written =
            run("nsenter", &["-t", &pid, "-m", "sh", "-c", &format!("echo >{probe} && rm {probe}")]);
        ensure!(written.is_ok() == (how == "rw"), "{STATE} is not {how}");
        Ok(())
    }
}

/// What the daemon keeps: a small disk of its own.
pub(super) const STATE: &str = "/var/lib/sfha";

/// What fills it.
const FILLING: &str = ".filling";

/// A daemon that reads its files either answers or logs an error.
const ANSWERS_WITHIN: Duration = Duration::from_secs(60);

/// Writes until nothing more can be written.
fn fill(disk: &Path) -> Result<()> {
    let mut filling = fs::File::create(disk.join(FILLING))?;
    let block = vec![0; 1 << 16];
    loop {
        match filling.write(&block) {
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::StorageFull => return Ok(()),
            Err(error) => return Err(error).context("filling the disk"),
        }
    }
}

/// Whether libfaketime controls the clock of a process.
fn takes_its_time_from_us(pid: u32) -> Result<()> {
    // It may have ended meanwhile.
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).unwrap_or_default();
    ensure!(maps.is_empty() || maps.contains("libfaketime"), "the daemon's clock cannot be set");
    Ok(())
}

/// The clock offset of a node's daemon, in the format of libfaketime.
pub(super) const CLOCK: &str = "/run/sfha-clock";

/// Sets the clock of a node's daemon that many seconds ahead.
pub(super) fn set_clock(node: &Node, seconds: i64) -> Result<()> {
    node.write_file(CLOCK, &format!("{seconds:+}s\n"))
}

/// Done, or so already.
fn done(node: &Node, line: &[&str]) -> bool {
    node.exec_within(COMMAND_DEADLINE, line)
        .is_ok_and(|output| output.success() || output.stdout.contains("\"already-so\""))
}
