//! Nodes on one machine: each has its own network and mount namespace with a real Corosync, connected by a bridge.
//!
//! Names and files exist only inside the namespaces, and the kernel kills every process when the thread of its namespace ends
//! (`PR_SET_PDEATHSIG`). So there is nothing to clean up, and tests do not affect each other.

use std::collections::VecDeque;
use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::Ipv4Addr;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use serde_json::Value;
use sfha_core::timing::Profile;
use sfha_daemon::storage::corosync_conf::{ConfNode, CorosyncConf, render};
use sfha_netns::{Namespace, Switch};

use super::agent;

/// Default time limit for all waiting.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// The folders that each node has for itself.
const PRIVATE_FOLDERS: &[&str] =
    &["/etc/corosync", "/var/lib/corosync", "/var/log/corosync", "/run", "/dev/shm"];

/// A process, killed when dropped.
struct Running(Child);

impl Running {
    fn start(space: &Namespace, mut command: Command) -> Self {
        Self(space.run(move || command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"))))
    }

    fn pid(&self) -> i32 {
        i32::try_from(self.0.id()).unwrap()
    }

    fn signal(&self, signal: nix::sys::signal::Signal) {
        nix::sys::signal::kill(nix::unistd::Pid::from_raw(self.pid()), signal).unwrap();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A command whose process is killed when the thread that starts it ends.
fn command(program: &str) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "--", program]);
    command
}

fn agent_command() -> Command {
    let mut command = command(std::env::current_exe().unwrap().to_str().unwrap());
    command.args(["--ignored", "--exact", "agent_process", "--nocapture"]);
    command.env(agent::GROUP, "sfha-test");
    command
}

/// A number of nodes, and the switch that connects them.
pub struct Lab {
    nodes: Vec<Node>,
    switch: Switch,
    profile: Profile,
}

/// A node. The ids are 1, 2, 3, …
pub struct Node {
    pub id: u32,
    /// Fields are dropped, and the processes killed, in this order.
    agent: Option<Agent>,
    corosync: Option<Running>,
    space: Namespace,
}

impl Lab {
    /// Creates nodes with a network but without processes.
    pub fn new(count: u32, profile: Profile) -> Self {
        let switch = Switch::new();
        let mut key = [0; 256];
        fs::File::open("/dev/urandom").and_then(|mut file| file.read_exact(&mut key)).unwrap();
        let node = |id| {
            let space = Namespace::with_empty_folders(PRIVATE_FOLDERS);
            switch.connect(id, &space, &format!("{}/24", address(id)));
            fs::write(space.path("/etc/corosync/authkey"), key).unwrap();
            fs::create_dir_all(space.path("/run/sfha/corosync")).unwrap();
            Node { id, agent: None, corosync: None, space }
        };
        let nodes = (1..=count).map(node).collect();
        Self { nodes, switch, profile }
    }

    /// Creates a quorate cluster of nodes 1 to `count` with connected agents.
    pub fn cluster(count: u32, profile: Profile) -> Self {
        Self::cluster_with_spares(count, 0, profile)
    }

    /// As [`Self::cluster`], with further nodes that are not part of the cluster.
    pub fn cluster_with_spares(count: u32, spares: u32, profile: Profile) -> Self {
        let mut lab = Self::new(count + spares, profile);
        let ids: Vec<_> = (1..=count).collect();
        for id in &ids {
            lab.configure(*id, 1, &ids);
            lab.node(*id).start_corosync();
        }
        for id in &ids {
            lab.node(*id).start_agent();
        }
        for id in &ids {
            lab.node(*id).wait_until("a quorate ring and a group of all", |known| {
                known.quorate == Some(true) && known.ring == ids && known.group == ids
            });
        }
        lab
    }

    pub fn node(&mut self, id: u32) -> &mut Node {
        self.nodes.iter_mut().find(|node| node.id == id).unwrap()
    }

    /// Writes the node's `corosync.conf` for these nodes.
    pub fn configure(&mut self, id: u32, version: u64, nodes: &[u32]) {
        let text = render(&self.conf(version, nodes)).unwrap();
        self.node(id).write_conf(&text);
    }

    /// The `corosync.conf` that sfha would write.
    pub fn conf(&self, version: u64, nodes: &[u32]) -> CorosyncConf {
        let node =
            |id: &u32| ConfNode { id: *id, name: format!("n{id}"), ring0: address(*id).into(), ring1: None };
        CorosyncConf {
            device: None,
            cluster_name: "test".to_owned(),
            config_version: version,
            nodes: nodes.iter().map(node).collect(),
            profile: self.profile,
            mtu: Some(1500),
        }
    }

