//! What each action of a cluster does in the harness.

use super::*;
use crate::fencing::Power;

impl Lab {
    pub(super) fn act(&mut self, id: NodeId, action: Action) {
        let (slow, action_id) = match action {
            Action::Multicast(mut message) => {
                if let GroupMessage::Hello(hello) = &mut message
                    && self.old.contains(&id)
                {
                    (hello.program, hello.format) = ("0.4.0".to_owned(), 4);
                }
                return self.net.sent.push_back((Self::member(id), message));
            }
            Action::Persist { id: action, state } => {
                if !self.slow.contains(&(id, Slow::Persist)) {
                    self.disks.insert(id, Arc::unwrap_or_clone(state));
                }
                (Slow::Persist, action)
            }
            Action::Expect { name, lost, .. } => {
                return self.vips.expected.push((id, name, lost.is_some()));
            }
            Action::Acquire { id: action, name, probe, lost, .. } => {
                self.vips.probed.extend(probe.then(|| name.clone()));
                let now = self.clock(id);
                let left = |lost: Lost| u64::try_from(lost.until.ms_from(now)).unwrap_or(0);
                self.vips.lingering.extend(lost.map(|lost| (name.clone(), left(lost))));
                self.done.push(format!("{id} acquire {name}"));
                self.on.entry(id).or_default().insert(name);
                (Slow::Acquire, action)
            }
            Action::Release { id: action, name, .. } => {
                self.done.push(format!("{id} release {name}"));
                if !self.slow.contains(&(id, Slow::Release)) {
                    self.on.entry(id).or_default().remove(&name);
                }
                (Slow::Release, action)
            }
            Action::StartService { id: action, name, service } => {
                if service.standby_unit.is_some() {
                    let names_it =
                        |disk: &&ClusterState| disk.last_runs.get(&name).is_some_and(|run| run.node == id);
                    let disks = self.disks.values().filter(names_it).count();
                    assert!(
                        disks * 2 > self.disks.len(),
                        "node {id} starts {name}, and {disks} disks know it"
                    );
                }
                self.unit_starts(id, &service.unit, &name);
                self.done.push(format!("{id} start {name}"));
                if !self.slow.contains(&(id, Slow::Start)) {
                    self.on.entry(id).or_default().insert(name);
                }
                (Slow::Start, action)
            }
            Action::Promote { id: action, name, .. } => {
                self.done.push(format!("{id} promote {name}"));
                self.on.entry(id).or_default().insert(name);
                (Slow::Start, action)
            }
            Action::Copy { id: action, name, step, context, .. } => {
                self.done.push(format!("{id} {step:?} {name}"));
                let answer = self.copies.answer(id, &name, step, *context);
                return self.net.datagrams.push_back((id, Event::CopyAnswered { id: action, name, answer }));
            }
            Action::RestartService { id: action, name, service } => {
                self.unit_starts(id, &service.unit, &name);
                self.done.push(format!("{id} restart {name}"));
                self.on.entry(id).or_default().insert(name);
                (Slow::Start, action)
            }
            Action::StopService { id: action, name, service } => {
                self.stops.insert((id, action), service.unit);
                self.done.push(format!("{id} stop {name}"));
                if !self.slow.contains(&(id, Slow::Stop)) {
                    self.on.entry(id).or_default().remove(&name);
                }
                (Slow::Stop, action)
            }
            Action::StartStandbyUnit { id: action, name, service } => {
                self.done.push(format!("{id} start standby of {name}"));
                self.unit_starts(id, &service.unit, &name);
                (Slow::Start, action)
            }
            Action::StopStandbyUnit { id: action, name, service } => {
                self.done.push(format!("{id} stop standby of {name}"));
                self.stops.insert((id, action), service.unit);
                (Slow::StopStandby, action)
            }
            Action::ProbeService { id: action, name, .. } => {
                self.done.push(format!("{id} probe {name}"));
                (Slow::Probe, action)
            }
            Action::ConfirmStopped { name } => return self.done.push(format!("{id} confirm {name}")),
            Action::Notify { nodes, notice } => {
                return self.direct.notices.push((self.now_ms, id, nodes, notice));
            }
            Action::CallCarrier { id: action, name, call, .. } => {
                return self.provider.call(id, action, name, &call);
            }
            Action::CancelCarrier { name } => return self.done.push(format!("{id} cancel {name}")),
            Action::EndRestore => return self.done.push(format!("{id} counts again")),
            Action::StoreLeases { leases } => return drop(self.last_leases.insert(id, leases)),
            Action::StoreCleanStops { .. } => return,
            Action::EndLeases => return self.leases_ended.push((self.now_ms, id)),
            Action::ReportPresence { nodes, presence } => {
                return self.direct.presences.push((nodes, presence));
            }
            Action::HandOver { to, handover } => return self.direct.handovers.push((to, handover)),
            Action::Announce { name } => return self.done.push(format!("{id} announce {name}")),
            Action::ReloadCorosync { id: action } => {
                self.done.push(format!("{id} reload"));
                (Slow::Reload, action)
            }
            Action::Answer { request, result } => {
                assert!(self.answers.insert(request, result).is_none(), "answered twice");
                return;
            }
            Action::Fence { id: run, call: PowerCall::Reach, .. } => {
                return self
                    .net
                    .datagrams
                    .push_back((id, Event::FenceFinished { id: run, outcome: Ok(Power::Unknown) }));
            }
            Action::Fence { id: run, node, call, .. } => return self.calls.push((id, run, node, call)),
            Action::Record(operator_action) => return self.operator_actions.push((id, operator_action)),
            Action::Survey { report, nodes, .. } => {
                let reaches = |to: &NodeId| {
                    self.net.paths.as_ref().is_some_and(|paths| paths.contains(&(id.min(*to), id.max(*to))))
                };
                let nodes: Vec<NodeId> = nodes.into_iter().filter(reaches).collect();
                let datagram = Box::new(Datagram { report: *report, instance: 0, is_full: true });
                let event = Event::Surveyed { datagram };
                return self.net.datagrams.extend(nodes.into_iter().map(|to| (to, event.clone())));
            }
            Action::SetLeaseTerms(_) | Action::Close(_) => {
                unreachable!("these cores have no keeper")
            }
            Action::LeaveRing => return self.done.push(format!("{id} leave the ring")),
            Action::ReturnToRing => return self.done.push(format!("{id} return to the ring")),
            Action::Leave => {
                self.left.insert(id);
                return;
            }
        };
        self.waiting.push((id, slow, action_id));
    }
}
