use std::ffi::OsString;

use clap::{Arg, Command};

use super::*;
use crate::cli::{Parsed, command, parse};
use crate::fake::{Fake, result};

/// All commands without subcommands, with examples for their required arguments.
fn lines(of: &Command, before: &str, into: &mut Vec<String>) {
    for inner in of.get_subcommands() {
        let mut line = format!("{before} {}", inner.get_name());
        if inner.has_subcommands() {
            lines(inner, &line, into);
            continue;
        }
        for arg in inner.get_arguments().filter(|arg| arg.is_required_set()) {
            let long = arg.get_long().map(|long| format!("--{long} ")).unwrap_or_default();
            let long = if arg.is_last_set() { "-- " } else { &long };
            line.push_str(&format!(" {long}{}", example(arg)));
        }
        // `node set` needs one of several options.
        line.extend(line.ends_with("node set some-node").then_some(" --witness"));
        into.push(line);
    }
}

fn example(arg: &Arg) -> String {
    let possible = arg.get_possible_values();
    match (arg.get_id().as_str(), possible.first()) {
        (_, Some(value)) => value.get_name().to_owned(),
        ("address", _) => "10.0.0.9/24".to_owned(),
        ("ip", _) => "10.0.0.9".to_owned(),
        ("mtu", _) => "1328".to_owned(),
        ("size", _) => "2G".to_owned(),
        ("after", _) => "7d".to_owned(),
        (id, _) => format!("some-{id}"),
    }
}

#[test]
fn with_demo_no_command_reaches_the_daemon() {
    let shown = ["config-check", "config-example", "import", "describe", "completions", "version", "secret"];
    let invented = ["status", "dashboard", "nodes", "resources", "health", "vip list", "service list"];
    let fake = Fake::start(|request| result(request, json!({})));
    let mut all = Vec::new();
    lines(&command(), "sfha --demo --yes", &mut all);
    assert!(all.len() > 40, "{all:?}");
    for line in all {
        let args: Vec<OsString> = line.split_whitespace().map(Into::into).collect();
        let (mut global, task) = match parse(&args, false) {
            Parsed::Run(global, task) => (global, task),
            Parsed::Print(_) => continue,
            Parsed::Wrong(problem) => panic!("{line}: {}", problem.message),
        };
        global.socket = fake.socket().to_owned();
        let outcome = run(&global, task);
        let allowed = shown.iter().chain(&invented).any(|name| line.contains(&format!("--yes {name}")));
        let refused = outcome.is_err_and(|problem| problem.exit == 2);
        assert_eq!((refused, fake.requests()), (!allowed, Vec::new()), "{line}");
    }
}
