//! `stonith:`. The shared part is [`FencingSettings`]; secrets written in `config.yml` belong to this node alone, and
//! the drivers read them from separate files.

use sfha_core::config::fencing_settings::{FencingSettings, Level};

pub use sfha_core::config::fencing_settings as settings;

pub use crate::reader::LocalSecrets;
use crate::shared::Entry;
use crate::{Context, check, render, schema};

/// Default file of the Proxmox VE token's secret.
pub const PROXMOX_SECRET: &str = "/etc/sfha/proxmox.secret";

/// Default file of headers with secrets.
pub const WEBHOOK_SECRET: &str = "/etc/sfha/webhook.secret";

/// Default file of an agent's secret parameters.
#[must_use]
pub fn agent_secret(name: &str) -> String {
    format!("/etc/sfha/{name}.secret")
}

/// Names that an agent cannot have.
pub const RESERVED: [&str; 4] = ["proxmox", "webhook", "watchdog", "fence_agents"];

/// Whether this is the name of a fence agent's program.
#[must_use]
pub fn is_agent(text: &str) -> bool {
    text.strip_prefix("fence_").is_some_and(|rest| {
        !rest.is_empty() && rest.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-')
    })
}

#[must_use]
pub fn level(name: &str) -> Level {
    match name {
        "proxmox" => Level::Proxmox,
        "webhook" => Level::Webhook,
        "watchdog" => Level::Watchdog,
        agent => Level::Agent(agent.to_owned()),
    }
}

/// Checks settings that do not come from a file. Accepted settings can be written to `config.yml`.
///
/// # Errors
/// The findings, as if the settings had been read from a file; empty if they cannot be written at all.
pub fn judge(settings: &FencingSettings) -> Result<(), Vec<sfha_proto::config::Finding>> {
    let entry = Entry::Stonith(Box::new(settings.clone()));
    let mut text = String::from("cluster: {name: x}\nnode: {name: x}\nstonith:\n");
    for line in render::lines(&schema::fields("", &entry), 2) {
        text.push_str(&line);
        text.push('\n');
    }
    let checked = check(&text, &Context::default());
    match checked.valid() {
        Some(config) if config.shared.stonith == *settings => Ok(()),
        _ => Err(checked.errors().cloned().collect()),
    }
}
