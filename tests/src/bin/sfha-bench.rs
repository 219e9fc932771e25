//! `make bench`: sfha beside keepalived and Pacemaker, in one lab.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, ValueEnum as _};
use sfha_tests::bench::{Part, Plan, Report, run, write};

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
    /// Write the figures of each part into this page; ignored with --quick or --without-peers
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
    let page = arguments.write.filter(|_| peers && !arguments.quick);
    let (mut report, mut failed) = (Report::new(plan), Vec::new());
    for part in parts {
        let (measured, outcome) = run(plan, *part);
        if let Err(error) = outcome.and_then(|()| page.iter().try_for_each(|it| write(it, &measured, *part)))
        {
            eprintln!("bench: {}: {error:#}", part.name());
            failed.push(format!("--only {}", part.name()));
        }
        report.merge(measured);
    }
    if arguments.json {
        let document = serde_json::json!({"report": report, "limits": report.limits()});
        println!("{document:#}");
    } else {
        println!("{}", report.table());
    }
    if failed.is_empty() {
        return ExitCode::SUCCESS;
    }
    eprintln!("bench: some parts have failed; repeat them with {}", failed.join(" "));
    ExitCode::FAILURE
}
