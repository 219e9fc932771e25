//! This node's own watchdog: armed if the settings give this node the level `watchdog`, and fed by the event loop.
//!
//! A restarted daemon does not feed it until the event loop runs, although it first stops the services that the last
//! daemon had started: the other nodes take those over after the watchdog's timeout, counted from the loss of the node.

use std::time::{Duration, Instant};

use sfha_core::config::fencing_settings::{FencingSettings, Level};
use sfha_proto::Failure;
use sfha_proto::fencing::WatchdogStatus;
use tracing::{error, info, warn};

use super::watchdog::Watchdog;

/// Time between two attempts to open the device.
const OPEN_RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Shortest time between two writes to the device.
const FEED_INTERVAL: Duration = Duration::from_secs(1);

/// The watchdog of this node, if it has one.
#[derive(Debug, Default)]
pub struct OwnWatchdog {
    armed: Option<Watchdog>,
    device: Option<String>,
    failure: Option<Failure>,
    last_attempt: Option<Instant>,
    last_fed: Option<Instant>,
    /// The timeout that was reported to the core last.
    reported: Option<Option<u64>>,
}

impl OwnWatchdog {
    /// Arms or disarms the watchdog as the settings say. An armed one keeps its timeout until the daemon restarts,
    /// since the other nodes rely on it. Returns the timeout in milliseconds if it has changed since the last call.
    pub fn follow(&mut self, settings: &FencingSettings, node: &str) -> Option<Option<u64>> {
        let wanted = settings.gates() && settings.levels_of(node).contains(&Level::Watchdog);
        if wanted {
            self.arm(settings);
        } else {
            self.disarm();
            (self.device, self.failure) = (None, None);
        }
        let timeout = self.armed.as_ref().map(|armed| millis(armed.timeout()));
        (self.reported != Some(timeout)).then(|| {
            self.reported = Some(timeout);
            timeout
        })
    }

    fn arm(&mut self, settings: &FencingSettings) {
        let due = self.last_attempt.is_none_or(|attempt| attempt.elapsed() >= OPEN_RETRY_INTERVAL);
        if self.armed.is_some() || !due {
            return;
        }
        let device = &settings.watchdog.device;
        self.device = Some(device.display().to_string());
        match Watchdog::arm(device, Duration::from_millis(settings.watchdog.timeout_ms)) {
            Ok(armed) => {
                info!(device = %device.display(), seconds = armed.timeout().as_secs(), "watchdog armed");
                (self.armed, self.failure, self.last_attempt) = (Some(armed), None, None);
                self.last_fed = Some(Instant::now());
            }
            Err(failure) => {
                if self.failure.as_ref() != Some(&failure) {
                    error!(%failure, "cannot arm the watchdog");
                }
                (self.failure, self.last_attempt) = (Some(failure), Some(Instant::now()));
            }
        }
    }

    /// Feeds the watchdog, unless the core does not trust this node.
    pub fn feed(&mut self, trustworthy: bool) {
        let Some(armed) = &mut self.armed else { return };
        if !trustworthy || self.last_fed.is_some_and(|fed| fed.elapsed() < FEED_INTERVAL) {
            return;
        }
        match armed.keep_alive() {
            Ok(()) => self.last_fed = Some(Instant::now()),
            Err(failure) => {
                warn!(%failure, "cannot feed the watchdog: it will reset this machine");
                self.failure = Some(failure);
            }
        }
    }

    /// Disarms it. Only after all resources were released.
    pub fn disarm(&mut self) {
        if let Some(armed) = self.armed.take() {
            match armed.disarm() {
                Ok(()) => info!("watchdog disarmed"),
                Err(failure) => warn!(%failure, "cannot disarm the watchdog"),
            }
        }
    }

    /// The watchdog's status, with the time left if the daemon does not feed it.
    pub fn status(&self, trustworthy: bool) -> Option<WatchdogStatus> {
        let device = self.device.clone()?;
        let timeout = self.armed.as_ref().map(Watchdog::timeout);
        let left = timeout.zip(self.last_fed).map(|(timeout, fed)| timeout.saturating_sub(fed.elapsed()));
        Some(WatchdogStatus {
            device,
            timeout_ms: timeout.map(millis),
            reset_ms: left.filter(|_| !trustworthy).map(millis),
            error: self.failure.clone(),
        })
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_that_cannot_be_opened_is_reported_as_no_watchdog() {
        let folder = tempfile::tempdir().unwrap();
        let mut settings =
            FencingSettings { enabled: true, levels: vec![Level::Watchdog], ..FencingSettings::off() };
        settings.watchdog.device = folder.path().join("watchdog");
        let mut watchdog = OwnWatchdog::default();
        assert_eq!(watchdog.follow(&settings, "n1"), Some(None), "reported once");
        assert_eq!(watchdog.follow(&settings, "n1"), None);
        let status = watchdog.status(true).unwrap();
        assert!(status.error.is_some() && status.timeout_ms.is_none(), "{status:?}");
        settings.enabled = false;
        assert_eq!((watchdog.follow(&settings, "n1"), watchdog.status(true)), (None, None));
    }
}
