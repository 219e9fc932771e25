//! A host is this machine in new namespaces. Its files are in memory, and its processes end with the test.

use std::fmt::Debug;
use std::io::Read as _;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const MAX_WAIT: Duration = Duration::from_secs(60);

/// The script that boots a host. Its shell stays as the first process, which collects orphans, until its
/// input is closed.
const BOOT: &str = r#"mount -t tmpfs -o mode=755 none /run; mkdir /run/sfha
    touch /run/sfhad; mount --bind "$0" /run/sfhad
    for it in etc usr; do
        mkdir /run/$it /run/$it.work
        mount -t overlay -o lowerdir=/$it,upperdir=/run/$it,workdir=/run/$it.work none /$it
    done
    for it in /srv /var/lib /var/log /dev/shm; do mount -t tmpfs -o size=2G,mode=755 none $it; done
    chmod 1777 /dev/shm; ip link set lo up; echo; cat; exit"#;

pub struct Host {
    pub address: IpAddr,
    namespaces: Child,
}

impl Host {
    /// Two hosts with a cable between them. `SFHA_DRIVERS` may name another program for each, such as an older `sfhad`.
    pub fn pair() -> [Self; 2] {
        let named = std::env::var("SFHA_DRIVERS").unwrap_or_default();
        let mut programs = named.split(',').map(|it| Some(it).filter(|it| !it.is_empty()));
        let hosts = [1, 2].map(|number| {
            Self::boot(number, programs.next().flatten().unwrap_or(env!("CARGO_BIN_EXE_sfha-test-driver")))
        });
        let [one, other] = hosts.each_ref().map(|it| it.namespaces.id());
        let cable = format!("link add eth0 netns {one} type veth peer eth0 netns {other}");
        assert!(Command::new("ip").args(cable.split(' ')).status().unwrap().success());
        for host in &hosts {
            host.sh(&format!("ip address add {}/24 dev eth0; ip link set eth0 up", host.address));
        }
        if let Ok(root) = std::env::var("SFHA_OTHER_BTRFS") {
            hosts[1].use_btrfs_of(&root);
        }
        hosts
    }

    /// Makes this host use the btrfs programs of the Debian system at `root`.
    fn use_btrfs_of(&self, root: &str) {
        let loader =
            format!("{root}/usr/lib/*-linux-gnu/ld-linux* --library-path {root}/usr/lib/*-linux-gnu");
        for program in ["/usr/bin/btrfs", "/usr/sbin/mkfs.btrfs"] {
            std::fs::write(self.path(program), format!("#!/bin/sh\nexec {loader} {root}{program} \"$@\""))
                .unwrap();
        }
    }

    fn boot(number: u8, program: &str) -> Self {
        let mut namespaces = Command::new("unshare")
            .args(["--net", "--ipc", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", BOOT, program])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        namespaces.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        Self { address: [192, 0, 2, number].into(), namespaces }
    }

    /// Returns the path at which the test can reach a file of this host.
    pub fn path(&self, path: impl AsRef<Path>) -> PathBuf {
        format!("/proc/{}/root{}", self.namespaces.id(), path.as_ref().display()).into()
    }

    pub fn shell(&self, script: &str) -> Command {
        let (mut command, pid) = (Command::new("nsenter"), self.namespaces.id());
        command.args([format!("--target={pid}"), format!("--pid=/proc/{pid}/ns/pid_for_children")]);
        command.args(["--mount", "--net", "--ipc", "sh", "-ec", script]).stdin(Stdio::null());
        command.env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
        command.envs(std::env::vars().filter(|(name, _)| name == "SFHA_MUTATION"));
        command
    }

    /// Returns the exit status, and all that the script has printed.
    pub fn attempt(&self, script: &str) -> (i32, String) {
        let ended = self.shell(script).output().unwrap();
        (
            ended.status.code().unwrap_or(-1),
            String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).trim().to_owned(),
        )
    }

    #[track_caller]
    pub fn sh(&self, script: &str) -> String {
        let (status, printed) = self.attempt(script);
        assert_eq!(status, 0, "{script}: {printed}");
        printed
    }

    /// Installs the files of a package of `assets/dev/node-packages.sh`.
    pub fn unpack(&self, package: &str) {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("node-packages").join(package);
        let script =
            r#"for it in "$0"/*.deb; do dpkg-deb --fsys-tarfile "$it" | tar -xC "$1" --exclude=./lib; done"#;
        let status =
            Command::new("sh").args(["-ec", script]).args([folder, self.path("/")]).status().unwrap();
        assert!(status.success(), "run `make setup` first");
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // `wait` closes the input of the shell, which ends the host.
        self.namespaces.wait().unwrap();
    }
}

/// Asks until the answer is the expected one.
#[track_caller]
pub fn wait_for<E: Debug, T: Debug + PartialEq<E>>(expected: E, ask: impl Fn() -> T) {
    wait_within(MAX_WAIT, expected, ask);
}

#[track_caller]
pub fn wait_within<E: Debug, T: Debug + PartialEq<E>>(limit: Duration, expected: E, ask: impl Fn() -> T) {
    let begun = Instant::now();
    loop {
        let answer = ask();
        if answer == expected {
            return;
        }
        assert!(begun.elapsed() < limit, "{answer:?} instead of {expected:?}");
        std::thread::sleep(Duration::from_millis(50));
    }
}
