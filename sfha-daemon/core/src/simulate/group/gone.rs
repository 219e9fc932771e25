//! Simulates the removal of nodes, and fencing drivers.

use std::time::Duration;

use super::{Group, MESSAGE_TIME, Scheduled};
use crate::cluster::may_stop_first;
use crate::event::Event;
use crate::fencing::{Power, PowerCall, RunId};
use crate::ids::{Member, NodeId, Ring};

/// How long a removed node keeps its Corosync running if the others need its vote until they have reloaded their
/// configuration.
const COROSYNC_STOP_DELAY: Duration = Duration::from_secs(4);

impl Group {
    /// A daemon leaves the group. If its node was removed, Corosync stops as well.
    pub(super) fn stop_removed(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get(&node) else { return };
        if machine.core.as_ref().is_none_or(|core| !core.is_removed()) {
            return;
        }
        let others = machine.ring.1.len().saturating_sub(1);
        let left = self.counted.iter().filter(|id| **id != node).count();
        let wait = if may_stop_first(left, others) { MESSAGE_TIME } else { COROSYNC_STOP_DELAY };
        self.after(wait, Scheduled::CorosyncStops(node));
    }

    /// An orderly leave, which the others see without a detection timeout.
    pub(super) fn stop_corosync(&mut self, node: NodeId) {
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.powered = false;
            machine.ring = (Ring { node, seq: 0 }, Default::default());
        }
        self.form_rings();
    }

    /// All nodes reload the node list according to the state of node `by`.
    pub(super) fn reload(&mut self, by: NodeId) {
        let Some(core) = self.core(by) else { return };
        self.counted = core.state().nodes.keys().copied().collect();
        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            self.report_quorum(node);
        }
    }

    /// A driver call succeeds.
    pub(super) fn fenced(&mut self, by: Member, id: RunId, node: NodeId, call: PowerCall) {
        if self.member(by.node) != Some(by) {
            return;
        }
        let runs = |group: &Self| group.machines.get(&node).is_some_and(|machine| machine.powered);
        let power = match call {
            PowerCall::Off => {
                if runs(self) {
                    self.switched_off = Some(self.now);
                    self.cut_power(node);
                }
                Power::Off
            }
            PowerCall::On => {
                let newest = self.core(by.node).map(|core| core.state().clone());
                if let Some(disk) = newest.filter(|_| !runs(self)) {
                    self.boot(node, disk);
                }
                Power::On
            }
            PowerCall::Reach => Power::Unknown,
            // A lost node counts as off, although it may only be unreachable: this gives the longest duration.
            PowerCall::Status if runs(self) => Power::On,
            PowerCall::Status => Power::Off,
        };
        self.queue.push_back((by.node, Event::FenceFinished { id, outcome: Ok(power) }));
    }
}
