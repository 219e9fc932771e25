//! Administrative requests, each on a connection and a thread of its own because the calls have no timeout.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rust_corosync::{CsError, cfg, cmap};
use serde::{Deserialize, Serialize};
use sfha_proto::mesh::LinkStatus;
use tokio::sync::oneshot;

use super::timeout::{REPLY_TIMEOUT, within};
use super::votequorum::Votequorum;
use super::wait::IpcFd;
use super::{CorosyncError, NodeId, session};

/// Time limit for a request with all its retries.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Delay before repeating a request that Corosync was too busy for; doubled each time.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(20);

/// Maximum delay between two attempts.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Time limit for all nodes to reload their `corosync.conf`.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(1);

/// cmap keys with the state of the nodes.
const MEMBERS_PREFIX: &str = "runtime.members.";

/// cmap key with `knet_mtu` as it is in effect; missing before Corosync 3.1.7.
const MTU_KEY: &str = "runtime.config.totem.knet_mtu";

/// cmap keys with knet's statistics (cmap_keys(8), `stats.knet.nodeNODEID.linkLINKID`).
const KNET_PREFIX: &str = "stats.knet.node";

/// The last known state of the links between all nodes; empty in a cluster with one link.
pub type Links = Arc<Vec<LinkStatus>>;

/// One knet link to another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// Link number, as in `ringN_addr`.
    pub number: u8,
    /// Whether the node answers knet's pings.
    pub connected: bool,
    /// Maximum payload of a packet on this link, in bytes; 0 while unknown.
    pub mtu: u32,
    /// This node's address.
    pub local: String,
    /// The other node's address.
    pub remote: String,
}

pub(super) async fn reload() -> Result<(), CorosyncError> {
    const ACTION: &str = "reload corosync.conf";
    run(ACTION, || {
        let handle = open_cfg()?;
        within(IpcFd(cfg::fd_get(&handle)?), RELOAD_TIMEOUT, |_| cfg::reload_cnfig(&handle))
    })
    .await
}

pub(super) async fn links(nodes: Vec<NodeId>) -> Result<Vec<(NodeId, Vec<Link>)>, CorosyncError> {
    const ACTION: &str = "read the state of links";
    run(ACTION, move || {
        let handle = open_cfg()?;
        within(IpcFd(cfg::fd_get(&handle)?), REPLY_TIMEOUT, |progress| {
            let mut found = Vec::new();
            for node in &nodes {
                match cfg::node_status_get(&handle, (*node).into(), cfg::NodeStatusVersion::V1) {
                    Ok(status) => found.push((*node, enabled_links(status))),
                    // The node is not in the node list in effect, so it has no links.
                    Err(CsError::CsErrNotExist) => found.push((*node, Vec::new())),
                    Err(error) => return Err(error),
                }
                progress.reply_received();
            }
            Ok(found)
        })
    })
    .await
}

fn enabled_links(status: cfg::NodeStatus) -> Vec<Link> {
    let enabled = (0..).zip(status.link_status).filter(|(_, link)| link.enabled);
    let link = |(number, link): (u8, cfg::LinkStatus)| Link {
        number,
        connected: link.connected,
        mtu: link.mtu,
        local: link.src_ipaddr,
        remote: link.dst_ipaddr,
    };
    enabled.map(link).collect()
}

pub(super) async fn config_versions() -> Result<Vec<(NodeId, u64)>, CorosyncError> {
    const ACTION: &str = "read the versions of corosync.conf";
    run(ACTION, || {
        let mut joined = Vec::new();
        let mut versions = Vec::new();
        for entry in entries(cmap::Map::Icmap, MEMBERS_PREFIX)? {
            let key = entry.key_name().strip_prefix(MEMBERS_PREFIX).and_then(|key| key.split_once('.'));
            let Some((Ok(node), field)) = key.map(|(node, field)| (node.parse::<NodeId>(), field)) else {
                continue;
            };
            match (field, entry.data()) {
                ("config_version", cmap::Data::UInt64(version)) => versions.push((node, *version)),
                // Nodes that left remain in the map.
                ("status", cmap::Data::String(status)) if status == "joined" => joined.push(node),
                _ => {}
            }
        }
        versions.retain(|(node, _)| joined.contains(node));
        versions.sort_unstable();
        Ok(versions)
    })
    .await
}

pub(super) async fn mtu() -> Result<Option<u32>, CorosyncError> {
    const ACTION: &str = "read knet's MTU";
    run(ACTION, || {
        let mtu = |entry: &cmap::CmapIter| match entry.data() {
            cmap::Data::UInt32(mtu) => Some(*mtu),
            _ => None,
        };
        Ok(entries(cmap::Map::Icmap, MTU_KEY)?.iter().find_map(mtu))
    })
    .await
}

