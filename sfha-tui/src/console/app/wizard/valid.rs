//! What is valid in the fields of a form.

use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sfha_proto::mesh::PeerStatus;

use super::field::{list, millis};
use super::operations::resources;
use super::operations::setup::is_proxmox;
use super::{App, Field, Name};
use crate::model::values;
use crate::model::{fencing_setup, token};
use crate::text::problem::Complaint;
use crate::text::t;

/// Longest name of a cluster, node, peer or resource, in characters.
const MAX_NAME_LENGTH: usize = 63;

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
        Name::NewCheck => {
            name(&value)?;
            ensure(status.iter().flat_map(|it| &it.health).all(|it| it.name != value), t!("wrong-taken"))
        }
        Name::Cluster | Name::Here => name(&value),
        Name::Expires => values::duration(&value).map(drop).map_err(sentence),
        Name::Until => values::until_from(&value, &app.now.to_zoned_datetime(app.zone.clone()))
            .map(drop)
            .map_err(sentence),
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
            let edited = app.answer_to(Name::Target);
            let address = cidr.split('/').next();
            let taken = status.is_some_and(|s| {
                s.vips
                    .iter()
                    .any(|vip| Some(&vip.name) != edited.as_ref() && vip.address.split('/').next() == address)
            });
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
        // The folder of a Compose project.
        Name::Unit if value.starts_with('/') => Ok(()),
        Name::Unit | Name::StandbyUnit if !value.contains(':') && value.contains([' ', '/']) => {
            Err(Complaint(t!("wrong-unit")))
        }
        // As the daemon reports it, a URL has its secrets masked.
        Name::Check if !field.touched() => Ok(()),
        Name::Check if value.contains('…') => Err(Complaint(t!("wrong-masked"))),
        Name::Check => ensure(sfha_config::settings::probe(&value).is_ok(), t!("wrong-check")),
        Name::Prefer | Name::Only | Name::Async => {
            known(&value, status.iter().flat_map(|it| &it.nodes).map(|node| node.name.clone()))
        }
        Name::With => known(&value, resources(app)),
        Name::Count(_) => ensure(value.parse::<u32>().is_ok(), t!("wrong-number")),
        Name::Duration(_) => millis(&value).map(drop).ok_or_else(|| sentence(t!("value-not-duration"))),
        Name::Folders | Name::Exclude => {
            ensure(list(&value).iter().all(|it| it.starts_with('/')), t!("wrong-path"))
        }
        Name::File => ensure(value.starts_with('/'), t!("wrong-path")),
        Name::Size => values::size(&value).map(drop).map_err(sentence),
        Name::Site => values::site(&value).map(drop).map_err(sentence),
        Name::Mtu => values::mtu(&value).map(drop).map_err(sentence),
        Name::Port => values::port(&value).map(drop).map_err(sentence),
        Name::AutoRemove => values::auto_remove(&value).map(drop).map_err(sentence),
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
        // Choices, and what only the daemon can judge.
        _ => Ok(()),
    }
}

fn known(text: &str, names: impl Iterator<Item = String>) -> Result<(), Complaint> {
    let names = Vec::from_iter(names);
    let is_known = list(text).iter().all(|name| names.contains(name));
    ensure(is_known, t!("wrong-names", names = crate::text::words::some_of(names, 6)))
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
    let bare = value.strip_circumfix('[', ']').unwrap_or(value);
    if bare.parse::<IpAddr>().is_ok() {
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
        for good in [
            "node2.example.org",
            "192.0.2.1",
            "192.0.2.1:51820",
            "[2001:db8::1]:51820",
            "2001:db8::1",
            "[2001:db8::1]",
        ] {
            assert_eq!(endpoint(good), Ok(()), "{good}");
        }
        for bad in ["192.0.2.1:99999", "host:", ":51820", "two words"] {
            let Complaint(complaint) = endpoint(bad).unwrap_err();
            assert!(complaint.starts_with(char::is_uppercase) && complaint.ends_with('.'), "{complaint}");
        }
    }
}
