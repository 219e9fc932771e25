//! Has `nonlocal_bind` apply at boot, before the programs that need it start, and after another program has reset it.

use std::time::Duration;

use sfha_core::ClusterState;
use tracing::warn;

use crate::actuators::nonlocal;
use crate::engine::event_loop::CoreHandle;
use crate::storage::files;
use crate::storage::paths::Paths;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Runs until the event loop has ended.
pub async fn keep(paths: Paths, core: CoreHandle) {
    let (mut states, mut written) = (core.watch_state(), None);
    loop {
        let lines = settings(&states.borrow_and_update());
        nonlocal::allow(core.state().vips.values());
        let pause = if lines.is_empty() { Duration::MAX } else { CHECK_INTERVAL };
        if written.replace(lines.clone()).as_ref() != Some(&lines) {
            let (file, text) =
                (paths.sysctl(), format!("# Written by sfhad, for VIPs with nonlocal_bind.\n{lines}"));
            let write = move || match lines.is_empty() {
                true if !file.exists() => Ok(()),
                true => files::remove(&file),
                false => files::write_if_changed(&file, text.as_bytes(), 0o644).map(drop),
            };
            if let Err(failure) = files::off_loop(write).await {
                warn!(%failure, "cannot set nonlocal_bind for the next boot");
            }
        }
        if let Ok(Err(_)) = tokio::time::timeout(pause, states.changed()).await {
            return;
        }
    }
}

fn settings(state: &ClusterState) -> String {
    let is_wanted =
        |is_ipv4| state.vips.values().any(|vip| vip.nonlocal_bind && vip.address.addr().is_ipv4() == is_ipv4);
    let families = [(true, "ipv4"), (false, "ipv6")].into_iter().filter(|(is_ipv4, _)| is_wanted(*is_ipv4));
    families.map(|(_, family)| format!("net.{family}.ip_nonlocal_bind = 1\n")).collect()
}
