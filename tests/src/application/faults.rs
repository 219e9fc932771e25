//! What happens to the cluster in a round.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use clap::ValueEnum;

use super::http::Upload;
use super::site::VOLUME_UNIT;
use super::{Site, Uploader, inside};
use crate::cluster::{MAX_WAIT, UnixSignal, VIP};
use crate::database::wait_in_sync;
use crate::lab::{Node, wait_until};
use crate::rng::Rng;

/// The orders in which nodes can boot. 0 is the old primary.
pub(super) const ORDERS: [[usize; 3]; 6] = [[0, 1, 2], [1, 2, 0], [2, 0, 1], [0, 2, 1], [2, 1, 0], [1, 0, 2]];

/// For the effects of a killed process to show.
const REACTION_TIME: Duration = Duration::from_secs(5);

/// It happens to the primary, unless its name says otherwise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Fault {
    /// The node stays off until another one serves.
    PowerCut,
    /// From the other nodes, but not from the client.
    CutOff,
    /// `sfha failover`
    PlannedMove,
    /// A clean shutdown.
    Reboot,
    /// A planned move follows it at once. sfha refuses that while the copy is behind.
    LargeUpload,
    /// A power cut while a large file is written or sent to the copies.
    CutInUpload,
    /// The copy takes over after its return.
    CutOfCopy,
    /// SIGKILL for `sfha-volume@`.
    KilledVolume,
    /// The same on a copy.
    KilledVolumeOfCopy,
    /// SIGKILL for `sfhad`.
    KilledDaemon,
    /// All lose power, and boot in the next order. If the old primary is last, the others must serve without it.
    ColdStart,
}

impl Fault {
    /// Reads `power-cut,reboot`.
    pub fn named(names: &str) -> Result<Vec<Self>> {
        names.split(',').map(|name| Self::from_str(name, false).map_err(|error| anyhow!(error))).collect()
    }

    /// Each comes once before any comes again.
    pub fn drawn(seed: u64) -> impl Iterator<Item = Self> {
        let (mut all, mut rng) = (Self::value_variants().to_vec(), Rng::new(seed));
        let shuffled = move || {
            all.sort_by_cached_key(|_| rng.below(1 << 32));
            all.clone()
        };
        std::iter::repeat_with(shuffled).flatten()
    }

    pub(super) fn may_lose(self) -> bool {
        self.cuts_primary() || matches!(self, Self::CutOff | Self::KilledVolume | Self::KilledDaemon)
    }

    pub(super) fn cuts_primary(self) -> bool {
        matches!(self, Self::PowerCut | Self::CutInUpload | Self::ColdStart)
    }
}

/// What a round begins with.
pub(super) struct Scene<'a> {
    pub(super) site: &'a Site,
    pub(super) uploader: &'a Uploader,
    /// The primary comes first.
    pub(super) nodes: [&'a Node; 3],
    pub(super) large: Upload,
    pub(super) order: [usize; 3],
}

impl Scene<'_> {
    /// Returns the moment of the fault, once the application serves again.
    pub(super) fn suffer(&self, fault: Fault, rng: &mut Rng) -> Result<Instant> {
        let ([primary, copy, other], cluster) = (self.nodes, &self.site.cluster);
        let mut moment = Instant::now();
        match fault {
            Fault::PowerCut => primary.cut()?,
            Fault::CutOff => {
                let rest = [copy.index().min(other.index()), copy.index().max(other.index())];
                cluster.lab().partition(&[&[primary.index()], &rest])?;
                moment = Instant::now();
                wait_in_sync(cluster, &rest)?;
            }
            Fault::PlannedMove => self.move_to(copy)?,
            Fault::Reboot => primary.shutdown()?,
            Fault::LargeUpload => {
                self.upload()?;
                self.move_to(copy)?;
            }
            Fault::CutInUpload => moment = self.cut_in_upload(Duration::from_millis(rng.below(2000)))?,
            Fault::CutOfCopy => {
                copy.cut()?;
                thread::sleep(Duration::from_millis(rng.below(5000)));
                self.site.repair()?;
                self.move_to(copy)?;
            }
            Fault::KilledVolume => moment = self.kill(primary, VOLUME_UNIT)?,
            Fault::KilledVolumeOfCopy => moment = self.kill(copy, VOLUME_UNIT)?,
            Fault::KilledDaemon => moment = self.kill(primary, "sfha.service")?,
            Fault::ColdStart => self.cold_start(rng)?,
        }
        self.uploader.wait_written()?;
        Ok(moment)
    }

    fn move_to(&self, node: &Node) -> Result<()> {
        node.exec_ok(&["sfha", "--lang", "en", "failover", "app", "--to", &node.name()]).map(drop)
    }

    fn kill(&self, node: &Node, unit: &str) -> Result<Instant> {
        let moment = self.site.cluster.signal(node.index(), unit, UnixSignal::SIGKILL)?;
        thread::sleep(REACTION_TIME);
        Ok(moment)
    }

    fn upload(&self) -> Result<()> {
        let (large, application) = (self.large, self.site.application);
        self.site.cluster.lab().client().within_network(move || large.send(application, VIP.parse()?))
    }

    fn cut_in_upload(&self, delay: Duration) -> Result<Instant> {
        let file = inside(self.nodes[0], &self.site.application.uploads())?.join(self.large.name());
        thread::scope(|scope| {
            scope.spawn(|| self.upload());
            wait_until("the start of the large file", MAX_WAIT, || file.exists())?;
            thread::sleep(delay);
            let moment = Instant::now();
            self.nodes[0].cut().map(|()| moment)
        })
    }

    fn cold_start(&self, rng: &mut Rng) -> Result<()> {
        print!("order {:?}; ", self.order);
        self.site.black_out()?;
        for node in self.order.strip_suffix(&[0]).unwrap_or(&self.order) {
            self.nodes[*node].boot()?;
            thread::sleep(Duration::from_millis(rng.below(4000)));
        }
        Ok(())
    }
}
