//! A whole cluster on this machine: a switch, nodes that are complete Debian systems, and a client.
//!
//! ```text
//!   netns sfha.NAME.switch                     netns sfha.NAME.node1 … : systemd-nspawn, booted
//!   ┌───────────────────────────┐   ┌───────────────────────────────────────────────────┐
//!   │ br0 ── p1 ────────────────┼───┼─ eth0 10.77.0.1   systemd, D-Bus, disk = overlay of / │
//!   │     ├─ p2 ── node2 …      │   └───────────────────────────────────────────────────┘
//!   │     └─ client ────────────┼─── netns sfha.NAME.client: eth0 10.77.0.250
//!   └───────────────────────────┘
//! ```
//!
//! The networks of two labs are unconnected, so all labs have the same addresses and several run at once. Dropping a
//! [`Lab`] removes it. If its process is killed instead, the next lab removes it ([`reap`]). It needs root, and what
//! [`require`] lists.
//!
//! Everything is blocking and may be called from any thread; faults take effect before the call returns.

pub mod address;
mod asker;
mod bare;
mod cgroup;
mod client;
mod exec;
mod image;
mod line;
mod machine;
mod nat;
mod netlink;
mod netns;
mod node;
pub mod place;
mod probe_report;
mod prober;
mod process;
mod realtime;
pub mod reap;
pub mod require;
mod second;
mod switch;
mod volatile;
mod wait;
mod watch_report;
mod watcher;

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use nix::mount::{MsFlags, mount};

pub use address::Address;
pub use bare::{Debian, bare_debian, debian_13_with_services, debian_14_with_docker, machine_system};
pub use cgroup::limit_cpu_of;
pub use client::Client;
pub use exec::Task;
pub use line::{Lane, Line};
pub(crate) use machine::quoted;
pub use nat::Nat;
pub use node::Node;
pub use probe_report::{AnswerRun, ProbeReport, Silence};
pub use prober::Prober;
pub(crate) use process::run;
pub use process::{Output, ProcessId};
pub use switch::Endpoint;
pub use volatile::PLAIN_FOLDER;
pub use wait::{stretched, wait_for, wait_until};
pub use watch_report::{Holding, WatchReport};
pub use watcher::AddressWatcher;

use image::Image;
use line::{Outlet, Wire};
use nat::Router;
use place::Place;
use reap::GlobalLock;
use switch::Switch;
use volatile::VolatileDisk;

/// Nodes and client have host numbers below 100; higher ones are for VIPs.
const MAX_NODES: usize = 32;

/// The options of a lab.
#[derive(Debug, Clone)]
pub struct LabOptions {
    name: String,
    nodes: usize,
    packages: Vec<PathBuf>,
    routers: Vec<(BTreeSet<usize>, Nat)>,
    sites: Vec<(Vec<usize>, Line)>,
    boot: bool,
    base: PathBuf,
    machines: Vec<PathBuf>,
    disk: Option<(String, u64)>,
    has_volatile_disks: bool,
    real_disk: Option<PathBuf>,
    host_name: Option<String>,
}

