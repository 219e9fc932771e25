//! Nodes for tests: a thread with its own network namespace and its own `/run`, in which `sfha-wg` runs. Nothing is
//! left behind, and tests can run in parallel.
#![allow(dead_code, unused_imports, reason = "each test program uses a part of this module")]

use std::io::{Read as _, Write as _};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use sfha_daemon::io::wireguard::{Device, Peer, PrivateKey, PublicKey, forbid_programs};
pub use sfha_netns::{Namespace, Switch, block_on, ip, run, wait_for};

pub const INTERFACE: &str = "wg-sfha";
pub const SOCKET: &str = "/var/run/wireguard/wg-sfha.sock";
pub const PORT: u16 = 51820;

/// A network namespace with its own `/run`.
pub fn namespace() -> Namespace {
    Namespace::with_empty_folders(&["/run"])
}

/// An `sfha-wg` process, killed when dropped.
pub struct Process(pub Child);

impl Process {
    /// Starts the process in the caller's namespace and waits until it listens.
    pub fn start() -> Self {
        let process = Self::spawn(&[INTERFACE]);
        wait_for("the device to listen", || UnixStream::connect(SOCKET).is_ok());
        process
    }

    pub fn spawn(arguments: &[&str]) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sfha-wg"));
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.env_remove("NOTIFY_SOCKET").env_remove("JOURNAL_STREAM");
        Self(command.spawn().unwrap())
    }

    pub fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.0.id() as i32), signal).unwrap();
    }

    /// Waits until the process exits. Returns its exit status and output.
    pub fn end(mut self) -> (ExitStatus, String) {
        let deadline = Instant::now() + Duration::from_secs(10);
        let status = loop {
            match self.0.try_wait().unwrap() {
                Some(status) => break status,
                None => assert!(Instant::now() < deadline, "sfha-wg does not exit"),
            }
            std::thread::sleep(Duration::from_millis(10));
        };
        let mut output = String::new();
        self.0.stdout.take().unwrap().read_to_string(&mut output).unwrap();
        self.0.stderr.take().unwrap().read_to_string(&mut output).unwrap();
        (status, output)
    }

    pub fn terminate(self) -> (ExitStatus, String) {
        self.signal(Signal::SIGTERM);
        self.end()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A client of the UAPI socket that keeps its connection open.
pub struct Client(UnixStream);

impl Client {
    pub fn connect() -> Self {
        let stream = UnixStream::connect(SOCKET).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        Self(stream)
    }

    pub fn send(&mut self, bytes: &[u8]) {
        self.0.write_all(bytes).unwrap();
    }

    /// One answer including its empty line; less if the connection was closed.
    pub fn answer(&mut self) -> String {
        let mut answer = String::new();
        let mut byte = [0];
        while !answer.ends_with("\n\n") {
            match self.0.read(&mut byte) {
                Ok(0) => break,
                Ok(_) => answer.push(byte[0].into()),
                // The device closed the connection before reading everything.
                Err(error) if error.kind() == std::io::ErrorKind::ConnectionReset => break,
                Err(error) => panic!("no answer in time: {error}"),
            }
        }
        answer
    }

    pub fn ask(&mut self, request: &str) -> String {
        self.send(request.as_bytes());
        self.answer()
    }
}

/// A node of a mesh: node N has the underlay address 192.0.2.N and the mesh address 10.100.0.N.
pub struct Node {
    pub namespace: Namespace,
    pub process: Option<Process>,
    pub device: Device,
    pub key: PrivateKey,
    pub number: u8,
}

impl Node {
    pub fn inside(&self) -> IpAddr {
        Ipv4Addr::new(10, 100, 0, self.number).into()
    }

    pub fn outside(&self) -> SocketAddr {
        SocketAddr::from(([192, 0, 2, self.number], PORT))
    }

    /// This node as a peer of the others.
    pub fn peer(&self) -> Peer {
        peer(self.key.public(), self.outside(), &[&format!("{}/32", self.inside())])
    }

    pub fn sync(&self, peers: &[Peer]) -> Option<sfha_daemon::io::wireguard::Changes> {
        let (device, peers) = (self.device.clone(), peers.to_vec());
        self.namespace.run(move || block_on(device.sync_peers(&peers))).unwrap()
    }

    pub fn set_key(&self, key: &PrivateKey, port: u16) -> bool {
        let (device, key) = (self.device.clone(), key.clone());
        self.namespace.run(move || block_on(device.set_private_key(&key, port))).unwrap()
    }

    pub fn status(&self) -> sfha_daemon::io::wireguard::DeviceStatus {
        let device = self.device.clone();
        self.namespace.run(move || block_on(device.status())).unwrap()
    }

    pub fn ip(&self, arguments: &str) -> String {
        self.namespace.ip(arguments)
    }

    pub fn ping(&self, to: IpAddr) -> bool {
        self.namespace.run(move || ping(to))
    }

    pub fn wait_for_ping(&self, to: IpAddr) {
        wait_for(&format!("an answer of {to}"), || self.ping(to));
    }
}

fn ping(to: IpAddr) -> bool {
    let mut command = Command::new("ping");
    command.args(["-n", "-c", "1", "-W", "1", &to.to_string()]).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().unwrap().success()
}

pub fn peer(public_key: PublicKey, endpoint: SocketAddr, networks: &[&str]) -> Peer {
    Peer {
        public_key,
        endpoint: Some(endpoint),
        allowed_ips: networks.iter().map(|text| text.parse().unwrap()).collect(),
        keepalive: Some(25),
    }
}

/// Creates nodes 1 to `count` on one switch. Each device has a key and addresses, but no peers.
pub fn nodes(count: u8) -> (Switch, Vec<Node>) {
    // SAFETY: no test reads the environment at the same time.
    unsafe { forbid_programs() };
    let switch = Switch::new();
    let nodes = (1..=count).map(|number| node(&switch, number)).collect();
    (switch, nodes)
}

fn node(switch: &Switch, number: u8) -> Node {
    let namespace = namespace();
    switch.connect(number.into(), &namespace, &format!("192.0.2.{number}/24"));
    let key = PrivateKey::generate().unwrap();
    let own = key.clone();
    let (process, device) = namespace.run(move || {
        // Started explicitly, so that the kernel's WireGuard is not used.
        let process = Process::start();
        let device = block_on(async {
            let device = Device::ensure(INTERFACE, 1420, no_start).await.unwrap();
            assert!(device.set_private_key(&own, PORT).await.unwrap());
            device
        });
        ip(&format!("addr add 10.100.0.{number}/24 dev {INTERFACE}"));
        (process, device)
    });
    Node { namespace, process: Some(process), device, key, number }
}

pub async fn no_start(_: String, _: u16) -> Result<(), std::io::Error> {
    panic!("the device exists and must not be started");
}

/// Makes every node a peer of all others.
pub fn connect(nodes: &[Node]) {
    for node in nodes {
        let others = nodes.iter().filter(|other| other.number != node.number).map(Node::peer);
        assert!(node.sync(&others.collect::<Vec<_>>()).is_some());
    }
}

pub fn exists(path: &'static str) -> impl FnOnce() -> bool + Send {
    move || Path::new(path).exists()
}
