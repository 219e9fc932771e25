//! `make bench`: sfha beside keepalived and Pacemaker, in one lab.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, ValueEnum as _};
use sfha_tests::bench::{Part, Plan, run, write, write_part};

/// Measures sfha in labs of its own, and keepalived and Pacemaker on the same nodes
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    /// Runs of each fault
    #[arg(long, default_value_t = 10)]
    runs: usize,
    /// Three runs and a short observation of the idle cluster
    #[arg(long)]
    quick: bool,
    /// How long the idle cluster is observed
    #[arg(long, default_value = "60s", value_parser = humantime::parse_duration)]
    idle: Duration,
    /// Measure sfha alone
    #[arg(long)]
    without_peers: bool,
    /// Measure only this; may be repeated
    #[arg(long, value_name = "PART")]
    only: Vec<Part>,
    /// Nodes of the big cluster
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u8).range(3..=16))]
    nodes: u8,
    /// Write the figures of a whole run into this page, and a picture beside it
    #[arg(long, value_name = "FILE")]
    write: Option<PathBuf>,
    /// Print one JSON document
    #[arg(long)]
    json: bool,
}

fn main() -> ExitCode {
    // SAFETY: there is no other thread yet.
    unsafe { sfha_daemon::io::wireguard::forbid_programs() };
    let arguments = Arguments::parse();
    let peers = !arguments.without_peers;
    let nodes = usize::from(arguments.nodes);
    let plan = if arguments.quick {
        Plan { runs: 3, idle: Duration::from_secs(15), peers, nodes }
    } else {
        Plan { runs: arguments.runs.max(1), idle: arguments.idle, peers, nodes }
    };
    let parts = if arguments.only.is_empty() { Part::value_variants() } else { &arguments.only };
    let whole = !arguments.quick && peers && arguments.only.is_empty();
    let (report, outcome) = run(plan, parts);
    if arguments.json {
        let document = serde_json::json!({"report": report, "limits": report.limits()});
        println!("{document:#}");
    } else {
        println!("{}", report.table());
    }
    let write_parts = |page| parts.iter().try_for_each(|part| write_part(page, &report, *part));
    let written = outcome.and_then(|()| match &arguments.write {
        Some(page) if whole => write(page, &report).and_then(|()| write_parts(page)),
        Some(page) if peers && !arguments.quick => write_parts(page),
        Some(page) => {
            eprintln!("bench: {} stays as it is: this was no whole run", page.display());
            Ok(())
        }
        None => Ok(()),
    });
    match written {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench: {error:#}");
            ExitCode::FAILURE
        }
    }
}
