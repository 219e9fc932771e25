//! `sfhad driver VERB UNIT` and its commands for volumes, without the daemon.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::Parser;

#[derive(Parser)]
enum Action {
    Driver { verb: sfha_drivers::Verb, unit: String },
    Volume { name: String },
    VolumeRun { name: String, program: OsString, arguments: Vec<OsString> },
}

fn main() -> ExitCode {
    let status = match Action::parse() {
        Action::Driver { verb, unit } => sfha_drivers::run(verb, &unit),
        Action::VolumeRun { name, program, arguments } => {
            Ok(sfha_drivers::volume::run(&name, &program, &arguments, |it| eprintln!("{it}")))
        }
        Action::Volume { name } => sfha_drivers::volume::serve(&name).map(|()| 0),
    };
    status.inspect_err(|error| eprintln!("{error:#}")).map_or(ExitCode::FAILURE, ExitCode::from)
}
