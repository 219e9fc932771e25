//! Runs corosync-qdevice(8), the client of the quorum device, while a device is configured, and reports why a node does
//! not get the device's vote.

use std::collections::BTreeMap;
use std::sync::Arc;

use sfha_carriers::resolver;
use sfha_core::config::qdevice::{Qdevice, Tls};
use sfha_core::probing::latency;
use sfha_core::state::CorosyncSettings;
use sfha_core::state::device::{Program, Step};
use sfha_core::state::secrets::device_password;
use sfha_core::{ClusterState, Command, NodeId};
use sfha_proto::ErrorCode;
use sfha_proto::status::{ClusterStatus, DeviceProblem, Phase, RoundTrip};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Duration, Instant, timeout};
use tracing::{debug, info, warn};

use crate::background::boot;
use crate::clock;
use crate::engine::event_loop::{CoreHandle, DeviceSeen};
use crate::error::describe;
use crate::io::corosync::Corosync;
use crate::io::echo;
use crate::io::systemd::Systemd;
use crate::storage::store::Node;

pub mod certificate;
mod client;

use client::Client;

/// This unit requires Corosync's, which starts it too early at boot, before the mesh is up: it must not be enabled.
const QDEVICE: &str = "corosync-qdevice.service";

/// Time between two checks of the unit. The program ends if Corosync has not read the device's settings yet, and
/// systemd gives up after five starts in 10 s.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// The same for a while after a change of the settings: until all nodes have made it, the device may not vote.
const CHANGE_CHECK_INTERVAL: Duration = Duration::from_millis(250);
const CHANGE_TIME: Duration = Duration::from_secs(15);

/// How long a node may be without the device's vote before that is reported. After a start or a loss the device takes
/// a moment to decide.
const REPORT_DELAY: Duration = Duration::from_secs(6);

/// Time for corosync-qdevice-tool(8), or the device, to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Time between two measurements of the round trip to the device.
const MEASURE_INTERVAL: Duration = Duration::from_secs(300);

/// Starts and stops the program as the state requires.
pub async fn keep(
    node: Arc<Node>,
    systemd: Systemd,
    core: CoreHandle,
    corosync: Arc<Corosync>,
    seen: watch::Sender<DeviceSeen>,
) {
    let mut keeper = Keeper {
        node,
        systemd,
        corosync,
        core,
        current: None,
        blocked: None,
        voteless: BTreeMap::new(),
        measured: None,
    };
    let mut states = keeper.core.watch_state();
    let mut known: Option<CorosyncSettings> = None;
    let mut changed = Instant::now();
    // Each failure is logged once, not at every retry.
    let mut logged = None;
    loop {
        let state = states.borrow_and_update().clone();
        if known.as_ref() != Some(&state.corosync) {
            (known, changed) = (Some(state.corosync.clone()), Instant::now());
        }
        let status = keeper.core.watch_status().borrow().clone();
        let outcome = keeper.check(&state, &status).await;
        if let Err(error) = &outcome
            && logged.as_ref() != Some(error)
        {
            warn!(error, "corosync-qdevice");
        } else if outcome.is_ok() && logged.is_some() {
            info!("corosync-qdevice is as configured");
        }
        let wanted = state.corosync.qdevice.is_some();
        let view = if wanted { keeper.view(&state, &status).await } else { DeviceSeen::default() };
        seen.send_if_modified(|before| std::mem::replace(before, view.clone()) != view);
        let settled = !wanted && outcome == Ok(Step::Done);
        logged = outcome.err();
        let next = async {
            if settled {
                std::future::pending().await
            } else {
                let is_new = logged.is_none() && changed.elapsed() < CHANGE_TIME;
                clock::pause(if is_new { CHANGE_CHECK_INTERVAL } else { CHECK_INTERVAL }).await;
            }
        };
        tokio::select! {
            () = next => {}
            changed = states.wait_for(|state| known.as_ref() != Some(&state.corosync)) => {
                if changed.is_err() {
                    return;
                }
            }
        }
    }
}

struct Keeper {
    node: Arc<Node>,
    systemd: Systemd,
    core: CoreHandle,
    corosync: Arc<Corosync>,
    /// The settings that the running program is known to have.
    current: Option<CorosyncSettings>,
    /// Why the program cannot be started: a code.
    blocked: Option<DeviceProblem>,
    /// Since when these online nodes have not had the device's vote.
    voteless: BTreeMap<NodeId, Instant>,
    /// The last measurement: of which device, when, and its round trip in milliseconds.
    measured: Option<(Qdevice, Instant, Option<u32>)>,
}

