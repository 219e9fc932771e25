//! `sfha report`: diagnostic data about this node, without secrets.
//!
//! Of the settings, only public values are shown ([`settings`]), and no program lists command lines. As a second line
//! of defence, the other values and the contents of key files are removed from all texts.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;
use sfha_config::local::HookTarget;
use sfha_config::text::trim;
use sfha_config::{Checked, Context};
use sfha_proto::Failure;
use tokio::process::Command;

use crate::actuators::carriers::token_file;
use crate::storage::config_file::{self, ConfigFile};
use crate::storage::files;
use crate::storage::node_files::node_files;
use crate::storage::paths::Paths;
use crate::storage::store;
use crate::tools::doctor;

mod forms;
mod mask;
mod settings;

use forms::{Forms, is_key_like};
use mask::{mask_assignments, mask_unit_files, mask_unit_list, words};
use settings::{Format, Values};

const PROGRAM_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest output of one program, in bytes; the end is kept.
const MAX_OUTPUT_BYTES: usize = 4 * 1024 * 1024;

/// A report.
#[derive(Debug, Serialize)]
pub struct Report {
    /// Name of the node; `null` if it has no cluster.
    pub node: Option<String>,
    /// Texts by file name.
    pub files: BTreeMap<String, String>,
}

const FAILED_UNITS: &str = "system/failed-units.txt";
const UNIT_FILES: &str = "system/unit-files.txt";

/// Programs whose output is included: file name, program, arguments. None of Corosync's tools: while a ring is forming,
/// their requests can make it spin (docs/decisions/0010). The daemon's status has its quorum and links.
const PROGRAMS: &[(&str, &str, &[&str])] = &[
    ("system/uname.txt", "uname", &["-a"]),
    ("system/uptime.txt", "uptime", &[]),
    ("system/memory.txt", "free", &["-m"]),
    ("system/disks.txt", "df", &["-h"]),
    ("system/time.txt", "timedatectl", &["status", "--no-pager"]),
    ("system/packages.txt", "dpkg-query", &["-W", "sfha", "corosync", "libknet1", "libqb100", "systemd"]),
    ("system/rpms.txt", "rpm", &["-q", "sfha", "corosync", "libknet1", "libqb", "systemd"]),
    // Not `systemctl status`: it lists the arguments of the checks and hooks that are running.
    (
        "system/units.txt",
        "systemctl",
        &[
            "show",
            "--property=Id,LoadState,ActiveState,SubState,UnitFileState,Result,StateChangeTimestamp,NRestarts",
            "--property=MainPID,ExecMainCode,ExecMainStatus,StatusText,TasksCurrent,MemoryCurrent,CPUUsageNSec",
            "sfha",
            "corosync",
            "sfha-wg",
            "sfha-guard",
        ],
    ),
    (FAILED_UNITS, "systemctl", &["list-units", "--no-pager", "--no-legend", "--plain", "--failed"]),
    (UNIT_FILES, "systemctl", &["cat", "--no-pager", "sfha", "sfha-wg", "sfha-guard"]),
    ("network/links.txt", "ip", &["-details", "-statistics", "link"]),
    ("network/addresses.txt", "ip", &["address"]),
    ("network/routes.txt", "ip", &["route", "show", "table", "all"]),
    ("network/rules.txt", "ip", &["rule"]),
    ("network/neighbours.txt", "ip", &["neighbour"]),
    ("network/sockets.txt", "ss", &["-lntup"]),
    ("network/firewall.txt", "nft", &["list", "ruleset"]),
    (
        "journal.txt",
        "journalctl",
        &[
            "--no-pager",
            "--output=short-precise",
            "--lines=20000",
            // Debug messages have whole commands of the group and the output of checks.
            "--priority=info",
            "-usfha",
            "-usfha-wg",
            "-usfha-guard",
            "-ucorosync",
        ],
    ),
];

/// Collects all files; a file that cannot be read contains the error.
pub async fn collect(paths: &Paths) -> Report {
    let mut parts = BTreeMap::new();
    let diagnosis = doctor::diagnose(paths).await;
    parts.insert("doctor.json".to_owned(), json(&diagnosis));
    if let Some(daemon) = doctor::ask::daemon(&paths.socket()).await {
        parts.insert("status.json".to_owned(), json(&daemon.status));
        parts.insert("mesh.json".to_owned(), json(&daemon.mesh));
    }
    for (name, program, args) in PROGRAMS {
        let mask = match *name {
            FAILED_UNITS => mask_unit_list,
            UNIT_FILES => mask_unit_files,
            _ => mask_assignments,
        };
        parts.insert((*name).to_owned(), mask(&output(program, args).await));
    }
    let (files, values) = read_files(paths);
    parts.extend(files);
    let secrets = secrets(paths, &values);
    parts.values_mut().for_each(|text| *text = secrets.hide(text));
    Report { node: ConfigFile::load(paths).ok().flatten().map(|file| file.node.name), files: parts }
}

