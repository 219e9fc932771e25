//! Commands as people type them: other words, and another order. A valid command line never changes its meaning.

use std::ffi::OsString;

use crate::model::values;

/// Options of all commands that a value follows.
const WITH_VALUE: [&str; 3] = ["--lang", "--socket", "--theme"];
const UNIT_TYPES: [&str; 6] = [".service", ".timer", ".mount", ".socket", ".path", ".target"];

/// The command line with sfha's own words for its command, if it has others. For a line that the parser has refused.
pub fn corrected(args: &[OsString]) -> Option<Vec<OsString>> {
    let text = |at: usize| args[at].to_str().unwrap_or_default();
    let mut places =
        (1..args.len()).filter(|at| !text(*at).starts_with('-') && !WITH_VALUE.contains(&text(at - 1)));
    let (first, second) = (places.next()?, places.next());
    let own = command(text(first), second.map(text))?;
    let mut line = args.to_vec();
    second.into_iter().for_each(|second| drop(line.remove(second)));
    line.splice(first..=first, own.split(' ').map(OsString::from));
    Some(line)
}

/// sfha's words for the first one or two of a command line.
pub fn command(first: &str, second: Option<&str>) -> Option<String> {
    let (noun, verb) = match (noun(first), second) {
        (Some(noun), Some(second)) => (noun, verb(second)),
        (Some(noun), None) if first.ends_with('s') => (noun, "list"),
        (Some(noun), None) => return (noun != first).then(|| noun.to_owned()),
        (None, Some(second)) => (noun(second)?, verb(first)),
        (None, None) => return (verb(first) == "list").then(|| "status".to_owned()),
    };
    let own = match (noun, verb) {
        ("node", "list") => "nodes",
        ("resource", "list") => "resources",
        ("check", "list") => "health",
        ("cluster", "list") => "status",
        ("mesh" | "peer", "list") => "mesh status",
        ("peer", "add") => "mesh add-peer",
        ("peer", "remove") => "mesh remove-peer",
        ("token", "list") => "mesh tokens",
        ("token", "add") => "mesh token",
        ("token", "remove" | "revoke") => "mesh revoke",
        ("node", "standby" | "unstandby") => verb,
        ("stonith" | "qdevice", "list") => return Some(format!("{noun} status")),
        ("vip" | "service" | "node" | "mesh" | "stonith" | "qdevice", _) => {
            return Some(format!("{noun} {verb}"));
        }
        _ => return None,
    };
    Some(own.to_owned())
}

fn noun(word: &str) -> Option<&'static str> {
    const NOUNS: [&str; 11] = [
        "vip", "service", "node", "resource", "check", "cluster", "mesh", "peer", "token", "stonith",
        "qdevice",
    ];
    let word = if word == "fencing" { "stonith" } else { word.trim_suffix('s') };
    NOUNS.into_iter().find(|noun| *noun == word)
}

fn verb(word: &str) -> &str {
    match word {
        "ls" | "show" | "get" | "status" => "list",
        "rm" | "del" | "delete" => "remove",
        "create" | "new" => "add",
        other => other,
    }
}

/// Name, address and interface of a VIP, wherever the address stands among them.
pub fn vip(name: String, address: String, interface: Option<String>) -> (String, String, Option<String>) {
    let is_address = |text: &str| values::ip(text).or_else(|_| values::cidr(text)).is_ok();
    match interface {
        _ if is_address(&address) => (name, address, interface),
        _ if is_address(&name) => (address, name, interface),
        Some(last) if is_address(&last) => (name, last, Some(address)),
        _ => (name, address, interface),
    }
}

/// Name and unit of a service, in either order. `nginx.service nginx` means the same in both, and stays.
pub fn service(name: String, unit: String) -> (String, String) {
    let is_unit = |text: &str| {
        text.starts_with(sfha_core::config::ocf::PREFIX)
            || text.starts_with(sfha_core::config::compose::PREFIX)
            || sfha_core::config::replicas::Driver::with_unit(text).is_some()
            || UNIT_TYPES.iter().any(|end| text.ends_with(end))
    };
    let is_swapped = is_unit(&name) && !is_unit(&unit) && name.strip_suffix(".service") != Some(&unit);
    if is_swapped { (unit, name) } else { (name, unit) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_words_become_the_own() {
        for (typed, own) in [
            ("ls", Some("status")),
            ("show -j", Some("status -j")),
            ("vips", Some("vip list")),
            ("--lang en vip show", Some("--lang en vip list")),
            ("vip -y delete web", Some("vip remove -y web")),
            ("rm service app", Some("service remove app")),
            ("add vip web 192.0.2.1", Some("vip add web 192.0.2.1")),
            ("node list", Some("nodes")),
            ("list nodes", Some("nodes")),
            ("node standby node2", Some("standby node2")),
            ("fencing fence node2", Some("stonith fence node2")),
            ("fencing show", Some("stonith status")),
            ("peer rm laptop", Some("mesh remove-peer laptop")),
            ("tokens", Some("mesh tokens")),
            ("vip", None),
            ("rm web", None),
            ("stat", None),
        ] {
            let line = |text: &str| format!("sfha {text}").split(' ').map(OsString::from).collect::<Vec<_>>();
            assert_eq!(corrected(&line(typed)), own.map(line), "{typed}");
        }
    }

    #[test]
    fn arguments_are_recognised_in_any_order() {
        let wanted = ("web".to_owned(), "192.0.2.1".to_owned(), Some("eth0".to_owned()));
        for [a, b, c] in
            [["web", "192.0.2.1", "eth0"], ["192.0.2.1", "web", "eth0"], ["web", "eth0", "192.0.2.1"]]
        {
            assert_eq!(vip(a.into(), b.into(), Some(c.into())), wanted);
        }
        assert_eq!(vip("192.0.2.1".into(), "192.0.2.2".into(), None).0, "192.0.2.1");
        for ([a, b], name) in [
            (["nginx.service", "web"], "web"),
            (["web", "nginx.service"], "web"),
            (["web", "nginx"], "web"),
            (["nginx.service", "nginx"], "nginx.service"),
        ] {
            assert_eq!(service(a.into(), b.into()).0, name);
        }
    }
}
