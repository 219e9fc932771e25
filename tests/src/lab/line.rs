//! The line between a site, which is one node or several, and the switch.
//!
//! ```text
//!   br0 ─┬─ p2 ═╗            ╔═ far-p2 ── line-p2 ── cable-p2 ── eth0 node2
//!        │      ╠═ a thread ═╣
//!        └─ p3 ═╝            ╚═ far-p3 ── line-p3 ── cable-p3 ── eth0 node3
//! ```
//!
//! Not every kernel has netem, so a thread of the lab's owner holds the frames back between tap devices. Each node
//! keeps its own port, so that partitions work as they do without a line.

mod lane;
mod queue;
mod wire;

use std::os::unix::fs::symlink;
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::netns;
use super::place::Place;
use super::switch::{BRIDGE, Endpoint};

pub use lane::Lane;
use wire::Taps;
pub(crate) use wire::Wire;

/// What a line does to frames. The default does nothing to them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// From the site to the switch.
    pub up: Lane,
    /// From the switch to the site.
    pub down: Lane,
}

impl Line {
    /// The same in both directions.
    pub fn both(lane: Lane) -> Self {
        Self { up: lane, down: lane }
    }

    /// This time to the switch and back. Between two sites, the times of their lines add up.
    pub fn round_trip(time: Duration) -> Self {
        Self::both(Lane::delayed(time / 2))
    }

    /// Loses everything. The nodes keep their carrier.
    pub fn broken() -> Self {
        Self::both(Lane { loss_percent: 100, ..Lane::default() })
    }
}

/// Where one endpoint is connected to its site's line.
#[derive(Debug)]
pub(crate) struct Outlet {
    place: Place,
    /// Its port on the switch.
    port: String,
}

impl Outlet {
    fn new(place: &Place, endpoint: Endpoint) -> Self {
        Self { place: place.clone(), port: endpoint.port() }
    }

    /// The outlet of an endpoint that has one.
    pub(crate) fn of(place: &Place, endpoint: Endpoint) -> Option<Self> {
        Some(Self::new(place, endpoint)).filter(|outlet| outlet.socket().exists())
    }

    /// Where the line takes new settings, from any process.
    fn socket(&self) -> PathBuf {
        self.place.dir().join(self.bridge())
    }

    /// The bridge at the far end, which the endpoint's cable is plugged into.
    pub(crate) fn bridge(&self) -> String {
        format!("line-{}", self.port)
    }

    /// That cable's end in the switch's namespace.
    pub(crate) fn cable(&self) -> String {
        format!("cable-{}", self.port)
    }

    /// Changes the line of the whole site.
    pub(crate) fn set(&self, line: Line) -> Result<()> {
        let sent = UnixDatagram::unbound()?.send_to(&serde_json::to_vec(&line)?, self.socket());
        sent.map(drop).with_context(|| format!("the line of {} has ended", self.port))
    }

    fn create(&self) -> Result<Taps> {
        let (port, bridge, far) = (&self.port, self.bridge(), format!("far-{}", self.port));
        let netns = self.place.part("switch");
        let names = (port.clone(), far.clone());
        let taps = netns::within(&netns, move || Taps::open(&names.0, &names.1))?;
        netns::ip(
            &netns,
            &format!(
                "link add {bridge} type bridge mcast_snooping 0\nlink set {bridge} up\n\
                 link set {far} master {bridge} up\nlink set {port} master {BRIDGE} up"
            ),
        )?;
        Ok(taps)
    }
}

/// Puts these nodes behind one line, which works until the result is dropped.
pub(crate) fn create(place: &Place, nodes: &[usize], line: Line) -> Result<Wire> {
    let outlets: Vec<_> = nodes.iter().map(|node| Outlet::new(place, Endpoint::Node(*node))).collect();
    let (first, others) = outlets.split_first().context("a site needs a node")?;
    let settings = UnixDatagram::bind(first.socket())?;
    for other in others {
        symlink(first.socket(), other.socket())?;
    }
    Wire::start(outlets.iter().map(Outlet::create).collect::<Result<_>>()?, settings, line)
}
