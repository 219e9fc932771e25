//! Every command in the documentation is valid, and every command is in the documentation of both languages.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use clap::Command;
use clap::error::{ContextKind, ErrorKind};

use super::command;
use crate::pages::{self, PageCommand, root};
use crate::text::i18n::{self, Lang};

/// Pages for both languages.
const FOR_BOTH_LANGUAGES: &[&str] = &["docs", "docs/decisions"];

/// Commands that need no documentation.
const UNDOCUMENTED: &[&str] = &["nodes", "help", "version"];

/// All pages for readers of that language.
fn pages_of(folders: &[&str], readme: &str) -> Vec<PathBuf> {
    let mut all = pages::pages(folders);
    all.push(root().join(readme));
    all
}

/// All `sfha …` commands on a page: those to type, and those in running text.
fn commands_on(page: &Path) -> Vec<PageCommand> {
    let mut found = Vec::new();
    for line in pages::page_commands(page) {
        let texts = sfha_commands(&line.text).into_iter().map(str::to_owned);
        found.extend(texts.map(|text| PageCommand { text, ..line.clone() }));
    }
    found
}

/// The `sfha` commands in a line of shell.
fn sfha_commands(line: &str) -> Vec<&str> {
    let commands = line.split([';', '|', '&']).map(str::trim);
    commands.filter(|text| *text == "sfha" || text.starts_with("sfha ")).collect()
}

/// The arguments of a command, as a shell splits them.
fn words(text: &str) -> Vec<&str> {
    let redirected = text.split([' ']).take_while(|word| !word.contains('>'));
    redirected.filter(|word| !word.is_empty()).map(|word| word.trim_matches(['"', '\''])).collect()
}

/// Why the parser refuses the command.
fn fault(found: &PageCommand) -> Option<String> {
    let words = words(&found.text);
    // `…` means "and so on".
    let whole = words.iter().position(|word| *word == "…").map_or(words.as_slice(), |at| &words[..at]);
    let error = command().try_get_matches_from(whole).err()?;
    let incomplete = [
        ErrorKind::MissingRequiredArgument,
        ErrorKind::MissingSubcommand,
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand,
    ];
    // Placeholders such as N and FILE.
    let filled_in = error.get(ContextKind::InvalidValue).is_some_and(|value| {
        let text = value.to_string();
        !text.is_empty() && text.chars().all(|letter| letter.is_uppercase() || "_-".contains(letter))
    });
    let help = [ErrorKind::DisplayHelp, ErrorKind::DisplayVersion].contains(&error.kind());
    let fine = help || found.block.is_none() && (filled_in || incomplete.contains(&error.kind()));
    (!fine).then(|| format!("{}: {}: {:?}", found.place, found.text, error.kind()))
}

#[test]
fn every_command_of_the_documentation_can_be_typed() {
    i18n::set(Lang::English);
    let mut all = pages_of(&["docs/en", "docs/fr", "docs", "docs/decisions"], "README.md");
    all.push(root().join("README.en.md"));
    let found: Vec<PageCommand> = all.iter().flat_map(|page| commands_on(page)).collect();
    let in_blocks = found.iter().filter(|command| command.block.is_some()).count();
    assert!(in_blocks > 50 && found.len() > 200, "{in_blocks} of {}", found.len());
    assert_eq!(found.iter().filter_map(fault).collect::<Vec<_>>(), Vec::<String>::new());
}

/// Names of all commands without subcommands.
fn leaves(command: &Command, name: &str, into: &mut BTreeSet<String>) {
    for inner in command.get_subcommands() {
        let name = format!("{name} {}", inner.get_name()).trim().to_owned();
        if inner.has_subcommands() {
            leaves(inner, &name, into);
        } else {
            into.insert(name);
        }
    }
}

#[test]
fn every_command_is_in_the_documentation_of_both_languages() {
    i18n::set(Lang::English);
    let mut all = BTreeSet::new();
    leaves(&command(), "", &mut all);
    assert!(all.len() > 40, "{all:?}");
    for (folder, readme) in [("docs/en", "README.en.md"), ("docs/fr", "README.md")] {
        let folders: Vec<&str> = FOR_BOTH_LANGUAGES.iter().copied().chain([folder]).collect();
        let found: Vec<PageCommand> =
            pages_of(&folders, readme).iter().flat_map(|page| commands_on(page)).collect();
        let missing: Vec<&String> = all
            .iter()
            .filter(|name| !UNDOCUMENTED.contains(&name.as_str()))
            .filter(|name| {
                let whole = format!("sfha {name}");
                !found.iter().any(|command| {
                    command
                        .text
                        .strip_prefix(&whole)
                        .is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
                })
            })
            .collect();
        assert_eq!(missing, Vec::<&String>::new(), "not in {folder}");
    }
}

/// All Rust source below a folder, in one line.
fn sources(folder: &Path) -> String {
    let mut text = String::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            text.push_str(&sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            text.push_str(&fs::read_to_string(&path).unwrap());
        }
    }
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn every_command_is_run_by_a_test_of_the_whole_program() {
    i18n::set(Lang::English);
    let mut all = BTreeSet::new();
    leaves(&command(), "", &mut all);
    let text = ["tests/tests", "sfha-tui/tests"].map(|folder| sources(&root().join(folder))).concat();
    // `"vip", "add"` counts as `"vip add"`.
    let text = format!("{} {text}", text.replace("\", \"", " "));
    let run = |name: &&String| {
        // `simulate` takes several events; its name is enough.
        let name = name.strip_prefix("simulate ").map_or(name.as_str(), |_| "simulate");
        ["\"", "--json ", "--yes ", "sfha ", "sfha --json ", "sfha --lang en "].iter().any(|before| {
            text.contains(&format!("{before}{name} ")) || text.contains(&format!("{before}{name}\""))
        })
    };
    let missing: Vec<&String> = all.iter().filter(|name| !run(name)).collect();
    assert_eq!(missing, Vec::<&String>::new());
}
