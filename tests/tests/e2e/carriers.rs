//! Public addresses at three sites, set up as documented, with a stand-in for the provider and Debian's name server.

use std::net::IpAddr;
use std::time::Duration;

use serde_json::Value;
use sfha_proto::carrier::{CarrierErrorKind, CarrierState, Via, VipTested};
use sfha_proto::status::VipStatus;
use sfha_providers::{Fault, StandIn, record_of};
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{wait_for, wait_until};
use sfha_tests::pages::{blocks, root};
use sfha_tests::recipe::follow;

use crate::common::{configure, rounds, stays};
use crate::internet::{self, API, Server, on_router, reached};

const VIP: &str = "203.0.113.7";

fn ip() -> IpAddr {
    VIP.parse().unwrap()
}

fn enter(cluster: &Cluster, node: usize, lines: &[String], input: &str) -> String {
    let typed = cluster.node(node).exec_with_input(2 * MAX_WAIT, &["bash", "-ec", &lines.join("\n")], input);
    typed.unwrap().ok().unwrap_or_else(|error| panic!("{lines:?}: {error:#}"))
}

fn give_secret(cluster: &Cluster, node: usize, via: Via, secret: &str) {
    enter(cluster, node, &[format!("install -m 600 /dev/stdin /etc/sfha/{via}.token")], secret);
}

/// The entry below `providers:` for a stand-in.
fn settings(via: Via, stand_in: &StandIn, servers: &[String]) -> String {
    let mut all = serde_json::json!(stand_in.options());
    all["servers"] = (1..).zip(servers).map(|(number, id)| (format!("node{number}"), id.as_str())).collect();
    all["recheck"] = "2s".into();
    format!("  {via}: {all}\n")
}

fn status_on(cluster: &Cluster, node: usize, name: &str) -> Option<VipStatus> {
    cluster.look(node)?.vips.into_iter().find(|vip| vip.name == name)
}

/// Waits until one of these nodes has the VIP in that state, and `also` is true of that node.
#[track_caller]
fn settled(
    cluster: &Cluster,
    name: &str,
    nodes: &[usize],
    state: CarrierState,
    also: impl Fn(usize) -> bool,
) -> usize {
    let holder = wait_for("the VIP", MAX_WAIT, || {
        let vip = status_on(cluster, nodes[0], name).filter(|vip| vip.carrier_state == state)?;
        let node = cluster.lab().find_node(&vip.holder?).ok()?.index();
        (nodes.contains(&node) && also(node)).then_some(node)
    });
    assert!(holder.is_ok(), "{nodes:?} {state:?}: {:#?}", status_on(cluster, nodes[0], name));
    holder.unwrap()
}

/// Waits until clients reach one of these nodes at the address.
#[track_caller]
fn served(cluster: &Cluster, nodes: &[usize]) -> usize {
    settled(cluster, "web", nodes, CarrierState::Here, |node| reached(cluster, VIP) == Some(node))
}

/// Follows the page on several sites, except for installing the package.
fn set_up_by_the_page() -> (Cluster, StandIn, Vec<String>) {
    let cluster = internet::sites("public");
    let (provider, servers) = internet::provider(&cluster, Via::HetznerCloud, ip());
    let [_, init, join, token, add, failover, profile] = &blocks(&root().join("docs/fr/sites.md"))[..] else {
        panic!("the page has other steps")
    };
    assert_eq!(*add, blocks(&root().join("docs/fr/acheminement.md"))[0]);
    enter(&cluster, 0, init, "");
    for node in [1, 2] {
        enter(&cluster, node, join, &format!("{}\n", cluster.token(0).unwrap().token));
    }
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    cluster
        .all()
        .into_iter()
        .for_each(|node| drop(enter(&cluster, node, token, &format!("{}\n", provider.secret()))));
    configure(&cluster, 0, &format!("providers:\n{}", settings(Via::HetznerCloud, &provider, &servers)));
    println!("{}", enter(&cluster, 0, add, ""));
    assert_eq!(reached(&cluster, VIP), Some(0), "the command has waited for the provider");
    let history = enter(&cluster, 0, failover, "");
    println!("{history}");
    assert_eq!(reached(&cluster, VIP), Some(1));
    assert!(history.contains("node2") && history.contains("Hetzner Cloud"), "{history}");

    let lan = ["sfha profile lan".to_owned()];
    for (line, token_ms) in [(&lan[..], "= 850"), (profile, "= 3000"), (&lan, "= 850")] {
        enter(&cluster, 2, line, "");
        for node in cluster.lab().nodes() {
            let token = || node.sh("corosync-cmapctl -g runtime.config.totem.token").unwrap();
            wait_until("Corosync's new timeout", MAX_WAIT, || token().contains(token_ms)).unwrap();
        }
    }
    assert_eq!((served(&cluster, &cluster.all()), provider.moves().len()), (1, 2));
    (cluster, provider, servers)
}

