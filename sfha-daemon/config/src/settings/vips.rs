//! VIPs.

use ipnet::IpNet;
use sfha_core::config::resources::{Configured, Vip};
use sfha_core::refusal::{invalid, not_found};
use sfha_core::state::mesh_vips::INTERFACE;
use sfha_proto::Failure;
use sfha_proto::settings::VipSettings;

use super::{checks, set_names};
use crate::values;

pub(super) fn read(vip: &Vip, check: Option<String>) -> VipSettings {
    VipSettings {
        address: (!vip.via.has_provider()).then(|| vip.address.to_string()),
        interface: vip.record().is_none().then(|| vip.interface.clone().unwrap_or_default()),
        prefer: Some(vip.prefer.clone()),
        only: Some(vip.only.clone()),
        check,
    }
}

/// # Errors
/// `not-found`, `invalid-parameter`
pub fn set_vip(configured: &mut Configured, name: &str, asked: &VipSettings) -> Result<(), Failure> {
    let mut vip = configured.vips.get(name).ok_or_else(|| not_found("vip", name))?.clone();
    set_names(&mut vip.prefer, asked.prefer.as_deref());
    set_names(&mut vip.only, asked.only.as_deref());
    if let Some(text) = &asked.address {
        let address = new_address(&vip, text)?;
        // The core names it again for an address of the mesh.
        vip.interface.take_if(|it| it == INTERFACE && address != vip.address);
        vip.address = address;
    }
    if let Some(text) = &asked.interface {
        let interface = || values::interface(text).ok_or_else(|| invalid("interface", text, "interface"));
        vip.interface = (!text.is_empty()).then(interface).transpose()?;
        vip.track.retain(|it| Some(it) != vip.interface.as_ref());
    }
    checks::set_own(configured, name, asked.check.as_deref())?;
    configured.vips.insert(name.to_owned(), vip);
    Ok(())
}

/// Without a prefix length, an address of the VIP's network keeps that length. Any other is its own network.
fn new_address(vip: &Vip, text: &str) -> Result<IpNet, Failure> {
    let refused = |reason| invalid("address", text, reason);
    let address = values::address(text).and_then(|(ip, length)| {
        let length = length.or(vip.address.contains(&ip).then_some(vip.address.prefix_len()));
        length.map_or(Some(ip.into()), |length| IpNet::new(ip, length).ok())
    });
    match address {
        _ if vip.via.has_provider() && address != Some(vip.address) => Err(refused("provider-address")),
        None => Err(refused("cidr")),
        Some(address) if !values::is_host(address) => Err(refused("not-a-host-address")),
        Some(address) if !vip.routes.iter().all(|it| it.suits(address.addr())) => {
            Err(refused("route-family"))
        }
        Some(address) => Ok(address),
    }
}
