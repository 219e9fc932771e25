//! The figures of the last whole run, in the page that people read: `docs/benchmarks.md`.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, anyhow, ensure};
use sfha_daemon::storage::files::write_atomic;

use super::{Part, Report};

const BEGIN: &str = "<!-- Written by `make bench`. -->\n";
const END: &str = "<!-- End of what `make bench` writes. -->\n";

/// Beside the page.
const PICTURE: &str = "pictures/benchmarks.svg";

/// Programs whose version decides about the figures.
const PACKAGES: [&str; 4] = ["corosync", "keepalived", "pacemaker", "wireguard-go"];

/// Puts the figures of a whole run into the page, between its two marks, and the picture beside it.
///
/// # Errors
/// No marks, or a file that cannot be written; the page is then as it was.
pub fn write(page: &Path, report: &Report) -> Result<()> {
    let text = fs::read_to_string(page).with_context(|| page.display().to_string())?;
    let day = jiff::Zoned::now().date();
    let body = format!(
        "\n## Last run: {day}\n\n{}\n\n![All measured values of the comparison]({PICTURE})\n\n{}\n",
        machine(&PACKAGES),
        report.summary()
    );
    let text = replaced(&text, &body, [BEGIN, END]).with_context(|| page.display().to_string())?;
    let picture = page.with_file_name(PICTURE);
    put(&picture, &report.picture())?;
    put(page, &text)
}

/// The same for a part that has a place of its own, and may have run alone. Does nothing for any other.
///
/// # Errors
/// As [`write()`].
pub fn write_part(page: &Path, report: &Report, part: Part) -> Result<()> {
    let (title, packages, tables): (_, &[&str], _) = match part {
        Part::Databases => ("PostgreSQL", &["postgresql-15", "patroni"], super::databases::tables(report)),
        Part::Volumes => ("Volumes", &["btrfs-progs"], super::volumes::tables(report)),
        Part::LargeVolumes => {
            ("Large volumes", &["btrfs-progs", "rsync"], super::large_volumes::table(report))
        }
        Part::Server => ("Server", &[], super::server::tables(report)),
        Part::Sites => ("Sites", &["keepalived", "pacemaker", "patroni"], super::sites::table(report)),
        Part::ManyVips => ("Many VIPs", &["keepalived"], super::many::table(report)),
        Part::ManyServices => ("Many services", &["systemd"], super::many_services::table(report)),
        Part::Rest => ("At rest", &["corosync"], super::rest::table(report)),
        _ => return Ok(()),
    };
    let text = fs::read_to_string(page).with_context(|| page.display().to_string())?;
    let (day, machine, runs) = (jiff::Zoned::now().date(), machine(packages), report.runs);
    let method = if part == Part::Rest {
        format!("Means over {} s", report.idle_s)
    } else if part == Part::LargeVolumes {
        format!("One run; wear over {} s", report.idle_s)
    } else {
        format!("{runs} runs: median (worst), milliseconds")
    };
    let body = format!("\n{day}: {machine}\n\n{method}\n{tables}\n");
    let (begin, end) =
        (format!("<!-- {title}: written by `make bench`. -->\n"), format!("<!-- End of {title}. -->\n"));
    put(page, &replaced(&text, &body, [&begin, &end]).with_context(|| page.display().to_string())?)
}

fn replaced(text: &str, body: &str, [begin, end]: [&str; 2]) -> Result<String> {
    let (before, rest) = text.split_once(begin).context("has no place for the figures")?;
    let (_, after) = rest.split_once(end).context("its place for the figures has no end")?;
    ensure!(!after.contains(begin), "has two places for the figures");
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
    use super::*;

    #[test]
    fn only_what_is_between_the_marks_is_replaced() {
        let page = format!("# Title\n{BEGIN}old\n{END}tail\n");
        let new = replaced(&page, "new\n", [BEGIN, END]).expect("a page with its marks");
        assert_eq!(new, format!("# Title\n{BEGIN}new\n{END}tail\n"));
        replaced("# Title\n", "new\n", [BEGIN, END]).expect_err("no marks");
        replaced(&format!("{BEGIN}old"), "new\n", [BEGIN, END]).expect_err("no end");
    }
}
