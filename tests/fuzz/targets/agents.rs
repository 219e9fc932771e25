//! Metadata of fence agents and OCF agents: parsing never panics, an unknown parameter is refused, and the times of an
//! OCF agent stay within their limits.
#![no_main]

use std::collections::BTreeMap;

use libfuzzer_sys::fuzz_target;
use sfha_core::config::resources::MAX_SERVICE_TIMEOUT_MS;
use sfha_daemon::actuators::metadata::Metadata;
use sfha_daemon::actuators::ocf::Described;

const PARAMETERS: [(&str, &str); 3] = [("ip", "192.0.2.1"), ("method", "onoff"), ("power_wait", "2")];

fuzz_target!(|bytes: &[u8]| {
    let text = String::from_utf8_lossy(bytes);
    let Some(metadata) = Metadata::parse(&text) else { return };
    let _ = metadata.check(&PARAMETERS.into_iter().map(|(name, value)| (name, Some(value))).collect());
    // No attribute can contain both kinds of quotes without escapes.
    if !text.contains('&') {
        assert!(metadata.check(&BTreeMap::from([("\"'", None)])).is_err());
    }
    let given = PARAMETERS.into_iter().map(|(name, value)| (name, value.to_owned())).collect();
    assert!(metadata.call_time(&given).as_secs() >= 2);

    let Ok(agent) = Described::parse("heartbeat:Dummy", &text) else { return };
    let monitor = agent.monitor("app");
    let times = ["start", "stop"].into_iter().filter_map(|action| agent.timeout_ms(action));
    for ms in times.chain([monitor.interval_ms, monitor.timeout_ms]) {
        assert!((1000..=MAX_SERVICE_TIMEOUT_MS).contains(&ms), "{ms}");
    }
});
