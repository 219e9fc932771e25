//! Services run by OCF agents, with a test agent that logs its parameters.

use std::time::Duration;

use serde_json::Value;
use sfha_proto::status::{ServiceState, ServiceStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal};
use sfha_tests::lab::{wait_for, wait_until};

use crate::common::stays;

const AGENT: &str = "/usr/lib/ocf/resource.d/lab/Recorder";

/// Runs while one file exists, and refuses to stop while another does. Like `LVM-activate`, it reports "not running"
/// only to a probe. It always runs "degraded", and could promote.
const PROGRAM: &str = r#"#!/bin/sh
running=/root/running-$OCF_RESOURCE_INSTANCE
case "$1" in
meta-data)
	cat <<-END
	<?xml version="1.0"?>
	<resource-agent name="Recorder"><parameters>
	<parameter name="text" required="1"><content type="string" default=""/></parameter>
	<parameter name="count"><content type="integer" default="1"/></parameter>
	</parameters><actions>
	<action name="start" timeout="20s"/><action name="stop" timeout="2s"/>
	<action name="monitor" timeout="10s" interval="1s"/><action name="promote" timeout="20s"/>
	</actions></resource-agent>
	END
	;;
start)
	if [ -e /root/broken ]; then echo "${OCF_EXIT_REASON_PREFIX:-ocf-exit-reason:}no disk" >&2; exit 1; fi
	printf %s "$OCF_RESKEY_text" >/root/text && touch "$running" ;;
stop) if [ -e /root/stuck ]; then exit 1; fi; rm -f "$running" ;;
monitor) if [ -e "$running" ]; then exit 190; fi; [ "$OCF_RESKEY_CRM_meta_interval" = 0 ] && exit 7; exit 1 ;;
*) exit 3 ;;
esac
"#;

/// Characters that are special for systemd, a shell or YAML.
const TEXT: &str = "a 'b' \"c\" $HOME ${HOME} `id` %i %% \\n \\\nnext line\té—日本 #;&|{}: ";

const RUNNING: &str = "/root/running-rec";

fn status_on(cluster: &Cluster, node: usize) -> Option<ServiceStatus> {
    cluster.look(node)?.services.into_iter().find(|service| service.name == "rec")
}

fn runs(cluster: &Cluster, node: usize) -> bool {
    cluster.node(node).exec(&["test", "-e", RUNNING]).unwrap().success()
}

/// The node that runs the service, according to all nodes and in fact.
fn holder(cluster: &Cluster) -> usize {
    let held = || {
        let seen = |node| status_on(cluster, node).filter(|seen| seen.state == ServiceState::Active)?.holder;
        let holder = cluster.lab().find_node(&seen(0)?).ok()?.index();
        let same = cluster
            .all()
            .into_iter()
            .all(|node| seen(node) == seen(0) && runs(cluster, node) == (node == holder));
        same.then_some(holder)
    };
    wait_for("the service on one node", MAX_WAIT, held)
        .unwrap_or_else(|error| panic!("{error:#}\n{}\n{:#?}", cluster.describe(), status_on(cluster, 0)))
}

/// The error code and its reason, as `sfha` gives them.
fn refusal(cluster: &Cluster, node: usize, args: &[&str]) -> (String, Value) {
    let output = cluster.sfha(node, &[&["--json", "service", "add", "rec"], args].concat()).unwrap();
    let error = output.json().unwrap()["error"].clone();
    (error["code"].as_str().unwrap().to_owned(), error["details"]["reason"].clone())
}

