//! The paths of all files. Tests have them below a folder of their own.

use std::path::{Path, PathBuf};

pub use sfha_core::state::mesh_vips::INTERFACE;

/// TCP port of the mesh API, which listens on the mesh address only.
pub const MESH_API_PORT: u16 = 7777;

/// Defines a method for each path: its name, its folder, and the rest.
macro_rules! paths {
    ($($(#[$doc:meta])* $name:ident: $folder:ident / $rest:literal,)*) => {
        $($(#[$doc])* pub fn $name(&self) -> PathBuf { self.$folder.join($rest) })*
    };
}

/// The folders and files of a node. [`node_files`](super::node_files) lists their properties.
#[derive(Debug, Clone)]
pub struct Paths {
    root: PathBuf,
    etc: PathBuf,
    lib: PathBuf,
    run: PathBuf,
    corosync: PathBuf,
}

impl Paths {
    /// The paths of an installed sfha.
    pub fn system() -> Self {
        Self::under(Path::new("/"))
    }

    /// The same paths below `root`.
    pub fn under(root: &Path) -> Self {
        Self {
            root: root.to_owned(),
            etc: root.join("etc/sfha"),
            lib: root.join("var/lib/sfha"),
            run: root.join("run/sfha"),
            corosync: root.join("etc/corosync"),
        }
    }

    /// The root of all paths.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// `/etc/sfha`
    pub fn etc(&self) -> &Path {
        &self.etc
    }

    /// `/var/lib/sfha`
    pub fn lib(&self) -> &Path {
        &self.lib
    }

    /// `/run/sfha`
    pub fn run(&self) -> &Path {
        &self.run
    }

    paths! {
        /// A node has a cluster if this exists.
        config: etc / "config.yml",
        /// This node's settings in the mesh, and its peers.
        mesh: etc / "mesh.yml",
        /// The secret that signs tokens.
        cluster_key: etc / "cluster.key",
        /// The next one, while it is being renewed.
        next_cluster_key: etc / "cluster.next.key",
        /// This node's private key.
        private_key: etc / "wireguard/private.key",
        /// The next private key, while the key is being changed.
        next_key: etc / "wireguard/next.key",
        /// This node's public key.
        public_key: etc / "wireguard/public.key",
        /// For debugging only.
        wg_conf: etc / "wireguard/wg-sfha.conf",
        /// The replicated state.
        state: lib / "state.json",
        /// Room for the state on a full disk.
        state_reserve: lib / "state.reserve",
        /// The shared settings when `config.yml` and the state were last compared.
        config_base: lib / "config-base.json",
        /// The last good version of some files.
        backup: lib / "backup",
        /// This node's key and the invite of a join in progress.
        joining: lib / "joining.key",
        /// The last working endpoints of the other nodes.
        endpoints: lib / "endpoints.json",
        /// The units that the guard covered when they last ran.
        last_leases: lib / "last-leases.json",
        /// The last positions of the primaries that have stopped cleanly.
        clean_stops: lib / "clean-stops.json",
        /// The incidents, and their messages that are not delivered yet.
        alerts: lib / "alerts.json",
        /// When this node last had quorum. It is only kept while alerts have a target.
        last_sign: lib / "last-sign.json",
        /// When each service last ran well on this node.
        proofs: lib / "proofs.json",
        /// The services that have failed a drill on this node since.
        failed_drills: lib / "failed-drills.json",
        /// Where the Compose projects have the data that is not replicated.
        project_data: lib / "project-data.json",
        /// Earlier releases have written it. It is only deleted with the cluster.
        upgraded: lib / "upgraded.json",
        /// This node was restored from a backup, and its disk does not count yet.
        restored: lib / "restored",
        /// Past events.
        history: lib / "history.jsonl",
        /// Recordings of the core, if `logging.record` is set.
        recordings: lib / "record",
        /// Key and request for a certificate that the quorum device has not signed yet.
        device_request: lib / "device-request",
        /// This node is leaving its cluster.
        leaving: lib / "leaving.json",
        /// The cluster that removed this node.
        removed: lib / "removed.json",
        /// An operator has taken this node's mesh down, until the next boot.
        mesh_down: run / "mesh-down",
        /// The last sign of life is of this boot.
        signed: run / "signed",
        /// Locked by the running daemon.
        lock: run / "sfhad.lock",
        /// The socket for operators.
        socket: run / "sfhad.sock",
        /// Services that this node has started and not stopped.
        services: run / "services.json",
        /// The leases of these services, for sfha-guard.
        leases: run / "leases",
        /// Exists while this node has resources, for the quorum device.
        holder: run / "holder",
        /// The rules of sfha's table in nftables, while it has any.
        isolation: run / "isolation.nft",
        /// The lines that `/etc/hosts` should have, for sfha-hosts.service.
        hosts_block: run / "hosts",
        /// The system's table of host names.
        hosts: root / "etc/hosts",
        /// Settings of the kernel that have to apply before the daemon starts.
        sysctl: root / "etc/sysctl.d/60-sfha.conf",
        /// Corosync's working folder.
        corosync_state: run / "corosync",
        /// Corosync's configuration.
        corosync_conf: corosync / "corosync.conf",
        /// The key that encrypts Corosync's messages.
        corosync_authkey: corosync / "authkey",
        /// The certificates that corosync-qdevice(8) uses: a folder.
        device_database: corosync / "qdevice/net/nssdb",
    }
}
