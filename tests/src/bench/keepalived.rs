//! The same faults on keepalived, on the same nodes.

use std::net::IpAddr;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::{Observation, Plan, Report, lasting, progress, resting};
use crate::cluster::{Cluster, MAX_WAIT};
use crate::lab::{Lab, Task};

/// Its own address, so that nothing of sfha's is mistaken for it.
const ADDRESS: &str = "10.77.0.120";

/// How long a killed keepalived is left with the address, before the run takes it away: for ever, otherwise.
const STALE_ADDRESS_TIME: Duration = Duration::from_secs(4);

/// One way to configure it.
pub(super) struct Settings<'a> {
    pub(super) name: &'static str,
    advertisement: &'static str,
    is_unicast: bool,
    /// They move with its own address. An advertisement has no room for 256.
    further: &'a [IpAddr],
}

/// With its defaults, and tuned for speed.
pub(super) const SETTINGS: &[Settings<'_>] = &[
    Settings { name: "keepalived", advertisement: "1", is_unicast: false, further: &[] },
    Settings { name: "keepalived-0.1", advertisement: "0.1", is_unicast: false, further: &[] },
];

fn configuration(lab: &Lab, node: usize, settings: &Settings<'_>) -> String {
    let priority = 150 - 20 * node;
    let others = lab.nodes().iter().filter(|other| other.ip() != lab.node(node).ip());
    let peers = others.map(|other| other.ip().to_string()).collect::<Vec<_>>().join("\n");
    let unicast = if settings.is_unicast { format!("unicast_peer {{\n{peers}\n}}\n") } else { String::new() };
    let further = settings.further.iter().map(|ip| format!("{ip}/32\n")).collect::<Vec<_>>().concat();
    let further =
        if further.is_empty() { further } else { format!("virtual_ipaddress_excluded {{\n{further}}}\n") };
    format!(
        "global_defs {{\n  vrrp_version 3\n  router_id node{node}\n}}\n\
         vrrp_instance web {{\n  state BACKUP\n  nopreempt\n  interface eth0\n  virtual_router_id 51\n  \
         priority {priority}\n  advert_int {}\n  {unicast}{further}virtual_ipaddress {{\n    {ADDRESS}/32\n  }}\n}}\n",
        settings.advertisement
    )
}

/// The keepaliveds of a lab, by node.
struct Group<'a> {
    lab: &'a Lab,
    running: Vec<Option<Task>>,
}

impl<'a> Group<'a> {
    fn start(lab: &'a Lab, settings: &Settings<'_>) -> Result<Self> {
        let mut group = Self { lab, running: lab.nodes().iter().map(|_| None).collect() };
        for (index, node) in lab.nodes().iter().enumerate() {
            node.write_file("/etc/keepalived/keepalived.conf", &configuration(lab, index, settings))?;
            group.start_on(index)?;
        }
        Ok(group)
    }

    fn start_on(&mut self, node: usize) -> Result<()> {
        // It does not start beside what is left of the previous one: a process that is still ending, or its PID file.
        self.running[node] = None;
        let script = "rm -f /run/keepalived*.pid /run/vrrp*.pid /run/keepalived/*.pid
            exec keepalived -n -D >/run/keepalived.log 2>&1";
        let command = ["sh", "-c", script];
        self.running[node] = Some(self.lab.node(node).spawn(&command)?);
        Ok(())
    }

    /// Settled: one node has the address, and the others have received its advertisements.
    fn settle(&self, settings: &Settings<'_>) -> Result<()> {
        let advertisement: f64 = settings.advertisement.parse()?;
        thread::sleep(Duration::from_secs_f64(advertisement * 4.0 + 0.5));
        for node in self.lab.nodes() {
            let log = || node.read_file("/run/keepalived.log").unwrap_or_default();
            node.sh("pgrep -r S,R,D -x keepalived")
                .with_context(|| format!("keepalived has ended:\n{}", log()))?;
        }
        Ok(())
    }
}

/// Runs it with its defaults but without multicast, as across sites, while its address is measured.
pub(super) fn by_unicast(lab: &Lab, measure: impl FnOnce(IpAddr) -> Result<()>) -> Result<()> {
    let settings = Settings { is_unicast: true, ..SETTINGS[0] };
    let group = Group::start(lab, &settings)?;
    group.settle(&settings)?;
    measure(ADDRESS.parse()?)
}

