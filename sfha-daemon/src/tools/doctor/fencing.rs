//! Checks fencing without switching any node.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use sfha_config::Context;
use sfha_core::config::fencing_settings::{FencingSettings, Level, Proxmox};
use sfha_core::fencing::outlook::Outlook;
use sfha_proto::doctor::{Level as Weight, Observation, Symptom};
use sfha_proto::fencing::FencingOutlook;
use sfha_proto::{ErrorCode, Failure};

use super::facts::{Daemon, Fencing, Watchdog};
use crate::actuators::fencing::{calls, https};
use crate::storage::config_file;
use crate::storage::paths::Paths;

/// Timeout of one driver test, and of one request for a certificate.
const DEVICE_TIMEOUT: Duration = Duration::from_secs(6);

/// Validity below which a certificate is reported. Proxmox VE renews its own two weeks before they expire.
const MIN_CERTIFICATE_DAYS: i64 = 30;

/// Proxmox hosts whose certificates are checked.
const MAX_CERTIFICATES: usize = 3;

/// The settings in `config.yml`, if it is valid.
pub(super) fn settings(paths: &Paths) -> Option<FencingSettings> {
    let (_, checked) = config_file::read(paths, &Context::default()).ok()??;
    checked.valid().map(|config| config.shared.stonith.clone())
}

/// `None` if fencing is off.
pub(super) async fn gather(
    settings: Option<FencingSettings>,
    me: Option<&str>,
    daemon: Option<&Daemon>,
) -> Option<Fencing> {
    let settings = settings.filter(|settings| settings.enabled)?;
    let status = daemon.and_then(|daemon| daemon.status.as_ref());
    let names: Vec<String> = match status {
        Some(status) => status.nodes.iter().map(|node| node.name.clone()).collect(),
        None => settings.nodes.keys().cloned().collect(),
    };
    let (with_levels, without_levels): (Vec<String>, Vec<String>) =
        names.iter().cloned().partition(|name| !settings.levels_of(name).is_empty());
    let gaps = match status.map(|status| &status.fencing.outlook).filter(|outlook| !outlook.is_empty()) {
        Some(outlook) => stopped(outlook, &with_levels),
        // No daemon reports which watchdogs run.
        None => {
            let watchdog_ms = (names.len() != 2).then_some(settings.watchdog.timeout_ms);
            let of = |node: &String| Outlook { settings: &settings, node, watchdog_ms }.all();
            stopped(&with_levels.iter().flat_map(of).collect::<Vec<_>>(), &with_levels)
        }
    };
    let others: Vec<String> = names.into_iter().filter(|name| Some(name.as_str()) != me).collect();
    let tests = calls::test(&settings, &others, DEVICE_TIMEOUT);
    let (tests, certificates) = tokio::join!(tests, certificates(&settings));
    let own = me.is_some_and(|me| settings.levels_of(me).contains(&Level::Watchdog));
    let running = status.and_then(|status| status.fencing.watchdog.as_ref());
    let watchdog = own.then(|| Watchdog {
        exists: settings.watchdog.device.exists(),
        path: settings.watchdog.device.clone(),
        timeout_ms: running.and_then(|watchdog| watchdog.timeout_ms).unwrap_or(settings.watchdog.timeout_ms),
        failure: running.and_then(|watchdog| watchdog.error.clone()),
    });
    Some(Fencing { without_levels, gaps, tests, certificates, watchdog })
}

/// Those of the nodes whose resources some failure leaves stopped.
fn stopped(outlook: &[FencingOutlook], nodes: &[String]) -> Vec<String> {
    let is_stopped = |node: &&String| outlook.iter().any(|one| one.node == **node && one.freed_by.is_none());
    nodes.iter().filter(is_stopped).cloned().collect()
}

/// Only for Proxmox VE: the URL of a webhook may contain a secret, and a request to it may switch a node off.
async fn certificates(settings: &FencingSettings) -> Vec<(String, i64)> {
    let mut found = Vec::new();
    let urls = settings.proxmox.iter().flat_map(Proxmox::bases);
    for url in urls.take(MAX_CERTIFICATES) {
        if let Some(end) = https::certificate_end(&url, DEVICE_TIMEOUT).await {
            let left = end - Timestamp::now().as_second();
            found.push((url, left.div_euclid(24 * 60 * 60).max(0)));
        }
    }
    found
}

pub(super) fn judge(fencing: &Fencing, all: &mut Vec<Observation>) {
    let new = |weight, code| Observation::new(weight, code);
    for node in &fencing.without_levels {
        all.push(new(Weight::Warning, Symptom::FenceNobody).with("node", node.as_str()));
    }
    if !fencing.gaps.is_empty() {
        all.push(new(Weight::Warning, Symptom::FenceGap).with("node", fencing.gaps.join(", ")));
    }
    // The check of the files reports these.
    let wrong_mode = |failure: &Failure| failure.code == ErrorCode::FileMode;
    let counts = fencing.tests.iter().filter(|test| !test.is_covered(&fencing.tests));
    let bad = counts.filter_map(|test| Some((test, test.error.as_ref()?)));
    let before = all.len();
    all.extend(bad.filter(|(_, error)| !wrong_mode(error)).map(|(test, error)| {
        new(Weight::Error, Symptom::FenceFails)
            .with("node", test.node.as_str())
            .with("level", test.level.as_str())
            .with("error", serde_json::to_value(error).unwrap_or_default())
    }));
    let good = fencing.tests.iter().filter(|test| test.error.is_none()).count();
    if all.len() == before && good > 0 {
        all.push(new(Weight::Ok, Symptom::FenceTested).with("count", good));
    }
    let managed = fencing.tests.iter().filter_map(|test| Some((&test.node, test.ha_name.as_ref()?)));
    for (node, name) in managed.collect::<BTreeMap<_, _>>() {
        let found = new(Weight::Warning, Symptom::FenceHaManaged);
        all.push(found.with("node", node.as_str()).with("name", name.as_str()));
    }
    for (endpoint, days) in &fencing.certificates {
        let found = match *days < MIN_CERTIFICATE_DAYS {
            true => new(Weight::Warning, Symptom::FenceCertificateEnds),
            false => new(Weight::Ok, Symptom::FenceCertificate),
        };
        all.push(found.with("endpoint", endpoint.as_str()).with("days", *days));
    }
    if let Some(watchdog) = &fencing.watchdog {
        self::watchdog(watchdog, all);
    }
}

fn watchdog(watchdog: &Watchdog, all: &mut Vec<Observation>) {
    use sfha_core::config::fencing_settings::WATCHDOG_LEAST_MS;
    let path = watchdog.path.display().to_string();
    let seconds = watchdog.timeout_ms / 1000;
    let found = match &watchdog.failure {
        _ if !watchdog.exists => Observation::new(Weight::Error, Symptom::FenceWatchdogMissing),
        Some(failure) => Observation::new(Weight::Error, Symptom::FenceWatchdogFails)
            .with("error", serde_json::to_value(failure).unwrap_or_default()),
        None if watchdog.timeout_ms < WATCHDOG_LEAST_MS => {
            all.push(
                Observation::new(Weight::Warning, Symptom::FenceWatchdogShort)
                    .with("seconds", seconds)
                    .with("least", WATCHDOG_LEAST_MS / 1000),
            );
            return;
        }
        None => Observation::new(Weight::Ok, Symptom::FenceWatchdog).with("seconds", seconds),
    };
    all.push(found.with("path", path));
}
