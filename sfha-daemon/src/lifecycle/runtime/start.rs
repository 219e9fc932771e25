//! Starts a node that has a cluster: one function for each subsystem, in the order in which they need each other.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};

use sfha_core::{Cluster, Event, Settings};
use sfha_proto::fencing::FencingAlert;
use sfha_proto::message::Step;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::{info, warn};

use super::Runtime;
use super::catch_up::{catch_up, newer_outside_group};
use crate::actuators::carriers::Carriers;
use crate::actuators::compose;
use crate::actuators::disk::Disk;
use crate::actuators::keeper::SharedKeeper;
use crate::actuators::notices::{Notices, SURVEY_QUEUE};
use crate::actuators::ocf;
use crate::actuators::probes::Probes;
use crate::actuators::services::{Kept, Leases, Services};
use crate::actuators::vips::Vips;
use crate::background::config_sync::ConfigSync;
use crate::background::links::watch_links;
use crate::background::{
    boot, condition, corosync as corosync_tasks, endpoint, expiry, fencing_test, holder, latency, members,
    qdevice, shutdown, sysctl,
};
use crate::clock::unix_now;
use crate::engine::event_loop::{Actuators, CoreHandle, DeviceSeen, EventLoop, Parts};
use crate::engine::history::{Follower, History};
use crate::engine::recorder::Recorder;
use crate::error::{describe, internal};
use crate::io::corosync::{Corosync, CorosyncEvent, Links};
use crate::io::netlink::{NetEvent, Netlink};
use crate::io::systemd::watch::watch_units;
use crate::io::systemd::{COROSYNC, Systemd};
use crate::io::wireguard::Device;
use crate::mesh::endpoints::Endpoints;
use crate::mesh::{self, Followed, LocalConfig, MeshHandle, MeshTask};
use crate::peers::alerts::Alerts;
use crate::peers::api::Api;
use crate::peers::rotation::Rotator;
use crate::peers::{missed, secrets, server, volumes};
use crate::progress::Progress;
use crate::storage::paths::MESH_API_PORT;
use crate::storage::store::{self, Node};
use crate::storage::{config_file, ring_number};

/// CPG group of the daemons.
const GROUP: &str = "sfha";

