//! Shared by `init` and `join`: the checks before any change, and the undo.

use std::net::UdpSocket;
use std::path::{Path, PathBuf};

use ipnet::IpNet;
use sfha_core::refusal::invalid;
use sfha_core::state::command::check_name;
use sfha_core::state::mesh::MTU;
use sfha_proto::{ErrorCode, Failure};
use tracing::warn;

use crate::error::{describe, internal};
use crate::io::netlink::Netlink;
use crate::io::systemd::{COROSYNC, Systemd};
use crate::mesh::take_down;
use crate::storage::node_files::{node_files, put_back, replaced};
use crate::storage::paths::{INTERFACE, Paths};
use crate::storage::{backup, config_file, corosync_conf, files, store};

/// Corosync's path on Debian.
const COROSYNC_PROGRAM: &str = "/usr/sbin/corosync";

/// The settings of Debian's `corosync.conf`, without spaces.
const DEBIANS_SETTINGS: &str = "totem{\nversion:2\ncluster_name:debian\ncrypto_cipher:none\ncrypto_hash:none\n}\n\
                                quorum{\nprovider:corosync_votequorum\n}\n\
                                nodelist{\nnode{\nname:node1\nnodeid:1\nring0_addr:127.0.0.1\n}\n}\n";

/// Where Proxmox VE mounts the configuration of its own cluster, `corosync.conf` included.
const PROXMOX_FOLDER: &str = "etc/pve";

/// A wider route leads to no network of its own: VPN clients cover the default route with `0.0.0.0/1` and `128.0.0.0/1`.
const MIN_NETWORK_PREFIX: u8 = 8;

/// The name of this node: as given, else the host's, without its domain.
///
/// # Errors
/// `invalid-parameter`.
pub fn node_name(given: Option<&str>) -> Result<String, Failure> {
    let name = match given {
        Some(name) => name.to_owned(),
        None => store::host_name().split('.').next().unwrap_or_default().to_owned(),
    };
    check_name("name", &name)?;
    Ok(name)
}

/// Checks that Corosync is installed and has no configuration of another program.
///
/// # Errors
/// `proxmox-host`, `corosync-missing`, `foreign-corosync-conf`.
pub fn check_corosync(paths: &Paths, force: bool) -> Result<(), Failure> {
    check_proxmox(paths)?;
    if !Path::new(COROSYNC_PROGRAM).exists() {
        return Err(Failure::new(ErrorCode::CorosyncMissing).with("program", COROSYNC_PROGRAM));
    }
    let path = paths.corosync_conf();
    match files::read_text(&path)? {
        Some(text) if !force && !corosync_conf::is_ours(&text) && !is_debians(&text) => {
            Err(Failure::new(ErrorCode::ForeignCorosyncConf).with("path", path.display().to_string()))
        }
        _ => Ok(()),
    }
}

/// Checks a `config.yml` that the operator has prepared. With `force`, one that does not fit is set aside later.
///
/// # Errors
/// `file-invalid`.
pub fn check_prepared(paths: &Paths, cluster: &str, node: &str, force: bool) -> Result<(), Failure> {
    if force { Ok(()) } else { config_file::check_names(paths, cluster, node) }
}

/// Proxmox VE needs the host's Corosync for its own cluster.
fn check_proxmox(paths: &Paths) -> Result<(), Failure> {
    let folder = paths.root().join(PROXMOX_FOLDER);
    if folder.exists() {
        return Err(Failure::new(ErrorCode::ProxmoxHost).with("path", folder.display().to_string()));
    }
    Ok(())
}

/// Whether this is `corosync.conf` as Debian installs it: one node at 127.0.0.1. Comments and the settings for logging
/// do not count.
pub fn is_debians(text: &str) -> bool {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let (mut depth, mut in_logging, mut settings) = (0, false, String::new());
    for line in lines {
        if line.ends_with('{') {
            in_logging |= depth == 0 && line.starts_with("logging");
            depth += 1;
        }
        if !in_logging {
            settings.extend(line.split_whitespace().chain(["\n"]));
        }
        if line == "}" {
            depth -= 1;
            in_logging &= depth > 0;
        }
    }
    settings == DEBIANS_SETTINGS
}

