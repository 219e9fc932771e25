//! A machine with a kernel of its own, for what this machine's kernel may not have: WireGuard above all.
//!
//! ```text
//!   this machine                            the guest: Debian's kernel under QEMU
//!   disk of a lab's node,      9p,           / = the same disk, a layer in memory over it
//!   package installed     ── read-only ──▶   one command on the console, then power off
//! ```
//!
//! Its programs are this machine's and the project's build, so that a [lab](crate::lab) can be made inside it.
//! It is emulated and slow, so it is only for what no other kernel can show. While it computes, its clock counts
//! instructions instead of real time: a slow or busy host makes a test take longer, but no timeout in the guest expires
//! because of that.
//!
//! The guest ends with the process that started it. Its files belong to a lab, and are removed with it.

mod cpio;
mod kernel;

use std::collections::VecDeque;
use std::fs::{self, Permissions};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use self::kernel::Kernel;
use crate::lab::{Lab, LabOptions, Node, quoted};

const QEMU: &str = "qemu-system-x86_64";

/// Enough for three nodes.
const MEMORY_MIB: u32 = 2048;

/// One instruction takes 2 ns on the guest's clock.
const CLOCK: &str = "shift=1";

/// The plainest processor: with newer features, memory is copied by instructions that QEMU emulates byte by byte.
const PROCESSOR: &str = "qemu64,+rdrand";

/// Quiet, powers off after a panic, and without the mitigations that slow down an emulated processor. The time stamp
/// counter counts the nanoseconds of [`CLOCK`], so it needs no calibration.
const KERNEL_ARGUMENTS: &str = "console=ttyS0 panic=-1 quiet mitigations=off nowatchdog audit=0 apparmor=0 \
                                norandmaps init_on_alloc=0 rcupdate.rcu_expedited=1 \
                                tsc=reliable tsc_early_khz=1000000 no_timer_check";

/// The folder of the files that are generated for the guest.
const FOLDER: &str = "/sfha-guest";

/// The guest's last line of output.
const EXIT_LINE_PREFIX: &str = "sfha-guest: exit status ";

/// How much of its output an error repeats.
const LAST_LINES: usize = 30;

/// A guest that is switched off.
#[derive(Debug)]
pub struct Guest {
    lab: Lab,
    kernel: Kernel,
}

impl Guest {
    /// Makes its disk, with that package installed.
    pub fn new(label: &str, package: Option<&Path>) -> Result<Self> {
        let kernel = Kernel::find(None)?;
        let mut options = LabOptions::unique(label).nodes(1).switched_off();
        if let Some(package) = package {
            options = options.package(package);
        }
        let lab = Lab::up(&options)?;
        let guest = Self { lab, kernel };
        fs::write(guest.initramfs(), guest.kernel.initramfs()?)?;
        fs::create_dir(guest.path(FOLDER))?;
        guest.script("boot", include_str!("guest/boot.sh"))?;
        guest.mask_generators()?;
        Ok(guest)
    }

    /// Makes the guest boot the kernel of another series, such as `6.12`.
    pub fn with_kernel(self, series: &str) -> Result<Self> {
        let kernel = Kernel::find(Some(series))?;
        fs::write(self.initramfs(), kernel.initramfs()?)?;
        Ok(Self { kernel, ..self })
    }

    fn disk(&self) -> &Node {
        self.lab.node(0)
    }

    /// Beside the disk, so that it is removed with it.
    fn initramfs(&self) -> PathBuf {
        self.disk().dir().join("initramfs")
    }

    /// A path of the guest as this machine sees it.
    fn path(&self, inside: &str) -> PathBuf {
        self.disk().disk().join(inside.trim_start_matches('/'))
    }

    /// Copies a program to its disk and returns the path there.
    pub fn install(&self, program: &Path) -> Result<String> {
        let inside = format!("{FOLDER}/program");
        fs::copy(program, self.path(&inside))
            .with_context(|| format!("cannot copy {}", program.display()))?;
        Ok(inside)
    }

    /// They start at every reload of the systemd in every node, find nothing, and take seconds under emulation.
    fn mask_generators(&self) -> Result<()> {
        let masks = self.path("/etc/systemd/system-generators");
        fs::create_dir_all(&masks)?;
        for entry in fs::read_dir("/usr/lib/systemd/system-generators").into_iter().flatten().flatten() {
            let mask = masks.join(entry.file_name());
            if fs::symlink_metadata(&mask).is_err() {
                symlink("/dev/null", mask)?;
            }
        }
        Ok(())
    }

    fn script(&self, name: &str, text: &str) -> Result<()> {
        let path = self.path(&format!("{FOLDER}/{name}"));
        fs::write(&path, text)?;
        fs::set_permissions(&path, Permissions::from_mode(0o755))?;
        Ok(())
    }

