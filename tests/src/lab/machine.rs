//! A node that is an emulated machine, with its own kernel, disk, boot and shutdown.
//!
//! ```text
//!   test ── ssh ── serial port ──▶ sshd in the machine      no command needs its network
//!   br0 ── tap ──────────────────▶ eth0, by DHCP from the lab's client
//! ```
//!
//! Emulation is too slow for sfha's timeouts, so the clocks of all machines run [slower](slowness) than this one's. The
//! machines believe that they are fast, and the lab's waits are stretched to match.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::thread::JoinHandle;
use std::time::Duration;
use std::{env, thread};

use anyhow::{Context as _, Result, ensure};

use super::address::{self, CLIENT_HOST};
use super::cgroup::Cgroup;
use super::process::run;
use super::switch::{BRIDGE, Endpoint};
use super::wait::{stretch_waits, wait_until};
use super::{Lab, Node, netns};

/// Without what slows an emulated processor down. With random addresses, QEMU would translate each program at each start.
/// Docker loads its own profile of AppArmor.
const KERNEL_ARGUMENTS: &str = "root=/dev/vda rw console=ttyS0 net.ifnames=0 panic=-1 loglevel=4 mitigations=off \
                                norandmaps init_on_alloc=0 no_timer_check tsc=reliable systemd.mask=apparmor.service";

/// `qemu64` is the plainest processor: with newer ones, memory is copied by instructions that QEMU emulates byte by byte.
/// A reboot and the watchdog both end QEMU, so that the lab sees them.
const HARDWARE: &str = "-accel tcg -cpu qemu64,+rdrand -m 1536 -nodefaults -no-user-config -no-reboot -display none \
                        -device i6300esb -device virtio-rng-pci -device virtio-serial-pci \
                        -device virtserialport,chardev=agent,name=lab";

const BOOT_TIMEOUT: Duration = Duration::from_secs(120);

/// How many seconds of this machine make one second of an emulated one. `SFHA_SLOWNESS` sets it.
pub fn slowness() -> u32 {
    env::var("SFHA_SLOWNESS").ok().and_then(|it| it.parse().ok()).unwrap_or(6)
}

/// The files of a machine, in the folder of its node.
#[derive(Debug)]
pub(super) struct Machine {
    dir: PathBuf,
}

impl Machine {
    /// `None` for a container.
    pub(super) fn of(dir: &Path) -> Option<Self> {
        dir.join("disk.qcow2").exists().then(|| Self { dir: dir.to_owned() })
    }

    fn path(&self, name: &str) -> String {
        self.dir.join(name).display().to_string()
    }

    /// Where this machine reaches the socket of the node's daemon.
    pub(super) fn daemon_socket(&self) -> String {
        self.path("sfhad.sock")
    }

    fn ssh(&self, group: &Cgroup) -> Command {
        let mut ssh = group.command("ssh");
        ssh.args(["-F", "none", "-o", "LogLevel=ERROR", "-S", &self.path("control"), "-o", "BatchMode=yes"]);
        ssh
    }

    /// The command line that runs `command` in the machine, over the connection that its boot has opened.
    pub(super) fn entering(&self, group: &Cgroup, command: &[&str]) -> Command {
        let mut ssh = self.ssh(group);
        let words = Vec::from_iter(command.iter().map(|it| quoted(it)));
        ssh.args(["-o", "ProxyCommand=false", "machine", &format!("exec {}", words.join(" "))]);
        ssh
    }

    /// Gives QEMU's monitor an order, and returns all that it says up to its next prompt.
    pub(super) fn order(&self, order: &str) -> Result<String> {
        let mut monitor = UnixStream::connect(self.path("monitor"))?;
        writeln!(monitor, "{order}")?;
        let (mut said, mut buffer) = (String::new(), [0; 4096]);
        while said.matches("(qemu)").count() < 2 {
            let length = monitor.read(&mut buffer)?;
            ensure!(length > 0, "QEMU has ended before it has answered `{order}`");
            said += &String::from_utf8_lossy(&buffer[..length]);
        }
        Ok(said)
    }

    /// Switches the machine on, and returns once systemd has started everything.
    pub(super) fn boot(&self, node: &Node, group: &Cgroup) -> Result<()> {
        for socket in ["control", "sfhad.sock"] {
            // There is none before the first boot.
            let _ = fs::remove_file(self.path(socket));
        }
        spawn(&mut self.emulator(node, group)?)?;
        // Linux drops what arrives at a port that no program has opened yet.
        wait_until("its port", BOOT_TIMEOUT, || {
            self.order("info qtree").is_ok_and(|it| it.contains("guest on"))
        })?;
        let mut ssh = self.ssh(group);
        ssh.args([
            "-o",
            "KexAlgorithms=curve25519-sha256",
            "-M",
            "-N",
            "-L",
            &format!("{}:{}", self.daemon_socket(), sfha_proto::SOCKET_PATH),
        ]);
        ssh.args(["-o", &format!("ProxyCommand=socat - UNIX-CONNECT:{}", self.path("agent"))]);
        ssh.stderr(File::create(self.path("ssh.log"))?);
        let ssh = spawn(ssh.args([
            "-o",
            "StrictHostKeyChecking=no",
            "-o",
            "UserKnownHostsFile=/dev/null",
            "root@machine",
        ]))?;
        wait_until("its shell", BOOT_TIMEOUT, || self.dir.join("control").exists() || ssh.is_finished())?;
        ensure!(!ssh.is_finished(), "ssh has ended: {}", fs::read_to_string(self.path("ssh.log"))?);
        group.child("exec").create()?;
        // It fails if a unit has failed, which is for the test to judge.
        node.exec_within(BOOT_TIMEOUT, &["systemctl", "is-system-running", "--wait"])?;
        ensure!(node.is_running(), "QEMU has ended");
        Ok(())
    }

