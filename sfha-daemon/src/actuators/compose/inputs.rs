//! The files from which Compose reads a project.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_yaml::Value;
use sha2::{Digest as _, Sha256};

const MAX_FILE_BYTES: u64 = 1 << 20;

pub type Digest = [u8; 32];

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inputs {
    /// Of names and contents.
    pub digest: Digest,
    /// Compose reads no other file, so the same digest means the same project.
    pub is_complete: bool,
    /// Otherwise Compose looks in the folders above.
    pub has_project: bool,
    /// Those of `.env`.
    pub variables: BTreeMap<String, String>,
    /// The files from which Compose reads the project. Some of them may not exist.
    #[serde(default)]
    pub files: BTreeSet<PathBuf>,
}

impl Inputs {
    pub async fn of(folder: &str) -> Self {
        let folder = PathBuf::from(folder);
        tokio::task::spawn_blocking(move || Self::read(&folder)).await.unwrap_or_default()
    }

    fn read(folder: &Path) -> Self {
        let variables = variables(&String::from_utf8_lossy(&content(&folder.join(".env"))));

        let candidates = project_files(folder);
        let usual: Vec<&PathBuf> = candidates.iter().filter(|it| is_usual(it)).collect();
        let mut files: BTreeSet<PathBuf> =
            usual.iter().copied().cloned().chain([folder.join(".env")]).collect();
        let mut is_complete =
            !variables.keys().any(|name| name.starts_with("COMPOSE_") && name.contains("FILE"));
        for file in &usual {
            let mut named = Vec::new();
            is_complete &= serde_yaml::from_slice(&content(file)).is_ok_and(|it| add_named(&it, &mut named));
            is_complete &= !named.iter().any(|name| name.contains(['$', '~']));
            files.extend(named.iter().map(|name| folder.join(name)));
        }
        files.extend(candidates.iter().filter(|_| !is_complete).cloned());
        files.extend(
            variables.get("COMPOSE_FILE").iter().flat_map(|it| it.split(':')).map(|it| folder.join(it)),
        );
        let mut all = Sha256::new();
        for file in files.iter().filter(|it| it.exists()) {
            let content = content(file);
            is_complete &= file.is_file() && (content.len() as u64) < MAX_FILE_BYTES;
            all.update(file.as_os_str().as_encoded_bytes());
            all.update(Sha256::digest(content));
        }
        let has_project = !usual.is_empty() || variables.contains_key("COMPOSE_FILE");
        Self { digest: all.finalize().into(), is_complete, has_project, variables, files }
    }
}

/// Whether Compose reads this one of the [`project_files`] by default.
pub fn is_usual(file: &Path) -> bool {
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    stem.trim_start_matches("docker-").trim_end_matches(".override") == "compose"
}

/// The files that may describe the project. The folder often has its data, too.
pub fn project_files(folder: &Path) -> Vec<PathBuf> {
    let describes =
        |file: &PathBuf| [".yaml", ".yml", ".env"].iter().any(|end| file.to_string_lossy().ends_with(end));
    fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()).filter(describes).collect()
}

/// Empty if it cannot be read, which Compose then reports.
pub fn content(path: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    if path.is_file() {
        let _ = File::open(path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
    }
    bytes
}

/// Adds the files that a part of a Compose file names. Returns false if these may name further ones.
fn add_named(part: &Value, named: &mut Vec<String>) -> bool {
    let mut is_complete = true;
    for (key, value) in part.as_mapping().into_iter().flatten() {
        if key == "env_file" || key == "label_file" || key == "include" || key == "extends" {
            let entries = value.as_sequence().map_or(std::slice::from_ref(value), Vec::as_slice);
            named.extend(
                entries
                    .iter()
                    .filter_map(|it| [it, &it["path"], &it["file"]].into_iter().find_map(Value::as_str))
                    .map(str::to_owned),
            );
        }
        is_complete &= add_named(value, named) && key != "include" && key != "extends";
    }
    for entry in part.as_sequence().into_iter().flatten() {
        is_complete &= add_named(entry, named);
    }
    is_complete
}

pub fn variables(text: &str) -> BTreeMap<String, String> {
    let read = |line: &str| {
        let (name, value) = line.trim().trim_start_matches("export ").split_once(['=', ':'])?;
        let value = value.split(" #").next()?.trim().trim_matches(['"', '\'']);
        (!name.starts_with('#')).then(|| (name.trim().to_owned(), value.to_owned()))
    };
    text.trim_start_matches('\u{feff}').lines().filter_map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_covers_what_compose_reads_or_is_marked_incomplete() {
        let folder = tempfile::tempdir().unwrap();
        let with = |name: &str, text: &str| {
            fs::write(folder.path().join(name), text).unwrap();
            Inputs::read(folder.path())
        };
        let mut last = with("compose.yaml", "services: {a: {env_file: [one, {path: two}]}}");
        assert!(last == with("data.yml", "a: 1"));
        for name in ["one", "two", ".env", "compose.override.yml"] {
            let next = with(name, "{}");
            assert!(next.is_complete && next.digest != last.digest, "{name}");
            last = next;
        }
        for text in
            ["include: [a.yml]", "services: {a: {extends: {file: b}}}", "services: {a: {env_file: $A}}", "["]
        {
            assert!(!with("compose.yaml", text).is_complete, "{text}");
        }
    }
}
