//! The same faults on Pacemaker with Corosync at sfha's own token and consensus, on the same nodes.

use std::net::IpAddr;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use sfha_core::timing::{FEW_NODES, Profile, Timing};

use super::{Observation, Plan, Report, lasting, progress, resting, unit_processes};
use crate::cluster::{Cluster, MAX_WAIT};
use crate::lab::{Node, wait_until};

/// Its own address, so that nothing of sfha's is mistaken for it.
const ADDRESS: &str = "10.77.0.130";

const SYSTEM: &str = "pacemaker";

/// Pacemaker monitors its resources every few seconds, and is slow to start.
const PACEMAKER_TIMEOUT: Duration = Duration::from_secs(90);

/// The minimal configuration. Fencing is disabled.
const SETUP: &str = "\
    crm_attribute --type crm_config --name stonith-enabled --update false &&\n\
    crm_attribute --type rsc_defaults --name resource-stickiness --update 1000 &&\n\
    cibadmin -o resources -C -X '<primitive id=\"web\" class=\"ocf\" provider=\"heartbeat\" type=\"IPaddr2\">\
    <instance_attributes id=\"web-attributes\">\
    <nvpair id=\"web-ip\" name=\"ip\" value=\"10.77.0.130\"/>\
    <nvpair id=\"web-mask\" name=\"cidr_netmask\" value=\"32\"/>\
    <nvpair id=\"web-nic\" name=\"nic\" value=\"eth0\"/></instance_attributes>\
    <operations><op id=\"web-monitor\" name=\"monitor\" interval=\"10s\"/></operations></primitive>'";

/// Corosync's timeouts in the profile `lan`.
fn lan_timeouts() -> String {
    let timing = Timing::new(Profile::Lan, FEW_NODES);
    let (token, consensus) = (timing.token().as_millis(), timing.consensus().as_millis());
    format!("  token: {token}\n  token_coefficient: 0\n  consensus: {consensus}\n")
}

fn corosync(nodes: &[Node], timeouts: &str) -> String {
    let entry = |node: &Node| {
        let id = node.index() + 1;
        format!(
            "  node {{\n    nodeid: {id}\n    name: {}\n    ring0_addr: {}\n  }}\n",
            node.name(),
            node.ip()
        )
    };
    let list: String = nodes.iter().map(entry).collect();
    format!(
        "totem {{\n  version: 2\n  cluster_name: bench\n  transport: knet\n{timeouts}}}\n\
         quorum {{\n  provider: corosync_votequorum\n}}\nlogging {{\n  to_syslog: yes\n}}\n\
         nodelist {{\n{list}}}\n"
    )
}

pub(super) fn start(node: &Node) -> Result<()> {
    node.exec_ok(&["systemctl", "start", "corosync.service", "pacemaker.service"]).map(drop)
}

/// All are members, and nothing is about to happen.
pub(super) fn settle(cluster: &Cluster) -> Result<()> {
    let nodes = cluster.all().len();
    let online = format!(
        "test $(crm_mon -1 --output-as=xml | grep -c '<node .*online=\"true\".*pending=\"false\"') = {nodes} && \
         crmadmin -q -S $(crmadmin -q -D) | grep -q S_IDLE"
    );
    wait_until("Pacemaker at rest", PACEMAKER_TIMEOUT, || {
        cluster.node(0).exec(&["sh", "-c", &online]).is_ok_and(|output| output.success())
    })?;
    // Its scheduler may be about to run again.
    thread::sleep(Duration::from_secs(1));
    Ok(())
}

/// Starts Pacemaker with these lines in Corosync's `totem`, and returns its VIP once that answers.
pub(super) fn form(cluster: &Cluster, timeouts: &str) -> Result<IpAddr> {
    let lab = cluster.lab();
    let configuration = corosync(lab.nodes(), timeouts);
    for node in lab.nodes() {
        node.write_file("/etc/corosync/corosync.conf", &configuration)?;
        node.exec_ok(&["systemctl", "unmask", "-q", "pacemaker.service"])?;
        start(node)?;
    }
    settle(cluster).context("Pacemaker does not start")?;
    lab.node(0).sh(SETUP)?;
    let address: IpAddr = ADDRESS.parse()?;
    Observation::on(lab, address)?.0.finish()?;
    Ok(address)
}

/// Runs a unit on the node with the VIP, after the VIP.
pub(super) fn add_service(cluster: &Cluster, unit: &str) -> Result<()> {
    let script = format!(
        r#"cibadmin -M -X '<configuration>
        <resources><primitive id="app" class="systemd" type="{unit}"/></resources>
        <constraints><rsc_colocation id="with" rsc="app" with-rsc="web" score="INFINITY"/>
        <rsc_order id="after" first="web" then="app"/></constraints></configuration>'"#
    );
    cluster.node(0).sh(&script).map(drop)
}

/// Every fault, as many times as planned.
pub(super) fn faults(cluster: &Cluster, plan: Plan, report: &mut Report) -> Result<()> {
    let lab = cluster.lab();
    let address = form(cluster, &lan_timeouts())?;
    settle(cluster)?;
    progress(&format!("Pacemaker idle for {} s", plan.idle.as_secs()));
    let units = [(SYSTEM, "pacemaker.service"), ("pacemaker-corosync", "corosync.service")];
    resting(unit_processes(cluster, &units)?, plan, report)?;
    for run in 1..=plan.runs {
        progress(&format!("Pacemaker, run {run} of {}", plan.runs));
        let (observation, holder) = Observation::on(lab, address)?;
        lab.node(holder).cut()?;
        observation.wait_moved(holder)?;
        report.add_ms(SYSTEM, "cut_gap", observation.finish()?.gap()?);
        lab.node(holder).boot()?;
        start(lab.node(holder))?;
        settle(cluster)?;

        let (observation, holder) = Observation::on(lab, address)?;
        lab.node(holder).exec_ok(&["systemctl", "stop", "pacemaker.service"])?;
        observation.wait_moved(holder)?;
        report.add_ms(SYSTEM, "stop_gap", observation.finish()?.gap()?);
        start(lab.node(holder))?;
        settle(cluster)?;

        let (observation, holder) = Observation::on(lab, address)?;
        lab.node(holder).exec_ok(&["crm_resource", "--resource", "web", "--move"])?;
        observation.wait_moved(holder)?;
        report.add_ms(SYSTEM, "failover_gap", observation.finish()?.gap()?);
        // The constraint that a move leaves behind.
        lab.node(holder).exec_ok(&["crm_resource", "--resource", "web", "--clear"])?;
        settle(cluster)?;

        let (observation, holder) = Observation::on(lab, address)?;
        lab.isolate(holder)?;
        observation.wait_moved(holder)?;
        let seen = observation.finish()?;
        report.add_ms(SYSTEM, "isolation_gap", seen.gap()?);
        report.add_ms(SYSTEM, "isolation_two_holders", seen.watch.two_holders);
        lab.heal()?;
        settle(cluster)?;
        Observation::on(lab, address)?.0.watcher.wait_one_holder(MAX_WAIT)?;
    }
    // It does not always recover from these by itself.
    lasting::faults(lab, (SYSTEM, address), plan, report, |_| {
        for node in lab.nodes() {
            node.cut()?;
            node.boot()?;
        }
        lab.nodes().iter().try_for_each(start)?;
        settle(cluster)
    })?;
    for node in lab.nodes() {
        node.exec_ok(&["systemctl", "stop", "pacemaker.service", "corosync.service"])?;
    }
    Ok(())
}
