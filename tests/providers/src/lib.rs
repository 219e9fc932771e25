//! Stand-ins for the APIs of hosting providers, and for that of [Proxmox VE](proxmox).
//!
//! That of a provider checks credentials and signatures, serves the provider's metadata service on the same port, and offers every
//! address as each kind that the provider has. They share no code with the drivers.

mod aws;
mod cloudflare;
mod digitalocean;
mod hetzner_cloud;
mod hetzner_robot;
mod http;
mod openstack;
mod outscale;
mod ovh;
pub mod proxmox;
mod route53;
mod scaleway;
mod server;
mod sigv4;
mod webhook;
mod world;

use std::net::{IpAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use sfha_proto::carrier::{Options, Via};

use crate::http::{Request, Response};
use crate::server::Server;
use crate::world::World;

/// The option `network`, for an alias IP at Hetzner Cloud. Its range is 10.0.0.0/8.
pub const NETWORK: u64 = 4711;

/// The option `route_tables` at AWS. Traffic follows the first.
pub const ROUTE_TABLES: [&str; 2] = ["rtb-0000000a", "rtb-0000000b"];

/// The zone at Cloudflare and Route 53.
const ZONE: &str = "example.org";

/// The token, password or secret key of every stand-in. Scaleway's client requires a UUID.
pub const SECRET: &str = "5ec2e700-0000-4000-8000-00000000c0de";

/// The user or access key that goes with it.
const ACCESS_KEY: &str = "STANDINACCESSKEY";

/// What goes wrong. Only the last one affects the metadata service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// The credentials are refused.
    Unauthorized,
    /// Every request is over the limit.
    RateLimited,
    /// Changes are refused because another one is running.
    Locked,
    /// Every request waits this long. Then it takes effect, even if its sender has gone.
    Slow(Duration),
    /// Changes take effect, but their answers break off halfway.
    CutOff,
    /// Changes are accepted and have no effect. Their tasks run until the fault ends, then fail.
    NotDone,
    /// Connections are closed without an answer.
    Away,
    /// Requests that only read are over the limit.
    NoReads,
    /// The credentials have no right to change anything.
    ReadOnly,
    /// The task of a move is not found yet.
    LateTask,
    /// The servers cannot have an address: they are still starting at OVHcloud, and have no primary IP at Hetzner Cloud.
    NotReady,
    /// The metadata service closes connections without an answer.
    NoMetadata,
}

/// The refusals, for which each provider has its own format.
#[derive(Clone, Copy)]
enum Refusal {
    Unauthorized,
    RateLimited,
    Locked,
}

trait Provider: Sync {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)>;

    fn secret(&self) -> String {
        SECRET.to_owned()
    }

    fn server_id(&self, index: usize) -> String {
        (101 + index).to_string()
    }

    /// Answers a request that needs no credentials. `caller` is the server that sent it.
    fn public(&self, _request: &Request, _caller: Option<&str>) -> Option<Response> {
        None
    }

    fn is_authentic(&self, request: &Request) -> bool {
        request.header("authorization") == format!("Bearer {SECRET}")
    }

    fn is_change(&self, request: &Request) -> bool {
        request.method != "GET"
    }

    /// Whether a change is only tried.
    fn is_dry_run(&self, _request: &Request) -> bool {
        false
    }

    fn refuse(&self, refusal: Refusal) -> Response;

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response>;
}

fn uuid(number: usize) -> String {
    format!("abcdef00-0000-4000-8000-{number:012}")
}

/// The public address of a server, which is its id for DNS.
fn site(index: usize) -> String {
    format!("198.51.100.{}", 101 + index)
}

/// The name that stands for an address at a stand-in for DNS.
#[must_use]
pub fn record_of(address: IpAddr) -> String {
    format!("vip-{}.{ZONE}", address.to_string().replace(['.', ':'], "-"))
}

/// A running stand-in. It stops when dropped.
pub struct StandIn {
    provider: &'static dyn Provider,
    world: Arc<Mutex<World>>,
    server: Server,
}

fn lock(world: &Mutex<World>) -> MutexGuard<'_, World> {
    world.lock().expect("the stand-in has panicked")
}

