//! The socket of a volume's unit. Each connection has a thread.

use std::convert::Infallible;
use std::os::unix::net::UnixListener;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};
use std::{process, thread};

use anyhow::{Context as _, Result, ensure};
use nix::sys::stat::{Mode, umask};
use sfha_core::driver::Answer;
use sfha_proto::replication::DriverProblem::{
    DiskError, DiskStalled, Incomplete, LacksFolder, NewFolder, NoImage, NotConnected, NotRunning, OtherData,
};
use sfha_proto::volume::Release;

use super::dockerd::LocalData;
use super::follower::{self, Follower, Rebuilt};
use super::image::{self, Image};
use super::link::Link;
use super::mirror::Meter;
use super::precopy::{Precopy, Purpose};
use super::protocol::{Order, Precopied, Request, Source, socket};
use super::report::{position, problem};
use super::sources::{self, Origins};
use super::store::{Store, lock};
use super::{digest, dockerd, feed, folders, import, inventory, room, running, survey, upkeep};
use crate::plan::volume::memory::Settings;
use crate::plan::volume::state::Live;
use crate::plan::volume::{cleanup, primary};
use crate::{discard, system};

const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

const TIDY_INTERVAL: Duration = Duration::from_secs(10);

/// Serves until it is told to end.
///
/// # Errors
/// Its socket fails.
pub fn serve(name: &str) -> Result<()> {
    // A volume that lacks one of its threads would look well, and replicate nothing.
    std::panic::set_hook(Box::new(|panic| {
        eprintln!("{panic}");
        process::exit(101);
    }));
    system::remove(&socket(name))?;
    umask(Mode::from_bits_truncate(0o077));
    let listener = UnixListener::bind(socket(name))?;
    umask(Mode::from_bits_truncate(0o022));
    let server = Arc::new(Server { name: name.to_owned(), ..Server::default() });
    thread::scope(|scope| {
        scope.spawn(|| {
            loop {
                server.tidy_precopy().unwrap_or_else(|error| log(&error));
                thread::sleep(TIDY_INTERVAL);
            }
        });
        let Err(error) = accept(&listener, &server);
        panic!("cannot accept connections: {error}")
    })
}

fn accept(listener: &UnixListener, server: &Arc<Server>) -> Result<Infallible> {
    loop {
        let (link, server) = (Link::new(listener.accept()?.0), Arc::clone(server));
        thread::spawn(move || server.answer(link).map_err(|error| log(&error)));
    }
}

fn log(error: &anyhow::Error) {
    if ![DiskError, DiskStalled, Incomplete, LacksFolder, NoImage, NotConnected, NotRunning]
        .contains(&problem(error).parts().0)
    {
        eprintln!("{error:#}");
    }
}

#[derive(Default)]
struct Server {
    name: String,
    store: Mutex<Option<Arc<Store>>>,
    /// Also held while the role changes.
    follower: Mutex<Option<Follower>>,
    release: Mutex<Release>,
    precopy: Arc<Precopy>,
    reading: Mutex<Option<digest::Reading>>,
}

