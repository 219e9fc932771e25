//! Translates Corosync's events into those of the core.

use std::collections::BTreeSet;

use sfha_core::ids::Ring;
use sfha_core::{Event, LeaveReason, Member, NodeId};
use tracing::{debug, error, info, warn};

use crate::io::corosync::{CorosyncEvent, LeaveReason as CpgReason, Member as CpgMember};

/// Returns `None` if the core does not need the event. Of each member in `unparsable`, one bad message was logged.
pub(super) fn translate(
    event: CorosyncEvent,
    me: NodeId,
    unparsable: &mut BTreeSet<Member>,
) -> Option<Event> {
    let member = |member: CpgMember| Member { node: member.node, pid: member.pid };
    match event {
        CorosyncEvent::Connected { local } => {
            info!(node = local.node, "connected to corosync");
            if local.node != me {
                error!(corosync = local.node, sfha = me, "corosync runs with another node id");
            }
            Some(Event::Connected { member: member(local) })
        }
        CorosyncEvent::Disconnected { error, undelivered } => {
            warn!(error, undelivered, "connection to corosync lost");
            Some(Event::Disconnected)
        }
        CorosyncEvent::Quorum { quorate, ring, members } => {
            info!(quorate, ?members, ring = ring.seq, "quorum");
            let ring = Ring { node: ring.node, seq: ring.seq };
            Some(Event::Quorum { quorate, ring, members: members.into_iter().collect() })
        }
        CorosyncEvent::Votes { expected, total, needed, .. } => {
            Some(Event::Votes { total, expected, needed })
        }
        CorosyncEvent::Device { votes } => {
            info!(votes, "quorum device");
            Some(Event::Device { votes })
        }
        CorosyncEvent::Membership { members, left, .. } => {
            info!(?members, ?left, "group");
            let left: Vec<_> = left.into_iter().map(|(gone, why)| (member(gone), reason(why))).collect();
            unparsable.retain(|known| left.iter().all(|(gone, _)| gone != known));
            Some(Event::Membership { members: members.into_iter().map(member).collect(), left })
        }
        CorosyncEvent::Ring { ring, members } => {
            let ring = Ring { node: ring.node, seq: ring.seq };
            Some(Event::Ring { ring, members: members.into_iter().collect() })
        }
        CorosyncEvent::Message { from, payload } => match super::batches::decode(&payload) {
            Ok(messages) => {
                // Not the message: a command can hold the arguments of checks. `logging.record` has it.
                debug!(from = from.node, bytes = payload.len(), "delivered");
                let delivered = |message| Event::Delivered { from: member(from), message };
                Some(Event::Batch { events: messages.into_iter().map(delivered).collect() })
            }
            Err(error) => {
                // A member with another version of the program. The core does not count it as a member either.
                if unparsable.insert(member(from)) {
                    warn!(from = from.node, pid = from.pid, %error, "message cannot be parsed");
                }
                None
            }
        },
    }
}

fn reason(reason: CpgReason) -> LeaveReason {
    match reason {
        CpgReason::Leave => LeaveReason::Leave,
        CpgReason::NodeDown => LeaveReason::NodeDown,
        CpgReason::ProcDown => LeaveReason::ProcessDown,
        CpgReason::NodeUp | CpgReason::ProcUp | CpgReason::Undefined => LeaveReason::Undefined,
    }
}