    fn emulator(&self, node: &Node, group: &Cgroup) -> Result<Command> {
        let system = self.dir.join("system").read_link()?;
        // All machines of a lab have one time of day, whenever they were switched on.
        let age = fs::metadata(node.place.owner_file())?.modified()?.elapsed()?.as_secs_f64();
        let rate = 1.0 / f64::from(slowness());
        let mut qemu = group.command("nsenter");
        qemu.arg(format!("--net={}", netns::path(&node.place.part("switch")).display()));
        qemu.args(["env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1"]);
        qemu.arg(format!("FAKETIME=-{:.2} x{rate}", age * (1.0 - rate))).arg("qemu-system-x86_64");
        qemu.args(["-chardev", &format!("socket,id=agent,path={},server=on,wait=off", self.path("agent"))]);
        qemu.args(HARDWARE.split_whitespace());
        qemu.args(["-monitor", &format!("unix:{},server=on,wait=off", self.path("monitor"))]);
        qemu.args(["-serial", &format!("file:{}", self.path("console.log"))]);
        // A power cut loses the machine's own cache, and nothing that has reached its disk.
        let disk = format!("file={},if=virtio,cache=unsafe,discard=unmap", self.path("disk.qcow2"));
        let port = Endpoint::Node(node.index()).port();
        let card =
            format!("virtio-net-pci,netdev=cable,mac={}", address::mac_text(address::mac(node.host())));
        qemu.args([
            "-drive",
            &disk,
            "-netdev",
            &format!("tap,id=cable,ifname={port},script=no,downscript=no"),
        ]);
        qemu.args(["-device", &card]).arg("-kernel").arg(system.join("vmlinuz"));
        qemu.arg("-initrd").arg(system.join("initrd.img"));
        qemu.args(["-append", &format!("{KERNEL_ARGUMENTS} systemd.hostname={}", node.name())]);
        qemu.stderr(File::create(self.path("qemu.log"))?);
        Ok(qemu)
    }
}

/// Starts a program that ends with its control group.
fn spawn(command: &mut Command) -> Result<JoinHandle<io::Result<ExitStatus>>> {
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).spawn()?;
    Ok(thread::spawn(move || child.wait()))
}

/// Quotes an argument for a shell.
pub(crate) fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', "'\\''"))
}

impl Lab {
    /// Gives each node a disk over its [system](super::machine_system) and a port, and starts the server for DHCP.
    pub(super) fn build_machines(&self, systems: &[PathBuf]) -> Result<()> {
        stretch_waits(slowness());
        let (leases, settings) = (self.place.dir().join("leases"), self.place.dir().join("udhcpd.conf"));
        let mut dhcp = format!(
            "interface eth0\nstart {0}\nend {0}\nlease_file {1}\noption subnet 255.255.255.0\noption router {2}\n\
             option lease 300\n",
            address::ipv4(99),
            leases.display(),
            address::ipv4(CLIENT_HOST),
        );
        for (node, system) in self.nodes.iter().zip(systems) {
            fs::create_dir_all(node.dir())?;
            std::os::unix::fs::symlink(system, node.dir().join("system"))?;
            let [base, disk] = [system.with_extension("img"), node.dir().join("disk.qcow2")];
            let [base, disk] = [base, disk].map(|it| it.display().to_string());
            run("qemu-img", &["create", "-q", "-f", "qcow2", "-F", "raw", "-b", &base, &disk])?;
            let port = Endpoint::Node(node.index()).port();
            let cable = format!("tuntap add {port} mode tap\nlink set {port} master {BRIDGE} up");
            netns::ip(&self.place.part("switch"), &cable)?;
            dhcp += &format!("static_lease {} {}\n", address::mac_text(address::mac(node.host())), node.ip());
        }
        fs::write(&leases, "")?;
        fs::write(&settings, dhcp)?;
        self.client.exec_ok(&["busybox", "udhcpd", &settings.to_string_lossy()]).context("no DHCP").map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quoted_word_is_one_word_for_a_shell() {
        let word = "it's $HOME; \"x\"";
        assert_eq!(run("sh", &["-c", &format!("printf %s {}", quoted(word))]).unwrap(), word);
    }
}
