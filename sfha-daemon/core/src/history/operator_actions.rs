//! What operators have done.
//!
//! The core reports a command before the status that shows its effect. The events of that status get the author and
//! the differences that they are about. The other differences of the command become one `config-changed`.

use sfha_proto::config::EntryKind;
use sfha_proto::history::{Author, Difference, Edit, EventKind, HistoryEvent};

use super::differences::{differences, differences_by_operator, short};
use super::{Draft, Moment, Recent, Tracker};
use crate::action::OperatorAction;
use crate::agreement::message::{Asked, Note};

/// Most differences that an event lists.
const MAX_DIFFERENCES: usize = 20;

/// A command that no event has reported yet.
#[derive(Debug)]
pub(super) struct Unreported {
    by: Author,
    /// Of the state after it.
    version: u64,
    differences: Vec<Difference>,
    /// The node whose fencing it is about.
    fenced: Option<String>,
}

impl Tracker {
    /// Reports what an operator has asked for. A change of the state is reported with the next status.
    pub fn operator_action(&mut self, operator_action: OperatorAction, now: Moment) -> Vec<HistoryEvent> {
        self.now = now;
        match operator_action {
            OperatorAction::Changed { by, before, after } => {
                let step = after.fencing.history.iter().last().filter(|_| before.fencing != after.fencing);
                self.unreported.push(Unreported {
                    by: bounded(&by),
                    version: after.version,
                    differences: differences_by_operator(&before, &after),
                    fenced: step.map(|step| after.node_name(step.node)),
                });
            }
            OperatorAction::Asked(Note { by, asked }) => {
                for draft in requests(asked, &by) {
                    self.emit(draft);
                }
                self.events.iter_mut().for_each(|event| event.by = Some(bounded(&by)));
            }
        }
        self.finish()
    }

    /// Gives the new events their authors and differences.
    pub(super) fn name_authors(&mut self) {
        for event in self.events.iter_mut().filter(|event| event.by.is_none()) {
            // Of several commands about the same thing, the status shows the last.
            for command in self.unreported.iter_mut().rev() {
                let own: Vec<_> = command.differences.extract_if(.., |it| is_about(event, it)).collect();
                let fenced = command.fenced.take_if(|node| is_fencing_of(event, node));
                if fenced.is_some() || !own.is_empty() {
                    (event.by, event.changes) = (Some(command.by.clone()), own);
                    break;
                }
            }
        }
    }

    /// Reports what is left of the commands. Returns whether there were any.
    pub(super) fn report_commands(&mut self) -> bool {
        self.name_authors();
        let commands = std::mem::take(&mut self.unreported);
        let were_any = !commands.is_empty();
        for command in commands.into_iter().filter(|command| !command.differences.is_empty()) {
            self.config_changed(command.version, Some(command.by), command.differences);
        }
        were_any
    }

    /// Reports a change that a daemon has made by itself.
    pub(super) fn changed_without_author(&mut self, version: u64) {
        let states = self.compared_state.as_ref().zip(self.state.as_ref());
        let found = states.map(|(before, after)| differences(before, after));
        // The state also has what is no setting, such as where a service runs.
        if found.as_ref().is_none_or(|found| !found.is_empty()) {
            self.config_changed(version, None, found.unwrap_or_default());
        }
    }

    fn config_changed(&mut self, version: u64, by: Option<Author>, mut changes: Vec<Difference>) {
        self.emit(Draft::new(EventKind::ConfigChanged).detail(version.to_string()));
        let more = changes.len().checked_sub(MAX_DIFFERENCES).filter(|more| *more > 0);
        changes.truncate(MAX_DIFFERENCES);
        if let Some(event) = self.events.last_mut() {
            (event.by, event.changes, event.more_changes) = (by, changes, more);
        }
    }

    /// An operator's recent request to move a resource, unless the resource has become active since.
    pub(super) fn requested_move(&self, name: &str) -> Option<u64> {
        use EventKind::{
            FailoverRequested, RestartRequested, ServiceMoved, ServiceStarted, VipMoved, VipServed,
        };
        let is = |event: &Recent, kinds: &[EventKind]| {
            kinds.contains(&event.kind) && event.resource.as_deref() == Some(name)
        };
        self.lasting_event(
            |event| is(event, &[FailoverRequested, RestartRequested]),
            |event| is(event, &[VipMoved, VipServed, ServiceMoved, ServiceStarted]),
        )
    }
}

/// The names come from another node, which may only be about to join.
fn bounded(by: &Author) -> Author {
    Author { user: short(&by.user), login: by.login.as_deref().map(short), node: short(&by.node) }
}

fn requests(asked: Asked, by: &Author) -> Vec<Draft> {
    match asked {
        Asked::Move { names, to } => {
            let draft = Draft::new(EventKind::FailoverRequested).node(&to).moved(None, Some(&to));
            names.iter().map(|name| draft.clone().resource(name)).collect()
        }
        Asked::CleanUp { name } => vec![Draft::new(EventKind::CleanupRequested).resource(&name)],
        Asked::Restart { name } => vec![Draft::new(EventKind::RestartRequested).resource(&name)],
        Asked::MeshDown => vec![Draft::new(EventKind::MeshDownRequested).node(&by.node)],
        Asked::Command { .. } | Asked::Other => Vec::new(),
    }
}

/// Whether the event reports this difference.
fn is_about(event: &HistoryEvent, difference: &Difference) -> bool {
    let Difference { kind, name, action, field, to, .. } = difference;
    let entry =
        |wanted: EntryKind, edit: Edit, subject| *kind == wanted && *action == edit && name == subject;
    let set = |wanted: &str, on: bool| field.as_deref() == Some(wanted) && *to == Some(on.to_string());
    let is_end_time = || field.as_deref() == Some("maintenance_until");
    match event.kind {
        EventKind::VipAdded => entry(EntryKind::Vip, Edit::Added, &event.resource),
        EventKind::VipRemoved => entry(EntryKind::Vip, Edit::Removed, &event.resource),
        EventKind::ServiceAdded => entry(EntryKind::Service, Edit::Added, &event.resource),
        EventKind::ServiceRemoved => entry(EntryKind::Service, Edit::Removed, &event.resource),
        EventKind::NodeAdded => entry(EntryKind::Node, Edit::Added, &event.node),
        EventKind::NodeRemoved => entry(EntryKind::Node, Edit::Removed, &event.node),
        EventKind::StandbyOn => entry(EntryKind::Node, Edit::Changed, &event.node) && set("standby", true),
        EventKind::StandbyOff => entry(EntryKind::Node, Edit::Changed, &event.node) && set("standby", false),
        EventKind::MaintenanceOn => set("maintenance", true) || (is_end_time() && to.is_some()),
        EventKind::MaintenanceOff => set("maintenance", false) || (is_end_time() && to.is_none()),
        _ => false,
    }
}

fn is_fencing_of(event: &HistoryEvent, node: &str) -> bool {
    let is_asked_for = match event.kind {
        EventKind::FencingStarted => event.detail.as_deref() == Some("requested"),
        kind => matches!(kind, EventKind::FencingConfirmed | EventKind::UnfenceBegun),
    };
    is_asked_for && event.node.as_deref() == Some(node)
}