/// Checks that interface, network and port of the mesh are free.
///
/// # Errors
/// `foreign-interface`, `network-overlap`, `port-busy`.
pub async fn check_mesh(netlink: &Netlink, network: IpNet, port: u16) -> Result<(), Failure> {
    if netlink.link_info(INTERFACE).await.map_err(|error| internal("link", &error))?.is_some() {
        return Err(Failure::new(ErrorCode::ForeignInterface).with("interface", INTERFACE));
    }
    let routes = netlink.routes().await.map_err(|error| internal("routes", &error))?;
    let overlap = routes.into_iter().find(|route| {
        let net = route.destination;
        net.prefix_len() >= MIN_NETWORK_PREFIX
            && (net.contains(&network.network()) || network.contains(&net.network()))
    });
    if let Some(route) = overlap {
        return Err(Failure::new(ErrorCode::NetworkOverlap)
            .with("network", network.trunc().to_string())
            .with("with", route.destination.to_string())
            .with("interface", route.interface));
    }
    check_port(port)
}

fn check_port(port: u16) -> Result<(), Failure> {
    for address in ["0.0.0.0", "::"] {
        if let Err(error) = UdpSocket::bind((address, port))
            && error.kind() == std::io::ErrorKind::AddrInUse
        {
            return Err(Failure::new(ErrorCode::PortBusy).with("port", port));
        }
    }
    Ok(())
}

/// Checks port and MTU.
///
/// # Errors
/// `invalid-parameter`.
pub fn check_numbers(port: u16, mtu: Option<u32>) -> Result<(), Failure> {
    if port == 0 {
        return Err(invalid("port", "0", "port"));
    }
    match mtu {
        Some(mtu) if !MTU.contains(&mtu) => Err(invalid("mtu", &mtu.to_string(), "mtu")),
        _ => Ok(()),
    }
}

/// The files that `init` and `join` write, directly or through the daemon's tasks. `config.yml` comes first.
pub fn written_files(paths: &Paths) -> Vec<PathBuf> {
    let written = node_files(paths).into_iter().filter(|file| file.set_up).map(|file| file.path);
    written.chain(backup::copies(paths).map(|(_, copy)| copy)).collect()
}

/// The changes of an `init` or `join` in progress, to be reverted if it fails.
pub struct Undo {
    paths: Paths,
    created: Vec<PathBuf>,
    replaced: Vec<PathBuf>,
    corosync_started: bool,
    interface_made: bool,
}

impl Undo {
    /// Without any change yet.
    pub fn new(paths: &Paths) -> Self {
        Self {
            paths: paths.clone(),
            created: Vec::new(),
            replaced: Vec::new(),
            corosync_started: false,
            interface_made: false,
        }
    }

    /// Records files that are about to be written. An existing one is copied to [`replaced`].
    ///
    /// # Errors
    /// `file-write`.
    pub fn will_write(&mut self, files: &[PathBuf]) -> Result<(), Failure> {
        for path in files {
            if path.exists() {
                let copy = replaced(path);
                std::fs::copy(path, &copy)
                    .and_then(|_| files::sync(&copy))
                    .and_then(|()| files::sync_parent(&copy))
                    .map_err(|error| files::write_failed(&copy, &error))?;
                self.replaced.push(path.clone());
            } else {
                self.created.push(path.clone());
            }
        }
        Ok(())
    }

    /// Records files that an earlier process wrote after [`Undo::will_write`].
    pub fn wrote(&mut self, files: &[PathBuf]) {
        for path in files {
            if replaced(path).exists() {
                self.replaced.push(path.clone());
            } else if self.is_ours(path) {
                self.created.push(path.clone());
            }
        }
    }

    /// Corosync's files may belong to another cluster. sfha writes `authkey` after `cluster.key`, and `config.yml`
    /// last of all.
    fn is_ours(&self, path: &Path) -> bool {
        if *path == self.paths.config() {
            return false;
        }
        if *path == self.paths.corosync_conf() {
            return files::read_text(path)
                .is_ok_and(|text| text.is_some_and(|text| corosync_conf::is_ours(&text)));
        }
        *path != self.paths.corosync_authkey() || self.paths.cluster_key().exists()
    }

    /// Records that the mesh interface is about to be created.
    pub fn will_make_interface(&mut self) {
        self.interface_made = true;
    }

    /// Records that Corosync is about to be started.
    pub fn will_start_corosync(&mut self) {
        self.corosync_started = true;
    }