impl LabOptions {
    /// Three nodes under exactly this name, which must be free.
    pub fn named(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            nodes: 3,
            packages: Vec::new(),
            routers: Vec::new(),
            sites: Vec::new(),
            boot: true,
            base: PathBuf::from("/"),
            machines: Vec::new(),
            disk: None,
            has_volatile_disks: false,
            real_disk: None,
            host_name: None,
        }
    }

    /// Three nodes under a name that begins with `label` and that no other lab has, for tests.
    pub fn unique(label: &str) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(1);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        Self::named(&format!("{label}-{}-{number}", std::process::id()))
    }

    /// Sets the number of nodes.
    pub fn nodes(mut self, nodes: usize) -> Self {
        self.nodes = nodes;
        self
    }

    /// Installs a Debian package in all nodes before they boot.
    pub fn package(mut self, file: impl Into<PathBuf>) -> Self {
        self.packages.push(file.into());
        self
    }

    /// Puts a router with address translation between a node (counted from 0) and the switch.
    pub fn behind_nat(mut self, node: usize, nat: Nat) -> Self {
        self.routers.push(([node].into(), nat));
        self
    }

    /// Puts these nodes on one LAN behind one router. The router uses the line of the first node's [site](Self::site).
    pub fn home(mut self, nodes: &[usize], nat: Nat) -> Self {
        self.routers.push((nodes.iter().copied().collect(), nat));
        self
    }

    /// Puts these nodes (counted from 0) behind one line to the switch; [`Lab::set_line`] changes it.
    pub fn site(mut self, nodes: &[usize], line: Line) -> Self {
        self.sites.push((nodes.to_vec(), line));
        self
    }

    /// Makes each node a site whose line does nothing yet. Set the number of nodes first.
    pub fn with_lines(self) -> Self {
        (0..self.nodes).fold(self, |options, node| options.site(&[node], Line::default()))
    }

    /// Nodes of another system than this machine's, by its root: [`bare_debian`].
    pub fn of_system(mut self, root: impl Into<PathBuf>) -> Self {
        self.base = root.into();
        self
    }

    /// Makes the nodes emulated machines, one for each [`machine_system`]. They take no package, router, line or disk
    /// from these options.
    pub fn of_machines(self, systems: Vec<PathBuf>) -> Self {
        Self { nodes: systems.len(), machines: systems, ..self }
    }

    /// Mounts a small disk of that many bytes at that path in every node, so that a test can fill it.
    pub fn disk(mut self, path: &str, bytes: u64) -> Self {
        self.disk = Some((path.to_owned(), bytes));
        self
    }

    /// Gives every node a disk of 8 GB that loses unsynced writes in a power cut, and that [`Node::fill_disk`] can fill.
    /// Only such nodes have loop devices.
    pub fn with_volatile_disks(mut self) -> Self {
        self.has_volatile_disks = true;
        self
    }

    /// Keeps `/srv`, the volumes and PostgreSQL's data in that folder of this machine, where a power cut loses nothing.
    pub fn with_data_in(mut self, folder: impl Into<PathBuf>) -> Self {
        self.real_disk = Some(folder.into());
        self
    }

    /// Gives every node this host name, as clones of one machine have it; the lab still calls them `node1`, `node2`, ….
    pub fn host_name(mut self, name: &str) -> Self {
        self.host_name = Some(name.to_owned());
        self
    }

    /// Leaves the nodes switched off; [`Node::boot`] starts them one by one.
    pub fn switched_off(mut self) -> Self {
        self.boot = false;
        self
    }
}

/// A running lab; dropping it removes everything it made, unless it was merely [attached](Lab::attach).
#[derive(Debug)]
pub struct Lab {
    place: Place,
    nodes: Vec<Node>,
    client: Client,
    wires: Vec<Wire>,
    owned: bool,
}

impl Lab {
    /// Builds the lab and boots its nodes, all at once. First removes the labs of killed processes.
    pub fn up(options: &LabOptions) -> Result<Self> {
        require::check()?;
        ensure!((1..=MAX_NODES).contains(&options.nodes), "a lab has 1 to {MAX_NODES} nodes");
        let place = Place::new(&options.name)?;
        claim(&place)?;
        // From here on dropping the value cleans up, even if a later step fails.
        let nodes = (0..options.nodes).map(|index| Node::new(&place, index)).collect();
        let mut lab = Self { client: Client::of(&place), place, nodes, wires: Vec::new(), owned: true };
        lab.build(options).with_context(|| format!("cannot build the lab {}", options.name))?;
        if options.boot {
            lab.boot_all()?;
        }
        Ok(lab)
    }

    /// A lab that another process holds, by name. Dropping the value leaves it running.
    pub fn attach(name: &str) -> Result<Self> {
        let place = Place::new(name)?;
        ensure!(reap::owner(&place).is_some(), "there is no lab {name}: sfha-lab list shows those there are");
        let exists = |index: &usize| place.dir().join(format!("node{}", index + 1)).is_dir();
        let nodes = Vec::from_iter((0..MAX_NODES).take_while(exists).map(|index| Node::new(&place, index)));
        if nodes.iter().any(|it| it.machine().is_some()) {
            wait::stretch_waits(machine::slowness());
        }
        Ok(Self { client: Client::of(&place), place, nodes, wires: Vec::new(), owned: false })
    }

