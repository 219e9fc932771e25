//! `sfha report`, `sfha backup` and `sfha restore`: runs `sfhad`, and reports what it did.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use jiff::ZonedDateTime;
use sfha_proto::ErrorCode;
use sfha_proto::documents::{Backup, Report, Restore, versioned};

use super::{ask, show};
use crate::cli::Global;
use crate::jobs::archives::{self, file_problem, text, texts};
use crate::jobs::programs::{DAEMON, answer};
use crate::model::units::{Systemd, Units};
use crate::text::problem::Problem;
use crate::text::{paint, t};

pub fn report(global: &Global, file: Option<PathBuf>) -> Result<(), Problem> {
    let (path, parts) =
        archives::report(&file.unwrap_or_else(|| archives::report_name(&ZonedDateTime::now()).into()))?;
    show(global, &versioned(Report { path: &path, parts }), |_, _| {
        t!("done-report", path = path.as_str()) + "\n"
    })
}

pub fn backup(global: &Global, file: &Path) -> Result<(), Problem> {
    let saved = archives::backup(file)?;
    let left_out = Vec::from_iter(saved.left_out.iter().map(String::as_str));
    let document =
        Backup { path: &saved.path, cluster: &saved.cluster, node: &saved.node, left_out: &left_out };
    show(global, &versioned(document), |_, paint| paint.lines(&saved.lines()))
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
    if !Systemd.enable().await {
        paint::err(&t!("not-enabled"));
    }
    let (cluster, node) = (text(&restored, "cluster"), text(&restored, "node"));
    let document = versioned(Restore { cluster: &cluster, node: &node, nodes: &texts(&restored, "nodes") });
    show(global, &document, |_, _| {
        let done = t!("done-restored", cluster = cluster.as_str(), node = node.as_str());
        let next = if alone { t!("done-restored-alone") } else { t!("done-restored-next") };
        format!("{done}\n{next}\n")
    })
}
