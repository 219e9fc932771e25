//! Fencing while too few disks work to establish an epoch.
//!
//! With one of three nodes lost and one disk read-only, no command can be stored on a majority. Fencing still has to
//! happen. Its commands are then applied to a provisional copy of the state, which no disk and no other node gets. What
//! they record holds as long as the members stay the same, since no other side can have quorum meanwhile. The next
//! round discards the copy, and a node that is still missing is fenced again. If the disks recover first, it is stored.

use crate::cluster::membership::GroupContext;
use crate::state::command::Command;

/// Whether the group applies such a command now. The same on all members at the same point of the order.
pub(crate) fn applies(cx: &GroupContext<'_>, command: &Command) -> bool {
    // Without the disks of the others, a minority that is too old cannot make its reduced state the newest.
    if cx.membership.rounds.old_member().is_some() {
        return false;
    }
    cx.membership.rounds.is_established()
        || match command {
            Command::BeginEpoch { .. } => cx.membership.rounds.is_confirmed() && !cx.state.is_provisional(),
            Command::Fencing { .. } => cx.state.is_provisional(),
            _ => false,
        }
}
