//! psql on the lab's client, again and again until it is dropped.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use sfha_daemon::lock::lock;

use super::{program, sql};
use crate::cluster::MAX_WAIT;
use crate::lab::{Lab, Node, stretched, wait_until};

const INTERVAL: Duration = Duration::from_millis(20);
const CONNECT_TIMEOUT: Duration = Duration::from_millis(50);

/// Then the client connects again.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

static NEXT_ID: AtomicU64 = AtomicU64::new(0);

/// A statement that has succeeded.
#[derive(Debug, Clone, Copy)]
struct Success {
    id: u64,
    host: Ipv4Addr,
    connected: Instant,
    sent: Instant,
    answered: Instant,
}

type Log = Arc<Mutex<Vec<Success>>>;

struct Session {
    psql: Child,
    lines: BufReader<UnixStream>,
}

impl Session {
    fn open(host: Ipv4Addr) -> Result<Self> {
        TcpStream::connect_timeout(&(host, 5432).into(), stretched(CONNECT_TIMEOUT))?;
        let (own, other) = UnixStream::pair()?;
        own.set_read_timeout(Some(stretched(ANSWER_TIMEOUT)))?;
        let mut psql = Command::new(program("psql"));
        psql.args(["-Xqw", "-o", "/dev/null", &format!("host={host} user=postgres sslmode=disable")]);
        psql.stdin(OwnedFd::from(other.try_clone()?)).stdout(OwnedFd::from(other)).stderr(Stdio::null());
        Ok(Self { psql: psql.spawn()?, lines: BufReader::new(own) })
    }

    /// Returns whether the server has acknowledged it.
    fn run(&mut self, statement: &str) -> Result<bool> {
        self.lines.get_mut().write_all(format!("{statement};\n\\echo :ERROR\n").as_bytes())?;
        let mut answer = String::new();
        ensure!(self.lines.read_line(&mut answer)? > 0, "the connection has ended");
        Ok(answer == "false\n")
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // It may have ended.
        let _ = self.psql.kill().and_then(|()| self.psql.wait());
    }
}

fn repeat(lab: &Lab, hosts: &[Ipv4Addr], interval: Duration, statement: fn(u64) -> String) -> Result<Log> {
    // An emulated machine has little processor time even for each of its own seconds.
    let (log, interval) = (Log::default(), stretched(stretched(interval)));
    for host in hosts.iter().copied() {
        let log = Arc::downgrade(&log);
        let session = move || -> Result<()> {
            let (session, connected) = (Session::open(host), Instant::now());
            let mut session = if log.strong_count() == 0 { return Ok(()) } else { session? };
            loop {
                let (id, sent) = (NEXT_ID.fetch_add(1, Ordering::Relaxed), Instant::now());
                let success = session.run(&statement(id))?.then(|| Success {
                    id,
                    host,
                    connected,
                    sent,
                    answered: Instant::now(),
                });
                match log.upgrade() {
                    Some(log) => lock(&log).extend(success),
                    None => return Ok(()),
                }
                thread::sleep(interval);
            }
        };
        let sessions = move || {
            while session().is_err() {
                thread::sleep(interval * 5 / 2);
            }
        };
        lab.client().within_network(|| Ok(thread::spawn(sessions)))?;
    }
    Ok(log)
}

/// Inserts a row every 20 ms, and remembers those that were acknowledged.
pub struct Writer(Log);

impl Writer {
    /// Returns once one of these addresses has acknowledged a write.
    pub fn start(lab: &Lab, hosts: &[Ipv4Addr]) -> Result<Self> {
        let writer = Self(repeat(lab, hosts, INTERVAL, |id| format!("insert into writes values ({id})"))?);
        writer.wait_written()?;
        Ok(writer)
    }

    /// Waits until a write that is sent from now on is acknowledged. Returns the address that it went to.
    pub fn wait_written(&self) -> Result<Ipv4Addr> {
        let (now, mut host) = (Instant::now(), Ipv4Addr::UNSPECIFIED);
        wait_until("a write", 2 * MAX_WAIT, || {
            lock(&self.0).last().inspect(|it| host = it.host).is_some_and(|it| it.sent > now)
        })?;
        Ok(host)
    }

    /// The longest time between two acknowledgements, of which the second came after `since`.
    pub fn longest_silence(&self, since: Instant) -> Duration {
        let log = lock(&self.0);
        let pairs = log.windows(2).filter(|pair| pair[1].answered > since);
        pairs.map(|pair| pair[1].answered - pair[0].answered).max().unwrap_or_default()
    }

    /// Fails unless the server of that node has all acknowledged writes. Returns their number.
    pub fn check(&self, node: &Node) -> Result<usize> {
        let acknowledged: BTreeSet<u64> = lock(&self.0).iter().map(|it| it.id).collect();
        let found = sql(node, "select id from writes")?.lines().map(str::parse).collect::<Result<_, _>>()?;
        let lost: Vec<_> = acknowledged.difference(&found).collect();
        ensure!(lost.is_empty(), "{} lacks {} acknowledged writes: {lost:?}", node.name(), lost.len());
        Ok(acknowledged.len())
    }
}

/// Transactions of several seconds, each with hundreds of subtransactions. A replica that starts meanwhile does not open.
pub struct Batch(Log);

impl Batch {
    /// Its table.
    pub const TABLE: &str = "create table batch (n int)";

    /// It connects again after each failure.
    pub fn start(lab: &Lab, host: Ipv4Addr) -> Result<Self> {
        const STEP: &str = "\\set AUTOCOMMIT off\ndo $$ begin for n in 1..70 loop \
                    begin insert into batch values (n); exception when others then raise; end; end loop; end $$";
        repeat(lab, &[host], 20 * INTERVAL, |id| {
            if id % 17 == 0 { "delete from batch; commit" } else { STEP }.to_owned()
        })
        .map(Self)
    }

    /// Waits until it has made more subtransactions than PostgreSQL lists in its log.
    pub fn wait_deep(&self) -> Result<()> {
        let before = lock(&self.0).len();
        wait_until("the batch job", MAX_WAIT, || lock(&self.0).len() > before + 1).map(drop)
    }
}

/// Asks every node at its own address whether it is a primary.
pub struct Primaries(Log);

impl Primaries {
    /// The statement fails on a replica, and waits for none.
    pub fn watch(lab: &Lab) -> Result<Self> {
        let hosts: Vec<Ipv4Addr> = lab.nodes().iter().map(Node::ip).collect();
        repeat(lab, &hosts, 3 * INTERVAL, |_| "select pg_current_wal_lsn()".to_owned()).map(Self)
    }

    /// Fails if two nodes were primaries at once. A primary stays one as long as a connection to it lasts.
    pub fn check(&self) -> Result<()> {
        let mut terms = BTreeMap::new();
        for it in lock(&self.0).iter() {
            terms.entry((it.host, it.connected)).or_insert(it.answered..it.sent).end = it.sent;
        }
        ensure!(!terms.is_empty(), "no primary was seen");
        for ((one, _), first) in &terms {
            for ((other, _), second) in &terms {
                ensure!(
                    one == other || !first.contains(&second.start),
                    "{one} and {other} were both primaries"
                );
            }
        }
        Ok(())
    }
}
