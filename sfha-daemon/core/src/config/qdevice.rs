//! The quorum device: an external vote for one side of a split (corosync-qdevice(8)).
//!
//! **Loss of a node.** While Corosync waits for the device's decision about a new ring, its quorum service keeps
//! reporting the state of the previous ring. That can take seconds if the lost node took the connection to the device
//! with it. The other side may have received the vote, and quorum, in the meantime (measured: two holders of a VIP
//! for 3.9 s). So after the loss of a node this node has no quorum until the quorum service reports on the new ring.
//! If that report is positive, no other side has had the vote since: the device waits until all connected nodes have
//! reported their rings, and withdraws the vote before it grants it to others (qnetd-algo-ffsplit.c); nodes that lost
//! the device have been denied the vote by their own qdevice client.
//!
//! **Orderly leave.** A node that leaves before it shuts down holds nothing and runs no daemon that could take
//! anything. The others keep their quorum and trust the quorum service. If a daemon is started on that node after
//! all, in a ring without the others, it waits for as long as they may need to notice the loss of the device.
//!
//! **Loss of the device.** The vote can change sides without a change of the ring, when the side that has it loses
//! its connection to the device. Both ends detect that by missing heartbeats, sent every 0.8 of its timeout:
//! the device after half an interval at the earliest, the node after two intervals at the latest.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sfha_proto::Failure;
use sha2::{Digest as _, Sha256};

use crate::refusal::invalid;

/// TCP port of corosync-qnetd(8).
pub const QDEVICE_PORT: u16 = 5403;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Qdevice {
    /// Host of corosync-qnetd(8): an address or a name.
    pub host: String,
    #[serde(default = "default_port")]
    pub port: u16,
    #[serde(default)]
    pub algorithm: Algorithm,
    #[serde(default)]
    pub tls: Tls,
}

#[must_use]
pub fn default_port() -> u16 {
    QDEVICE_PORT
}

/// How the device assigns its votes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Algorithm {
    /// One vote, for the larger side; if both are equal, for the one with the lowest node id.
    #[default]
    Ffsplit,
    /// One vote less than there are nodes: the last node that reaches the device keeps quorum alone.
    Lms,
}

/// Whether the connection to the device is encrypted and both ends authenticate with certificates.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Tls {
    Off,
    /// If the device supports it.
    On,
    #[default]
    Required,
}

impl Qdevice {
    /// The device's votes in a cluster with `nodes` nodes.
    #[must_use]
    pub fn votes(&self, nodes: usize) -> u32 {
        match self.algorithm {
            Algorithm::Ffsplit => 1,
            Algorithm::Lms => u32::try_from(nodes.saturating_sub(1)).unwrap_or(u32::MAX),
        }
    }

    /// Whether its votes give quorum to `some` of the cluster's `nodes`.
    #[must_use]
    pub fn gives_quorum(&self, some: usize, nodes: usize) -> bool {
        let votes = usize::try_from(self.votes(nodes)).unwrap_or(nodes);
        2 * (some + votes) > nodes + votes
    }

    /// Whether the values can be written to `corosync.conf`, which has no quoting.
    ///
    /// # Errors
    /// `invalid-parameter`.
    pub fn check(&self) -> Result<(), Failure> {
        if !is_host(&self.host) {
            return Err(invalid("corosync.qdevice.host", &self.host, "host"));
        }
        if self.port == 0 {
            return Err(invalid("corosync.qdevice.port", "0", "port"));
        }
        Ok(())
    }
}

/// The cluster's certificate for the quorum device. All nodes use the same.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceCertificate {
    /// Certificate of the authority that signs for the device and its clients: DER, base64.
    pub authority: String,
    /// The cluster's certificate with its private key: PKCS #12, base64. The password is derived from the cluster's
    /// secret, so that the state holds no secret.
    pub private_key: String,
}

impl DeviceCertificate {
    /// Identifies this certificate among those that a node has had.
    #[must_use]
    pub fn id(&self) -> String {
        let digest = Sha256::digest(format!("{} {}", self.authority, self.private_key));
        digest.iter().take(16).map(|byte| format!("{byte:02x}")).collect()
    }
}

/// Whether `text` is an address or a host name (RFC 1123, § 2.1).
#[must_use]
pub fn is_host(text: &str) -> bool {
    let label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    text.parse::<IpAddr>().is_ok() || (text.len() <= 253 && text.split('.').all(label))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn its_votes_give_quorum_to_half_of_the_nodes_or_with_lms_to_one() {
        for (algorithm, nodes, fewest) in [
            (Algorithm::Ffsplit, 2, 1),
            (Algorithm::Ffsplit, 3, 2),
            (Algorithm::Ffsplit, 4, 2),
            (Algorithm::Lms, 5, 1),
        ] {
            let device = Qdevice { host: "q".to_owned(), port: QDEVICE_PORT, algorithm, tls: Tls::Off };
            assert_eq!(
                (0..=nodes).find(|some| device.gives_quorum(*some, nodes)),
                Some(fewest),
                "{algorithm:?}"
            );
        }
    }

    #[test]
    fn a_host_is_an_address_or_a_host_name() {
        for host in ["10.0.0.9", "fd00::9", "qnetd", "q-1.example.org"] {
            assert!(is_host(host), "{host}");
        }
        for host in ["", "a b", "a\nport: 1", "-a", "a..b", "a_b", "q}", &"a".repeat(64)] {
            assert!(!is_host(host), "{host:?}");
        }
    }
}
