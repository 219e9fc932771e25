//! Reads the facts from the machine. What cannot be read is left out.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::sys::statvfs::{FsFlags, statvfs};
use sfha_config::Context;
use sfha_core::config::fencing_settings::FencingSettings;
use sfha_proto::config::FindingCode;
use sfha_proto::mesh::Backend;
use sfha_proto::status::NodeStatus;

use super::facts::{Disk, Facts, Kernel, Mesh, OwnFile, Peers, Unit};
use super::judge::{FOREIGN, SFHA};
use super::{ask, clocks, fencing, network, packets, programs, services};
use crate::io::corosync::round_trips;
use crate::io::netlink::Netlink;
use crate::io::program;
use crate::io::systemd::{COROSYNC, GUARD, Systemd, WG_DEVICE};
use crate::lifecycle::setup::is_debians;
use crate::storage::config_file::{self, ConfigFile};
use crate::storage::mesh_file::MeshFile;
use crate::storage::node_files::{Needed, node_files};
use crate::storage::paths::Paths;
use crate::storage::{corosync_conf, files, hosts_file, store};
use crate::tools::firewall;
use crate::tools::firewall::databases::Databases;

const PROGRAM_TIMEOUT: Duration = Duration::from_secs(3);

/// The first kernel release with address tags (`IFA_PROTO`).
const FIRST_WITH_ADDRESS_TAGS: (u32, u32) = (5, 18);

const NETWORKD: &str = "systemd-networkd.service";

pub async fn gather(paths: &Paths) -> Facts {
    let daemon = ask::daemon(&paths.socket()).await;
    let backend = daemon.as_ref().and_then(|daemon| daemon.mesh.as_ref()).map(|mesh| mesh.backend);
    let mesh = mesh(paths);
    let units = units().await;
    let settings = fencing::settings(paths);
    let networkd = units.as_ref().ok().and_then(|units| networkd(units));
    let node = store::Node::load(paths).ok().flatten();
    let is_witness = node.as_ref().is_some_and(|node| node.state.is_witness(node.me));
    let mut facts = Facts {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        root: nix::unistd::geteuid().is_root(),
        node: ConfigFile::load(paths).ok().flatten().map(|file| file.node.name),
        configured: crate::storage::store::has_cluster(paths),
        corosync: corosync().await,
        kernel: kernel(backend),
        files: own_files(paths, settings.as_ref()),
        config_errors: config_errors(paths),
        open_config: open_config(paths),
        foreign_corosync_conf: foreign_corosync_conf(paths),
        disks: [paths.lib(), paths.etc(), Path::new("/var/log")].into_iter().filter_map(disk).collect(),
        units,
        open_programs: programs::gather(paths),
        services: if is_witness { Vec::new() } else { services::gather(paths).await },
        networkd,
        daemon,
        socket: paths.socket(),
        ports: network::ports(),
        firewall: firewall::rules().await,
        outdated_hosts: outdated_hosts(paths),
        mesh,
        addresses: addresses().await,
        clock_synchronised: clock_synchronised(),
        fencing: None,
        peers: Peers::default(),
    };
    facts.fencing = fencing::gather(settings, facts.node.as_deref(), facts.daemon.as_ref()).await;
    facts.peers.databases = Databases::read(paths).await.unwrap_or_default();
    if let Some(status) = facts.daemon.as_ref().and_then(|daemon| daemon.status.as_ref()) {
        facts.peers.reached = packets::gather(status, &facts.peers.databases).await;
        if let Some(node) = &node {
            facts.peers.clock_offsets = clocks::offsets(node).await;
        }
    }
    gather_peers(&mut facts);
    facts.peers.lan_rtts = lan_rtts(&facts).await;
    facts
}

