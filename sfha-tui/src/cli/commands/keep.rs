//! `sfha report`, `sfha backup` and `sfha restore`: runs `sfhad`, and reports what it did.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, BufReader, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use jiff::Zoned;
use serde_json::Value;
use sfha_proto::documents::{Backup, Report, Restore, versioned};
use sfha_proto::{ErrorCode, Failure};

use super::programs::{DAEMON, answer};
use super::{ask, show};
use crate::cli::Global;
use crate::model::units::{Systemd, Units};
use crate::text::problem::Problem;
use crate::text::t;

pub fn report(global: &Global, file: Option<PathBuf>) -> Result<(), Problem> {
    let file = file.unwrap_or_else(|| {
        PathBuf::from(format!("sfha-report-{}.tar.gz", Zoned::now().strftime("%Y%m%d-%H%M%S")))
    });
    let mut command = Command::new(&*DAEMON);
    let written = answer(command.arg("report").arg(&file).stdin(Stdio::null()))?;
    let path = text(&written, "path");
    show(
        global,
        &versioned(Report { path: &path, parts: written["parts"].as_u64().unwrap_or_default() }),
        |_, _| format!("{}\n", t!("done-report", path = path.as_str())),
    )
}

pub fn backup(global: &Global, file: &Path) -> Result<(), Problem> {
    let made = answer(Command::new(&*DAEMON).arg("backup").stdin(Stdio::null()))?;
    store(&made, file)?;
    let (cluster, node, path) = (text(&made, "cluster"), text(&made, "node"), file.display().to_string());
    let left_out = texts(&made, "left_out");
    let document = versioned(Backup { path: &path, cluster: &cluster, node: &node, left_out: &left_out });
    show(global, &document, |_, _| {
        let done = t!("done-backup", path = path.as_str(), cluster = cluster.as_str(), node = node.as_str());
        let mut text = format!("{done}\n{}\n", t!("done-backup-secret"));
        if !left_out.is_empty() {
            text.push_str(&format!("{}\n", t!("done-backup-left-out", paths = left_out.join(", "))));
        }
        text
    })
}

/// Writes a backup. Only an empty file or an earlier backup of the same node is replaced, in one step.
fn store(made: &Value, file: &Path) -> Result<(), Problem> {
    let is_replaceable = |found: Metadata| {
        let earlier = || serde_json::from_reader::<_, Value>(BufReader::new(File::open(file).ok()?)).ok();
        let is_same_node = |earlier: Value| {
            earlier["files"].is_array() && ["cluster", "node"].iter().all(|key| earlier[key] == made[key])
        };
        found.is_file() && (found.len() == 0 || earlier().is_some_and(is_same_node))
    };
    if file.symlink_metadata().is_ok_and(|found| !is_replaceable(found)) {
        let path = file.display().to_string();
        let (text, next) = (t!("backup-other-file", path = path.as_str()), t!("backup-other-file-next"));
        let mut problem = Problem::local(&ErrorCode::FileWrite.as_str(), 1, text, Some(next));
        problem.details.insert("path".to_owned(), path.into());
        return Err(problem);
    }
    let draft = file.with_added_extension(format!("{}.new", std::process::id()));
    let write = || -> io::Result<()> {
        let mut to = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
        let written =
            writeln!(to, "{made}").and_then(|()| to.sync_all()).and_then(|()| fs::rename(&draft, file));
        written.inspect_err(|_| drop(fs::remove_file(&draft)))
    };
    write().map_err(|error| file_problem(ErrorCode::FileWrite, file, "cause", &error))
}

pub async fn restore(global: &Global, file: &Path, alone: bool) -> Result<(), Problem> {
    let path = file.display().to_string();
    let from =
        File::open(file).map_err(|error| file_problem(ErrorCode::FileInvalid, file, "reason", &error))?;
    let question = match alone {
        true => t!("ask-restore-alone", path = path.as_str()),
        false => t!("ask-restore", path = path.as_str()),
    };
    ask::destructive(global, &question)?;
    let mut command = Command::new(&*DAEMON);
    command.args(["restore", "--name", &path]).stdin(from);
    if alone {
        command.arg("--alone");
    }
    let restored = answer(&mut command)?;
    Systemd.start().await?;
    Systemd.enable().await;
    let (cluster, node) = (text(&restored, "cluster"), text(&restored, "node"));
    let document = versioned(Restore { cluster: &cluster, node: &node, nodes: &texts(&restored, "nodes") });
    show(global, &document, |_, _| {
        let done = t!("done-restored", cluster = cluster.as_str(), node = node.as_str());
        let next = if alone { t!("done-restored-alone") } else { t!("done-restored-next") };
        format!("{done}\n{next}\n")
    })
}

fn text(document: &Value, name: &str) -> String {
    document[name].as_str().unwrap_or_default().to_owned()
}

fn texts<'a>(document: &'a Value, name: &str) -> Vec<&'a str> {
    document[name].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

fn file_problem(code: ErrorCode, file: &Path, detail: &str, error: &io::Error) -> Problem {
    Failure::new(code).with("path", file.display().to_string()).with(detail, error.to_string()).into()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_backup_replaces_only_an_earlier_one_of_the_same_node() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("backup");
        let backup =
            |node: &str, made: u8| json!({"cluster": "prod", "node": node, "made": made, "files": []});
        let new = backup("node1", 2);
        for (earlier, is_replaced) in [
            (String::new(), true),
            (backup("node1", 1).to_string(), true),
            (backup("node2", 1).to_string(), false),
            (json!({"cluster": "prod", "node": "node1"}).to_string(), false),
            ("notes".to_owned(), false),
        ] {
            fs::write(&file, &earlier).unwrap();
            assert_eq!(store(&new, &file).is_ok(), is_replaced, "{earlier}");
            let wanted = if is_replaced { format!("{new}\n") } else { earlier };
            assert_eq!(fs::read_to_string(&file).unwrap(), wanted);
            assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        }
    }
}
