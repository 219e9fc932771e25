//! Fencing drivers, behind one trait. `sfha_core::fencing` decides when to fence which node.
//!
//! A driver makes one attempt within a deadline and reports the result; it never retries. Switching off a node that is
//! off succeeds. Errors are codes. Credentials come from files that only root can read, stay in memory that is wiped,
//! and never appear in errors, logs or arguments.

pub mod agent;
pub mod calls;
pub mod group;
pub mod https;
pub mod own_watchdog;
pub mod proxmox;
pub mod secret;
pub mod watchdog;
pub mod webhook;

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use sfha_core::config::fencing_settings::{FencingSettings, Level};
use sfha_core::fencing::{Power, PowerCall};
use sfha_proto::{ErrorCode, Failure};
use tokio::time::Instant;

/// The result of a call.
pub type Answer<'a> = Pin<Box<dyn Future<Output = Result<Power, Failure>> + Send + 'a>>;

/// The time that a driver may take.
pub type Limit<'a> = Pin<Box<dyn Future<Output = Duration> + Send + 'a>>;

/// Switches nodes in one way.
pub trait Driver: Send + Sync {
    /// Switches the node of that name, or queries its power. Dropping the future cancels the call.
    fn call<'a>(&'a self, node: &'a str, call: PowerCall) -> Answer<'a>;

    /// Checks credentials, connection, and whether the device knows the node, without switching it.
    fn test<'a>(&'a self, node: &'a str) -> Answer<'a> {
        self.call(node, PowerCall::Status)
    }

    /// How long it may take to switch a node: `usual`, unless the device needs more.
    fn limit<'a>(&'a self, _node: &'a str, usual: Duration) -> Limit<'a> {
        Box::pin(std::future::ready(usual))
    }
}

/// The driver of a level; `None` for the watchdog, which needs no driver.
///
/// # Errors
/// `invalid-parameter` if the level is not configured; `file-mode`, `file-invalid` for its files; `agent-missing`.
pub fn driver(settings: &FencingSettings, level: &Level) -> Result<Option<Box<dyn Driver>>, Failure> {
    let missing = |parameter: &str| {
        Failure::new(ErrorCode::InvalidParameter)
            .with("parameter", format!("stonith.{parameter}"))
            .with("value", "")
            .with("reason", "missing")
    };
    Ok(match level {
        Level::Watchdog => None,
        Level::Proxmox => {
            let with = settings.proxmox.as_ref().ok_or_else(|| missing("proxmox"))?;
            Some(Box::new(proxmox::ProxmoxDriver::new(with, &settings.nodes)?))
        }
        Level::Webhook => {
            let with = settings.webhook.as_ref().ok_or_else(|| missing("webhook"))?;
            Some(Box::new(webhook::WebhookDriver::new(with, &settings.nodes)?))
        }
        Level::Agent(name) => {
            let with = settings.agents.get(name).ok_or_else(|| missing(&format!("agents.{name}")))?;
            let nodes = settings.nodes.iter();
            let nodes = nodes.map(|(node, target)| (node.clone(), target.parameters_of(name).clone()));
            Some(Box::new(agent::AgentDriver::new(with, nodes.collect())?))
        }
        Level::All(devices) => {
            let member = |device| {
                let driver = driver(settings, device)?.ok_or_else(|| missing("levels"))?;
                Ok(group::Member { driver, answer_is_proof: settings.answer_is_proof(device) })
            };
            let members: Result<Vec<_>, Failure> = devices.iter().map(member).collect();
            Some(Box::new(group::GroupDriver(members?)))
        }
    })
}

/// Calls a driver with a deadline, which it may extend to switch a node.
///
/// # Errors
/// The driver's; `timed-out`.
pub async fn call(
    driver: &dyn Driver,
    node: &str,
    call: PowerCall,
    deadline: Duration,
) -> Result<Power, Failure> {
    let began = Instant::now();
    let late = async {
        let deadline = match call {
            PowerCall::Off | PowerCall::On => driver.limit(node, deadline).await,
            PowerCall::Status | PowerCall::Reach => deadline,
        };
        tokio::time::sleep_until(began + deadline).await;
        late(deadline)
    };
    tokio::select! {
        outcome = driver.call(node, call) => outcome,
        failure = late => Err(failure),
    }
}

/// The device cannot show that a node is off. Only for tests: in a call, such an answer is [`Power::Unknown`].
fn unproven(driver: &str, reason: &str) -> Failure {
    Failure::new(ErrorCode::FenceUnproven).with("driver", driver).with("reason", reason)
}

fn late(deadline: Duration) -> Failure {
    Failure::new(ErrorCode::TimedOut).with("what", "fencing").with("seconds", deadline.as_secs())
}

fn failed(driver: &str, cause: impl Into<String>) -> Failure {
    Failure::new(ErrorCode::FenceFailed).with("driver", driver).with("cause", cause.into())
}