    /// Plugs or unplugs the node's cable.
    pub fn cable(&self, id: u32, plugged: bool) {
        self.switch.set_cable(id, plugged);
    }

    /// Limits the traffic to the node, or lifts the limit.
    pub fn set_rate(&self, id: u32, kbit: Option<u32>) {
        self.switch.set_rate(id, kbit);
    }

    /// Unplugs the cable first, so that nothing sent by the dying processes arrives.
    pub fn cut_power(&mut self, id: u32) -> Instant {
        self.cable(id, false);
        let at = Instant::now();
        let node = self.node(id);
        node.agent = None;
        node.corosync = None;
        at
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for node in &mut self.nodes {
                let log = fs::read_to_string(node.space.path("/var/log/corosync/out")).unwrap_or_default();
                let log: Vec<_> = log.lines().filter(|line| !line.contains("[QB")).collect();
                eprintln!(
                    "--- corosync of node {}\n{}",
                    node.id,
                    log[log.len().saturating_sub(25)..].join("\n")
                );
                if let Some(agent) = &node.agent {
                    eprintln!("--- last events of node {}\n{}", node.id, agent.last_seen());
                }
            }
        }
    }
}

impl Node {
    pub fn write_conf(&self, text: &str) {
        let text = text.replace("to_stderr: no", "to_stderr: yes");
        fs::write(self.space.path("/etc/corosync/corosync.conf"), text).unwrap();
    }

    pub fn start_corosync(&mut self) {
        let log = fs::File::options()
            .append(true)
            .create(true)
            .open(self.space.path("/var/log/corosync/out"))
            .unwrap();
        let mut command = command("corosync");
        command.arg("-f").stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
        self.corosync = Some(Running::start(&self.space, command));
    }

    /// Corosync's log.
    pub fn corosync_log(&self) -> String {
        fs::read_to_string(self.space.path("/var/log/corosync/out")).unwrap()
    }

    pub fn kill_corosync(&mut self) {
        self.corosync = None;
    }

    pub fn signal_corosync(&self, signal: nix::sys::signal::Signal) {
        self.corosync.as_ref().unwrap().signal(signal);
    }

    /// Stops Corosync as systemd would, and waits until it has exited.
    pub fn stop_corosync(&mut self) {
        self.signal_corosync(nix::sys::signal::Signal::SIGTERM);
        self.wait_for_corosync_to_exit();
    }

    pub fn wait_for_corosync_to_exit(&mut self) {
        let deadline = Instant::now() + TIMEOUT;
        let corosync = self.corosync.as_mut().unwrap();
        while corosync.0.try_wait().unwrap().is_none() {
            assert!(Instant::now() < deadline, "corosync of node {} does not exit", self.id);
            std::thread::yield_now();
        }
        self.corosync = None;
    }

    pub fn start_agent(&mut self) {
        self.agent = Some(Agent::start(&self.space, agent_command()));
    }

    /// Runs a helper process that sends one message. Returns its process id.
    pub fn send_once(&self, message: &str) -> u32 {
        let mut command = agent_command();
        command.env(agent::ONCE, message).stdout(Stdio::null());
        let mut helper = Running::start(&self.space, command);
        assert!(helper.0.wait().unwrap().success());
        helper.0.id()
    }

    pub fn kill_agent(&mut self) {
        self.agent = None;
    }

    pub fn agent_pid(&self) -> u32 {
        self.agent.as_ref().unwrap().process.0.id()
    }

