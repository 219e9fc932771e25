//! A copy's side of a stream of snapshots. It only gives up what it has in a rebuild, which the core orders once the copy
//! has left the record.

use std::net::{IpAddr, Shutdown};
use std::os::unix::net::UnixStream;
use std::sync::{Arc, Condvar, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use sfha_core::driver::Answer;
use sfha_proto::replication::DriverProblem::{self, NotConnected, VolumeFull};

use super::link::Link;
use super::protocol::Request;
use super::receive::receive;
use super::report::problem;
use super::reserve::Space;
use super::store::{Store, lock};
use super::{digest, folders, spool};
use crate::btrfs;
use crate::plan::volume::retention::{Retention, pins};
use crate::plan::volume::state::{Live, State};
use crate::plan::volume::stream::{Offer, Want};

/// Time between two connections. It doubles while none succeeds.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(8);

/// How long the first answer waits for the primary.
const FIRST_WAIT: Duration = Duration::from_millis(500);

/// Shortest time between two attempts to compare the copy.
const VERIFY_PAUSE: Duration = Duration::from_secs(10);

/// After so many streams in a row that btrfs has rejected, it takes a full copy.
const MAX_FAILURES: u32 = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Source {
    pub me: IpAddr,
    pub primary: IpAddr,
    pub generation: u64,
}

impl Source {
    fn connect(self, store: &Store) -> Result<Link> {
        Link::ask(self.primary, &store.name, &Request::Feed { copy: self.me, generation: self.generation })
    }
}

fn ask(store: &Store, link: &mut Link) -> Result<Offer> {
    let state = store.state();
    let mut parents = store.known_parents();
    parents.retain(|path, _| !state.lineage.parents.contains_key(path));
    link.send(&Want {
        parents,
        has: state.snapshots,
        is_damaged: state.damaged.is_some(),
        begun: spool::begun(store),
    })?;
    link.receive()
}

/// `Done` if the copy can take the offer as it is.
fn judge(state: &State, offer: &Offer) -> Answer {
    match state.newest() {
        Some(_) if state.lineage.data_id != offer.lineage.data_id => Answer::Foreign,
        Some(_) if offer.parent.is_none() || state.damaged.is_some() => Answer::Outdated,
        Some(newest) if offer.lineage.includes(&newest) || offer.parent == Some(newest) => Answer::Done,
        _ => Answer::Outdated,
    }
}

fn take(store: &Store, link: &mut Link, source: Source, offer: Offer, progress: &dyn Fn(u8)) -> Result<()> {
    let Some(snapshot) = offer.snapshot else { return Ok(()) };
    store.writer().sweep()?;
    let hold = store.hold(offer.parent.into_iter().chain([snapshot]));
    let received = receive(store, link, &offer, &snapshot, progress);
    let writer = store.writer();
    drop(hold);
    if let Err(error) = received {
        writer.sweep()?;
        btrfs::clean(store.top())?;
        if problem(&error) == VolumeFull {
            writer.save(|state| state.prune(Retention::Last(1), offer.parent.as_slice()))?;
        }
        return Err(error);
    }
    writer.save(|state| {
        // What came after the parent is not in the lineage, or came before this one.
        let stays = |it: &_| offer.lineage.includes(it);
        state
            .snapshots
            .retain(|it| offer.parent.is_some_and(|parent| it.number <= parent.number || stays(it)));
        state.snapshots.push(snapshot);
        state.damaged.take_if(|_| offer.parent.is_none());
        (state.lineage, state.live) = (offer.lineage, Live::Unused);
        state.lineage.pins.insert(source.primary, pins(&state.snapshots));
    })
}

/// `replace`: an operator has asked for it, or has agreed that other data is replaced.
pub fn rebuild(store: &Store, source: Source, replace: bool, progress: &dyn Fn(u8)) -> Result<()> {
    store.writer().seal()?;
    if replace {
        store.writer().save(|state| state.compared_at = 0)?;
    }
    let mut link = source.connect(store)?;
    loop {
        let (offer, state) = (ask(store, &mut link)?, store.state());
        match judge(&state, &offer) {
            Answer::Done => return Ok(()),
            verdict => ensure!(replace || verdict != Answer::Foreign, DriverProblem::OtherData),
        }
        if offer.snapshot.is_none() {
            continue;
        }
        if let Some(own) = state.newest().filter(|it| !offer.lineage.includes(it)) {
            store.writer().keep(&own)?;
        }
        let (is_full, lacks_room) = (offer.parent.is_none(), Space::of(store.top())?.free < offer.bytes);
        if replace && is_full && lacks_room && state.newest().is_some() {
            drop_old_copy(store)?;
        }
        return take(store, &mut link, source, offer, progress).or_else(|error| {
            if !is_full && matches!(problem(&error), DriverProblem::Other(_)) {
                give_up_parents(store)?;
            }
            Err(error)
        });
    }
}

/// The primary has all of it, or it is kept.
fn drop_old_copy(store: &Store) -> Result<()> {
    let writer = store.writer();
    store.settings().volume.folders.iter().try_for_each(|it| folders::detach(store.top(), it).map(drop))?;
    store.memory().shown = None;
    writer.save(|state| (state.snapshots, state.live) = (Vec::new(), Live::Unused))?;
    writer.discard_unused_live()?;
    Ok(btrfs::clean(store.top())?)
}

fn give_up_parents(store: &Store) -> Result<()> {
    store.writer().save(|state| state.damaged = state.newest().map(|it| it.label()))
}

/// Receives until it is dropped.
pub struct Follower {
    pub source: Source,
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
    verifier: Option<(JoinHandle<()>, Instant)>,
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
        Self { source, shared, thread, verifier: None }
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
            let verify = move || {
                digest::verify(&store, primary).unwrap_or_else(|error| eprintln!("not verified: {error:#}"))
            };
            self.verifier = Some((thread::spawn(verify), Instant::now()));
        }
        answer
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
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
            let offer = ask(store, &mut link)?;
            match judge(&store.state(), &offer) {
                Answer::Done if *failures > 0 => {}
                Answer::Done => self.note(|it| it.answer = Some(Answer::Done)),
                verdict => return Ok(verdict),
            }
            if let Err(error) = take(store, &mut link, source, offer, &|_| {}) {
                *failures += u32::from(problem(&error) != NotConnected);
                if *failures >= MAX_FAILURES && matches!(problem(&error), DriverProblem::Other(_)) {
                    give_up_parents(store)?;
                }
                return Err(error);
            }
            *failures = 0;
            self.note(|it| it.answer = Some(Answer::Done));
        }
    }
}
