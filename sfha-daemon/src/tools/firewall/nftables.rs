//! What the output of `nft list ruleset` (nft(8)) does to the first packet of an incoming connection. It has the rules
//! of ufw, firewalld and iptables, too, unless they use the legacy iptables backend.
//!
//! Only the usual conditions are understood. A rule with any other one may or may not match.
//!
//! `nft -j` cannot replace the text. For the rules of iptables-nft, which ufw and Docker use, nft 1.0.6 (Debian 12)
//! translates matches only in the text: `tcp dport { 22, 7777 }` is `{"xt": {"type": "match", "name": "multiport"}}` in
//! JSON, without the ports. The states of `conntrack` and the types of `addrtype` are lost, too.

use std::net::IpAddr;

use ipnet::IpNet;
use sfha_proto::firewall::{FirewallTool, Way};

use crate::storage::paths::INTERFACE;

/// The kernel's limit for nested jumps (`NFT_JUMP_STACK_SIZE`).
const MAX_DEPTH: usize = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Tcp,
    Udp,
}

impl Protocol {
    pub fn name(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arrival {
    /// On `wg-sfha`, from and to the mesh network, if that is known.
    Tunnel(Option<IpNet>),
    /// The same, but for another node.
    Relayed(Option<IpNet>),
    /// On any other interface but the loopback.
    Outside,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Packet {
    pub arrival: Arrival,
    pub ipv6: bool,
    pub protocol: Protocol,
    pub port: u16,
    /// For a port that is opened to single nodes.
    pub ends: Option<Ends>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    pub from: IpAddr,
    pub to: IpAddr,
}

impl Packet {
    /// The same but for its addresses.
    pub fn is_like(&self, other: &Self) -> bool {
        Self { ends: other.ends, ..*self } == *other
    }

    pub fn way(&self) -> Way {
        match self.arrival {
            Arrival::Outside => Way::Outside,
            Arrival::Tunnel(_) => Way::Tunnel,
            Arrival::Relayed(_) => Way::Relay,
        }
    }

    /// Such as `7777/tcp`. A relayed packet stands for all ports.
    pub fn port_name(&self) -> Option<String> {
        (self.way() != Way::Relay).then(|| format!("{}/{}", self.port, self.protocol.name()))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ruleset {
    chains: Vec<Chain>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Chain {
    /// `FAMILY NAME`
    table: String,
    name: String,
    /// Where it filters packets; empty if it is only jumped to.
    hook: String,
    /// `type filter hook … priority …`, if it has a hook.
    declaration: String,
    drops_by_default: bool,
    rules: Vec<Vec<String>>,
}

/// Whether a rule applies to a packet. A rule has the lowest value of its conditions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    No,
    Maybe,
    Yes,
}

impl From<bool> for Match {
    fn from(matches: bool) -> Self {
        if matches { Self::Yes } else { Self::No }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Accept,
    Drop,
    Return,
}

impl Ruleset {
    pub fn parse(text: &str) -> Self {
        let (mut chains, mut table, mut open) = (Vec::new(), String::new(), None::<Chain>);
        for line in text.lines().map(str::trim) {
            match (&line.split(' ').collect::<Vec<_>>()[..], &mut open) {
                (["table", family, name, ..], None) => table = format!("{family} {name}"),
                (["chain", name, ..], None) => {
                    open = Some(Chain { table: table.clone(), name: (*name).to_owned(), ..Chain::default() });
                }
                (["}"], _) => chains.extend(open.take()),
                (["type", "filter", "hook", hook, ..], Some(chain)) => {
                    chain.hook = (*hook).to_owned();
                    line.split(';').next().unwrap_or(line).clone_into(&mut chain.declaration);
                    chain.drops_by_default = line.ends_with("policy drop;");
                }
                (_, Some(chain)) => chain.rules.extend(without_verdict_map(words(line))),
                (_, None) => {}
            }
        }
        Self { chains }
    }

    /// The program that has made these rules.
    pub fn tool(&self) -> FirewallTool {
        let mut managers = [FirewallTool::Firewalld, FirewallTool::Ufw].into_iter();
        managers.find(|tool| self.has_name(tool.as_str())).unwrap_or(FirewallTool::Nftables)
    }

    /// Whether a table or chain has a name that begins like this.
    pub fn has_name(&self, start: &str) -> bool {
        let names =
            |chain: &Chain| chain.table.split(' ').chain([&*chain.name]).any(|it| it.starts_with(start));
        self.chains.iter().any(names)
    }

    /// `FAMILY TABLE` and `type filter hook … priority …` of one of the chains of [`Self::dropping`].
    pub fn declaration(&self, chain: &str) -> Option<(&str, &str)> {
        let found = self.chains.iter().find(|it| chain.rsplit_once(' ') == Some((&it.table, &it.name)))?;
        Some((&found.table, &found.declaration))
    }

    /// The first of [`Self::dropping`].
    pub fn dropped_by(&self, packet: &Packet) -> Option<String> {
        self.dropping(packet).next()
    }

    /// `FAMILY TABLE CHAIN` of each chain that drops the packet.
    pub fn dropping<'a>(&'a self, packet: &'a Packet) -> impl Iterator<Item = String> + 'a {
        let hook = if packet.way() == Way::Relay { "forward" } else { "input" };
        let own_family = if packet.ipv6 { "ip6 " } else { "ip " };
        let applies = move |chain: &&Chain| {
            chain.hook == hook && ["inet ", own_family].iter().any(|it| chain.table.starts_with(it))
        };
        let drops = move |chain: &&Chain| match self.walk(chain, packet, false, 0) {
            Outcome::Return => chain.drops_by_default,
            outcome => outcome == Outcome::Drop,
        };
        self.chains
            .iter()
            .filter(applies)
            .filter(drops)
            .map(|chain| format!("{} {}", chain.table, chain.name))
    }

    /// A rule that may match only counts if it accepts the packet by its port: one for a trusted host does not open
    /// sfha's ports, and one for a banned host does not close them. `unsure`: such a rule has jumped to this chain.
    fn walk(&self, chain: &Chain, packet: &Packet, unsure: bool, depth: usize) -> Outcome {
        for rule in &chain.rules {
            let rule: Vec<&str> = rule.iter().map(String::as_str).collect();
            let (matches, verdict) = conditions(&rule, packet);
            let unsure = (unsure || matches == Match::Maybe) && !rule.contains(&"dport");
            let enter = |name: &str| {
                let next = self.chains.iter().find(|next| next.table == chain.table && next.name == name);
                let next = next.filter(|_| depth < MAX_DEPTH);
                next.map_or(Outcome::Return, |next| self.walk(next, packet, unsure, depth + 1))
            };
            let outcome = match verdict {
                _ if matches == Match::No => continue,
                ["accept", ..] if !unsure => Outcome::Accept,
                ["drop" | "reject", ..] | ["xt", "target", "REJECT", ..] => Outcome::Drop,
                ["return", ..] => Outcome::Return,
                ["goto", name, ..] => enter(name),
                ["jump", name, ..] => match enter(name) {
                    Outcome::Return => continue,
                    outcome => outcome,
                },
                _ => continue,
            };
            if matches == Match::Yes || outcome == Outcome::Accept {
                return outcome;
            }
        }
        Outcome::Return
    }
}

/// The words of a rule, without quotes. A text in quotes and a set in braces are one word each.
fn words(rule: &str) -> Vec<String> {
    let (mut words, mut word, mut quoted, mut in_set) = (Vec::new(), String::new(), false, false);
    for c in rule.chars() {
        match c {
            '"' => quoted = !quoted,
            '{' | '}' if !quoted => in_set = c == '{',
            ' ' if !quoted && !in_set => words.push(std::mem::take(&mut word)),
            c => word.push(c),
        }
    }
    words.push(word);
    words
}

/// One rule for each entry of `vmap { VALUE : VERDICT, … }`, or the rule itself.
fn without_verdict_map(rule: Vec<String>) -> Vec<Vec<String>> {
    let at = rule.iter().position(|word| word == "vmap");
    let Some((at, entries)) = at.and_then(|at| Some((at, rule.get(at + 1)?))) else { return vec![rule] };
    let expand = |entry: &str| {
        // A named map has no entries here.
        let (value, verdict) = entry.trim().split_once(" : ").unwrap_or((entry, "accept"));
        [&rule[..at], &[value.to_owned()], &words(verdict)].concat()
    };
    entries.split(',').map(expand).collect()
}

/// Whether a rule applies, and its words from the verdict on.
fn conditions<'r>(mut rule: &'r [&'r str], packet: &Packet) -> (Match, &'r [&'r str]) {
    let protocol = packet.protocol.name();
    let family = |name: &str| Match::from((name == "ip6") == packet.ipv6);
    let mut all = Match::Yes;
    loop {
        let (found, rest) = match rule {
            [] | ["accept" | "drop" | "reject" | "return" | "jump" | "goto", ..] => return (all, rule),
            ["xt", "target", ..] => return (all, rule),
            ["counter", "packets", _, "bytes", _, rest @ ..]
            | ["prefix" | "level" | "comment", _, rest @ ..]
            | ["log", rest @ ..] => (Match::Yes, rest),
            ["iifname" | "iif" | "oifname" | "oif", rest @ ..] => {
                compare(rest, |name| is_interface(name, packet.arrival))
            }
            ["meta", "l4proto", rest @ ..] => compare(rest, |name| (name == protocol).into()),
            ["meta", "nfproto", rest @ ..] => compare(rest, |name| ((name == "ipv6") == packet.ipv6).into()),
            ["ct", "state", rest @ ..] => compare(rest, |state| (state == "new").into()),
            ["ct", "status", "dnat", rest @ ..] | ["icmp" | "icmpv6", rest @ ..] => (Match::No, rest),
            ["fib", "daddr", "type", rest @ ..] => compare(rest, |kind| (kind == "local").into()),
            [header @ ("tcp" | "udp" | "th"), "dport", rest @ ..] => {
                all = all.min([protocol, "th"].contains(header).into());
                compare(rest, |ports| has_port(ports, packet.port))
            }
            [header @ ("ip" | "ip6"), "protocol" | "nexthdr", rest @ ..] => {
                all = all.min(family(header));
                compare(rest, |name| (name == protocol).into())
            }
            [header @ ("ip" | "ip6"), field @ ("saddr" | "daddr"), rest @ ..] => {
                all = all.min(family(header));
                let known = packet.ends.map(|ends| if *field == "saddr" { ends.from } else { ends.to });
                compare(rest, |addresses| has_address(addresses, known, packet.arrival))
            }
            [_, rest @ ..] => (Match::Maybe, rest),
        };
        (all, rule) = (all.min(found), rest);
    }
}

/// Evaluates `[!=] VALUES`, and returns the words after it.
fn compare<'r>(words: &'r [&'r str], test: impl Fn(&str) -> Match) -> (Match, &'r [&'r str]) {
    match words {
        ["!=", values, rest @ ..] => match one_of(values, test) {
            Match::Maybe => (Match::Maybe, rest),
            found => ((found == Match::No).into(), rest),
        },
        [values, rest @ ..] => (one_of(values, test), rest),
        [] => (Match::Maybe, words),
    }
}

fn one_of(values: &str, test: impl Fn(&str) -> Match) -> Match {
    // Named sets and concatenations.
    let is_unknown = |value: &str| value.starts_with('@') || value == "." || value.contains(' ');
    let each =
        values.split(',').map(str::trim).map(|it| if is_unknown(it) { Match::Maybe } else { test(it) });
    each.max().unwrap_or(Match::Maybe)
}

fn is_interface(name: &str, arrival: Arrival) -> Match {
    let is_tunnel = name.strip_suffix('*').map_or(name == INTERFACE, |start| INTERFACE.starts_with(start));
    match arrival {
        Arrival::Tunnel(_) | Arrival::Relayed(_) => is_tunnel.into(),
        Arrival::Outside if is_tunnel || name == "lo" => Match::No,
        Arrival::Outside => Match::Maybe,
    }
}

fn has_port(ports: &str, port: u16) -> Match {
    let (first, last) = ports.split_once('-').unwrap_or((ports, ports));
    match (first.parse(), last.parse()) {
        (Ok(first), Ok(last)) => (first..=last).contains(&port).into(),
        _ => Match::Maybe,
    }
}

fn has_address(addresses: &str, known: Option<IpAddr>, arrival: Arrival) -> Match {
    let network = addresses.parse().or_else(|_| addresses.parse::<IpAddr>().map(IpNet::from));
    if let (Ok(network), Some(address)) = (&network, known) {
        return network.contains(&address).into();
    }
    let (Arrival::Tunnel(Some(mesh)) | Arrival::Relayed(Some(mesh))) = arrival else { return Match::Maybe };
    match network {
        Ok(network) if network.contains(&mesh) => Match::Yes,
        Ok(network) if !mesh.contains(&network) => Match::No,
        _ => Match::Maybe,
    }
}

#[cfg(test)]
mod tests;
