//! Enables packet forwarding in the kernel while this node is a relay, or leads peers to VIPs.

use std::net::IpAddr;
use std::path::Path;

use tracing::{info, warn};

use crate::storage::paths::INTERFACE;

/// Enables and disables forwarding of packets that arrive on the mesh interface.
#[derive(Debug, Default)]
pub struct Forwarding {
    /// The changed files under /proc/sys and their original values.
    changed: Vec<(String, String)>,
    warned: bool,
}

impl Forwarding {
    /// Enables or disables forwarding. Does nothing if there is no change.
    pub fn set(&mut self, on: bool, address: IpAddr) {
        match (on, self.changed.is_empty()) {
            (true, _) => self.switch_on(address),
            (false, true) => {}
            (false, false) => self.switch_off(),
        }
    }

    fn switch_on(&mut self, address: IpAddr) {
        let files: &[(&str, &str)] = match address {
            // A redirect would advertise a gateway that is only reachable through a tunnel.
            IpAddr::V4(_) => &[("ipv4", "send_redirects=0"), ("ipv4", "forwarding=1")],
            // Not `forwarding`, which only makes the interface count as a router's. Before Linux 6.17, IPv6
            // forwarding is enabled for all interfaces or none, and enabling it makes the kernel ignore router
            // advertisements. That decision is left to the administrator.
            IpAddr::V6(_) => &[("ipv6", "force_forwarding=1")],
        };
        for (family, setting) in files {
            let Some((name, value)) = setting.split_once('=') else { continue };
            let file = format!("/proc/sys/net/{family}/conf/{INTERFACE}/{name}");
            let Some(before) = read(&file) else { continue };
            if before == value {
                continue;
            }
            match std::fs::write(&file, value) {
                Ok(()) => {
                    info!(file, value, "relaying for other nodes, forwarding enabled");
                    // The settings of an interface that was created again are back to their defaults.
                    self.changed.retain(|(known, _)| *known != file);
                    self.changed.push((file, before));
                }
                Err(error) => self.warn(&file, &error.to_string()),
            }
        }
        let all = "/proc/sys/net/ipv6/conf/all/forwarding";
        let force = format!("/proc/sys/net/ipv6/conf/{INTERFACE}/force_forwarding");
        if address.is_ipv6() && !Path::new(&force).exists() && read(all).as_deref() != Some("1") {
            self.warn(all, "IPv6 forwarding is disabled in the kernel");
        }
    }

    fn switch_off(&mut self) {
        for (file, before) in std::mem::take(&mut self.changed) {
            match std::fs::write(&file, &before) {
                Ok(()) => info!(file, value = before, "no longer a relay, forwarding restored"),
                Err(error) => warn!(file, %error, "cannot disable forwarding"),
            }
        }
    }

    fn warn(&mut self, file: &str, cause: &str) {
        if !std::mem::replace(&mut self.warned, true) {
            warn!(file, cause, "this node cannot relay for others");
        }
    }
}

fn read(file: &str) -> Option<String> {
    std::fs::read_to_string(file).ok().map(|text| text.trim().to_owned())
}
