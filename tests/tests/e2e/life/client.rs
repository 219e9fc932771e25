//! A client that writes to the project `shop` all the time, and remembers what was acknowledged.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use sfha_daemon::lock::lock;
use sfha_tests::cluster::MAX_WAIT;
use sfha_tests::lab::{Lab, Node, stretched, wait_for};

const INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(1);

/// A failure may lose the writes that were sent to the old holder this long before it, or later.
const LAG: Duration = Duration::from_secs(5);

pub struct Client {
    /// The acknowledged numbers, with the times at which they were sent and the containers that have answered.
    written: Arc<Mutex<BTreeMap<u64, (Instant, String)>>>,
}

/// Returns the container that has acknowledged the number.
fn write(address: SocketAddr, number: u64) -> io::Result<Option<String>> {
    let mut stream = TcpStream::connect_timeout(&address, stretched(TIMEOUT))?;
    stream.set_read_timeout(Some(stretched(TIMEOUT)))?;
    stream.write_all(format!("GET /cgi-bin/write?{number} HTTP/1.0\r\n\r\n").as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer.split_once("written by ").map(|(_, container)| container.to_owned()))
}

impl Client {
    pub fn start(lab: &Lab, address: SocketAddr) -> Self {
        let client = Self { written: Arc::default() };
        let written = Arc::downgrade(&client.written);
        let work = move || {
            // An earlier client may have written to this project.
            for number in UNIX_EPOCH.elapsed().unwrap().as_secs().. {
                let Some(written) = written.upgrade() else { return };
                let sent = Instant::now();
                if let Ok(Some(container)) = write(address, number) {
                    lock(&written).insert(number, (sent, container));
                }
                thread::sleep(stretched(INTERVAL));
            }
        };
        lab.client().within_network(|| Ok(thread::spawn(work))).unwrap();
        client
    }

    /// Waits for an answer. The project on `holder` must then have all writes, except those that a `failure` may lose.
    pub fn check(&self, holder: &Node, failure: Option<Instant>) {
        let now = Instant::now();
        let answer = || lock(&self.written).values().next_back().filter(|(sent, _)| *sent > now).cloned();
        let (_, present) = wait_for("an answer of the shop", MAX_WAIT, answer).unwrap();
        let mut lost = lock(&self.written).clone();
        let file = holder.read_file("/srv/shop/data/writes").unwrap();
        // A power cut can leave zeros in the file.
        let found =
            BTreeSet::from_iter(file.lines().flat_map(|it| it.trim_start_matches('\0').parse::<u64>()));
        lost.retain(|number, _| !found.contains(number));
        let is_excused = |(sent, container): &(Instant, String)| {
            *container != present && failure.is_some_and(|it| *sent + stretched(LAG) > it)
        };
        assert!(lost.values().all(is_excused), "the shop has lost {:?}", lost.keys());
        lock(&self.written).retain(|number, _| !lost.contains_key(number));
    }
}
