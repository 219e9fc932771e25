//! The `simulate` request: runs events on a copy of the core.
//!
//! Every user who may read can ask for simulations, and one can take long. So there is one at a time, on a thread of
//! its own: those of the tokio runtime write the state and configure WireGuard.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sfha_core::refusal::invalid;
use sfha_core::simulate::{SimEvent, simulate};
use sfha_proto::simulate::{SimulateParams, Simulation};
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use crate::error::internal;
use crate::lifecycle::runtime::Runtime;

/// Maximum number of events in one request.
pub const MAX_EVENTS: usize = 36;

/// Time limit of a simulation. A large cluster takes some tenths of a second.
pub const TIME_LIMIT: Duration = Duration::from_secs(10);

/// How long a request waits for the one before it.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);

/// Lowers the priority of the thread to the normal one: the unit's is `Nice=-10`.
const NICE_INCREMENT: i32 = 10;

/// Runs one simulation at a time.
#[derive(Debug)]
pub struct Simulator {
    turn: Arc<Semaphore>,
}

impl Default for Simulator {
    fn default() -> Self {
        Self { turn: Arc::new(Semaphore::new(1)) }
    }
}

impl Simulator {
    /// Simulates events in the cluster as this node sees it.
    ///
    /// # Errors
    /// `invalid-parameter`, `simulator-busy`, `timed-out`.
    pub async fn run(&self, runtime: &Runtime, params: SimulateParams) -> Result<Simulation, Failure> {
        check_count(params.events.len())?;
        let turn = self.turn(QUEUE_TIMEOUT).await?;
        let (core, now) = runtime.core.inspect(|core, now| (core.clone(), now)).await?;
        let parse = |text: String| {
            let sim_event = SimEvent::read(&text, core.state())?;
            Ok((text, sim_event))
        };
        let events = params.events.into_iter().map(parse).collect::<Result<Vec<_>, Failure>>()?;
        run_on_thread(turn, move |has_time| simulate(&core, now, &events, has_time)).await
    }

    async fn turn(&self, wait: Duration) -> Result<OwnedSemaphorePermit, Failure> {
        match tokio::time::timeout(wait, Arc::clone(&self.turn).acquire_owned()).await {
            Ok(Ok(turn)) => Ok(turn),
            _ => Err(ErrorCode::SimulatorBusy.into()),
        }
    }
}

/// Runs the work on a new thread, with a function that returns `false` after [`TIME_LIMIT`].
async fn run_on_thread<T: Send + 'static>(
    turn: OwnedSemaphorePermit,
    work: impl FnOnce(&dyn Fn() -> bool) -> Option<T> + Send + 'static,
) -> Result<T, Failure> {
    let (sender, result) = oneshot::channel();
    let run = move || {
        // SAFETY: takes a number. On Linux it applies to this thread; a failure changes nothing.
        unsafe { libc::nice(NICE_INCREMENT) };
        let end = Instant::now() + TIME_LIMIT;
        let result = work(&|| Instant::now() < end);
        drop(turn);
        // Fails if the request was dropped.
        let _ = sender.send(result);
    };
    let thread = std::thread::Builder::new().name("simulate".to_owned());
    thread.spawn(run).map_err(|error| internal("simulate", &error))?;
    let timed_out =
        || Failure::new(ErrorCode::TimedOut).with("what", "simulate").with("seconds", TIME_LIMIT.as_secs());
    result.await.map_err(|error| internal("simulate", &error))?.ok_or_else(timed_out)
}

fn check_count(events: usize) -> Result<(), Failure> {
    if events > MAX_EVENTS {
        return Err(invalid("events", &events.to_string(), "range")
            .with("least", 0)
            .with("most", MAX_EVENTS));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn there_is_one_simulation_at_a_time() {
        let simulator = Simulator::default();
        let (finish, finished) = std::sync::mpsc::channel();
        let first = run_on_thread(simulator.turn(Duration::ZERO).await.unwrap(), move |_| {
            finished.recv().ok()?;
            std::thread::current().name().map(str::to_owned)
        });
        let first = tokio::spawn(first);
        assert_eq!(simulator.turn(Duration::ZERO).await.unwrap_err().code, ErrorCode::SimulatorBusy);
        finish.send(()).unwrap();
        assert_eq!(first.await.unwrap().unwrap(), "simulate", "not a thread of the runtime");
        assert!(simulator.turn(Duration::ZERO).await.is_ok());
    }

    #[tokio::test]
    async fn a_simulation_without_time_is_an_error_and_frees_its_place() {
        let simulator = Simulator::default();
        for _ in 0..2 {
            let ended = run_on_thread(simulator.turn(Duration::ZERO).await.unwrap(), |_| None::<()>).await;
            assert_eq!(ended.unwrap_err().code, ErrorCode::TimedOut);
        }
    }

    #[test]
    fn the_number_of_events_is_limited() {
        assert_eq!(check_count(MAX_EVENTS), Ok(()));
        assert_eq!(check_count(MAX_EVENTS + 1).unwrap_err().details["most"], MAX_EVENTS);
    }
}