impl Runtime {
    /// Starts all subsystems. Returns once the event loop runs; membership and quorum follow as events.
    ///
    /// # Errors
    /// Why a subsystem did not start.
    pub async fn start(
        mut node: Node,
        systemd: Systemd,
        progress: Option<&Progress>,
    ) -> Result<Self, Failure> {
        let (netlink, net_events) = Netlink::open().await.map_err(|error| internal("netlink", &error))?;
        let device = match &node.mesh {
            Some((file, key)) => Some(mesh::bring_up(file, key, &netlink, &systemd).await?),
            None => None,
        };
        let endpoints = Endpoints::load(&node.paths);
        let books = compose::Books::open(node.me, node.paths.project_data()).await;
        start_corosync(&mut node, device.as_ref(), &endpoints, &systemd, progress).await?;
        let (corosync, corosync_events) = join_group(&node)?;

        let engine = Engine::new(&node, &systemd, &netlink, net_events, &corosync, corosync_events);
        let Engine {
            event_loop,
            core,
            history,
            follower,
            kept,
            leases,
            notices,
            alerts,
            device_seen,
            mut tasks,
        } = engine;
        let node = Arc::new(node);
        let api = Api {
            node: Arc::clone(&node),
            core: core.clone(),
            mesh: None,
            corosync,
            rotator: None,
            history,
            incidents: watch::Sender::default(),
        };
        let api = match device {
            Some(device) => start_mesh(api, device, netlink, &systemd, endpoints, notices, &mut tasks),
            None => {
                tasks.spawn(notices.listen(core.watch_state()));
                api
            }
        };
        tasks.spawn(server::serve(SocketAddr::new(own_address(&api.node), MESH_API_PORT), api.clone()));
        tasks.spawn(volumes::relay(api.clone()));
        tasks.spawn(missed::follow(api.clone()));
        tasks.spawn(Alerts::of(&api).follow());
        tasks.spawn(secrets::follow(api.clone(), systemd.clone()));
        let config = ConfigSync::new(&node, core.clone());
        tasks.spawn(Arc::clone(&config).follow());
        let links = start_background(&api, &systemd, alerts, device_seen, &mut tasks);
        tasks.spawn(boot::disable_new_units(systemd.clone(), core.clone(), progress.is_some()));
        let mesh = api.mesh.as_ref().map(MeshHandle::watch);
        let (found, projects) = watch::channel(compose::Findings::default());
        let (learnt, wanted) = watch::channel(compose::Versions::new());
        tasks.spawn(crate::peers::projects::follow(api.clone(), learnt));
        tasks.spawn(crate::peers::images::follow(api.clone(), wanted.clone()));
        let (proven, proofs) = watch::channel(Default::default());
        tasks.spawn(crate::background::proofs::keep(
            core.clone(),
            node.paths.clone(),
            wanted.clone(),
            proven,
        ));
        tasks.spawn(compose::follow_maintenance(core.watch_status()));
        tasks.spawn(books.clone().keep(core.watch_state()));
        tasks.spawn(crate::peers::books::follow(api.clone(), books.clone()));
        tasks.spawn(crate::background::homing::follow(core.clone()));
        tasks.spawn(compose::watch_projects(core.watch_state(), wanted, books, found));
        let (measured, round_trips) = watch::channel(BTreeMap::new());
        tasks.spawn(latency::follow(core.clone(), measured));
        let (listed, uncovered) = watch::channel(BTreeMap::new());
        tasks.spawn(crate::background::uncovered::follow(core.clone(), systemd.clone(), listed));
        let (seen, docker) = watch::channel(Default::default());
        tasks.spawn(crate::actuators::dockerd::watch(core.watch_state(), core.watch_status(), seen));
        let sources =
            condition::Sources { projects, docker, proofs, uncovered, round_trips, mesh: mesh.clone() };
        tasks.spawn(condition::report(core.clone(), leases, node.paths.lib().to_owned(), sources));
        // Not one of the tasks that a shutdown aborts: it ends after the event loop's last event.
        tokio::spawn(follower.run(mesh, links.clone()));
        info!(cluster = node.state.cluster, node = node.config.node.name, id = node.me, "running");
        Ok(Self {
            node,
            core,
            alerts: Alerts::of(&api),
            mesh: api.mesh,
            config,
            rotator: api.rotator,
            history: api.history,
            links,
            started: Instant::now(),
            kept,
            systemd,
            event_loop: tokio::spawn(event_loop.run()),
            tasks: Mutex::new(tasks),
        })
    }
}

/// Writes the newest state with its `corosync.conf` and starts Corosync, unless it runs.
async fn start_corosync(
    node: &mut Node,
    device: Option<&Device>,
    endpoints: &Endpoints,
    systemd: &Systemd,
    progress: Option<&Progress>,
) -> Result<(), Failure> {
    let running = systemd.active_state(COROSYNC).await.is_ok_and(|state| state == "active");
    if !running {
        if let Some(device) = device {
            mesh::keys::first_peers(device, endpoints, &node.state, node.me).await?;
        }
        catch_up(node).await;
    }
    if let Some(progress) = progress {
        progress.step(Step::Corosync);
    }
    match store::persist(&node.paths, &node.state, node.me) {
        // A bad disk costs no vote. The core writes again, and reports it.
        Err(failure) if failure.code == ErrorCode::FileWrite => warn!(%failure, "state not written"),
        outcome => outcome?,
    }
    ring_number::prepare(&node.paths, node.me, unix_now())?;
    if running {
        return Ok(());
    }
    // Corosync needs the mesh: only sfhad starts it from now on.
    if let Err(error) = boot::disable_on_disk(systemd, COROSYNC).await {
        warn!(error = describe(&error), "cannot disable the start of corosync at boot");
    }
    systemd.start(COROSYNC).await.map_err(|error| corosync_failed(&error))
}

