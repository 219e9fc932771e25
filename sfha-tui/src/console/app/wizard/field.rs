//! The fields of a form, and what is valid in them.

use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sfha_proto::mesh::PeerStatus;
use tui_input::{Input, InputRequest};

use super::App;
use super::operations::setup::is_proxmox;
use crate::model::values;
use crate::model::{fencing_setup, token};
use crate::text::problem::Complaint;
use crate::text::t;

/// Longest name of a cluster, node, peer or resource, in characters.
const MAX_NAME_LENGTH: usize = 63;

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
    /// A systemd unit.
    Unit,
    /// The VIP or service that a new service goes with.
    With,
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
        Self { value: Some(value.to_owned()), label }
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
    optional: bool,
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
    pub(super) fn text(name: Name, label: String, hint: String) -> Self {
        let (input, choices, initial) = (Input::default(), Vec::new(), (String::new(), 0));
        Self { name, label, hint, input, choices, chosen: 0, optional: false, initial }
    }

    /// With a default that the operator can change.
    pub(super) fn filled(mut self, value: &str) -> Self {
        self.input = Input::new(value.to_owned());
        self.initial.0 = value.to_owned();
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
        Self { name, label, hint, input: Input::default(), choices, chosen, optional: true, initial }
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

/// Checks an answer.
pub(super) fn validate(app: &App, field: &Field) -> Result<(), Complaint> {
    let Some(value) = field.value() else {
        let empty = field.choices.is_empty() && !field.optional;
        return ensure(!empty, t!("wrong-empty"));
    };
    let status = app.feed.status.as_ref();
    match field.name {
        Name::New => {
            name(&value)?;
            let vip = status.is_some_and(|status| status.vips.iter().any(|vip| vip.name == value));
            let service = status.is_some_and(|status| status.services.iter().any(|s| s.name == value));
            let node = status.is_some_and(|status| status.nodes.iter().any(|node| node.name == value));
            let peer = peers(app).any(|peer| peer.name == value);
            ensure(!(vip || service || node || peer), t!("wrong-taken"))
        }
        Name::Cluster | Name::Here => name(&value),
        Name::Expires => values::duration(&value).map(drop).map_err(sentence),
        Name::Until => {
            values::until_from(&value, &app.now.to_zoned(app.zone.clone())).map(drop).map_err(sentence)
        }
        Name::MeshIp => {
            let ip: IpAddr =
                values::ip(&value).map_err(sentence)?.parse().map_err(|_| Complaint(t!("wrong-empty")))?;
            if let Some(mesh) = &app.feed.mesh
                && !within(ip, &mesh.address)
            {
                return Err(Complaint(t!("wrong-network", network = mesh.address.as_str())));
            }
            let own = app.feed.mesh.as_ref().and_then(|mesh| mesh.address.split('/').next());
            let taken = own == Some(value.as_str()) || peers(app).any(|peer| peer.ip == value);
            ensure(!taken, t!("wrong-taken"))
        }
        Name::MeshCidr | Name::VipCidr => {
            let bare = values::ip(&value).ok().filter(|_| field.name == Name::VipCidr);
            let cidr = bare.map_or_else(|| values::cidr(&value), Ok).map_err(sentence)?;
            let address = cidr.split('/').next();
            let taken =
                status.is_some_and(|s| s.vips.iter().any(|vip| vip.address.split('/').next() == address));
            ensure(field.name != Name::VipCidr || !taken, t!("wrong-taken"))
        }
        Name::PublicIp => values::ip(&value).map(drop).map_err(sentence),
        Name::Record => ensure(sfha_core::config::provider::domain(&value).is_some(), t!("wrong-record")),
        Name::PublicKey => {
            let key = STANDARD.decode(&value).ok().filter(|bytes| bytes.len() == 32);
            key.map(drop).ok_or_else(|| Complaint(t!("wrong-key")))
        }
        Name::Endpoint => endpoint(&value),
        Name::Token if !value.starts_with(token::PREFIX) => Err(Complaint(t!("wrong-token"))),
        Name::Unit if value.contains(|c: char| c.is_whitespace() || c == '/') => {
            Err(Complaint(t!("wrong-unit")))
        }
        Name::Url if is_proxmox(app) => ensure(fencing_setup::is_https(&value), t!("wrong-https")),
        Name::Url | Name::StatusUrl | Name::UnfenceUrl => {
            let scheme = value.starts_with("http://") || value.starts_with("https://");
            ensure(scheme, t!("wrong-url"))
        }
        Name::TokenId => {
            ensure(fencing_setup::is_token_id(&value), t!("wrong-token-id", example = "sfha@pve!fence"))
        }
        Name::Fingerprint => ensure(fencing_setup::is_fingerprint(&value), t!("wrong-fingerprint")),
        Name::Program => {
            let agent = value.starts_with("fence_") && fencing_setup::is_provider(&value);
            ensure(agent, t!("wrong-program"))
        }
        Name::Guest if is_proxmox(app) => ensure(fencing_setup::is_guest(&value), t!("wrong-guest")),
        Name::Guest | Name::Options | Name::Secret | Name::Provider | Name::Resources | Name::With => Ok(()),
        Name::Proof | Name::Second => Ok(()),
        Name::Unit | Name::Critical | Name::Target | Name::Interface | Name::Token | Name::Profile => Ok(()),
    }
}

fn ensure(valid: bool, error: String) -> Result<(), Complaint> {
    if valid { Ok(()) } else { Err(Complaint(error)) }
}

/// Turns an error of the command line, which follows a colon there, into a sentence.
fn sentence(text: String) -> Complaint {
    let mut chars = text.chars();
    let first = chars.next().into_iter().flat_map(char::to_uppercase);
    Complaint(first.chain(chars).chain(['.']).collect())
}

fn peers(app: &App) -> impl Iterator<Item = &PeerStatus> {
    app.feed.mesh.iter().flat_map(|mesh| &mesh.peers)
}

fn name(value: &str) -> Result<(), Complaint> {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    let valid = value.len() <= MAX_NAME_LENGTH && value.chars().all(fits) && !value.starts_with(['-', '.']);
    ensure(valid, t!("wrong-name"))
}

/// Accepts `HOST` and `HOST:PORT`; an IPv6 address with a port needs brackets.
fn endpoint(value: &str) -> Result<(), Complaint> {
    if value.contains(char::is_whitespace) {
        return Err(Complaint(t!("wrong-endpoint")));
    }
    if value.parse::<IpAddr>().is_ok() {
        return Ok(());
    }
    match value.rsplit_once(':') {
        None => Ok(()),
        Some((host, port)) if !host.is_empty() => values::port(port).map(drop).map_err(sentence),
        Some(_) => Err(Complaint(t!("wrong-endpoint"))),
    }
}

/// Whether the address is in the network, given as `ADDRESS/PREFIX`.
fn within(ip: IpAddr, network: &str) -> bool {
    let Some((base, prefix)) = network.split_once('/') else { return true };
    let (Ok(base), Ok(prefix)) = (base.parse::<IpAddr>(), prefix.parse::<u32>()) else { return true };
    let bits = |ip: IpAddr| match ip {
        IpAddr::V4(ip) => (u128::from(u32::from(ip)) << 96, 32),
        IpAddr::V6(ip) => (u128::from(ip), 128),
    };
    let ((a, length), (b, other)) = (bits(ip), bits(base));
    let shift = 128_u32.saturating_sub(prefix);
    length == other && (prefix == 0 || a >> shift == b >> shift)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_in_its_network_or_not() {
        let is = |ip: &str, network: &str| within(ip.parse().unwrap(), network);
        assert!(is("10.100.0.7", "10.100.0.1/24"));
        assert!(!is("10.100.1.7", "10.100.0.1/24"));
        assert!(!is("fd00::7", "10.100.0.1/24"));
        assert!(is("fd00::7", "fd00::1/64"));
        assert!(is("10.9.9.9", "0.0.0.0/0"));
    }

    #[test]
    fn endpoints_are_hosts_with_or_without_a_port() {
        for good in
            ["node2.example.org", "192.0.2.1", "192.0.2.1:51820", "[2001:db8::1]:51820", "2001:db8::1"]
        {
            assert_eq!(endpoint(good), Ok(()), "{good}");
        }
        for bad in ["192.0.2.1:99999", "host:", ":51820", "two words"] {
            let Complaint(complaint) = endpoint(bad).unwrap_err();
            assert!(complaint.starts_with(char::is_uppercase) && complaint.ends_with('.'), "{complaint}");
        }
    }
}
