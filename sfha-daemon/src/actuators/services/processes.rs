//! The processes of services, as `/proc` and the control groups show them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use sfha_proto::status::Process;

use crate::io::cgroups::{folder, is_removed, of_process};
use crate::io::docker;
use crate::io::systemd::Part;

/// A message names no more processes than this.
const MAX_NAMED_PROCESSES: usize = 5;

/// The processes of a control group, without those of the groups below it.
pub fn of_group(folder: &Path) -> Vec<u32> {
    numbers(&folder.join("cgroup.procs"))
}

/// Whether a control group itself has no process. A group that cannot be read proves nothing, unless it has been removed.
pub fn is_empty(group: &Path) -> bool {
    match fs::read_to_string(group.join("cgroup.procs")) {
        Ok(processes) => processes.trim().is_empty(),
        Err(error) => is_removed(&error),
    }
}

/// The processes in the control group of a unit.
pub fn of_part(part: &Part) -> Vec<u32> {
    let folder = part.service_type.as_ref().and_then(|_| folder(&part.group));
    folder.map(|folder| of_group(&folder)).unwrap_or_default()
}

fn numbers(file: &Path) -> Vec<u32> {
    let text = fs::read_to_string(file).unwrap_or_default();
    text.split_whitespace().filter_map(|number| number.parse().ok()).collect()
}

/// The name of a process. Unlike its arguments, it holds no secrets.
pub fn name(pid: u32) -> Option<String> {
    let name = fs::read_to_string(format!("/proc/{pid}/comm")).ok()?;
    Some(name.trim_end().replace(char::is_control, "?"))
}

/// Whether all processes in and below a control group are exiting, or will as soon as their system call returns.
/// A group that cannot be read proves nothing, unless it has been removed.
pub fn are_killed(group: &Path) -> bool {
    let is_killed = |id: &str| fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|it| shows_kill(&it));
    let read = || -> io::Result<bool> {
        let threads = fs::read_to_string(group.join("cgroup.threads"))?;
        let below = fs::read_dir(group)?.map(|it| Ok(it?.path())).collect::<io::Result<Vec<_>>>()?;
        Ok(threads.split_whitespace().all(is_killed)
            && below.iter().filter(|it| it.is_dir()).all(|it| are_killed(it)))
    };
    read().unwrap_or_else(|error| is_removed(&error))
}

/// Whether a `stat` line shows a thread that is exiting or has SIGKILL pending.
/// The fields are numbered as in proc_pid_stat(5).
fn shows_kill(stat: &str) -> bool {
    let field = |number: usize| stat.rsplit_once(") ")?.1.split(' ').nth(number - 3)?.parse::<u64>().ok();
    field(9).is_some_and(|flags| flags & libc::PF_EXITING as u64 != 0)
        || field(31).is_some_and(|pending| pending & (1 << (libc::SIGKILL - 1)) != 0)
}

/// The first of these processes that still exist.
pub fn named(pids: impl Iterator<Item = u32>) -> Vec<Process> {
    let pids: BTreeSet<u32> = pids.collect();
    pids.into_iter()
        .filter_map(|pid| Some(Process { pid, name: name(pid)? }))
        .take(MAX_NAMED_PROCESSES)
        .collect()
}

/// Control groups other than the units' own that hold a main process, or a descendant of one of their processes.
pub fn foreign_groups(parts: &[Part]) -> BTreeSet<PathBuf> {
    let inside: BTreeSet<u32> = parts.iter().flat_map(of_part).collect();
    let mains = parts.iter().map(|part| part.main_pid).filter(|pid| *pid != 0);
    let mut queue: Vec<u32> = inside.iter().copied().chain(mains).collect();
    let (mut seen, mut groups) = (BTreeSet::new(), BTreeSet::new());
    while let Some(pid) = queue.pop() {
        if !seen.insert(pid) {
            continue;
        }
        queue.extend(numbers(Path::new(&format!("/proc/{pid}/task/{pid}/children"))));
        if !inside.contains(&pid) {
            let text = fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
            groups.extend(foreign_group(&text, parts).and_then(folder));
        }
    }
    groups
}

