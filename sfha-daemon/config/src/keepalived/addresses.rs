//! `virtual_ipaddress` and `virtual_routes`.

use ipnet::IpNet;
use sfha_core::config::resources::{MAX_LABEL, MAX_ROUTES, Vip};
use sfha_core::config::route::Route;
use sfha_core::state::MAX_VIPS;

use super::{Reader, Reason, Statement};
use crate::values;

/// Options of an address that have a value.
const WITH_VALUE: &str = "dev label netmask brd broadcast scope peer preferred_lft track_group";

impl Reader<'_> {
    /// Converts the addresses of an instance, and returns the names of their VIPs.
    pub(super) fn vips(&mut self, instance: &Statement) -> Vec<String> {
        let own = instance.part("interface").and_then(|part| self.interface(part, part.argument()));
        let temporary = virtual_interface(instance);
        let mut names = Vec::new();
        for part in &instance.body {
            if !matches!(part.keyword(), "virtual_ipaddress" | "virtual_ipaddress_excluded") {
                continue;
            }
            for line in self.entries(part) {
                let device = line.option("dev").filter(|device| Some(*device) != temporary.as_deref());
                let interface = device.map_or_else(|| own.clone(), |device| self.interface(line, device));
                match self.vip(line, interface) {
                    Err(reason) => self.leave_out(line, reason),
                    Ok(vip) => {
                        let name = self.free_name(instance.argument());
                        self.shared.vips.insert(name.clone(), vip);
                        names.push(name);
                    }
                }
            }
        }
        names
    }

    /// `ADDRESS[/PREFIX] [dev INTERFACE] [label TEXT] …`
    fn vip(&mut self, line: &Statement, interface: Option<String>) -> Result<Vip, Reason> {
        let address = address(line).filter(|address| values::is_host(*address)).ok_or(Reason::Invalid)?;
        if self.shared.vips.len() >= MAX_VIPS {
            return Err(Reason::TooMany);
        }
        let mut vip = Vip { interface, ..Vip::new(address) };
        if self.shared.vips.values().any(|other| other.collides_with(&vip)) {
            return Err(Reason::Duplicate);
        }
        if line.option("netmask").is_some()
            || line.keyword().split_once('/').is_some_and(|(_, mask)| mask.contains('.'))
        {
            self.leave_out(line, Reason::Netmask);
        }
        vip.label = line.option("label").and_then(|text| label(text, &vip));
        let mut words = line.words.iter().skip(1).map(String::as_str);
        while let Some(word) = words.next() {
            let value = if WITH_VALUE.split(' ').any(|option| option == word) { words.next() } else { None };
            let reason = match (word, value) {
                ("dev" | "netmask", Some(_)) | ("scope", Some("global")) => continue,
                ("label", _) if vip.label.is_some() => continue,
                ("use_vmac", _) => Reason::VirtualMac,
                _ if values::address(word).is_some() => Reason::SecondAddress,
                _ => Reason::Unsupported,
            };
            self.left_out.push(line.place.loss(&format!("{word} {}", value.unwrap_or_default()), reason));
        }
        Ok(vip)
    }

    /// Other servers may have another name for the interface. The VIP's network finds it on all.
    pub(super) fn drop_needless_interfaces(&mut self, own: &[&(String, IpNet)]) {
        for vip in self.shared.vips.values_mut().filter(|vip| vip.link().is_none() && vip.label.is_none()) {
            let mut found =
                own.iter().filter(|(_, network)| network.contains(&vip.address.addr())).peekable();
            if found.peek().is_some() && found.all(|(name, _)| vip.interface.as_ref() == Some(name)) {
                vip.interface = None;
            }
        }
    }

    /// Gives a route to the first of these VIPs that has its interface and source address.
    pub(super) fn route(&mut self, line: &Statement, vips: &[String]) {
        let Some(route) = route(line) else { return self.leave_out(line, Reason::Routes) };
        let (device, source) = (line.option("dev"), line.option("src").map(values::ip));
        let fits = |vip: &Vip| {
            let is_on_its_link = match device {
                Some(_) => vip.interface.as_deref() == device,
                None => route.via.is_some_and(|via| vip.address.contains(&via)),
            };
            is_on_its_link
                && route.suits(vip.address.addr())
                && source.is_none_or(|source| source == Some(vip.address.addr()))
        };
        let name = vips.iter().find(|name| self.shared.vips.get(*name).is_some_and(fits));
        match name.and_then(|name| self.shared.vips.get_mut(name)) {
            None => self.leave_out(line, Reason::Routes),
            Some(vip) if vip.routes.contains(&route) => {}
            Some(vip) if vip.routes.len() == MAX_ROUTES => self.leave_out(line, Reason::TooMany),
            Some(vip) => {
                vip.routes.push(route);
                if source.is_none() {
                    self.leave_out(line, Reason::RouteSource);
                }
            }
        }
    }
}

/// The interface that keepalived creates for an instance, and removes when it stops.
fn virtual_interface(instance: &Statement) -> Option<String> {
    match instance.part("use_vmac").or_else(|| instance.part("use_ipvlan"))?.argument() {
        "" => Some(format!("vrrp.{}", instance.part("virtual_router_id")?.argument())),
        name => Some(name.to_owned()),
    }
}

fn address(line: &Statement) -> Option<IpNet> {
    match (values::address(line.keyword())?, line.option("netmask")) {
        ((ip, Some(prefix)), _) => IpNet::new(ip, prefix).ok(),
        ((ip, None), Some(mask)) => IpNet::new(ip, values::prefix(mask, ip)?).ok(),
        // A host address, as in ip(8).
        ((ip, None), None) => Some(ip.into()),
    }
}

/// The label of a VIP, if it results in the same name: sfha puts the interface before it.
fn label(text: &str, vip: &Vip) -> Option<String> {
    let label = text.strip_prefix(vip.interface.as_deref()?)?.strip_prefix(':')?;
    let is_plain = label.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    (is_plain && (1..=MAX_LABEL).contains(&label.len()) && vip.address.addr().is_ipv4())
        .then(|| label.to_owned())
}

/// A route without its interface and source; `None` if it has other options than sfha's routes.
fn route(line: &Statement) -> Option<Route> {
    let (mut destination, mut options) = (None, String::new());
    let mut words =
        line.words.iter().map(String::as_str).filter(|word| !["to", "inet", "inet6"].contains(word));
    while let Some(word) = words.next() {
        match word {
            "dev" | "src" => _ = words.next()?,
            "via" | "gw" => options.extend([" via ", words.next()?]),
            "table" | "metric" => options.extend([" ", word, " ", words.next()?]),
            _ if destination.is_none() => {
                destination = Some(if word == "default6" { "default" } else { word })
            }
            _ => return None,
        }
    }
    // For sfha, `default` alone means the node's own gateway.
    format!("{}{options}", destination?)
        .parse()
        .ok()
        .filter(|route: &Route| route.to.is_some() || route.via.is_some())
}
