//! Providers of VIPs in words.

use std::collections::BTreeMap;

use sfha_proto::carrier::{CarrierState, Via};
use sfha_proto::prospect;
use sfha_proto::status::VipStatus;

use super::Tone;
use crate::text::t;

/// Explains `KIND:DETAIL`.
pub fn error(text: &str) -> String {
    let Some((kind, detail)) = text.split_once(':') else { return text.to_owned() };
    let what = t!("carrier-error", kind = kind);
    if detail.is_empty() { what } else { format!("{what} ({detail})") }
}

/// What to do about `KIND:DETAIL`.
pub fn remedy(text: &str) -> String {
    t!("carrier-remedy", kind = text.split(':').next().unwrap_or_default())
}

/// The name of a carrier, from its code.
pub fn title(code: &str) -> &str {
    code.parse().map_or(code, |via: Via| via.title())
}

/// The interface of a VIP, or what carries it.
pub fn interface(vip: &VipStatus) -> String {
    match vip.via {
        Via::Lan | Via::Mesh => vip.interface.clone().unwrap_or_else(|| t!("interface-auto")),
        via => via.to_string(),
    }
}

/// Where the provider has the address of a VIP that is on a node.
pub fn state(vip: &VipStatus) -> Option<(Tone, String)> {
    let node = vip.holder.as_deref().filter(|_| vip.via.has_provider())?;
    let state = match vip.carrier_state {
        CarrierState::Here => "here",
        CarrierState::Moving => "moving",
        CarrierState::Elsewhere => "elsewhere",
        CarrierState::Unknown => "unknown",
    };
    let tone = prospect::route(vip).map_or(Tone::Good, Tone::from);
    let (name, driver) = (vip.name.as_str(), vip.via.title());
    Some((tone, t!("carrier-state", state = state, name = name, driver = driver, node = node)))
}

/// Which nodes cannot use the provider, one sentence for each reason.
pub fn problems(vip: &VipStatus) -> Vec<String> {
    let mut nodes: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (node, error) in vip.provider_errors() {
        nodes.entry(error.to_text()).or_default().push(node);
    }
    let sentence = |(why, nodes): (String, Vec<&str>)| {
        let failed =
            t!("event-carrier-failed", name = vip.name.as_str(), node = nodes.join(", "), why = error(&why));
        format!("{failed} {}", remedy(&why))
    };
    nodes.into_iter().map(sentence).collect()
}

/// The parts of a provider's credentials, by their names in its file.
pub fn secret_parts(via: Via) -> &'static [&'static str] {
    match via {
        Via::HetznerCloud | Via::Digitalocean | Via::Cloudflare => &["token"],
        Via::Scaleway => &["secret_key"],
        Via::HetznerRobot => &["user", "password"],
        Via::Ovh | Via::OvhCloud => &["application_key", "application_secret", "consumer_key"],
        Via::Openstack => &["application_credential_id", "application_credential_secret"],
        Via::Aws | Via::Route53 => &["aws_access_key_id", "aws_secret_access_key"],
        Via::Outscale => &["access_key", "secret_key"],
        Via::Dns => &["algorithm:name:secret"],
        Via::Lan | Via::Mesh | Via::Bgp | Via::Webhook | Via::Program => &[],
    }
}

/// The text of that file; `None` if no part was given.
pub fn secret_file(via: Via, values: &[String]) -> Option<String> {
    let lines = secret_parts(via).iter().zip(values).map(|(name, value)| format!("{name}={value}\n"));
    let text = if let [token] = values { token.clone() } else { lines.collect() };
    values.iter().any(|value| !value.is_empty()).then_some(text)
}