/// The control groups of the containers that run, if one of the units is Docker itself. With `live-restore`, they
/// outlive its stop. A Docker that does not answer is killed, and then its stop has no proof anyway.
pub async fn containers_of_engine(parts: &[Part]) -> BTreeSet<PathBuf> {
    if !parts.iter().any(|it| name(it.main_pid).is_some_and(|name| name == "dockerd")) {
        return BTreeSet::new();
    }
    let all = tokio::time::timeout(docker::QUICK_TIMEOUT, docker::running_containers()).await;
    all.into_iter().flatten().flatten().filter_map(|it| folder(&of_process(it.state.pid)?)).collect()
}

/// The group in the text of `/proc/PID/cgroup`, unless it belongs to one of the units.
fn foreign_group<'a>(text: &'a str, parts: &[Part]) -> Option<&'a str> {
    let group = text.lines().find_map(|line| line.strip_prefix("0::"))?;
    let is_own = |part: &Part| !part.group.is_empty() && Path::new(group).starts_with(&part.group);
    // A new process is in systemd's group for a moment, and a zombie may outlive its group.
    let is_passing = group.ends_with("/init.scope") || group.ends_with(" (deleted)");
    (!is_passing && !parts.iter().any(is_own)).then_some(group)
}

#[cfg(test)]
mod tests {
    use nix::sys::wait::{Id, WaitPidFlag, waitid};

    use super::*;

    #[test]
    fn a_process_only_counts_as_killed_after_its_kill() {
        let mut child = std::process::Command::new("sleep").arg("600").spawn().unwrap();
        let file = format!("/proc/{}/stat", child.id());
        let before = shows_kill(&fs::read_to_string(&file).unwrap());
        child.kill().unwrap();
        let (pid, flags) =
            (nix::unistd::Pid::from_raw(child.id() as i32), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT);
        waitid(Id::Pid(pid), flags).unwrap();
        assert_eq!([before, shows_kill(&fs::read_to_string(file).unwrap())], [false, true]);
        child.wait().unwrap();
    }

    #[test]
    fn a_group_that_cannot_be_read_does_not_count_as_killed() {
        let group = tempfile::tempdir().unwrap();
        let below = group.path().join("below");
        assert!(are_killed(&below));
        fs::write(group.path().join("cgroup.threads"), "").unwrap();
        assert!(are_killed(group.path()));
        // Reading a folder as a file fails, as reading does without a free descriptor.
        fs::create_dir_all(below.join("cgroup.threads")).unwrap();
        assert!(!are_killed(group.path()));
    }

    #[test]
    fn a_group_that_cannot_be_read_does_not_count_as_empty() {
        let group = tempfile::tempdir().unwrap();
        let (group, list) = (group.path(), group.path().join("cgroup.procs"));
        assert!(is_empty(&group.join("removed")));
        for (text, expected) in [("", true), ("17\n", false)] {
            fs::write(&list, text).unwrap();
            assert_eq!(is_empty(group), expected, "{text}");
        }
        fs::remove_file(&list).unwrap();
        fs::create_dir(&list).unwrap();
        assert!(!is_empty(group));
    }

    #[test]
    fn only_a_group_outside_of_the_units_is_foreign() {
        let parts =
            [Part { group: "/system.slice/app.service".to_owned(), ..Part::default() }, Part::default()];
        for (text, foreign) in [
            ("0::/system.slice/app.service\n", None),
            ("0::/system.slice/app.service/worker\n", None),
            ("0::/init.scope\n", None),
            ("", None),
            ("1:name=systemd:/\n0::/user.slice/session-c1.scope\n", Some("/user.slice/session-c1.scope")),
            ("0::/system.slice/app.service2\n", Some("/system.slice/app.service2")),
        ] {
            assert_eq!(foreign_group(text, &parts), foreign, "{text}");
        }
    }
}