fn corosync_failed(error: &dyn std::error::Error) -> Failure {
    Failure::new(ErrorCode::CorosyncFailed).with("cause", describe(error))
}

fn join_group(node: &Node) -> Result<(Arc<Corosync>, mpsc::UnboundedReceiver<CorosyncEvent>), Failure> {
    let (corosync, events) = Corosync::start(GROUP).map_err(|error| corosync_failed(&error))?;
    corosync.set_answer_deadline(node.state.timing().answer_deadline());
    Ok((Arc::new(corosync), events))
}

/// The event loop before it runs, and what the other subsystems need of it.
struct Engine {
    event_loop: EventLoop,
    core: CoreHandle,
    history: History,
    follower: Follower,
    kept: Kept,
    leases: Leases,
    notices: Arc<Notices>,
    alerts: watch::Sender<Vec<FencingAlert>>,
    device_seen: watch::Sender<DeviceSeen>,
    tasks: JoinSet<()>,
}

impl Engine {
    /// Starts the actuators and makes the event loop.
    fn new(
        node: &Node,
        systemd: &Systemd,
        netlink: &Netlink,
        net_events: mpsc::Receiver<NetEvent>,
        corosync: &Arc<Corosync>,
        corosync_events: mpsc::UnboundedReceiver<CorosyncEvent>,
    ) -> Self {
        let (events_tx, events) = mpsc::unbounded_channel();
        let settings = settings(node);
        let kept = Kept::load(&node.paths.services());
        let (units, watched_units) = watch::channel(BTreeMap::new());
        let (standby_units, watched_standby_units) = watch::channel(BTreeMap::new());
        let (ordered, ordered_rx) = watch::channel(BTreeSet::new());
        let (alerts, alerts_rx) = watch::channel(Vec::new());
        let (device_seen, device) = watch::channel(DeviceSeen::default());
        let (history, observer, follower) = History::start(&node.paths, &node.config.node.name);
        let keeper = SharedKeeper::new(node.me, node.secret.clone());
        let (surveys_tx, surveys) = mpsc::channel(SURVEY_QUEUE);
        let notices_at = |address| {
            Notices::new(
                address,
                node.secret.clone(),
                Arc::clone(&keeper),
                events_tx.clone(),
                surveys_tx.clone(),
            )
        };
        let notices = notices_at(own_address(node));
        // Corosync may have a link on the LAN beside the mesh. A node may be reachable there alone.
        let lan = node.mesh.as_ref().and(node.state.nodes.get(&node.me)).and_then(|me| me.lan_address);
        let lan = lan.map(notices_at);
        let leases = Leases::open(&node.paths.leases(), events_tx.clone());
        let mut tasks = JoinSet::new();
        let actuators = Actuators {
            disk: Disk::start(node.paths.clone(), node.me, events_tx.clone()),
            vips: Vips::start(netlink.clone(), net_events, events_tx.clone()),
            carriers: Carriers::new(node.paths.clone(), events_tx.clone()),
            services: Services::new(
                systemd.clone(),
                kept.clone(),
                leases.clone(),
                ordered_rx,
                events_tx.clone(),
                node.secret.clone(),
            ),
            probes: Probes::start(node.me, systemd.clone(), events_tx.clone()),
            notices: Arc::clone(&notices),
            lan_notices: lan.clone(),
            keeper,
        };
        let parts = Parts {
            recorder: start_recorder(node, &settings),
            core: Cluster::new(settings, node.state.clone()),
            corosync: Arc::clone(corosync),
            corosync_events,
            surveys,
            actuators,
            events,
            events_tx: events_tx.clone(),
            alerts: alerts_rx,
            device,
            units,
            standby_units,
            history: observer,
        };
        let (ready, provided_units) = watch::channel(BTreeMap::new());
        tasks.spawn(ocf::provide_all(systemd.clone(), kept.ocf_folder(), watched_units, ready));
        // Sending fails once the event loop has ended.
        let (watcher, to) = (systemd.clone(), events_tx.clone());
        tasks.spawn(async move {
            let report = |name, state| drop(to.send(Event::UnitChanged { name, state }));
            watch_units(watcher, provided_units, report).await;
        });
        let watcher = systemd.clone();
        tasks.spawn(async move {
            let report = |name, state| drop(events_tx.send(Event::StandbyUnitChanged { name, state }));
            watch_units(watcher, watched_standby_units, report).await;
        });
        let (event_loop, core) = EventLoop::new(parts);
        if let Some(lan) = lan {
            tasks.spawn(lan.listen(core.watch_state()));
        }
        tasks.spawn(shutdown::order_units(systemd.clone(), core.clone(), ordered));
        Self { event_loop, core, history, follower, kept, leases, notices, alerts, device_seen, tasks }
    }
}