/// Without a mesh only Corosync measures the round trips. It answers only root.
async fn lan_rtts(facts: &Facts) -> Vec<(String, f64)> {
    let status = facts.daemon.as_ref().and_then(|daemon| daemon.status.as_ref());
    let Some(status) = status.filter(|_| facts.configured && facts.mesh.is_none()) else { return Vec::new() };
    let measured = round_trips().await.unwrap_or_default();
    let others = status.nodes.iter().filter(|node| facts.node.as_deref() != Some(node.name.as_str()));
    let rtt = |node: &NodeStatus| Some((node.name.clone(), measured.get(&node.id)?.as_secs_f64() * 1000.0));
    others.filter_map(rtt).collect()
}

/// Adds the facts that need a running mesh.
fn gather_peers(facts: &mut Facts) {
    let Some(mesh) = facts.daemon.as_ref().and_then(|daemon| daemon.mesh.clone()) else { return };
    if let Some(own) = &mut facts.mesh {
        own.mtu = mesh.mtu;
    }
    for peer in mesh.peers.iter().filter(|peer| peer.member) {
        let endpoint = peer.endpoint.as_ref().and_then(|endpoint| endpoint.parse().ok());
        // Relayed packets take another path.
        if let Some(mtu) = endpoint.filter(|_| peer.path == "direct").and_then(network::path_mtu) {
            facts.peers.path_mtus.push((peer.name.clone(), mtu));
        }
    }
}

fn kernel(backend: Option<Backend>) -> Kernel {
    let release = nix::sys::utsname::uname()
        .map(|name| name.release().to_string_lossy().into_owned())
        .unwrap_or_default();
    Kernel {
        address_tags: major_minor(&release) >= FIRST_WITH_ADDRESS_TAGS,
        wireguard: match backend {
            Some(backend) => backend == Backend::Kernel,
            None => kernel_has_wireguard(&release),
        },
        tun: Path::new("/dev/net/tun").exists(),
        release,
    }
}

fn major_minor(release: &str) -> (u32, u32) {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse().unwrap_or(0));
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0))
}

/// Parses `Corosync Cluster Engine, version '3.1.7'`.
async fn corosync() -> Option<String> {
    let text = program::output(&["/usr/sbin/corosync", "-v"], PROGRAM_TIMEOUT).await.ok()?;
    let version = text.split('\'').nth(1).unwrap_or_default();
    Some(version.to_owned())
}

fn kernel_has_wireguard(release: &str) -> bool {
    let modules = PathBuf::from("/lib/modules").join(release);
    let built_in = fs::read_to_string(modules.join("modules.builtin")).unwrap_or_default();
    Path::new("/sys/module/wireguard").exists()
        || modules.join("kernel/drivers/net/wireguard").exists()
        || built_in.contains("/wireguard.ko")
}

fn own_files(paths: &Paths, fencing: Option<&FencingSettings>) -> Vec<OwnFile> {
    let mesh = paths.mesh().exists();
    let file = |path: PathBuf, secret: bool, needed: bool| OwnFile {
        found: fs::metadata(&path).ok().map(|meta| (meta.mode(), meta.uid())),
        path,
        secret,
        needed,
    };
    let mut all = vec![file(paths.lib().to_owned(), true, false)];
    all.extend(node_files(paths).into_iter().map(|known| {
        let needed = known.needed == Needed::Always || mesh && known.needed == Needed::InMesh;
        // Operators choose the mode of config.yml: `open_config` checks it.
        let secret = known.mode & 0o077 == 0 && known.path != paths.config();
        file(known.path, secret, needed)
    }));
    // A missing file is reported by the test of its fencing level.
    let named = fencing.map(FencingSettings::files).unwrap_or_default();
    all.extend(named.into_iter().map(|(path, mode)| file(path, mode == 0o600, false)));
    all
}

fn config_errors(paths: &Paths) -> Option<(PathBuf, usize)> {
    let (_, checked) = config_file::read(paths, &Context::default()).ok()??;
    Some((paths.config(), checked.errors().count()))
}

/// `config.yml` with its mode, if other users can read a secret in it.
fn open_config(paths: &Paths) -> Option<(PathBuf, u32)> {
    let (_, checked) = config_file::read(paths, &Context::default()).ok()??;
    checked.warnings().find(|finding| finding.code == FindingCode::SecretInFile)?;
    Some((paths.config(), files::mode(&paths.config())?))
}

