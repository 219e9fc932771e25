//! Many files on this machine's disk, with two servers and a third vote.
//!
//! `SFHA_OLD_DEB` names an older package to measure, too. `SFHA_BENCH_FILES=COUNT:BYTES` replaces the usual sizes.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};

use super::volumes::bytes_written;
use super::{Plan, Report, progress};
use crate::application::stall::{Stall, VOLUMES, add_disk};
use crate::cluster::{Cluster, MAX_WAIT, package, target_folder};
use crate::lab::{Lab, LabOptions, Node, wait_until};
use crate::rng::Rng;

/// The sizes to measure: the number of files, and their mean length in bytes.
const SIZES: [(u64, u64); 2] = [(20_000, 15_000), (200_000, 15_000)];

/// The application, which writes four lines of log a second. Its own stop and start take no time.
const UNIT: &str = "[Service]\nExecStart=sh -c 'while date +%%s.%%N | tee -a /run/beats >>/srv/app/log; do sleep 0.25; done'\n";

const ADD: &str = "sfha --lang en service add app app.service --replicate /srv/app --only node1,node2";

/// The rows of the table, which are also the names of the series.
const ROWS: [&str; 11] = [
    "the application is down at `add`, s",
    "the application is down at `remove`, s",
    "first copy, s",
    "`rsync -a` and a sync over the same mesh, s",
    "peak memory of the volume's process, MB",
    "1 KB a second into a preallocated file: all that the mesh carries to the copy in 30 s, MB",
    "the primary writes, GB a day",
    "the copy writes, GB a day",
    "the primary writes with `interval: 5s`",
    "the copy writes with `interval: 5s`",
    "from a stall of the primary's disk to the takeover, s",
];

fn sizes() -> Vec<(u64, u64)> {
    let parse = |text: String| {
        text.split_once(':').and_then(|(count, bytes)| count.parse().ok().zip(bytes.parse().ok()))
    };
    std::env::var("SFHA_BENCH_FILES").ok().and_then(parse).map_or(SIZES.into(), |it| vec![it])
}

/// The columns of the table, each with its title, its package and its size.
fn columns() -> Vec<(String, PathBuf, (u64, u64))> {
    let packages = package().into_iter().chain(std::env::var_os("SFHA_OLD_DEB").map(PathBuf::from));
    let column = |file: &Path, size: (u64, u64)| {
        let version = file.file_name()?.to_str()?.split(['_', '-']).nth(1)?;
        Some((
            format!("{version}: {} files, {} GB", size.0, (size.0 * size.1) as f64 / 1e9),
            file.into(),
            size,
        ))
    };
    packages.flat_map(|file| sizes().into_iter().filter_map(move |size| column(&file, size))).collect()
}

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    for (title, package, size) in columns() {
        progress(&title);
        let mut note = |row: usize, value: f64| {
            progress(&format!("{}: {value:.1}", ROWS[row]));
            report.add(&title, ROWS[row], value);
        };
        let (disk, options) = (tempfile::tempdir_in(target_folder())?, || {
            LabOptions::unique("large").with_volatile_disks().package(&package)
        });
        let cluster = formed(&options().with_data_in(disk.path()))?;
        go_in(&cluster, size, &mut note)?;
        if size == SIZES[1] {
            wear(&cluster, size.0, plan, &mut note)?;
        }
        note(
            1,
            downtime(
                cluster.node(0),
                "sfha service remove app || until test -w /srv/app; do sleep 0.2; done; systemctl start app",
            )?
            .0,
        );
        cluster.down()?;
        if size == SIZES[0]
            && let Some(time) = stall(&formed(&options())?)?
        {
            note(10, time.as_secs_f64());
        }
    }
    Ok(())
}

fn formed(options: &LabOptions) -> Result<Cluster> {
    let cluster = Cluster::on(Lab::up(options)?);
    cluster.lab().nodes().iter().try_for_each(|it| it.write_file("/etc/systemd/system/app.service", UNIT))?;
    cluster.form()?;
    cluster.node(0).sh("mkdir /srv/app; systemctl start app")?;
    Ok(cluster)
}

fn long(node: &Node, script: &str) -> Result<String> {
    node.exec_within(Duration::from_secs(3600), &["sh", "-ec", script])?.ok()
}

/// Runs a script. Returns the application's longest pause, and the time from the end of that pause to the end of the
/// script, in seconds.
fn downtime(node: &Node, script: &str) -> Result<(f64, f64)> {
    let beats = long(node, &format!(": >/run/beats; sleep 1; {{ {script}; }} >&2; sleep 1; cat /run/beats"))?;
    let beats: Vec<f64> = beats.lines().map(str::parse).collect::<Result<_, _>>()?;
    let gaps = beats.windows(2).map(|it| (it[1] - it[0], beats[beats.len() - 1] - 1.0 - it[1]));
    gaps.max_by(|one, other| one.0.total_cmp(&other.0)).context("the application has not run")
}

