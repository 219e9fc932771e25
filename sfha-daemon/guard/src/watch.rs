//! One process of the guard: waits for leases that are over, and ends their services.

use std::path::Path;
use std::time::Duration;

use crate::clock;
use crate::table::{HEARTBEAT_INTERVAL, Leased, Table};

/// Time between two kills. A unit with `Restart=always` and `RestartSec=0` comes back until systemd has stopped it.
const KILL_INTERVAL: Duration = Duration::from_millis(5);

/// Has systemd stop units. Must not block.
pub trait Stopper {
    /// Has the units of these leases stopped, which stay in the list until that is done.
    fn stop(&mut self, over: &[Leased], now: Duration);
}

/// Scans the table once. Returns the time of the next scan.
pub fn scan(table: &Table, guard: usize, stopper: &mut impl Stopper, now: Duration) -> Duration {
    table.beat(guard, now);
    let over = table.over(now);
    for group in over.iter().flat_map(|leased| &leased.groups).flat_map(|it| crate::groups::matching(it)) {
        kill(&group);
    }
    stopper.stop(&over, now);
    match over.is_empty() {
        true => table.first_end().map_or(now + HEARTBEAT_INTERVAL, |end| end.min(now + HEARTBEAT_INTERVAL)),
        false => clock::now() + KILL_INTERVAL,
    }
}

/// Kills all processes of a control group and of those below it. Without the group there are none.
fn kill(group: &Path) {
    let _ = std::fs::write(group.join("cgroup.kill"), "1");
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::{Child, Command, Stdio};

    use super::*;

    /// Remembers which units it was to stop.
    #[derive(Default)]
    struct Asked(Vec<String>);

    impl Stopper for Asked {
        fn stop(&mut self, over: &[Leased], _: Duration) {
            self.0.extend(over.iter().map(|leased| leased.unit.clone()));
            self.0.dedup();
        }
    }

    /// A control group of its own, below that of this test; `None` where there is no version 2, or no right to make one.
    struct Group(std::path::PathBuf);

    impl Group {
        fn new(name: &str) -> Option<Self> {
            let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
            let root = mounts.lines().find_map(|line| {
                let mut words = line.split(' ').skip(1);
                let path = words.next()?;
                (words.next()? == "cgroup2").then(|| path.to_owned())
            })?;
            let path = Path::new(&root).join(format!("sfha-guard-{}-{name}", std::process::id()));
            std::fs::create_dir(&path).ok()?;
            let this = Self(path);
            this.0.join("cgroup.kill").exists().then_some(this)
        }

        /// Starts a process that is deaf to SIGTERM. Returns when it is in the group. If nothing kills it, it ends
        /// before the test times out.
        fn run(&self) -> Child {
            let script =
                format!("trap '' TERM; echo 0 >{}/cgroup.procs; exec sleep 60 >&-", self.0.display());
            let mut child = Command::new("sh").args(["-ec", &script]).stdout(Stdio::piped()).spawn().unwrap();
            child.stdout.take().unwrap().read_to_end(&mut Vec::new()).unwrap();
            child
        }
    }

    impl Drop for Group {
        fn drop(&mut self) {
            kill(&self.0);
            while std::fs::remove_dir(&self.0).is_err_and(|error| error.raw_os_error() == Some(libc::EBUSY)) {
                std::thread::yield_now();
            }
        }
    }

    #[test]
    fn the_next_scan_is_at_the_first_end() {
        let folder = tempfile::tempdir().unwrap();
        let table = Table::create(&folder.path().join("leases")).unwrap();
        let (start, mut asked) = (Duration::from_secs(100), Asked::default());
        assert_eq!(scan(&table, 0, &mut asked, start), start + HEARTBEAT_INTERVAL);
        let leased = Leased { unit: "a".to_owned(), groups: vec![folder.path().join("gone")] };
        table.grant(&leased, HEARTBEAT_INTERVAL / 2, start, true).unwrap();
        assert_eq!(scan(&table, 0, &mut asked, start), start + HEARTBEAT_INTERVAL / 2);
        assert!(asked.0.is_empty() && table.is_guarded(start));
        scan(&table, 0, &mut asked, start + HEARTBEAT_INTERVAL);
        assert_eq!(asked.0, ["a"]);
    }

    #[test]
    #[ignore = "needs root"]
    fn all_processes_of_a_lease_die_with_it_and_what_comes_back_too() {
        let (Some(one), Some(two)) = (Group::new("one"), Group::new("two")) else {
            panic!("needs root, and control groups of version 2 with cgroup.kill");
        };
        let folder = tempfile::tempdir().unwrap();
        let table = Table::create(&folder.path().join("leases")).unwrap();
        let mut children = [one.run(), one.run(), two.run()];
        let unit = Leased { unit: "a".to_owned(), groups: vec![one.0.clone(), two.0.clone()] };
        let (start, length, mut asked) = (Duration::from_secs(100), Duration::from_secs(2), Asked::default());
        table.grant(&unit, length, start, true).unwrap();

        scan(&table, 0, &mut asked, start + length / 2);
        assert!(asked.0.is_empty());
        assert!(children.iter_mut().all(|child| child.try_wait().unwrap().is_none()));

        scan(&table, 0, &mut asked, start + length);
        assert_eq!(asked.0, ["a"]);
        for child in &mut children {
            assert_eq!(child.wait().unwrap().signal(), Some(libc::SIGKILL));
        }

        // As a unit that systemd restarts. Either guard ends it.
        let mut restarted = one.run();
        let next = scan(&table, 1, &mut asked, start + length * 2);
        assert_eq!(restarted.wait().unwrap().signal(), Some(libc::SIGKILL));
        assert!(next <= clock::now() + KILL_INTERVAL);
    }
}
