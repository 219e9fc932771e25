//! Files that keepalived refuses, or reads in another way than they are meant.

use super::*;

fn instance(name: &str, addresses: &str, rest: &str) -> String {
    format!("vrrp_instance {name} {{\ninterface eth0\nvirtual_ipaddress {{\n{addresses}\n}}\n{rest}\n}}\n")
}

fn losses(imported: &Imported) -> Vec<(usize, Reason)> {
    let costly = imported.left_out.iter().filter(|left| left.reason.cost() != Cost::Nothing);
    costly.map(|left| (left.line, left.reason)).collect()
}

#[test]
fn a_missing_brace_is_named_and_the_rest_is_read() {
    let (a, b) = (instance("A", "10.0.0.1", ""), instance("B", "10.0.0.2", ""));
    for (a, loss) in [
        (a.replacen('}', "", 1), (1, Reason::MissingBrace)),
        (a.replace("interface eth0", "authentication {"), (2, Reason::MissingBrace)),
        (a + "}\n", (8, Reason::ExtraBrace)),
    ] {
        let imported = import(&(a + &b));
        assert_eq!((imported.vips, losses(&imported)), (2, vec![loss]));
    }
}

#[test]
fn what_is_meant_is_converted_and_reported() {
    let masks = import(&instance("A", "10.0.0.1/255.255.255.0\n10.0.0.2 netmask 255.255.255.0", ""));
    assert_eq!(masks.yaml.matches("cidr: 24").count(), 2);
    assert_eq!(losses(&masks), [(4, Reason::Netmask), (5, Reason::Netmask)]);
    let both = instance("A", "10.0.0.1", "") + &instance("B", "10.0.0.2", "state MASTER");
    let group = import(&format!("vrrp_sync_group G {{\nA\nB\n}}\n{both}"));
    assert!(group.yaml.contains("group: [A, B]"), "{}", group.yaml);
    assert_eq!(losses(&group), [(2, Reason::Grouped), (3, Reason::Grouped)]);
    assert!(
        import("vrrp_script a { script \"</dev/tcp/127.0.0.1/22\" }").yaml.contains("target: 127.0.0.1:22")
    );
}

#[test]
fn a_line_that_is_lost_has_its_reason() {
    for (line, reason) in [
        ("$VIP", Reason::Variable),
        ("${NET}.1/24", Reason::Variable),
        ("{{ vip }}/24", Reason::Variable),
        ("10.0.0.2 dev $IF", Reason::Variable),
        ("10.0.0.2 10.0.0.3", Reason::SecondAddress),
        ("fe80::1/64", Reason::Duplicate),
        ("includer more.conf", Reason::Include),
        ("include conf.d/*.conf", Reason::Include),
        ("@lb2 priority 5", Reason::UnknownHost),
        ("~SEQ(N, 1, 0, 2) 10.0.0.${N}", Reason::Invalid),
    ] {
        let imported = import(&instance("A", &format!("fe80::1/64\n{line}"), ""));
        assert_eq!(losses(&imported), [(5, reason)], "{line}");
        assert!(!imported.yaml.contains(['$', '{']), "{}", imported.yaml);
    }
}

#[test]
fn a_link_local_address_is_a_vip_on_each_of_its_interfaces() {
    let imported = import(&instance("A", "fe80::1/64 dev eth1\nfe80::1/64 dev eth2", ""));
    assert_eq!(
        (losses(&imported), imported.yaml.matches("fe80::1").count()),
        (vec![], 2),
        "{}",
        imported.yaml
    );
}

#[test]
fn a_check_that_would_fail_on_healthy_nodes_moves_no_vip() {
    for (body, reason) in [
        ("script \"/bin/check ${DB}\"", Reason::Variable),
        ("script \"/usr/bin/sudo /bin/check\"", Reason::Sudo),
        ("script /bin/check\nweight 0 reverse", Reason::Tracking),
    ] {
        let imported = import(&format!(
            "vrrp_script c {{\n{body}\n}}\n{}",
            instance("A", "10.0.0.1", "track_script { c }")
        ));
        assert!(losses(&imported).iter().any(|(_, found)| *found == reason), "{imported:?}");
        assert!(!imported.yaml.contains("check:"), "{}", imported.yaml);
    }
}

