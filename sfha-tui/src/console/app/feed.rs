//! What the daemon reports, and the connection to it.

use jiff::Timestamp;
use sfha_config::stonith::settings::FencingSettings;
use sfha_proto::ErrorCode;
use sfha_proto::mesh::{MeshStatus, PeerState};
use sfha_proto::message::Right;
use sfha_proto::status::{ClusterStatus, Phase};

use super::{Events, Lags, Rates, rates};
use crate::model::host::Membership;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

/// State of the connection.
#[derive(Debug, Clone, PartialEq)]
pub enum Link {
    Connecting,
    Up,
    /// There is none, or none any more.
    Lost {
        problem: Problem,
        since: Timestamp,
    },
}

/// The last reports of the daemon. They stay on the screen while the connection is lost.
#[derive(Debug, Clone)]
pub struct Feed {
    pub link: Link,
    pub status: Option<ClusterStatus>,
    /// When the status was received: the delays in it count from then.
    status_received: Option<Timestamp>,
    /// When status or mesh was received last.
    pub received: Option<Timestamp>,
    pub mesh: Option<MeshStatus>,
    pub rates: Rates,
    pub lags: Lags,
    /// The last status brought more than new measurements. Those can wait for the frame of the next tick.
    pub has_news: bool,
    pub events: Events,
    /// Whether this machine belongs to a cluster, even if its daemon is stopped.
    pub membership: Membership,
    /// What this user may do.
    pub right: Right,
    /// The fencing settings in this node's `config.yml`.
    pub(super) fencing_settings: Option<Box<FencingSettings>>,
}

impl Feed {
    pub(super) fn new() -> Self {
        Self {
            link: Link::Connecting,
            status: None,
            status_received: None,
            received: None,
            mesh: None,
            rates: Rates::default(),
            lags: Lags::default(),
            has_news: false,
            events: Events::default(),
            membership: Membership::Unknown,
            right: Right::Root,
            fencing_settings: None,
        }
    }

    pub(super) fn connected(&mut self, right: Right, now: Timestamp) {
        self.right = right;
        if matches!(self.link, Link::Lost { .. }) && self.status.is_some() {
            self.events.note(now, Tone::Good, t!("event-link-back"));
        }
        self.link = Link::Up;
    }

    pub(super) fn lost(&mut self, problem: Problem, now: Timestamp) {
        let since = if let Link::Lost { since, .. } = self.link { since } else { now };
        if !matches!(self.link, Link::Lost { .. }) && self.status.is_some() {
            self.events.note(now, Tone::Bad, t!("event-link-lost"));
        }
        self.link = Link::Lost { problem, since };
    }

    /// Replaces the status, and returns the old one.
    pub(super) fn set_status(&mut self, mut status: ClusterStatus, now: Timestamp) -> Option<ClusterStatus> {
        self.status_received = Some(now);
        self.received = Some(now);
        self.lags.record(&status, now);
        let paths = self.paths();
        if let Some(mesh) = status.mesh_detail.take() {
            self.set_mesh(mesh, now);
        } else if !status.mesh.enabled {
            self.mesh = None;
        }
        self.has_news = paths != self.paths()
            || self.status.as_mut().is_none_or(|old| {
                copy_measurements(&status, old);
                *old != status
            });
        self.status.replace(status)
    }

    fn paths(&self) -> Vec<(String, PeerState, String)> {
        let peers = self.mesh.iter().flat_map(|mesh| &mesh.peers);
        peers.map(|peer| (peer.name.clone(), peer.state, peer.path.clone())).collect()
    }

    /// The daemon only reports changes, so the last lags still hold.
    pub(super) fn tick(&mut self, now: Timestamp) {
        if let Some(status) = self.status.as_ref().filter(|_| self.link == Link::Up) {
            self.lags.record(status, now);
        }
    }

    pub(super) fn set_mesh(&mut self, mut mesh: MeshStatus, now: Timestamp) {
        self.received = Some(now);
        if let Some(old) = &self.mesh {
            rates::steady(old, &mut mesh);
        }
        self.rates.take(&mesh, now);
        self.mesh = Some(mesh);
    }

    pub fn status_age_ms(&self, now: Timestamp) -> u64 {
        let age = self.status_received.map_or(0, |then| now.as_millisecond() - then.as_millisecond());
        u64::try_from(age).unwrap_or(0)
    }

    /// Whether this node is a member whose daemon does not run.
    pub fn stopped(&self) -> bool {
        self.membership == Membership::Member && self.has_no_daemon()
    }

    /// Whether this machine has yet to create or join a cluster. Its daemon need not run.
    pub fn is_new_server(&self) -> bool {
        match &self.status {
            _ if self.has_no_daemon() => self.membership == Membership::None,
            status => status.as_ref().is_some_and(|status| status.phase == Phase::Unconfigured),
        }
    }

    fn has_no_daemon(&self) -> bool {
        matches!(&self.link, Link::Lost { problem, .. } if problem.is(ErrorCode::NoDaemon))
    }

    /// The cluster, while the daemon is connected and this node is a member.
    pub fn cluster(&self) -> Option<&ClusterStatus> {
        let configured = |status: &&ClusterStatus| status.phase != Phase::Unconfigured;
        self.status.as_ref().filter(configured).filter(|_| self.link == Link::Up)
    }

    pub(super) fn in_maintenance(&self) -> bool {
        self.status.as_ref().is_some_and(|status| status.maintenance)
    }

    /// Whether that node is on standby; `None` if there is no such node.
    pub(super) fn standby(&self, name: &str) -> Option<bool> {
        self.status.as_ref()?.nodes.iter().find(|node| node.name == name).map(|node| node.standby)
    }

    /// Names of the VIPs that a node holds.
    pub fn held_by(&self, node: &str) -> Vec<&str> {
        let vips = self.status.iter().flat_map(|status| &status.vips);
        vips.filter(|vip| vip.holder.as_deref() == Some(node)).map(|vip| vip.name.as_str()).collect()
    }
}

fn copy_measurements(from: &ClusterStatus, to: &mut ClusterStatus) {
    to.load.clone_from(&from.load);
    let copies = to.services.iter_mut().flat_map(|service| &mut service.copies);
    for (to, from) in copies.zip(from.services.iter().flat_map(|service| &service.copies)) {
        (to.position, to.lag_ms, to.replay_lag_ms) = (from.position, from.lag_ms, from.replay_lag_ms);
        to.volume.clone_from(&from.volume);
    }
}