    fn build(&mut self, options: &LabOptions) -> Result<()> {
        let lock = GlobalLock::take()?;
        self.switch().create(&lock)?;
        self.client.create(&lock)?;
        let mut placed = BTreeSet::new();
        for (nodes, line) in &options.sites {
            let is_free = |node: &usize| *node < self.nodes.len() && placed.insert(*node);
            ensure!(nodes.iter().all(is_free), "a node of a site does not exist, or is named twice");
            self.wires.push(line::create(&self.place, nodes, *line)?);
        }
        for (nodes, nat) in &options.routers {
            ensure!(nodes.iter().all(|it| *it < self.nodes.len()), "a node behind a router does not exist");
            let router = Router::new(&self.place, *nodes.first().context("a router needs a node")?);
            router.create(*nat, &lock)?;
            nodes.iter().try_for_each(|node| router.add_node(*node))?;
        }
        drop(lock);
        if !options.machines.is_empty() {
            return self.build_machines(&options.machines);
        }
        let image = Image::of(&self.place, &options.base);
        let names: Vec<_> = self.nodes.iter().map(|node| (node.outside_ip(), node.name())).collect();
        image.build(&self.place, &names, &options.packages)?;
        for node in &self.nodes {
            fs::create_dir_all(node.dir())?;
            if let Some(folder) = &options.real_disk {
                node.keep_data_in(&folder.join(node.name()))?;
            }
            if options.has_volatile_disks {
                ensure!(options.disk.is_none(), "a small disk cannot be mounted on a volatile one");
                VolatileDisk::create(&node.dir())?;
            }
            image.mount_node(&node.dir(), options.host_name.as_ref().unwrap_or(&node.name()))?;
            if options.has_volatile_disks {
                node.provide_loop_devices()?;
            }
            node.sync_disk()?;
            if let Some((path, bytes)) = &options.disk {
                image::mount_disk(&node.disk().join(path.trim_start_matches('/')), *bytes)?;
            }
        }
        Ok(())
    }

    /// Boots every node that is off.
    pub fn boot_all(&self) -> Result<()> {
        thread::scope(|scope| {
            let off = self.nodes.iter().filter(|node| !node.is_running());
            let boots: Vec<_> = off.map(|node| scope.spawn(|| node.boot())).collect();
            for boot in boots {
                boot.join().map_err(|_| anyhow!("a boot panicked"))??;
            }
            Ok(())
        })
    }

    /// Its name.
    pub fn name(&self) -> &str {
        self.place.name()
    }

    /// All nodes, in order.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// A node by position, from 0. Panics if there is none.
    pub fn node(&self, index: usize) -> &Node {
        &self.nodes[index]
    }

    /// A node by host name (`node1`), or by the number in it.
    pub fn find_node(&self, name: &str) -> Result<&Node> {
        let number = name.trim_prefix("node");
        let found = number.parse().ok().and_then(|number: usize| self.nodes.get(number.checked_sub(1)?));
        found.with_context(|| format!("{} has node1 to node{}, no {name:?}", self.name(), self.nodes.len()))
    }

    /// The client on the same switch.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Moves a node behind the router of another one, until its next boot.
    pub fn share_router(&self, node: usize, of: usize) -> Result<()> {
        Router::new(&self.place, of).add_neighbour(&self.node(node).netns())
    }

    fn switch(&self) -> Switch {
        Switch::of(&self.place)
    }

    /// Partitions the network: nodes of different groups no longer reach each other. The client and nodes in no group
    /// reach all nodes. Replaces all earlier partitions and blocks.
    pub fn partition(&self, groups: &[&[usize]]) -> Result<()> {
        let mut seen = BTreeSet::new();
        for index in groups.iter().copied().flatten() {
            ensure!(
                *index < self.nodes.len() && seen.insert(*index),
                "no node {index}, or twice: {groups:?}"
            );
        }
        let mut pairs = Vec::new();
        for (one, group) in groups.iter().enumerate() {
            let others = groups.iter().enumerate().filter(|(other, _)| *other != one);
            for other in others.flat_map(|(_, other)| other.iter()) {
                pairs.extend(group.iter().map(|node| (Endpoint::Node(*node), Endpoint::Node(*other))));
            }
        }
        self.heal()?;
        self.switch().block(&pairs)
    }

    /// Cuts a node off from all others and from the client, without taking its carrier.
    pub fn isolate(&self, node: usize) -> Result<()> {
        let others = (0..self.nodes.len()).filter(|other| *other != node).map(Endpoint::Node);
        for other in others.chain([Endpoint::Client]) {
            self.block(Endpoint::Node(node), other)?;
        }
        Ok(())
    }