/// Adds a VIP on the first node, by the command line. Without `secret`, the nodes ask the metadata service for everything.
fn add_vip(cluster: &Cluster, via: Via, address: &str, secret: bool) -> StandIn {
    let (provider, servers) = internet::provider(cluster, via, address.parse().unwrap());
    let options = provider.options().into_iter().map(|(name, value)| format!(" --option={name}={value}"));
    let mut line = format!("sfha vip add {via} {address} --via {via}{}", options.collect::<String>());
    for (node, server) in servers.iter().enumerate() {
        if secret {
            give_secret(cluster, node, via, &provider.secret());
            line += &format!(" --server=node{}={server}", node + 1);
        } else {
            provider.add_caller(internet::address(node).parse().unwrap(), server);
        }
    }
    enter(cluster, 0, &[line, format!("sfha vip test {via}")], "");
    provider
}

/// One node is lost with three VIPs. Their providers answer 429, have no metadata service, and have no reads left; the
/// last one's address is configured on every node.
fn one_failure_is_one_move_at_each_provider(cluster: &Cluster, cloud: &StandIn) {
    const BOUND: &str = "203.0.113.9";
    let all = cluster.all();
    for node in cluster.lab().nodes() {
        node.sh(&format!("ip addr add {BOUND}/32 dev eth0")).unwrap();
    }
    let aws = add_vip(cluster, Via::Aws, "203.0.113.8", false);
    let robot = add_vip(cluster, Via::HetznerRobot, BOUND, true);
    let names = ["web", "aws", "hetzner-robot"];
    let lost = served(cluster, &all);
    for name in
        names.into_iter().filter(|name| settled(cluster, name, &all, CarrierState::Here, |_| true) != lost)
    {
        let _: Value = cluster.ask(0, &["failover", name, "--to", &cluster.node(lost).name()]).unwrap();
    }
    let providers = [(cloud, Fault::RateLimited), (&aws, Fault::NoMetadata), (&robot, Fault::NoReads)];
    let before = providers.map(|(provider, _)| provider.moves().len());
    providers.iter().for_each(|(provider, fault)| provider.set_fault(Some(*fault)));

    internet::cut_off(cluster, lost);
    let rest: Vec<usize> = all.iter().copied().filter(|node| *node != lost).collect();
    let limited = wait_for("a 429 at the takeover", MAX_WAIT, || {
        let mut reports = status_on(cluster, rest[0], "web")?.carrier.into_iter();
        let (node, _) = reports
            .find(|(_, it)| it.error.as_ref().is_some_and(|it| it.kind == CarrierErrorKind::RateLimited))?;
        Some(cluster.lab().find_node(&node).ok()?.index()).filter(|node| *node != lost)
    });
    cloud.set_fault(None);
    for name in ["aws", "hetzner-robot"] {
        // A check without reads leaves the state unknown.
        wait_until(name, MAX_WAIT, || {
            let vip =
                status_on(cluster, rest[0], name).filter(|vip| vip.holder != Some(cluster.node(lost).name()));
            vip.is_some_and(|vip| vip.holder_report().is_some_and(|report| report.moved_in_ms.is_some()))
        })
        .unwrap();
    }
    assert_eq!(served(cluster, &rest), limited.unwrap(), "the VIP was not handed on");
    assert!(reached(cluster, BOUND).is_some_and(|node| rest.contains(&node)));
    assert_eq!(providers.map(|(provider, _)| provider.moves().len()), before.map(|moves| moves + 1));
    assert!(cluster.lab().nodes().iter().all(|node| node.has_address(BOUND.parse().unwrap()).unwrap()));
}

