//! Rotation of a node's WireGuard key without interruption of its traffic.
//!
//! ```text
//!            Prepare            Confirm            Commit               Cleanup
//!  own ───────────▶ own + next ────────▶ … known ─────────▶ old + own ──────────▶ own
//!      key file written,      every node has          the node switches to the
//!      others receive it      it on disk              new private key; each peer
//!                                                     moves the addresses
//! ```
//!
//! A commit only permits the node to switch its private key; it does not say when that happens. So each peer assigns
//! the node's addresses to the key with the latest handshake ([`current`]). No two nodes have to act at the same
//! time, and it works for a peer that has missed the commit, and for a node that returns to its old key.
//!
//! Invariant: no commit before every node has the next key. Otherwise a node that was absent would know none of the
//! keys that its peers use.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use sfha_proto::{ErrorCode, Failure};

use crate::ids::NodeId;
use crate::refusal::{already, invalid, not_found};
use crate::state::mesh::{KEEPALIVE_S, WantedPeer};
use crate::state::{ClusterState, Node};
use crate::time::Time;

/// Time after a commit during which a peer checks often for a handshake with the new key.
pub const SWITCH_TIMEOUT: Duration = Duration::from_secs(5);

/// Time after a commit before a peer starts a handshake with the new key itself. Normally the node that switches its
/// key does, and if both start at once, both wait for 5 s (`REKEY_TIMEOUT` in the WireGuard paper, § 6.1). The node
/// also waits that long if its handshake is lost or arrives before the peer has the new key: then the peer has to
/// start one.
const HANDSHAKE_DELAY: Duration = Duration::from_millis(200);

/// Time after a commit before a peer restarts an unanswered handshake: both sides started one at once, or it was
/// lost. The time doubles with each retry, since a slow machine may be about to answer.
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(600);

/// Age from which a handshake no longer proves that a key is in use (`Reject-After-Time` in the WireGuard paper, §
/// 6.1).
const HANDSHAKE_EXPIRY_S: u64 = 180;

/// The further keys of a node during a rotation, base64.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rotation {
    /// The key to which the node will switch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_key: Option<String>,
    /// Every node has the next key on disk.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub known: bool,
    /// The key that was replaced by the last commit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_key: Option<String>,
}

impl Rotation {
    /// Whether no rotation is in progress.
    #[must_use]
    pub fn is_none(&self) -> bool {
        self.next_key.is_none() && self.old_key.is_none()
    }
}

impl ClusterState {
    /// The user of a key, whether current, next, old or one-time: the name of a node or peer, or the id of an invite.
    #[must_use]
    pub fn key_user(&self, key: &str) -> Option<String> {
        let invite = || self.invites.iter().find(|(_, invite)| invite.public_key == key);
        let peer = || self.peers.iter().find(|(_, peer)| peer.public_key == key);
        self.node_of_key(key)
            .map(|node| node.name.clone())
            .or_else(|| peer().map(|(name, _)| name.clone()))
            .or_else(|| invite().map(|(id, _)| id.clone()))
    }

    /// The node with this current, next or old key.
    #[must_use]
    pub fn node_of_key(&self, key: &str) -> Option<&Node> {
        self.nodes.values().find(|node| keys_of(node).any(|own| own == key))
    }

    /// The same key is accepted again until it is confirmed: the acknowledgements of this command prove that all
    /// nodes have it on disk.
    pub(super) fn prepare_key(&mut self, id: NodeId, key: &str) -> Result<(), Failure> {
        if STANDARD.decode(key).map_or(true, |bytes| bytes.len() != 32) {
            return Err(invalid("public-key", key, "key"));
        }
        let user = self.key_user(key);
        let node = self.rotating(id)?;
        if node.rotation.next_key.as_deref() == Some(key) {
            return if node.rotation.known { Err(already("prepared")) } else { Ok(()) };
        }
        if let Some(by) = user {
            return Err(Failure::new(ErrorCode::AlreadyExists)
                .with("kind", "key")
                .with("name", node.name.clone())
                .with("by", by));
        }
        node.rotation.next_key = Some(key.to_owned());
        node.rotation.known = false;
        Ok(())
    }

    pub(super) fn confirm_key(&mut self, id: NodeId, key: &str) -> Result<(), Failure> {
        let node = self.rotating(id)?;
        if node.rotation.next_key.as_deref() != Some(key) {
            return Err(wrong_step(node, "prepare"));
        }
        if node.rotation.known {
            return Err(already("prepared"));
        }
        node.rotation.known = true;
        Ok(())
    }

