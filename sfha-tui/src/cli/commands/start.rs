//! Waits for a VIP or a service that was just added.

use std::time::Duration;

use jiff::Timestamp;
use sfha_proto::status::ClusterStatus;
use tokio::time::{Instant, sleep};

use super::status;
use crate::cli::Global;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::words::Tone;
use crate::text::words::start::Start;

const STATUS_INTERVAL: Duration = Duration::from_millis(50);
/// After a failure, the cluster tries again or tries the next node within this time.
pub const RETRY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a resource is watched that no node tries to start.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// The longest start timeout of a service, and a margin.
const START_TIMEOUT: Duration = Duration::from_secs(620);
/// A longer wait is explained.
pub const PROGRESS_DELAY: Duration = Duration::from_secs(1);

/// Returns the last status, and a line about the resource: where it runs, or what it waits for. Both are absent if the
/// daemon has gone or another operator has removed it.
///
/// # Errors
/// `not-started`: no node can start it. It remains in the configuration.
pub async fn wait(global: &Global, name: &str) -> Result<(Option<ClusterStatus>, String), Problem> {
    let (begun, mut is_reported) = (Instant::now(), global.json);
    let mut tried = begun;
    loop {
        let Ok(status) = status(global).await else { return Ok((None, String::new())) };
        let Some(start) = Start::of(&status, name, Timestamp::now()) else {
            return Ok((None, String::new()));
        };
        let is_over = match &start {
            Start::Active(_) => true,
            Start::UnderWay(_) => {
                tried = Instant::now();
                false
            }
            Start::Waiting(_) => status.maintenance || tried.elapsed() > IDLE_TIMEOUT,
            Start::Failed { .. } => tried.elapsed() > RETRY_TIMEOUT,
        };
        match start {
            Start::Failed { why, remedy } if is_over => {
                let mut problem = Problem::local("not-started", 1, why, Some(remedy));
                problem.details.insert("name".to_owned(), name.into());
                return Err(problem);
            }
            start if is_over || begun.elapsed() > START_TIMEOUT => {
                let (tone, text) = start.sentence();
                return Ok((Some(status), format!("{} {text}\n", Paint::stdout().mark(tone))));
            }
            Start::UnderWay(text) if !is_reported && begun.elapsed() > PROGRESS_DELAY => {
                is_reported = true;
                paint::err(&format!("{} {text}", Paint::stderr().mark(Tone::Warn)));
            }
            _ => {}
        }
        sleep(STATUS_INTERVAL).await;
    }
}
