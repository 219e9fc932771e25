//! The endpoints of peers: as configured, as resolved by DNS, and the last one that worked.
//!
//! Nothing here blocks. A host name that has not been resolved yet has no address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_carriers::resolver::lookup_endpoint;
use sfha_core::state::mesh::WantedPeer;
use sfha_core::state::own_endpoint::is_private;
use sfha_core::state::rotation::keys_of;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::Failure;
use tokio::sync::Notify;
use tokio::time::Instant;
use tracing::{info, warn};

use crate::io::wireguard::Peer;
use crate::lock::lock;
use crate::storage::files;
use crate::storage::paths::Paths;

/// Format version of the file.
const FORMAT: u32 = 1;

/// Minimum interval between two lookups of the same name.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(15);

/// Minimum interval between two writes of the file.
const SAVE_INTERVAL: Duration = Duration::from_secs(10);

/// `/var/lib/sfha/endpoints.json`
#[derive(Debug, Default, Serialize, Deserialize)]
struct EndpointFile {
    version: u32,
    good: BTreeMap<NodeId, SocketAddr>,
}

/// The known endpoints. Clones share them.
#[derive(Debug, Clone)]
pub struct Endpoints {
    paths: Paths,
    inner: Arc<Mutex<Inner>>,
    changed: Arc<Notify>,
    /// Held while the file is written, so that an older write cannot finish after a newer one.
    saving: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Debug, Default)]
struct Inner {
    /// The last working endpoint of each node.
    good: BTreeMap<NodeId, SocketAddr>,
    saved: BTreeMap<NodeId, SocketAddr>,
    saved_at: Option<Instant>,
    names: BTreeMap<String, Name>,
}

#[derive(Debug, Default)]
struct Name {
    addresses: Vec<SocketAddr>,
    looked_up_at: Option<Instant>,
    in_progress: bool,
    failed: bool,
}

