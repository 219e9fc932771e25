//! Calls drivers, each in its own task.

use std::time::Duration;

use sfha_core::Event;
use sfha_core::config::fencing_settings::{FencingSettings, Level};
use sfha_core::fencing::{Power, PowerCall, RunId};
use sfha_proto::fencing::{FencingAlert, FencingPower, FencingTest};
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::{info, warn};

use super::{driver, proxmox, unproven};

/// Why a device is doubted that reports a running node as off.
const RUNNING: &str = "running";

/// One call of a driver.
#[derive(Debug, Clone)]
pub struct DriverCall {
    /// Its number.
    pub id: RunId,
    /// Name of the node.
    pub name: String,
    /// The driver.
    pub level: Level,
    /// The operation.
    pub call: PowerCall,
    /// The time it may take.
    pub deadline: Duration,
    /// The last test showed that a device reports this node as off while it runs: it is not believed.
    pub is_doubted: bool,
}

/// Starts a call. The outcome arrives as [`Event::FenceFinished`].
pub fn start(request: DriverCall, settings: &FencingSettings, events: mpsc::UnboundedSender<Event>) {
    let settings = settings.clone();
    tokio::spawn(async move {
        let DriverCall { id, name, level, call, deadline, is_doubted } = request;
        info!(node = name, level = level.name(), ?call, "fencing");
        let outcome = if settings.dry_run {
            info!(node = name, "dry run: nothing is switched");
            Ok(if call == PowerCall::On { Power::On } else { Power::Off })
        } else {
            switch(&settings, &name, &level, call, deadline).await
        };
        let outcome = match outcome {
            Ok(Power::Off) if is_doubted => Ok(Power::Unknown),
            outcome => outcome,
        };
        match &outcome {
            Ok(power) => info!(node = name, level = level.name(), ?call, ?power, "fencing: answered"),
            Err(failure) => warn!(node = name, level = level.name(), ?call, %failure, "fencing: failed"),
        }
        // Fails once the event loop has ended.
        let _ = events.send(Event::FenceFinished { id, outcome: outcome.map_err(Into::into) });
    });
}

async fn switch(
    settings: &FencingSettings,
    node: &str,
    level: &Level,
    call: PowerCall,
    deadline: Duration,
) -> Result<Power, Failure> {
    match driver(settings, level)? {
        Some(driver) => super::call(&*driver, node, call, deadline).await,
        None => Ok(Power::Unknown),
    }
}

/// Tests all devices for these nodes at the same time, each with this deadline. No node is switched.
pub async fn test(settings: &FencingSettings, nodes: &[String], deadline: Duration) -> Vec<FencingTest> {
    let mut asking = JoinSet::new();
    for node in nodes {
        for (index, level) in settings.levels_of(node).iter().flat_map(Level::devices).enumerate() {
            if *level == Level::Watchdog {
                continue;
            }
            for (way, (endpoint, settings)) in proxmox::by_url(settings, level).into_iter().enumerate() {
                let (node, level) = (node.clone(), level.clone());
                asking.spawn(async move {
                    let began = Instant::now();
                    let outcome = test_one(&settings, &node, &level, deadline).await;
                    let elapsed_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
                    let ha_name = match level {
                        Level::Proxmox if outcome.is_ok() => proxmox::ha_name(&settings, &node).await,
                        _ => None,
                    };
                    let level = level.name();
                    let (power, error) = match outcome {
                        Ok(power) => (Some(shown(power)), None),
                        Err(failure) => (None, Some(failure)),
                    };
                    let place = (node.clone(), index, way);
                    (place, FencingTest { node, level, power, error, elapsed_ms, endpoint, ha_name })
                });
            }
        }
    }
    let mut results = asking.join_all().await;
    results.sort_by(|(one, _), (other, _)| one.cmp(other));
    results.into_iter().map(|(_, result)| result).collect()
}

/// Turns the answer "off" for a node that runs into an error: the device belongs to another machine, or cannot tell.
pub fn doubt(results: &mut [FencingTest], is_running: impl Fn(&str) -> bool) {
    for result in results {
        if result.power == Some(FencingPower::Off) && is_running(&result.node) {
            result.error = Some(unproven(&result.level, RUNNING));
        }
    }
}

/// Keeps the doubts of earlier tests until the device reports the node as on: once the node is lost, "off" no longer
/// shows that the device is wrong.
pub fn keep_doubts(results: &mut [FencingTest], alerts: &[FencingAlert]) {
    for result in results.iter_mut().filter(|result| result.power != Some(FencingPower::On)) {
        if let Some(alert) = alerts.iter().find(|alert| is_doubt(alert, &result.node, &result.level)) {
            result.error = Some(alert.error.clone());
        }
    }
}

/// Whether a test showed that a device of this level reports the node as off while it runs.
#[must_use]
pub fn is_doubted(alerts: &[FencingAlert], node: &str, level: &Level) -> bool {
    let devices: Vec<String> = level.devices().iter().map(Level::name).collect();
    alerts.iter().any(|alert| devices.iter().any(|device| is_doubt(alert, node, device)))
}

fn is_doubt(alert: &FencingAlert, node: &str, device: &str) -> bool {
    (alert.node.as_str(), alert.level.as_str()) == (node, device)
        && alert.error.code == ErrorCode::FenceUnproven
        && alert.error.details.get("reason").is_some_and(|reason| reason == RUNNING)
}

async fn test_one(
    settings: &FencingSettings,
    node: &str,
    level: &Level,
    deadline: Duration,
) -> Result<Power, Failure> {
    let Some(driver) = driver(settings, level)? else { return Ok(Power::Unknown) };
    tokio::time::timeout(deadline, driver.test(node)).await.map_err(|_| super::late(deadline))?
}

const fn shown(power: Power) -> FencingPower {
    match power {
        Power::On => FencingPower::On,
        Power::Off => FencingPower::Off,
        Power::Unknown => FencingPower::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alerts(results: &[FencingTest]) -> Vec<FencingAlert> {
        let alert = |result: &FencingTest| {
            let (node, level, error) = (result.node.clone(), result.level.clone(), result.error.clone()?);
            Some(FencingAlert { node, level, by: "n4".into(), since: 0, error })
        };
        results.iter().filter_map(alert).collect()
    }

    #[test]
    fn a_device_that_reports_a_running_node_as_off_is_doubted() {
        let result = |node: &str, power| FencingTest {
            node: node.into(),
            level: "strip".into(),
            power: Some(power),
            error: None,
            elapsed_ms: 1,
            endpoint: None,
            ha_name: None,
        };
        let mut results = [
            result("n1", FencingPower::Off),
            result("n2", FencingPower::On),
            result("n3", FencingPower::Off),
        ];
        doubt(&mut results, |node| node != "n3");
        let alerts = alerts(&results);
        let strip = Level::Agent("strip".into());
        let both = Level::All(vec![Level::Proxmox, strip.clone()]);
        for (node, level, expected) in [
            ("n1", &strip, true),
            ("n1", &both, true),
            ("n1", &Level::Proxmox, false),
            ("n2", &strip, false),
            ("n3", &strip, false),
        ] {
            assert_eq!(is_doubted(&alerts, node, level), expected, "{node} {level:?}");
        }
        for (power, expected) in [(FencingPower::Off, true), (FencingPower::On, false)] {
            let mut later = [result("n1", power)];
            doubt(&mut later, |_| false);
            keep_doubts(&mut later, &alerts);
            assert_eq!(later[0].error.is_some(), expected, "{power:?} after the node was lost");
        }
    }
}
