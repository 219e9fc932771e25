//! The daemon's only resolver of host names.
//!
//! The system's resolver blocks for up to half a minute if its servers do not answer, as on a node that is cut off.
//! tokio and reqwest would call it on the runtime's few threads for blocking work, which also write the state and
//! configure WireGuard. Here each lookup has a thread of its own, and concurrent lookups of one name share it.
//!
//! Do not pass a host name to a socket's `connect`: tokio resolves it on those threads.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::FutureExt as _;
use futures_util::future::Shared;
use tokio::sync::oneshot;

/// Stack of a lookup's thread, in bytes. Small, since the daemon's memory is locked.
const STACK_BYTES: usize = 256 * 1024;

type Lookup = Shared<oneshot::Receiver<Result<Vec<SocketAddr>, Arc<io::Error>>>>;

/// The lookups in progress, by host name.
fn in_progress() -> MutexGuard<'static, BTreeMap<String, Lookup>> {
    static LOOKUPS: Mutex<BTreeMap<String, Lookup>> = Mutex::new(BTreeMap::new());
    LOOKUPS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The addresses of a host, from getaddrinfo(3). An address is returned as it is.
///
/// # Errors
/// As the system's resolver.
#[allow(clippy::disallowed_methods, reason = "this is the resolver")]
pub async fn lookup(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    lookup_with(|host| Ok((host, 0).to_socket_addrs()?.collect()), host, port).await
}

/// The same for `HOST:PORT`.
///
/// # Errors
/// As the system's resolver; `InvalidInput` if there is no port.
pub async fn lookup_endpoint(endpoint: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = endpoint.parse() {
        return Ok(vec![address]);
    }
    let parts = endpoint.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = parts.ok_or(io::ErrorKind::InvalidInput)?;
    lookup(host, port).await
}

/// [`lookup`] with another blocking function in place of the system's, for tests.
///
/// # Errors
/// As `resolve`.
pub async fn lookup_with(
    resolve: fn(&str) -> io::Result<Vec<SocketAddr>>,
    host: &str,
    port: u16,
) -> io::Result<Vec<SocketAddr>> {
    if let Ok(ip) = host.parse() {
        return Ok(vec![SocketAddr::new(ip, port)]);
    }
    let answer = begin(resolve, host)?.await.map_err(io::Error::other)?;
    let mut addresses = answer.map_err(|error| io::Error::new(error.kind(), error))?;
    addresses.iter_mut().for_each(|address| address.set_port(port));
    Ok(addresses)
}

fn begin(resolve: fn(&str) -> io::Result<Vec<SocketAddr>>, host: &str) -> io::Result<Lookup> {
    let mut lookups = in_progress();
    if let Some(lookup) = lookups.get(host) {
        return Ok(lookup.clone());
    }
    let (sender, answer) = oneshot::channel();
    let name = host.to_owned();
    std::thread::Builder::new().name("lookup".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        let found = resolve(&name).map_err(Arc::new);
        in_progress().remove(&name);
        // Fails if no caller waits any more.
        let _ = sender.send(found);
    })?;
    let lookup = answer.shared();
    lookups.insert(host.to_owned(), lookup.clone());
    Ok(lookup)
}