    /// Also deletes the node's open invites: their tokens contain the replaced key.
    pub(super) fn commit_key(&mut self, id: NodeId, key: &str) -> Result<(), Failure> {
        let node = self.rotating(id)?;
        if node.public_key.as_deref() == Some(key) {
            return Err(already("committed"));
        }
        if node.rotation.next_key.as_deref() != Some(key) || !node.rotation.known {
            return Err(wrong_step(node, "prepare"));
        }
        let old_key = node.public_key.replace(key.to_owned());
        node.rotation = Rotation { next_key: None, known: false, old_key };
        self.invites.retain(|_, invite| invite.initiator != id || invite.redeemed.is_some());
        Ok(())
    }

    pub(super) fn cleanup_key(&mut self, id: NodeId, key: &str) -> Result<(), Failure> {
        let node = self.rotating(id)?;
        if node.rotation.old_key.as_deref() != Some(key) {
            return Err(already("cleaned-up"));
        }
        node.rotation.old_key = None;
        Ok(())
    }

    fn rotating(&mut self, id: NodeId) -> Result<&mut Node, Failure> {
        let node = self.nodes.get_mut(&id).ok_or_else(|| not_found("node", &id.to_string()))?;
        if node.public_key.is_some() { Ok(node) } else { Err(not_found("mesh", &node.name)) }
    }
}

/// `wanted`: the step that has to come first.
fn wrong_step(node: &Node, wanted: &str) -> Failure {
    Failure::new(ErrorCode::WrongStep).with("node", node.name.clone()).with("wanted", wanted)
}

/// All keys of a node, newest first.
pub fn keys_of(node: &Node) -> impl DoubleEndedIterator<Item = &str> {
    [&node.rotation.next_key, &node.public_key, &node.rotation.old_key]
        .into_iter()
        .filter_map(Option::as_deref)
}

/// Selects the keys in use from the times of the last handshakes (seconds since 1970). Of several keys of one node,
/// the one with the latest handshake is in use; within the same second, the newer key.
#[must_use]
pub fn current(state: &ClusterState, shaken: &BTreeMap<String, u64>) -> BTreeSet<String> {
    let mut current: BTreeSet<String> = shaken.keys().cloned().collect();
    for node in state.nodes.values().filter(|node| !node.rotation.is_none()) {
        let mut latest: Option<(&str, u64)> = None;
        for (key, at) in keys_of(node).filter_map(|key| Some((key, *shaken.get(key)?))) {
            let later = latest.is_none_or(|(_, latest)| at > latest);
            let loser = if later { latest.replace((key, at)).map(|(key, _)| key) } else { Some(key) };
            if let Some(loser) = loser {
                current.remove(loser);
            }
        }
    }
    current
}

/// The WireGuard peers of one node: the key in use has the addresses, the others have none.
pub(crate) fn peers(node: &Node, in_use: &WantedPeer, current: &BTreeSet<String>) -> Vec<WantedPeer> {
    let own = in_use.public_key.as_str();
    let fallback = node.rotation.old_key.as_deref().unwrap_or(own);
    let carrier = keys_of(node).find(|key| current.contains(*key)).unwrap_or(fallback);
    keys_of(node)
        .map(|key| {
            if key == carrier {
                return WantedPeer { public_key: key.to_owned(), ..in_use.clone() };
            }
            WantedPeer {
                public_key: key.to_owned(),
                endpoint: in_use.endpoint.clone(),
                allowed_ips: Vec::new(),
                keepalive: None,
            }
        })
        .collect()
}

/// Watches for the first handshakes with newly committed keys.
#[derive(Debug, Default)]
pub struct HandshakeWatch {
    awaited: BTreeMap<String, Awaited>,
}

#[derive(Debug)]
struct Awaited {
    since: Time,
    /// Time after `since` at which the handshake is restarted.
    retry_after: Duration,
}

impl HandshakeWatch {
    /// Updates the awaited keys. `current` is the result of [`current`].
    pub fn update(&mut self, state: &ClusterState, me: NodeId, current: &BTreeSet<String>, now: Time) {
        let awaited: BTreeSet<&String> = others(state, me)
            .filter(|node| node.rotation.old_key.is_some())
            .filter_map(|node| node.public_key.as_ref())
            .filter(|key| !current.contains(*key))
            .collect();
        self.awaited.retain(|key, _| awaited.contains(key));
        for key in awaited {
            self.awaited.entry(key.clone()).or_insert(Awaited { since: now, retry_after: FIRST_RETRY_DELAY });
        }
    }

