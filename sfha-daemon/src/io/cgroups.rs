//! Where the control groups are.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// Where version 2 of the control groups is mounted, alone or beside version 1.
pub fn root() -> Option<&'static Path> {
    let roots = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"].map(Path::new);
    roots.into_iter().find(|root| root.join("cgroup.controllers").exists())
}

/// The folder of a control group.
pub fn folder(group: &str) -> Option<PathBuf> {
    Some(root()?.join(group.trim_start_matches('/')))
}

/// Whether the error of a read means that the control group has been removed, before the read or during it.
pub fn is_removed(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::ENOENT | libc::ENODEV))
}

/// Only the kernel proves that a control group has no process: the group is empty, or has been removed.
pub fn is_populated(group: &Path) -> bool {
    match fs::read_to_string(group.join("cgroup.events")) {
        Ok(events) => !events.lines().any(|line| line == "populated 0"),
        Err(error) => !is_removed(&error),
    }
}

/// The control group of a process; `None` if it has ended.
pub fn of_process(pid: u32) -> Option<String> {
    let groups = fs::read_to_string(format!("/proc/{pid}/cgroup")).ok()?;
    groups.lines().find_map(|line| line.strip_prefix("0::")).map(str::to_owned)
}

pub fn cpu_ms(group: &str) -> Option<u64> {
    Some(counter(group, "cpu.stat", "usage_usec ")? / 1000)
}

/// The memory that a control group uses, without inactive file cache; `None` if the kernel does not count it.
pub fn memory_bytes(group: &str) -> Option<u64> {
    Some(counter(group, "memory.current", "")?.saturating_sub(counter(
        group,
        "memory.stat",
        "inactive_file ",
    )?))
}

fn counter(group: &str, file: &str, prefix: &str) -> Option<u64> {
    fs::read_to_string(folder(group)?.join(file))
        .ok()?
        .lines()
        .find_map(|line| line.strip_prefix(prefix)?.parse().ok())
}
