//! The last position of a primary that has stopped cleanly, which the next primary needs.
//!
//! Each node with a copy keeps it on its own disk. All nodes may shut down, and the primary may be the last to return.

use sfha_proto::replication::CopyState;

use super::copy_here;
use crate::action::Action;
use crate::agreement::replication::{CleanStop, CleanStops, CopyReport};
use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;

impl Local {
    /// Follows the reports of the last primaries, and has what changes written.
    pub(super) fn remember_clean_stops(&mut self, cx: &GrantContext<'_>, out: &mut Outbox) {
        let last = |name: &String| {
            let known = self.clean_stops.get(name).copied().filter(|it| !it.is_over(cx, name));
            Some((name.clone(), CleanStop::observe(cx, name).or(known)?))
        };
        let names = cx.state.copies.keys().filter(|name| copy_here(cx, name).is_some());
        let stops: CleanStops = names.filter_map(last).collect();
        if stops != self.clean_stops {
            self.clean_stops.clone_from(&stops);
            out.push(Action::StoreCleanStops { stops });
        }
    }
}

impl CleanStop {
    fn observe(cx: &GrantContext<'_>, name: &str) -> Option<Self> {
        cx.state.replicas_of(name).filter(|replicas| !replicas.is_durable())?;
        let record = cx.state.copies.get(name).filter(|record| record.primary != cx.me)?;
        // It runs as a copy again if a move that lacked its last writes has brought the service back.
        let has_stopped = |copy: &&CopyReport| matches!(copy.state, CopyState::Stopped | CopyState::Waiting);
        let number = cx.ledger.copy(name, record.primary).filter(has_stopped)?.number()?;
        (!cx.grants.candidates(cx).contains(&record.primary))
            .then_some(Self { generation: record.generation, number })
    }

    /// Whether there has been a primary since. A service that was removed and added again counts its generations anew.
    fn is_over(self, cx: &GrantContext<'_>, name: &str) -> bool {
        cx.state.copies.get(name).is_none_or(|record| {
            record.generation > self.generation
                || cx.ledger.copy(name, record.primary).is_some_and(|it| it.state == CopyState::Primary)
        })
    }

    /// That primary, if it had more, unless it is known to have lost it or to fail.
    pub(super) fn ahead_of(self, cx: &GrantContext<'_>, name: &str, position: u64) -> Option<NodeId> {
        let node = cx.state.copies.get(name).filter(|record| record.generation == self.generation)?.primary;
        let has_more = |copy: &CopyReport| {
            copy.state == CopyState::Starting
                || (cx.ledger.may_lead(cx.state, name, node) && copy.number() > Some(position))
        };
        let may_return =
            cx.state.data_nodes(name).any(|other| other == node) && !cx.ledger.is_unable(name, node);
        (self.number > position && may_return && cx.ledger.copy(name, node).is_none_or(has_more))
            .then_some(node)
    }
}
