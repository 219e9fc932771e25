//! Hundreds of VIPs or services.

use std::net::{IpAddr, Ipv4Addr};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Result, ensure};
use sfha_proto::status::{ServiceState, VipState};

use super::{Cluster, MAX_WAIT, lapsed_at};
use crate::lab::wait_for;

/// A large status costs the daemon time.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The first `count` addresses of a network beside that of the nodes.
pub fn many_addresses(count: usize) -> Vec<IpAddr> {
    (0..=u8::MAX).take(count).map(|last| Ipv4Addr::new(10, 78, 1, last).into()).collect()
}

impl Cluster {
    /// Replaces all VIPs by [`many_addresses`], which the client can reach.
    pub fn set_vips(&self, count: usize) -> Result<()> {
        self.lab().client().exec_ok(&["ip", "route", "replace", "10.78.0.0/16", "dev", "eth0"])?;
        let entry = |(number, ip)| format!("  - {{name: v{number:03}, ip: {ip}/32, interface: eth0}}\n");
        self.apply_section("vips", many_addresses(count).into_iter().enumerate().map(entry))
    }

    /// Installs the units `many@N.service`, which only sleep.
    pub fn install_sleepers(&self) -> Result<()> {
        let unit = "[Service]\nExecStart=/bin/sleep infinity\n";
        self.lab()
            .nodes()
            .iter()
            .try_for_each(|node| node.write_file("/etc/systemd/system/many@.service", unit))
    }

    /// Replaces all services by that many [sleepers](Self::install_sleepers).
    pub fn set_services(&self, count: usize) -> Result<()> {
        self.apply_section(
            "services",
            (0..count).map(|n| format!("  - {{name: s{n}, unit: many@{n}.service}}\n")),
        )
    }

    fn apply_section(&self, section: &str, entries: impl Iterator<Item = String>) -> Result<()> {
        self.node(2).write_file("/root/many.yml", &format!("{section}:\n{}", entries.collect::<String>()))?;
        self.node(2).sh("sfha apply /root/many.yml").map(drop)
    }

    /// Waits until the third node reports `count` resources as active on `node`. None may have lapsed or failed there.
    pub fn wait_all_on(&self, node: usize, count: usize) -> Result<()> {
        let name = Some(self.node(node).name());
        let arrived = wait_for("all resources", 2 * MAX_WAIT, || {
            sleep(POLL_INTERVAL);
            let status = self.look(2)?;
            let vips = status.vips.iter().filter(|it| it.state == VipState::Active && it.holder == name);
            let services =
                status.services.iter().filter(|it| it.state == ServiceState::Active && it.holder == name);
            (vips.count() + services.count() == count).then_some(())
        });
        let journal = self.node(node).journal(&["-b", "-u", "sfha", "-o", "short-unix"])?;
        let (lapses, failures) = (lapsed_at(&journal).len(), journal.matches("service-failed").count());
        ensure!(lapses + failures == 0, "{lapses} VIPs have lapsed, and {failures} services have failed");
        arrived
    }
}
