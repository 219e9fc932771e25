//! A node's processes, as seen from this machine.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use nix::time::ClockId;
use nix::unistd::{Pid, SysconfVar, sysconf};

use crate::lab::Node;

/// The process of a node that has this id inside it.
pub(crate) fn pid_of(node: &Node, inside: u32) -> Result<u32> {
    let namespace = |pid: u32| fs::read_link(format!("/proc/{pid}/ns/pid"));
    let wanted = namespace(node.pid()?).context("the node's process ids")?;
    for entry in fs::read_dir("/proc")?.flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
        // Any process may end while it is read.
        let Ok(status) = fs::read_to_string(format!("/proc/{pid}/status")) else { continue };
        let ids = status.lines().find_map(|line| line.strip_prefix("NSpid:")).unwrap_or_default();
        let is_it = ids.split_whitespace().next_back() == Some(&inside.to_string());
        if is_it && namespace(pid).is_ok_and(|found| found == wanted) {
            return Ok(pid);
        }
    }
    bail!("{} has no process {inside}", node.name())
}

/// The resource usage of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// Resident set, in bytes.
    pub rss: u64,
    /// Proportional set: shared pages counted in parts, in bytes.
    pub pss: u64,
    /// User and system time since its start, including that of its children that have exited.
    pub cpu: Duration,
}

impl std::iter::Sum for Usage {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        let none = Self { rss: 0, pss: 0, cpu: Duration::ZERO };
        all.fold(none, |sum, one| Self {
            rss: sum.rss + one.rss,
            pss: sum.pss + one.pss,
            cpu: sum.cpu + one.cpu,
        })
    }
}

/// The resource usage of a process, by its id on this machine.
pub fn usage(pid: u32) -> Result<Usage> {
    let read = |file: &str| {
        fs::read_to_string(format!("/proc/{pid}/{file}")).with_context(|| format!("{pid} {file}"))
    };
    let rollup = read("smaps_rollup")?;
    let bytes = |name: &str| -> Result<u64> {
        let line =
            rollup.lines().find_map(|line| line.strip_prefix(name)).with_context(|| name.to_owned())?;
        let kib: u64 = line.trim().trim_end_matches("kB").trim().parse().with_context(|| name.to_owned())?;
        Ok(kib * 1024)
    };
    // The ticks of `stat` are too coarse for a daemon that hardly runs, and the count of a thread is lost when it ends.
    let own = ClockId::pid_cpu_clock_id(Pid::from_raw(i32::try_from(pid)?))?.now()?;
    let cpu = Duration::from(own) + ended_children(&read("stat")?)?;
    Ok(Usage { rss: bytes("Rss:")?, pss: bytes("Pss:")?, cpu })
}

/// `cutime` and `cstime` of `/proc/PID/stat` (proc_pid_stat(5)).
fn ended_children(stat: &str) -> Result<Duration> {
    // The name in brackets may contain anything; the state after it is the third field.
    let fields = stat.rsplit_once(") ").context("no name")?.1.split(' ').skip(13).take(2);
    let ticks: u64 = fields.map(str::parse::<u64>).sum::<Result<_, _>>().context("no times")?;
    let a_second = sysconf(SysconfVar::CLK_TCK)?.and_then(|ticks| u64::try_from(ticks).ok());
    Ok(Duration::from_secs(ticks) / u32::try_from(a_second.context("no clock")?)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_uses_memory_and_time() {
        let usage = usage(std::process::id()).unwrap();
        assert!(usage.rss >= usage.pss && usage.pss > 1 << 16, "{usage:?}");
        assert!(usage.cpu > Duration::ZERO);
    }

    #[test]
    fn the_time_of_child_processes_counts() {
        let fields = (4..=44).map(|field| field.to_string()).collect::<Vec<_>>().join(" ");
        let stat = format!("812 (a name) S 2) S {fields}");
        assert_eq!(ended_children(&stat).unwrap(), Duration::from_millis(330));
    }
}
