//! The commands that let packets pass, and those that undo them. No IO.

use sfha_proto::firewall::FirewallTool;

use super::nftables::{Arrival, Packet, Ruleset};
use crate::storage::paths::INTERFACE;

/// A program and its arguments.
pub type Words = Vec<String>;

/// Ends the rules that sfha has given to ufw, as ufw prints them.
const UFW_MARK: &str = " comment 'sfha'";

/// sfha's policies in firewalld, and where their packets go. A zone of its own would take from the mesh what the default
/// zone allows.
const POLICIES: [(&str, &str); 2] = [("sfha", "HOST"), ("sfha-relay", "ANY")];

/// The program that manages the firewall. It overwrites or locks its chains.
#[derive(Debug)]
pub enum Manager {
    /// With the output of `ufw show added`.
    Ufw {
        added: String,
    },
    /// With that of `firewall-cmd --permanent --list-all-policies`.
    Firewalld {
        policies: String,
    },
    None,
}

impl Manager {
    pub fn tool(&self) -> FirewallTool {
        match self {
            Self::Ufw { .. } => FirewallTool::Ufw,
            Self::Firewalld { .. } => FirewallTool::Firewalld,
            Self::None => FirewallTool::Nftables,
        }
    }

    /// Whether its rules decide in that chain, `FAMILY TABLE CHAIN`.
    pub fn owns(&self, chain: &str) -> bool {
        match self {
            Self::Ufw { .. } => chain.starts_with("ip filter ") || chain.starts_with("ip6 filter "),
            Self::Firewalld { .. } => chain.starts_with("inet firewalld "),
            Self::None => false,
        }
    }

    /// The commands that add the rules which it lacks for these packets.
    pub fn open(&self, packets: &[Packet]) -> Vec<Words> {
        match self {
            Self::Ufw { added } => {
                let is_new =
                    |rule: &String| added.lines().all(|line| line.split(" comment ").next() != Some(rule));
                let rules = packets.iter().map(ufw_rule).filter(is_new);
                rules.map(|rule| words(&format!("{rule} comment sfha"))).collect()
            }
            Self::Firewalld { policies } => {
                let is_relayed = |packet: &&Packet| matches!(packet.arrival, Arrival::Relayed(_));
                let (relayed, own): (Vec<&Packet>, Vec<&Packet>) = packets.iter().partition(is_relayed);
                let each = POLICIES.into_iter().zip([own, relayed]);
                with_reload(each.flat_map(|(policy, packets)| add_to_policy(policies, policy, &packets)))
            }
            Self::None => Vec::new(),
        }
    }

    /// The commands that remove all that [`Self::open`] has ever added.
    pub fn close(&self) -> Vec<Words> {
        match self {
            Self::Ufw { added } => {
                let own = added.lines().filter_map(|line| line.strip_suffix(UFW_MARK));
                own.map(|rule| words(&rule.replacen(" allow ", " delete allow ", 1))).collect()
            }
            Self::Firewalld { policies } => {
                let own = POLICIES.iter().filter(|(name, _)| policy(policies, name).is_some());
                with_reload(
                    own.map(|(name, _)| words(&format!("firewall-cmd --permanent --delete-policy={name}"))),
                )
            }
            Self::None => Vec::new(),
        }
    }
}

/// As ufw prints it.
fn ufw_rule(Packet { arrival, protocol, port, ends, .. }: &Packet) -> String {
    let protocol = protocol.name();
    let from = ends.map(|ends| format!(" from {}", ends.from)).unwrap_or_default();
    match arrival {
        Arrival::Outside if ends.is_some() => format!("ufw allow{from} to any port {port} proto {protocol}"),
        Arrival::Outside => format!("ufw allow {port}/{protocol}"),
        Arrival::Tunnel(_) => {
            format!("ufw allow in on {INTERFACE}{from} to any port {port} proto {protocol}")
        }
        Arrival::Relayed(_) => format!("ufw route allow in on {INTERFACE} out on {INTERFACE}"),
    }
}

fn add_to_policy(policies: &str, (name, egress): (&str, &str), packets: &[&Packet]) -> Vec<Words> {
    let known = policy(policies, name);
    let settings = packets.iter().filter_map(|packet| firewalld_setting(packet));
    let new = settings.filter(|(_, value)| known.is_none_or(|known| !known.contains(value)));
    let options: Vec<String> = new.map(|(option, value)| format!("--add-{option}={value}")).collect();
    if options.is_empty() {
        return Vec::new();
    }
    let create = known.is_none().then(|| words(&format!("firewall-cmd --permanent --new-policy={name}")));
    // firewall-cmd takes one kind of option at a time.
    let (ports, rules) = options.into_iter().partition(|option| option.starts_with("--add-port="));
    let kinds = [
        vec!["--add-ingress-zone=ANY".to_owned()],
        vec![format!("--add-egress-zone={egress}")],
        ports,
        rules,
    ];
    let add =
        |options: Words| [words(&format!("firewall-cmd --permanent --policy={name}")), options].concat();
    create.into_iter().chain(kinds.into_iter().filter(|options| !options.is_empty()).map(add)).collect()
}

