//! A copy's side of a stream of snapshots.

use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use sfha_core::driver::Answer;
use sfha_proto::replication::DriverProblem::{self, NotConnected};

use super::link::Link;
use super::protocol::{Request, Source};
use super::receive::receive;
use super::report::problem;
use super::store::{Store, lock};
use super::{digest, image, layout, room, spool, stream};
use crate::plan::volume::copy::{self, Rebuild};
use crate::plan::volume::memory::Chore;
use crate::plan::volume::stream::{Offer, Want};
use crate::plan::volume::{cleanup, primary};

/// Time between two connections. It doubles while none succeeds.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(8);

/// How long the first answer waits for the primary.
const FIRST_WAIT: Duration = Duration::from_millis(500);

/// Shortest time between two attempts to compare the copy.
const VERIFY_PAUSE: Duration = Duration::from_secs(10);

/// After btrfs has rejected a stream, the copy asks for plain streams instead of compact ones for this long.
const PLAIN_TIME: Duration = Duration::from_secs(60);

/// After so many streams in a row that btrfs has rejected, it takes a full copy.
const MAX_FAILURES: u32 = 3;

impl Source {
    fn connect(self, store: &Store) -> Result<Link> {
        Link::ask(self.primary, &store.name, &Request::Feed { copy: self.me, generation: self.generation })
    }
}

fn wants_plain(store: &Store) -> bool {
    store.memory().rejected.is_some_and(|it| it.elapsed() < PLAIN_TIME)
}

fn ask(store: &Store, link: &mut Link) -> Result<Offer> {
    let state = store.state();
    let mut parents = store.known_parents();
    parents.retain(|path, _| !state.lineage.parents.contains_key(path));
    let takes_compact = !wants_plain(store);
    link.send(&Want {
        takes_compact,
        max_size: Some(store.image.max_size()?),
        parents,
        has: state.snapshots,
        is_damaged: state.damaged.is_some(),
        begun: spool::begun(store),
    })?;
    let offer: Offer = link.receive()?;
    // A failure to grow does not end the stream, because the snapshot may fit anyway.
    if offer.size > store.image.size()? {
        store.note(Chore::Size, room::grow_to(store, offer.size).err().as_ref());
    }
    Ok(offer)
}

/// Whether a stream has failed although it arrived and had room, which means that it does not apply to this copy.
fn is_rejected(error: &anyhow::Error) -> bool {
    matches!(problem(error).parts().0, DriverProblem::Other(_))
}

fn take(store: &Store, link: &mut Link, source: Source, offer: Offer, progress: &dyn Fn(u8)) -> Result<()> {
    let Some(snapshot) = offer.snapshot else { return Ok(()) };
    cleanup::sweep(&store.writer())?;
    let hold = store.hold(offer.parent.into_iter().chain([snapshot]));
    let received = receive(store, link, &offer, &snapshot, progress);
    let writer = store.writer();
    drop(hold);
    if let Err(error) = received {
        if is_rejected(&error) {
            eprintln!("{error:#}");
            store.memory().rejected = Some(Instant::now());
        }
        return copy::abandon(&writer, &problem(&error)).and(Err(error));
    }
    copy::accept(&writer, offer, source.primary)?;
    spool::discard(store)
}

pub enum Rebuilt {
    Done,
    /// The rebuild has to start over in a new image file of that size.
    NeedsImage(u64),
}

/// `replace`: an operator has asked for it, or has agreed that other data is replaced.
pub fn rebuild(store: &Store, source: Source, replace: bool, progress: &dyn Fn(u8)) -> Result<Rebuilt> {
    primary::seal(&store.writer())?;
    if replace {
        store.writer().save(|state| state.compared_at = 0)?;
    }
    let mut link = source.connect(store)?;
    loop {
        let mut offer = ask(store, &mut link)?;
        let size = store.image.size()?;
        if layout::is_outdated(store.top(), size)? && copy::may_start_over(&store.writer(), &offer, replace) {
            let freed = if store.state().newest().is_none() { store.image.allocated() } else { 0 };
            if image::room(&store.image.file) + freed >= image::length_for(size) {
                return Ok(Rebuilt::NeedsImage(size));
            }
            eprintln!("the volume keeps its old layout, because the disk has no room for a second image");
        }
        if let Some(own) = store.state().newest().filter(|_| offer.parent.is_none() && !replace) {
            // The primary's estimate includes its older snapshots, so the size of this copy's files may be closer.
            offer.bytes = offer.bytes.min(stream::difference(&store.path(&own), None).unwrap_or(u64::MAX));
        }
        match copy::prepare_rebuild(&store.writer(), &offer, replace)? {
            Rebuild::Needless => return Ok(Rebuilt::Done),
            Rebuild::AskAgain => continue,
            Rebuild::Receive => {}
        }
        let (is_full, was_plain) = (offer.parent.is_none(), wants_plain(store));
        match take(store, &mut link, source, offer, progress) {
            Err(error) if is_full || !is_rejected(&error) => return Err(error),
            Err(error) if was_plain => return copy::mark_damaged(&store.writer()).and(Err(error)),
            Err(_) => link = source.connect(store)?,
            Ok(()) => return Ok(Rebuilt::Done),
        }
    }
}

