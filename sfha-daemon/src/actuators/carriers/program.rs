//! The carrier `program`: `PROGRAM holder IP` prints the server that has the address, and `PROGRAM assign IP SERVER`
//! moves it.

use std::process::Stdio;

use sfha_carriers::{Answer, Carrier, Setup};
use sfha_proto::carrier::{CarrierError, CarrierErrorKind, Progress, Routed};
use tokio::io::AsyncReadExt as _;

use crate::actuators::child::{self, Running};

/// `EX_TEMPFAIL` of sysexits.h.
const EXIT_TEMPFAIL: i32 = 75;

const MAX_OUTPUT_BYTES: u64 = 256;

pub(super) struct Program(pub Setup);

impl Program {
    /// Returns what it prints. Its standard error goes to the journal alone: it may contain a secret.
    async fn run(
        &self,
        verb: &str,
        server: Option<&str>,
        failure: CarrierErrorKind,
    ) -> Result<String, CarrierError> {
        let unusable = || CarrierError::new(CarrierErrorKind::Setting, "program");
        let mut command = child::command(self.0.options.get("program").ok_or_else(unusable)?, None);
        command.arg(verb).arg(self.0.address.to_string()).args(server).env("SFHA_VIP", &self.0.name);
        command.stdin(Stdio::null()).stdout(if server.is_some() { Stdio::null() } else { Stdio::piped() });
        let mut running = Running::start(&mut command).map_err(|_| unusable())?;
        let broken =
            |error: std::io::Error| CarrierError::new(CarrierErrorKind::Unreachable, error.to_string());
        let mut output = String::new();
        if let Some(stdout) = running.child.stdout.take() {
            stdout.take(MAX_OUTPUT_BYTES).read_to_string(&mut output).await.map_err(broken)?;
        }
        let status = running.child.wait().await.map_err(broken)?;
        match status.code() {
            Some(0) => Ok(output.trim().replace(char::is_control, " ")),
            Some(EXIT_TEMPFAIL) | None => {
                Err(CarrierError::new(CarrierErrorKind::Unreachable, status.to_string()))
            }
            Some(_) => Err(CarrierError::new(failure, status.to_string())),
        }
    }
}

impl Carrier for Program {
    fn check_server<'a>(&'a self, _: &'a str) -> Answer<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async {
            let server = self.run("holder", None, CarrierErrorKind::Unreachable).await?;
            Ok(if server.is_empty() { Routed::Nowhere } else { Routed::To(server) })
        })
    }

    fn assign<'a>(&'a self, server: &'a str, _: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            if !(self.0.may_change)() {
                return Err(CarrierError::new(CarrierErrorKind::Locked, ""));
            }
            self.run("assign", Some(server), CarrierErrorKind::Refused).await.map(|_| Progress::Done)
        })
    }
}