/// The files of this node by their names in the report, and the values in them.
fn read_files(paths: &Paths) -> (BTreeMap<String, String>, Values) {
    let (yaml, json) = (Some(Format::Yaml), Some(Format::Json));
    let (mut parts, mut values) = (BTreeMap::new(), Values::default());
    for (path, format) in [
        (paths.corosync_conf(), None),
        ("/etc/os-release".into(), None),
        (paths.config(), yaml),
        (paths.mesh(), yaml),
        (paths.state(), json),
        (paths.config_base(), json),
        // Only node ids and addresses.
        (paths.endpoints(), None),
        (paths.leaving(), json),
        (paths.removed(), json),
    ] {
        let Some(name) = path.file_name() else { continue };
        let text = match (files::read_text(&path), format) {
            (Ok(Some(text)), Some(format)) => values.redact(&text, format),
            (Ok(Some(text)), None) => text,
            (Ok(None), _) => continue,
            (Err(failure), _) => failure.to_string(),
        };
        parts.insert(format!("files/{}", name.to_string_lossy()), text);
    }
    (parts, values)
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).unwrap_or_default()
}

/// A written report.
#[derive(Debug, Serialize)]
pub struct Written {
    /// Its path.
    pub path: String,
    /// Number of files in it.
    pub parts: usize,
}

/// Writes a report as `tar.gz` with mode 0600.
///
/// # Errors
/// `file-write`, also if the file exists.
pub async fn write(paths: &Paths, to: &Path) -> Result<Written, Failure> {
    let failed = |error: &io::Error| files::write_failed(to, error);
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(to);
    let file = file.map_err(|error| failed(&error))?;
    let report = collect(paths).await;
    let folder = tempfile::tempdir().map_err(|error| failed(&error))?;
    let name = format!("sfha-report-{}", report.node.as_deref().unwrap_or("node"));
    for (part, text) in &report.files {
        let path = folder.path().join(&name).join(part);
        let parent = path.parent().unwrap_or(folder.path());
        fs::create_dir_all(parent).and_then(|()| fs::write(&path, text)).map_err(|error| failed(&error))?;
    }
    let mut tar = Command::new("tar");
    tar.args(["--create", "--gzip", "--owner=0", "--group=0", "--file=-", "--directory"]).arg(folder.path());
    let status =
        tar.arg(&name).stdin(Stdio::null()).stdout(file).status().await.map_err(|error| failed(&error))?;
    if !status.success() {
        return Err(failed(&io::Error::other("tar failed")));
    }
    Ok(Written { path: to.display().to_string(), parts: report.files.len() })
}

async fn output(program: &str, args: &[&str]) -> String {
    let mut command = Command::new(program);
    command
        .args(args)
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .env("LC_ALL", "C.UTF-8")
        .kill_on_drop(true);
    match tokio::time::timeout(PROGRAM_TIMEOUT, command.output()).await {
        Err(_) => format!("{program}: no answer in {} s\n", PROGRAM_TIMEOUT.as_secs()),
        Ok(Err(error)) => format!("{program}: {error}\n"),
        Ok(Ok(output)) => {
            let mut text = String::from_utf8_lossy(&output.stdout).into_owned();
            text.push_str(&String::from_utf8_lossy(&output.stderr));
            text.split_off(text.ceil_char_boundary(text.len().saturating_sub(MAX_OUTPUT_BYTES)))
        }
    }
}

