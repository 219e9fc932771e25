//! The scheduled jobs that an administrator has set up on this node.

use std::fs;
use std::path::Path;

use sfha_proto::protect::{LeftBehind, LeftKind};

const CRON_FOLDERS: [&str; 7] = [
    "/var/spool/cron",
    "/var/spool/cron/crontabs",
    "/etc/cron.d",
    "/etc/cron.hourly",
    "/etc/cron.daily",
    "/etc/cron.weekly",
    "/etc/cron.monthly",
];

/// Lists this node's cron jobs and timers. Jobs that come from packages are left out, because each node has its own.
pub fn find() -> Vec<LeftBehind> {
    let packages = text("/var/lib/dpkg/status");
    let own =
        CRON_FOLDERS.into_iter().flat_map(files_in).filter(|it| !packages.contains(&format!("\n {it} ")));
    let cron = own
        .chain(["/etc/crontab".to_owned()])
        .filter(|it| has_job(&text(it)))
        .map(|it| (LeftKind::CronJob, it));
    let timers = files_in("/etc/systemd/system").into_iter().filter(|it| it.ends_with(".timer"));
    let timers =
        timers.filter_map(|it| Some((LeftKind::Timer, Path::new(&it).file_name()?.to_str()?.to_owned())));
    cron.chain(timers).map(|(kind, name)| LeftBehind { kind, name, service: None }).collect()
}

fn files_in(folder: &str) -> Vec<String> {
    let files =
        fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()).filter(|it| it.is_file());
    let mut paths = Vec::from_iter(files.map(|it| it.display().to_string()));
    paths.sort();
    paths
}

fn text(path: &str) -> String {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
}

fn has_job(text: &str) -> bool {
    let lines = text.lines().filter(|line| !line.contains("run-parts"));
    lines
        .filter_map(|line| line.split_whitespace().next())
        .any(|word| !word.starts_with('#') && !word.contains('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_variables_and_the_lines_of_the_package_are_no_jobs() {
        let usual = "# m h dom\r\n\nSHELL=/bin/sh\n17 * * * * root run-parts /etc/cron.hourly\n";
        assert!(!has_job(usual) && has_job(&format!("{usual}  @daily A=1 backup")));
    }
}
