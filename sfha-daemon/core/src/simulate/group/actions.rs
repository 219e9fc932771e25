//! Carries out a core's actions: each takes as long as it may, and succeeds unless it is known to fail.

use std::time::Duration;

use sfha_proto::carrier::Routed;
use sfha_proto::status::ResourceProblem;

use super::{ADDRESS_TIME, DISK_TIME, Group, MESSAGE_TIME, PROBE_TIME, ResourceState, Scheduled, ms};
use crate::action::Action;
use crate::carrier::Answer;
use crate::event::Event;
use crate::fencing::PowerCall;
use crate::ids::{ActionId, Member, NodeId};
use crate::probing::silence::Lost;

impl Group {
    pub(super) fn act(&mut self, node: NodeId, action: Action) {
        let Some(member) = self.member(node) else { return };
        match action {
            Action::Multicast(said) => self.after(MESSAGE_TIME, Scheduled::Ordered(member, Box::new(said))),
            Action::Persist { id, .. } => self.after(DISK_TIME, Scheduled::Ended(member, id, None, Ok(()))),
            Action::Expect { name, lost, .. } => {
                self.expected.extend(lost.map(|_| ((node, name), self.now)));
            }
            Action::Acquire { id, name, probe, lost, .. } => {
                if let Some(problem) = self.refused.get(&(node, name.clone())).cloned() {
                    return self.after(ADDRESS_TIME, Scheduled::Ended(member, id, None, Err(problem)));
                }
                let expected = self.expected.remove(&(node, name.clone())).unwrap_or(self.now);
                let asked = |lost: Lost| lost.free_at(Some(expected)).since(self.now);
                let takes = ADDRESS_TIME
                    + lost.map_or(Duration::ZERO, asked)
                    + if probe { PROBE_TIME } else { Duration::ZERO };
                self.schedule_end(member, id, name, ResourceState::Starting, takes);
            }
            Action::Release { id, name, .. } => {
                self.schedule_end(member, id, name, ResourceState::Stopping, ADDRESS_TIME);
            }
            Action::Copy { id, name, step, .. } => {
                let answer = self.core(node).and_then(|core| core.assumed_answer(&name, step));
                self.queue.extend(answer.map(|answer| (node, Event::CopyAnswered { id, name, answer })));
            }
            Action::StartService { id, name, service } | Action::Promote { id, name, service, .. } => {
                self.schedule_end(member, id, name, ResourceState::Starting, ms(service.start_timeout_ms));
            }
            Action::RestartService { id, name, service } => {
                self.set_state(node, &name, ResourceState::Stopped);
                let takes = ms(service.start_timeout_ms.saturating_add(service.stop_timeout_ms));
                self.schedule_end(member, id, name, ResourceState::Starting, takes);
            }
            Action::StopService { id, name, service } => {
                let takes = self.stop_time(node, &name, ms(service.stop_timeout_ms));
                self.schedule_end(member, id, name, ResourceState::Stopping, takes);
            }
            Action::ProbeService { id, .. } => {
                self.queue.push_back((node, Event::ActionFinished { id, outcome: Ok(()) }));
            }
            Action::ConfirmStopped { .. }
            | Action::StoreLeases { .. }
            | Action::StoreCleanStops { .. }
            | Action::EndRestore => {}
            Action::EndLeases => {
                if let Some(machine) = self.machines.get_mut(&node) {
                    machine.leases_ended = Some(self.now);
                }
            }
            Action::StartStandbyUnit { id, service, .. } => {
                self.after(ms(service.start_timeout_ms), Scheduled::Ended(member, id, None, Ok(())));
            }
            Action::StopStandbyUnit { id, service, .. } => {
                self.after(ms(service.stop_timeout_ms), Scheduled::Ended(member, id, None, Ok(())));
            }
            // How long a provider takes cannot be known: it has the address wherever it is wanted.
            Action::CallCarrier { id, name, .. } => {
                let server = node.to_string();
                let outcome = Ok(Answer::Seen { routed: Routed::To(server.clone()), server });
                self.queue.push_back((node, Event::CarrierAnswered { id, name, outcome }));
            }
            Action::Announce { .. }
            | Action::CancelCarrier { .. }
            | Action::SetLeaseTerms(_)
            | Action::Close(_)
            | Action::LeaveRing
            | Action::ReturnToRing
            | Action::Survey { .. }
            | Action::Notify { .. }
            | Action::ReportPresence { .. }
            | Action::HandOver { .. } => {}
            Action::Answer { request, result } => drop(self.answers.insert(request, result)),
            Action::Fence { id, node, call, deadline_ms, .. } => {
                let time = if call == PowerCall::Reach { MESSAGE_TIME } else { ms(deadline_ms) };
                self.after(time, Scheduled::Fenced(member, id, node, call));
            }
            Action::ReloadCorosync { id } => self.after(DISK_TIME, Scheduled::Reloaded(member, id)),
            Action::Record(_) => {}
            Action::Leave => self.after(MESSAGE_TIME, Scheduled::Left(member)),
        }
    }

    /// On a node that is cut off, the guard ends a service before its stop timeout.
    fn stop_time(&self, node: NodeId, name: &str, timeout: Duration) -> Duration {
        let core = self.core(node).filter(|core| !core.is_quorate());
        let ended = core.and_then(|_| self.machines.get(&node)?.leases_ended);
        let end = ended.and_then(|ended| Some(ended + *self.guarded.get(name)?));
        end.map_or(timeout, |end| timeout.min(end.since(self.now)))
    }

    fn schedule_end(
        &mut self,
        member: Member,
        id: ActionId,
        name: String,
        state: ResourceState,
        takes: Duration,
    ) {
        self.set_state(member.node, &name, state);
        let (end, stuck) = match state {
            ResourceState::Stopping => {
                (ResourceState::Stopped, self.stuck.contains(&(member.node, name.clone())))
            }
            _ => (ResourceState::Active, false),
        };
        let outcome = if stuck { Err(ResourceProblem::StopFailed) } else { Ok(()) };
        self.after(takes, Scheduled::Ended(member, id, Some((name, end)), outcome));
    }
}
