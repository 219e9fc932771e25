//! What the console costs: the package's `sfha` on a terminal, against a simulated daemon.
//!
//! Processor time is that of its process, so other load does not count. Latencies are measured at the other end of the
//! terminal.

mod daemon;

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use super::{Plan, Report, progress};
use crate::cluster::{MAX_WAIT, package};
use crate::terminal::Terminal;
use daemon::{Daemon, Size};

/// Size of the terminal.
const COLUMNS: u16 = 120;
const ROWS: u16 = 40;

/// States a second of a cluster in which much happens.
const BUSY_STATES_PER_SECOND: u32 = 10;

/// New lines in each answer about a busy log. The console asks every second.
const BUSY_LOG_LINES: u64 = 200;

/// Between two states of a cluster in which little happens: what a mesh measures of itself changes then.
const QUIET_STATE_INTERVAL: Duration = Duration::from_secs(2);

const SMALL: Size = Size { nodes: 3, vips: 3, services: 2 };
const LARGE: Size = Size { nodes: 16, vips: 100, services: 200 };

/// The name in the series, the keys that lead there, and a text that it shows.
const VIEWS: [(&str, &str, &str); 5] = [
    ("overview", "1", "quorum"),
    ("mesh", "2", "HANDSHAKE"),
    ("resources", "3", "Pourquoi"),
    ("nodes", "4", "Liaisons"),
    ("service", "3/service000\r\r", "GET /page"),
];

/// Starts it, leaves it alone, and gives it much to show.
pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let unpacked = Command::new("dpkg-deb").arg("--extract").arg(package()?).arg(folder.path()).status()?;
    ensure!(unpacked.success(), "dpkg-deb cannot read the package");
    let program = folder.path().join("usr/bin/sfha");
    let open = |daemon: &Daemon| {
        let mut command = Command::new(&program);
        command.args(["--lang", "fr", "--theme", "dark", "--socket"]).arg(daemon.socket());
        Terminal::start(command, COLUMNS, ROWS)
    };
    for (name, size) in [("small", SMALL), ("large", LARGE)] {
        let daemon = Daemon::start(size)?;
        progress(&format!("console: {} nodes, {} VIPs, {} services", size.nodes, size.vips, size.services));
        for _ in 0..plan.runs {
            let began = Instant::now();
            let mut terminal = open(&daemon)?;
            let at = terminal.see(&["en direct"], MAX_WAIT)?;
            report.add_ms("console", &format!("first_{name}"), at - began);
            let Time { ran, waited } = processor_time(terminal.id())?;
            report.add_ms("console", &format!("first_cpu_{name}"), ran);
            report.add_ms("console", &format!("first_queue_{name}"), waited);
            close(terminal)?;
        }
        let mut terminal = open(&daemon)?;
        terminal.see(&["en direct"], MAX_WAIT)?;
        let each = plan.idle / 3;
        for (view, keys, text) in VIEWS {
            terminal.press(keys)?;
            terminal.see(&[text], MAX_WAIT)?;
            terminal.read_for(Duration::from_secs(1));
            daemon.log_lines(0);
            let little = watch(&mut terminal, &daemon, each, QUIET_STATE_INTERVAL)?;
            report.add("console", &format!("idle_cpu_{name}_{view}"), little.share);
            report.add("console", &format!("idle_bytes_{name}_{view}"), little.bytes);
            daemon.log_lines(BUSY_LOG_LINES);
            let much = watch(&mut terminal, &daemon, each, Duration::from_secs(1) / BUSY_STATES_PER_SECOND)?;
            report.add("console", &format!("busy_cpu_{name}_{view}"), much.share);
            report.add("console", &format!("busy_bytes_{name}_{view}"), much.bytes);
            for run in 0..plan.runs.div_ceil(2) * 2 {
                // Among ten states a second, and not in step with anything that the console does by itself.
                watch(
                    &mut terminal,
                    &daemon,
                    Duration::from_secs(1),
                    Duration::from_secs(1) / BUSY_STATES_PER_SECOND,
                )?;
                terminal.read_for(Duration::from_millis(37 * run as u64 % 100));
                let on = run % 2 == 0;
                let sent = daemon.maintenance(on);
                let at = terminal.wait(MAX_WAIT, |shown| shown.contains("MAINTENANCE") == on)?;
                report.add_ms("console", &format!("event_{name}"), at.saturating_duration_since(sent));
            }
        }
        close(terminal)?;
    }
    Ok(())
}

fn close(mut terminal: Terminal) -> Result<()> {
    terminal.press("\x03")?;
    let status = terminal.end(MAX_WAIT)?;
    ensure!(status == Some(0), "the console ended with {status:?}");
    Ok(())
}

struct Cost {
    /// Share of a core, in percent.
    share: f64,
    /// Bytes a second to the terminal.
    bytes: f64,
}

/// For so long, with a new state every so often.
fn watch(terminal: &mut Terminal, daemon: &Daemon, time: Duration, every: Duration) -> Result<Cost> {
    let (before, written, began) = (processor_time(terminal.id())?.ran, terminal.written(), Instant::now());
    let mut next = began;
    while began.elapsed() < time {
        daemon.change();
        next += every;
        terminal.read_for(next.saturating_duration_since(Instant::now()));
    }
    let seconds = began.elapsed().as_secs_f64();
    let used = processor_time(terminal.id())?.ran.saturating_sub(before);
    let bytes = (terminal.written() - written) as f64 / seconds;
    Ok(Cost { share: used.as_secs_f64() / seconds * 100.0, bytes })
}

/// The processor time of a process so far.
struct Time {
    /// Time on a processor.
    ran: Duration,
    /// Time spent waiting for a processor.
    waited: Duration,
}

/// Of all threads of a process (`schedstat` of proc(5): nanoseconds on a processor, and waiting for one).
fn processor_time(process: u32) -> Result<Time> {
    let mut sums = [0; 2];
    for thread in std::fs::read_dir(format!("/proc/{process}/task"))? {
        let text = std::fs::read_to_string(thread?.path().join("schedstat"))?;
        let mut fields = text.split_whitespace();
        for sum in &mut sums {
            let spent: u64 = fields.next().context("schedstat is short")?.parse()?;
            *sum += spent;
        }
    }
    let [ran, waited] = sums.map(Duration::from_nanos);
    Ok(Time { ran, waited })
}
