//! The process of a volume on a host, and a relay in place of the daemons.

use std::cell::Cell;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{IpAddr, Shutdown};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::thread;

use sfha_core::config::volume::Size;
use sfha_core::driver::{Answer, Position};
use sfha_drivers::volume::{Order, RELAY, Request, Settings, socket};

use crate::host::{Host, wait_for};

pub const TOP: &str = "/var/lib/sfha-volumes/app";

/// The process of a volume that has the folder `/srv/app`.
pub struct Unit {
    pub host: Host,
    pub megabytes: Cell<u64>,
    pub auto_grow: Cell<bool>,
    /// A second folder of the volume.
    pub added: Cell<Option<&'static str>>,
    peer: IpAddr,
    /// Each new connection to the other host breaks once it has received this many bytes.
    limit: Arc<AtomicU64>,
}

impl Unit {
    pub fn pair() -> [Self; 2] {
        let hosts = Host::pair();
        let mut peers = Vec::from(hosts.each_ref().map(|it| (it.address, it.path(socket("app")))));
        hosts.map(|host| {
            let ((peer, to), limit) = (peers.pop().unwrap(), Arc::new(AtomicU64::new(u64::MAX)));
            relay(UnixListener::bind(host.path(RELAY)).unwrap(), to, Arc::clone(&limit));
            let unit = Self {
                host,
                megabytes: 128.into(),
                added: None.into(),
                auto_grow: false.into(),
                peer,
                limit,
            };
            unit.restart();
            unit
        })
    }

    /// Kills the process, and starts another.
    pub fn restart(&self) {
        wait_for(1, || self.host.attempt("pkill -KILL -x 'sfhad|btrfs'").0);
        self.host.sh("/run/sfhad volume app >>/run/log 2>&1 &");
        wait_for(true, || UnixStream::connect(self.host.path(socket("app"))).is_ok());
    }

    pub fn break_streams_after(&self, bytes: u64) {
        self.limit.store(bytes, SeqCst);
    }

    pub fn ask(&self, request: &Request) -> Answer {
        self.exchange(request)
    }

    pub fn exchange<T: serde::de::DeserializeOwned>(&self, request: &Request) -> T {
        let mut stream = UnixStream::connect(self.host.path(socket("app"))).unwrap();
        writeln!(stream, "{}", serde_json::to_string(request).unwrap()).unwrap();
        let last =
            BufReader::new(stream).lines().map(Result::unwrap).find(|it| !it.starts_with(r#"{"progress"#));
        serde_json::from_str(&last.unwrap()).unwrap()
    }

    pub fn order(&self, order: Order) -> Answer {
        self.ask(&Request::Order(order, self.settings()))
    }

    pub fn settings(&self) -> Settings {
        let mut settings = Settings::default();
        let volume = &mut settings.volume;
        (volume.folders, volume.size) = (vec!["/srv/app".into()], Size(self.megabytes.get() << 20));
        (volume.interval_ms, volume.verify_interval_ms) = (100, 0);
        volume.auto_grow = self.auto_grow.get();
        volume.folders.extend(self.added.get().map(String::from));
        settings
    }

    #[track_caller]
    pub fn carry_out(&self, order: Order) {
        assert_eq!(self.order(order), Answer::Done);
    }

    /// Gives the volumes a disk of their own. Only what is written to it takes memory.
    pub fn add_disk(&self, file_system: &str, size: &str) {
        self.host.sh(&format!("cd /var/lib; truncate -s {size} disk; mkfs.{file_system} -q disk; mount --mkdir disk sfha-volumes"));
    }

    pub fn import(&self, script: &str) {
        self.host.sh("mkdir /srv/app");
        self.in_folder(script);
        self.carry_out(Order::Start { import: Some([].into()), is_primary: true });
    }

    #[track_caller]
    pub fn lead(&self, generation: u64) {
        self.carry_out(Order::Lead { generation });
        self.carry_out(Order::Confirm);
    }

    pub fn stop(&self) {
        self.carry_out(Order::Seal { wait_ms: 0 });
    }

    pub fn follow(&self) -> Answer {
        self.order(Order::Follow { me: self.host.address, primary: self.peer, generation: 0 })
    }

    pub fn rebuild(&self, replace: bool) -> Answer {
        self.order(Order::Rebuild { me: self.host.address, primary: self.peer, generation: 0, replace })
    }

    #[track_caller]
    pub fn position(&self) -> Position {
        match self.order(Order::Position { is_idle: false, is_primary: false, edits: None }) {
            Answer::At(position) => position,
            other => panic!("{other:?}"),
        }
    }

    /// Makes this copy the primary by a planned move.
    #[track_caller]
    pub fn take_over_from(&self, primary: &Self) {
        primary.stop();
        wait_for((Answer::Done, true), || {
            (self.follow(), self.position().number == primary.position().number)
        });
        self.lead(1);
    }

    #[track_caller]
    pub fn in_folder(&self, script: &str) -> String {
        self.host.sh(&format!("cd /srv/app; {script}"))
    }

    /// Returns how many bytes `btrfs receive` has read since the last call. The first call only starts the count.
    pub fn received_bytes(&self) -> u64 {
        self.wrap_receive("tee -a /run/streams");
        self.host.sh("touch /run/streams; wc -c </run/streams; : >/run/streams").parse().unwrap()
    }

    /// Passes each stream through that command.
    pub fn wrap_receive(&self, filter: &str) {
        let script = format!(r#"[ $2 = receive ] || exec /bin/btrfs "$@"; {filter} | /bin/btrfs "$@""#);
        std::fs::write(self.host.path("/run/btrfs"), format!("#!/bin/sh\n{script}")).unwrap();
        self.host.sh("install /run/btrfs /usr/sbin/btrfs.new; mv /usr/sbin/btrfs.new /usr/sbin/btrfs");
    }

    /// Waits until this copy has all that the primary has written so far.
    #[track_caller]
    pub fn catch_up_with(&self, primary: &Self) {
        assert_eq!(
            primary.ask(&Request::Flush { copy: Some(primary.host.address), wait_ms: 0 }),
            Answer::Done
        );
        let goal = primary.position().stored;
        wait_for((Answer::Done, true), || (self.follow(), self.position().stored >= goal));
    }

    /// Returns the offset at which each full copy has begun.
    pub fn full_copies(&self) -> Vec<u64> {
        self.host.sh("sed -n 's/.*from byte //p' /run/log").lines().map(|it| it.parse().unwrap()).collect()
    }
}

impl Drop for Unit {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("--- {}\n{}", self.host.address, self.host.attempt("tail -n 20 /run/log").1);
        }
    }
}

fn relay(listener: UnixListener, to: PathBuf, limit: Arc<AtomicU64>) {
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let (to, limit) = (to.clone(), limit.load(SeqCst));
            thread::spawn(move || join(&near, &UnixStream::connect(to)?, limit));
        }
    });
}

fn join(near: &UnixStream, far: &UnixStream, limit: u64) -> io::Result<()> {
    let mut requests = BufReader::new(near);
    // The first line names the destination.
    requests.skip_until(b'\n')?;
    let pass = |from: &mut dyn io::Read, mut to: &UnixStream| {
        let copied = io::copy(from, &mut to);
        near.shutdown(Shutdown::Both).and(far.shutdown(Shutdown::Both)).and(copied).map(drop)
    };
    thread::scope(|scope| {
        scope.spawn(|| pass(&mut requests, far));
        pass(&mut far.take(limit), near)
    })
}
