//! Health checks of every kind against real servers, and a hundred that hang.

use std::fmt::Write as _;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use sfha_proto::message::FailoverDone;
use sfha_proto::status::{CheckError, HealthStatus, ResourceProblem};
use sfha_providers::proxmox::Fake;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::wait_until;

use crate::common::{WEB, Watched, configure, stays};
use crate::slow::LoopTimes;

/// Ports of the plain server, the TLS server, one that accepts but never responds, and one whose packets are dropped.
const PLAIN_PORT: u16 = 8080;
const TLS_PORT: u16 = 8443;
const SILENT_PORT: u16 = 8081;
const DROPPED_PORT: u16 = 8082;

/// Moves with and without targets that hang.
const MOVES: usize = 6;

/// Responds to `/503` with that status, and to any other path with 200.
fn serve(listener: TcpListener) {
    thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            thread::spawn(move || answer(stream));
        }
    });
}

fn answer(mut stream: TcpStream) {
    let mut asked = [0; 1024];
    let read = stream.read(&mut asked).unwrap_or(0);
    let text = String::from_utf8_lossy(&asked[..read]).into_owned();
    let path = text.split_whitespace().nth(1).unwrap_or_default().trim_start_matches('/').to_owned();
    let status = path.parse::<u16>().unwrap_or(200);
    let body = "all is well here";
    // The client may have disconnected.
    let _ = write!(
        stream,
        "HTTP/1.1 {status} So\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    );
}

/// Servers on the client, which every node reaches.
struct Servers {
    tls: Fake,
    ip: Ipv4Addr,
}

impl Servers {
    fn start(cluster: &Cluster) -> Self {
        let client = cluster.lab().client();
        let ip = client.ip();
        let bind = move |port| Ok(TcpListener::bind(SocketAddr::from((ip, port)))?);
        serve(client.within_network(move || bind(PLAIN_PORT)).unwrap());
        let mute = client.within_network(move || bind(SILENT_PORT)).unwrap();
        thread::spawn(move || {
            let kept: Vec<TcpStream> = mute.incoming().map_while(Result::ok).collect();
            drop(kept);
        });
        let tls = client.within_network(move || Fake::start_on((ip, TLS_PORT).into(), &["pve1"])).unwrap();
        let rules = format!(
            "table inet lost {{\n chain in {{\n type filter hook input priority 0\n tcp dport {DROPPED_PORT} drop\n }}\n}}\n"
        );
        client.exec_ok(&["nft", &rules]).unwrap();
        Self { tls, ip }
    }
}

fn health(cluster: &Cluster, node: usize, name: &str) -> Option<HealthStatus> {
    cluster.look(node)?.health.into_iter().find(|check| check.name == name)
}

#[test]
#[ignore = "needs the lab"]
fn checks_of_every_kind_test_real_servers_and_report_the_cause() {
    let cluster = Cluster::formed("checks", 2).unwrap();
    let servers = Servers::start(&cluster);
    let other = Servers::start_authority(&cluster);
    for node in cluster.lab().nodes() {
        node.write_file("/etc/sfha/own.pem", servers.tls.authority()).unwrap();
        node.write_file("/etc/sfha/foreign.pem", &other).unwrap();
    }
    let wanted = checks_of_every_kind(servers.ip);
    let mut text = String::from("health_checks:\n");
    for (name, what, _) in &wanted {
        writeln!(
            text,
            "  - {{name: {name}, {what}, interval: 300ms, timeout: 1s, successes_before_healthy: 1, \
             failures_before_unhealthy: 2}}"
        )
        .unwrap();
    }
    configure(&cluster, 0, &text);
    for (name, _, wrong) in &wanted {
        let judged = |node: usize| {
            health(&cluster, node, name).is_some_and(|check| {
                check.nodes.len() == 2
                    && check.nodes.values().all(|healthy| *healthy == Some(wrong.is_none()))
                    && check.last_error.as_ref().map(CheckError::as_str) == *wrong
            })
        };
        wait_until(name, MAX_WAIT, || cluster.all().into_iter().all(judged))
            .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", health(&cluster, 1, name)));
    }
    stays("the results of the checks", Duration::from_secs(2), || {
        wanted.iter().all(|(name, _, wrong)| {
            health(&cluster, 0, name).is_some_and(|check| check.healthy == Some(wrong.is_none()))
        })
    });
    let told = cluster.sfha(1, &["--lang", "en", "health"]).unwrap().stdout;
    for (name, word) in [("foreign-ca", "certificate"), ("gone", "404"), ("closed", "refused")] {
        let line = told.lines().find(|line| line.contains(name)).unwrap();
        assert!(line.to_lowercase().contains(word), "{line}");
    }
    let told = cluster.sfha(0, &["--lang", "en", "status"]).unwrap().stdout;
    assert!(told.contains("Health check gone is failing on node1, node2."), "{told}");
    // Programs that take too long do not pile up. The last one may still be dying when the next has begun.
    wait_until("one slow program at most", MAX_WAIT, || {
        let running = cluster.node(0).exec(&["pgrep", "-fc", "^/bin/sleep 4711"]).unwrap().stdout;
        running.trim().parse::<u32>().unwrap() <= 1
    })
    .unwrap();

    // Once the CA file is replaced by the right one, the next check passes.
    for node in cluster.lab().nodes() {
        node.write_file("/etc/sfha/foreign.pem", servers.tls.authority()).unwrap();
    }
    wait_until("the new authority", MAX_WAIT, || {
        health(&cluster, 0, "foreign-ca").is_some_and(|check| check.healthy == Some(true))
    })
    .unwrap();
    cluster.check_journals(&cluster.all()).unwrap();
}

/// The name of each check, its settings for the servers at that address, and the expected failure.
fn checks_of_every_kind(ip: impl std::fmt::Display) -> [(&'static str, String, Option<&'static str>); 18] {
    let plain = format!("http://{ip}:{PLAIN_PORT}");
    let tls = format!("https://{ip}:{TLS_PORT}/api2/json/version");
    [
        ("page", format!("type: http, url: '{plain}/'"), None),
        ("gone", format!("type: http, url: '{plain}/404'"), Some("status-404")),
        ("teapot", format!("type: http, url: '{plain}/418', status: 418"), None),
        ("not-teapot", format!("type: http, url: '{plain}/', status: 418"), Some("status-200")),
        ("body", format!("type: http, url: '{plain}/', body: 'is well'"), None),
        ("no-body", format!("type: http, url: '{plain}/', body: 'is ill'"), Some("body")),
        // The Proxmox stand-in refuses requests without a token, which still counts as a response.
        ("own-ca", format!("type: http, url: '{tls}', status: 401, ca_file: /etc/sfha/own.pem"), None),
        (
            "foreign-ca",
            format!("type: http, url: '{tls}', status: 401, ca_file: /etc/sfha/foreign.pem"),
            Some("certificate"),
        ),
        ("system-ca", format!("type: http, url: '{tls}', status: 401"), Some("certificate")),
        ("no-ca", format!("type: http, url: '{tls}', ca_file: /etc/sfha/none.pem"), Some("ca-file")),
        ("tcp", format!("type: tcp, target: '{ip}:{PLAIN_PORT}'"), None),
        ("closed", format!("type: tcp, target: '{ip}:9'"), Some("refused")),
        ("program", "type: program, command: [/usr/bin/test, -d, /etc]".to_owned(), None),
        // D-Bus runs as another user.
        ("other-user", "type: program, command: [/usr/bin/killall, '-0', dbus-daemon]".to_owned(), None),
        (
            "as-user",
            "type: program, user: nobody, command: [/bin/sh, -c, 'test \"$(id -un) $(id -gn)\" = \"nobody nogroup\"']"
                .to_owned(),
            None,
        ),
        ("no-user", "type: program, user: nowhere, command: [/bin/true]".to_owned(), Some("user")),
        (
            "ordinary",
            "type: program, command: [/bin/sh, -c, 'test \"$(nice) $(cat /proc/self/oom_score_adj)\" = \"0 0\"']"
                .to_owned(),
            None,
        ),
        ("slow-program", "type: program, command: [/bin/sleep, '4711']".to_owned(), Some("timed-out")),
    ]
}

impl Servers {
    /// A CA that has signed none of the servers' certificates.
    fn start_authority(cluster: &Cluster) -> String {
        let ip = cluster.lab().client().ip();
        let start = move || Fake::start_on((ip, TLS_PORT + 1).into(), &["pve1"]);
        cluster.lab().client().within_network(start).unwrap().authority().to_owned()
    }
}

/// The units stand for a web server and a database on each node.
#[test]
#[ignore = "needs the lab"]
fn a_failing_check_of_a_vip_moves_this_vip_alone_or_takes_it_from_all_nodes() {
    let cluster = Cluster::formed("vipchecks", 2).unwrap();
    let start = |node: usize, unit: &str| {
        cluster.node(node).exec_ok(&["systemd-run", "--quiet", "--unit", unit, "sleep", "infinity"]).unwrap();
    };
    let stop = |node: usize, unit: &str| cluster.node(node).exec_ok(&["systemctl", "stop", unit]).unwrap();
    for node in cluster.all() {
        start(node, "shop");
        start(node, "data");
    }
    let prefer = cluster.node(0).name();
    let vip = |name: &str, last: u8| {
        format!(
            "  - name: {name}\n    ip: 10.77.0.{last}/24\n    prefer: [{prefer}]\n    check: {{type: systemd, target: \
             {name}.service, interval: 300ms, failures_before_unhealthy: 2, successes_before_healthy: 1}}\n"
        )
    };
    let (shop, data) = (vip("shop", 101), vip("data", 102));
    configure(&cluster, 0, &format!("vips:\n{shop}{data}    when_unhealthy: nowhere\n"));
    let on = |name: &str, node: usize| {
        wait_until(&format!("{name} on node {node}"), MAX_WAIT, || {
            cluster.active_on(name, &cluster.all()) == Some(node)
        })
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    };
    on("shop", 0);
    on("data", 0);

    stop(0, "shop");
    on("shop", 1);
    stays("the other VIP", Duration::from_secs(1), || {
        cluster.active_on("data", &cluster.all()) == Some(0)
            && cluster.active_on("shop", &cluster.all()) == Some(1)
    });
    // No node passes: one VIP stays, the other becomes inactive.
    stop(1, "shop");
    stop(0, "data");
    on("data", 1);
    stop(1, "data");
    wait_until("no node to have the VIP", MAX_WAIT, || {
        cluster.all().into_iter().all(|node| {
            let vips = cluster.look(node).map(|status| status.vips).unwrap_or_default();
            let data = vips.into_iter().find(|vip| vip.name == "data");
            data.is_some_and(|vip| {
                vip.holder.is_none() && vip.problem.as_ref() == Some(&ResourceProblem::Unhealthy)
            })
        })
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    for node in cluster.all() {
        let addresses = cluster.node(node).exec_ok(&["ip", "-o", "address"]).unwrap();
        assert!(!addresses.contains("10.77.0.102/"), "{addresses}");
    }
    let told = cluster.sfha(1, &["--lang", "en", "status"]).unwrap().stdout;
    assert!(told.contains("health check failing"), "{told}");
    wait_until("the check of the other VIP", MAX_WAIT, || {
        health(&cluster, 0, "shop")
            .is_some_and(|check| check.nodes.values().all(|healthy| *healthy == Some(false)))
    })
    .unwrap();
    on("shop", 1);
    start(0, "data");
    on("data", 0);
    on("shop", 1);
    cluster.check_journals(&cluster.all()).unwrap();
}

/// The interruptions of some planned moves there and back, in milliseconds.
fn moves(watched: &Watched) -> Vec<u128> {
    let cluster = &watched.cluster;
    let mut silences = Vec::new();
    for _ in 0..MOVES {
        let holder = watched.holder();
        let to = cluster.node(watched.others(holder)[0]).name();
        let before = watched.prober.started().elapsed();
        let done: FailoverDone = cluster.ask(0, &["failover", "--to", &to]).unwrap();
        assert_eq!((done.moved.as_slice(), done.to), ([WEB.to_owned()].as_slice(), to));
        watched.prober.wait_answered_again(MAX_WAIT).unwrap();
        silences.push(watched.gap_since(before).as_millis());
    }
    silences
}

#[test]
#[ignore = "needs the lab"]
fn a_hundred_targets_that_hang_keep_no_decision_waiting() {
    let watched = Watched::new("hanging", 3);
    let cluster = &watched.cluster;
    let servers = Servers::start(cluster);
    let ip = servers.ip;
    let mut text = String::from("metrics: {listen: '127.0.0.1:9777'}\nhealth_checks:\n");
    for number in 0..100 {
        let port = if number % 2 == 0 { SILENT_PORT } else { DROPPED_PORT };
        let target = match number % 4 {
            0 | 1 => format!("type: http, url: 'http://{ip}:{port}/{number}'"),
            2 => format!("type: http, url: 'https://{ip}:{port}/{number}'"),
            _ => format!("type: tcp, target: '{ip}:{port}'"),
        };
        writeln!(
            text,
            "  - {{name: hang{number:02}, {target}, interval: 500ms, timeout: 2s, failures_before_unhealthy: 2}}"
        )
        .unwrap();
    }
    writeln!(text, "  - {{name: well, type: tcp, target: '{ip}:{PLAIN_PORT}', interval: 200ms}}").unwrap();
    for node in cluster.all() {
        let config = "/etc/sfha/config.yml";
        let old = cluster.node(node).read_file(config).unwrap();
        let metrics = format!("{old}\n{}\n", text.lines().next().unwrap());
        cluster.node(node).write_file(config, &metrics).unwrap();
        cluster.sfha(node, &["reload"]).unwrap();
    }
    let without = moves(&watched);
    let before = LoopTimes::read(cluster, 0);

    let (_, checks) = text.split_once('\n').unwrap();
    configure(cluster, 0, checks);
    let hang = |node: usize| {
        cluster.look(node).is_some_and(|status| {
            let hanging = status.health.iter().filter(|check| check.name.starts_with("hang"));
            hanging.clone().count() == 100 && hanging.clone().all(|check| check.healthy == Some(false))
        })
    };
    wait_until("all checks to time out", MAX_WAIT, || cluster.all().into_iter().all(hang)).unwrap();
    // A check whose target responds still passes among them.
    assert_eq!(health(cluster, 1, "well").unwrap().healthy, Some(true));
    let with = moves(&watched);
    let after = LoopTimes::read(cluster, 0);
    println!("moves without them: {without:?} ms, with a hundred: {with:?} ms");
    println!("the loop without them: {before:#?}\nand with them: {:#?}", after.since(&before));
    stays("the check that passes", Duration::from_secs(2), || {
        cluster.all().into_iter().all(|node| {
            health(cluster, node, "well").is_some_and(|check| check.healthy == Some(true)) && hang(node)
        })
    });
    cluster.check_journals(&cluster.all()).unwrap();
    watched.finish();
}
