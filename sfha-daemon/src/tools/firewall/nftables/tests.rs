use super::*;

/// A new connection to the mesh API.
fn join() -> Packet {
    let arrival = Arrival::Tunnel("10.100.0.0/24".parse().ok());
    Packet { arrival, ipv6: false, protocol: Protocol::Tcp, port: 7777, ends: None }
}

/// An input chain with these rules, separated by `;`, and chains that it can jump to.
fn ruleset(policy: &str, rules: &str) -> Ruleset {
    Ruleset::parse(&format!(
        "table inet filter {{\nset ports {{\ntype inet_service\nelements = {{ 7777 }}\n}}\n\
         chain input {{\ntype filter hook input priority filter; policy {policy};\n{}\n}}\n\
         chain forward {{\ntype filter hook forward priority filter; policy drop;\n}}\n\
         chain open {{\ntcp dport 7777 accept\n}}\nchain empty {{\n}}\nchain closed {{\nreject\n}}\n}}\n",
        rules.replace(';', "\n")
    ))
}

#[test]
fn a_packet_passes_only_if_a_rule_that_applies_to_it_accepts_it() {
    for (rules, passes) in [
        ("", false),
        ("udp dport 51820 accept", false),
        ("iifname \"wg-sfha\" tcp dport 7777 counter packets 0 bytes 0 accept comment \"a drop\"", true),
        ("iifname \"eth0\" tcp dport 7777 accept", false),
        ("iifname != \"eth0\" accept", true),
        ("iifname { \"lo\", \"wg*\" } accept", true),
        ("udp dport 7777 accept", false),
        ("tcp dport { 22, 7000-8000 } accept", true),
        ("tcp dport 17777 accept", false),
        ("tcp dport @ports accept", true),
        ("meta l4proto { tcp, udp } th dport 7777 accept", true),
        (
            "meta l4proto { icmp, ipv6-icmp } accept; icmp type echo-request accept; tcp dport 7777 drop",
            false,
        ),
        ("ct state established,related accept; ct status dnat accept; udp dport 7777 accept", false),
        ("ct state vmap { invalid : drop, established : accept }; tcp dport 7777 accept", true),
        ("iifname vmap { \"lo\" : accept, \"wg-sfha\" : jump open }", true),
        ("iifname vmap { \"lo\" : accept, \"eth0\" : jump open }", false),
        ("ip saddr 10.0.0.0/8 accept", true),
        ("ip saddr 192.0.2.7 accept", false),
        ("ip saddr 10.100.0.2 tcp dport 7777 accept", true),
        ("ip6 saddr ::/0 accept; meta nfproto ipv6 accept", false),
        ("tcp dport 7777 drop; accept", false),
        ("ip saddr @banned drop; accept", true),
        ("meta mark 0x1 accept", false),
        ("tcp dport 7777 limit rate 5/second accept", true),
        ("jump empty; jump open", true),
        ("goto empty; jump open", false),
        ("jump closed; jump open", false),
        ("jump input", false),
    ] {
        assert_eq!(ruleset("drop", rules).dropped_by(&join()).is_none(), passes, "{rules}");
    }
}

#[test]
fn a_chain_is_closed_by_its_policy_or_by_its_last_rule() {
    for (policy, rules, closed) in [
        ("drop", "", true),
        ("accept", "", false),
        ("accept", "ip saddr 1.2.3.4 drop", false),
        ("accept", "counter packets 0 bytes 0 reject with icmp port-unreachable", true),
        ("accept", "log prefix \"dropped: \" drop", true),
    ] {
        let chain = ruleset(policy, rules).dropped_by(&join());
        assert_eq!(chain.as_deref(), closed.then_some("inet filter input"), "{policy}: {rules}");
    }
}

#[test]
fn a_rule_for_the_tunnel_opens_no_port_outside() {
    let outside = Packet { arrival: Arrival::Outside, ..join() };
    for (rules, passes) in [
        ("iifname \"wg-sfha\" tcp dport 7777 accept; iif \"lo\" accept", false),
        ("iifname \"eth0\" ip saddr 192.0.2.0/24 tcp dport 7777 accept", true),
        ("iifname \"eth0\" jump open", true),
        ("ip saddr 192.0.2.7 accept", false),
    ] {
        assert_eq!(ruleset("drop", rules).dropped_by(&outside).is_none(), passes, "{rules}");
    }
}

/// The input chains of firewalld 1.3 with a zone for the tunnel.
#[test]
fn firewalld_opens_a_port_only_in_the_zone_of_the_interface() {
    let text = include_str!("firewalld.nft");
    let passes = |text: &str, packet: Packet| Ruleset::parse(text).dropped_by(&packet).is_none();
    let mesh = Packet { arrival: Arrival::Outside, protocol: Protocol::Udp, port: 51820, ..join() };
    assert!(passes(text, join()) && passes(text, mesh));
    assert!(!passes(text, Packet { port: 22, ..join() }));
    assert!(!passes(text, Packet { arrival: Arrival::Outside, ..join() }));
    assert!(!passes(&text.replace("wg-sfha", "wg0"), join()));
}

#[test]
fn a_relayed_packet_passes_the_forward_chains() {
    let relayed = Packet { arrival: Arrival::Relayed("10.100.0.0/24".parse().ok()), ..join() };
    assert_eq!(ruleset("accept", "").dropped_by(&relayed).as_deref(), Some("inet filter forward"));
    for (rule, passes) in [
        ("oifname \"docker0\" accept", false),
        ("iifname \"wg-sfha\" oifname \"wg-sfha\" accept", true),
        ("ip saddr 10.100.0.0/24 ip daddr 10.100.0.0/24 accept", true),
    ] {
        let text = format!(
            "table ip filter {{\nchain FORWARD {{\ntype filter hook forward priority 0; policy drop;\n{rule}\n}}\n}}"
        );
        assert_eq!(Ruleset::parse(&text).dropped_by(&relayed).is_none(), passes, "{rule}");
    }
}