#[test]
fn a_process_is_looked_for_by_its_exact_name_or_command() {
    for (body, wanted) in [
        ("process php-fpm8.2", r#""-x", "php-fpm8\\.2"]"#),
        ("process /bin/app -d", r#""-f", "^/bin/app -d$"]"#),
        ("process /bin/app\nfull_command", r#""-f", "^/bin/app( |$)"]"#),
        ("process app\nterminate_delay 4", "failures_before_unhealthy: 5"),
    ] {
        let yaml = import(&format!("vrrp_track_process p {{\n{body}\n}}")).yaml;
        assert!(yaml.contains(wanted), "{yaml}");
    }
}

#[test]
fn no_password_is_shown() {
    let rest = "auth_pass $P\nauht_pas hush\nnotify \"/bin/tell hush\"\npreempt_delay $P\n@lb2 $P=hush\n$Q = hush\n@lb2 auth_pass hush";
    let imported = import(&format!("$P=hush\n{}", instance("A", "10.0.0.1\nauth_pass hush", rest)));
    assert!(!format!("{imported:?}").contains("hush"), "{imported:?}");
}

#[test]
fn line_ends_and_spaces_of_any_editor_give_the_same_result() {
    for saved in [
        format!("\u{feff}{USUAL}"),
        USUAL.replace('\n', "\r\n"),
        USUAL.replace('\n', "\r"),
        USUAL.replace(' ', "\u{a0}"),
        USUAL.replace('\n', "\0\n"),
        USUAL.replace("script", "\u{1b}[01;31m\u{1b}[Kscript\u{1b}[m\u{1b}[K"),
    ] {
        assert_eq!(import(&saved), import(USUAL));
    }
    let script = include_str!("../cases/script-quotes.conf");
    assert_eq!(import(&script.replace(' ', "\u{a0}")), import(script));
}

#[test]
fn addresses_beyond_the_limit_are_listed() {
    let addresses: Vec<String> = (0..2560).map(|n| format!("10.{}.{}.1", n / 256, n % 256)).collect();
    let imported = import(&instance("A", &addresses.join("\n"), ""));
    assert_eq!(
        (imported.vips, imported.left_out.len(), losses(&imported)[0]),
        (256, 2304, (260, Reason::TooMany))
    );
}

#[test]
fn include_reads_the_files_that_glob_finds_in_its_order() {
    const NAMES: [&str; 7] = ["b1", "a2", "a1", "ax", "a-", "a[", ".a1"];
    let host = |path: &str| NAMES.iter().position(|name| path == format!("/etc/keepalived/{name}"));
    let server = Server {
        list: &|_| NAMES.map(String::from).into(),
        read: &|path| Some(format!("10.0.0.{}", host(path)? + 1)),
        ..Server::named("lb1")
    };
    for (pattern, wanted, is_reported) in [
        ("a[0-9]", "a1 a2", false),
        ("[ba]1", "a1 b1", false),
        ("a[^12[]", "a- ax", false),
        ("a[]x-]", "a- ax", false),
        ("*[[:digit:]]", "a1 a2 b1", false),
        ("a[", "a[", false),
        (r"a\[", "a[", false),
        ("{b,a}1", "b1 a1", false),
        ("{a{x,[12]},b?}", "ax a1 a2 b1", false),
        ("{/etc/keepalived/b,a}1", "b1 a1", false),
        ("{c,a}1", "a1", true),
        ("a[3-9]", "", true),
        ("{a1,b1", "", true),
    ] {
        let text = instance("A", &format!("include {pattern}"), "");
        let imported = crate::keepalived::import(&text, &server).unwrap();
        let hosts = imported.yaml.lines().filter_map(|line| line.split_once("10.0.0.")?.1.parse().ok());
        let read: Vec<&str> = hosts.map(|host: usize| NAMES[host - 1]).collect();
        assert_eq!(read.join(" "), wanted, "{pattern}");
        assert_eq!(losses(&imported).contains(&(4, Reason::Include)), is_reported, "{pattern}");
    }
}

#[test]
fn a_file_that_expands_without_end_is_refused() {
    let server = Server { read: &|_| Some("include again".into()), ..Server::named("lb1") };
    for text in ["include again", "$A=${A}\n$A", "$A=${A} and a long text ${A}\n$A", "~SEQ(N, 99999999999) x"]
    {
        assert_eq!(crate::keepalived::import(text, &server), Err(TooLarge), "{text}");
    }
    for pattern in ["{a,b}".repeat(30), "[".repeat(100_000)] {
        let imported = crate::keepalived::import(&format!("include {pattern}"), &Server::named("lb1"));
        assert_eq!(imported, Err(TooLarge));
    }
}

#[test]
fn a_check_of_one_server_is_named_by_the_import_and_by_the_check_of_its_result() {
    for (script, named) in [
        ("/usr/bin/curl -fs http://10.7.0.1:8080/", Some("10.7.0.1")),
        ("/usr/bin/nc -z 10.7.0.2 80", Some("10.7.0.2")),
        ("</dev/tcp/10.7.0.1/80", Some("10.7.0.1")),
        ("/usr/bin/curl http://[2001:db8::3]:80/", Some("2001:db8::3")),
        ("/usr/bin/curl http://127.0.0.1/ http://10.7.0.11/", None),
    ] {
        let text = format!(
            "vrrp_script up {{\nscript \"{script}\"\n}}\nvrrp_instance a {{\nunicast_src_ip 10.7.0.1\n\
             unicast_peer {{ 10.7.0.2 }}\nvirtual_ipaddress {{ 10.7.0.9/24 }}\ntrack_script {{ up }}\n}}"
        );
        let addresses = ["2001:db8::3/64", "127.0.0.1/8"].map(|it| ("eth0".to_owned(), it.parse().unwrap()));
        let server = Server { addresses: &addresses, ..Server::named("lb1") };
        let imported = crate::keepalived::import(&text, &server).unwrap();
        let found = imported.left_out.iter().find(|it| it.reason == Reason::ServerAddress);
        assert_eq!(found.and_then(|it| it.what.strip_prefix("vrrp_script up ")), named, "{script}");

        let addresses = ["10.7.0.1", "10.7.0.2", "2001:db8::3", "127.0.0.1"].map(|it| it.parse().unwrap());
        let context = Context { addresses: &addresses, ..Context::default() };
        let findings = check(&(new_file("prod", "lb1", false) + &imported.yaml), &context).findings;
        assert_eq!(findings.first().and_then(|it| it.details["value"].as_str()), named, "{script}");
    }
}

#[test]
fn a_vip_keeps_its_interface_only_if_its_network_does_not_find_it() {
    let text = "vrrp_instance a {\ninterface eth0\nvirtual_ipaddress { 192.0.2.40/24 }\n}";
    for (interface, address, is_kept) in
        [("eth0", "192.0.2.1/24", false), ("eth1", "192.0.2.1/24", true), ("eth0", "192.0.2.40/24", true)]
    {
        let addresses = [(interface.to_owned(), address.parse().unwrap())];
        let imported =
            crate::keepalived::import(text, &Server { addresses: &addresses, ..Server::named("lb1") });
        assert_eq!(imported.unwrap().yaml.contains("interface: eth0"), is_kept, "{interface} {address}");
    }
}

#[test]
fn a_script_without_a_name_is_left_out() {
    let imported = import("vrrp_script {\nscript \"/bin/true\"\n}");
    assert_eq!((imported.checks, imported.left_out[0].reason), (0, Reason::Invalid));
}
