//! The HTTPS endpoint of one host: TLS and the injected faults, around [`api`].

use std::io::{self, ErrorKind, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context as _, Result};
use ring::digest::{SHA256, digest};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use super::certificate::Authority;
use super::faults::{self, FaultKind};
use super::world::{Condition, World};
use super::{api, lock};
use crate::http::{Request, Response};
use crate::server::Server;

#[derive(Debug)]
pub(super) struct Host {
    pub server: Server,
    pub fingerprint: String,
}

impl Host {
    /// Serves the cluster's API as the host `name`.
    pub fn start(
        address: SocketAddr,
        name: &str,
        authority: &Authority,
        world: Arc<Mutex<World>>,
    ) -> Result<Self> {
        let listener = TcpListener::bind(address).context("no port for the Proxmox stand-in")?;
        let identity = authority.identity(&["localhost".to_owned(), address.ip().to_string()])?;
        let fingerprint = fingerprint(&identity.certificate);
        #[expect(deprecated, reason = "sfha uses this provider, too")]
        let tls = ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(vec![identity.certificate], identity.key)?;
        let (tls, name) = (Arc::new(tls), name.to_owned());
        let server = Server::start(listener, move |socket| serve(socket, &tls, &name, &world));
        Ok(Self { server, fingerprint })
    }
}

fn fingerprint(certificate: &[u8]) -> String {
    let digest = digest(&SHA256, certificate);
    digest.as_ref().iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":")
}

fn serve(socket: &TcpStream, tls: &Arc<ServerConfig>, name: &str, world: &Arc<Mutex<World>>) {
    let condition = lock(world).condition(name);
    match condition {
        Condition::Up => {}
        Condition::Dead => return,
        Condition::Hangs => return hang(socket),
    }
    let connection = ServerConnection::new(Arc::clone(tls)).expect("a valid TLS configuration");
    let mut stream = StreamOwned::new(connection, socket);
    // Also fails if the client refuses the certificate.
    let Some(request) = Request::read(&mut stream) else { return };
    let fault = {
        let mut world = lock(world);
        world.requests.push(format!("{} {}", request.method, request.target));
        faults::take(&mut world.faults, request.path())
    };
    let Some(response) = answer(socket, &request, fault.as_ref(), name, world) else { return };
    response.write(&mut stream, fault == Some(FaultKind::Cut));
    stream.conn.send_close_notify();
    // Fails if the client has gone.
    let _ = stream.flush();
}

/// `None` if the client has gone first. The request then has no effect.
fn answer(
    socket: &TcpStream,
    request: &Request,
    fault: Option<&FaultKind>,
    name: &str,
    world: &Arc<Mutex<World>>,
) -> Option<Response> {
    // A request about another host is forwarded to it.
    let other = request.route().into_iter().skip_while(|part| *part != "nodes").nth(1);
    let condition = other.filter(|other| *other != name).map(|other| lock(world).condition(other));
    match condition.unwrap_or_default() {
        Condition::Up => {}
        Condition::Dead => return Some(api::error(595, "No route to host")),
        Condition::Hangs => {
            hang(socket);
            return None;
        }
    }
    match fault {
        Some(FaultKind::Status(status)) => Some(api::error(*status, "injected")),
        Some(FaultKind::Slow(delay)) => {
            client_waits(socket, *delay).then(|| api::answer(world, request, None))
        }
        Some(FaultKind::TaskFails(reason)) => Some(api::answer(world, request, Some(reason.clone()))),
        Some(FaultKind::Cut) | None => Some(api::answer(world, request, None)),
    }
}

/// Sends nothing until the client closes the connection.
fn hang(mut socket: &TcpStream) {
    let _ = socket.set_read_timeout(None).and_then(|()| io::copy(&mut socket, &mut io::sink()));
}

/// Waits for `delay`. Returns false as soon as the client closes the connection.
fn client_waits(socket: &TcpStream, delay: Duration) -> bool {
    let closed = socket.set_read_timeout(Some(delay)).and_then(|()| socket.peek(&mut [0]));
    delay.is_zero() || closed.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}