/// The secrets of this node: its keys, the files that the settings name, and what the settings contain themselves.
fn secrets(paths: &Paths, values: &Values) -> Forms {
    let mut forms = Forms::default();
    for file in node_files(paths).into_iter().filter(|file| file.secret) {
        if let Ok(Some(bytes)) = files::read_bytes(&file.path) {
            add_key_file(&mut forms, &bytes);
        }
    }
    // Paths are common as arguments and parameters, and useful in the log.
    let is_path = |text: &str| text.starts_with('/') && Path::new(text).exists();
    let parts = values.hidden().flat_map(secret_parts);
    parts.filter(|part| !values.is_harmless(part) && !is_path(part)).for_each(|part| forms.add_text(part));
    let config = config_file::read(paths, &Context::default()).ok().flatten();
    let config = config.and_then(|(_, Checked { config, .. })| config);
    let state = store::load_state(paths).ok().flatten();
    let fencing =
        config.iter().map(|config| &config.shared.stonith).chain(state.iter().map(|state| &state.stonith));
    let mut named: Vec<PathBuf> = fencing
        .flat_map(|settings| settings.files())
        .filter(|(_, mode)| *mode == 0o600)
        .map(|(path, _)| path)
        .collect();
    if let Some(state) = &state {
        let targets = state.vips.values().filter_map(|vip| state.target(vip, 0));
        named.extend(targets.map(|target| token_file(paths, target.via, &target.options)));
    }
    for hook in config.iter().flat_map(|config| &config.local.hooks) {
        if let HookTarget::Webhook { headers_file, .. } = &hook.target {
            named.extend(headers_file.iter().map(PathBuf::from));
        }
    }
    for path in named {
        let text = files::read_text(&path).ok().flatten().unwrap_or_default();
        for line in text.lines().map(trim).filter(|line| !line.starts_with('#')) {
            // `NAME: VALUE`, `NAME=VALUE`, or a secret alone.
            forms.add_text(line);
            line.split_once([':', '=']).iter().for_each(|(_, value)| forms.add_text(trim(value)));
            line.split_whitespace().next_back().iter().for_each(|word| forms.add_text(word));
        }
    }
    forms
}

/// A hidden value, and its parts that a program may print alone: the value of `--password=X` or `-pX`, the password of a
/// URL, and words that look like keys.
fn secret_parts(value: &str) -> Vec<&str> {
    let mut parts = vec![value];
    for word in words(value) {
        parts.extend(word.split_once('=').map(|(_, value)| value));
        parts.extend(word.get(2..).filter(|_| word.starts_with('-') && !word.starts_with("--")));
        let user = word.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@'));
        parts.extend(user.and_then(|(user, _)| user.rsplit(':').next()));
        parts.extend(Some(word).filter(|word| is_key_like(word)));
    }
    parts
}

/// Adds a key, or the keys in a text, which are in base64.
fn add_key_file(forms: &mut Forms, bytes: &[u8]) {
    match sfha_config::text::decode(bytes).as_deref() {
        Ok(text) => {
            for word in words(text) {
                forms.add_text(word);
                STANDARD.decode(word).iter().for_each(|key| forms.add_bytes(key));
            }
        }
        Err(_) => forms.add_bytes(bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::mask::HIDDEN;
    use super::*;

    #[test]
    fn the_content_of_key_files_is_hidden_in_every_encoding() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        let key = [0xa5_u8; 32];
        let private = [0x5a_u8; 32];
        let headers = root.path().join("headers");
        files::write_atomic(&paths.corosync_authkey(), &key, 0o400).unwrap();
        files::write_atomic(&paths.private_key(), STANDARD.encode(private).as_bytes(), 0o600).unwrap();
        files::write_atomic(&headers, b"Authorization: Bearer in-a-file\n", 0o600).unwrap();
        let config = format!(
            "cluster: {{name: a}}\nnode: {{name: b}}\nstonith:\n  proxmox:\n    token_secret: 0123-4567-89ab\nhooks:\n\
             - {{name: a-long-name, program: [/bin/notify, --to, an-argument, -pattached, --pw=assigned, a-long-name]}}\n\
             - {{name: other, webhook: 'https://x.example/a/b', headers_file: {}}}\n\
             - {{name: third, webhook: 'https://me:userinfo@x.example/'}}\n",
            headers.display()
        );
        files::write_atomic(&paths.config(), config.as_bytes(), 0o600).unwrap();
        let secrets = secrets(&paths, &read_files(&paths).1);
        let secret = [
            STANDARD.encode(key),
            "a5".repeat(32),
            STANDARD.encode(private),
            "5a".repeat(32),
            "0123-4567-89ab".to_owned(),
            "in-a-file".to_owned(),
            "an-argument".to_owned(),
            "attached".to_owned(),
            "assigned".to_owned(),
            "userinfo".to_owned(),
            "https://x.example/a/b".to_owned(),
        ];
        for text in secret {
            let hidden = secrets.hide(&format!(": {text} ;"));
            assert!(hidden.starts_with(&format!(": {HIDDEN}")) && hidden.len() < 20, "{text}: {hidden}");
        }
        assert_eq!(secrets.hide("a-long-name, other"), "a-long-name, other");
    }
}
