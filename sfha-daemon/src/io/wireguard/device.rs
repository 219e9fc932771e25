//! Configures a WireGuard interface through `wireguard-control`.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;
use wireguard_control as wg;

use super::changes::{self, Changes, Endpoints};
use super::link::{self, Found};
use super::{
    Backend, DeviceStatus, NO_PROGRAM, PROGRAM_VARIABLE, Peer, PeerStatus, PrivateKey, PublicKey,
    WireguardError, convert, placeholders,
};

/// Time limit for a userspace device to accept connections.
pub(super) const START_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for a request to the device, including the wait for earlier ones.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

const HANDSHAKE_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Time limit for an existing userspace device, which may just be starting, to accept connections.
const ADOPT_TIMEOUT: Duration = Duration::from_secs(1);
const START_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Set by operators: with `userspace`, the daemon does not use the kernel's WireGuard.
const BACKEND_VARIABLE: &str = "SFHA_WIREGUARD";

/// A WireGuard interface. Clones refer to the same one.
#[derive(Debug, Clone)]
pub struct Device {
    name: wg::InterfaceName,
    interface: String,
    /// Whether the backend is [`Backend::Userspace`]. May change if the interface is created again.
    userspace: Arc<AtomicBool>,
    /// The endpoints configured by this process. Locked during a request, so that there is one at a time.
    endpoints: Arc<Mutex<Endpoints>>,
}