    /// Also blocks the traffic between these two, in both directions.
    pub fn block(&self, one: Endpoint, other: Endpoint) -> Result<()> {
        self.switch().block(&[(one, other), (other, one)])
    }

    /// Also blocks the traffic from one to the other, in that direction only.
    pub fn block_one_way(&self, from: Endpoint, to: Endpoint) -> Result<()> {
        self.switch().block(&[(from, to)])
    }

    /// Loses that share of all frames between nodes, at random.
    pub fn lose(&self, percent: u8) -> Result<()> {
        let all = 0..self.nodes.len();
        let pairs = all.clone().flat_map(|from| all.clone().map(move |to| (from, to)));
        let pairs: Vec<_> = pairs
            .filter(|(from, to)| from != to)
            .map(|(from, to)| (Endpoint::Node(from), Endpoint::Node(to)))
            .collect();
        self.switch().lose(&pairs, percent)
    }

    /// Loses the IP packets of more than so many bytes from the first to the second node of each pair, and no others.
    pub fn lose_larger_than(&self, bytes: u16, pairs: &[(usize, usize)]) -> Result<()> {
        let pairs: Vec<_> =
            pairs.iter().map(|(from, to)| (Endpoint::Node(*from), Endpoint::Node(*to))).collect();
        self.switch().lose_if(&pairs, &format!("ip length > {bytes}"))
    }

    /// Duplicates that share of all frames between nodes, at random.
    pub fn duplicate(&self, percent: u8) -> Result<()> {
        self.switch().duplicate(self.nodes.len(), percent)
    }

    /// Changes the line of this node's site. Frames that are on their way still arrive.
    pub fn set_line(&self, node: usize, line: Line) -> Result<()> {
        let outlet = Outlet::of(&self.place, Endpoint::Node(node));
        outlet.with_context(|| format!("node{} is in no site, so it has no line", node + 1))?.set(line)
    }

    /// Ends all partitions, blocks, losses and duplications. Cables and lines stay as they are.
    pub fn heal(&self) -> Result<()> {
        self.switch().heal()
    }

    /// Watches on which nodes an address is, from now on.
    pub fn watch_address(&self, ip: std::net::IpAddr) -> Result<AddressWatcher> {
        AddressWatcher::start(self.nodes.clone(), &self.client.netns(), ip)
    }

    /// The state of every node and the end of its journal: printed automatically if a test panics.
    pub fn diagnostics(&self) -> String {
        let mut text = format!("lab {}", self.name());
        for node in &self.nodes {
            let state = if node.is_running() { "running" } else { "off" };
            let journal = node.journal(&["-n", "60", "-o", "short-precise"]);
            let journal = journal.unwrap_or_else(|error| format!("{error:#}\n"));
            text += &format!("\n--- {} ({state}), end of the journal:\n{journal}", node.name());
        }
        text
    }

    /// Removes the lab. Unlike dropping it, this reports errors.
    pub fn down(mut self) -> Result<()> {
        self.owned = false;
        reap::tear_down(&self.place)
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if !self.owned {
            return;
        }
        if thread::panicking() {
            eprintln!("{}", self.diagnostics());
        }
        if let Err(error) = reap::tear_down(&self.place) {
            eprintln!("the lab {} is not wholly removed: {error:#}", self.name());
        }
    }
}

/// Creates the lab's folder and records this process as its owner.
fn claim(place: &Place) -> Result<()> {
    let lock = GlobalLock::take()?;
    reap::reap_locked(&lock)?;
    if let Some(owner) = reap::owner(place) {
        anyhow::bail!("the lab {} is up already, held by process {}", place.name(), owner.pid);
    }
    let dir = place.dir();
    fs::create_dir(&dir).with_context(|| format!("cannot make {}", dir.display()))?;
    mount(Some("sfha-lab"), &dir, Some("tmpfs"), MsFlags::empty(), Some("mode=0755,size=50%"))
        .with_context(|| format!("cannot mount a tmpfs on {}", dir.display()))?;
    fs::write(place.owner_file(), ProcessId::current().to_string())?;
    Ok(())
}

/// Timeout for steps that are quick on an idle machine.
pub const MAX_WAIT: Duration = Duration::from_secs(30);