pub(super) async fn without_device_vote(nodes: Vec<NodeId>) -> Result<Vec<NodeId>, CorosyncError> {
    const ACTION: &str = "read the votes of the quorum device";
    run(ACTION, move || {
        let handle = Votequorum::open()?;
        within(IpcFd(handle.fd()?), REPLY_TIMEOUT, |progress| {
            let mut without = Vec::new();
            for node in &nodes {
                match handle.info(*node) {
                    Ok(info) if info.flags.device_votes() == Some(true) => {}
                    Ok(_) => without.push(*node),
                    Err(CsError::CsErrNotExist) => {}
                    Err(error) => return Err(error),
                }
                progress.reply_received();
            }
            Ok(without)
        })
    })
    .await
}

/// Average round-trip time of knet's pings to each node that answers them; with several links, of the slowest one.
pub async fn round_trips() -> Result<BTreeMap<NodeId, Duration>, CorosyncError> {
    const ACTION: &str = "read knet's statistics";
    run(ACTION, || {
        let mut links: BTreeMap<(NodeId, u8), LinkStats> = BTreeMap::new();
        for entry in entries(cmap::Map::Stats, KNET_PREFIX)? {
            let Some((node, link, field)) = knet_key(entry.key_name()) else { continue };
            let stats = links.entry((node, link)).or_default();
            match (field, entry.data()) {
                ("connected", cmap::Data::UInt8(connected)) => stats.connected = *connected == 1,
                ("latency_ave", cmap::Data::UInt32(us)) => stats.mean_us = *us,
                ("latency_samples", cmap::Data::UInt32(samples)) => stats.samples = *samples,
                _ => {}
            }
        }
        let mut slowest = BTreeMap::new();
        // The link to the node itself has no samples.
        for ((node, _), link) in links.into_iter().filter(|(_, link)| link.connected && link.samples > 0) {
            let rtt = Duration::from_micros(link.mean_us.into());
            let known = slowest.entry(node).or_insert(rtt);
            *known = rtt.max(*known);
        }
        Ok(slowest)
    })
    .await
}

/// knet's statistics of a link.
#[derive(Default)]
struct LinkStats {
    connected: bool,
    mean_us: u32,
    samples: u32,
}

/// Parses `stats.knet.node2.link0.latency_ave` into node, link and field.
fn knet_key(key: &str) -> Option<(NodeId, u8, &str)> {
    let (node, rest) = key.strip_prefix(KNET_PREFIX)?.split_once(".link")?;
    let (link, field) = rest.split_once('.')?;
    Some((node.parse().ok()?, link.parse().ok()?, field))
}

/// The entries of a map with a key prefix.
fn entries(map: cmap::Map, prefix: &str) -> Result<Vec<cmap::CmapIter>, CsError> {
    let handle = cmap::initialize(map)?;
    within(IpcFd(cmap::fd_get(&handle)?), REPLY_TIMEOUT, |progress| {
        let entries = cmap::CmapIterStart::new(&handle, prefix)?.into_iter();
        Ok(entries.inspect(|_| progress.reply_received()).collect())
    })
}

fn open_cfg() -> Result<cfg::Handle, CsError> {
    cfg::initialize(&cfg::Callbacks { corosync_cfg_shutdown_callback_fn: None })
}

/// Runs a request on a thread of its own, and repeats it while Corosync is too busy.
async fn run<T: Send + 'static>(
    action: &'static str,
    request: impl Fn() -> Result<T, CsError> + Send + 'static,
) -> Result<T, CorosyncError> {
    session::check_descriptors()?;
    let (sender, answer) = oneshot::channel();
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    session::start_thread("corosync-ask", move || {
        let mut delay = MIN_RETRY_DELAY;
        let result = loop {
            match request() {
                Err(CsError::CsErrTryAgain) if Instant::now() < deadline => std::thread::sleep(delay),
                result => break result,
            }
            delay = (delay * 2).min(MAX_RETRY_DELAY);
        };
        // The caller may have given up.
        let _ = sender.send(result);
    })?;
    match tokio::time::timeout(REQUEST_TIMEOUT, answer).await {
        Ok(Ok(result)) => result.map_err(CorosyncError::refused(action)),
        Ok(Err(_)) => {
            Err(CorosyncError::System { action, source: std::io::Error::other("the thread panicked") })
        }
        Err(_) => Err(CorosyncError::Deadline { action }),
    }
}
