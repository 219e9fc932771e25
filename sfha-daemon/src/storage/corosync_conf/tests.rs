use std::net::{Ipv4Addr, Ipv6Addr};

use proptest::prelude::*;

use super::*;

fn node(id: u32) -> ConfNode {
    let [.., low] = id.to_be_bytes();
    ConfNode { id, name: format!("n{id}"), ring0: Ipv4Addr::new(10, 77, 0, low).into(), ring1: None }
}

fn conf(ids: &[u32]) -> CorosyncConf {
    CorosyncConf {
        cluster_name: "demo".to_owned(),
        config_version: 7,
        nodes: ids.iter().copied().map(node).collect(),
        profile: Profile::Lan,
        mtu: Some(1420),
        device: None,
    }
}

#[test]
fn a_device_replaces_the_two_node_rule_and_is_left_out_for_a_single_node() {
    let qdevice =
        Qdevice { host: "q.example".to_owned(), port: 5403, algorithm: Algorithm::Lms, tls: Tls::On };
    let with =
        |ids: &[u32], qdevice: &Qdevice| render(&CorosyncConf { device: Some(qdevice.clone()), ..conf(ids) });
    let text = with(&[1, 2, 3], &qdevice).unwrap();
    let device = "    device {\n        model: net\n        votes: 2\n        timeout: 2000\n        net {\n            \
                  host: q.example\n            port: 5403\n            algorithm: lms\n            tls: on\n        }\n    }\n";
    assert!(text.contains(device), "{text}");
    let ffsplit = Qdevice { algorithm: Algorithm::Ffsplit, ..qdevice.clone() };
    let text = with(&[1, 2], &ffsplit).unwrap();
    assert!(text.contains("votes: 1") && !text.contains("two_node"), "{text}");
    assert!(!with(&[1], &qdevice).unwrap().contains("device"));
    let bad = Qdevice { host: "a\nb".to_owned(), ..qdevice };
    assert_eq!(with(&[1, 2], &bad), Err(InvalidConf::BadDevice("a\nb".to_owned())));
}

#[test]
fn the_whole_file_for_two_nodes() {
    insta::assert_snapshot!(render(&conf(&[1, 2])).unwrap(), @r"
    # Written by sfha from the cluster's state; changes made here are overwritten.
    totem {
        version: 2
        cluster_name: demo
        config_version: 7
        transport: knet
        crypto_cipher: aes256
        crypto_hash: sha256
        link_mode: passive
        ip_version: ipv4
        token: 850
        token_coefficient: 0
        consensus: 250
        join: 50
        hold: 60
        seqno_unchanged_const: 2
        merge: 400
        netmtu: 8192
        max_messages: 17
        knet_mtu: 1420
        interface {
            linknumber: 0
            knet_ping_interval: 190
            knet_ping_timeout: 1700
        }
    }

    quorum {
        provider: corosync_votequorum
        two_node: 1
    }

    nodelist {
        node {
            nodeid: 1
            name: n1
            ring0_addr: 10.77.0.1
        }
        node {
            nodeid: 2
            name: n2
            ring0_addr: 10.77.0.2
        }
    }

    system {
        state_dir: /run/sfha/corosync
    }

    logging {
        to_stderr: no
        to_logfile: no
        to_syslog: yes
        blackbox: off
    }
    ");
}

#[test]
fn the_local_node_has_the_host_name_and_the_others_have_names_that_no_host_has() {
    assert_eq!(node_name("node2", true, "debian"), "debian");
    assert_eq!(node_name("debian", false, "debian"), "@debian");
    assert_eq!(node_name("node1", false, "debian"), "@node1");
    // Names that the file cannot hold, or that another node could have there: Corosync compares addresses instead.
    for host in ["", "a b", "a\nb", "a{", "é", "@node2", &"a".repeat(65)] {
        assert_eq!(node_name("node1", true, host), "@node1", "{host:?}");
    }
    let longest = "a".repeat(64);
    let mut conf = conf(&[1, 2]);
    conf.nodes[0].name = node_name("n1", true, &longest);
    conf.nodes[1].name = node_name(&longest[1..], false, &longest);
    assert!(render(&conf).is_ok());
}

#[test]
fn two_node_is_set_with_exactly_two_nodes_and_wait_for_all_is_never_written() {
    for ids in [&[1][..], &[1, 2], &[1, 2, 3], &[1, 2, 3, 4]] {
        let text = render(&conf(ids)).unwrap();
        assert_eq!(text.contains("two_node: 1"), ids.len() == 2, "{text}");
        assert!(!text.contains("wait_for_all"), "{text}");
    }
}

#[test]
fn only_a_rendered_file_is_ours() {
    assert!(is_ours(&render(&conf(&[1])).unwrap()));
    assert!(!is_ours("totem {\n version: 2\n}\n"));
}

#[test]
fn values_that_corosync_would_refuse_are_refused() {
    let refused = |change: fn(&mut CorosyncConf)| {
        let mut conf = conf(&[1, 2]);
        change(&mut conf);
        render(&conf).unwrap_err()
    };
    assert_eq!(refused(|c| c.nodes.clear()), InvalidConf::NoNode);
    assert_eq!(refused(|c| c.config_version = 0), InvalidConf::NoVersion);
    assert_eq!(refused(|c| c.nodes[1].id = 0), InvalidConf::ZeroId("n2".to_owned()));
    assert_eq!(refused(|c| c.nodes[1].id = 1), InvalidConf::Duplicate("id 1".to_owned()));
    assert_eq!(refused(|c| c.nodes[1].name = "n1".into()), InvalidConf::Duplicate("name n1".to_owned()));
    assert_eq!(
        refused(|c| c.nodes[1].ring0 = c.nodes[0].ring0),
        InvalidConf::Duplicate("address 10.77.0.1".to_owned())
    );
    assert_eq!(
        refused(|c| c.nodes[1].ring1 = Some(Ipv4Addr::new(10, 1, 1, 1).into())),
        InvalidConf::UnevenLinks("n2".to_owned())
    );
    assert_eq!(
        refused(|c| c.nodes[1].ring0 = Ipv6Addr::LOCALHOST.into()),
        InvalidConf::MixedFamilies("n2".to_owned(), 0)
    );
    assert_eq!(
        refused(|c| c.nodes[0].ring0 = Ipv4Addr::UNSPECIFIED.into()),
        InvalidConf::BadAddress(Ipv4Addr::UNSPECIFIED.into())
    );
    assert_eq!(refused(|c| c.mtu = Some(500)), InvalidConf::Mtu(500));
}

#[test]
fn the_families_in_use_are_the_ones_allowed() {
    let mut conf = conf(&[1, 2]);
    let v6 = |low| Some(IpAddr::from(Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, low)));
    (conf.nodes[0].ring1, conf.nodes[1].ring1) = (v6(1), v6(2));
    assert!(render(&conf).unwrap().contains("ip_version: ipv4-6"));
    for node in &mut conf.nodes {
        node.ring0 = node.ring1.take().unwrap();
    }
    assert!(render(&conf).unwrap().contains("ip_version: ipv6\n"));
}

