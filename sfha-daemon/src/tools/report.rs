//! `sfha report`: diagnostic data about this node, without secrets.
//!
//! Of the settings, only public values are shown, and no program lists command lines. As a second line
//! of defence, the other values and the contents of key files are removed from all texts.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde::Serialize;
use sfha_proto::Failure;
use tokio::process::Command;

use crate::masking::{mask_credentials, read_files, secrets};
use crate::storage::config_file::ConfigFile;
use crate::storage::files;
use crate::storage::paths::Paths;
use crate::tools::doctor;

mod units;

use units::{mask_unit_files, mask_unit_list};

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
            _ => mask_credentials,
        };
        parts.insert((*name).to_owned(), mask(&output(program, args).await));
    }
    let (files, values) = read_files(paths);
    parts.extend(files);
    let secrets = secrets(paths, &values);
    parts.values_mut().for_each(|text| *text = secrets.hide(text));
    Report { node: ConfigFile::load(paths).ok().flatten().map(|file| file.node.name), files: parts }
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
    files::sync(to).and_then(|()| files::sync_parent(to)).map_err(|error| failed(&error))?;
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