    /// CPU time used by the agent.
    pub fn agent_cpu_ticks(&self) -> u64 {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.agent_pid())).unwrap();
        let fields: Vec<_> = stat.rsplit(") ").next().unwrap().split_whitespace().collect();
        fields[11].parse::<u64>().unwrap() + fields[12].parse::<u64>().unwrap()
    }

    fn agent(&mut self) -> &mut Agent {
        self.agent.as_mut().expect("an agent")
    }

    pub fn send(&mut self, command: &str) {
        writeln!(self.agent().commands, "{command}").unwrap();
    }

    /// Sends a command and returns its result.
    pub fn ask(&mut self, command: &str) -> Result<Value, String> {
        self.send(command);
        let to = command.split_whitespace().next().unwrap().to_owned();
        let (_, answer) = self.wait("an answer", |e| e["event"] == "answer" && e["to"] == to);
        let value = answer["value"].clone();
        if answer["ok"] == true { Ok(value) } else { Err(value.to_string()) }
    }

    /// The next matching event and the time of its arrival. Other events are skipped.
    pub fn wait(&mut self, what: &str, fits: impl Fn(&Value) -> bool) -> (Instant, Value) {
        let id = self.id;
        let deadline = Instant::now() + TIMEOUT;
        loop {
            match self.agent().next(deadline) {
                Some((at, event)) if fits(&event) => return (at, event),
                Some(_) => {}
                None => panic!("node {id}: timeout while waiting for {what}"),
            }
        }
    }

    /// Reads events until the state matches. Returns the time of the last event read.
    pub fn wait_until(&mut self, what: &str, fits: impl Fn(&Known) -> bool) -> Instant {
        let id = self.id;
        let deadline = Instant::now() + TIMEOUT;
        let mut at = Instant::now();
        while !fits(&self.agent().known) {
            match self.agent().next(deadline) {
                Some((came, _)) => at = came,
                None => panic!("node {id}: timeout while waiting for {what}: {:?}", self.agent().known),
            }
        }
        at
    }

    /// All events that arrive within this time.
    pub fn events_for(&mut self, time: Duration) -> Vec<Value> {
        let deadline = Instant::now() + time;
        std::iter::from_fn(|| self.agent().next(deadline)).map(|(_, event)| event).collect()
    }

    /// The state according to the events read so far.
    pub fn known(&mut self) -> &Known {
        &self.agent().known
    }

    /// All events up to and including the first matching one.
    pub fn collect(&mut self, what: &str, fits: impl Fn(&Value) -> bool) -> Vec<Value> {
        let seen = std::cell::RefCell::new(Vec::new());
        self.wait(what, |event| {
            seen.borrow_mut().push(event.clone());
            fits(event)
        });
        seen.into_inner()
    }
}

/// The state according to an agent's events.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Known {
    pub connected: bool,
    pub quorate: Option<bool>,
    /// Nodes in the ring.
    pub ring: Vec<u32>,
    /// Nodes in the group.
    pub group: Vec<u32>,
    /// Expected, total, needed.
    pub votes: Option<(u64, u64, u64)>,
    pub two_node: bool,
    pub wait_for_all: bool,
    /// How often quorum or the connection was lost.
    pub losses: u32,
}

impl Known {
    fn learn(&mut self, event: &Value) {
        match event["event"].as_str().unwrap() {
            "connected" => self.connected = true,
            "disconnected" => {
                *self = Self { losses: self.losses + u32::from(self.connected), ..Self::default() };
            }
            "quorum" => {
                let quorate = event["quorate"].as_bool();
                self.losses += u32::from(self.quorate == Some(true) && quorate == Some(false));
                self.quorate = quorate;
                self.ring = serde_json::from_value(event["members"].clone()).unwrap();
            }
            "membership" => self.group = member_nodes(event).unwrap(),
            "votes" => {
                let number = |key: &str| event[key].as_u64().unwrap();
                self.votes = Some((number("expected"), number("total"), number("needed")));
                self.two_node = event["two_node"] == true;
                self.wait_for_all = event["wait_for_all"] == true;
            }
            _ => {}
        }
    }
}

/// An agent process and its events.
struct Agent {
    commands: ChildStdin,
    events: Receiver<(Instant, Value)>,
    last: VecDeque<Value>,
    known: Known,
    process: Running,
}

impl Agent {
    fn start(space: &Namespace, mut command: Command) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = Running::start(space, command);
        let (sender, events) = mpsc::channel();
        let output = BufReader::new(process.0.stdout.take().unwrap());
        std::thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                // The test harness of the agent's binary prints other lines as well.
                let Ok(value @ Value::Object(_)) = serde_json::from_str(&line) else { continue };
                if sender.send((Instant::now(), value)).is_err() {
                    return;
                }
            }
        });
        Self {
            commands: process.0.stdin.take().unwrap(),
            events,
            last: VecDeque::new(),
            known: Known::default(),
            process,
        }
    }

    fn next(&mut self, deadline: Instant) -> Option<(Instant, Value)> {
        match self.events.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            Ok((at, event)) => {
                if self.last.len() == 20 {
                    self.last.pop_front();
                }
                self.last.push_back(event.clone());
                self.known.learn(&event);
                Some((at, event))
            }
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => None,
        }
    }

    fn last_seen(&self) -> String {
        self.last.iter().map(Value::to_string).collect::<Vec<_>>().join("\n")
    }
}

pub fn address(id: u32) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, u8::try_from(id).unwrap())
}

/// The nodes in a membership event.
pub fn member_nodes(event: &Value) -> Option<Vec<u32>> {
    let members = event["members"].as_array().filter(|_| event["event"] == "membership")?;
    members.iter().map(|member| member["node"].as_u64().and_then(|node| u32::try_from(node).ok())).collect()
}
