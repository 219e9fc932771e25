//! The nodes that run a release with leases.
//! A node with an older release would not wait for the lease of a holder outside its ring.
//!
//! Each node stores this list on its own disk, so that a node that is missing at a cold start is still known to have
//! leases.

use std::collections::{BTreeMap, BTreeSet};

use crate::action::Action;
use crate::agreement::message::Hello;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId};

#[derive(Debug, Clone, Default)]
pub(crate) struct Upgraded {
    known: BTreeSet<NodeId>,
    /// The list on this node's disk. A node in it may have been downgraded while this node was off.
    remembered: BTreeSet<NodeId>,
}

impl Upgraded {
    pub(crate) fn read(&mut self, stored: BTreeSet<NodeId>) {
        self.remembered = stored;
    }

    pub(super) fn known(&self) -> &BTreeSet<NodeId> {
        &self.known
    }

    pub(super) fn remembered(&self) -> &BTreeSet<NodeId> {
        &self.remembered
    }

    /// Updates the known nodes from the hellos of a round. A remembered node only counts if the members are a majority
    /// and all remember it: one of them has then met that node most recently.
    pub(super) fn merge(&mut self, cx: &NodeContext<'_>, hellos: &BTreeMap<Member, Hello>) {
        let reports =
            || hellos.iter().filter_map(|(member, hello)| Some((member.node, hello.lease.as_ref()?)));
        self.known.extend(reports().flat_map(|(_, report)| &report.upgraded));
        if hellos.len() > cx.state.nodes.len() / 2 {
            let remembers =
                |hello: &Hello, node| hello.lease.as_ref().is_some_and(|it| it.remembered.contains(node));
            self.known
                .extend(self.remembered.iter().filter(|node| hellos.values().all(|it| remembers(it, node))));
        }
        self.known.retain(|node| !is_member(hellos, *node));
        self.known.extend(reports().map(|(node, _)| node));
    }

    /// Has the list on disk rewritten if the round has changed it.
    pub(super) fn remember(
        &mut self,
        cx: &NodeContext<'_>,
        out: &mut Outbox,
        hellos: &BTreeMap<Member, Hello>,
    ) {
        let missing = self.remembered.iter().filter(|node| !is_member(hellos, **node));
        let all = missing.chain(&self.known).filter(|node| cx.state.nodes.contains_key(node));
        let nodes: BTreeSet<NodeId> = all.copied().collect();
        if nodes != self.remembered {
            self.remembered.clone_from(&nodes);
            out.push(Action::StoreUpgraded { nodes });
        }
    }
}

fn is_member(hellos: &BTreeMap<Member, Hello>, node: NodeId) -> bool {
    hellos.keys().any(|member| member.node == node)
}
