//! A client that uploads one file after the other, and remembers which were acknowledged.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::http::Upload;
use super::runs::Runs;
use super::{Application, Site};
use crate::cluster::MAX_WAIT;
use crate::lab::{Node, wait_for};

/// Between two uploads, and between two looks at the nodes' processes.
const PAUSE: Duration = Duration::from_millis(100);

/// An acknowledged upload.
#[derive(Debug, Clone, Copy)]
pub(super) struct Receipt {
    pub(super) number: usize,
    sent: Instant,
    pub(super) at: Instant,
    /// Changes whenever the application starts on a node.
    pub(super) run: usize,
}

#[derive(Debug, Default)]
pub(super) struct Record {
    pub(super) receipts: Vec<Receipt>,
    pub(super) runs: Runs,
    last_error: String,
}

/// Uploads until it is dropped.
#[derive(Debug)]
pub struct Uploader(Arc<Mutex<Record>>);

impl Uploader {
    /// Returns after the first acknowledgement.
    pub fn start(site: &Site, to: Ipv4Addr) -> Result<Self> {
        let (lab, application) = (site.cluster.lab(), site.application);
        let uploader = Self(Arc::default());
        let (record, nodes) = (Arc::downgrade(&uploader.0), lab.nodes().to_vec());
        // A thread inherits the network of the one that starts it.
        lab.client().within_network(move || {
            Ok(thread::spawn(move || {
                thread::scope(|scope| {
                    scope.spawn(|| watch(&record, &nodes));
                    upload(&record, &nodes, application, to);
                });
            }))
        })?;
        uploader.wait_written()?;
        Ok(uploader)
    }

    pub(super) fn record(&self) -> MutexGuard<'_, Record> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the acknowledgement of an upload that begins after this call.
    pub fn wait_written(&self) -> Result<()> {
        let now = Instant::now();
        let written = || self.record().receipts.last().filter(|last| last.sent > now).map(drop);
        wait_for("an upload", 3 * MAX_WAIT, written).with_context(|| self.record().last_error.clone())
    }

    /// The longest time between two acknowledgements that ends after this moment.
    pub fn longest_silence(&self, since: Instant) -> Duration {
        let record = self.record();
        let pairs = record.receipts.windows(2).filter(|pair| pair[1].at > since);
        pairs.map(|pair| pair[1].at - pair[0].at).max().unwrap_or_default()
    }
}

fn watch(record: &Weak<Mutex<Record>>, nodes: &[Node]) {
    while record.upgrade().map(|record| Uploader(record).record().runs.look(nodes)).is_some() {
        thread::sleep(PAUSE);
    }
}

fn upload(record: &Weak<Mutex<Record>>, nodes: &[Node], application: Application, to: Ipv4Addr) {
    // An application may refuse a file that an earlier uploader has sent.
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    loop {
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        thread::sleep(PAUSE);
        let (sent, outcome, at) =
            (Instant::now(), Upload::Small(number).send(application, to), Instant::now());
        let Some(uploader) = record.upgrade().map(Uploader) else { return };
        let mut record = uploader.record();
        match outcome {
            Ok(()) => {
                record.runs.look(nodes);
                let run = record.runs.starts;
                record.receipts.push(Receipt { number, sent, at, run });
            }
            Err(error) => record.last_error = format!("{error:#}"),
        }
    }
}
