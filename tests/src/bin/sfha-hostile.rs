//! `sfha-hostile`: a hostile neighbour, for tests. Attacks until it is killed, and prints its counters as one line
//! every second.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use clap::{Parser, Subcommand};
use rust_corosync::cpg::{self, Guarantee, Model1Data, Model1Flags, ModelData};
use rust_corosync::{CsError, DispatchFlags};
use sfha_core::state::token::Token;
use sfha_daemon::io::wireguard::PrivateKey;
use sfha_daemon::peers::api::{JoinRequest, Request};
use sfha_daemon::peers::channel::Channel;
use sfha_proto::Failure;

/// A bad neighbour, for tests
#[derive(Debug, Parser)]
#[command(version)]
enum Attack {
    /// A user of a member, at the daemon's socket
    #[command(subcommand)]
    Socket(AtSocket),
    /// A peer of the mesh, at other nodes' API: many connections, endless requests, joins of old and invented nodes
    Mesh {
        /// A token that has been used
        token: String,
        /// Where the API is
        #[arg(required = true)]
        at: Vec<SocketAddr>,
    },
    /// A user of a member, at the API of a node, with a key of its own. Prints the answer to each request, and ends
    Api {
        /// A token that has been used
        token: String,
        /// Where the API is
        at: SocketAddr,
        /// The node's public key, which all users can read there
        key: String,
    },
    /// A process in Corosync's group, with frames of no version and messages that mean nothing
    Group {
        /// The group
        name: String,
    },
}

/// Pause between two attempts: the target is the daemon, not the processors that all nodes of a lab share.
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(1);

#[derive(Debug, Subcommand)]
enum AtSocket {
    /// As many connections as it takes
    Connections { path: PathBuf },
    /// Asks and never reads
    Deaf { path: PathBuf },
    /// A line without an end
    Endless { path: PathBuf },
}

fn main() -> Result<()> {
    match Attack::parse() {
        Attack::Socket(AtSocket::Connections { path }) => connections(&path),
        Attack::Socket(AtSocket::Deaf { path }) => deaf(&path),
        Attack::Socket(AtSocket::Endless { path }) => endless(&path),
        Attack::Mesh { token, at } => mesh(&Token::decode(&token)?, &at),
        Attack::Api { token, at, key } => api(&Token::decode(&token)?, at, &key),
        Attack::Group { name } => group(&name),
    }
}

