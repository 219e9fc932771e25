//! Control groups, to freeze or kill all processes of a node together. Both need version 2, which a host with version 1
//! also mounts.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use super::wait::wait_until;

/// Where the hierarchies are mounted.
struct Hierarchies {
    unified: PathBuf,
    /// `name=systemd` of a host with version 1: `systemd-nspawn` places the node where it finds itself in it.
    named: Option<PathBuf>,
    /// The memory controller, if it is of version 1.
    memory: Option<PathBuf>,
    /// Likewise the controller of processor time.
    cpu: Option<PathBuf>,
}

fn hierarchies() -> Option<Hierarchies> {
    let mounts = fs::read_to_string("/proc/self/mounts").ok()?;
    let rows: Vec<Vec<&str>> = mounts.lines().map(|line| line.split(' ').collect()).collect();
    let mounted = |wanted: &dyn Fn(&[&str]) -> bool| {
        rows.iter().find(|row| row.len() > 3 && wanted(row)).map(|row| PathBuf::from(row[1]))
    };
    Some(Hierarchies {
        unified: mounted(&|row| row[2] == "cgroup2")?,
        named: mounted(&|row| row[2] == "cgroup" && row[3].split(',').any(|option| option == "name=systemd")),
        memory: mounted(&|row| row[2] == "cgroup" && row[3].split(',').any(|option| option == "memory")),
        cpu: mounted(&|row| row[2] == "cgroup" && row[3].split(',').any(|option| option == "cpu")),
    })
}

/// Fails if control groups of version 2 are not mounted or cannot kill.
pub(crate) fn check() -> Result<()> {
    let found = hierarchies().context("no cgroup2 file system is mounted")?;
    let probe = found.unified.join("sfha-lab");
    fs::create_dir_all(&probe).with_context(|| format!("cannot make {}", probe.display()))?;
    fs::metadata(probe.join("cgroup.kill")).context("this kernel has no cgroup.kill (Linux 5.14)")?;
    Ok(())
}

/// One control group, in every hierarchy that matters.
#[derive(Debug, Clone)]
pub(crate) struct Cgroup {
    unified: PathBuf,
    named: Option<PathBuf>,
    memory: Option<PathBuf>,
    /// Has members only during a limit: the kernel may refuse real-time priority to them.
    cpu: Option<PathBuf>,
}

impl Cgroup {
    /// The group at `path` below the roots of the hierarchies; it need not exist.
    pub(crate) fn at(path: &Path) -> Result<Self> {
        let found = hierarchies().context("no cgroup2 file system is mounted")?;
        let below = |root: Option<PathBuf>| root.map(|root| root.join(path));
        Ok(Self {
            unified: found.unified.join(path),
            named: below(found.named),
            memory: below(found.memory),
            cpu: below(found.cpu),
        })
    }

    /// A group inside this one.
    pub(crate) fn child(&self, name: &str) -> Self {
        let below = |path: &Option<PathBuf>| path.as_ref().map(|path| path.join(name));
        Self {
            unified: self.unified.join(name),
            named: below(&self.named),
            memory: below(&self.memory),
            cpu: below(&self.cpu),
        }
    }

    fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        std::iter::once(&self.unified).chain(&self.named).chain(&self.memory)
    }

    pub(crate) fn create(&self) -> Result<()> {
        for path in self.paths() {
            fs::create_dir_all(path).with_context(|| format!("cannot make {}", path.display()))?;
        }
        Ok(())
    }

    /// A command that becomes a member of this group before it runs `program`. A shell joins the group for it: in a
    /// frozen group, a child that joined before its exec would block its parent too.
    pub(crate) fn command(&self, program: &str) -> Command {
        let script: String =
            self.paths().map(|path| format!("echo 0 >{}/cgroup.procs && ", path.display())).collect();
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &format!("{script}exec \"$@\""), "sh", program]);
        command
    }

    /// SIGKILL to every process of the group and of the groups inside it, frozen or not.
    pub(crate) fn kill(&self) -> Result<()> {
        self.write("cgroup.kill", "1")
    }

    /// Freezes or thaws the group, and waits until that is done.
    pub(crate) fn freeze(&self, frozen: bool) -> Result<()> {
        self.write("cgroup.freeze", if frozen { "1" } else { "0" })?;
        let wanted = format!("frozen {}", u8::from(frozen));
        wait_until(&format!("{wanted} in {}", self.unified.display()), Duration::from_secs(5), || {
            self.events().lines().any(|line| line == wanted)
        })?;
        Ok(())
    }

    /// Whether any process of the group lives; a group that does not exist has none.
    pub(crate) fn is_populated(&self) -> bool {
        self.events().lines().any(|line| line == "populated 1")
    }

    /// Whether the group is frozen.
    pub(crate) fn is_frozen(&self) -> bool {
        self.events().lines().any(|line| line == "frozen 1")
    }

    /// Limits the group's memory to its current use plus that many bytes; `None` removes the limit.
    pub(crate) fn limit_memory(&self, left: Option<u64>) -> Result<()> {
        let (path, usage, limit, none) = match &self.memory {
            Some(path) => (path, "memory.usage_in_bytes", "memory.limit_in_bytes", "-1"),
            None => (&self.unified, "memory.current", "memory.max", "max"),
        };
        let value = match left {
            None => none.to_owned(),
            Some(left) => {
                let taken = fs::read_to_string(path.join(usage)).context("nothing counts its memory")?;
                (taken.trim().parse::<u64>()? + left).to_string()
            }
        };
        fs::write(path.join(limit), &value).with_context(|| format!("{limit} {value}"))
    }

    /// How often the group has been at the limit of its memory.
    pub(crate) fn memory_refusals(&self) -> Result<u64> {
        let count = match &self.memory {
            Some(path) => fs::read_to_string(path.join("memory.failcnt"))?,
            None => {
                let events = fs::read_to_string(self.unified.join("memory.events"))?;
                events.lines().find_map(|line| line.strip_prefix("max ")).unwrap_or("0").to_owned()
            }
        };
        Ok(count.trim().parse()?)
    }

    /// Limits the group to that share of one processor; `None` removes the limit.
    pub(crate) fn limit_cpu(&self, percent: Option<u8>) -> Result<()> {
        // Microseconds in the kernel's default period of 100 ms.
        let quota = percent.map(|percent| (u32::from(percent) * 1000).to_string());
        let Some(group) = &self.cpu else { return self.write("cpu.max", quota.as_deref().unwrap_or("max")) };
        fs::create_dir_all(group)?;
        fs::write(group.join("cpu.cfs_quota_us"), quota.as_deref().unwrap_or("-1"))
            .context("cannot set a quota")?;
        let root = hierarchies().and_then(|found| found.cpu).context("no controller of processor time")?;
        move_threads(&self.unified, if quota.is_some() { group } else { &root });
        Ok(())
    }

    /// Removes the group and those inside it as far as they are empty.
    pub(crate) fn remove(&self) {
        for path in self.paths().chain(&self.cpu) {
            remove_tree(path);
        }
    }

    /// The groups directly inside this one.
    pub(crate) fn children(&self) -> Vec<String> {
        let mut names: Vec<String> = self.paths().flat_map(|path| folders(path)).collect();
        names.sort();
        names.dedup();
        names
    }

    fn events(&self) -> String {
        fs::read_to_string(self.unified.join("cgroup.events")).unwrap_or_default()
    }

    fn write(&self, file: &str, value: &str) -> Result<()> {
        let path = self.unified.join(file);
        fs::write(&path, value).with_context(|| format!("cannot write {}", path.display()))
    }
}

fn folders(path: &Path) -> Vec<String> {
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect()
}

/// Puts the threads of a group of version 2, and of those inside it, into a group of version 1.
fn move_threads(from: &Path, to: &Path) {
    for thread in fs::read_to_string(from.join("cgroup.threads")).unwrap_or_default().lines() {
        // It may have ended, or have real-time priority, to which no quota applies.
        let _ = fs::write(to.join("tasks"), thread);
    }
    for name in folders(from) {
        move_threads(&from.join(name), to);
    }
}

fn remove_tree(path: &Path) {
    for name in folders(path) {
        remove_tree(&path.join(name));
    }
    // A group with a process that is still dying stays; the next cleanup removes it.
    let _ = fs::remove_dir(path);
}

/// Limits the unit of that process to a share of one processor; `None` removes the limit.
pub fn limit_cpu_of(pid: u32, percent: Option<u8>) -> Result<()> {
    let groups = fs::read_to_string(format!("/proc/{pid}/cgroup"))?;
    let path = groups.lines().find_map(|line| line.strip_prefix("0::/")).context("no control group")?;
    Cgroup::at(Path::new(path))?.limit_cpu(percent)
}
