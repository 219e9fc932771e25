//! Alerts reach each kind of target, even late or without the node that wrote them, and their URLs stay secret.

use std::time::Duration;

use sfha_proto::alert::{AlertList, AlertsTested};
use sfha_tests::cluster::{Cluster, MAX_WAIT, install_in};
use sfha_tests::inbox::{INBOX, Inbox};
use sfha_tests::lab::{LabOptions, wait_until};

use crate::common::{rounds, stays};

fn run(cluster: &Cluster, node: usize, script: &str) -> String {
    let script = format!("export SFHA_LANG=en; exec 2>&1; {script}");
    cluster.node(node).exec_within(4 * MAX_WAIT, &["sh", "-ec", &script]).unwrap().ok().unwrap()
}

fn time_away() -> Duration {
    Duration::from_secs(rounds("SFHA_AWAY_SECONDS", 1) as u64)
}

#[test]
#[ignore = "needs the lab"]
fn each_node_reaches_each_kind_of_target_and_no_url_is_shown() {
    let cluster = &Cluster::formed("targets", 3).unwrap();
    let inbox = Inbox::open(cluster.lab()).unwrap();
    install_in(cluster.node(2), "exim4-daemon-light").unwrap();
    run(cluster, 2, include_str!("../../applications/mail.sh"));
    for node in cluster.all() {
        run(cluster, node, "echo 10.77.0.3 mail.test >>/etc/hosts; chmod 644 /etc/sfha/config.yml");
    }
    for scheme in ["smtp", "smtps"] {
        run(
            cluster,
            0,
            &format!(
                "echo '{scheme}://me%40home.test:hunter2%2F@mail.test?to=you@home.test' | sfha alert add {scheme}"
            ),
        );
    }
    let swapped = run(cluster, 0, "! sfha alert add https://a.test/hunter2 phone");
    assert!(swapped.contains("comes before its URL") && !swapped.contains("hunter2"), "{swapped}");
    assert!(run(cluster, 0, "! sfha alert test").contains("certificate"));
    assert!(run(cluster, 0, "! sfha status --exit-code").contains("Alerts do not reach smtp"));

    let authority = cluster.node(2).read_file("/etc/exim4/ca.crt").unwrap();
    for node in cluster.all() {
        run(cluster, node, &format!("echo '{authority}' >>/etc/ssl/certs/ca-certificates.crt"));
    }
    for kind in ["ntfy", "slack", "telegram", "heartbeat"] {
        run(
            cluster,
            1,
            &format!("sfha alert add {kind} '{kind}+http://{INBOX}/{kind}/hunter2/sendMessage?chat_id=1'"),
        );
    }
    wait_until("a heartbeat", MAX_WAIT, || !inbox.take("/heartbeat").is_empty()).unwrap();
    assert_eq!(cluster.ask::<AlertsTested>(2, &["alert", "test"]).unwrap().results.len(), 18);
    for path in ["/ntfy", "/slack", "/telegram"] {
        let bodies = inbox.take(path).concat();
        assert!((1..=3).all(|node| bodies.contains(&format!("node{node} can send you"))), "{bodies}");
    }
    assert_eq!(run(cluster, 2, "grep -rl 'Test message from' /var/spool/exim4/input | wc -l"), "6\n");

    run(
        cluster,
        0,
        "sfha status --wait 10s; sfha config-export >/root/shared.yml; sfha apply /root/shared.yml; sfha alert test smtp",
    );
    run(cluster, 0, "sfha alert add smtp 'smtp://me:hunter2@mail.test?to=you@home.test'");
    assert!(run(cluster, 0, "! sfha alert test smtp").contains("refuses the user or the password"));
    run(
        cluster,
        0,
        "sfha alert add smtp 'smtp://me%40home.test:hunter2%2F@mail.test?to=gone@home.test,you@home.test'",
    );
    assert!(run(cluster, 0, "! sfha alert test smtp").contains("a recipient"));
    assert_eq!(run(cluster, 2, "exim4 -bpc"), "12\n");
    let shown = "for it in status history 'alert list' config-export config-check; do sfha $it --json; done; journalctl -u sfha
        sfha report /root/report.tar.gz; tar -xOf /root/report.tar.gz; stat -c mode=%a /etc/sfha/config.yml";
    let shown = run(cluster, 0, shown);
    assert!(!shown.contains("hunter2") && shown.ends_with("mode=640\n"), "{shown}");
}