impl Device {
    /// Ensures that `interface` exists, has the MTU (bytes) and is up. An existing interface is adopted as it is.
    /// Otherwise the kernel creates it. If the kernel has no WireGuard, or with `SFHA_WIREGUARD=userspace` in the
    /// environment, `start` is called with the name and the MTU. It should return once the process `sfha-wg` is
    /// started, which then has to accept connections within [`START_TIMEOUT`].
    ///
    /// # Errors
    /// [`WireguardError::ForeignInterface`] before anything is changed; [`WireguardError::Unsupported`] with the
    /// error of `start`.
    pub async fn ensure<S, F, E>(interface: &str, mtu: u16, start: S) -> Result<Self, WireguardError>
    where
        S: FnOnce(String, u16) -> F,
        F: Future<Output = Result<(), E>>,
        E: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        let name =
            interface.parse().map_err(|_| WireguardError::InvalidName { interface: interface.into() })?;
        if std::env::var(PROGRAM_VARIABLE).as_deref() != Ok(NO_PROGRAM) {
            return Err(WireguardError::ProgramsAllowed);
        }
        let device = |backend| Self {
            name,
            interface: interface.to_owned(),
            userspace: Arc::new(AtomicBool::new(backend == Backend::Userspace)),
            endpoints: Arc::default(),
        };
        let found = link::find(interface).await.map_err(device(Backend::Kernel).failed("find"))?;
        let device = match found {
            Found::Wireguard => device(Backend::Kernel),
            Found::Tun => {
                // A device that is just starting has its interface before its socket.
                let device = device(Backend::Userspace);
                if !device.listens_within(ADOPT_TIMEOUT).await {
                    return Err(foreign(interface, "tun"));
                }
                device
            }
            Found::Other(kind) => return Err(foreign(interface, &kind)),
            Found::Nothing => match create_in_kernel(interface).await {
                Ok(()) => device(Backend::Kernel),
                Err(error) if link::is_unsupported(&error) => {
                    let device = device(Backend::Userspace);
                    start(interface.to_owned(), mtu).await.map_err(|source| WireguardError::Unsupported {
                        interface: interface.to_owned(),
                        source: source.into(),
                    })?;
                    if !device.listens_within(START_TIMEOUT).await {
                        return Err(WireguardError::NotListening { interface: interface.to_owned() });
                    }
                    device
                }
                Err(error) => return Err(device(Backend::Kernel).failed("create")(error)),
            },
        };
        if device.backend() == Backend::Kernel {
            // This adds the placeholders before the first packet: Corosync may be running already.
            device.status().await?;
        }
        link::up(interface, mtu).await.map_err(device.failed("set up"))?;
        Ok(device)
    }

    /// The interface's name.
    pub fn interface(&self) -> &str {
        &self.interface
    }

    /// The WireGuard implementation in use.
    pub fn backend(&self) -> Backend {
        if self.userspace.load(Ordering::Relaxed) { Backend::Userspace } else { Backend::Kernel }
    }

    /// Switches all clones to the backend of `other`, which [`ensure`](Self::ensure) has returned after creating the
    /// interface again. The backend changes if the kernel module was loaded or unloaded in the meantime.
    pub fn adopt_backend(&self, other: &Self) {
        self.userspace.store(other.backend() == Backend::Userspace, Ordering::Relaxed);
    }

    /// Sets the private key and the UDP port; `false` if both are set already. When this returns, the device accepts
    /// only the new key, and all sessions start again.
    ///
    /// # Errors
    /// [`WireguardError::PortBusy`]; nothing is changed then.
    pub async fn set_private_key(&self, key: &PrivateKey, port: u16) -> Result<bool, WireguardError> {
        let key = key.clone();
        let changed = self.run("set key", move |device, _| {
            let current = device.read()?;
            let public_key = key.public();
            if current.public_key == Some(public_key) && current.port == Some(port) {
                return Ok(false);
            }
            let update = wg::DeviceUpdate::new().set_private_key(convert::secret(&key)).set_listen_port(port);
            device.apply(update).map(|()| true)
        });
        match changed.await {
            // wireguard-control does not return the reason of a userspace device.
            Err(WireguardError::Failed { source, .. }) if is_busy(&source, port) => {
                Err(WireguardError::PortBusy(port))
            }
            changed => changed,
        }
    }

    /// Changes the device's peers to `wanted` with the smallest possible change, and returns that change, if any.
    ///
    /// An endpoint is set for a new peer, for a peer that has none, and if `wanted` differs from the last endpoint
    /// configured here. It is not set just because the peer now uses another address. After a restart of the daemon,
    /// the endpoints of the device count as configured.
    pub async fn sync_peers(&self, wanted: &[Peer]) -> Result<Option<Changes>, WireguardError> {
        let wanted = wanted.to_vec();
        self.run("set peers", move |device, endpoints| {
            let current = device.read()?.peers;
            let changes = changes::between(&current, &wanted, endpoints);
            if changes.is_empty() {
                endpoints.configured(&current, &wanted);
                return Ok(None);
            }
            device.apply(convert::update(&changes, device.first_endpoint()))?;
            endpoints.configured(&current, &wanted);
            Ok(Some(changes))
        })
        .await
    }

    /// Changes the endpoint of a peer regardless of the address it uses now: for a host name that resolves to another
    /// address, or an address that another node has seen. [`sync_peers`](Self::sync_peers) keeps it until `wanted`
    /// changes. Does nothing if the peer does not exist.
    pub async fn set_endpoint(&self, peer: PublicKey, endpoint: SocketAddr) -> Result<(), WireguardError> {
        self.run("set endpoint", move |device, _| {
            let known = device.read()?.peers.iter().any(|status| status.public_key == peer);
            if !known {
                return Ok(());
            }
            let peer = wg::PeerConfigBuilder::new(&convert::public(peer)).set_endpoint(endpoint);
            device.apply(wg::DeviceUpdate::new().add_peer(peer))
        })
        .await
    }

    /// Restarts the session with a peer, at `endpoint` if given, and initiates a handshake at once. For a peer
    /// without allowed IPs, this is the only way to find out whether it is reachable. Resets the peer's counters;
    /// other peers are not affected. Does nothing if the peer has both allowed IPs and a handshake, or does not exist.
    pub async fn reset_peer(
        &self,
        peer: PublicKey,
        endpoint: Option<SocketAddr>,
    ) -> Result<(), WireguardError> {
        self.run("reset peer", move |device, _| {
            let peers = device.read()?.peers;
            let Some(status) = peers.iter().find(|status| status.public_key == peer) else { return Ok(()) };
            if !status.allowed_ips.is_empty() && status.latest_handshake.is_some() {
                return Ok(());
            }
            // In a single request, a userspace device would see no change.
            device.apply(wg::DeviceUpdate::new().remove_peer_by_key(&convert::public(peer)))?;
            let mut new_peer = wg::PeerConfigBuilder::new(&convert::public(peer));
            if let Some(endpoint) = endpoint.or(status.endpoint).or(device.first_endpoint()) {
                new_peer = new_peer.set_endpoint(endpoint);
            }
            for network in &status.allowed_ips {
                new_peer = new_peer.add_allowed_ip(network.addr(), network.prefix_len());
            }
            // A new peer gets its first keepalive, and so a handshake, at once.
            let keepalive = status.keepalive.unwrap_or(sfha_core::state::mesh::KEEPALIVE_S);
            let new_peer = new_peer.set_persistent_keepalive_interval(keepalive);
            device.apply(wg::DeviceUpdate::new().add_peer(new_peer))
        })
        .await
    }

    /// Waits for a handshake with a peer; `false` if there is none within `limit`.
    pub async fn wait_for_handshake(&self, peer: PublicKey, limit: Duration) -> Result<bool, WireguardError> {
        let deadline = Instant::now() + limit;
        loop {
            let peers = self.status().await?.peers;
            let done = |status: &PeerStatus| status.public_key == peer && status.latest_handshake.is_some();
            if peers.iter().any(done) {
                return Ok(true);
            }
            if Instant::now() >= deadline {
                return Ok(false);
            }
            sleep(HANDSHAKE_POLL_INTERVAL).await;
        }
    }

    /// The current state of the device.
    pub async fn status(&self) -> Result<DeviceStatus, WireguardError> {
        self.run("read", |device, _| device.read()).await
    }

    /// Removes the interface; succeeds if it does not exist. A userspace device exits then, and the service manager
    /// restarts it unless its service is stopped first.
    pub async fn remove(&self) -> Result<(), WireguardError> {
        link::remove(&self.interface).await.map_err(self.failed("remove"))
    }

    /// Runs `request` on a blocking thread after all earlier requests.
    async fn run<T: Send + 'static>(
        &self,
        operation: &'static str,
        request: impl FnOnce(&Blocking, &mut Endpoints) -> io::Result<T> + Send + 'static,
    ) -> Result<T, WireguardError> {
        let blocking = Blocking { name: self.name, backend: self.backend() };
        let endpoints = Arc::clone(&self.endpoints);
        let answer = async move {
            // The lock is held by the thread, which cannot be stopped. If it hangs, the next request times out
            // waiting for it.
            let mut endpoints = endpoints.lock_owned().await;
            tokio::task::spawn_blocking(move || request(&blocking, &mut endpoints)).await
        };
        match timeout(REQUEST_TIMEOUT, answer).await {
            Ok(Ok(answer)) => answer.map_err(self.failed(operation)),
            Ok(Err(panicked)) => Err(self.failed(operation)(io::Error::other(panicked))),
            Err(_) => Err(WireguardError::TimedOut { interface: self.interface.clone(), operation }),
        }
    }

    async fn listens_within(&self, limit: Duration) -> bool {
        let deadline = Instant::now() + limit;
        while !listens(&self.interface).await {
            if Instant::now() >= deadline {
                return false;
            }
            sleep(START_POLL_INTERVAL).await;
        }
        true
    }

    fn failed(&self, operation: &'static str) -> impl Fn(io::Error) -> WireguardError + use<> {
        let interface = self.interface.clone();
        move |source| match source.raw_os_error() {
            // From the kernel: no such interface. From the socket: it is missing, or no process listens.
            Some(libc::ENODEV | libc::ENOENT | libc::ECONNREFUSED | libc::ECONNRESET | libc::EPIPE) => {
                WireguardError::Gone { interface: interface.clone() }
            }
            // From wireguard-control, when it cannot start a program.
            None if source.kind() == io::ErrorKind::NotFound => {
                WireguardError::Gone { interface: interface.clone() }
            }
            _ => WireguardError::Failed { interface: interface.clone(), operation, source },
        }
    }
}