impl Endpoints {
    /// Loads the endpoints that worked last. An unreadable file is logged and ignored.
    #[must_use]
    pub fn load(paths: &Paths) -> Self {
        let good = match read(paths) {
            Ok(good) => good,
            Err(failure) => {
                warn!(%failure, "ignoring the saved endpoints");
                BTreeMap::new()
            }
        };
        let inner = Inner { saved: good.clone(), good, ..Inner::default() };
        Self {
            paths: paths.clone(),
            inner: Arc::new(Mutex::new(inner)),
            changed: Arc::default(),
            saving: Arc::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        lock(&self.inner)
    }

    /// Waits until a lookup has changed an address or failed.
    pub async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Adds the known endpoints to the wanted peers.
    #[must_use]
    pub fn peers(&self, state: &ClusterState, wanted: &[WantedPeer]) -> Vec<Peer> {
        let node = |key: &str| {
            let mut nodes = state.nodes.iter();
            nodes.find(|(_, node)| keys_of(node).any(|own| own == key)).map(|(id, _)| *id)
        };
        let mut peers = Vec::with_capacity(wanted.len());
        for peer in wanted {
            let Ok(public_key) = peer.public_key.parse() else {
                warn!(key = peer.public_key, "ignoring a peer with an invalid key");
                continue;
            };
            peers.push(Peer {
                public_key,
                endpoint: self.of(node(&peer.public_key), peer.endpoint.as_deref()).first().copied(),
                allowed_ips: peer.allowed_ips.clone(),
                keepalive: peer.keepalive,
            });
        }
        peers
    }

    /// Possible endpoints of a node, the most likely first.
    #[must_use]
    pub fn of(&self, node: Option<NodeId>, configured: Option<&str>) -> Vec<SocketAddr> {
        let inner = self.lock();
        let mut found: Vec<SocketAddr> = match configured.map(|text| (text, text.parse())) {
            None => Vec::new(),
            Some((_, Ok(address))) => vec![address],
            Some((name, Err(_))) => {
                inner.names.get(name).map(|name| name.addresses.clone()).unwrap_or_default()
            }
        };
        let good = node.and_then(|node| inner.good.get(&node)).copied();
        found.extend(good.filter(|good| !found.contains(good)));
        // A private endpoint that has worked comes first: a neighbour must be found after a boot without the Internet.
        found.sort_by_key(|it| Some(*it) != good || !is_private(it.ip()));
        found
    }

    /// Whether `configured` is a host name that DNS cannot resolve.
    #[must_use]
    pub fn is_unresolved(&self, configured: &str) -> bool {
        self.lock().names.get(configured).is_some_and(|name| name.failed && name.addresses.is_empty())
    }

    /// Resolves a host name in the background, unless that was done recently.
    pub fn look_up(&self, configured: &str) {
        if configured.parse::<SocketAddr>().is_ok() {
            return;
        }
        {
            let mut inner = self.lock();
            let name = inner.names.entry(configured.to_owned()).or_default();
            if name.in_progress || name.looked_up_at.is_some_and(|at| at.elapsed() < LOOKUP_INTERVAL) {
                return;
            }
            (name.in_progress, name.looked_up_at) = (true, Some(Instant::now()));
        }
        let (this, configured) = (self.clone(), configured.to_owned());
        tokio::spawn(async move { this.looked_up(&configured, lookup_endpoint(&configured).await) });
    }

    fn looked_up(&self, configured: &str, found: std::io::Result<Vec<SocketAddr>>) {
        let mut inner = self.lock();
        let name = inner.names.entry(configured.to_owned()).or_default();
        (name.in_progress, name.looked_up_at) = (false, Some(Instant::now()));
        match found {
            Ok(addresses) => {
                name.failed = false;
                if name.addresses != addresses {
                    info!(endpoint = configured, ?addresses, "endpoint resolved");
                    name.addresses = addresses;
                    self.changed.notify_one();
                }
            }
            Err(error) => {
                if !std::mem::replace(&mut name.failed, true) {
                    warn!(endpoint = configured, %error, "cannot resolve endpoint");
                }
                self.changed.notify_one();
            }
        }
    }

    /// Records the endpoints that work now, and removes those of nodes that no longer exist.
    pub fn remember(&self, good: BTreeMap<NodeId, SocketAddr>, members: &BTreeSet<NodeId>) {
        let mut inner = self.lock();
        inner.good.retain(|node, _| members.contains(node));
        inner.good.extend(good);
        // A new node is saved at once. Without its endpoint, a boot would look for a new neighbour through the router.
        let has_new_node = inner.good.keys().any(|node| !inner.saved.contains_key(node));
        let due = has_new_node || inner.saved_at.is_none_or(|at| at.elapsed() >= SAVE_INTERVAL);
        if inner.good == inner.saved || !due {
            return;
        }
        (inner.saved, inner.saved_at) = (inner.good.clone(), Some(Instant::now()));
        let this = self.clone();
        tokio::spawn(async move {
            let _turn = this.saving.lock().await;
            let (paths, good) = (this.paths.clone(), this.lock().saved.clone());
            if let Err(failure) = files::off_loop(move || save(&paths, good)).await {
                warn!(%failure, "cannot save the endpoints");
            }
        });
    }
}

/// Saves the endpoints that work to their file.
///
/// # Errors
/// `file-write`.
pub fn save(paths: &Paths, good: BTreeMap<NodeId, SocketAddr>) -> Result<(), Failure> {
    let text = serde_json::to_vec_pretty(&EndpointFile { version: FORMAT, good }).unwrap_or_default();
    files::write_atomic(&paths.endpoints(), &text, 0o644)
}

fn read(paths: &Paths) -> Result<BTreeMap<NodeId, SocketAddr>, Failure> {
    let path = paths.endpoints();
    let Some(text) = files::read_text(&path)? else { return Ok(BTreeMap::new()) };
    let file: EndpointFile =
        serde_json::from_str(&text).map_err(|error| files::invalid(&path, &error.to_string()))?;
    match file.version {
        FORMAT => Ok(file.good),
        other => Err(files::invalid(&path, &format!("version {other}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn good() -> BTreeMap<NodeId, SocketAddr> {
        BTreeMap::from([(2, "192.0.2.2:51820".parse().unwrap())])
    }

    #[tokio::test]
    async fn the_last_working_endpoint_is_used_after_a_restart_if_a_name_cannot_be_resolved() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        let endpoints = Endpoints::load(&paths);
        assert_eq!(endpoints.of(Some(2), Some("nowhere.invalid:51820")), []);
        endpoints.remember(good(), &BTreeSet::from([1, 2]));
        while !paths.endpoints().exists() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let reloaded = Endpoints::load(&paths);
        assert_eq!(reloaded.of(Some(2), Some("nowhere.invalid:51820")), [good()[&2]]);
        assert_eq!(reloaded.of(Some(2), Some("192.0.2.9:1")), ["192.0.2.9:1".parse().unwrap(), good()[&2]]);
        let lan = "192.168.1.2:51820".parse().unwrap();
        reloaded.remember([(2, lan)].into(), &BTreeSet::from([1, 2]));
        assert_eq!(reloaded.of(Some(2), Some("192.0.2.9:1")), [lan, "192.0.2.9:1".parse().unwrap()]);
        reloaded.remember(BTreeMap::new(), &BTreeSet::from([1]));
        assert_eq!(reloaded.of(Some(2), None), [], "the node no longer exists");
    }

    #[test]
    fn a_damaged_file_is_ignored() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        for text in ["", "{", "[]", r#"{"version":9,"good":{}}"#, r#"{"version":1,"good":{"x":"y"}}"#] {
            files::write_atomic(&paths.endpoints(), text.as_bytes(), 0o644).unwrap();
            assert_eq!(Endpoints::load(&paths).of(Some(2), None), [], "{text}");
        }
    }

    #[tokio::test]
    async fn a_name_is_resolved_in_the_background() {
        let root = tempfile::tempdir().unwrap();
        let endpoints = Endpoints::load(&Paths::under(root.path()));
        endpoints.look_up("localhost:7");
        endpoints.changed().await;
        let found = endpoints.of(None, Some("localhost:7"));
        assert!(found.iter().any(|at| at.ip().is_loopback() && at.port() == 7), "{found:?}");
    }
}