/// Receives until it is dropped.
pub struct Follower {
    pub source: Source,
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
    verifier: Option<(JoinHandle<()>, Instant)>,
    /// Ends the verifier. It has the lowest priority, so it must not take a lock to find out.
    is_dropped: Arc<AtomicBool>,
}

struct Shared {
    store: Arc<Store>,
    progress: Mutex<Progress>,
    news: Condvar,
}

#[derive(Default)]
struct Progress {
    answer: Option<Answer>,
    socket: Option<UnixStream>,
    is_over: bool,
}

impl Follower {
    pub fn start(store: Arc<Store>, source: Source) -> Self {
        let shared = Arc::new(Shared { store, progress: Mutex::default(), news: Condvar::new() });
        let own = Arc::clone(&shared);
        let thread = Some(thread::spawn(move || own.run(source)));
        drop(shared.news.wait_timeout_while(lock(&shared.progress), FIRST_WAIT, |it| it.answer.is_none()));
        Self { source, shared, thread, verifier: None, is_dropped: Arc::default() }
    }

    /// Also begins a comparison that is due.
    pub fn poll(&mut self) -> Answer {
        let (store, primary) = (Arc::clone(&self.shared.store), self.source.primary);
        let answer = lock(&self.shared.progress).answer.clone().unwrap_or(Answer::Failed(NotConnected));
        if answer == Answer::Done && store.state().damaged.is_some() {
            return Answer::Outdated;
        }
        self.verifier.take_if(|(thread, begun)| thread.is_finished() && begun.elapsed() > VERIFY_PAUSE);
        if answer == Answer::Done && self.verifier.is_none() && digest::is_due(&store) {
            let is_over = Arc::clone(&self.is_dropped);
            let verify = move || {
                digest::verify(&store, primary, &is_over)
                    .unwrap_or_else(|error| eprintln!("not verified: {error:#}"))
            };
            self.verifier = Some((thread::spawn(verify), Instant::now()));
        }
        answer
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.is_dropped.store(true, Ordering::Relaxed);
        self.shared.note(|progress| {
            progress.is_over = true;
            // Fails if it has ended.
            let _ = progress.socket.take().map(|it| it.shutdown(Shutdown::Both));
        });
        // A panic ends the program.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl Shared {
    fn note(&self, change: impl FnOnce(&mut Progress)) {
        change(&mut lock(&self.progress));
        self.news.notify_all();
    }

    fn run(&self, source: Source) {
        let (mut pause, mut failures) = (FIRST_PAUSE, 0);
        while !lock(&self.progress).is_over {
            let outcome = self.follow(source, &mut failures);
            let answer = outcome.unwrap_or_else(|error| Answer::Failed(problem(&error)));
            self.note(|progress| {
                let before = progress.answer.replace(answer.clone());
                pause = if before == Some(Answer::Done) { FIRST_PAUSE } else { MAX_PAUSE.min(pause * 2) };
                if progress.socket.take().is_some() && before != progress.answer {
                    eprintln!("not following {}: {answer:?}", source.primary);
                }
            });
            drop(self.news.wait_timeout_while(lock(&self.progress), pause, |it| !it.is_over));
        }
    }

    fn follow(&self, source: Source, failures: &mut u32) -> Result<Answer> {
        let (store, mut link) = (&*self.store, source.connect(&self.store)?);
        lock(&self.progress).socket = Some(link.socket().try_clone()?);
        ensure!(!lock(&self.progress).is_over, NotConnected);
        loop {
            let was_plain = wants_plain(store);
            let offer = ask(store, &mut link)?;
            match copy::judge(&store.state(), &offer) {
                Answer::Done if *failures > 0 => {}
                Answer::Done => self.note(|it| it.answer = Some(Answer::Done)),
                verdict => return Ok(verdict),
            }
            if let Err(error) = take(store, &mut link, source, offer, &|_| {}) {
                *failures += u32::from(problem(&error) != NotConnected);
                if *failures >= MAX_FAILURES && is_rejected(&error) && was_plain {
                    copy::mark_damaged(&store.writer())?;
                }
                return Err(error);
            }
            *failures = 0;
            self.note(|it| it.answer = Some(Answer::Done));
        }
    }
}
