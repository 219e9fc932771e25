//! The shell commands of the documentation. The tests of the command line read this file, too.

use std::fs;
use std::path::{Path, PathBuf};

/// A command in a page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PageCommand {
    /// The page, and the line in it.
    pub place: String,
    /// As a shell gets it, without its comment and on one line.
    pub text: String,
    /// The number of its code block; `None` in a sentence, where arguments may be left out.
    pub block: Option<usize>,
}

/// Where the pages are.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// All pages of these folders.
pub fn pages(folders: &[&str]) -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for folder in folders {
        let entries = fs::read_dir(root().join(folder)).unwrap_or_else(|error| panic!("{folder}: {error}"));
        let files = entries.flatten().map(|entry| entry.path());
        pages.extend(files.filter(|path| path.extension().is_some_and(|extension| extension == "md")));
    }
    pages.sort();
    pages
}

/// All code of a page that may be a command, in blocks and in sentences.
pub fn page_commands(page: &Path) -> Vec<PageCommand> {
    let text = fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()));
    let name = page.strip_prefix(root()).unwrap_or(page).display();
    let (mut found, mut line) = (Vec::new(), 1);
    for (number, part) in text.split("```").enumerate() {
        let commands = if number % 2 == 0 { in_passing(part) } else { typed(part) };
        let block = (number % 2 == 1).then_some(number / 2);
        found.extend(commands.into_iter().map(|(offset, text)| PageCommand {
            place: format!("{name}:{}", line + offset),
            text,
            block,
        }));
        line += part.matches('\n').count();
    }
    found
}

/// The commands of a page, block by block.
pub fn blocks(page: &Path) -> Vec<Vec<String>> {
    let mut blocks: Vec<(usize, Vec<String>)> = Vec::new();
    for command in page_commands(page) {
        let Some(number) = command.block else { continue };
        match blocks.last_mut() {
            Some((last, lines)) if *last == number => lines.push(command.text),
            _ => blocks.push((number, vec![command.text])),
        }
    }
    blocks.into_iter().map(|(_, lines)| lines).collect()
}

/// Code in sentences, each with the line that it begins on.
fn in_passing(part: &str) -> Vec<(usize, String)> {
    let (mut found, mut line) = (Vec::new(), 0);
    for (number, piece) in part.split('`').enumerate() {
        if number % 2 == 1 {
            found.push((line, piece.split_whitespace().collect::<Vec<_>>().join(" ")));
        }
        line += piece.matches('\n').count();
    }
    found
}

/// The commands of a block, if it is one of a shell. Each with its line in the block.
pub fn typed(block: &str) -> Vec<(usize, String)> {
    let (language, body) = block.split_once('\n').unwrap_or_default();
    let console = language == "console";
    if !console && language != "sh" {
        return Vec::new();
    }
    let (mut found, mut open) = (Vec::new(), String::new());
    for (offset, line) in body.lines().enumerate() {
        let line = if console { line.strip_prefix("$ ").unwrap_or_default() } else { line };
        let line = if line.trim_start().starts_with('#') { "" } else { line };
        open.push_str(line.split(" #").next().unwrap_or_default().trim());
        // Continued lines, and lines with several commands.
        if let Some(begun) = open.strip_suffix('\\') {
            open = begun.to_owned();
        } else if open.starts_with("for ") && !open.ends_with("done") {
            open.push_str(if open.ends_with(" do") || open.ends_with("; do") { " " } else { "; " });
        } else {
            let whole = std::mem::take(&mut open);
            // "And so on."
            if !whole.is_empty() && whole != "..." {
                found.push((offset + 1, whole));
            }
        }
    }
    found
}