/// Runs it with its defaults and these addresses, which are on the first node at first.
pub(super) fn with_many<T>(lab: &Lab, further: &[IpAddr], measure: impl FnOnce() -> Result<T>) -> Result<T> {
    for node in lab.nodes() {
        node.sh(&format!("ip addr flush to 10.78.0.0/16; ip addr flush to {ADDRESS}"))?;
    }
    let settings = Settings { further, ..SETTINGS[0] };
    let group = Group::start(lab, &settings)?;
    group.settle(&settings)?;
    measure()
}

/// Every fault, as many times as planned.
pub(super) fn faults(
    cluster: &Cluster,
    settings: &Settings<'_>,
    plan: Plan,
    report: &mut Report,
) -> Result<()> {
    let lab = cluster.lab();
    let address: IpAddr = ADDRESS.parse()?;
    let mut group = Group::start(lab, settings)?;
    group.settle(settings)?;
    progress(&format!("{} idle for {} s", settings.name, plan.idle.as_secs()));
    let processes = cluster.all().into_iter();
    let processes =
        processes.map(|node| Ok((settings.name, cluster.pids(node, "pgrep -r S,R,D -x keepalived")?)));
    resting(processes.collect::<Result<_>>()?, plan, report)?;
    for run in 1..=plan.runs {
        progress(&format!("{}, run {run} of {}", settings.name, plan.runs));
        group.settle(settings)?;
        let (observation, holder) = Observation::on(lab, address)?;
        lab.node(holder).cut()?;
        observation.wait_moved(holder)?;
        let seen = observation.finish()?;
        report.add_ms(settings.name, "cut_gap", seen.gap()?);
        group.running[holder] = None;
        lab.node(holder).boot()?;
        lab.node(holder).exec_ok(&["systemctl", "stop", "sfha.service"])?;
        group.start_on(holder)?;
        group.settle(settings)?;

        let (observation, holder) = Observation::on(lab, address)?;
        lab.node(holder).sh("pkill -TERM -o -r S,R,D -x keepalived")?;
        observation.wait_moved(holder).context("after a stop of keepalived")?;
        report.add_ms(settings.name, "stop_gap", observation.finish()?.gap()?);
        group.start_on(holder)?;
        group.settle(settings)?;

        let (observation, holder) = Observation::on(lab, address)?;
        // Stopped first: the parent replaces a child that dies, and the child releases the address if its parent does.
        lab.node(holder).sh("pkill -STOP -x keepalived; pkill -KILL -x keepalived")?;
        observation.wait_moved(holder).context("after a kill of keepalived")?;
        thread::sleep(STALE_ADDRESS_TIME);
        let node = lab.node(holder);
        ensure!(node.has_address(address)?, "the dead keepalived's address is gone");
        node.exec_ok(&["ip", "addr", "del", &format!("{ADDRESS}/32"), "dev", "eth0"])?;
        observation.watcher.wait_one_holder(MAX_WAIT)?;
        let seen = observation.finish()?;
        report.add_ms(settings.name, "two_holders", seen.watch.two_holders);
        group.start_on(holder)?;
        group.settle(settings)?;

        // Cut from its peers, and not from the client; for as long as a person takes to notice.
        let (observation, holder) = Observation::on(lab, address)?;
        lab.isolate(holder)?;
        thread::sleep(STALE_ADDRESS_TIME);
        lab.heal()?;
        observation.watcher.wait_one_holder(MAX_WAIT)?;
        let seen = observation.finish()?;
        report.add_ms(settings.name, "isolation_two_holders", seen.watch.two_holders);
        // It may leave the client with the second holder, which no longer has the address.
        lab.client().forget_neighbours()?;
    }
    group.settle(settings)?;
    lasting::faults(lab, (settings.name, address), plan, report, |booted| {
        if let Some(node) = booted {
            lab.node(node).exec_ok(&["systemctl", "stop", "sfha.service"])?;
            group.start_on(node)?;
        }
        group.settle(settings)
    })?;
    // Killed, they leave their address behind.
    drop(group);
    for node in lab.nodes() {
        let _ = node.exec(&["ip", "addr", "del", &format!("{ADDRESS}/32"), "dev", "eth0"])?;
    }
    Ok(())
}