#[test]
#[ignore = "needs the lab"]
fn a_message_outlasts_its_receiver_its_writer_and_a_restart() {
    let cluster = &Cluster::fresh(LabOptions::unique("outbox")).unwrap();
    let inbox = Inbox::open(cluster.lab()).unwrap();
    cluster.join(1, &cluster.init(0).unwrap().token).unwrap();
    run(
        cluster,
        0,
        &format!("sfha alert add ops http://{}/json", INBOX.replace("10.77.0.250", "inbox.test")),
    );
    cluster.join(2, &cluster.token(0).unwrap().token).unwrap();
    run(cluster, 2, "sfha status --wait 30s; sleep 2");

    let shows = |text: &str| {
        wait_until(text, 6 * MAX_WAIT, || run(cluster, 2, "sfha status || true").contains(text)).unwrap()
    };
    cluster.node(1).cut().unwrap();
    shows("Messages waiting: 1");
    stays("the receiver's name does not resolve", time_away(), || inbox.take("/").is_empty());
    cluster.node(0).cut().unwrap();
    inbox.refuse(Some("429 Too Many Requests\r\nRetry-After: 7"));
    run(cluster, 2, "echo 10.77.0.250 inbox.test >>/etc/hosts; systemctl restart sfha");
    shows("429");
    stays("the receiver is away", time_away(), || inbox.take("/").is_empty());

    inbox.refuse(None);
    assert!(inbox.next_message().unwrap().contains("Incident: loss of node2"));
    assert!(inbox.next_message().unwrap().contains("Incident: loss of quorum"));
    for node in [0, 1] {
        cluster.node(node).boot().unwrap();
    }
    let ends = [(); 2].map(|()| inbox.next_message().unwrap()).concat();
    assert!(ends.contains("Resolved: loss of node2") && ends.contains("Resolved: loss of quorum"));
    shows("All OK");
    assert!(run(cluster, 0, "sfha alert remove ops; sfha alert list").contains("no target"));
}

#[test]
#[ignore = "needs the lab"]
fn a_blackout_sends_one_message_and_restarts_of_the_daemons_none() {
    let cluster = &Cluster::formed("blackout", 3).unwrap();
    let inbox = Inbox::open(cluster.lab()).unwrap();
    run(cluster, 0, &format!("sfha alert add ops http://{INBOX}/json; sfha status --wait 30s; sleep 2"));
    for node in cluster.all() {
        run(cluster, node, "systemctl restart sfha; sfha status --wait 30s");
    }
    stays("the daemons have only restarted", Duration::from_secs(30), || inbox.take("/").is_empty());

    for node in cluster.all() {
        cluster.node(node).cut().unwrap();
    }
    for node in cluster.all() {
        cluster.node(node).boot().unwrap();
    }
    run(cluster, 0, "sfha status --wait 1m");
    assert!(inbox.next_message().unwrap().contains("Resolved: outage of the whole cluster"));
    stays("the other nodes have had their turns", Duration::from_secs(30), || inbox.take("/").is_empty());
}

/// Exim takes 30 s for a mail on port 25, and 17 s for its greeting on port 26.
const SLOW_EXIM: &str = "cat >/etc/exim4/exim4.conf <<END
daemon_smtp_ports = 25 : 26
acl_smtp_connect = accept delay = \\${if eq{\\$received_port}{26}{17s}{0s}}
acl_smtp_mail = slow
acl_smtp_rcpt = slow
acl_smtp_data = slow
queue_only
keep_environment =
begin acl
slow:
  accept delay = \\${if eq{\\$received_port}{25}{10s}{0s}}
END
systemd-run --unit mail exim4 -bdf";

#[test]
#[ignore = "needs the lab"]
fn a_slow_mail_server_and_a_slow_webhook_get_a_message_once() {
    let cluster = &Cluster::formed("slow", 3).unwrap();
    let inbox = Inbox::open(cluster.lab()).unwrap();
    inbox.answer_after(Duration::from_secs(30));
    install_in(cluster.node(1), "exim4-daemon-light").unwrap();
    run(cluster, 1, SLOW_EXIM);
    for port in [25, 26] {
        run(
            cluster,
            0,
            &format!("sfha alert add mail{port} 'smtp://10.77.0.2:{port}?to=you@home.test&tls=no'"),
        );
    }
    run(cluster, 0, &format!("sfha alert add ops http://{INBOX}/json; sfha status --wait 30s; sleep 2"));
    cluster.node(2).cut().unwrap();
    assert!(inbox.next_message().unwrap().contains("Incident: loss of node3"));

    let mails = || run(cluster, 1, "exim4 -bpc").trim().parse::<u32>().unwrap();
    let is_done = |node| {
        let targets = cluster.ask::<AlertList>(node, &["alert", "list"]).unwrap().alerts;
        targets.iter().all(|it| it.waiting == 0 && it.error.is_none())
    };
    wait_until("the delivery, or a copy", 3 * MAX_WAIT, || is_done(0) && is_done(1) || mails() > 2).unwrap();
    assert_eq!((mails(), inbox.take("/json").len()), (2, 0), "mails, and repeated requests");
}

#[test]
#[ignore = "needs the lab"]
fn a_message_waits_for_the_line() {
    let cluster = &Cluster::formed("offline", 3).unwrap();
    let inbox = Inbox::open(cluster.lab()).unwrap();
    run(cluster, 0, &format!("sfha alert add ops http://{INBOX}/json; sfha status --wait 30s; sleep 2"));
    // As behind a router without its line, the packets leave and nothing answers.
    let swallowed = "10.77.0.250 lladdr 02:00:00:00:00:ff dev eth0";
    for node in [0, 1] {
        run(cluster, node, &format!("ip neigh replace {swallowed}"));
    }
    cluster.node(2).cut().unwrap();
    let warns = || run(cluster, 1, "sfha status").contains("Messages waiting: 1");
    wait_until("a warning", 6 * MAX_WAIT, warns).unwrap();
    stays("the line is away", time_away(), || inbox.take("/").is_empty());

    // The first node has written the message, and stays without its line.
    run(cluster, 1, &format!("ip neigh delete {swallowed}"));
    assert!(inbox.next_message().unwrap().contains("Incident: loss of node3"));
    wait_until("the end of the warning", 3 * MAX_WAIT, || !warns()).unwrap();
}
