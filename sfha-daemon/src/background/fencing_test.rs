//! The periodic test of all fencing drivers.

use std::time::Duration;

use sfha_core::NodeId;
use sfha_core::config::fencing_settings::FencingSettings;
use sfha_proto::ErrorCode;
use sfha_proto::fencing::{FencingAlert, FencingPower, FencingTest};
use tokio::sync::watch;
use tracing::{info, warn};

use crate::actuators::fencing::calls;
use crate::clock::unix_now;
use crate::engine::event_loop::CoreHandle;

/// Time for one test of one level.
const TEST_DEADLINE: Duration = Duration::from_secs(20);

/// Time between the start, or a change of the settings, and the first test.
const FIRST_TEST_DELAY: Duration = Duration::from_secs(2);

/// Time between a test in which a device reported a running node as off, and the next one. The cluster notices a node
/// that was just lost within this time.
const RETEST_DELAY: Duration = Duration::from_secs(15);

/// Time until the next test if a device was not reached, as after a boot without the line. A refused login is not
/// retried this often, because that could lock the account.
const UNREACHED_INTERVAL: Duration = Duration::from_secs(30);

/// Tests all devices of these nodes, and whether they report running nodes as off.
pub async fn test(core: &CoreHandle, settings: &FencingSettings, nodes: &[String]) -> Vec<FencingTest> {
    let online = || -> Vec<String> {
        let status = core.watch_status().borrow().clone();
        status.nodes.iter().filter(|node| node.online).map(|node| node.name.clone()).collect()
    };
    let before = online();
    let mut results = calls::test(settings, nodes, TEST_DEADLINE).await;
    let after = online();
    let is_running =
        |node: &str| [&before, &after].iter().all(|online| online.iter().any(|name| name == node));
    calls::doubt(&mut results, is_running);
    results
}

/// Tests all fencing levels of all other nodes, after every change of the settings and then at the configured interval.
/// Every node does so, since each has its own credentials and its own network path.
pub async fn keep_testing(
    core: CoreHandle,
    me: NodeId,
    name: String,
    alerts: watch::Sender<Vec<FencingAlert>>,
) {
    let mut state = core.watch_state();
    loop {
        let settings = state.borrow_and_update().stonith.clone();
        let changed = |state: &std::sync::Arc<sfha_core::ClusterState>| state.stonith != settings;
        if !settings.enabled || settings.test_interval_s == 0 {
            alerts.send_if_modified(|alerts| !std::mem::take(alerts).is_empty());
            if state.wait_for(changed).await.is_err() {
                return;
            }
            continue;
        }
        tokio::time::sleep(FIRST_TEST_DELAY).await;
        loop {
            let mut results = test(&core, &settings, &others(&core, me)).await;
            if results.iter().any(|result| result.power == Some(FencingPower::Off) && result.error.is_some())
            {
                tokio::time::sleep(RETEST_DELAY).await;
                results = test(&core, &settings, &others(&core, me)).await;
            }
            let before = alerts.borrow().clone();
            calls::keep_doubts(&mut results, &before);
            let found: Vec<FencingAlert> = results
                .iter()
                .filter(|result| !result.is_covered(&results))
                .cloned()
                .filter_map(|result| {
                    let error = result.error?;
                    let known = before.iter().find(|alert| {
                        (&alert.node, &alert.level, alert.error.code)
                            == (&result.node, &result.level, error.code)
                    });
                    let since = known.map_or_else(unix_now, |alert| alert.since);
                    let (node, level, by) = (result.node, result.level, name.clone());
                    Some(FencingAlert { node, level, by, since, error })
                })
                .collect();
            for alert in found.iter().filter(|alert| !before.contains(alert)) {
                warn!(node = alert.node, level = alert.level, failure = %alert.error, "fencing test failed");
            }
            if found.is_empty() && !before.is_empty() {
                info!("fencing tests succeed again");
            }
            alerts.send_if_modified(|alerts| std::mem::replace(alerts, found.clone()) != found);
            let errors = found.iter().map(|alert| alert.error.code);
            let interval = next_test(Duration::from_secs(settings.test_interval_s), &Vec::from_iter(errors));
            match tokio::time::timeout(interval, state.wait_for(changed)).await {
                Err(_) => {}
                Ok(Ok(_)) => break,
                Ok(Err(_)) => return,
            }
        }
    }
}

fn next_test(interval: Duration, errors: &[ErrorCode]) -> Duration {
    let is_unreached = |code: &ErrorCode| matches!(code, ErrorCode::FenceUnreachable | ErrorCode::TimedOut);
    if !errors.is_empty() && errors.iter().all(is_unreached) {
        interval.min(UNREACHED_INTERVAL)
    } else {
        interval
    }
}

/// The names of all nodes but this one.
pub fn others(core: &CoreHandle, me: NodeId) -> Vec<String> {
    let state = core.state();
    state.nodes.iter().filter(|(id, _)| **id != me).map(|(_, node)| node.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_device_that_was_not_reached_is_tested_again_soon() {
        use ErrorCode::{FenceDenied, FenceUnreachable, TimedOut};
        for (interval, errors, expected) in [
            (3600, &[][..], 3600),
            (3600, &[FenceUnreachable, TimedOut], 30),
            (3600, &[FenceUnreachable, FenceDenied], 3600),
            (5, &[FenceUnreachable], 5),
        ] {
            assert_eq!(next_test(Duration::from_secs(interval), errors).as_secs(), expected, "{errors:?}");
        }
    }
}
