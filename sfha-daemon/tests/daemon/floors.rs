//! Checks that the folders of the daemon, the core and the console import in one direction: from folders earlier in
//! these lists only. In all other crates, imports must not lead from one folder to another and back. Also checks the limits
//! that keep these floors small.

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
    "masking",
    "inspect",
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
    "lease",
    "probing",
    "carrier",
    "driver",
    "agreement",
    "fencing",
    "event",
    "action",
    "cluster",
    "health",
    "alerts",
    "history",
    "operation",
    "overload",
    "record",
    "removal",
    "simulate",
];

/// Modules of `sfha-daemon/core/src/cluster`, lowest first. Only the last one may name `Cluster`.
const CLUSTER: &[&str] = &[
    "dirty",
    "outbox",
    "local_state",
    "membership",
    "log",
    "grants",
    "local",
    "requests",
    "view",
    "Cluster",
    "delivery",
];

/// Structs whose fields are those of a released file, message or output.
const DOCUMENTS: &[&str] = &["ClusterState", "Hello", "ClusterStatus", "ServiceStatus"];

/// Modules of `sfha-tui/src`, lowest first.
const CONSOLE: &[&str] = &["text", "client", "demo", "model", "jobs", "console", "cli"];

const PROGRAMS: [&str; 3] = ["sfha-daemon", "sfha-proto", "sfha-tui"];
const EVERYTHING: [&str; 4] = ["sfha-daemon", "sfha-proto", "sfha-tui", "tests"];

/// For each module at the top of a crate, the modules from which it imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

#[test]
fn the_daemon_imports_from_lower_folders_only() {
    let errors = wrong_imports(&source("src"), "crate::", DAEMON);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn the_core_imports_from_lower_folders_only() {
    let errors = wrong_imports(&source("core/src"), "crate::", CORE);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn the_console_imports_from_lower_folders_only() {
    let errors = wrong_imports(&source("../sfha-tui/src"), "crate::", CONSOLE);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn the_floors_of_the_cluster_import_from_lower_ones_only() {
    let errors = wrong_imports(&source("core/src/cluster"), "crate::cluster::", CLUSTER);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn the_cluster_only_connects_its_floors() {
    let wiring: Vec<_> = sources(&["sfha-daemon/core"])
        .filter(|(_, text)| text.contains("impl Cluster {"))
        .map(|(path, _)| path)
        .collect();
    assert_eq!(wiring.len(), 2, "{wiring:?}");
    let text = fs::read_to_string(source("core/src/cluster.rs")).unwrap();
    let (_, fields) = structs(&text).find(|(name, _)| *name == "Cluster").unwrap();
    assert!((1..=10).contains(&fields), "{fields}");
}

#[test]
fn only_a_released_document_has_more_than_25_fields() {
    let mut large = BTreeSet::new();
    for (_, text) in sources(&EVERYTHING) {
        large.extend(structs(&text).filter(|(_, fields)| *fields > 25).map(|(name, _)| name.to_owned()));
    }
    assert_eq!(large, DOCUMENTS.iter().map(ToString::to_string).collect());
}

#[test]
fn a_function_that_is_named_like_a_question_changes_nothing() {
    for (path, text) in sources(&EVERYTHING) {
        for signature in text.split("fn ").skip(1).filter_map(|rest| rest.split(['{', ';']).next()) {
            let is_question = ["is_", "has_", "may_"].iter().any(|prefix| signature.starts_with(prefix));
            assert!(!is_question || !signature.contains("&mut "), "{}: {signature}", path.display());
        }
    }
}

#[test]
fn one_file_of_the_programs_names_versions() {
    let is_version = |word: &str| matches!(word.trim_end_matches('.').split('.').collect::<Vec<_>>()[..], ["0", minor, _] if minor != "0" && !minor.is_empty());
    let names_one = |text: &str| text.split(|c: char| !c.is_ascii_digit() && c != '.').any(is_version);
    let is_test = |path: &Path| path.iter().any(|part| part == "tests" || part == "tests.rs");
    let naming = sources(&PROGRAMS).filter(|(path, text)| !is_test(path) && names_one(without_tests(text)));
    assert_eq!(naming.map(|(path, _)| path).collect::<Vec<_>>(), [Path::new("sfha-proto/src/compat.rs")]);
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
        assert_eq!(imports(text, "crate::").collect::<Vec<_>>(), expected, "{text}");
    }
}

fn source(folder: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)
}

/// All imports from higher modules, and all modules missing in the list.
fn wrong_imports(root: &Path, prefix: &str, order: &[&str]) -> Vec<String> {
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
        // As many `super::` as the file is deep lead to the same root.
        let text = text.replace(&"super::".repeat(inside.iter().count()), prefix);
        for import in imports(&text, prefix) {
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
        all.entry(name.to_owned()).or_default().extend(imports(&text, "crate::").map(str::to_owned));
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

/// The modules named after `prefix` in a file, without comments and tests.
fn imports<'a>(text: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    let code = without_tests(text).lines().filter(|line| !line.trim_start().starts_with("//"));
    code.flat_map(move |line| line.split(prefix).skip(1)).flat_map(|after| {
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

fn without_tests(text: &str) -> &str {
    text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default()
}

/// All Rust files in these folders of the workspace, tests included, with their text.
fn sources(folders: &[&str]) -> impl Iterator<Item = (PathBuf, String)> {
    let (mut open, mut found): (Vec<PathBuf>, _) = (folders.iter().map(PathBuf::from).collect(), Vec::new());
    while let Some(path) = open.pop() {
        let whole = source("..").join(&path);
        if let Ok(entries) = fs::read_dir(&whole) {
            open.extend(entries.flatten().map(|entry| path.join(entry.file_name())));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push((path, fs::read_to_string(whole).expect("a source file")));
        }
    }
    found.into_iter()
}

/// The names of the structs in a formatted file, and how many named fields each has.
fn structs(text: &str) -> impl Iterator<Item = (&str, usize)> {
    text.split("struct ")
        .skip(1)
        .filter(|rest| rest.lines().next().is_some_and(|line| line.ends_with('{')))
        .map(|rest| {
            let body = rest.lines().skip(1).map(str::trim).take_while(|line| *line != "}");
            (
                first_word(rest),
                body.filter(|line| !line.starts_with(['/', '#']) && line.contains(": ")).count(),
            )
        })
}
