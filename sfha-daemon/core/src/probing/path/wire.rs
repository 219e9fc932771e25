//! Format of the probes that daemons exchange inside the tunnel: a small JSON document per datagram.
//!
//! ```json
//! {"v":1,"k":"p","q":17,"t":81234567,"r":[[2,0,1,1763840000,812,0,1,1763840001,"203.0.113.7:51820"]]}
//! ```
//!
//! `k`: probe or answer; `q`, `t`: number and send time of the probe, repeated in the answer; `r`: the sender's
//! report, in probes only. Lists instead of objects keep the reports of sixteen nodes within one datagram. `s`: time
//! of an answer by the clock of its sender. `l`: the sender's endpoint on its LAN. `n`: the LAN endpoints of the
//! receiver's neighbours. What is sent also has a [proof](super::proof).

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::ids::NodeId;
use crate::probing::packet::MAX_UDP_PAYLOAD;
use crate::state::MAX_NODES;

/// Version of the format.
pub const VERSION: u8 = 1;

/// Maximum size of a datagram that is accepted, in bytes.
pub const MAX_DATAGRAM: usize = 1200;

/// What a datagram that is sent has room for beside its proof.
const MAX_CONTENT: usize = MAX_UDP_PAYLOAD as usize - super::proof::LENGTH;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Datagram {
    pub kind: Kind,
    pub number: u32,
    /// Send time of the probe by the clock of the node that sent it, in microseconds.
    pub stamp: u64,
    /// Send time of an answer by the clock of its sender, in microseconds.
    pub answered_at: Option<u64>,
    /// The sender's view of each node; empty in an answer.
    pub report: Vec<Entry>,
    /// The sender's endpoint on its own LAN, in probes over a relay or to a public address.
    pub local: Option<SocketAddr>,
    /// The LAN endpoints of the nodes that are behind the receiver's router.
    pub neighbours: BTreeMap<NodeId, SocketAddr>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Requests an answer.
    Probe,
    Answer,
}

/// What a node claims about its path to another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claim {
    /// The relay; `None`: the direct path is used.
    pub via: Option<NodeId>,
    /// Whether the direct path works, as far as the node can tell.
    pub direct: bool,
    /// Increases with every change, also across restarts.
    pub version: u64,
}

/// What the sender of a report knows about one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub node: NodeId,
    /// The sender's claim about its path to the node.
    pub claim: Claim,
    /// Round-trip time in microseconds, while the node answers.
    pub rtt_us: Option<u32>,
    /// The node's latest claim about its path to the receiver, if the sender has a recent one.
    pub reported: Option<Claim>,
    /// The node's endpoint as seen by the sender's WireGuard, while it receives packets from there.
    pub endpoint: Option<SocketAddr>,
}

/// Why a datagram is discarded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    #[error("more than {MAX_DATAGRAM} bytes")]
    TooLong,
    #[error("not a probe")]
    Form,
    #[error("version {0} is not known")]
    Version(u8),
    #[error("not sent by a daemon of this cluster")]
    Unproven,
}

#[derive(Serialize, Deserialize)]
struct Form {
    v: u8,
    k: char,
    q: u32,
    t: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    s: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    r: Vec<Row>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    l: Option<SocketAddr>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    n: BTreeMap<NodeId, SocketAddr>,
}

/// Node; claim (relay or 0, direct, version); round-trip time; reported (the same three fields); endpoint.
#[derive(Serialize, Deserialize)]
struct Row(NodeId, NodeId, u8, u64, Option<u32>, Option<NodeId>, Option<u8>, Option<u64>, Option<SocketAddr>);

impl Datagram {
    /// Serialises the datagram without a proof. If that would not fit in [`MAX_UDP_PAYLOAD`], it loses its
    /// neighbours first, then the endpoints of the report, then its last rows.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let k = match self.kind {
            Kind::Probe => 'p',
            Kind::Answer => 'a',
        };
        let mut form = Form {
            v: VERSION,
            k,
            q: self.number,
            t: self.stamp,
            s: self.answered_at,
            r: self.report.iter().take(MAX_NODES).map(row).collect(),
            l: self.local,
            n: self.neighbours.clone(),
        };
        loop {
            // Serialising numbers and addresses cannot fail.
            let bytes = serde_json::to_vec(&form).unwrap_or_default();
            if bytes.len() <= MAX_CONTENT {
                return bytes;
            }
            match form.r.iter_mut().rev().find(|row| row.8.is_some()) {
                _ if form.n.pop_last().is_some() => {}
                Some(row) => row.8 = None,
                None => drop(form.r.pop()),
            }
        }
    }

    /// Parses a received datagram, whatever its proof.
    ///
    /// # Errors
    /// [`Malformed`].
    pub fn parse(bytes: &[u8]) -> Result<Self, Malformed> {
        #[derive(Deserialize)]
        struct Version {
            v: u8,
        }
        if bytes.len() > MAX_DATAGRAM {
            return Err(Malformed::TooLong);
        }
        let Version { v } = serde_json::from_slice(bytes).map_err(|_| Malformed::Form)?;
        if v != VERSION {
            return Err(Malformed::Version(v));
        }
        let form: Form = serde_json::from_slice(bytes).map_err(|_| Malformed::Form)?;
        let kind = match form.k {
            'p' => Kind::Probe,
            'a' => Kind::Answer,
            _ => return Err(Malformed::Form),
        };
        if form.r.len() > MAX_NODES {
            return Err(Malformed::Form);
        }
        let report = form.r.into_iter().map(entry).collect();
        Ok(Self {
            kind,
            number: form.q,
            stamp: form.t,
            answered_at: form.s,
            report,
            local: form.l,
            neighbours: form.n,
        })
    }
}