fn foreign_corosync_conf(paths: &Paths) -> Option<PathBuf> {
    let path = paths.corosync_conf();
    let text = files::read_text(&path).ok()??;
    (!corosync_conf::is_ours(&text) && !is_debians(&text)).then_some(path)
}

fn mesh(paths: &Paths) -> Option<Mesh> {
    let file = MeshFile::load(paths).ok()??;
    Some(Mesh {
        ip: file.address.addr(),
        network: file.address.trunc(),
        port: file.port,
        mtu: file.mtu,
        endpoint: file.endpoint,
        is_isolated: ConfigFile::load(paths).ok().flatten().and_then(|config| config.isolated),
    })
}

fn outdated_hosts(paths: &Paths) -> Option<PathBuf> {
    let state = store::load_state(paths).ok()??;
    (!hosts_file::has(paths, &state.hosts_block())).then(|| paths.hosts())
}

/// The file system of a folder, or of its nearest existing parent.
fn disk(folder: &Path) -> Option<Disk> {
    let existing = folder.ancestors().find(|folder| folder.exists())?;
    let found = statvfs(existing).ok()?;
    let bytes = found.blocks_available().saturating_mul(found.fragment_size());
    Some(Disk {
        path: folder.to_owned(),
        free_mib: bytes / (1024 * 1024),
        read_only: found.flags().contains(FsFlags::ST_RDONLY),
    })
}

async fn units() -> Result<Vec<Unit>, String> {
    let systemd = Systemd::default();
    let mut units = Vec::new();
    for name in [SFHA, COROSYNC, WG_DEVICE, GUARD, NETWORKD].iter().chain(FOREIGN) {
        let unit = systemd.unit(name).await.map_err(|error| error.to_string())?;
        let at_boot = systemd.file_state(name).await.unwrap_or_default();
        units.push(Unit { name: (*name).to_owned(), active: unit.active, at_boot });
    }
    Ok(units)
}

/// If networkd runs: the file that makes it keep foreign addresses (`KeepConfiguration=` in systemd.network(5)).
fn networkd(units: &[Unit]) -> Option<Option<PathBuf>> {
    units.iter().find(|unit| unit.name == NETWORKD && unit.active == "active")?;
    let folders = ["/etc/systemd/network", "/run/systemd/network", "/usr/lib/systemd/network"];
    let below = |folder: &Path| -> Vec<PathBuf> {
        fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
    };
    let mut all: Vec<PathBuf> = folders.iter().flat_map(|folder| below(Path::new(folder))).collect();
    let dropins: Vec<PathBuf> = all
        .iter()
        .filter(|path| path.extension().is_some_and(|e| e == "d"))
        .flat_map(|path| below(path))
        .collect();
    all.extend(dropins);
    let keeps = |path: &PathBuf| {
        let text = fs::read_to_string(path).unwrap_or_default();
        text.lines()
            .filter_map(|line| line.trim().strip_prefix("KeepConfiguration="))
            .any(|value| matches!(value.trim(), "yes" | "true" | "1" | "static"))
    };
    Some(all.into_iter().find(keeps))
}

async fn addresses() -> Vec<std::net::IpAddr> {
    let Ok(netlink) = Netlink::open_quiet() else { return Vec::new() };
    let all = netlink.local_addresses().await.unwrap_or_default();
    all.into_iter().filter(|entry| !entry.ours).map(|entry| entry.address.addr()).collect()
}

/// Reads `STA_UNSYNC` of adjtimex(2).
fn clock_synchronised() -> Option<bool> {
    // SAFETY: all zeroes is a valid `timex`, whose `modes` of 0 means that nothing is set.
    let mut clock: libc::timex = unsafe { std::mem::zeroed() };
    // SAFETY: the pointer is valid and has the right type.
    let state = unsafe { libc::adjtimex(&raw mut clock) };
    (state >= 0).then_some(clock.status & libc::STA_UNSYNC == 0)
}
