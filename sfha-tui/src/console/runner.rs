//! Runs the jobs of wizards, each in a thread: some wait for a program.

use std::collections::BTreeSet;
use std::io;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::app::Msg;
use crate::jobs::{Daemon, Job, Session};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::words::Tone;
use crate::text::{i18n, t};

pub struct Runner {
    daemon: Daemon,
    sender: UnboundedSender<Msg>,
    reports: UnboundedReceiver<Msg>,
    /// Tags of the running jobs that change something.
    changing: BTreeSet<u64>,
}

impl Runner {
    pub fn new(daemon: Daemon) -> Self {
        let (sender, reports) = unbounded_channel();
        Self { daemon, sender, reports, changing: BTreeSet::new() }
    }

    pub fn start(&mut self, tag: u64, job: Job) {
        if !job.is_read_only() {
            self.changing.insert(tag);
        }
        if let Err(error) = self.spawn(tag, job) {
            drop(self.sender.send(Msg::JobEnded(tag, Err(Problem::program("thread", &error)))));
        }
    }

    /// Reports are dropped once the console has ended.
    fn spawn(&self, tag: u64, job: Job) -> io::Result<()> {
        let (daemon, sender, language) = (self.daemon.clone(), self.sender.clone(), i18n::current());
        let work = move || {
            i18n::set(language);
            let progress = sender.clone();
            let session = Session::new(daemon, move |line| drop(progress.send(Msg::JobProgress(tag, line))));
            let outcome = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => runtime.block_on(Box::pin(job.run(&session))),
                Err(error) => Err(Problem::program("tokio", &error)),
            };
            drop(sender.send(Msg::JobEnded(tag, outcome)));
        };
        std::thread::Builder::new().spawn(work).map(drop)
    }

    /// The next report of any job. Cancel-safe.
    pub async fn next(&mut self) -> Option<Msg> {
        let report = self.reports.recv().await?;
        if let Msg::JobEnded(tag, _) = &report {
            self.changing.remove(tag);
        }
        Some(report)
    }

    /// Once the screen is closed, or SSH has hung up: a restore that ended now would leave its service stopped.
    pub async fn finish(&mut self) {
        let awaited = self.changing.clone();
        if !awaited.is_empty() {
            paint::err(&t!("wizard-finishing"));
        }
        while !self.changing.is_empty() {
            let lines = match self.next().await {
                Some(Msg::JobProgress(_, line)) => vec![line],
                Some(Msg::JobEnded(tag, outcome)) if awaited.contains(&tag) => {
                    outcome.unwrap_or_else(|problem| vec![(Tone::Bad, problem.message)])
                }
                _ => continue,
            };
            paint::err(Paint::stderr().lines(&lines).trim_end());
        }
    }
}