impl Server {
    fn answer(self: &Arc<Self>, mut link: Link) -> Result<()> {
        // A count of 2 means that no other connection is open: the listener has the second reference.
        let is_alone = || Arc::strong_count(self) == 2 && !self.precopy.is_wanted();
        let store = || lock(&self.store).clone().context(NotRunning);
        let outcome = match link.receive()? {
            Request::Order(order @ (Order::Release | Order::ReleaseReplica), settings) => {
                lock(&self.release).is_copying = true;
                let outcome = self.carry_out(order, settings, &link);
                *lock(&self.release) =
                    Release { is_copying: false, problem: outcome.as_ref().err().map(problem) };
                outcome
            }
            Request::CheckRelease => store()
                .map_or_else(|_| inventory::check(&self.name), |it| it.check_release())
                .map(|()| Answer::Done),
            Request::WatchRelease => {
                let release = lock(&self.release).clone();
                let is_over =
                    release == Release::default() && is_alone() && !Image::of(&self.name).file.exists();
                return if is_over { self.end(&link, &release) } else { link.send(&release) };
            }
            Request::Order(order, settings) => self.carry_out(order, settings, &link),
            Request::Survey { folders, unit } => {
                let survey = survey::survey(&self.name, &folders, &unit);
                return if store().is_ok() || !is_alone() {
                    link.send(&survey)
                } else {
                    self.end(&link, &survey)
                };
            }
            Request::Feed { copy, generation } => return feed::feed(&*store()?, &mut link, copy, generation),
            Request::Digest { snapshot, others } => {
                return digest::answer(&*store()?, &link, &self.reading, &snapshot, &others);
            }
            Request::Choose { snapshot } => {
                store().and_then(|it| primary::choose(&it.writer(), &snapshot)).map(|_| Answer::Done)
            }
            Request::Restore { snapshot } => {
                let mut follower = lock(&self.follower);
                *follower = None;
                store().and_then(|it| primary::restore(&it.writer(), &snapshot)).map(|()| Answer::Done)
            }
            Request::Forget { snapshot } => {
                store().and_then(|it| cleanup::forget(&it.writer(), &snapshot)).map(|()| Answer::Done)
            }
            Request::Flush { copy, wait_ms } => store().and_then(|store| {
                // Force a snapshot, because only a write shows that the disk of a copy works.
                if store.state().live == Live::Open {
                    store.memory().snapshot_required = true;
                }
                primary::snapshot_if_changed(&store.writer())?;
                feed::drain(&store, copy, Duration::from_millis(wait_ms));
                Ok(Answer::Done)
            }),
            Request::Lend { pid } => {
                return link.send(
                    &store()
                        .and_then(|it| self.unless_stalled(move || it.writer().lend(pid)))
                        .map_err(|it| problem(&it)),
                );
            }
            Request::CheckDisk => self.check_disk().map(|()| Answer::Done),
            Request::PrecopyIn { settings, origins } => {
                return link.send(&self.precopy_in(settings, origins));
            }
            Request::PrecopyOut => {
                let poll = |it: Arc<Store>| {
                    self.precopy.poll(Purpose::Release, move |mirrors, meter| it.precopy_out(mirrors, meter))
                };
                return link.send(&store().map_or(Precopied::Ready, poll));
            }
            Request::DropPrecopy => {
                self.precopy.give_up();
                if !Image::of(&self.name).file.exists() {
                    sources::forget(&self.name);
                    running::forget(&self.name);
                }
                let tidied = self.tidy_precopy().map(|()| Answer::Done);
                if tidied.is_ok() && store().is_err() && is_alone() {
                    self.end(&link, &Answer::Done)
                } else {
                    tidied
                }
            }
            // The process stays, because the next order needs the precopy. The free lock shows that no order is
            // left to interrupt.
            Request::End
                if let Ok(mut follower) = self.follower.try_lock()
                    && self.precopy.is_wanted() =>
            {
                *follower = None;
                Ok(Answer::Done)
            }
            Request::End => self.end(&link, &Answer::Done),
        };
        link.send(&outcome.inspect_err(log).unwrap_or_else(|error| Answer::Failed(problem(&error))))
    }

    /// The socket goes first, so that the next request starts another process.
    fn end(&self, link: &Link, reply: &impl serde::Serialize) -> ! {
        system::remove(&socket(&self.name))
            .and_then(|()| link.send(reply))
            .unwrap_or_else(|error| log(&error));
        process::exit(0)
    }

    fn precopy_in(&self, settings: Settings, origins: Origins) -> Precopied {
        let (open, name) = (lock(&self.store), self.name.clone());
        // No precopy is needed: the service resumes from the existing volume, or has been added meanwhile.
        if open.is_some() || Image::of(&name).file.exists() {
            return Precopied::Ready;
        }
        let purpose = Purpose::FirstImport { folders: settings.volume.folders.clone() };
        self.precopy.poll(purpose, move |mirrors, meter| {
            import::precopy_first(&name, &settings, &origins, mirrors, meter)
        })
    }

    fn tidy_precopy(&self) -> Result<()> {
        let open = lock(&self.store);
        let Some(store) = open.clone() else {
            return self.precopy.tidy(|| Image::of(&self.name).discard_provisional());
        };
        drop(open);
        self.precopy.tidy(|| store.discard_import().and(store.remove_staged()))
    }

    fn check_disk(&self) -> Result<()> {
        ensure!(
            !lock(&self.store).as_ref().is_some_and(|it| it.memory().activity.has_stalled()),
            DiskStalled
        );
        Ok(())
    }

