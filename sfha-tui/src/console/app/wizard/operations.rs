//! What the console can do to a cluster, one file for an operation or a few related ones: its form, its plan, its request, its outcome.
//!
//! To add an operation: write its [`Operation`], and add a line to the table of [`Kind`].

use serde::Serialize;
use serde_json::{Value, json};
use sfha_proto::fencing::FencedNodeParams;
use sfha_proto::mesh::TokenMade;
use sfha_proto::message::{NameParams, NodeParams, Right, method};
use sfha_proto::status::{ClusterStatus, NodeStatus, Phase};

use super::field::{list, millis};
use super::load::Load;
use super::{Choice, Field, Name, Wizard};
use crate::console::app::{App, Item};
use crate::jobs::Job;
use crate::model::host::Need;
use crate::text::problem::Complaint;
use crate::text::words::start::Start;
use crate::text::words::{Sentence, Tone};
use crate::text::{format, t};
use sfha_proto::status::ServiceStatus;

mod alerts;
mod checks;
mod confirm;
mod copies;
mod drill;
mod failover;
mod fence;
mod init;
mod join;
mod machine;
mod maintenance;
mod members;
mod mesh;
mod peer_add;
mod protect;
mod qdevice;
mod remove;
mod resource_maintenance;
mod rotate;
mod service_cleanup;
mod service_remove;
mod service_restart;
mod service_start;
mod service_stop;
mod settings;
pub(super) mod setup;
mod standby;
mod start;
mod token;
mod unfence;
mod unstandby;
mod vip_add;
mod vip_add_via;
mod vip_announce;
mod vip_remove;
mod volumes;
mod watch;

macro_rules! operations {
    ($($group:ident { $($kind:ident: $operation:path,)* })*) => {
        /// A page of the menu.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Group { $($group),* }

        /// Names an operation.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Kind { $($($kind,)*)* }

        impl Kind {
            pub const ALL: &[Self] = &[$($(Self::$kind,)*)*];

            pub fn operation(self) -> &'static Operation {
                match self { $($(Self::$kind => &$operation,)*)* }
            }

            pub fn group(self) -> Group {
                match self { $($(Self::$kind)|* => Group::$group),* }
            }
        }
    };
}

// In the order of the menu.
operations! {
    Services {
        Protect: protect::OPERATION,
        ServiceSet: settings::SERVICE,
        ServiceStop: service_stop::OPERATION,
        ServiceStart: service_start::OPERATION,
        ServiceRestart: service_restart::OPERATION,
        ServiceCleanup: service_cleanup::OPERATION,
        ResourceMaintenance: resource_maintenance::OPERATION,
        ServiceRemove: service_remove::OPERATION,
        CheckAdd: checks::ADD,
        CheckSet: checks::SET,
        CheckRemove: checks::REMOVE,
    }
    Vips {
        VipAdd: vip_add::OPERATION,
        VipAddVia: vip_add_via::OPERATION,
        VipSet: settings::VIP,
        VipAnnounce: vip_announce::OPERATION,
        VipRemove: vip_remove::OPERATION,
    }
    Data {
        RestartCopies: copies::RESTART,
        Rebuild: copies::REBUILD,
        AcceptLoss: copies::ACCEPT_LOSS,
        VolumeGrow: volumes::GROW,
        VolumeRestore: volumes::RESTORE,
        VolumeForget: volumes::FORGET,
    }
    Nodes {
        Failover: failover::OPERATION,
        Standby: standby::OPERATION,
        Unstandby: unstandby::OPERATION,
        Token: token::OPERATION,
        Revoke: members::REVOKE,
        Site: members::SITE,
        Witness: members::WITNESS,
        Remove: remove::OPERATION,
        Leave: members::LEAVE,
    }
    Mesh {
        PeerAdd: peer_add::OPERATION,
        Rotate: rotate::OPERATION,
        Hosts: mesh::HOSTS,
        Endpoint: mesh::ENDPOINT,
        Mtu: mesh::MTU,
        AutoRemove: mesh::AUTO_REMOVE,
    }
    Failures {
        Setup: setup::OPERATION,
        Fence: fence::OPERATION,
        Unfence: unfence::OPERATION,
        Confirm: confirm::OPERATION,
        DeviceSet: qdevice::SET,
        DeviceRemove: qdevice::REMOVE,
        Profile: members::PROFILE,
        Drill: drill::OPERATION,
        AlertAdd: alerts::ADD,
        AlertTest: alerts::TEST,
        AlertRemove: alerts::REMOVE,
    }
    Cluster {
        Start: start::OPERATION,
        Init: init::OPERATION,
        Join: join::OPERATION,
        Maintenance: maintenance::OPERATION,
        Doctor: machine::DOCTOR,
        Firewall: machine::FIREWALL,
        Reload: settings::RELOAD,
        Secrets: members::SECRETS,
        Backup: machine::BACKUP,
        Report: machine::REPORT,
    }
}

