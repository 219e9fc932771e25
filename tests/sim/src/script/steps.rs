//! What a script can make happen. A fault lasts until a later step ends it, or for the time that it is given.

use std::collections::BTreeSet;
use std::time::Duration;

use sfha_core::config::resources::Configured;
use sfha_core::probing::survey::{Datagram, Report, Row};
use sfha_core::{ClusterState, Command, Event, NodeId};

use super::{Delay, Run, Version};
use crate::world::micros;

/// The network and Corosync.
impl Run {
    /// These nodes reach only each other. Replaces an earlier split.
    pub fn isolate(&mut self, nodes: &[NodeId]) {
        self.world.split(nodes.iter().map(|node| (*node, 1)).collect());
    }

    /// The node no longer reaches these others.
    pub fn break_paths(&mut self, node: NodeId, others: &[NodeId]) {
        self.world.log(|| format!("-- node {node} does not reach {others:?}"));
        self.world.net.cut(others.iter().map(|other| (node.min(*other), node.max(*other))));
        self.world.replan();
    }

    /// Changes the line of a node.
    pub fn set_line(&mut self, node: NodeId, line: crate::Line) {
        self.world.set_line(node, line);
    }

    /// No node is evicted, until the next path breaks.
    pub fn lose_surveys(&mut self) {
        self.world.net.drops_surveys = true;
    }

    /// Rings with that node form, and deliver nothing.
    pub fn lose_large_packets(&mut self, node: NodeId) {
        self.world.net.narrow = Some(node);
    }

    /// The node gets no notices about rings without it: it shares only the VIPs' network with the others.
    pub fn lose_notices_to(&mut self, node: NodeId) {
        self.world.net.unnotified = Some(node);
    }

    /// All nodes reach each other and the device.
    pub fn heal(&mut self) {
        self.world.heal();
    }

    /// Only this node does not reach the quorum device.
    pub fn cut_from_device(&mut self, node: NodeId) {
        self.world.heal_device();
        self.world.cut_from_device(&[node].into());
    }

    /// These nodes form a ring now.
    pub fn form_ring(&mut self, nodes: &[NodeId]) {
        let world = &mut self.world;
        world.log(|| format!("ring {nodes:?}"));
        world.net.favour(nodes.to_vec());
        let reports = world.net.form_now(&nodes.iter().copied().collect(), world.now, &mut world.rng);
        world.pass(reports);
        world.replan();
    }

    /// The node learns of the ring that has just formed, but not that members left and returned.
    pub fn hide_membership_from(&mut self, node: NodeId) {
        if let Some(daemon) = self.world.daemon_mut(node) {
            daemon.inbox.retain(|_, event| !matches!(event, Event::Membership { .. }));
        }
    }

    /// The node stays in its ring. What the group sends from now on reaches its daemon after that time.
    pub fn deafen(&mut self, node: NodeId, time: Duration) {
        self.world.deafen(node, self.after(time));
    }

    /// The same for the reports of its quorum service.
    pub fn delay_quorum_reports(&mut self, node: NodeId, time: Duration) {
        let until = self.after(time);
        if let Some(daemon) = self.world.daemon_mut(node) {
            daemon.newest[1] = until;
        }
    }

    /// Its quorum service skips the reports that its daemon has not read, as it does while the device does not answer.
    pub fn skip_quorum_reports(&mut self, node: NodeId) {
        if let Some(daemon) = self.world.daemon_mut(node) {
            daemon.inbox.retain(|_, event| !matches!(event, Event::Quorum { .. } | Event::Votes { .. }));
        }
    }

    /// The messages that its daemon has not read were lost when the ring broke.
    pub fn lose_unread_messages(&mut self, node: NodeId) {
        if let Some(daemon) = self.world.daemon_mut(node) {
            daemon.inbox.retain(|_, event| !matches!(event, Event::Delivered { .. }));
        }
    }

    /// Its Corosync crashes.
    pub fn crash_corosync(&mut self, node: NodeId) {
        self.world.corosync_crash(node);
    }

    /// Its Corosync starts. Its daemon does not connect before the script allows [`Delay::Connection`].
    pub fn start_corosync_alone(&mut self, node: NodeId) {
        self.delay(Delay::Connection(node));
        self.world.corosync_start(node);
    }

