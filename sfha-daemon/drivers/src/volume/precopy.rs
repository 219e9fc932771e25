//! Copies folders into or out of a volume while the application runs, so that it only has to stop while the
//! difference is copied.
//!
//! A precopy is scratch data that only this process knows about. Without one, an import or a release copies everything.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::Result;
use sfha_proto::operation::Transfer;
use sfha_proto::replication::DriverProblem;

use super::mirror::{Meter, Mirror};
use super::protocol::Precopied;
use super::report::problem;
use super::store::lock;
use super::tree;
use crate::system;

/// After a pass as short as this, little is left to copy.
const SHORT_PASS: Duration = Duration::from_secs(2);

/// A precopy counts as ready for this long, or for four times its last pass if that is longer. If it is still waiting
/// for other nodes by then, it catches up again.
const READY_TIME: Duration = Duration::from_secs(30);

/// A precopy that nobody asks for is deleted after this time, which outlasts the longest stop of an application.
const ABANDON_TIME: Duration = Duration::from_secs(900);

/// The mirror of each folder.
pub type Mirrors = BTreeMap<String, Mirror>;

/// What a precopy is for. It is never used for another purpose.
#[derive(PartialEq, Eq)]
pub enum Purpose {
    FirstImport {
        folders: Vec<String>,
    },
    /// The precopy is only valid within its era, because `live` is another subvolume in the next one.
    AddedFolders {
        era: u32,
    },
    Release,
}

/// Where the files of a folder are, and where they go.
pub struct Route {
    pub folder: String,
    pub from: PathBuf,
    pub to: PathBuf,
}

/// Runs one pass over all folders. It syncs the copies, so that this is not left for the time when the
/// application is down.
pub fn catch_up(routes: &[Route], mirrors: &mut Mirrors, meter: &Meter) -> Result<()> {
    meter.begin(|| routes.iter().map(|it| tree::bytes(&it.from)).sum());
    for Route { folder, from, to } in routes {
        mirrors.entry(folder.clone()).or_default().catch_up(from, to, meter)?;
        system::sync_disk(to.parent().unwrap_or(to))?;
    }
    Ok(())
}

#[derive(Default)]
pub struct Precopy(Mutex<Option<Job>>);

struct Job {
    purpose: Purpose,
    asked: Instant,
    meter: Arc<Meter>,
    /// The thread of the passes, which owns the mirrors while it runs.
    thread: Option<JoinHandle<(Mirrors, Outcome)>>,
    mirrors: Mirrors,
    outcome: Option<Outcome>,
}

struct Outcome {
    problem: Option<DriverProblem>,
    /// When this outcome expires. The next poll after that starts more passes.
    until: Instant,
}

impl Job {
    /// Returns the job for that purpose, and creates it if needed. A job with another purpose is ended first.
    fn of(slot: &mut Option<Self>, purpose: Purpose) -> &mut Self {
        slot.take_if(|it| it.purpose != purpose).iter_mut().for_each(Self::pause);
        let (meter, thread, mirrors, outcome) = Default::default();
        let job =
            slot.get_or_insert(Self { purpose, asked: Instant::now(), meter, thread, mirrors, outcome });
        job.asked = Instant::now();
        job
    }

    fn pause(&mut self) {
        self.meter.is_cancelled.store(true, Relaxed);
        // A panic ends the program.
        if let Some(Ok((mirrors, _))) = self.thread.take().map(JoinHandle::join) {
            self.mirrors = mirrors;
        }
        self.meter.is_cancelled.store(false, Relaxed);
    }

    fn has_failed(&self) -> bool {
        self.outcome.as_ref().is_some_and(|it| it.problem.is_some())
    }
}

