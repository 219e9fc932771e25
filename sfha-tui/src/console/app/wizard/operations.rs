//! What the console can do to a cluster, one file per operation: its form, its plan, its request, its outcome.
//!
//! To add an operation: write a file with its `OPERATION`, declare the module, and add a line to the table of [`Kind`].

use serde::Serialize;
use serde_json::{Value, json};
use sfha_proto::fencing::FencedNodeParams;
use sfha_proto::mesh::TokenMade;
use sfha_proto::message::{NameParams, NodeParams, Right, method};
use sfha_proto::status::{ClusterStatus, NodeStatus, Phase};

use super::{Choice, Field, Name, Wizard};
use crate::console::app::{App, Item};
use crate::model::host::Need;
use crate::text::problem::Complaint;
use crate::text::words::Tone;
use crate::text::words::start::Start;
use crate::text::{format, t};
use sfha_proto::status::ServiceStatus;

mod confirm;
mod failover;
mod fence;
mod init;
mod join;
mod maintenance;
mod peer_add;
mod remove;
mod resource_maintenance;
mod rotate;
mod service_add;
mod service_cleanup;
mod service_remove;
mod service_restart;
mod service_start;
mod service_stop;
pub(super) mod setup;
mod standby;
mod start;
mod token;
mod unfence;
mod unstandby;
mod vip_add;
mod vip_add_via;
mod vip_remove;

macro_rules! operations {
    ($($kind:ident: $file:ident,)*) => {
        /// Names an operation.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Kind { $($kind),* }

        impl Kind {
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            pub fn operation(self) -> &'static Operation {
                match self { $(Self::$kind => &$file::OPERATION),* }
            }
        }
    };
}

// In the operation of the menu.
operations! {
    Start: start,
    Init: init,
    Join: join,
    Token: token,
    VipAdd: vip_add,
    VipAddVia: vip_add_via,
    VipRemove: vip_remove,
    ServiceAdd: service_add,
    ServiceRemove: service_remove,
    ServiceStop: service_stop,
    ServiceStart: service_start,
    ServiceRestart: service_restart,
    ServiceCleanup: service_cleanup,
    Failover: failover,
    Standby: standby,
    Unstandby: unstandby,
    Maintenance: maintenance,
    ResourceMaintenance: resource_maintenance,
    Rotate: rotate,
    PeerAdd: peer_add,
    Remove: remove,
    Setup: setup,
    Fence: fence,
    Unfence: unfence,
    Confirm: confirm,
}

impl Kind {
    /// Title of the operation, in the menu and on its window.
    pub fn title(self, app: &App) -> String {
        (self.operation().title)(app)
    }

    /// Explains the operation in a sentence or two.
    pub fn about(self, app: &App) -> String {
        (self.operation().about)(app)
    }
}

