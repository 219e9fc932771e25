//! `sfhad driver VERB UNIT` and `sfhad volume NAME`, without the daemon.

use std::process::ExitCode;

use clap::Parser;

#[derive(Parser)]
enum Action {
    Driver { verb: sfha_drivers::Verb, unit: String },
    Volume { name: String },
}

fn main() -> ExitCode {
    let status = match Action::parse() {
        Action::Driver { verb, unit } => sfha_drivers::run(verb, &unit),
        Action::Volume { name } => sfha_drivers::volume::serve(&name).map(|()| 0),
    };
    status.inspect_err(|error| eprintln!("{error:#}")).map_or(ExitCode::FAILURE, ExitCode::from)
}