fn settings(node: &Node) -> Settings {
    Settings { me: node.me, program: env!("CARGO_PKG_VERSION").to_owned() }
}

/// The address on which the other daemons reach this one.
fn own_address(node: &Node) -> IpAddr {
    let on_lan = || node.state.nodes.get(&node.me).map(|me| me.address);
    let in_mesh = node.mesh.as_ref().map(|(file, _)| file.address.addr());
    in_mesh.or_else(on_lan).unwrap_or(IpAddr::from([0; 4]))
}

/// Records the core's events and actions if `logging.record` is set in `config.yml`.
fn start_recorder(node: &Node, settings: &Settings) -> Option<Recorder> {
    if !config_file::logging(&node.paths).record {
        return None;
    }
    let started = Recorder::start(&node.paths.recordings(), settings, &node.state);
    started.inspect_err(|error| warn!(%error, "cannot start the recording")).ok()
}

/// Starts the mesh and the change of keys.
fn start_mesh(
    mut api: Api,
    device: Device,
    netlink: Netlink,
    systemd: &Systemd,
    endpoints: Endpoints,
    notices: Arc<Notices>,
    tasks: &mut JoinSet<()>,
) -> Api {
    let Some((file, key)) = api.node.mesh.clone() else { return api };
    let (node, core) = (Arc::clone(&api.node), api.core.clone());
    let own = LocalConfig { me: node.me, paths: node.paths.clone(), file, key };
    let (state, holders) = (core.watch_state(), core.watch_holders());
    let follow = Followed { state, holders, endpoints, notices, status: core.watch_status() };
    let mesh = MeshTask::start(own, device, netlink.clone(), systemd.clone(), follow);
    tasks.spawn(endpoint::follow(node.me, core.clone(), mesh.clone(), netlink));
    api.rotator = Some(Rotator::new(node, core, mesh.clone()));
    api.mesh = Some(mesh);
    api
}

/// Starts the background tasks that follow the state. Returns the state of Corosync's links.
fn start_background(
    api: &Api,
    systemd: &Systemd,
    alerts: watch::Sender<Vec<FencingAlert>>,
    device_seen: watch::Sender<DeviceSeen>,
    tasks: &mut JoinSet<()>,
) -> watch::Receiver<Links> {
    let (core, corosync, me) = (|| api.core.clone(), || Arc::clone(&api.corosync), api.node.me);
    let (seen, links) = watch::channel(Links::default());
    tasks.spawn(watch_links(corosync(), core(), me, seen));
    let peers = api.clone();
    tasks.spawn(corosync_tasks::keep_running(systemd.clone(), core(), move || {
        newer_outside_group(peers.clone())
    }));
    tasks.spawn(corosync_tasks::hand_over_before_stops(systemd.clone(), core()));
    tasks.spawn(sysctl::keep(api.node.paths.clone(), core()));
    tasks.spawn(holder::mark(api.node.paths.holder(), api.core.watch_is_holder()));
    tasks.spawn(corosync_tasks::keep_versions(corosync(), core()));
    tasks.spawn(qdevice::keep(Arc::clone(&api.node), systemd.clone(), core(), corosync(), device_seen));
    tasks.spawn(expiry::expire_invites_and_maintenance(core()));
    tasks.spawn(members::watch_absence(core()));
    tasks.spawn(fencing_test::keep_testing(core(), me, api.node.config.node.name.clone(), alerts));
    links
}
