//! The configuration files of an instance.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use super::roles::USER_PREFIX;
use crate::system::{self, output, read};

const MAX_INCLUDE_DEPTH: usize = 8;

#[derive(Default)]
pub struct Settings {
    /// The last value of each key.
    pub values: BTreeMap<String, String>,
    /// Redis does not start without these files.
    pub missing: Vec<PathBuf>,
}

impl Settings {
    pub fn read(file: &Path) -> Result<Self> {
        let mut settings = Self::default();
        settings.include(file, 0)?;
        Ok(settings)
    }

    fn include(&mut self, file: &Path, depth: usize) -> Result<()> {
        ensure!(depth < MAX_INCLUDE_DEPTH, "{} includes itself", file.display());
        if !file.exists() {
            self.missing.push(file.to_owned());
        }
        for (key, value) in read(file)?.lines().filter_map(entry) {
            if key == "include" {
                // Redis changes its folder as soon as it reads `dir`.
                let pattern = Path::new(self.values.get("dir").map_or("/", String::as_str)).join(value);
                matching(pattern)?.iter().try_for_each(|file| self.include(file, depth + 1))?;
            } else {
                self.values.insert(key, value);
            }
        }
        Ok(())
    }
}

fn matching(pattern: PathBuf) -> Result<Vec<PathBuf>> {
    if !pattern.to_string_lossy().contains(['*', '?', '[']) {
        return Ok(vec![pattern]);
    }
    let names = output(Command::new("/bin/sh").args(["-c", r"IFS=; printf '%s\n' $0"]).arg(pattern), "")?;
    Ok(names.lines().map(PathBuf::from).filter(|file| file.exists()).collect())
}

fn entry(line: &str) -> Option<(String, String)> {
    let (key, value) = line.trim().split_once(char::is_whitespace)?;
    let between = |quote| value.trim().strip_circumfix(quote, quote);
    let value = match (between('"'), between('\'')) {
        (Some(text), _) => unescaped(text.as_bytes()),
        (_, Some(text)) => text.replace("\\'", "'"),
        _ => value.trim().to_owned(),
    };
    Some((key.to_ascii_lowercase(), value))
}

/// `CONFIG REWRITE` writes each byte beyond ASCII as `\xHH`.
fn unescaped(mut text: &[u8]) -> String {
    let hex = |digits: [u8; 2]| u8::from_str_radix(str::from_utf8(&digits).ok()?, 16).ok();
    let mut bytes = Vec::new();
    loop {
        let (byte, rest) = match text {
            [] => return String::from_utf8_lossy(&bytes).into_owned(),
            [b'\\', b'x', high, low, rest @ ..] if let Some(byte) = hex([*high, *low]) => (byte, rest),
            [b'\\', b'n', rest @ ..] => (b'\n', rest),
            [b'\\', b'r', rest @ ..] => (b'\r', rest),
            [b'\\', b't', rest @ ..] => (b'\t', rest),
            [b'\\', b'a', rest @ ..] => (7, rest),
            [b'\\', b'b', rest @ ..] => (8, rest),
            [b'\\', byte, rest @ ..] | [byte, rest @ ..] => (*byte, rest),
        };
        bytes.push(byte);
        text = rest;
    }
}

/// Takes out what `CONFIG REWRITE` or `ACL SAVE` has stored of sfha's replication. `replicaof` may be the operator's, so it
/// becomes a comment.
pub fn remove_replication(file: &Path) -> Result<()> {
    let (old, mut new) = (system::read_bytes(file)?, Vec::new());
    let lines = || {
        let lines = old.split_inclusive(|byte| *byte == b'\n');
        lines.map(|line| (line, entry(&String::from_utf8_lossy(line)).unwrap_or_default()))
    };
    let has_own_login =
        lines().any(|(_, (key, value))| key == "masteruser" && value.starts_with(USER_PREFIX));
    for (line, (key, value)) in lines() {
        match key.as_str() {
            "masteruser" | "masterauth" if has_own_login => {}
            "user" if value.starts_with(USER_PREFIX) => {}
            "replicaof" | "slaveof" => new.extend(b"# ".iter().chain(line)),
            _ => new.extend(line),
        }
    }
    if new != old {
        system::write(file, new, 0o640)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_read_with_quotes_and_included_files() {
        let folder = tempfile::tempdir().unwrap();
        let main = folder.path().join("redis.conf");
        let includes = "include 'l *.conf'\r\ninclude none/*\r\ninclude gone\r\n";
        std::fs::write(
            &main,
            format!("port 1\r\n# port 2\r\ndir '{}'\r\n{includes}", folder.path().display()),
        )
        .unwrap();
        std::fs::write(folder.path().join("l 2.conf"), "  PORT\t6380").unwrap();
        std::fs::write(
            folder.path().join("l 1.conf"),
            concat!("port 3\n", r#"requirepass "a \"b\\#\xc3\xa9\xz""#),
        )
        .unwrap();
        let settings = Settings::read(&main).unwrap();
        assert_eq!(["port", "requirepass"].map(|key| settings.values[key].as_str()), ["6380", "a \"b\\#éxz"]);
        assert_eq!(settings.missing, [folder.path().join("gone")]);
    }
}