    /// Boots it, runs one command as root and returns its exit status. Every line on the console goes to
    /// `on_line` at once.
    pub fn run(&self, command: &[&str], limit: Duration, on_line: impl FnMut(&str)) -> Result<i32> {
        match self.watch(command, limit, on_line)? {
            (Some(status), _) => Ok(status),
            (None, last) => bail!("the guest ended early; its last output:\n{last}"),
        }
    }

    /// The same for a command in whose course the guest is reset.
    pub fn run_until_reset(
        &self,
        command: &[&str],
        limit: Duration,
        on_line: impl FnMut(&str),
    ) -> Result<()> {
        match self.watch(command, limit, on_line)? {
            (None, _) => Ok(()),
            (Some(status), last) => {
                bail!("the guest was not reset but ended with {status}; its last output:\n{last}")
            }
        }
    }

    /// The exit status, if the command has ended, and the last lines of the console.
    fn watch(
        &self,
        command: &[&str],
        limit: Duration,
        mut on_line: impl FnMut(&str),
    ) -> Result<(Option<i32>, String)> {
        let deadline = Instant::now() + limit;
        let mut machine = Machine(self.boot(command, Stdio::null(), Stdio::piped())?);
        let lines = read_lines(&mut machine.0);
        let mut last = VecDeque::new();
        let status = loop {
            match lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(line) => {
                    on_line(&line);
                    if let Some(status) = line.strip_prefix(EXIT_LINE_PREFIX) {
                        break Some(status.parse().with_context(|| line.clone())?);
                    }
                    last.push_back(line);
                    if last.len() > LAST_LINES {
                        last.pop_front();
                    }
                }
                Err(RecvTimeoutError::Disconnected) => {
                    let ended = machine.0.wait()?;
                    ensure!(ended.success(), "{QEMU} failed: {ended}");
                    break None;
                }
                Err(RecvTimeoutError::Timeout) => {
                    let limit = humantime::format_duration(limit);
                    bail!("the guest was not done after {limit}; its last output:\n{}", text(&last));
                }
            }
        };
        Ok((status, text(&last)))
    }

    /// Boots it and runs one command on this terminal.
    pub fn run_here(&self, command: &[&str]) -> Result<()> {
        let mut machine = Machine(self.boot(command, Stdio::inherit(), Stdio::inherit())?);
        machine.0.wait()?;
        Ok(())
    }

    fn boot(&self, command: &[&str], stdin: Stdio, stdout: Stdio) -> Result<Child> {
        let words: Vec<_> = command.iter().map(|word| quoted(word)).collect();
        self.script("command", &format!("#!/bin/sh\nexec {}\n", words.join(" ")))?;
        let mut qemu = Command::new(QEMU);
        // Always emulated: /dev/kvm may exist and not work, and all machines should behave like CI.
        qemu.args(["-accel", "tcg", "-icount", CLOCK, "-cpu", PROCESSOR, "-m", &MEMORY_MIB.to_string()]);
        qemu.args(["-nodefaults", "-no-user-config", "-no-reboot", "-display", "none", "-serial", "stdio"]);
        qemu.arg("-kernel").arg(self.kernel.image()).arg("-initrd").arg(self.initramfs());
        qemu.args(["-append", KERNEL_ARGUMENTS, "-virtfs"]);
        qemu.arg(format!(
            "local,path={},mount_tag=disk,security_model=passthrough,readonly=on,multidevs=remap",
            self.disk().disk().display()
        ));
        qemu.stdin(stdin).stdout(stdout);
        // SAFETY: prctl(2) is all that happens between fork and exec.
        unsafe {
            qemu.pre_exec(|| {
                nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGKILL).map_err(Into::into)
            });
        }
        qemu.spawn().with_context(|| format!("cannot start {QEMU}: apt-get install qemu-system-x86"))
    }
}

/// A running guest; dropping it kills QEMU.
struct Machine(Child);

impl Drop for Machine {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn text(lines: &VecDeque<String>) -> String {
    lines.iter().map(String::as_str).collect::<Vec<_>>().join("\n")
}

fn read_lines(child: &mut Child) -> Receiver<String> {
    let (tx, rx) = mpsc::channel();
    if let Some(stdout) = child.stdout.take() {
        thread::spawn(move || {
            let mut reader = BufReader::new(stdout);
            let mut bytes = Vec::new();
            while let Ok(1..) = reader.read_until(b'\n', &mut bytes) {
                let line = String::from_utf8_lossy(&bytes).trim_end().to_owned();
                bytes.clear();
                if tx.send(line).is_err() {
                    break;
                }
            }
        });
    }
    rx
}
