//! The services of other nodes for which a stopping daemon stays, because its machine may be shutting down.

use sfha_proto::replication::CopyState;

use crate::cluster::grants::GrantContext;

/// Whether this daemon, if it is stopping, keeps its vote and its copy for that service.
///
/// A holder that is stopping too needs the vote until its service has ended, and the copy for its last writes. Any other
/// holder gets a few seconds: to record that the copy is out of sync, and to begin its own stop if quorum is about to end.
pub(crate) fn stays_for(cx: &GrantContext<'_>, name: &str) -> bool {
    let mut copies = cx.ledger.copies.get(name).into_iter().flatten();
    let primary = copies.find_map(|(node, copy)| (copy.state == CopyState::Primary).then_some(*node));
    let holder = cx.ledger.holder(name).or(primary);
    let Some(holder) = holder.filter(|it| *it != cx.me && cx.membership.daemons().contains(it)) else {
        return false;
    };
    let would_miss_writes =
        cx.state.is_in_sync(name, cx.me) && cx.state.replicas_of(name).is_some_and(|it| !it.is_durable());
    let (nodes, leaving) = (cx.state.nodes.len(), &cx.membership.leaving);
    // Of two daemons that stop at once, the later one knows of the other once its own notice has come back.
    let staying = cx.membership.daemons().difference(&cx.ledger.leaving).count();
    let may_end_quorum = nodes > 2 && (!leaving.is_announced() || 2 * staying <= nodes);
    cx.membership.is_quorate()
        && (cx.ledger.leaving.contains(&holder)
            || (leaving.is_patient() && (would_miss_writes || may_end_quorum)))
}