/// A policy knows no interfaces, so the mesh is recognised by its addresses. `None` if these are not known.
fn firewalld_setting(packet: &Packet) -> Option<(&'static str, String)> {
    let Packet { arrival, protocol, port, ipv6, ends } = packet;
    let (family, protocol) = (if *ipv6 { "ipv6" } else { "ipv4" }, protocol.name());
    let on_port = format!(r#" port port="{port}" protocol="{protocol}""#);
    let (from, to, only) = match (*arrival, ends) {
        (_, Some(ends)) => (ends.from.into(), ends.to.into(), on_port),
        (Arrival::Outside, _) => return Some(("port", format!("{port}/{protocol}"))),
        (Arrival::Tunnel(network), _) => (network?, network?, on_port),
        (Arrival::Relayed(network), _) => (network?, network?, String::new()),
    };
    let between = format!(r#"source address="{from}" destination address="{to}""#);
    Some(("rich-rule", format!(r#"rule family="{family}" {between}{only} accept"#)))
}

/// The paragraph of a policy in the list of all.
fn policy<'a>(policies: &'a str, name: &str) -> Option<&'a str> {
    policies.split("\n\n").find(|policy| policy.split_whitespace().next() == Some(name))
}

fn with_reload(commands: impl Iterator<Item = Words>) -> Vec<Words> {
    let mut commands: Vec<Words> = commands.collect();
    if !commands.is_empty() {
        commands.push(words("firewall-cmd --reload"));
    }
    commands
}

/// The commands that let these packets pass the chains that no manager owns.
///
/// Each chain is declared before its rules, which changes nothing if it exists. The lines are also meant for
/// `nftables.conf`, where a chain such as Docker's does not exist yet, and one error keeps the whole file from loading.
pub fn nft(rules: &Ruleset, manager: &Manager, packets: &[Packet]) -> Vec<Words> {
    let mut commands = Vec::new();
    for packet in packets {
        for chain in rules.dropping(packet).filter(|chain| !manager.owns(chain)) {
            let Some((table, declaration)) = rules.declaration(&chain) else { continue };
            let add_chain = [words(&format!("nft add chain {chain}")), vec![format!("{{ {declaration}; }}")]];
            for command in
                [words(&format!("nft add table {table}")), add_chain.concat(), nft_rule(&chain, packet)]
            {
                if !commands.contains(&command) {
                    commands.push(command);
                }
            }
        }
    }
    commands
}

fn nft_rule(chain: &str, Packet { arrival, protocol, port, ends, .. }: &Packet) -> Words {
    let from =
        ends.map(|ends| format!("{} saddr {} ", if ends.from.is_ipv6() { "ip6" } else { "ip" }, ends.from));
    let port = from.unwrap_or_default() + &format!("{} dport {port}", protocol.name());
    let conditions = match arrival {
        Arrival::Outside => port,
        Arrival::Tunnel(_) => format!("iifname {INTERFACE} {port}"),
        Arrival::Relayed(_) => format!("iifname {INTERFACE} oifname {INTERFACE}"),
    };
    words(&format!("nft insert rule {chain} {conditions} accept"))
}

fn words(line: &str) -> Words {
    line.split(' ').map(str::to_owned).collect()
}

/// As it is typed in a shell.
pub fn line(words: &[impl AsRef<str>]) -> String {
    let quoted = |word: &str| match word.chars().all(|c| c.is_ascii_alphanumeric() || "-_=/.:".contains(c)) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    };
    words.iter().map(|word| quoted(word.as_ref())).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::super::Layout;
    use super::*;

    fn mesh(network: &str) -> Vec<Packet> {
        Layout::Mesh { port: 51820, network: network.parse().ok(), is_ipv6: false, has_lan_link: false }
            .packets()
    }

    fn lines(commands: &[Words]) -> Vec<String> {
        commands.iter().map(|words| line(words)).collect()
    }

    #[test]
    fn the_rules_of_an_operator_are_neither_added_again_nor_removed() {
        let added = "Added user rules:\nufw allow 22/tcp\nufw allow 51820/udp comment 'vpn'\n\
                     ufw allow in on wg-sfha to any port 7777 proto tcp comment 'sfha'\n\
                     ufw route allow in on wg-sfha out on wg-sfha comment 'sfha'\n";
        let ufw = Manager::Ufw { added: added.to_owned() };
        assert_eq!(
            lines(&ufw.open(&mesh(""))),
            [7777, 5405]
                .map(|port| format!("ufw allow in on wg-sfha to any port {port} proto udp comment sfha"))
        );
        assert_eq!(
            lines(&ufw.close()),
            [
                "ufw delete allow in on wg-sfha to any port 7777 proto tcp",
                "ufw route delete allow in on wg-sfha out on wg-sfha"
            ]
        );
    }

    #[test]
    fn firewalld_opens_the_ports_of_the_tunnel_for_the_mesh_only() {
        let other = "allow-host-ipv6 (active)\n  ports: 51820/udp\n";
        let new = Manager::Firewalld { policies: other.to_owned() };
        let unknown_mesh = lines(&new.open(&mesh("")));
        assert!(
            unknown_mesh.len() == 5 && unknown_mesh[3].ends_with("=sfha --add-port=51820/udp"),
            "{unknown_mesh:?}"
        );
        assert_eq!(new.close(), Vec::<Words>::new());

        let begun = Manager::Firewalld { policies: format!("{other}\nsfha (active)\n  ports: 51820/udp\n") };
        let rest = lines(&begun.open(&mesh("fd00::/64")));
        let rule = r#"'--add-rich-rule=rule family="ipv6" source address="fd00::/64" destination address="fd00::/64""#;
        assert!(rest[2].matches(rule).count() == 3 && !rest.concat().contains("51820"), "{rest:?}");
        assert!(rest[6].ends_with(&format!("=sfha-relay {rule} accept'")), "{rest:?}");
        assert_eq!(
            lines(&begun.close()),
            ["firewall-cmd --permanent --delete-policy=sfha", "firewall-cmd --reload"]
        );
    }
}
