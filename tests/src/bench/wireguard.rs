//! The device of the mesh by itself: how long peers take to be applied and what it costs to read them, by the code of
//! the daemon; and what `sfha-wg` carries, beside the first `wireguard-go` in `PATH`.
//!
//! Everything in one run on one machine, in alternating rounds, so that the ratios are meaningful even if the machine
//! is noisy.

mod data;
mod sandbox;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use sfha_daemon::io::wireguard::{Device, Peer, PrivateKey};

use self::sandbox::Sandbox;
use super::{Plan, Report, end, progress};
use crate::cluster::{MAX_WAIT, package, usage};
use crate::lab::{run as run_program, wait_until};

const SYSTEM: &str = "wireguard";

/// Name of every device: each has a sandbox of its own.
const INTERFACE: &str = "wg-bench";

const PORT: u16 = 51820;

/// Peers of a large mesh.
const PEERS: u16 = 200;

/// How long the peers are read, once a second.
const READ_TIME: Duration = Duration::from_secs(20);

/// Measures all of it.
pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let unpacked = tempfile::tempdir()?;
    let ours = unpack(unpacked.path())?;
    let theirs = Kind { name: "wireguard-go", program: PathBuf::from("wireguard-go") };
    // Releases before 2023, such as Debian 12's, have no offloads and are much slower.
    progress(run_program(theirs.name, &["--version"])?.lines().next().unwrap_or_default());
    peers(&ours, unpacked.path(), plan, report)?;
    data::run(&[ours, theirs], plan, report)
}

/// The package's `sfha-wg`, out of the package.
pub(super) fn unpack(folder: &Path) -> Result<Kind> {
    run_program("dpkg-deb", &["-x", &package()?.to_string_lossy(), &folder.to_string_lossy()])?;
    Ok(Kind { name: "sfha-wg", program: folder.join("usr/lib/sfha/sfha-wg") })
}

/// A userspace device's program.
#[derive(Clone)]
pub(super) struct Kind {
    name: &'static str,
    program: PathBuf,
}

/// A device that runs, until it is dropped.
pub(super) struct Running(Child);

impl Running {
    /// Starts it in the sandbox of the calling thread, and waits until it can be configured.
    pub(super) fn start(kind: &Kind, interface: &str) -> Result<Self> {
        let mut command = Command::new(&kind.program);
        command.arg(interface).stdin(Stdio::null()).stdout(Stdio::null());
        // Keeps wireguard-go in the foreground.
        command.env("WG_PROCESS_FOREGROUND", "1").env_remove("NOTIFY_SOCKET");
        // Both log only errors.
        command.env("LOG_LEVEL", "error").env("SFHA_WG_LOG", "error,gotatun=off");
        let running = Self(command.spawn().with_context(|| kind.program.display().to_string())?);
        let listens = || run_program("wg", &["show", interface]).is_ok();
        wait_until(&format!("{} to listen", kind.name), MAX_WAIT, listens)?;
        Ok(running)
    }

    fn cpu(&self) -> Result<Duration> {
        Ok(usage(self.0.id())?.cpu)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It removes its socket.
        end(&mut self.0);
    }
}

/// Applies and reads the peers of a large mesh.
fn peers(kind: &Kind, folder: &Path, plan: Plan, report: &mut Report) -> Result<()> {
    progress(&format!("{PEERS} peers, {} rounds", plan.runs));
    let sandbox = Sandbox::new()?;
    let own = PrivateKey::generate()?;
    let wanted = (0..PEERS).map(peer).collect::<Result<Vec<_>>>()?;
    let (full, empty) = (folder.join("full.conf"), folder.join("empty.conf"));
    std::fs::write(&full, conf(&own, &wanted))?;
    std::fs::write(&empty, conf(&own, &[]))?;
    let (program, runs) = (kind.clone(), plan.runs);
    let (rounds, cpu) = sandbox.run(move || {
        let process = Running::start(&program, INTERFACE)?;
        let device = block_on(async {
            let device = Device::ensure(INTERFACE, 1420, async |_, _| Err("it runs already")).await?;
            device.set_private_key(&own, PORT).await?;
            Ok(device)
        })?;
        let mut rounds = Vec::new();
        for _ in 0..runs {
            block_on(async { Ok(device.sync_peers(&[]).await.map(drop)?) })?;
            let start = Instant::now();
            block_on(async { Ok(device.sync_peers(&wanted).await.map(drop)?) })?;
            let applied = start.elapsed();
            let there = block_on(async { Ok(device.status().await?.peers.len()) })?;
            ensure!(there == wanted.len(), "{there} peers");
            set_conf(&empty)?;
            let start = Instant::now();
            set_conf(&full)?;
            rounds.push((applied, start.elapsed()));
        }
        let cpu = || Ok::<_, anyhow::Error>(process.cpu()? + usage(std::process::id())?.cpu);
        let (before, start) = (cpu()?, Instant::now());
        while start.elapsed() < READ_TIME {
            block_on(async { Ok(device.status().await.map(drop)?) })?;
            thread::sleep(Duration::from_secs(1));
        }
        Ok((rounds, (cpu()? - before).as_secs_f64() / start.elapsed().as_secs_f64()))
    })?;
    for (ours, theirs) in rounds {
        report.add_ms(SYSTEM, "apply", ours);
        report.add_ms(SYSTEM, "setconf", theirs);
        report.add(SYSTEM, "apply_ratio", ours.as_secs_f64() / theirs.as_secs_f64());
    }
    report.add(SYSTEM, "read_cpu_percent", cpu * 100.0);
    Ok(())
}

/// As the daemon does it: a runtime, and the device's requests on its threads.
pub(super) fn block_on<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(work)
}

fn set_conf(file: &Path) -> Result<()> {
    run_program("wg", &["setconf", INTERFACE, &file.to_string_lossy()]).map(drop)
}

/// With an endpoint, and without keepalive: an absent peer then causes no traffic.
fn peer(number: u16) -> Result<Peer> {
    let host = Ipv4Addr::from(u32::from(Ipv4Addr::new(10, 100, 0, 1)) + u32::from(number));
    let endpoint = Ipv4Addr::from(u32::from(Ipv4Addr::new(198, 18, 0, 1)) + u32::from(number));
    Ok(Peer {
        public_key: PrivateKey::generate()?.public(),
        endpoint: Some(SocketAddr::new(endpoint.into(), PORT)),
        allowed_ips: vec![IpAddr::from(host).into()],
        keepalive: None,
    })
}

/// The same for `wg setconf`.
fn conf(own: &PrivateKey, peers: &[Peer]) -> String {
    let mut text = format!("[Interface]\nPrivateKey = {}\nListenPort = {PORT}\n", *own.to_base64());
    for peer in peers {
        text.push_str(&format!("[Peer]\nPublicKey = {}\n", peer.public_key));
        peer.endpoint.iter().for_each(|endpoint| text.push_str(&format!("Endpoint = {endpoint}\n")));
        peer.allowed_ips.iter().for_each(|net| text.push_str(&format!("AllowedIPs = {net}\n")));
    }
    text
}
