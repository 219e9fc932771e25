//! The man pages have every command and option in both languages, and `man` reports no fault in them.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

const SFHA: &str = env!("CARGO_BIN_EXE_sfha");

/// Options of every command, which are described once.
const COMMON: &[&str] = &["--json", "--lang", "--socket", "--yes", "--verbose", "--help"];

/// Commands without a section of their own.
const UNDOCUMENTED: &[&str] = &["help", "version"];

fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && said.is_empty(), "{command:?}: {said}");
    String::from_utf8(output.stdout).unwrap()
}

/// What completion offers after these words.
fn offered(words: &str, begun: &str) -> Vec<String> {
    let mut sfha = Command::new(SFHA);
    sfha.env("SFHA_COMPLETE", "1")
        .args(["--socket", "/nonexistent"])
        .args(words.split_whitespace())
        .arg(begun);
    // Commands and options have a description, values have none.
    let lines = output(&mut sfha);
    let described =
        lines.lines().filter_map(|line| line.split_once('\t')).filter(|(_, about)| !about.is_empty());
    described.map(|(word, _)| word.to_owned()).collect()
}

/// Every command with its long options.
fn commands() -> BTreeMap<String, Vec<String>> {
    let (mut commands, mut open) = (BTreeMap::new(), vec![String::new()]);
    while let Some(words) = open.pop() {
        open.extend(offered(&words, "").iter().map(|word| format!("{words} {word}").trim().to_owned()));
        commands.insert(words.clone(), offered(&words, "--"));
    }
    commands
}

#[test]
fn every_command_and_option_is_in_the_man_page_of_both_languages() {
    let folder = tempfile::tempdir().unwrap();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../assets/dev/man.sh");
    output(Command::new("sh").arg(script).arg(SFHA).arg(folder.path()));
    let commands = commands();
    assert!(commands.len() > 50, "{commands:?}");
    for language in ["fr", "en"] {
        let page = folder.path().join(language).join("man1/sfha.1.gz.new");
        let text = output(Command::new("zcat").arg(&page)).replace("\\-", "-");
        let mut sections: BTreeMap<String, &str> = BTreeMap::new();
        let (top, rest) = text.split_once("\n.SS sfha ").unwrap();
        sections.insert(String::new(), top);
        for section in rest.split("\n.SS sfha ") {
            let (words, body) = section.split_once('\n').unwrap();
            sections.insert(words.to_owned(), body);
        }
        let mut missing = Vec::new();
        for (command, options) in &commands {
            if UNDOCUMENTED.contains(&command.as_str()) {
                continue;
            }
            let Some(section) = sections.get(command) else {
                missing.push(command.clone());
                continue;
            };
            let told = |option: &String| section.contains(option.as_str());
            let once = |option: &String| !command.is_empty() && COMMON.contains(&option.as_str());
            missing.extend(options.iter().filter(|option| !told(option) && !once(option)).cloned());
        }
        assert_eq!(missing, Vec::<String>::new(), "{language}");
        let there: Vec<&String> = sections.keys().filter(|name| !commands.contains_key(*name)).collect();
        assert_eq!(there, Vec::<&String>::new(), "{language}: no such commands");
    }
}

#[test]
fn every_exit_status_is_in_the_man_page_of_both_languages() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let read = |path: &str| std::fs::read_to_string(root.join(path)).unwrap();
    // "…: 1 failure, 2 invalid command line, …", and 0 where nothing failed.
    let contract = read("docs/json/README.md");
    let (_, list) = contract.split_once("the type of failure: ").unwrap();
    let first = |part: &str| part.split(' ').next().unwrap().to_owned();
    let told: Vec<String> = std::iter::once("0".to_owned())
        .chain(list.split('.').next().unwrap().split(", ").map(first))
        .collect();
    for (page, heading) in [("fr", "CODE DE RETOUR"), ("en", "EXIT STATUS")] {
        let text = read(&format!("assets/man/{page}/sfha.1"));
        let (_, section) = text.split_once(&format!(".SH {heading}\n")).unwrap();
        let section = section.split("\n.PP").next().unwrap();
        let statuses: Vec<&str> = section.lines().filter_map(|line| line.strip_prefix(".B ")).collect();
        assert_eq!(statuses, told, "{page}");
    }
}