/// Repeats `pass` until a pass is short, or takes more than half as long as the one before.
fn converge(mut pass: impl FnMut() -> Result<()>) -> Outcome {
    let (first, mut last) = (Instant::now(), Duration::MAX);
    loop {
        let begun = Instant::now();
        if let Err(error) = pass() {
            eprintln!("the precopy has ended: {error:#}");
            return Outcome {
                problem: Some(problem(&error)),
                until: Instant::now() + SHORT_PASS + 4 * first.elapsed(),
            };
        }
        let took = begun.elapsed();
        eprintln!("a pass of the precopy has taken {took:.1?}");
        if took < SHORT_PASS || took > std::mem::replace(&mut last, took) / 2 {
            return Outcome { problem: None, until: Instant::now() + READY_TIME.max(4 * took) };
        }
    }
}

impl Precopy {
    /// Reports on the precopy without waiting for it, and starts passes if they are due. `pass` must not wait for the
    /// volume's writer.
    pub fn poll(
        &self,
        purpose: Purpose,
        pass: impl Fn(&mut Mirrors, &Meter) -> Result<()> + Send + 'static,
    ) -> Precopied {
        let Ok(mut slot) = self.0.try_lock() else { return Precopied::Partly(Transfer::default()) };
        // A release goes first. Otherwise a removal and an added folder would keep ending each other's precopy.
        if purpose != Purpose::Release && slot.as_ref().is_some_and(|it| it.purpose == Purpose::Release) {
            return Precopied::Partly(Transfer::default());
        }
        let job = Job::of(&mut slot, purpose);
        job.outcome.take_if(|it| it.until < Instant::now());
        if let Some(Ok((mirrors, outcome))) = job.thread.take_if(|it| it.is_finished()).map(JoinHandle::join)
        {
            match outcome.problem {
                None => job.mirrors = mirrors,
                Some(_) => job.meter = Arc::default(),
            }
            job.outcome = Some(outcome);
        }
        if let Some(outcome) = &job.outcome {
            return outcome.problem.clone().map_or(Precopied::Ready, Precopied::Failed);
        }
        if job.thread.is_none() {
            let (mut mirrors, meter) = (std::mem::take(&mut job.mirrors), Arc::clone(&job.meter));
            job.thread = Some(thread::spawn(move || {
                let outcome = converge(|| pass(&mut mirrors, &meter));
                (mirrors, outcome)
            }));
        }
        Precopied::Partly(job.meter.transfer())
    }

    /// Stops the passes, and hands the mirrors to `work`. `work` must empty them before it moves or
    /// deletes their copies.
    pub fn finish(&self, purpose: Purpose, work: impl FnOnce(&mut Mirrors) -> Result<()>) -> Result<()> {
        let mut slot = lock(&self.0);
        let job = Job::of(&mut slot, purpose);
        job.pause();
        job.outcome = None;
        let outcome = work(&mut job.mirrors);
        slot.take_if(|it| it.mirrors.is_empty());
        outcome
    }

    /// Stops a precopy that writes to the volume. The next poll resumes it.
    pub fn pause_import(&self) {
        lock(&self.0).iter_mut().filter(|it| it.purpose != Purpose::Release).for_each(Job::pause);
    }

    pub fn give_up(&self) {
        let mut slot = lock(&self.0);
        slot.take().iter_mut().for_each(Job::pause);
    }

    /// Runs `discard` unless a precopy is wanted.
    pub fn tidy(&self, discard: impl FnOnce() -> Result<()>) -> Result<()> {
        let mut slot = lock(&self.0);
        slot.take_if(|it| it.asked.elapsed() > ABANDON_TIME).iter_mut().for_each(Job::pause);
        if slot.as_ref().is_none_or(Job::has_failed) { discard() } else { Ok(()) }
    }

    pub fn is_wanted(&self) -> bool {
        lock(&self.0).is_some()
    }

    pub fn of_added_folders(&self) -> Option<Transfer> {
        let slot = self.0.try_lock().ok()?;
        slot.as_ref()
            .filter(|it| matches!(it.purpose, Purpose::AddedFolders { .. }) && !it.has_failed())
            .map(|it| it.meter.transfer())
    }
}
