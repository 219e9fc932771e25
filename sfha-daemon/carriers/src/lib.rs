//! Drivers that move an address through a provider's API, a webhook or DNS.
//!
//! A driver has no default URL, does not retry, and keeps nothing between calls but what is in the [`Memory`]. Deadlines,
//! retries and re-checks are decided in the core. A move in several steps carries its next step in the ticket.

mod aws;
pub mod client;
mod cloudflare;
mod context;
mod credentials;
mod digitalocean;
mod dns;
#[doc(hidden)]
pub mod fuzzing;
mod hetzner_cloud;
mod hetzner_robot;
mod http;
mod json;
mod memory;
mod openstack;
mod outscale;
mod ovh;
mod ovh_cloud;
mod record;
pub mod resolver;
mod route53;
mod scaleway;
mod scaleway_metal;
mod sigv4;
mod webhook;
mod xml;

use std::net::IpAddr;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use ipnet::IpNet;
use sfha_proto::Secret;
use sfha_proto::carrier::{CarrierError, CarrierErrorKind as Kind, Options, Progress, Routed, Via};

use crate::context::{Context, setting};
pub use crate::memory::Memory;

type Result<T, E = CarrierError> = std::result::Result<T, E>;

/// What a driver needs to move one VIP.
pub struct Setup {
    /// Selects the driver.
    pub via: Via,
    /// The name of the VIP.
    pub name: String,
    /// Unspecified for DNS.
    pub address: IpAddr,
    /// The addresses of the VIPs that this one may replace on a server.
    pub rivals: Vec<IpAddr>,
    /// With `api_url` and `metadata_url` filled in.
    pub options: Options,
    /// The text of `token_file`.
    pub secret: Option<Secret<String>>,
    /// What earlier calls have learned.
    pub memory: Memory,
    /// Asked right before every request that changes something. If false, the call fails with `Locked`.
    pub may_change: Arc<dyn Fn() -> bool + Send + Sync>,
}

/// The result of a call. It has no deadline, and may be dropped at any time.
pub type Answer<'a, T> = BoxFuture<'a, Result<T, CarrierError>>;

/// One address at one provider.
pub trait Carrier: Send + Sync {
    /// The id of this server, from the metadata service. Fails with the setting `servers` if the provider has none.
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(async { Err(setting("servers")) })
    }

    /// Checks that the address could move to this server, as far as that is possible without changing anything.
    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()>;

    /// Where the address is now.
    fn routed(&self) -> Answer<'_, Routed>;

    /// The networks routed to this server, if [`Self::routed`] has read them all in one list.
    fn listed(&self, _server: &str) -> Vec<IpNet> {
        Vec::new()
    }

    /// Starts a move. The drivers for DNS and OpenStack refuse it if the address no longer is as `seen`.
    fn assign<'a>(&'a self, server: &'a str, seen: &'a Routed) -> Answer<'a, Progress>;

    /// Follows a move. May start its next step, and then returns a new ticket.
    fn poll<'a>(&'a self, _ticket: &'a str) -> Answer<'a, Progress> {
        Box::pin(async { Ok(Progress::Done) })
    }
}

/// Makes the driver, without any IO.
///
/// # Errors
/// `Setting` or `Credentials` if one of them is missing or unusable; `NoSuchAddress` for an IPv6 address that the
/// provider cannot move.
pub fn open(setup: Setup) -> Result<Box<dyn Carrier>, CarrierError> {
    driver(Context::new(setup))
}

fn driver(cx: Context) -> Result<Box<dyn Carrier>> {
    Ok(match cx.setup.via {
        Via::HetznerCloud => Box::new(hetzner_cloud::HetznerCloud::new(cx)?),
        Via::HetznerRobot => Box::new(hetzner_robot::Robot::new(cx)?),
        Via::Ovh => Box::new(ovh::Ovh::new(cx)?),
        Via::OvhCloud => Box::new(ovh_cloud::OvhCloud::new(cx)?),
        Via::Scaleway => match cx.optional("kind") {
            None | Some("instance") => Box::new(scaleway::Instances(scaleway::Api::new(cx)?)),
            Some("metal") => Box::new(scaleway_metal::Metal(scaleway::Api::new(cx)?)),
            Some(_) => return Err(setting("kind")),
        },
        Via::Aws => Box::new(aws::Aws::new(cx)?),
        Via::Outscale => Box::new(outscale::Outscale::new(cx)?),
        Via::Digitalocean => Box::new(digitalocean::DigitalOcean::new(cx)?),
        Via::Openstack => Box::new(openstack::OpenStack::new(cx)?),
        Via::Cloudflare => Box::new(cloudflare::Cloudflare::new(cx)?),
        Via::Route53 => Box::new(route53::Route53::new(cx)?),
        Via::Dns => Box::new(dns::Dns::new(cx)?),
        Via::Webhook => Box::new(webhook::Webhook::new(cx)?),
        Via::Lan | Via::Mesh | Via::Bgp | Via::Program => return Err(setting("via")),
    })
}

fn is_at(routed: &Routed, server: &str) -> bool {
    matches!(routed, Routed::To(holder) if holder == server)
}

/// Progress of a move that has no task to ask about. The ticket is the target.
fn until_at(routed: &Routed, server: &str) -> Progress {
    if is_at(routed, server) { Progress::Done } else { Progress::Running(server.to_owned()) }
}

/// The same for a provider that reports `Busy` throughout a move: any other state is final.
fn while_busy(routed: &Routed, server: &str) -> Result<Progress> {
    if *routed == Routed::Busy || is_at(routed, server) {
        return Ok(until_at(routed, server));
    }
    Err(CarrierError::new(Kind::Locked, "the address is elsewhere after the move"))
}