    /// Reverts all changes. Failures are logged, and the rest is still reverted.
    pub async fn roll_back(self, netlink: &Netlink, systemd: &Systemd) {
        warn!("reverting the setup");
        if self.corosync_started
            && let Err(error) = systemd.stop(COROSYNC).await
        {
            warn!(error = describe(&error), "corosync not stopped");
        }
        if self.interface_made {
            take_down(netlink, systemd).await;
        }
        for path in self.created {
            if let Err(failure) = files::remove(&path) {
                warn!(%failure, "file not removed");
            }
        }
        for path in self.replaced {
            if let Err(failure) = put_back(&path) {
                warn!(%failure, "file not restored");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As in Debian's corosync 3.1.7, with some of its comments.
    const DEBIANS: &str = "# Please read the corosync.conf.5 manual page\ntotem {\n\tversion: 2\n\n\t# Corosync itself \
        works without a cluster name.\n\tcluster_name: debian\n\tcrypto_cipher: none\n\tcrypto_hash: none\n}\n\n\
        logging {\n\tto_syslog: yes\n\tlogger_subsys {\n\t\tsubsys: QUORUM\n\t\tdebug: off\n\t}\n}\n\nquorum {\n\t\
        provider: corosync_votequorum\n}\n\nnodelist {\n\tnode {\n\t\tname: node1\n\t\tnodeid: 1\n\t\t\
        ring0_addr: 127.0.0.1\n\t}\n}\n";

    #[test]
    fn debians_corosync_conf_may_be_replaced_unless_it_was_edited() {
        assert!(is_debians(DEBIANS));
        assert!(is_debians(&DEBIANS.replace("to_syslog: yes", "to_syslog: no")));
        let edited = [
            DEBIANS.replace("127.0.0.1", "192.0.2.1"),
            DEBIANS.replace("cluster_name: debian", "cluster_name: prod"),
            // A cluster by multicast, which has no list of nodes.
            DEBIANS[..DEBIANS.find("nodelist").unwrap()].to_owned(),
            DEBIANS.replace("crypto_hash: none", "crypto_hash: none\n\ttransport: udp"),
            String::new(),
        ];
        for text in edited {
            assert!(!is_debians(&text), "{text}");
        }
    }

    #[test]
    fn the_corosync_conf_of_a_proxmox_host_is_never_replaced() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        assert!(check_proxmox(&paths).is_ok());
        std::fs::create_dir_all(root.path().join("etc/pve")).unwrap();
        for force in [false, true] {
            assert_eq!(check_corosync(&paths, force).unwrap_err().code, ErrorCode::ProxmoxHost);
        }
    }

    #[test]
    #[ignore = "needs root"]
    fn only_the_route_to_a_network_overlaps_the_mesh() {
        sfha_netns::in_namespace(async || {
            sfha_netns::veth("v0", "v1");
            let (netlink, mesh) = (Netlink::open_quiet().unwrap(), "10.100.0.0/24".parse().unwrap());
            sfha_netns::ip("route add 0.0.0.0/1 dev v0");
            assert_eq!(check_mesh(&netlink, mesh, 51820).await, Ok(()));
            sfha_netns::ip("route add 10.0.0.0/8 dev v0");
            assert_eq!(check_mesh(&netlink, mesh, 51820).await.unwrap_err().code, ErrorCode::NetworkOverlap);
        });
    }

    #[test]
    fn a_busy_port_is_detected() {
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        let port = socket.local_addr().unwrap().port();
        assert_eq!(check_port(port).unwrap_err().code, ErrorCode::PortBusy);
        drop(socket);
        assert!(check_port(port).is_ok());
    }

    #[test]
    fn written_files_are_removed_and_replaced_ones_restored() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        files::write_atomic(&paths.corosync_conf(), b"theirs", 0o644).unwrap();
        let mut undo = Undo::new(&paths);
        undo.will_write(&[paths.corosync_conf(), paths.config()]).unwrap();
        files::write_atomic(&paths.corosync_conf(), b"ours", 0o644).unwrap();
        files::write_atomic(&paths.config(), b"ours", 0o644).unwrap();
        assert_eq!(
            std::fs::read(root.path().join("etc/corosync/corosync.conf.before-sfha")).unwrap(),
            b"theirs"
        );
        for path in &undo.created {
            files::remove(path).unwrap();
        }
        for path in &undo.replaced {
            assert!(put_back(path).unwrap());
        }
        assert_eq!(std::fs::read(paths.corosync_conf()).unwrap(), b"theirs");
        assert!(!paths.config().exists());
    }
}
