//! Lets programs bind to VIPs that this node does not have, where that is configured.

use sfha_core::config::resources::Vip;
use tracing::{info, warn};

/// Changes the kernel's setting, which is for all addresses of a family. It stays until the next boot: programs may
/// have been started because of it.
pub fn allow<'a>(vips: impl Iterator<Item = &'a Vip>) {
    let wanted: Vec<bool> =
        vips.filter(|vip| vip.nonlocal_bind).map(|vip| vip.address.addr().is_ipv4()).collect();
    for (is_ipv4, family) in [(true, "ipv4"), (false, "ipv6")] {
        let file = format!("/proc/sys/net/{family}/ip_nonlocal_bind");
        let is_on = || std::fs::read_to_string(&file).is_ok_and(|text| text.trim() == "1");
        if !wanted.contains(&is_ipv4) || is_on() {
            continue;
        }
        match std::fs::write(&file, "1") {
            Ok(()) => info!(file, "programs may bind to VIPs of other nodes"),
            Err(error) => warn!(file, %error, "programs cannot bind to VIPs of other nodes"),
        }
    }
}
