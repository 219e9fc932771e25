//! Checks that the folders of the daemon, the core and the console import in one direction: from folders earlier in
//! these lists only. In all other crates, imports must not lead from one folder to another and back.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Modules of `sfha-daemon/src`, lowest first.
const DAEMON: &[&str] = &[
    "clock",
    "error",
    "lock",
    "progress",
    "io",
    "storage",
    "actuators",
    "engine",
    "mesh",
    "background",
    "peers",
    "lifecycle",
    "control",
    "tools",
];

/// Modules of `sfha-daemon/core/src`, lowest first.
const CORE: &[&str] = &[
    "time",
    "timing",
    "unit",
    "ids",
    "refusal",
    "config",
    "state",
    "probing",
    "carrier",
    "driver",
    "agreement",
    "fencing",
    "event",
    "action",
    "cluster",
    "health",
    "history",
    "record",
    "simulate",
];

/// Modules of `sfha-tui/src`, lowest first.
const CONSOLE: &[&str] = &["text", "client", "demo", "model", "console", "cli"];

/// For each module at the top of a crate, the modules from which it imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

#[test]
fn the_daemon_imports_from_lower_folders_only() {
    let errors = wrong_imports(&source("src"), DAEMON);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn the_core_imports_from_lower_folders_only() {
    let errors = wrong_imports(&source("core/src"), CORE);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn the_console_imports_from_lower_folders_only() {
    let errors = wrong_imports(&source("../sfha-tui/src"), CONSOLE);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn no_crate_has_a_circle_between_folders() {
    let manifest = fs::read_to_string(source("../Cargo.toml")).expect("the manifest of the workspace");
    let members = manifest.split_once("\nmembers = [").and_then(|(_, rest)| rest.split(']').next());
    let mut errors = Vec::new();
    for member in members.expect("a list of members").split('"').skip(1).step_by(2) {
        let root = source("..").join(member).join("src");
        if root.exists() {
            let is_folder = |name: &str| root.join(name).is_dir() && !files(&root.join(name)).is_empty();
            let found = circles(&imports_by_module(&root), is_folder);
            errors.extend(found.iter().map(|(a, b)| format!("{member}: {a} and {b} import from each other")));
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn a_circle_is_found_through_a_third_module() {
    let arrows = [("a", "file"), ("file", "b"), ("b", "a"), ("c", "a")];
    let imports = arrows.map(|(from, to)| (from.to_owned(), [to.to_owned()].into())).into();
    assert_eq!(circles(&imports, |name| name != "file"), [("a".to_owned(), "b".to_owned())]);
}

#[test]
fn imports_are_found_in_all_forms() {
    let table: [(&str, &[&str]); 4] = [
        ("use crate::mesh::{self, Own};\nlet x = crate::io::f();", &["mesh", "io"]),
        ("use crate::{mesh, peers::join};", &["mesh", "peers"]),
        ("/// See [`crate::tools`].\n//! crate::tools", &[]),
        ("fn f() {}\n#[cfg(test)]\nmod tests {\n    use crate::tools;\n}", &[]),
    ];
    for (text, expected) in table {
        assert_eq!(imports(text).collect::<Vec<_>>(), expected, "{text}");
    }
}

fn source(folder: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)
}

/// All imports from higher modules, and all modules missing in the list.
fn wrong_imports(root: &Path, order: &[&str]) -> Vec<String> {
    let position = |name: &str| order.iter().position(|module| *module == name);
    let mut errors = Vec::new();
    for file in files(root) {
        let inside = file.strip_prefix(root).expect("a file in the folder");
        let name = top_module(inside);
        if matches!(name, "lib" | "main") {
            continue;
        }
        let Some(own) = position(name) else {
            errors.push(format!("{}: {name} is missing in the list of modules", inside.display()));
            continue;
        };
        let text = fs::read_to_string(&file).expect("a source file");
        for import in imports(&text) {
            if position(import).is_none_or(|other| other > own) {
                errors.push(format!("{}: {name} must not import from {import}", inside.display()));
            }
        }
    }
    errors
}

fn top_module(path: &Path) -> &str {
    path.iter().next().and_then(|first| first.to_str()).unwrap_or_default().trim_end_matches(".rs")
}

fn imports_by_module(root: &Path) -> Imports {
    let mut all = Imports::new();
    for file in files(root) {
        let name = top_module(file.strip_prefix(root).expect("a file in the folder"));
        let text = fs::read_to_string(&file).expect("a source file");
        all.entry(name.to_owned()).or_default().extend(imports(&text).map(str::to_owned));
    }
    all
}

/// The pairs of folders that import from each other, directly or through other modules.
fn circles(imports: &Imports, is_folder: impl Fn(&str) -> bool) -> Vec<(String, String)> {
    let reaches = |from: &String, to: &String| {
        let (mut seen, mut open) = (BTreeSet::new(), vec![from]);
        while let Some(module) = open.pop() {
            open.extend(imports.get(module).into_iter().flatten().filter(|next| seen.insert(*next)));
        }
        seen.contains(to)
    };
    let folders: Vec<&String> = imports.keys().filter(|name| is_folder(name)).collect();
    let pairs = folders.iter().flat_map(|a| folders.iter().map(move |b| (*a, *b)));
    pairs
        .filter(|(a, b)| a < b && reaches(a, b) && reaches(b, a))
        .map(|(a, b)| (a.clone(), b.clone()))
        .collect()
}

/// The modules named after `crate::` in a file, without comments and tests.
fn imports(text: &str) -> impl Iterator<Item = &str> {
    let without_tests = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code = without_tests.lines().filter(|line| !line.trim_start().starts_with("//"));
    code.flat_map(|line| line.split("crate::").skip(1)).flat_map(|after| {
        let group = after.strip_prefix('{').and_then(|group| group.split('}').next());
        group.unwrap_or(after).split(if group.is_some() { ',' } else { '\0' }).map(first_word)
    })
}

fn first_word(path: &str) -> &str {
    let path = path.trim_start();
    path.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

/// All source files except tests.
fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("a folder of sources").flatten().map(|entry| entry.path());
    let sources = entries.filter(|path| path.file_stem().is_some_and(|name| name != "tests"));
    sources.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}