impl StandIn {
    /// Serves on a listener, whose address must be the one that clients use.
    ///
    /// # Panics
    /// If the carrier has no HTTP API. DNS is tested with a real server.
    #[must_use]
    pub fn start(via: Via, listener: TcpListener) -> Self {
        let provider: &'static dyn Provider = match via {
            Via::HetznerCloud => &hetzner_cloud::HetznerCloud,
            Via::HetznerRobot => &hetzner_robot::Robot,
            Via::Ovh => &ovh::Ovh::Dedicated,
            Via::OvhCloud => &ovh::Ovh::Cloud,
            Via::Scaleway => &scaleway::Scaleway,
            Via::Aws => &aws::Aws,
            Via::Outscale => &outscale::Outscale,
            Via::Digitalocean => &digitalocean::DigitalOcean,
            Via::Openstack => &openstack::OpenStack,
            Via::Cloudflare => &cloudflare::Cloudflare,
            Via::Route53 => &route53::Route53,
            Via::Webhook => &webhook::Webhook,
            _ => panic!("no stand-in for {via}"),
        };
        let world = Arc::<Mutex<World>>::default();
        let shared = Arc::clone(&world);
        let server = Server::start(listener, move |stream| serve(provider, &shared, stream));
        Self { provider, world, server }
    }

    /// All that the driver needs for its default kind of address.
    #[must_use]
    pub fn options(&self) -> Options {
        let origin = format!("http://{}", self.server.address());
        self.provider.options(&origin).into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// The text of `token_file`.
    #[must_use]
    pub fn secret(&self) -> String {
        self.provider.secret()
    }

    /// Returns the server's id.
    pub fn add_server(&self, index: usize) -> String {
        let id = self.provider.server_id(index);
        lock(&self.world).servers.insert(id.clone());
        id
    }

    /// Makes the metadata service answer requests from this address as that server's. It answers no others.
    pub fn add_caller(&self, from: IpAddr, server: &str) {
        lock(&self.world).callers.insert(from, server.to_owned());
    }

    /// Adds an address that is routed nowhere.
    pub fn add_address(&self, address: IpAddr) {
        lock(&self.world).add_address(address);
    }

    /// The server that gets the traffic.
    #[must_use]
    pub fn routed(&self, address: IpAddr) -> Option<String> {
        lock(&self.world).address(&address.to_string())?.server
    }

    /// Moves an address as an operator would in the provider's console. Not counted in [`Self::moves`].
    pub fn route(&self, address: IpAddr, server: Option<&str>) {
        let mut world = lock(&self.world);
        world.entry(address).second_route = server.map(str::to_owned);
        world.route(address, server);
    }

    /// Calls `hook` for each change of routing, in order and before the answer. It must not call the stand-in.
    pub fn on_route(&self, hook: impl Fn(IpAddr, Option<&str>) + Send + Sync + 'static) {
        lock(&self.world).hooks.push(Box::new(hook));
    }

    /// Applies to requests that arrive from now on.
    pub fn set_fault(&self, fault: Option<Fault>) {
        lock(&self.world).set_fault(fault);
    }

    /// Makes Hetzner Cloud and Scaleway refuse to move an address that is still attached.
    pub fn require_detach(&self) {
        lock(&self.world).require_detach = true;
    }

    /// The targets of all accepted moves.
    #[must_use]
    pub fn moves(&self) -> Vec<String> {
        lock(&self.world).tasks.iter().filter_map(|task| task.server.clone()).collect()
    }

    /// How many requests the API has received.
    #[must_use]
    pub fn requests(&self) -> usize {
        lock(&self.world).requests
    }

    /// How many requests have asked for a change, accepted or not.
    #[must_use]
    pub fn change_requests(&self) -> usize {
        lock(&self.world).change_requests
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        // A slow request may outlive the test's network.
        if let Ok(mut world) = self.world.lock() {
            world.hooks.clear();
        }
    }
}

fn serve(provider: &dyn Provider, world: &Mutex<World>, stream: &TcpStream) {
    let (Ok(peer), Some(request)) = (stream.peer_addr(), Request::read(stream)) else { return };
    let caller = lock(world).callers.get(&peer.ip()).cloned();
    let (fault, writes) = (lock(world).fault, provider.is_change(&request));
    if let Some(response) = provider.public(&request, caller.as_deref()) {
        if fault != Some(Fault::NoMetadata) || request.target == ovh::TIME {
            response.write(stream, false);
        }
        return;
    }
    let change = writes && !provider.is_dry_run(&request);
    lock(world).requests += 1;
    lock(world).change_requests += usize::from(change);
    if let Some(Fault::Slow(delay)) = fault {
        thread::sleep(delay);
    }
    let response = match fault {
        Some(Fault::Away) => return,
        Some(Fault::Unauthorized) => provider.refuse(Refusal::Unauthorized),
        _ if !provider.is_authentic(&request) => provider.refuse(Refusal::Unauthorized),
        Some(Fault::RateLimited) => provider.refuse(Refusal::RateLimited),
        Some(Fault::NoReads) if !writes => provider.refuse(Refusal::RateLimited),
        Some(Fault::ReadOnly) if writes => provider.refuse(Refusal::Unauthorized),
        Some(Fault::Locked) if change => provider.refuse(Refusal::Locked),
        _ => provider.answer(&request, &mut lock(world)).unwrap_or_else(|refusal| refusal),
    };
    response.write(stream, change && fault == Some(Fault::CutOff));
}