#[test]
#[ignore = "needs the lab"]
fn an_agent_runs_a_service_on_one_node_and_gets_its_parameters_as_they_were_written() {
    let cluster = Cluster::formed("ocf", 3).unwrap();
    // The third node does not have the agent.
    for node in &cluster.lab().nodes()[..2] {
        node.write_file(AGENT, PROGRAM).unwrap();
        node.exec_ok(&["chmod", "755", AGENT]).unwrap();
    }

    let agent = "ocf:lab:Recorder";
    assert_eq!(refusal(&cluster, 0, &[agent]), ("agent-parameter".into(), "missing".into()));
    let wrong = [agent, "--parameter", "text=x", "--parameter", "cuont=2"];
    assert_eq!(refusal(&cluster, 0, &wrong), ("agent-parameter".into(), "unknown".into()));
    let wrong = [agent, "--parameter", "text=x", "--parameter", "count=two"];
    assert_eq!(refusal(&cluster, 0, &wrong), ("agent-parameter".into(), "value".into()));
    assert_eq!(refusal(&cluster, 2, &[agent]).0, "agent-missing");

    let text = format!("text={TEXT}");
    // It already runs on the second node, and does not stop there: it does not start on the first.
    cluster.node(1).exec_ok(&["touch", RUNNING, "/root/stuck"]).unwrap();
    let added =
        cluster.sfha(0, &["--lang", "en", "service", "add", "rec", agent, "--parameter", &text]).unwrap();
    assert!(!added.success() && added.stderr.contains("cannot stop it on node2"), "{added:?}");
    assert_eq!(status_on(&cluster, 2).unwrap().elsewhere, ["node2"]);
    assert!(!runs(&cluster, 0));
    cluster.node(1).exec_ok(&["rm", "/root/stuck"]).unwrap();
    let _: Value = cluster.ask(2, &["service", "cleanup", "rec"]).unwrap();
    let first = holder(&cluster);
    assert_eq!(cluster.node(first).read_file("/root/text").unwrap(), TEXT);

    // Its monitor finds it stopped: it is started again in place.
    cluster.node(first).exec_ok(&["rm", RUNNING]).unwrap();
    wait_until("the restart", MAX_WAIT, || {
        runs(&cluster, first) && status_on(&cluster, 0).is_some_and(|seen| seen.failures == 1)
    })
    .unwrap();
    assert_eq!(holder(&cluster), first);

    // Only the other node that has the agent can take it.
    let _: Value = cluster.ask(2, &["failover", "rec"]).unwrap();
    let second = holder(&cluster);
    assert_eq!(second, 1 - first);

    // A daemon that starts finds what a power cut has left on its node.
    cluster.node(first).exec_ok(&["touch", RUNNING]).unwrap();
    cluster.boot_after_power_cut(first).unwrap();
    assert_eq!(holder(&cluster), second);

    // A failed start leaves nothing behind, so another node may take the service.
    cluster.node(first).write_file("/root/broken", "").unwrap();
    assert!(!cluster.sfha(2, &["failover", "rec"]).unwrap().success());
    assert_eq!(holder(&cluster), second);
    let has_reason = || status_on(&cluster, 2).is_some_and(|seen| seen.exit_reasons.values().eq(["no disk"]));
    wait_until("the agent's reason", MAX_WAIT, has_reason).unwrap();
    cluster.node(first).exec_ok(&["rm", "/root/broken"]).unwrap();
    let _: Value = cluster.ask(2, &["service", "cleanup", "rec"]).unwrap();

    // A new value restarts it.
    let path = "/etc/sfha/config.yml";
    let old = cluster.node(second).read_file(path).unwrap();
    let line = old.lines().find(|line| line.trim_start().starts_with("text:")).unwrap();
    cluster.node(second).write_file(path, &old.replace(line, "      text: other")).unwrap();
    let _: Value = cluster.ask(second, &["reload"]).unwrap();
    let written =
        || (0..2).any(|node| cluster.node(node).read_file("/root/text").is_ok_and(|text| text == "other"));
    wait_until("the new value", MAX_WAIT, written).unwrap();

    // The daemon dies: its services are stopped.
    let third = holder(&cluster);
    cluster.signal(third, "sfha.service", UnixSignal::SIGKILL).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();

    // It cannot be stopped: it starts nowhere else until an operator has stopped it.
    let fourth = holder(&cluster);
    cluster.node(fourth).write_file("/root/stuck", "").unwrap();
    cluster.sfha(2, &["standby", &cluster.node(fourth).name()]).unwrap();
    stays("the service that does not stop", Duration::from_secs(12), || {
        runs(&cluster, fourth) && !runs(&cluster, 1 - fourth)
    });
    cluster.node(fourth).exec_ok(&["rm", RUNNING, "/root/stuck"]).unwrap();
    assert_eq!(holder(&cluster), 1 - fourth);
    cluster.down().unwrap();
}
