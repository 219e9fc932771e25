//! Writes the figures of each part into its own section of `docs/benchmarks.md`.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, anyhow, ensure};
use sfha_daemon::storage::files::write_atomic;

use super::{Part, Report};

/// The picture of [`Part::Faults`], relative to the page.
const PICTURE: &str = "pictures/benchmarks.svg";

/// Returns the packages whose versions decide the figures of a part, or `None` if the page does not show that part.
fn packages(part: Part) -> Option<&'static [&'static str]> {
    Some(match part {
        Part::Faults => &["corosync", "keepalived", "pacemaker"],
        Part::Services => &["corosync", "pacemaker"],
        Part::Databases => &["postgresql-15", "patroni"],
        Part::Volumes => &["btrfs-progs"],
        Part::LargeVolumes => &["btrfs-progs", "rsync"],
        Part::Sites => &["keepalived", "pacemaker", "patroni"],
        Part::ManyVips => &["keepalived"],
        Part::ManyServices => &["systemd"],
        Part::Rest | Part::Holding | Part::Scale | Part::Alarms => &["corosync"],
        Part::Wireguard => &["wireguard-go"],
        Part::Server | Part::Docker | Part::Peers | Part::Console => &[],
        Part::Decisions => return None,
    })
}

/// Replaces the figures of one part, which stand between its two marks. `report` has only that part.
///
/// # Errors
/// The page lacks the marks, or a file cannot be written. The page is then unchanged.
pub fn write(page: &Path, report: &Report, part: Part) -> Result<()> {
    let Some(packages) = packages(part) else { return Ok(()) };
    let text = fs::read_to_string(page).with_context(|| page.display().to_string())?;
    let Report { version, runs, idle_s, .. } = report;
    let method = match part {
        Part::Rest => format!("Means over {idle_s} s"),
        Part::LargeVolumes => format!("One run; wear over {idle_s} s"),
        Part::Scale | Part::Peers | Part::Alarms => "One run: median (worst)".to_owned(),
        Part::Holding | Part::Wireguard | Part::Console => format!("{runs} runs: median (worst)"),
        _ => format!("{runs} runs: median (worst), milliseconds"),
    };
    let (day, machine) = (jiff::ZonedDateTime::now().date(), machine(packages));
    let body = format!("\nsfha {version}, {day}: {machine}\n\n{method}\n{}\n", report.summary());
    let text = replaced(&text, &body, part).with_context(|| page.display().to_string())?;
    if part == Part::Faults {
        put(&page.with_file_name(PICTURE), &report.picture())?;
    }
    put(page, &text)
}

fn marks(part: Part) -> [String; 2] {
    let name = part.name();
    [format!("<!-- {name}: written by `make bench`. -->\n"), format!("<!-- End of {name}. -->\n")]
}

fn replaced(text: &str, body: &str, part: Part) -> Result<String> {
    let [begin, end] = marks(part);
    let (before, rest) = text.split_once(&begin).context("has no place for the figures")?;
    let (_, after) = rest.split_once(&end).context("its place for the figures has no end")?;
    ensure!(!after.contains(&begin), "has two places for the figures");
    Ok(format!("{before}{begin}{body}{end}{after}"))
}

fn put(path: &Path, text: &str) -> Result<()> {
    write_atomic(path, text.as_bytes(), 0o644).map_err(|failure| anyhow!("{failure}"))
}

/// Describes the machine in a sentence.
fn machine(packages: &[&str]) -> String {
    let cpus = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = model.map_or("an unknown processor", |(_, model)| model);
    let count = cpus.lines().filter(|line| line.starts_with("processor")).count();
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let mut text = format!("{count} × {model}, Linux {}", kernel.trim());
    for package in packages {
        let version = Command::new("dpkg-query").args(["-W", "-f", "${Version}", package]).output();
        let version = version.map(|output| String::from_utf8_lossy(&output.stdout).into_owned());
        if let Some(version) = version.ok().filter(|version| !version.is_empty()) {
            let _ = write!(text, ", {package} {version}");
        }
    }
    text + "."
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum as _;

    use super::*;

    #[test]
    fn only_what_is_between_the_marks_of_a_part_is_replaced() {
        let page = |own| {
            format!("{}text\n{}", marks(Part::ManyServices).join("old\n"), marks(Part::Services).join(own))
        };
        assert_eq!(replaced(&page("old\n"), "new\n", Part::Services).ok(), Some(page("new\n")));
        replaced(&page("old\n"), "new\n", Part::Faults).expect_err("no marks");
        replaced(&marks(Part::Faults)[0], "new\n", Part::Faults).expect_err("no end");
    }

    #[test]
    fn the_page_has_one_place_for_each_part_that_it_shows() {
        let page = fs::read_to_string(crate::pages::root().join("docs/benchmarks.md")).expect("the page");
        for part in Part::value_variants() {
            assert_eq!(replaced(&page, "", *part).is_ok(), packages(*part).is_some(), "{part:?}");
        }
    }
}
