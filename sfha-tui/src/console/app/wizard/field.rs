//! The fields of a form.

use tui_input::{Input, InputRequest};

use crate::model::values;
use crate::text::escape::visible;

/// What a field asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Name {
    /// The node, peer, VIP or service that the operation is about.
    Target,
    /// The resources to move.
    Resources,
    /// Name of a new peer, VIP or service.
    New,
    /// Name of the cluster.
    Cluster,
    /// Name of this node.
    Here,
    /// Lifetime of a token.
    Expires,
    /// End of the maintenance.
    Until,
    /// An address in the mesh.
    MeshIp,
    /// This node's address in the mesh, with its prefix length.
    MeshCidr,
    /// Address of a VIP; its prefix length is optional.
    VipCidr,
    /// Address of a VIP that is not on the LAN.
    PublicIp,
    /// A DNS name that follows a VIP.
    Record,
    /// A unit, as `service add` takes it.
    Unit,
    /// The VIP of a new service.
    Address,
    /// What becomes of the data of a new service.
    Data,
    /// The VIPs and services that a service goes with.
    With,
    /// Name of a new health check.
    NewCheck,
    /// What a health check asks.
    Check,
    /// The service or VIP for which a check counts.
    Checked,
    /// Lists of nodes.
    Prefer,
    Only,
    Async,
    /// The node of a copy.
    Node,
    /// This variant and the next two are plain settings, named by their key in `config.yml`.
    Count(&'static str),
    Duration(&'static str),
    Flag(&'static str),
    StandbyUnit,
    Folders,
    Exclude,
    Include,
    Size,
    Snapshot,
    Site,
    Mtu,
    AutoRemove,
    /// On or off; open or close.
    Switch,
    Host,
    Port,
    User,
    File,
    /// Whether a service moves when it fails.
    Critical,
    /// A network interface.
    Interface,
    /// A WireGuard public key.
    PublicKey,
    /// Where a node is reached, as `HOST` or `HOST:PORT`.
    Endpoint,
    /// A join token.
    Token,
    /// Corosync's timing profile.
    Profile,
    /// The kind of fencing device.
    Provider,
    /// URL of the fencing API, or of the webhook that switches a node off.
    Url,
    /// URL of the webhook that reports whether a node is on.
    StatusUrl,
    /// Whether a successful request to the webhook proves that the node is off.
    Proof,
    /// Whether the watchdog is the second fencing level.
    Second,
    /// URL of the webhook that switches a node on.
    UnfenceUrl,
    /// Id of a Proxmox token.
    TokenId,
    /// The secret of the fencing device.
    Secret,
    /// SHA-256 fingerprint of a certificate.
    Fingerprint,
    /// Program of a fence agent.
    Program,
    /// Parameters of a fence agent.
    Options,
    /// What the fencing device calls a node; the label is the node's name.
    Guest,
}

/// One of several answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice {
    /// The answer; `None` leaves it to the daemon.
    pub value: Option<String>,
    /// The text shown for it.
    pub label: String,
}

impl Choice {
    pub(super) fn new(value: &str, label: String) -> Self {
        Self { value: Some(value.to_owned()), label: visible(&label) }
    }
}

/// One question of a form.
#[derive(Clone)]
pub struct Field {
    /// What it asks for.
    pub name: Name,
    /// Text before the field.
    pub label: String,
    /// Help shown while the field has the focus.
    pub hint: String,
    /// The text typed so far.
    pub input: Input,
    /// The possible answers; empty for free text.
    pub choices: Vec<Choice>,
    /// Index of the current choice.
    pub chosen: usize,
    /// While it has the focus, all its choices are shown in place of the form.
    pub is_list: bool,
    pub(super) optional: bool,
    /// Text and choice as they were offered.
    initial: (String, usize),
}

impl std::fmt::Debug for Field {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The input may be a token.
        f.debug_struct("Field").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Field {
    /// Whether the daemon's error names this field's setting, or quotes the value that was entered in it.
    pub(super) fn is_refused_by(&self, problem: &super::Problem) -> bool {
        let detail = |key: &str| problem.details.get(key).and_then(|it| it.as_str());
        let is_named = matches!(
            (self.name, detail("parameter")),
            (Name::Size, Some("size")) | (Name::Only, Some("only")) | (Name::Folders, Some("folders"))
        );
        let mut answers = self.input.value().split(',').map(str::trim).filter(|it| !it.is_empty());
        is_named || answers.any(|it| [detail("value"), detail("address")].contains(&Some(it)))
    }

    pub(super) fn text(name: Name, label: String, hint: String) -> Self {
        let (input, choices, initial) = (Input::default(), Vec::new(), (String::new(), 0));
        Self { name, label, hint, input, choices, chosen: 0, optional: false, is_list: false, initial }
    }

    /// With a default that the operator can change.
    pub(super) fn filled(mut self, value: &str) -> Self {
        self.initial.0 = visible(value);
        self.input = Input::new(self.initial.0.clone());
        self
    }

    pub(super) fn listed(mut self) -> Self {
        self.is_list = true;
        self
    }

    pub(super) fn optional(mut self) -> Self {
        self.optional = true;
        self
    }

    pub(super) fn choice(
        name: Name,
        label: String,
        hint: String,
        choices: Vec<Choice>,
        value: Option<&str>,
    ) -> Self {
        let chosen = choices.iter().position(|choice| choice.value.as_deref() == value).unwrap_or(0);
        let initial = (String::new(), chosen);
        Self {
            name,
            label,
            hint,
            input: Input::default(),
            choices,
            chosen,
            optional: true,
            is_list: false,
            initial,
        }
    }

    /// The answer; `None` if the field is empty.
    pub fn value(&self) -> Option<String> {
        if let Some(choice) = self.choices.get(self.chosen) {
            return choice.value.clone();
        }
        let typed = sfha_config::text::trim(self.input.value());
        // The daemon only reads the plain form of an address.
        let plain = match self.name {
            Name::MeshCidr => values::cidr(typed).ok(),
            Name::VipCidr => values::cidr(typed).or_else(|_| values::ip(typed)).ok(),
            Name::MeshIp => values::ip(typed).ok(),
            _ => None,
        };
        Some(plain.unwrap_or_else(|| typed.to_owned())).filter(|text| !text.is_empty())
    }

    /// Whether the operator changed it.
    pub fn touched(&self) -> bool {
        (self.input.value(), self.chosen) != (self.initial.0.as_str(), self.initial.1)
    }

    /// Whether the input is masked.
    pub fn secret(&self) -> bool {
        matches!(self.name, Name::Token | Name::Secret)
    }

    pub(super) fn edit(&mut self, request: InputRequest) {
        if self.choices.is_empty() {
            self.input.handle(request);
            return;
        }
        let last = self.choices.len() - 1;
        match request {
            InputRequest::GoToPrevChar => self.chosen = self.chosen.checked_sub(1).unwrap_or(last),
            InputRequest::GoToNextChar | InputRequest::InsertChar(' ') => {
                self.chosen = if self.chosen == last { 0 } else { self.chosen + 1 };
            }
            InputRequest::InsertChar(c) => {
                let begins = |choice: &Choice| choice.label.to_lowercase().starts_with(c);
                self.chosen = self.choices.iter().position(begins).unwrap_or(self.chosen);
            }
            _ => {}
        }
    }
}

/// The entries of an answer with commas.
pub(super) fn list(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect()
}

pub(super) fn millis(text: &str) -> Option<u64> {
    sfha_config::values::duration(text)?.as_millis().try_into().ok()
}
