//! What may follow on a command line. The scripts in `assets/completion` ask for it at every Tab.

use clap::{Arg, Command, ValueHint};
use sfha_proto::carrier::Via;

use super::spelling;

/// If this variable is set, `sfha` completes its last argument instead of running the command.
pub const VARIABLE: &str = "SFHA_COMPLETE";

/// Names that only the daemon knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Names {
    Nodes,
    Vips,
    Services,
    /// VIPs and services.
    Resources,
    Peers,
    Tokens,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Candidates {
    /// Words, each with its description, which may be empty.
    Words(Vec<(String, String)>),
    Names(Names),
    Files,
}

/// What may stand after `words`, which do not include the program. Options are offered only for a word that begins
/// with a dash.
pub fn candidates(words: &[&str], wants_option: bool) -> Candidates {
    let mut root = super::command();
    root.build();
    let words = own_words(&root, words);
    let (mut command, mut path) = (&root, Vec::new());
    let (mut option, mut position): (Option<&Arg>, usize) = (None, 0);
    // bash makes three words of `--to=node2`.
    for word in words.iter().filter(|word| *word != "=") {
        if option.take().is_some() {
        } else if word.starts_with('-') {
            let takes_value = |arg: &&Arg| arg.get_action().takes_values() && !arg.is_require_equals_set();
            option = command.get_arguments().filter(takes_value).find(|arg| is_called(arg, word));
        } else if let Some(inner) = command.find_subcommand(word) {
            command = inner;
            path.push(inner.get_name());
        } else {
            position += 1;
        }
    }
    let path = path.join(" ");
    if let Some(option) = option {
        return values(&path, option);
    }
    let text = |help: Option<&clap::builder::StyledStr>| help.map(ToString::to_string).unwrap_or_default();
    if wants_option {
        let long = |arg: &Arg| Some((format!("--{}", arg.get_long()?), text(arg.get_help())));
        return Candidates::Words(command.get_arguments().filter_map(long).collect());
    }
    let repeated =
        || command.get_positionals().last().filter(|arg| matches!(arg.get_action(), clap::ArgAction::Append));
    if let Some(arg) = command.get_positionals().nth(position).or_else(repeated) {
        return values(&path, arg);
    }
    let inner = command.get_subcommands().filter(|_| position == 0);
    Candidates::Words(inner.map(|inner| (inner.get_name().to_owned(), text(inner.get_about()))).collect())
}

/// The words, with sfha's own for `rm`, `fencing` and the like.
fn own_words(root: &Command, words: &[&str]) -> Vec<String> {
    let line: Vec<std::ffi::OsString> = ["sfha"].iter().chain(words).map(Into::into).collect();
    let refusal = root.clone().try_get_matches_from(&line).err().map(|error| error.kind());
    let own =
        spelling::corrected(&line).filter(|_| refusal == Some(clap::error::ErrorKind::InvalidSubcommand));
    own.unwrap_or(line).iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect()
}

fn is_called(arg: &Arg, word: &str) -> bool {
    match word.strip_prefix("--") {
        Some(long) => arg.get_long() == Some(long),
        None => arg.get_short().is_some_and(|short| word.ends_with(short)),
    }
}

fn values(command: &str, arg: &Arg) -> Candidates {
    let words =
        |words: Vec<String>| Candidates::Words(words.into_iter().map(|it| (it, String::new())).collect());
    Candidates::Names(match (command, arg.get_id().as_str()) {
        (_, "node" | "to" | "from" | "prefer" | "only" | "async_nodes") => Names::Nodes,
        ("vip remove" | "vip test" | "vip set", "name") | ("vip announce", "names") => Names::Vips,
        (
            "service remove" | "service cleanup" | "service stop" | "service start" | "service restart"
            | "service rebuild" | "service set" | "service logs" | "volume grow" | "volume restore"
            | "volume run" | "volume forget",
            "name",
        ) => Names::Services,
        ("failover", "names") | (_, "with" | "resource") => Names::Resources,
        ("mesh remove-peer", "name") => Names::Peers,
        ("mesh revoke", "id") => Names::Tokens,
        (_, "via") => return words(Via::ALL.iter().map(|via| via.as_str().to_owned()).collect()),
        _ if arg.get_value_hint() == ValueHint::AnyPath => return Candidates::Files,
        _ => return words(arg.get_possible_values().iter().map(|it| it.get_name().to_owned()).collect()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(line: &str) -> Candidates {
        candidates(&line.split_whitespace().collect::<Vec<_>>(), false)
    }

    fn words(found: Candidates) -> Vec<String> {
        let Candidates::Words(words) = found else { panic!("{found:?}") };
        words.into_iter().map(|(word, _)| word).collect()
    }

    #[test]
    fn each_place_offers_what_belongs_there() {
        for (line, names) in [
            ("vip remove", Names::Vips),
            ("--lang en vip rm -y", Names::Vips),
            ("failover web", Names::Resources),
            ("failover --to", Names::Nodes),
            ("failover --to =", Names::Nodes),
            ("failover --to node2", Names::Resources),
            ("fencing fence", Names::Nodes),
            ("service add app app.service --with", Names::Resources),
            ("service cleanup", Names::Services),
            ("service logs", Names::Services),
            ("service set", Names::Services),
            ("vip set", Names::Vips),
            ("mesh remove-peer", Names::Peers),
            ("mesh revoke", Names::Tokens),
        ] {
            assert_eq!(after(line), Candidates::Names(names), "{line}");
        }
        assert_eq!([after("restore"), after("join --token-file")], [Candidates::Files, Candidates::Files]);
        assert_eq!(words(after("maintenance")), ["on", "off"]);
        assert_eq!(words(after("qdevice")), ["status", "setup", "remove"]);
        for nothing in ["vip add", "vip remove web", "status", "nonsense"] {
            assert_eq!(words(after(nothing)), [""; 0], "{nothing}");
        }
        let options = words(candidates(&["failover"], true));
        assert!(
            options.contains(&"--to".to_owned()) && options.contains(&"--json".to_owned()),
            "{options:?}"
        );
    }
}
