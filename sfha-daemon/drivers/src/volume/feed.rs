//! The primary's side of a stream of snapshots.
//!
//! ```text
//!  copy ──Want──▶ primary ──Offer──▶ copy ──Begun──▶ primary ──offset, pieces, outcome──▶ copy ──Want──▶ …
//! ```
//!
//! `Begun` and the offset are only for a full copy. The first offer comes at once, the others when there is news.

use std::io::{self, BufRead as _, Read as _};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use sfha_proto::replication::DriverProblem::{NotConnected, PrimaryUnreadable};

use super::link::{Link, MAX_BYTES};
use super::reserve::Space;
use super::spool::Begun;
use super::store::Store;
use super::stream::{self, Stream};
use crate::btrfs::Contents;
use crate::plan::volume::memory::{Chore, Fed, Memory};
use crate::plan::volume::primary;
use crate::plan::volume::state::{Live, Snapshot};
use crate::plan::volume::stream::{Offer, Want};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A pause that lets the pipe fill. The kernel writes one command at a time, and would wake the reader of an
/// empty pipe for each.
const FILL_TIME: Duration = Duration::from_millis(1);

/// A first copy waits this long for Docker to start its containers, which need the same disk and processors.
const START_TIME: Duration = Duration::from_mins(2);

/// A stop does not wait for a copy that has got nothing for this long.
const SILENCE: Duration = Duration::from_secs(5);

/// Once one copy has the last snapshot, a stop waits this long for the others. They still get it afterwards.
const GRACE: Duration = Duration::from_millis(300);

/// Ends with the connection, or when this node follows another one.
pub fn feed(store: &Store, link: &mut Link, copy: IpAddr, generation: u64) -> Result<()> {
    let want: Want = link.receive()?;
    wait(store, link, |it| it.state.live != Live::Unused && it.state.led >= generation)?;
    if want.has.is_empty() && store.settings().is_docker() {
        store.wait(START_TIME, |it| it.state.live != Live::Open || it.active_since.is_some());
    }
    let outcome = send_all(store, link, copy, want);
    note_activity(store, copy, None);
    outcome
}

fn wait(store: &Store, link: &Link, is_so: impl Fn(&Memory) -> bool) -> Result<()> {
    while !store.wait(CHECK_INTERVAL, &is_so) {
        ensure!(!link.is_closed(), NotConnected);
    }
    Ok(())
}

fn note_activity(store: &Store, copy: IpAddr, at: Option<Instant>) {
    store.memory().fed.entry(copy).and_modify(|fed| fed.active = at);
}

fn send_all(store: &Store, link: &mut Link, copy: IpAddr, mut want: Want) -> Result<()> {
    let mut held = store.hold(None);
    loop {
        let (writer, takes_compact) = (store.writer(), want.takes_compact);
        let offer = primary::offer(&writer, copy, want, Space::of(store.top())?.used(), store.image.size()?)?;
        let Offer { snapshot, parent, .. } = offer;
        drop(std::mem::replace(&mut held, store.hold(snapshot.into_iter().chain(parent))));
        drop(writer);

        link.send(&offer)?;
        if let Some(snapshot) = snapshot {
            let sent = send(store, link, copy, (snapshot, parent), takes_compact)?;
            store.note(
                Chore::Sending,
                sent.as_ref().err().map(|it| anyhow!(PrimaryUnreadable.about(&it.to_string()))).as_ref(),
            );
            if sent.is_err() {
                avoid(store, snapshot, parent);
            }
            link.send(&sent.map_err(|error| error.to_string()))?;
            drop(std::mem::replace(&mut held, store.hold([snapshot])));
        }
        want = link.receive()?;
        store.memory().fed.entry(copy).and_modify(|fed| fed.newest = want.has.last().copied());
        store.announce();
        wait(store, link, |it| it.state.newest().as_ref() != want.has.last())?;
    }
}

/// Makes the next offer avoid the snapshot that could not be sent, and also its parent if the parent was the cause.
fn avoid(store: &Store, snapshot: Snapshot, parent: Option<Snapshot>) {
    let is_readable = |it: &Snapshot| stream::difference(&store.path(it), None).is_ok();
    let fits =
        |parent: &Snapshot| stream::difference(&store.path(&snapshot), Some(&store.path(parent))).is_ok();
    let bad_parent = parent.filter(|it| !fits(it) && is_readable(&snapshot));
    let mut memory = store.memory();
    (memory.unsendable, memory.snapshot_required) = (Some(snapshot), true);
    memory.bad_parents.extend(bad_parent);
}

/// Sends one snapshot. The inner error is that of the stream, and the caller passes it on to the copy.
fn send(
    store: &Store,
    link: &mut Link,
    copy: IpAddr,
    (snapshot, parent): (Snapshot, Option<Snapshot>),
    takes_compact: bool,
) -> Result<io::Result<()>> {
    let begin =
        || Stream::of(&store.path(&snapshot), parent.map(|it| store.path(&it)).as_deref(), Contents::Data);
    let mut stream = begin()?;
    if parent.is_none() {
        let begun: Begun = link.receive()?;
        let fits = Begun::of((&mut stream.bytes).take(begun.bytes))? == begun;
        if !fits {
            stream = begin()?;
        }
        link.send(&if fits { begun.bytes } else { 0 })?;
    }
    let mut piece = Vec::with_capacity(MAX_BYTES);
    let mut write = |bytes: &[u8]| {
        if piece.len() + bytes.len() > MAX_BYTES {
            link.send_piece(&piece)?;
            piece.clear();
        }
        piece.extend_from_slice(bytes);
        note_activity(store, copy, Some(Instant::now()));
        Ok(())
    };
    if takes_compact && parent.is_some() {
        stream::compact(stream.commands(), write)?;
    } else {
        while let count @ 1.. = stream.bytes.fill_buf()?.len() {
            write(stream.bytes.buffer())?;
            stream.bytes.consume(count);
            if count < stream.bytes.capacity() {
                std::thread::sleep(FILL_TIME);
            }
        }
    }
    if !piece.is_empty() {
        link.send_piece(&piece)?;
    }
    link.send_piece(&[]).map(|()| stream.end())
}

/// Waits until that copy, or any, has the snapshot that is the newest now.
pub fn drain(store: &Store, copy: Option<IpAddr>, limit: Duration) {
    let (begun, goal) = (Instant::now(), store.state().newest().map(|it| it.position()));
    // For each copy that counts, whether it has it.
    let arrivals = |memory: &Memory| {
        let counts = |(address, fed): &(&IpAddr, &Fed)| {
            copy.is_none_or(|it| it == **address)
                && fed.active.is_some_and(|at| at.max(begun).elapsed() < SILENCE)
        };
        Vec::from_iter(
            memory.fed.iter().filter(counts).map(|(_, fed)| fed.newest.map(|it| it.position()) >= goal),
        )
    };
    while !store.wait(GRACE, |it| arrivals(it).into_iter().max() != Some(false)) && begun.elapsed() < limit {}
    store.wait(GRACE, |it| !arrivals(it).contains(&false));
}
