//! Has `sfhad` make a report or a backup of this node.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, BufReader, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use jiff::ZonedDateTime;
use serde_json::Value;
use sfha_proto::{ErrorCode, Failure};

use super::programs::{DAEMON, answer};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone};

pub fn report_name(now: &ZonedDateTime) -> String {
    format!("sfha-report-{}.tar.gz", now.strftime("%Y%m%d-%H%M%S"))
}

/// Returns its path, and the number of its parts.
pub fn report(file: &Path) -> Result<(String, u64), Problem> {
    let written = answer(Command::new(&*DAEMON).arg("report").arg(file).stdin(Stdio::null()))?;
    Ok((text(&written, "path"), written["parts"].as_u64().unwrap_or_default()))
}

/// A backup that was written.
pub struct Saved {
    pub path: String,
    pub cluster: String,
    pub node: String,
    pub left_out: Vec<String>,
}

impl Saved {
    pub fn lines(&self) -> Vec<Sentence> {
        let done = t!(
            "done-backup",
            path = self.path.as_str(),
            cluster = self.cluster.as_str(),
            node = self.node.as_str()
        );
        let left_out =
            (!self.left_out.is_empty()).then(|| t!("done-backup-left-out", paths = self.left_out.join(", ")));
        [done, t!("done-backup-secret")].into_iter().chain(left_out).map(|text| (Tone::Plain, text)).collect()
    }
}

pub fn backup(file: &Path) -> Result<Saved, Problem> {
    let made = answer(Command::new(&*DAEMON).arg("backup").stdin(Stdio::null()))?;
    store(&made, file)?;
    let left_out = texts(&made, "left_out").into_iter().map(str::to_owned).collect();
    Ok(Saved {
        path: file.display().to_string(),
        cluster: text(&made, "cluster"),
        node: text(&made, "node"),
        left_out,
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
        written.inspect_err(|_| drop(fs::remove_file(&draft)))?;
        // The new name is only on disk once its folder is synced.
        File::open(file.with_file_name("."))?.sync_all()
    };
    write().map_err(|error| file_problem(ErrorCode::FileWrite, file, "cause", &error))
}

pub fn text(document: &Value, name: &str) -> String {
    document[name].as_str().unwrap_or_default().to_owned()
}

pub fn texts<'a>(document: &'a Value, name: &str) -> Vec<&'a str> {
    document[name].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

pub fn file_problem(code: ErrorCode, file: &Path, detail: &str, error: &io::Error) -> Problem {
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
