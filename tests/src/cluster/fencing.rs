//! Fencing for scenarios that cut the power themselves.

use std::time::Duration;

use anyhow::Result;
use sfha_providers::proxmox::{Fake, Kind, TOKEN_ID, TOKEN_SECRET};

use super::{Cluster, MAX_WAIT};
use crate::lab::wait_until;

const CONFIG: &str = "/etc/sfha/config.yml";
const SECRET_FILE: &str = "/etc/sfha/proxmox.secret";

impl Cluster {
    /// Enables fencing through a stand-in for Proxmox that answers at once and switches nothing. `safety` is that
    /// section of `config.yml`, in braces.
    pub fn fence_by_stand_in(&self, safety: &str) -> Result<Fake> {
        let ip = self.lab.client().ip();
        let fake = self.lab.client().within_network(move || Fake::start_on((ip, 8006).into(), &["pve1"]))?;
        fake.set_task_time(Duration::ZERO);
        let mut config = format!(
            "{}\nstonith:\n  enabled: true\n  provider: proxmox\n  safety: {safety}\n  \
             proxmox:\n    api_url: '{}'\n    fingerprint: '{}'\n    \
             token_id: {TOKEN_ID}\n    token_secret_file: {SECRET_FILE}\n  nodes:\n",
            self.node(0).read_file(CONFIG)?,
            fake.url(),
            fake.fingerprint()
        );
        for (vmid, node) in (101..).zip(self.lab.nodes()) {
            fake.add_guest(Kind::Qemu, vmid, "pve1");
            config.push_str(&format!("    {}: {{type: qemu, vmid: {vmid}}}\n", node.name()));
            node.write_file(SECRET_FILE, TOKEN_SECRET)?;
            node.exec_ok(&["chmod", "600", SECRET_FILE])?;
        }
        self.node(0).write_file(CONFIG, &config)?;
        let _: serde_json::Value = self.ask(0, &["reload"])?;
        let is_enabled = |node| self.look(node).is_some_and(|status| status.fencing.enabled);
        wait_until("fencing on every node", MAX_WAIT, || self.all().into_iter().all(is_enabled))?;
        Ok(fake)
    }
}