/// Fifty rounds in `make soak-providers`.
#[test]
#[ignore = "needs the lab"]
fn a_public_address_ends_on_the_side_with_quorum() {
    let (cluster, provider, servers) = set_up_by_the_page();
    let (cluster, all) = (&cluster, cluster.all());
    for round in 0..rounds("SFHA_PROVIDER_ROUNDS", 4) {
        let lost = served(cluster, &all);
        let rest: Vec<usize> = all.iter().copied().filter(|node| *node != lost).collect();
        let before = provider.moves().len();
        match round % 4 {
            0 => cluster.node(lost).cut().unwrap(),
            1 => internet::cut_off(cluster, lost),
            2 => {
                provider.set_fault(Some(Fault::Away));
                settled(cluster, "web", &[lost], CarrierState::Unknown, |node| {
                    reached(cluster, VIP) == Some(node)
                });
                internet::cut_off(cluster, lost);
                settled(cluster, "web", &rest, CarrierState::Unknown, |_| true);
                provider.set_fault(None);
            }
            _ => {
                internet::cut_off(cluster, lost);
                served(cluster, &rest);
                // Simulates a late call from the old holder.
                provider.route(ip(), Some(&servers[lost]));
            }
        }
        served(cluster, &rest);
        let asks = || provider.moves()[before..].contains(&servers[lost]);
        stays("no call from the side without quorum", Duration::from_millis(2100), || !asks());
        if cluster.node(lost).is_running() {
            assert!(!cluster.node(lost).has_address(ip()).unwrap());
            internet::heal(cluster);
        } else {
            cluster.boot_operational(lost, MAX_WAIT).unwrap();
        }
        cluster.wait_in_step(&all, MAX_WAIT).unwrap();
        println!("round {} passed", round + 1);
    }
    let history: String =
        all.iter().map(|node| cluster.node(*node).sh("sfha history --json --limit 1000").unwrap()).collect();
    for kind in ["carrier-moved", "carrier-diverted", "carrier-failed", "carrier-recovered"] {
        assert!(history.contains(kind), "no {kind}: {history}");
    }
    let everything = "journalctl -o cat; sfha status --json; cat /etc/sfha/config.yml /var/lib/sfha/*.json*";
    assert!(!cluster.node(0).sh(everything).unwrap().contains(provider.secret().trim()));
    one_failure_is_one_move_at_each_provider(cluster, &provider);
}