#[test]
fn both_links_carry_all_traffic() {
    let mut conf = conf(&[1, 2]);
    for (low, node) in (1..).zip(&mut conf.nodes) {
        node.ring1 = Some(Ipv4Addr::new(192, 0, 2, low).into());
    }
    let text = render(&conf).unwrap();
    assert!(text.contains("link_mode: active\n"), "{text}");
    assert!(text.contains("linknumber: 0\n") && text.contains("linknumber: 1\n"), "{text}");
    assert_eq!(text.matches("knet_ping_timeout: 1700\n").count(), 2, "{text}");
}

/// Nodes with older versions write these values, and Corosync needs the same on all nodes.
#[test]
fn each_profile_writes_its_released_timeouts() {
    for (profile, nodes, [token, consensus, join, hold]) in [
        (Profile::Metal, 8, [200, 60, 50, 26]),
        (Profile::Metal, 9, [200, 240, 160, 26]),
        (Profile::Fast, 8, [300, 100, 50, 46]),
        (Profile::Fast, 9, [300, 360, 200, 46]),
        (Profile::Lan, 8, [850, 250, 50, 60]),
        (Profile::Lan, 9, [850, 1200, 200, 60]),
        (Profile::Wan, 8, [3000, 600, 50, 280]),
        (Profile::Wan, 9, [3000, 3600, 200, 280]),
    ] {
        let ids: Vec<u32> = (1..=nodes).collect();
        let text = render(&CorosyncConf { profile, ..conf(&ids) }).unwrap();
        for (key, value) in [("token", token), ("consensus", consensus), ("join", join), ("hold", hold)] {
            assert!(text.contains(&format!(" {key}: {value}\n")), "{key} is not {value}: {text}");
        }
    }
}

proptest! {
    /// Any name is either refused or leaves the lines of the file as they are.
    #[test]
    fn no_name_can_add_a_line(cluster in any::<String>(), name in "[ -~\\n\\r\\t]{0,70}") {
        let mut attacked = conf(&[1, 2]);
        attacked.cluster_name = cluster;
        attacked.nodes[1].name = name;
        if let Ok(text) = render(&attacked) {
            let harmless = render(&conf(&[1, 2])).unwrap();
            prop_assert_eq!(text.lines().count(), harmless.lines().count());
        }
    }
}

#[test]
fn only_a_short_consensus_timeout_keeps_a_single_link_through_an_absence() {
    let cases = [
        (Profile::Metal, false, 30_000),
        (Profile::Fast, false, 30_000),
        (Profile::Metal, true, 400),
        (Profile::Lan, false, 1700),
    ];
    for (profile, has_two_links, timeout) in cases {
        assert_eq!(ping_timeout_ms(Timing::new(profile, 3), has_two_links), timeout, "{profile:?}");
    }
}

#[test]
fn a_long_consensus_timeout_allows_fewer_pings() {
    for (profile, nodes, interval, timeout) in [
        (Profile::Lan, 8, 190, 1700),
        (Profile::Lan, 9, 790, 6400),
        (Profile::Wan, 3, 390, 6000),
        (Profile::Fast, 9, 190, 30_000),
    ] {
        let text = render(&CorosyncConf { profile, ..conf(&(1..=nodes).collect::<Vec<_>>()) }).unwrap();
        assert!(
            text.contains(&format!("knet_ping_interval: {interval}\n        knet_ping_timeout: {timeout}\n")),
            "{text}"
        );
    }
}

#[test]
fn more_nodes_send_fewer_messages_at_a_time() {
    assert_eq!([1, 3, 8, 16].map(|nodes| max_messages(Timing::new(Profile::Lan, nodes))), [17, 17, 5, 2]);
}