impl Group {
    pub fn title(self) -> String {
        match self {
            Self::Services => t!("menu-services"),
            Self::Vips => t!("menu-vips"),
            Self::Data => t!("menu-data"),
            Self::Nodes => t!("menu-nodes"),
            Self::Mesh => t!("menu-mesh"),
            Self::Failures => t!("menu-failures"),
            Self::Cluster => t!("menu-cluster"),
        }
    }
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

/// A method of the daemon and its parameters.
pub type MethodCall = (&'static str, Value);
type FollowUp = fn(&App, &Wizard) -> Vec<Sentence>;
type MakeJob = fn(&App, &Wizard) -> Job;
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
    /// What the form needs first.
    pub loads: Option<Load>,
    /// The questions of the form, with the target filled in if it is known. Without questions there is no form.
    pub fields: fn(&App, Option<&str>) -> Vec<Field>,
    /// What will happen. The simulator adds what will move.
    pub plan: fn(&App, &Wizard) -> Vec<Sentence>,
    /// A job that changes nothing, and completes the plan.
    pub preview: Option<MakeJob>,
    /// The event that the simulator is asked about, as `sfha simulate` spells it; `None` if nothing can move.
    pub event: fn(&App, &Wizard) -> Option<String>,
    /// The sentence for an event that moves nothing.
    pub nothing_moves: fn() -> String,
    /// The request that carries it out.
    pub request: fn(&App, &Wizard) -> MethodCall,
    /// Or the job that does, which has its own outcome.
    pub job: Option<MakeJob>,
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
        loads: None,
        preview: None,
        job: None,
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
fn started(app: &App, wizard: &Wizard) -> Vec<Sentence> {
    let start =
        app.feed.status.as_ref().and_then(|status| Start::of(status, &wizard.text(Name::New), app.now));
    Vec::from_iter(start.map(Start::sentence))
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

/// The service of that name, or the first that fits.
fn service<'a>(
    app: &'a App,
    name: Option<&str>,
    fits: fn(&ServiceStatus) -> bool,
) -> Option<&'a ServiceStatus> {
    app.feed.status.as_ref()?.services.iter().find(|it| fits(it) && name.is_none_or(|name| name == it.name))
}

/// Asks for one of the services that fit.
fn service_field(app: &App, target: Option<&str>, fits: fn(&ServiceStatus) -> bool) -> Vec<Field> {
    target_field(t!("field-service"), names(services(app, fits)), target)
}

/// Asks yes or no, with the texts of both in this order. Only yes is an answer.
fn switch(name: Name, label: String, hint: String, [yes, no]: [String; 2], is_on: bool) -> Field {
    let choices = vec![Choice::new("yes", yes), Choice { value: None, label: no }];
    Field::choice(name, label, hint, choices, is_on.then_some("yes"))
}

/// The selected service, if it fits.
fn selected_service(app: &App, selected: Option<&Item>, fits: fn(&ServiceStatus) -> bool) -> Option<String> {
    services(app, fits).find(|name| matches!(selected, Some(Item::Service(it)) if it == name))
}

/// The names of all VIPs and services.
pub(super) fn resources(app: &App) -> impl Iterator<Item = String> {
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
    fn every_operation_has_a_title_an_explanation_and_a_request_or_a_job() {
        let look = Look { palette: Palette::Sixteen, utf8: true };
        let app = App::new(jiff::Timestamp::UNIX_EPOCH, jiff::tz::TimeZone::UTC, look, false);
        for kind in Kind::ALL {
            assert!(!kind.title(&app).is_empty() && !kind.about(&app).is_empty(), "{kind:?}");
            let (method, _) = (kind.operation().request)(&app, &Wizard::new(*kind, Vec::new(), Stage::Form));
            assert_eq!(method.is_empty(), kind.operation().job.is_some(), "{kind:?}");
        }
    }
}