#[test]
#[ignore = "needs the lab"]
fn each_provider_is_set_up_by_one_command_that_names_what_is_wrong() {
    let cluster = internet::sites("providers");
    cluster.form().unwrap();
    for via in
        Via::ALL.into_iter().filter(|via| via.has_provider() && !matches!(via, Via::Dns | Via::Program))
    {
        let (provider, servers) = internet::provider(&cluster, via, ip());
        let options = provider.options().into_iter().map(|(name, value)| format!("--option={name}={value}"));
        let ids = (1..).zip(&servers).map(|(number, id)| format!("--server=node{number}={id}"));
        let words: Vec<String> = options.chain(ids).collect();
        let address = if via.is_record() { record_of(ip()) } else { VIP.to_owned() };
        let mut add = vec![
            "--json",
            "vip",
            "add",
            "web",
            &address,
            "--via",
            via.as_str(),
            "--secret-file",
            "/root/secret",
        ];
        add.extend(words.iter().map(String::as_str));
        cluster.node(0).write_file("/root/secret", &provider.secret()).unwrap();

        provider.set_fault(Some(Fault::Unauthorized));
        let refused = cluster.sfha(0, &add).unwrap();
        assert!(refused.code == 1 && refused.stdout.contains("denied:"), "{via}: {refused:?}");
        assert!(
            status_on(&cluster, 0, "web").is_none()
                && cluster.node(0).read_file(&format!("/etc/sfha/{via}.token")).is_err()
        );
        provider.set_fault(None);
        let _: Value = cluster.ask(0, &add[1..]).unwrap();
        assert_eq!(provider.routed(ip()).as_ref(), Some(&servers[0]), "{via}");
        let is_translated =
            via.is_record() || matches!(via, Via::Aws | Via::Outscale | Via::Digitalocean | Via::Openstack);
        assert_eq!(cluster.node(0).has_address(ip()).unwrap(), !is_translated, "{via}");
        if via == Via::HetznerCloud {
            for command in [
                &["vip", "test", "web"][..],
                &["doctor"],
                &["status"],
                &["--json", "failover", "web", "--to", "node2"],
            ] {
                let said = cluster.sfha(0, command).unwrap();
                println!("{}{}", said.stdout, said.stderr);
                assert!(said.stdout.contains("/etc/sfha/hetzner-cloud.token"), "the others lack it");
            }
            assert_eq!(served(&cluster, &cluster.all()), 0);
        }
        [1, 2].into_iter().for_each(|node| give_secret(&cluster, node, via, &provider.secret()));
        let tested: VipTested = cluster.ask(2, &["vip", "test", "web"]).unwrap();
        assert_eq!(tested.nodes.into_values().filter_map(|it| it?.server).collect::<Vec<_>>(), servers);
        assert_eq!(provider.moves().len(), 1, "{via}: a test moves nothing");
        let _: Value = cluster.ask(0, &["vip", "rm", "web", "--yes"]).unwrap();
    }
    let environment = format!("/proc/{}/environ", cluster.unit_pid(0, "sfha.service").unwrap());
    assert!(std::fs::read_to_string(environment).unwrap().contains("SFHA_NO_PUBLIC_PROVIDERS="));
}

const NAMED: &str = r#"include "key";
options { pid-file none; session-keyfile none; recursion no; notify no; dnssec-validation no; };
controls {};
zone "example.org" { type primary; file "zone"; update-policy { grant sfha wildcard *.example.org. A; }; };
"#;

const ZONE: &str = "$TTL 30\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A 198.51.100.1\n";

/// Each node has its own file, so only the first move to a node shows.
const MOVE_IP: &str =
    "#!/bin/sh\ncd /var/lib/sfha; touch $2\n[ $1 = holder ] && exec cat $2\n[ $3 != node1 ] && echo $3 >$2\n";

#[test]
#[ignore = "needs the lab"]
fn a_dns_record_and_a_program_follow_the_holder() {
    let cluster = internet::sites("dns");
    cluster.form().unwrap();
    let key = on_router(&cluster, "tsig-keygen sfha");
    let _named = Server::start(
        &cluster,
        &[("key", &key), ("zone", ZONE), ("conf", NAMED)],
        "named -g -4 -n 1 -c conf",
    );
    let resolved =
        |name| on_router(&cluster, &format!("dig +short +time=1 +tries=1 @{API} {name}.example.org || true"));
    wait_until("the name server", MAX_WAIT, || resolved("ns").trim() == API).unwrap();
    for node in cluster.all() {
        give_secret(&cluster, node, Via::Dns, &key);
        enter(&cluster, node, &["install /dev/stdin /usr/local/sbin/move-ip".to_owned()], MOVE_IP);
    }
    let page = std::fs::read_to_string(root().join("docs/fr/acheminement.md")).unwrap();
    follow(&cluster, &page, "DNS").unwrap();
    let _: Value = cluster.ask(1, &["vip", "add", "mail", "mail.example.org", "--via", "dns"]).unwrap();
    assert_eq!(resolved("www").trim(), internet::address(0));

    follow(&cluster, &page, "Un programme").unwrap();
    assert_eq!(
        settled(&cluster, "shop", &cluster.all(), CarrierState::Here, |_| true),
        1,
        "it refuses node1"
    );
    assert_eq!(cluster.node(1).read_file("/var/lib/sfha/203.0.113.8").unwrap(), "node2\n");

    cluster.node(0).cut().unwrap();
    for name in ["www", "mail"] {
        settled(&cluster, name, &[1, 2], CarrierState::Here, |node| {
            resolved(name).trim() == internet::address(node)
        });
    }
}