    /// Runs `work` in a thread and waits for it, but fails if the disk stalls. The work then goes on once
    /// the disk recovers.
    fn unless_stalled<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (done, outcome) = mpsc::channel();
        thread::spawn(move || done.send(work()).is_ok());
        loop {
            match outcome.recv_timeout(PROGRESS_INTERVAL) {
                Ok(outcome) => return outcome,
                Err(_) => self.check_disk()?,
            }
        }
    }

    /// Unmounts a broken volume and ends this process, so that the next process mounts it again. If the application may
    /// still be using the volume, only the order fails.
    fn check_mount(&self, order: &Order, settings: &Settings, link: &Link) -> Result<()> {
        let image = Image::of(&self.name);
        if !image.is_broken() {
            return Ok(());
        }
        ensure!(
            !matches!(order, Order::Confirm | Order::Position { is_primary: true, is_idle: false, .. }),
            DiskError
        );
        eprintln!("the volume is read-only after an error of its disk, and is mounted again");
        image.unmount(&settings.volume.folders)?;
        self.end(link, &Answer::Failed(DiskError))
    }

    /// `None` if there is no volume, and the order creates none.
    fn open(&self, order: &Order, settings: Settings) -> Result<Option<Arc<Store>>> {
        let (mut open, image) = (lock(&self.store), Image::of(&self.name));
        if let Some(store) = &*open {
            if store.settings() != settings {
                inventory::note(&self.name, &settings);
                store.memory().settings = settings;
            }
            return Ok(open.clone());
        }
        self.precopy.pause_import();
        image.adopt_provisional()?;
        if matches!(order, Order::Rebuild { replace: true, .. })
            && image.file.exists()
            && image.mount().is_err()
        {
            image::check_host()?;
            inventory::forget(&self.name)?;
            discard::move_aside(&image.file)?;
        }
        match order {
            _ if image.is_mounted() || image.file.try_exists()? => {}
            // A missing image file is refused even for an operator's rebuild, which may date from before a boot that
            // left the disk unmounted.
            Order::Start { .. } | Order::StartChosen | Order::Rebuild { .. } => {
                inventory::check(&self.name).and_then(|()| inventory::check_all())?;
                image.create(settings.volume.size.0)?;
            }
            Order::Seal { .. } => return Ok(None),
            _ => return inventory::check(&self.name).map(|()| None),
        }
        let mut store = Store::open(&self.name, settings)?;
        store.precopy = Arc::clone(&self.precopy);
        let store = Arc::clone(open.insert(Arc::new(store)));
        for work in [upkeep::run, upkeep::tend_originals, upkeep::watch_disk, room::reclaim, room::keep_size]
        {
            let store = Arc::clone(&store);
            thread::spawn(move || work(&store));
        }
        Ok(open.clone())
    }

    /// Has this copy receive from `source`, unless it does already, and asks its follower.
    fn follow<T>(&self, store: &Arc<Store>, source: Source, ask: fn(&mut Follower) -> T) -> Result<T> {
        let mut follower = lock(&self.follower);
        follower.take_if(|it| it.source != source);
        if follower.is_none() {
            primary::seal(&store.writer())?;
        }
        Ok(ask(follower.get_or_insert_with(|| Follower::start(Arc::clone(store), source))))
    }

    fn carry_out(&self, order: Order, settings: Settings, link: &Link) -> Result<Answer> {
        self.check_disk()?;
        self.check_mount(&order, &settings, link)?;
        let last = Mutex::new(None);
        let progress = |percent| {
            if lock(&last).replace(percent) != Some(percent) {
                link.send(&Answer::Progress(percent)).unwrap_or_else(|error| log(&error));
            }
        };
        let is_docker = settings.is_docker();
        let store = match (self.open(&order, settings)?, &order) {
            (None, Order::Seal { .. }) => return Ok(Answer::Done),
            (None, Order::Release | Order::ReleaseReplica) => {
                running::start_again(&self.name)?;
                if is_docker {
                    dockerd::give_back()?;
                }
                sources::forget(&self.name);
                self.end(link, &Answer::Done)
            }
            (store, _) => store.context(NotRunning)?,
        };
        // Files from another node must not take the place of those that this node's Docker still uses.
        let receives = matches!(order, Order::Follow { .. } | Order::Rebuild { .. } | Order::Position { .. });
        ensure!(!is_docker || !receives || dockerd::is_managed(), NotRunning);
        let is_open = store.state().live == Live::Open;
        let unfollowed = || {
            let mut follower = lock(&self.follower);
            *follower = None;
            follower
        };
        match order {
            Order::Position { is_idle, is_primary, edits } => {
                if let Some(source) = edits.filter(|_| !is_open) {
                    self.follow(&store, source, |_| ())?;
                }
                match store.state().live {
                    Live::Sealed | Live::Editable if is_idle => {
                        let _role = unfollowed();
                        primary::allow_edits(&store.writer())?;
                    }
                    Live::Editable => primary::seal(&store.writer())?,
                    _ => {}
                }
                return position(&store, is_primary && !is_idle).map(Answer::At);
            }
            Order::Confirm => return confirm(&store),
            Order::StartChosen => {
                store.check_restored()?;
                running::forget(&self.name);
                sources::forget(&self.name);
                return self.carry_out(
                    Order::Start { import: Some([].into()), is_primary: true },
                    store.settings(),
                    link,
                );
            }
            Order::Start { import, is_primary } => {
                if import.is_none() {
                    running::forget(&self.name);
                }
                if is_docker {
                    let data = match (store.state().newest(), &import) {
                        (Some(_), _) => LocalData::Replaced,
                        (None, Some(_)) => LocalData::Source,
                        (None, None) => LocalData::Own,
                    };
                    dockerd::take(&store.settings().volume.folders, data)?;
                }
                store.memory().unimported.clear();
                primary::seal(&store.writer())?;
                let state = store.state();
                // `sfhad hand-back` was interrupted and the service still exists, so its folders have to
                // be mounted again.
                if !state.released.is_empty() {
                    store.writer().save(|state| state.released.clear())?;
                }
                if import.is_some() || primary::may_add_folders(&state, is_primary) {
                    let _role = unfollowed();
                    with_progress(&progress, |meter| {
                        store.writer().import_or_postpone(&import.unwrap_or_default(), meter)
                    })?;
                }
                cleanup::mount_folders(&store.writer())?;
            }
            Order::Lead { generation } => {
                let _role = unfollowed();
                store.writer().lead(generation)?;
            }
            Order::Seal { wait_ms } if is_open => {
                if !store.lacking_folders().is_empty() {
                    self.precopy.pause_import();
                }
                primary::seal(&store.writer())?;
                feed::drain(&store, None, Duration::from_millis(wait_ms));
            }
            Order::Seal { .. } => {}
            Order::Follow { me, primary, generation } => {
                return self.follow(&store, Source { me, primary, generation }, Follower::poll);
            }
            Order::Rebuild { me, primary, generation, replace } => {
                let _role = unfollowed();
                let source = Source { me, primary, generation };
                if let Rebuilt::NeedsImage(size) = follower::rebuild(&store, source, replace, &progress)? {
                    let _turns = store.put_away()?;
                    match store.image.create(size) {
                        Ok(()) => inventory::note(&self.name, &store.settings()),
                        Err(error) => log(&error),
                    }
                    // The core orders the rebuild again.
                    self.end(link, &Answer::Failed(Incomplete));
                }
            }
            Order::Release | Order::ReleaseReplica => {
                let _role = unfollowed();
                store.memory().is_released_as_replica = Some(matches!(order, Order::ReleaseReplica));
                let _turns = with_progress(&progress, |meter| store.release(meter))?;
                self.end(link, &Answer::Done);
            }
        }
        Ok(Answer::Done)
    }
}