impl Keeper {
    /// Takes the next step, and returns it.
    async fn check(&mut self, state: &ClusterState, status: &ClusterStatus) -> Result<Step, String> {
        // Starting the unit would start Corosync.
        if status.phase == Phase::Disconnected {
            return Ok(Step::Wait);
        }
        let unit = self.systemd.unit(QDEVICE).await.map_err(|error| describe(&error))?;
        self.blocked = None;
        let program = match unit.active.as_str() {
            "inactive" | "failed" => Program::Stopped,
            _ if self.check_outdated(state).await => Program::Outdated,
            _ => Program::Current,
        };
        let online = status.nodes.iter().filter(|node| node.online).count();
        let step = program.step(state, self.node.me, &status.quorum, online);
        // The program gets its settings from Corosync.
        let needs_settings = matches!(step, Step::Start | Step::Report | Step::Stop);
        if state.corosync.qdevice.is_some() && needs_settings && !self.has_settings(state).await {
            return Ok(Step::Wait);
        }
        match step {
            Step::Stop => {
                self.current = None;
                self.systemd.stop(QDEVICE).await.map_err(|error| describe(&error))?;
                info!("corosync-qdevice stopped");
            }
            Step::Report => self.report(state).await,
            Step::Start if unit.load == "not-found" => self.blocked = Some(DeviceProblem::NoProgram),
            Step::Start => self.start(state).await?,
            Step::Done if program == Program::Stopped && state.corosync.certificate.is_none() => {
                certificate::uninstall(&self.node.paths).map_err(|failure| failure.to_string())?;
            }
            Step::Done | Step::Wait => {}
        }
        Ok(step)
    }

    async fn start(&mut self, state: &ClusterState) -> Result<(), String> {
        let paths = &self.node.paths;
        let password = device_password(self.node.secret.own().reveal(), &state.secrets.device_mask);
        let installed = match &state.corosync.certificate {
            Some(certificate) => certificate::install(paths, &password, certificate).await,
            None => certificate::uninstall(paths),
        };
        if let Err(failure) = installed {
            self.blocked = Some(DeviceProblem::NoCertificate);
            return Err(failure.to_string());
        }
        let encrypted = state.corosync.qdevice.as_ref().is_some_and(|device| device.tls != Tls::Off);
        if encrypted && !paths.device_database().exists() {
            self.blocked = Some(DeviceProblem::NoCertificate);
            return Ok(());
        }
        boot::disable_on_disk(&self.systemd, QDEVICE).await.map_err(|error| describe(&error))?;
        if let Err(error) = self.systemd.start(QDEVICE).await {
            self.blocked = Some(DeviceProblem::StartFailed);
            return Err(describe(&error));
        }
        info!("corosync-qdevice started");
        Ok(())
    }

    async fn report(&self, state: &ClusterState) {
        let config_version = state.corosync.config_version;
        let command = Command::LeaveOldDevice { node: self.node.me, config_version };
        match self.core.propose(command).await {
            Ok(()) => info!(config_version, "this node no longer uses the old quorum device"),
            Err(failure) if failure.code == ErrorCode::AlreadySo => {}
            // Without quorum, or while the members synchronise their states.
            Err(failure) => debug!(%failure, "cannot report that the old quorum device is not used"),
        }
    }

    /// Whether this node's Corosync has read the present settings.
    async fn has_settings(&self, state: &ClusterState) -> bool {
        let versions = self.corosync.config_versions().await.unwrap_or_default();
        let wanted = state.corosync.config_version;
        versions.into_iter().any(|(node, read)| node == self.node.me && read >= wanted)
    }

    /// Queries the program itself: an earlier daemon or an operator may have started it.
    async fn check_outdated(&mut self, state: &ClusterState) -> bool {
        let Some(device) = &state.corosync.qdevice else { return false };
        if self.current.as_ref() == Some(&state.corosync) {
            return false;
        }
        let certificate = state.corosync.certificate.as_ref();
        let outdated = !certificate::is_installed(&self.node.paths, certificate)
            || match Client::query().await {
                Some(client) => client.has_other_settings(device),
                None => return false,
            };
        self.current = (!outdated).then(|| state.corosync.clone());
        outdated
    }

    /// Which nodes are without the device's vote, and why this one is.
    async fn view(&mut self, state: &ClusterState, status: &ClusterStatus) -> DeviceSeen {
        let settled = matches!(status.phase, Phase::Operational | Phase::Inquorate) && state.nodes.len() > 1;
        let online: Vec<NodeId> =
            status.nodes.iter().filter(|node| node.online && settled).map(|node| node.id).collect();
        if online.is_empty() {
            self.voteless.clear();
            return DeviceSeen::default();
        }
        let Ok(voteless) = self.corosync.without_device_vote(online).await else {
            return DeviceSeen::default();
        };
        self.voteless.retain(|node, _| voteless.contains(node));
        for node in &voteless {
            self.voteless.entry(*node).or_insert_with(Instant::now);
        }
        let is_late = |node: &NodeId| self.voteless.get(node).is_some_and(|it| it.elapsed() >= REPORT_DELAY);
        // A side without quorum has no vote because the other one has it.
        let problem = match voteless.iter().any(is_late) {
            true if is_late(&self.node.me) => self.diagnose(state, status).await,
            is_elsewhere => (is_elsewhere && status.quorum.quorate).then_some(DeviceProblem::Elsewhere),
        };
        let is_reached = voteless.is_empty() || problem == Some(DeviceProblem::TimedOut);
        let too_far = self.round_trip(state, is_reached).await.filter(|it| !it.fits);
        DeviceSeen {
            problem,
            too_far,
            without: voteless.into_iter().map(|node| state.node_name(node)).collect(),
        }
    }

