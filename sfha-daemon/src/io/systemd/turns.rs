//! Bounds the calls that wait for a reply. dbus-daemon refuses more than 128, and systemd answers one at a time.

use std::pin::pin;
use std::sync::Mutex;
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout_at};

use super::Systemd;
use crate::lock::lock;

static CALLS: Semaphore = Semaphore::const_new(16);

/// When the last turn ended.
static ANSWERED: Mutex<Option<Instant>> = Mutex::new(None);

/// The right to make calls, one after the other. A caller that gives up cannot take its call back, so the turn of such a
/// caller lasts until systemd has worked through it.
pub struct Turn {
    systemd: Systemd,
    permit: Option<SemaphorePermit<'static>>,
}

impl Turn {
    pub async fn take(systemd: &Systemd) -> Self {
        Self { systemd: systemd.clone(), permit: CALLS.acquire().await.ok() }
    }

    /// All its calls were answered.
    pub fn end(mut self) {
        self.permit = None;
        *lock(&ANSWERED) = Some(Instant::now());
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let (Some(permit), Ok(runtime)) = (self.permit.take(), tokio::runtime::Handle::try_current()) else {
            return;
        };
        let systemd = self.systemd.clone();
        runtime.spawn(async move {
            // Replies come in order, so any outcome will do.
            if let Ok(manager) = systemd.manager().await {
                let _ = manager.version().await;
            }
            drop(permit);
        });
    }
}

/// `None` once systemd has answered nobody for that long. A queue that moves is no fault.
pub async fn unless_silent<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    let (mut work, mut since) = (pin!(work), Instant::now());
    loop {
        if let Ok(outcome) = timeout_at(since + limit, &mut work).await {
            return Some(outcome);
        }
        since = lock(&ANSWERED).filter(|at| *at > since)?;
    }
}