fn confirm(store: &Arc<Store>) -> Result<Answer> {
    let new = store.lacking_folders();
    let is_in_place = |it: &String| new.contains(it) || folders::is_attached(&store.live(), it);
    ensure!(
        store.state().live == Live::Open && store.settings().volume.folders.iter().all(is_in_place),
        OtherData
    );
    store.memory().active_since.get_or_insert_with(Instant::now);
    store.announce();
    if new.is_empty() {
        return Ok(Answer::Done);
    }
    if let Some(problem) = store.memory().unimported.values().next() {
        return Ok(Answer::Warning(problem.clone()));
    }
    let own = Arc::clone(store);
    Ok(
        match store
            .precopy
            .poll(store.import_purpose(), move |mirrors, meter| own.precopy_in(&[].into(), mirrors, meter))
        {
            Precopied::Partly(_) => Answer::Done,
            Precopied::Ready => Answer::Failed(NewFolder),
            // Only warn, so that the application is not stopped for an import that cannot succeed.
            Precopied::Failed(problem) => Answer::Warning(problem),
        },
    )
}

fn with_progress<T>(progress: &(dyn Fn(u8) + Sync), work: impl FnOnce(&Meter) -> T) -> T {
    let (meter, (working, ended)) = (&Meter::default(), mpsc::channel::<()>());
    thread::scope(|scope| {
        scope.spawn(move || {
            while ended.recv_timeout(PROGRESS_INTERVAL) == Err(mpsc::RecvTimeoutError::Timeout) {
                progress(meter.transfer().percent());
            }
        });
        let _working = working;
        work(meter)
    })
}