/// Counters that are printed every second.
struct Tally<const N: usize> {
    names: [&'static str; N],
    counts: [u64; N],
    printed_at: Instant,
}

impl<const N: usize> Tally<N> {
    fn new(names: [&'static str; N]) -> Self {
        Self { names, counts: [0; N], printed_at: Instant::now() }
    }

    fn count(&mut self, index: usize) -> Result<()> {
        self.counts[index] += 1;
        if self.printed_at.elapsed() < Duration::from_secs(1) {
            return Ok(());
        }
        self.printed_at = Instant::now();
        let mut out = io::stdout().lock();
        for (name, count) in self.names.iter().zip(self.counts) {
            write!(out, "{name} {count} ")?;
        }
        Ok(writeln!(out)?)
    }
}

/// Keeps all connections open. A refused one gets an error line, or nothing.
fn connections(path: &std::path::Path) -> Result<()> {
    let mut tally = Tally::new(["tried", "open", "refused"]);
    let mut kept = Vec::new();
    loop {
        thread::sleep(ATTEMPT_INTERVAL);
        tally.count(0)?;
        let refused = match UnixStream::connect(path) {
            Ok(stream) => {
                stream.set_read_timeout(Some(Duration::from_millis(200)))?;
                // Every connection gets a greeting; a refused one then gets an error, and is closed.
                let mut lines = BufReader::new(&stream).lines();
                let waits = |error: io::Error| error.kind() == io::ErrorKind::WouldBlock;
                let open = lines.next().is_some() && lines.next().is_some_and(|line| line.is_err_and(waits));
                if open {
                    kept.push(stream);
                }
                !open
            }
            Err(_) => true,
        };
        tally.counts[1] = kept.len() as u64;
        if refused {
            tally.count(2)?;
        }
    }
}

/// Asks for everything, again and again, and reads no answer.
fn deaf(path: &std::path::Path) -> Result<()> {
    let mut tally = Tally::new(["asked", "cut"]);
    loop {
        let Ok(mut stream) = UnixStream::connect(path) else {
            tally.count(1)?;
            thread::sleep(Duration::from_millis(100));
            continue;
        };
        stream.set_write_timeout(Some(Duration::from_millis(500)))?;
        for id in 0.. {
            thread::sleep(ATTEMPT_INTERVAL);
            let line = format!("{{\"id\":{id},\"method\":\"status\"}}\n");
            match stream.write_all(line.as_bytes()) {
                Ok(()) => tally.count(0)?,
                // The daemon no longer reads: wait until it closes the connection.
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => tally.count(0)?,
                Err(_) => break,
            }
        }
        tally.count(1)?;
    }
}

fn endless(path: &std::path::Path) -> Result<()> {
    let mut tally = Tally::new(["blocks", "cut"]);
    let block = [b'x'; 1 << 16];
    loop {
        let Ok(mut stream) = UnixStream::connect(path) else {
            tally.count(1)?;
            thread::sleep(Duration::from_millis(100));
            continue;
        };
        while stream.write_all(&block).is_ok() {
            thread::sleep(ATTEMPT_INTERVAL);
            tally.count(0)?;
        }
        tally.count(1)?;
    }
}

fn mesh(token: &Token, at: &[SocketAddr]) -> Result<()> {
    let mut tally = Tally::new(["tried", "refused", "admitted", "silent"]);
    let mut kept = Vec::new();
    let bodies = joins(token)?;
    for turn in 0_usize.. {
        for address in at {
            thread::sleep(ATTEMPT_INTERVAL);
            tally.count(0)?;
            let Ok(mut stream) = TcpStream::connect_timeout(address, Duration::from_millis(300)) else {
                tally.count(1)?;
                continue;
            };
            stream.set_read_timeout(Some(Duration::from_millis(300)))?;
            stream.set_write_timeout(Some(Duration::from_millis(300)))?;
            let body = &bodies[turn % bodies.len()];
            let length = if turn % 5 == 4 { usize::MAX } else { body.len() };
            let head = format!(
                "POST /v1/join HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n\r\n"
            );
            let mut answer = [0; 12];
            let sent = stream.write_all(head.as_bytes()).and_then(|()| stream.write_all(body));
            match sent.and_then(|()| stream.read_exact(&mut answer)) {
                Ok(()) if &answer[9..] == b"200" => tally.count(2)?,
                Ok(()) => tally.count(1)?,
                Err(_) => tally.count(3)?,
            }
            // It stays open as long as the other side lets it.
            kept.push(stream);
        }
        if kept.len() > 400 {
            kept.clear();
        }
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn api(token: &Token, at: SocketAddr, key: &str) -> Result<()> {
    let stranger = PrivateKey::generate()?;
    let invite: PrivateKey = token.invite_key.reveal().parse()?;
    let join = Request::Join(Box::new(JoinRequest {
        claims: token.claims.clone(),
        signature: token.signature.clone(),
        public_key: stranger.public().to_string(),
        name: "intruder".to_owned(),
        endpoint: None,
        lan_address: None,
        by: None,
        round_trip_ms: None,
        format: sfha_proto::compat::Release::CURRENT.format(),
        witness: false,
    }));
    for own in [&stranger, &invite] {
        for request in [&Request::State, &Request::RotateKey { step: None, by: None }, &join] {
            let stream = tokio::net::TcpStream::connect(at).await?;
            let mut channel = Channel::ask(stream, own, &key.trim().parse()?).await?;
            channel.send(&serde_json::to_vec(request)?).await?;
            let answer = channel.receive(1 << 20).await?;
            match serde_json::from_slice::<Result<serde_json::Value, Failure>>(&answer)? {
                Ok(_) => println!("allowed"),
                Err(failure) => println!("{}", serde_json::to_string(&failure.code)?),
            }
        }
    }
    Ok(())
}

/// Replays a join, with the same and other names and keys, and sends garbage.
fn joins(token: &Token) -> Result<Vec<Vec<u8>>> {
    let join = |name: &str, key: char| {
        let request = JoinRequest {
            claims: token.claims.clone(),
            signature: token.signature.clone(),
            public_key: format!("{}=", String::from(key).repeat(43)),
            name: name.to_owned(),
            endpoint: Some("10.77.0.1:51820".to_owned()),
            lan_address: None,
            by: None,
            round_trip_ms: None,
            format: sfha_proto::compat::Release::CURRENT.format(),
            witness: false,
        };
        serde_json::to_vec(&request)
    };
    let mut bodies = vec![join("node2", 'A')?, join("node1", 'B')?, join("intruder", 'C')?];
    bodies.push(vec![b'['; 16 << 10]);
    bodies.push(b"{\"claims\":".to_vec());
    Ok(bodies)
}

fn group(name: &str) -> Result<()> {
    let model =
        Model1Data { flags: Model1Flags::None, deliver_fn: None, confchg_fn: None, totem_confchg_fn: None };
    let handle = cpg::initialize(&ModelData::ModelV1(model), 0).context("corosync")?;
    cpg::join(&handle, name).context("join")?;
    let mut tally = Tally::new(["sent"]);
    let rubbish = rubbish();
    for turn in 0_usize.. {
        match cpg::mcast_joined(&handle, Guarantee::TypeAgreed, &rubbish[turn % rubbish.len()]) {
            Ok(()) => tally.count(0)?,
            Err(CsError::CsErrTryAgain) => {}
            Err(error) => return Err(error).context("multicast"),
        }
        match cpg::dispatch(&handle, DispatchFlags::OneNonblocking) {
            Ok(()) | Err(CsError::CsErrTryAgain) => {}
            Err(error) => return Err(error).context("dispatch"),
        }
        thread::sleep(ATTEMPT_INTERVAL);
    }
    Ok(())
}

/// Garbage; a frame of another version; frames of this version for unknown rings, with wrong lengths.
fn rubbish() -> Vec<Vec<u8>> {
    let frame = |version: u8, ring: u64, offset: u32, total: u32, data: &[u8]| {
        let mut frame = vec![b'S', b'F', version, 0];
        frame.extend(1_u32.to_le_bytes());
        frame.extend(ring.to_le_bytes());
        frame.extend(1_u64.to_le_bytes());
        frame.extend(offset.to_le_bytes());
        frame.extend(total.to_le_bytes());
        frame.extend(data);
        frame
    };
    vec![
        Vec::new(),
        vec![0xff; 3000],
        frame(2, 0, 0, 2, b"{}"),
        frame(1, u64::MAX, 0, 2, b"{}"),
        frame(1, 0, 0, u32::MAX, b"{}"),
        frame(1, 0, 4 << 20, 4 << 20, b"x"),
    ]
}
