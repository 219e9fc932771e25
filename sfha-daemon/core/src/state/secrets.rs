//! Renews the cluster's secret, and Corosync's key, which is derived from it.
//!
//! The state only names a secret. A node that lacks it fetches it from another daemon, authenticated by the keys of both
//! nodes: a removed node has neither, whereas it can still read Corosync's messages on a LAN. A node that was away, or
//! was restored from a backup, does the same when it is back.
//!
//! ```text
//!   Fetching ──────────────▶ Writing ────────────────▶ Reloading ─────────────▶ done
//!   nodes store the secret   they use it, and write    Corosync switches to     the old secret
//!   and accept both          Corosync's key            its new key              is refused
//! ```
//!
//! A stage ends when all nodes in the ring have reported it: a reload would cut off one without the key.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sfha_proto::Failure;
use zeroize::Zeroizing;

use crate::ids::NodeId;
use crate::refusal::already;
use crate::state::ClusterState;
use crate::state::token::prove;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Secrets {
    /// The [`id`] of the secret in use; `None`: the one from `init`.
    pub current: Option<String>,
    /// The first `corosync.conf` with its key.
    pub config_version: u64,
    pub change: Option<Change>,
    /// Turns the password that this secret gives into that of the quorum device's certificate: see [`device_password`].
    pub device_mask: Vec<u8>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub id: String,
    pub stage: Stage,
    /// The nodes that have done their part of this stage.
    pub done: BTreeSet<NodeId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    Fetching,
    Writing,
    Reloading,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SecretCommand {
    /// Replaces a secret that is not in use yet: the only node that had it may be gone.
    Announce {
        id: String,
    },
    Report {
        id: String,
        stage: Stage,
        node: NodeId,
    },
    /// Ends the stage. Refused if the state has changed, so that what was checked still holds.
    Advance {
        version: u64,
        device_mask: Vec<u8>,
    },
}

impl Secrets {
    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    #[must_use]
    pub fn stage(&self) -> Option<Stage> {
        self.change.as_ref().map(|change| change.stage)
    }
}

impl ClusterState {
    pub(super) fn change_secret(&mut self, command: &SecretCommand) -> Result<(), Failure> {
        let secrets = &mut self.secrets;
        match (command, &mut secrets.change) {
            (SecretCommand::Announce { id }, None | Some(Change { stage: Stage::Fetching, .. })) => {
                secrets.change =
                    Some(Change { id: id.clone(), stage: Stage::Fetching, done: BTreeSet::new() });
            }
            (SecretCommand::Report { id, stage, node }, Some(change))
                if (id, *stage) == (&change.id, change.stage) && !change.done.contains(node) =>
            {
                change.done.insert(*node);
            }
            (SecretCommand::Advance { version, device_mask }, Some(change)) if *version == self.version => {
                change.done.clear();
                match change.stage {
                    Stage::Fetching => {
                        change.stage = Stage::Writing;
                        self.corosync.config_version += 1;
                        secrets.current = Some(change.id.clone());
                        secrets.config_version = self.corosync.config_version;
                        secrets.device_mask.clone_from(device_mask);
                        self.invites.clear();
                    }
                    Stage::Writing => change.stage = Stage::Reloading,
                    Stage::Reloading => secrets.change = None,
                }
            }
            _ => return Err(already("rotating")),
        }
        Ok(())
    }

    /// The nodes that have yet to report the present stage; `None` if the secret is not being renewed.
    #[must_use]
    pub fn secret_waits_for(&self, is_online: impl Fn(NodeId) -> bool) -> Option<Vec<NodeId>> {
        let change = self.secrets.change.as_ref()?;
        // Both of two nodes may have quorum when they are apart, and with different keys they would stay apart.
        let needs_all = self.nodes.len() == 2 && change.stage == Stage::Fetching;
        let needed = self.nodes.keys().copied().filter(|node| needs_all || is_online(*node));
        Some(needed.filter(|node| !change.done.contains(node)).collect())
    }
}

/// Names a secret without revealing it.
#[must_use]
pub fn id(secret: &[u8]) -> String {
    prove("id of the secret", secret).chars().take(22).collect()
}

/// The content of Corosync's `authkey`, which needs 128 bytes at least.
#[must_use]
pub fn corosync_key(secret: &[u8]) -> Zeroizing<String> {
    Zeroizing::new((0..6).map(|part| prove(&format!("key of corosync {part}"), secret)).collect())
}

/// The password of the key in the quorum device's certificate. With a mask, it is that of an earlier secret.
#[must_use]
pub fn device_password(secret: &[u8], mask: &[u8]) -> Zeroizing<Vec<u8>> {
    let mut password = Zeroizing::new(prove("certificate of the quorum device", secret).into_bytes());
    password.iter_mut().zip(mask).for_each(|(byte, mask)| *byte ^= mask);
    password
}

/// The password with which the copies of a replicated service authenticate each other.
#[must_use]
pub fn replication_password(secret: &[u8], service: &str) -> Zeroizing<String> {
    Zeroizing::new(prove(&format!("replication of {service}"), secret))
}

/// The mask with which a secret gives that password.
#[must_use]
pub fn device_mask(secret: &[u8], password: &[u8]) -> Vec<u8> {
    device_password(secret, password).to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use crate::state::Node;

    fn cluster(nodes: u8) -> ClusterState {
        let node = |id: u8| Node::new(format!("n{id}"), [10, 0, 0, id].into());
        let mut state = ClusterState::new("prod", "lan", None, node(1));
        state.nodes.extend((2..=nodes).map(|id| (id.into(), node(id))));
        state
    }

    fn apply(state: &mut ClusterState, command: SecretCommand) -> bool {
        state.apply(&Command::Secret { command }).is_ok()
    }

    fn announce(state: &mut ClusterState, id: &str) -> bool {
        apply(state, SecretCommand::Announce { id: id.to_owned() })
    }

    fn report(state: &mut ClusterState, id: &str, stage: Stage, node: NodeId) -> bool {
        apply(state, SecretCommand::Report { id: id.to_owned(), stage, node })
    }

    fn advance(state: &mut ClusterState) -> bool {
        apply(state, SecretCommand::Advance { version: state.version, device_mask: Vec::new() })
    }

    #[test]
    fn each_stage_waits_for_the_nodes_in_the_ring() {
        let mut state = cluster(3);
        assert!(!advance(&mut state) && announce(&mut state, "a"));
        for stage in [Stage::Fetching, Stage::Writing, Stage::Reloading] {
            assert!(report(&mut state, "a", stage, 1));
            assert_eq!(state.secret_waits_for(|node| node != 3), Some(vec![2]), "{stage:?}");
            assert!(report(&mut state, "a", stage, 2));
            assert_eq!(state.secret_waits_for(|_| true), Some(vec![3]), "it has come back");
            assert!(advance(&mut state));
            assert!(!report(&mut state, "a", stage, 3), "too late");
        }
        assert_eq!(state.secret_waits_for(|_| true), None);
        assert_eq!(state.secrets.current.as_deref(), Some("a"));
        assert_eq!((state.secrets.config_version, state.corosync.config_version), (2, 2));
    }

    #[test]
    fn one_of_two_nodes_does_not_begin_to_use_a_secret_alone() {
        let mut state = cluster(2);
        assert!(announce(&mut state, "a") && report(&mut state, "a", Stage::Fetching, 1));
        assert_eq!(state.secret_waits_for(|node| node == 1), Some(vec![2]));
    }

    #[test]
    fn a_secret_is_only_replaced_before_it_is_used_and_its_use_ends_all_tokens() {
        let mut state = cluster(3);
        let (id, public_key) = ("i".to_owned(), "k".to_owned());
        state
            .apply(&Command::AddInvite { id, public_key, ip: None, expires: 9, endpoint: None, initiator: 1 })
            .unwrap();
        assert!(announce(&mut state, "a") && report(&mut state, "a", Stage::Fetching, 1));
        let checked = SecretCommand::Advance { version: state.version, device_mask: Vec::new() };
        assert!(announce(&mut state, "b") && !apply(&mut state, checked));
        assert!(!report(&mut state, "a", Stage::Fetching, 2));
        assert_eq!((state.secret_waits_for(|_| true), state.invites.len()), (Some(vec![1, 2, 3]), 1));
        assert!(advance(&mut state) && !announce(&mut state, "c"));
        assert!(state.invites.is_empty());
    }

    #[test]
    fn the_certificate_of_the_device_opens_with_each_later_secret() {
        let password = device_password(b"first", &[]);
        let mask = device_mask(b"second", &password);
        assert_eq!(device_password(b"second", &mask), password);
        assert_ne!(device_password(b"second", &[]), password);
        assert!(corosync_key(b"first").len() >= 128 && corosync_key(b"first") != corosync_key(b"second"));
    }
}