    /// Only a device that is reached is measured: waiting for another would delay the next step.
    async fn round_trip(&mut self, state: &ClusterState, is_reached: bool) -> Option<RoundTrip> {
        let device = state.corosync.qdevice.as_ref()?;
        self.measured.take_if(|(measured, ..)| measured != device);
        if is_reached && self.measured.as_ref().is_none_or(|(_, at, _)| at.elapsed() >= MEASURE_INTERVAL) {
            self.measured = Some((device.clone(), Instant::now(), measure(device).await));
        }
        let (_, _, time) = self.measured.as_ref()?;
        time.map(|time| latency::to_device(state.timing(), time))
    }

    /// Why this node does not get the vote; `None` if the device has decided so.
    async fn diagnose(&self, state: &ClusterState, status: &ClusterStatus) -> Option<DeviceProblem> {
        let device = state.corosync.qdevice.as_ref()?;
        if self.blocked.is_some() {
            return self.blocked.clone();
        }
        if !state.corosync.old_device.is_empty() {
            return Some(DeviceProblem::Changing);
        }
        let Some(client) = Client::query().await else { return Some(DeviceProblem::StartFailed) };
        if client.is_connected() {
            return status.quorum.quorate.then_some(DeviceProblem::NoVote);
        }
        let reached = timeout(ANSWER_TIMEOUT, connect(&device.host, device.port)).await;
        Some(match (reached, device.tls) {
            (Ok(Ok(_)), _) if client::has_timed_out().await => DeviceProblem::TimedOut,
            (Ok(Ok(_)), Tls::Off) => DeviceProblem::Refused,
            (Ok(Ok(_)), Tls::On | Tls::Required) => DeviceProblem::Certificate,
            _ => DeviceProblem::Unreachable,
        })
    }
}

/// Changes the profile if its timeout is too short for a device that is about to be added. Later it cannot change.
pub async fn choose_profile(core: &CoreHandle, device: &Qdevice) {
    let Some(round_trip_ms) = measure(device).await else { return };
    let state = core.state();
    let Some(profile) = latency::profile_for(&state, latency::to_device(state.timing(), round_trip_ms))
    else {
        return;
    };
    match core.propose(Command::SetProfile { profile: profile.clone() }).await {
        Ok(()) => info!(profile, round_trip_ms, "profile changed for a distant quorum device"),
        Err(failure) => warn!(%failure, "profile not changed for a distant quorum device"),
    }
}

/// The first connection finds the address, so that no lookup is timed.
async fn measure(device: &Qdevice) -> Option<u32> {
    let first = timeout(ANSWER_TIMEOUT, connect(&device.host, device.port)).await;
    let address = first.ok()?.ok()?.peer_addr().ok()?;
    echo::shortest(|| TcpStream::connect(address)).await
}

async fn connect(host: &str, port: u16) -> std::io::Result<TcpStream> {
    TcpStream::connect(resolver::lookup(host, port).await?.as_slice()).await
}

#[cfg(test)]
mod tests {
    use sfha_core::config::fencing_settings::Trust;
    use tokio::net::TcpListener;

    use super::*;
    use crate::actuators::fencing::https::{Https, certificate_end};

    const TEST_DEADLINE: Duration = Duration::from_secs(10);

    /// A lookup that needs such a thread would also keep it from the state while the name server is dead.
    #[test]
    fn no_lookup_needs_a_thread_for_blocking_work() {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .max_blocking_threads(1)
            .build()
            .unwrap();
        let (_release, occupied) = std::sync::mpsc::channel::<()>();
        runtime.spawn_blocking(move || occupied.recv());
        runtime.block_on(async {
            let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
            let port = listener.local_addr().unwrap().port();
            tokio::spawn(async move { while listener.accept().await.is_ok() {} });
            let url = format!("https://localhost:{port}/");
            let https = Https::new("webhook", &Trust::Any).unwrap();
            // The server closes each connection, so a request ends as soon as the name is resolved.
            let fencing = timeout(TEST_DEADLINE, https.client.get(&url).send());
            let certificate = timeout(TEST_DEADLINE, certificate_end(&url, 2 * TEST_DEADLINE));
            let device = timeout(TEST_DEADLINE, connect("localhost", port));
            let (fencing, certificate, device, endpoint) =
                tokio::join!(fencing, certificate, device, crate::mesh::lookup("localhost:7"));
            let resolved = [
                ("fencing", fencing.is_ok_and(|sent| !sent.is_err_and(|error| error.is_timeout()))),
                ("certificate", certificate.is_ok()),
                ("quorum device", device.is_ok_and(|stream| stream.is_ok())),
                ("endpoint", endpoint.is_some()),
            ];
            assert!(resolved.iter().all(|(_, resolved)| *resolved), "{resolved:?}");
        });
    }
}