    /// Whether a handshake with a new key may be imminent.
    #[must_use]
    pub fn expects(&self, now: Time) -> bool {
        self.awaited.values().any(|awaited| now.since(awaited.since) < SWITCH_TIMEOUT)
    }

    /// Keys whose handshake has to be restarted now. WireGuard itself would wait for 5 s between two attempts, and
    /// Corosync would declare the node lost before that. After [`SWITCH_TIMEOUT`] this is left to WireGuard.
    pub fn unanswered(&mut self, now: Time) -> Vec<String> {
        let due =
            |awaited: &Awaited| (awaited.retry_after..SWITCH_TIMEOUT).contains(&now.since(awaited.since));
        let mut keys = Vec::new();
        for (key, awaited) in self.awaited.iter_mut().filter(|(_, awaited)| due(awaited)) {
            awaited.retry_after = now.since(awaited.since) * 2;
            keys.push(key.clone());
        }
        keys
    }

    /// Keys with which this node has to start a handshake itself: those that are overdue, and all keys of a node in
    /// rotation without a recent handshake, which may not know this node's endpoint.
    #[must_use]
    pub fn overdue(
        &self,
        state: &ClusterState,
        me: NodeId,
        shaken: &BTreeMap<String, u64>,
        unix_now: u64,
        now: Time,
    ) -> BTreeSet<String> {
        let late = self.awaited.iter().filter(|(_, awaited)| now.since(awaited.since) >= HANDSHAKE_DELAY);
        let fresh =
            |key: &str| shaken.get(key).is_some_and(|at| unix_now.saturating_sub(*at) < HANDSHAKE_EXPIRY_S);
        let silent = others(state, me)
            .filter(|node| !node.rotation.is_none() && !keys_of(node).any(fresh))
            .flat_map(keys_of);
        late.map(|(key, _)| key.as_str()).chain(silent).map(str::to_owned).collect()
    }
}

fn others(state: &ClusterState, me: NodeId) -> impl Iterator<Item = &Node> {
    state.nodes.iter().filter(move |(id, _)| **id != me).map(|(_, node)| node)
}

/// Makes WireGuard start handshakes with these keys, by enabling keepalives.
pub fn call(peers: &mut [WantedPeer], keys: &BTreeSet<String>) {
    for peer in peers.iter_mut().filter(|peer| keys.contains(&peer.public_key)) {
        peer.keepalive = Some(KEEPALIVE_S);
    }
}

/// The next step in the rotation of this node's key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Create a key and write it to its file.
    Make,
    /// Distribute the key, and confirm it once every node has it.
    Prepare(String),
    Commit(String),
    /// The key is committed: switch to its private half.
    Switch,
    /// Delete the old key.
    Cleanup(String),
    /// No rotation is in progress.
    Nothing,
}

/// Determines the next step, also after an interruption. `used`: public half of the device's key; `spare`: public
/// half of the key in the file for the next key; `begin`: whether to start a rotation if none is in progress.
#[must_use]
pub fn next(node: &Node, used: &str, spare: Option<&str>, begin: bool) -> Next {
    let own = node.public_key.as_deref();
    let next = node.rotation.next_key.as_deref();
    if own != Some(used) {
        if own.is_some() && spare == own {
            return Next::Switch;
        }
        // The node has switched already, but the commit was lost with the disks that had it.
        if next == Some(used) {
            return prepared(node, used);
        }
        // The committed key was lost before it was used: rotate to another one.
        return match spare {
            Some(spare) if next == Some(spare) => prepared(node, spare),
            Some(spare) => Next::Prepare(spare.to_owned()),
            None => Next::Make,
        };
    }
    match (next, spare, &node.rotation.old_key) {
        (Some(next), Some(spare), _) if next == spare => prepared(node, next),
        // The private half of the next key is lost.
        (Some(_), Some(spare), _) => Next::Prepare(spare.to_owned()),
        (Some(_), None, _) => Next::Make,
        (None, _, Some(old)) => Next::Cleanup(old.clone()),
        (None, Some(spare), None) if begin => Next::Prepare(spare.to_owned()),
        (None, None, None) if begin => Next::Make,
        (None, _, None) => Next::Nothing,
    }
}

fn prepared(node: &Node, key: &str) -> Next {
    if node.rotation.known { Next::Commit(key.to_owned()) } else { Next::Prepare(key.to_owned()) }
}

#[cfg(test)]
mod tests;