    /// Its Corosync starts, and its daemon connects at once.
    pub fn start_corosync(&mut self, node: NodeId) {
        self.world.corosync_start(node);
        if let Some(pid) = self.world.daemon(node).map(|daemon| daemon.pid) {
            self.world.connect(node, pid);
        }
    }
}

/// Machines and their processes.
impl Run {
    /// The nodes lose power, and stay off even if they are fenced.
    pub fn power_off(&mut self, nodes: &[NodeId]) {
        for node in nodes {
            self.delay(Delay::Boot(*node));
            self.world.power_cut(*node);
        }
    }

    /// Keeps all nodes from reaching any fencing device for `time`.
    pub fn cut_fencing_devices(&mut self, time: Duration) {
        self.world.devices_cut_until = self.world.now + micros(time);
    }

    /// Whether a late fencing device has accepted an order to power the node off, and has yet to carry it out.
    #[must_use]
    pub fn is_ordered_off(&self, node: NodeId) -> bool {
        self.world.power_offs.contains_key(&node)
    }

    /// The node boots.
    pub fn power_on(&mut self, node: NodeId) {
        self.allow(Delay::Boot(node));
        self.world.boot(node);
    }

    /// Its daemon is killed, and stays down.
    pub fn kill_daemon(&mut self, node: NodeId) {
        self.delay(Delay::Daemon(node));
        self.world.kill(node);
    }

    /// Its daemon stops in order, and stays down. Waits for its end.
    #[track_caller]
    pub fn stop_daemon(&mut self, node: NodeId) {
        self.ask_to_stop(node);
        self.until(|run| run.world.daemon(node).is_none());
    }

    /// As [`stop_daemon`](Self::stop_daemon), without waiting.
    pub fn ask_to_stop(&mut self, node: NodeId) {
        self.delay(Delay::Daemon(node));
        self.world.shut_down(node);
    }

    /// Its daemon starts.
    pub fn start_daemon(&mut self, node: NodeId) {
        self.allow(Delay::Daemon(node));
        self.world.daemon_start(node);
    }

    /// Its daemon stands still until systemd kills it.
    pub fn hang_daemon(&mut self, node: NodeId) {
        self.world.pause(node);
    }

    /// The unit of the service dies on its holder.
    pub fn kill_unit(&mut self) {
        self.world.kill_unit();
    }

    /// No job of its systemd ends.
    pub fn hang_systemd(&mut self, node: NodeId, time: Duration) {
        self.machine(node).hangs.units = self.after(time);
    }

    /// All its processes stand still.
    pub fn freeze(&mut self, node: NodeId) {
        self.world.freeze(node);
    }

    /// They continue.
    pub fn thaw(&mut self, node: NodeId) {
        self.world.resume(node);
    }

    /// Its guard no longer covers the services that run there, and its daemon notices.
    pub fn lose_guard(&mut self, node: NodeId) {
        self.machine(node).guard.leases.clear();
        for (name, service) in self.machine(node).disk.services.clone() {
            self.world.report_guard(node, &name, &service.unit);
        }
    }

    /// A lease is over on that node, and its unit has not ended yet.
    #[must_use]
    pub fn is_lease_over(&self, node: NodeId) -> bool {
        self.world.machines[&node].guard.leases.values().any(|lease| lease.end <= self.world.now)
    }

    /// Writes fail on these nodes.
    pub fn fill_disks(&mut self, nodes: &[NodeId], time: Duration) {
        nodes.iter().for_each(|node| self.machine(*node).disk_full = self.after(time));
    }

    /// Its daemon observes something that the world has no model of, such as the loss of a link.
    pub fn observe(&mut self, node: NodeId, event: Event) {
        self.world.feed(node, event);
    }

    /// A second machine that runs as `node` finds no ring, and sends one datagram of its survey.
    pub fn send_from_clone(&mut self, node: NodeId, to: NodeId) {
        let own = Row { node, is_troubled: true, ..Row::default() };
        let report = Report { own, heard: Vec::new(), clones: BTreeSet::new() };
        let datagram = Box::new(Datagram { report, instance: u32::MAX, is_full: true });
        self.world.feed(to, Event::Surveyed { datagram });
    }
}

/// Operators.
impl Run {
    /// Sends a command to that node's daemon.
    pub fn command(&mut self, node: NodeId, command: Command) {
        self.world.command(Some(node), command);
    }