/// A line of a plan.
pub type Sentence = (Tone, String);
/// A method of the daemon and its parameters.
pub type MethodCall = (&'static str, Value);
type FollowUp = fn(&App, &Wizard) -> Option<Sentence>;
type Undo = Option<(Kind, Vec<Field>)>;

/// The parts of an operation. Most operations need only some of them; [`Operation::DEFAULT`] has the rest.
pub struct Operation {
    /// Title, in the menu and on the window.
    pub title: fn(&App) -> String,
    /// A sentence or two that explain it.
    pub about: fn(&App) -> String,
    /// It cannot be undone: the operator confirms it by typing the name of its target.
    pub destroys: bool,
    /// It creates or joins a cluster: the daemon is started for it, and enabled at boot afterwards.
    pub founds: bool,
    /// It starts the daemon if none runs.
    pub starts_daemon: bool,
    /// Its outcome is one line: the window closes and the footer shows the line.
    pub closes_when_done: bool,
    /// What a user needs for it.
    pub right: Right,
    /// Whether the menu offers it now.
    pub offered: fn(&App) -> bool,
    /// The target that follows from the selection, if any; an error is shown instead of the form.
    pub target: fn(&App, Option<&Item>) -> Result<Option<String>, Complaint>,
    /// The questions of the form, with the target filled in if it is known. Without questions there is no form.
    pub fields: fn(&App, Option<&str>) -> Vec<Field>,
    /// What will happen. The simulator adds what will move.
    pub plan: fn(&App, &Wizard) -> Vec<Sentence>,
    /// The event that the simulator is asked about, as `sfha simulate` spells it; `None` if nothing can move.
    pub event: fn(&App, &Wizard) -> Option<String>,
    /// The sentence for an event that moves nothing.
    pub nothing_moves: fn() -> String,
    /// The request that carries it out.
    pub request: fn(&App, &Wizard) -> MethodCall,
    /// The lines that report its success, from the daemon's result.
    pub outcome: fn(&Wizard, Value) -> Vec<String>,
    /// What a node needs to run the resource that it adds.
    pub need: fn(&Wizard) -> Option<Need>,
    /// For an operation that goes on after the daemon has accepted it: how far it is now.
    pub follow_up: Option<FollowUp>,
    /// The operation that reverses it, with its answers, from the daemon's result.
    pub undo: fn(&Wizard, &Value) -> Undo,
    /// The token in the daemon's result, if it made one.
    pub token: fn(&Value) -> Option<TokenMade>,
    /// Called when the form is opened.
    pub opened: fn(&mut App),
    /// Called when an answer changes.
    pub edited: fn(&mut App),
    /// Called when the form is complete.
    pub submitted: fn(&mut App),
}

impl Operation {
    const DEFAULT: Self = Self {
        title: |_| String::new(),
        about: |_| String::new(),
        destroys: false,
        founds: false,
        starts_daemon: false,
        closes_when_done: false,
        right: Right::Write,
        need: |_| None,
        follow_up: None,
        undo: |_, _| None,
        offered: |app| app.feed.cluster().is_some(),
        target: |_, _| Ok(None),
        fields: |_, _| Vec::new(),
        plan: |_, _| Vec::new(),
        event: |_, _| None,
        nothing_moves: || t!("plan-nothing"),
        request: |_, _| ("", Value::Null),
        outcome: |_, _| Vec::new(),
        token: |_| None,
        opened: |_| {},
        edited: |_| {},
        submitted: App::review,
    };
}

/// The request for that method.
pub(super) fn call(method: &'static str, params: impl Serialize) -> MethodCall {
    (method, serde_json::to_value(params).unwrap_or_else(|_| json!({})))
}

/// Whether this node can create or join a cluster.
fn outside_any_cluster(app: &App) -> bool {
    let none = app.feed.status.as_ref().is_none_or(|status| status.phase == Phase::Unconfigured);
    !app.demo && !app.feed.stopped() && none
}

fn has_mesh(app: &App) -> bool {
    app.feed.cluster().is_some_and(|status| status.mesh.enabled)
}

/// Asks for the target of the operation.
fn target_field(label: String, choices: Vec<Choice>, target: Option<&str>) -> Vec<Field> {
    vec![Field::choice(Name::Target, label, t!("hint-choice"), choices, target)]
}

/// A question that has this answer only.
fn answered(name: Name, label: String, value: String) -> Field {
    Field::choice(name, label, String::new(), names([value].into_iter()), None)
}

/// That operation, for the answer to a question of this one.
fn reversed(kind: Kind, wizard: &Wizard, name: Name) -> Undo {
    Some((kind, vec![answered(Name::Target, t!("field-name"), wizard.value(name)?)]))
}

/// Where the new resource runs, or why it does not.
fn started(app: &App, wizard: &Wizard) -> Option<Sentence> {
    Start::of(app.feed.status.as_ref()?, &wizard.text(Name::New), app.now).map(Start::sentence)
}

/// One choice for each name.
fn names(names: impl Iterator<Item = String>) -> Vec<Choice> {
    names.map(|name| Choice { value: Some(name.clone()), label: name }).collect()
}

/// The names of the services that fit.
fn services(app: &App, fits: fn(&ServiceStatus) -> bool) -> impl Iterator<Item = String> {
    let all = app.feed.cluster().into_iter().flat_map(|status| &status.services);
    all.filter(move |service| fits(service)).map(|service| service.name.clone())
}

/// The selected service, if it fits.
fn selected_service(app: &App, selected: Option<&Item>, fits: fn(&ServiceStatus) -> bool) -> Option<String> {
    services(app, fits).find(|name| matches!(selected, Some(Item::Service(it)) if it == name))
}

/// The names of all VIPs and services.
fn resources(app: &App) -> impl Iterator<Item = String> {
    let status = app.feed.cluster();
    let vips = status.into_iter().flat_map(|status| &status.vips).map(|vip| vip.name.clone());
    vips.chain(status.into_iter().flat_map(|status| &status.services).map(|service| service.name.clone()))
}

/// One choice for each node that fits.
fn nodes(app: &App, fits: impl Fn(&NodeStatus) -> bool) -> Vec<Choice> {
    let nodes = app.feed.status.iter().flat_map(|status| &status.nodes);
    names(nodes.filter(|node| fits(node)).map(|node| node.name.clone()))
}

/// The selected node, or the one that runs the selected resource, and whether it is on standby.
fn node_and_standby(app: &App, selected: Option<&Item>) -> Option<(String, bool)> {
    let node = app.node_of(selected?)?;
    let standby = app.feed.standby(&node)?;
    Some((node, standby))
}

/// The selected node, for what a node cannot do to itself.
fn other_node(app: &App, selected: Option<&Item>) -> Result<Option<String>, Complaint> {
    let node = selected.and_then(Item::node);
    let own = app.feed.status.as_ref().is_some_and(|status| node == Some(&status.node));
    if own { Err(Complaint(t!("notice-not-now"))) } else { Ok(node.map(str::to_owned)) }
}

/// Whether the node can be fenced: fencing is on, and it is another node.
fn can_be_fenced(status: &ClusterStatus, node: &NodeStatus) -> bool {
    status.fencing.enabled && node.name != status.node
}

/// Whether the node can be switched on again or confirmed as off: it also has to be away.
fn is_away(status: &ClusterStatus, node: &NodeStatus) -> bool {
    can_be_fenced(status, node) && !(node.online && node.daemon)
}

type Fits = fn(&ClusterStatus, &NodeStatus) -> bool;

/// Whether any node fits.
fn any_node(app: &App, fits: Fits) -> bool {
    app.feed.cluster().is_some_and(|status| status.nodes.iter().any(|node| fits(status, node)))
}

/// The name, if it is that of a node that fits.
fn fitting(app: &App, name: Option<String>, fits: Fits) -> Option<String> {
    let status = app.feed.status.as_ref()?;
    name.filter(|name| status.nodes.iter().any(|node| node.name == *name && fits(status, node)))
}

/// The question for one of the nodes that fit.
fn node_field(app: &App, target: Option<&str>, fits: Fits) -> Vec<Field> {
    let choices = nodes(app, |node| app.feed.status.as_ref().is_some_and(|status| fits(status, node)));
    target_field(t!("field-node"), choices, target)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::console::app::wizard::Stage;
    use crate::console::app::{Look, Palette};

    #[test]
    fn every_operation_has_a_title_an_explanation_and_a_request() {
        let look = Look { palette: Palette::Sixteen, utf8: true };
        let app = App::new(jiff::Timestamp::UNIX_EPOCH, jiff::tz::TimeZone::UTC, look, false);
        for kind in Kind::ALL {
            assert!(!kind.title(&app).is_empty() && !kind.about(&app).is_empty(), "{kind:?}");
            let (method, _) = (kind.operation().request)(&app, &Wizard::new(*kind, Vec::new(), Stage::Form));
            assert!(!method.is_empty(), "{kind:?}");
        }
    }
}