/// Returns a function from the number of a file to the path at which this machine reaches it.
fn files(node: &Node) -> Result<impl Fn(u64) -> PathBuf> {
    let pid = node.pid()?;
    Ok(move |number| format!("/proc/{pid}/root/srv/app/{}/{number}", number / 200).into())
}

fn go_in(cluster: &Cluster, (count, bytes): (u64, u64), note: &mut impl FnMut(usize, f64)) -> Result<()> {
    let [primary, copy] = [0, 1].map(|it| cluster.node(it));
    let file = files(primary)?;
    for number in 0..count {
        let path = file(number);
        fs::create_dir_all(path.with_file_name(""))?;
        let length = (bytes + number % 2 * 4096).saturating_sub(2048);
        fs::write(path, (!number).to_le_bytes().repeat(length as usize / 8))?;
    }
    long(
        primary,
        r"printf '[app]\npath=/srv/app\n' >/etc/rsyncd.conf; systemd-run rsync --daemon --no-detach; sync -f /srv; sleep 1",
    )?;
    let begun = Instant::now();
    long(copy, "rsync -a 10.100.0.1::app /srv/rsync; sync -f /srv")?;
    note(3, begun.elapsed().as_secs_f64());
    long(copy, "rm -r /srv/rsync; sync -f /srv")?;

    let size = ((count * bytes * 7 / 5) >> 20) + 2048;
    let (down, first_copy) = downtime(primary, &format!("{ADD} --size {size}M"))?;
    note(0, down);
    note(2, first_copy);
    long(
        primary,
        "find /var/lib/sfha-originals -type f -delete; until sfha volume list --json | grep -q 'verified_at.: *[0-9]'; do sleep 2; done",
    )?;
    let peak =
        primary.sh("awk '/VmHWM/ { print $2 }' /proc/$(systemctl show -P MainPID sfha-volume@app)/status")?;
    note(4, peak.trim().parse::<f64>()? / 1000.0);
    Ok(())
}

fn wear(cluster: &Cluster, count: u64, plan: Plan, note: &mut impl FnMut(usize, f64)) -> Result<()> {
    let ([primary, copy], mut rng) = ([0, 1].map(|it| cluster.node(it)), Rng::new(1));
    let file = files(primary)?;
    // Random edits age the volume.
    for _ in 0..10_000 {
        File::options().write(true).open(file(rng.below(count)))?.write_all_at(b"edit", 0)?;
        sleep(Duration::from_millis(2));
    }
    sleep(Duration::from_secs(15));
    let received =
        || anyhow::Ok(copy.sh("cat /sys/class/net/wg-sfha/statistics/rx_bytes")?.trim().parse::<f64>()?);
    let before = received()?;
    long(
        primary,
        "cd /srv/app; fallocate -l 100M journal; for it in $(seq 30); do yes | head -c 1K; sleep 1; done 1<>journal; rm journal",
    )?;
    note(5, (received()? - before) / 1e6);
    for (row, interval) in [(6, 1), (8, 5)] {
        let set = format!(r"/ interval:/d; s/^\( *\)driver: volume/&\n\1interval: {interval}s/");
        long(primary, &format!("sed -i '{set}' /etc/sfha/config.yml; sfha reload --yes; sleep 20"))?;
        let (before, begun) = ([bytes_written(primary)?, bytes_written(copy)?], Instant::now());
        sleep(plan.idle);
        for (index, node) in [primary, copy].into_iter().enumerate() {
            note(
                row + index,
                (bytes_written(node)? - before[index]) / begun.elapsed().as_secs_f64() * 86_400.0 / 1e9,
            );
        }
    }
    Ok(())
}

/// Stalls the primary's disk, and returns the time until the takeover; `None` if no node takes over.
fn stall(cluster: &Cluster) -> Result<Option<Duration>> {
    add_disk(cluster.node(0), VOLUMES)?;
    long(cluster.node(0), ADD)?;
    let (_stall, begun) = (Stall::begin(cluster.node(0), VOLUMES)?, Instant::now());
    Ok(wait_until("a takeover", 2 * MAX_WAIT, || cluster.node(1).read_file("/run/beats").is_ok())
        .ok()
        .map(|_| begun.elapsed()))
}

/// The results as a Markdown table; empty if this part was not measured.
pub(super) fn table(report: &Report) -> String {
    let titles =
        Vec::from_iter(columns().into_iter().map(|it| it.0).filter(|it| report.count(it, ROWS[0]) > 0));
    if titles.is_empty() {
        return String::new();
    }
    let mut text = format!("\n| | {} |\n|---|{}\n", titles.join(" | "), "---|".repeat(titles.len()));
    for row in ROWS {
        let cells = titles
            .iter()
            .map(|it| report.median(it, row).map_or_else(|| "–".to_owned(), |it| format!("{it:.1}")));
        let _ = writeln!(text, "| {row} | {} |", Vec::from_iter(cells).join(" | "));
    }
    text
}