    /// Edits the configuration on that node.
    pub fn configure(&mut self, node: NodeId, edit: impl FnOnce(&mut Configured)) {
        let state = &self.machine(node).disk;
        let (revision, mut configured) = (state.revision, Box::new(state.configured()));
        edit(&mut configured);
        self.command(node, Command::Configure { revision, configured });
    }

    /// Asks node 1 to move a resource.
    pub fn move_to(&mut self, to: NodeId, name: &str) {
        self.world.request_move(1, Some(to), [name.to_owned()].into());
    }

    /// Asks node 1 to restart a service.
    pub fn restart(&mut self, name: &str) {
        let Some(pid) = self.world.daemon(1).map(|daemon| daemon.pid) else { return };
        let request = self.world.observer.ask(1, pid, self.world.now, None);
        self.world.feed(1, Event::Restart { request, name: name.to_owned() });
    }

    /// Installs a release on a node whose daemon is down.
    pub fn install(&mut self, node: NodeId, version: Version) {
        self.machine(node).version = version;
    }

    /// Starts the unit of the service outside sfha.
    pub fn start_by_hand(&mut self, node: NodeId) {
        self.world.start_by_hand(node);
    }

    /// Starts the service without systemd. Only its agent can find it.
    pub fn start_without_systemd(&mut self, node: NodeId) {
        let machine = self.machine(node);
        machine.foreign.extend(machine.disk.services.values().map(|service| service.unit.clone()));
    }

    /// `sfha backup`.
    pub fn back_up(&mut self, node: NodeId) -> ClusterState {
        self.machine(node).disk.clone()
    }

    /// `sfha restore`, on a node that is off.
    pub fn restore(&mut self, node: NodeId, backup: ClusterState) {
        self.machine(node).disk = backup;
        self.world.database.restored.insert(node);
    }

    /// Puts node 1, which is off, back to a snapshot from before the others joined. Returns the disk that it had.
    pub fn revert_first_node(&mut self) -> ClusterState {
        let present = self.back_up(1);
        let disk = &mut self.machine(1).disk;
        disk.nodes.retain(|node, _| *node == 1);
        (disk.next_node_id, disk.epoch, disk.version) = (2, 0, 0);
        self.world.net.single = Some(1);
        present
    }

    /// Switches node 1 off, and gives it that disk back.
    pub fn undo_revert(&mut self, disk: ClusterState) {
        self.power_off(&[1]);
        self.machine(1).disk = disk;
        self.world.net.single = None;
    }
}

/// The data of services.
impl Run {
    /// The node's replica or standby unit runs, and receives nothing.
    pub fn lag(&mut self, node: NodeId, time: Duration) {
        self.world.lag(node, self.after(time));
    }

    /// systemd restarts the node's database, which comes back empty. Waits until its driver is idle: the core assumes that
    /// no restart fits between `position` and the `lead` that follows it.
    #[track_caller]
    pub fn restart_empty(&mut self, node: NodeId) {
        self.until(|run| run.world.is_driver_idle(node));
        self.world.restart_empty(node);
    }

    /// Something happens to the node's copy.
    pub fn befall(&mut self, node: NodeId, mishap: crate::Mishap, time: Duration) {
        self.world.befall(node, mishap, crate::world::micros(time));
    }

    /// The server of the node's copy runs.
    #[must_use]
    pub fn has_running_copy(&self, node: NodeId) -> bool {
        self.world.database.is_running(node)
    }

    /// How often the node's copy has started.
    #[must_use]
    pub fn starts(&self, node: NodeId) -> u64 {
        self.world.database.starts(node)
    }

    /// How many copies were rebuilt.
    #[must_use]
    pub fn rebuilds(&self) -> u64 {
        self.world.database.rebuilds
    }

    /// Whether the node's copy has all acknowledged writes.
    #[must_use]
    pub fn has_all_writes(&self, node: NodeId) -> bool {
        self.world.database.has_all_writes(node)
    }

    /// The primary serves its clients, and refuses the login of the driver.
    pub fn refuse_logins(&mut self, time: Duration) {
        self.world.database.refuses_until = self.after(time);
    }

    /// No copy of the database starts.
    pub fn fail_starts(&mut self, time: Duration) {
        self.world.database.starts_fail_until = self.after(time);
    }
}
