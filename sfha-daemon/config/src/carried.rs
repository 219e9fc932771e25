//! `sfha vip add --via`: adds a VIP and the settings of its provider, by the same rules as if they stood in the file.

use std::net::IpAddr;

use ipnet::IpNet;
use sfha_core::config::provider::{Provider, RECORD, domain, is_of_address};
use sfha_core::config::resources::{Configured, Vip};
use sfha_core::refusal::invalid;
use sfha_proto::carrier::{Via, VipAddViaParams};
use sfha_proto::{ErrorCode, Failure};

use crate::render::{self, Written};
use crate::schema::providers::no_address;
use crate::shared::Entry;
use crate::{Context, check, schema, ties};

/// The first VIP of a provider brings its settings. Later ones change none: they keep what differs for themselves.
/// A VIP that the provider ties to others gets its constraint.
///
/// # Errors
/// `already-exists`, `invalid-parameter`; `file-invalid` with the findings in the lines that would be written.
pub fn add(mut configured: Configured, params: &VipAddViaParams) -> Result<Configured, Failure> {
    let VipAddViaParams { name, via, .. } = params;
    if configured.vips.contains_key(name) {
        let failure = Failure::new(ErrorCode::AlreadyExists).with("kind", "vip");
        return Err(failure.with("name", name.as_str()).with("by", name.as_str()));
    }
    let mut vip = Vip {
        via: *via,
        interface: params.interface.clone(),
        only: params.only.clone(),
        ..vip_at(&params.address, *via)?
    };
    let mut provider = configured.providers.remove(via).unwrap_or_default();
    let is_in_use = configured.vips.values().any(|other| other.via == *via);
    for (option, value) in params.options.clone() {
        if !is_in_use && !is_of_address(&option) {
            provider.options.insert(option, value);
        } else if provider.options.get(&option) != Some(&value) {
            vip.via_options.insert(option, value);
        }
    }
    provider.servers.extend(params.servers.clone());

    let mut lines = vec!["cluster: {name: x}\nnode: {name: x}\nvips:".to_owned()];
    lines.extend(render::item(&schema::fields(name, &Entry::Vip(vip, None)), 2));
    if provider != Provider::default() {
        let fields = schema::fields("", &Entry::Providers([(*via, provider)].into()));
        lines.extend(render::pair("providers", &Written::Map(fields), 0));
    }
    let checked = check(&lines.join("\n"), &Context::default());
    if let Some(failure) = checked.failure("config.yml") {
        return Err(failure);
    }
    let read = checked.config.map(|config| config.shared).unwrap_or_default();
    configured.vips.extend(read.vips);
    configured.providers.extend(read.providers);
    ties::provide_for(&mut configured, name);
    Ok(configured)
}

fn vip_at(address: &str, via: Via) -> Result<Vip, Failure> {
    if via.is_record() {
        let record = domain(address).ok_or_else(|| invalid("address", address, "record"))?;
        return Ok(Vip { via_options: [(RECORD.to_owned(), record)].into(), ..Vip::new(no_address()) });
    }
    let network = address.parse::<IpNet>().or_else(|_| address.parse::<IpAddr>().map(IpNet::from));
    network.map(Vip::new).map_err(|_| invalid("address", address, "address"))
}

#[cfg(test)]
mod tests;