/// Calls of `wireguard-control`, for use on blocking threads.
struct Blocking {
    name: wg::InterfaceName,
    backend: Backend,
}

impl Blocking {
    /// Also adds the placeholders that the device lacks, whether it is new, older than they are, or changed by hand.
    fn read(&self) -> io::Result<DeviceStatus> {
        let mut status = convert::status(wg::Device::get(&self.name, self.backend.into())?);
        if self.backend == Backend::Kernel {
            let missing = placeholders::missing(&status.peers);
            if !missing.is_empty() {
                self.apply(convert::update(&missing, None))?;
            }
            placeholders::hide(&mut status.peers);
        }
        Ok(status)
    }

    /// The endpoint of a new peer whose own is unknown.
    fn first_endpoint(&self) -> Option<SocketAddr> {
        (self.backend == Backend::Kernel).then_some(placeholders::NOWHERE)
    }

    fn apply(&self, update: wg::DeviceUpdate) -> io::Result<()> {
        update.apply(&self.name, self.backend.into())
    }
}

impl From<Backend> for wg::Backend {
    fn from(backend: Backend) -> Self {
        match backend {
            Backend::Kernel => Self::Kernel,
            Backend::Userspace => Self::Userspace,
        }
    }
}

/// With `SFHA_WIREGUARD=userspace`, fails like a kernel without WireGuard.
async fn create_in_kernel(interface: &str) -> io::Result<()> {
    match std::env::var(BACKEND_VARIABLE).as_deref() {
        Ok("userspace") => return Err(io::Error::from_raw_os_error(libc::EOPNOTSUPP)),
        Ok("") | Err(_) => {}
        Ok(other) => {
            warn!(value = other, "ignoring {BACKEND_VARIABLE}: the only valid value is \"userspace\"")
        }
    }
    link::create(interface).await
}

fn foreign(interface: &str, kind: &str) -> WireguardError {
    WireguardError::ForeignInterface { interface: interface.to_owned(), kind: kind.to_owned() }
}

/// Whether a userspace device accepts connections at one of the paths that `wireguard-control` uses.
async fn listens(interface: &str) -> bool {
    for directory in ["/var/run/wireguard", "/run/wireguard"] {
        let path = PathBuf::from(directory).join(format!("{interface}.sock"));
        if tokio::net::UnixStream::connect(path).await.is_ok() {
            return true;
        }
    }
    false
}

/// Whether setting the port failed because it is in use. A userspace device gives no reason, so the port is tried.
fn is_busy(error: &io::Error, port: u16) -> bool {
    let rejected = error.raw_os_error().is_none() && error.kind() == io::ErrorKind::InvalidInput;
    let in_use = || {
        let any = [SocketAddr::from(([0; 16], port)), SocketAddr::from(([0; 4], port))];
        any.iter().any(|address| {
            std::net::UdpSocket::bind(address).is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
        })
    };
    error.kind() == io::ErrorKind::AddrInUse || (rejected && in_use())
}

#[cfg(test)]
mod tests;
