//! The datagram of the survey: a JSON document, padded with spaces to test the path.
//!
//! ```json
//! {"v":1,"survey":{"ids":[1,2,3],"rows":[[0,3601200000,4,1804,2,true,0,0]],"clones":0,"instance":77},"proof":"…"}
//! ```
//!
//! The first row is the sender's. Its fields are those of [`Row`], in their order. A node is an index into `ids`, and a
//! set of nodes a bit mask of such indexes, so that the rows of the largest cluster fit.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Datagram, Report, Row};
use crate::ids::NodeId;
use crate::probing::packet::MAX_UDP_PAYLOAD;
use crate::probing::path::wire::MAX_DATAGRAM;
use crate::state::MAX_NODES;
use crate::state::token::{is_proven, prove};
use crate::time::Time;

type PackedRow = (usize, Time, u64, Option<u64>, u16, bool, u64, u64);

#[derive(Serialize, Deserialize)]
struct Table {
    ids: Vec<NodeId>,
    rows: Vec<PackedRow>,
    clones: u64,
    instance: u32,
}

#[derive(Serialize, Deserialize)]
struct Form {
    v: u8,
    survey: Table,
    proof: String,
}

impl Table {
    /// The text that is proven.
    fn text(&self) -> String {
        format!("survey {}", serde_json::to_string(self).unwrap_or_default())
    }
}

impl Report {
    /// Serialises the report, with a proof for members with the same secret.
    #[must_use]
    pub fn encode(&self, instance: u32, secret: &[u8]) -> Vec<u8> {
        let rows = || [&self.own].into_iter().chain(&self.heard);
        let named = rows()
            .flat_map(|row| [&row.node].into_iter().chain(&row.hears).chain(&row.avoids).chain(&row.evicts));
        let ids: Vec<NodeId> =
            named.chain(&self.clones).copied().collect::<BTreeSet<_>>().into_iter().collect();
        let mask = |nodes: &BTreeSet<NodeId>| -> u64 {
            ids.iter().zip(0..u64::BITS).filter(|(id, _)| nodes.contains(id)).map(|(_, bit)| 1 << bit).sum()
        };
        let pack = |row: &Row| {
            let (index, holds) =
                (ids.partition_point(|id| *id < row.node), row.holds.try_into().unwrap_or(u16::MAX));
            (
                index,
                row.sent,
                mask(&row.hears),
                row.ring,
                holds,
                row.is_troubled,
                mask(&row.avoids),
                mask(&row.evicts),
            )
        };
        let survey = Table { rows: rows().map(pack).collect(), clones: mask(&self.clones), instance, ids };
        let proof = prove(&survey.text(), secret);
        serde_json::to_vec(&Form { v: 1, survey, proof }).unwrap_or_default()
    }
}

impl Datagram {
    /// `None` if it is malformed or was not made with this secret.
    #[must_use]
    pub fn parse(bytes: &[u8], secret: &[u8]) -> Option<Self> {
        let form = Some(bytes).filter(|bytes| bytes.len() <= MAX_DATAGRAM)?;
        let Form { v: 1, survey, proof } = serde_json::from_slice(form).ok()? else { return None };
        if survey.rows.len() > MAX_NODES || !is_proven(&survey.text(), &proof, secret) {
            return None;
        }
        let nodes = |mask: u64| -> BTreeSet<NodeId> {
            survey
                .ids
                .iter()
                .zip(0..u64::BITS)
                .filter(|(_, bit)| mask >> bit & 1 == 1)
                .map(|(id, _)| *id)
                .collect()
        };
        let mut rows =
            survey.rows.iter().map(|&(index, sent, hears, ring, holds, is_troubled, avoids, evicts)| {
                let (hears, avoids, evicts) = (nodes(hears), nodes(avoids), nodes(evicts));
                let node = *survey.ids.get(index)?;
                Some(Row { node, sent, hears, ring, holds: holds.into(), is_troubled, avoids, evicts })
            });
        let report =
            Report { own: rows.next()??, heard: rows.collect::<Option<_>>()?, clones: nodes(survey.clones) };
        Some(Self { report, instance: survey.instance, is_full: bytes.len() >= MAX_UDP_PAYLOAD.into() })
    }
}