fn row(entry: &Entry) -> Row {
    let (claim, reported) = (entry.claim, entry.reported);
    Row(
        entry.node,
        claim.via.unwrap_or(0),
        u8::from(claim.direct),
        claim.version,
        entry.rtt_us,
        reported.map(|claim| claim.via.unwrap_or(0)),
        reported.map(|claim| u8::from(claim.direct)),
        reported.map(|claim| claim.version),
        entry.endpoint,
    )
}

fn entry(row: Row) -> Entry {
    let claim = |via: NodeId, direct: u8, version| Claim {
        via: Some(via).filter(|via| *via != 0),
        direct: direct == 1,
        version,
    };
    let reported = match (row.5, row.6, row.7) {
        (Some(via), Some(direct), Some(version)) => Some(claim(via, direct, version)),
        _ => None,
    };
    Entry { node: row.0, claim: claim(row.1, row.2, row.3), rtt_us: row.4, reported, endpoint: row.8 }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::proof::Ends;
    use super::*;

    fn claims() -> impl Strategy<Value = Claim> {
        (any::<Option<NodeId>>(), any::<bool>(), any::<u64>()).prop_map(|(via, direct, version)| Claim {
            via: via.filter(|via| *via != 0),
            direct,
            version,
        })
    }

    fn entries() -> impl Strategy<Value = Entry> {
        (1_u32.., claims(), any::<Option<u32>>(), proptest::option::of(claims()), any::<Option<SocketAddr>>())
            .prop_map(|(node, claim, rtt_us, reported, endpoint)| {
                // Scope id and flow label are not transmitted.
                let endpoint = endpoint.map(|at| SocketAddr::new(at.ip(), at.port()));
                Entry { node, claim, rtt_us, reported, endpoint }
            })
    }

    proptest! {
            #[test]
            fn a_datagram_can_be_written_and_parsed(
                number: u32,
                stamp: u64,
                answered_at: Option<u64>,
                probe: bool,
                port: Option<u16>,
                report in proptest::collection::vec(entries(), 0..4),
            ) {
                let kind = if probe { Kind::Probe } else { Kind::Answer };
                let local = port.map(|port| SocketAddr::from(([192, 168, 1, 2], port)));
                let neighbours = local.map(|it| (number, it)).into_iter().collect();
    let datagram = Datagram { kind, number, stamp, answered_at, report, local, neighbours };
                prop_assert_eq!(Datagram::parse(&datagram.encode()), Ok(datagram));
            }

            #[test]
            fn a_report_of_sixteen_nodes_always_fits(report in proptest::collection::vec(entries(), 16)) {
                let (number, stamp, answered_at) = (u32::MAX, u64::MAX, None);
                let datagram = Datagram { kind: Kind::Probe, number, stamp, answered_at, report, local: None, neighbours: [].into() };
                let bytes = Ends { from: 1, to: 2 }.seal(&datagram, b"secret");
                prop_assert!(bytes.len() <= usize::from(MAX_UDP_PAYLOAD));
                prop_assert!(Datagram::parse(&bytes).is_ok());
            }

            #[test]
            fn no_input_causes_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..1300)) {
                let _ = Datagram::parse(&bytes);
            }

            #[test]
            fn no_json_document_causes_a_panic(
                text in r#"\{"v":1,"k":"[a-z]?","q":-?[0-9]{1,12},"t":[0-9]{1,22}(,"r":\[(\[([0-9]{1,12},|null,|"[0-9.:]*",){0,9}1?\],?){0,20}\])?\}"#,
            ) {
                let _ = Datagram::parse(text.as_bytes());
            }
        }

    #[test]
    fn a_typical_report_of_sixteen_nodes_keeps_all_endpoints() {
        let claim = Claim { via: None, direct: true, version: 1_763_840_000 };
        let report: Vec<Entry> = (1..=16)
            .map(|node| Entry {
                node,
                claim,
                rtt_us: Some(24_300),
                reported: Some(claim),
                endpoint: Some("203.113.123.123:51820".parse().unwrap()),
            })
            .collect();
        let (number, stamp, answered_at) = (100_000, 1_763_840_000_000_000, None);
        let datagram = Datagram {
            kind: Kind::Probe,
            number,
            stamp,
            answered_at,
            report,
            local: None,
            neighbours: [].into(),
        };
        assert_eq!(Datagram::parse(&datagram.encode()), Ok(datagram));
    }

    #[test]
    fn the_format_is_the_documented_one() {
        let text = br#"{"v":1,"k":"p","q":17,"t":81234567,"r":[[2,0,1,1763840000,812,0,1,1763840001,"203.0.113.7:51820"]]}"#;
        let datagram = Datagram::parse(text).unwrap();
        assert_eq!(datagram.encode(), text);
        assert_eq!(datagram.report[0].rtt_us, Some(812));
    }

    #[test]
    fn an_unknown_version_is_refused() {
        assert_eq!(Datagram::parse(br#"{"v":2,"x":[]}"#), Err(Malformed::Version(2)));
        assert_eq!(Datagram::parse(b"[]"), Err(Malformed::Form));
        assert_eq!(Datagram::parse(&[b' '; 1201]), Err(Malformed::TooLong));
    }
}
