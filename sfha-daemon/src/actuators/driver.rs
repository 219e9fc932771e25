//! Calls the driver of a replicated service.
//!
//! ```text
//!  sfhad ──socket──▶ sfha-driver-NAME.service (`sfhad run-driver`) ──one process per call──▶ the driver
//! ```
//!
//! That unit is outside the daemon's sandbox, and the lease of the service covers it. After a call that has not ended, it
//! is stopped before anything else happens: a late `lead` would promote a copy that has no lease.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::ValueEnum as _;
use sfha_core::config::replicas::{Driver as Kind, Replicas};
use sfha_core::config::resources::Service;
use sfha_core::driver::{Answer, Context, Position};
use sfha_core::state::secrets::replication_password;
use sfha_drivers::{FOREIGN, OUTDATED, UNLOGGED, Verb};
use sfha_proto::replication::DriverProblem;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::sync::Mutex;

use crate::error::describe;
use crate::io::cgroups;
use crate::io::systemd::Systemd;
use crate::storage::keyring::Keyring;

mod port;
mod runner;

pub use port::port;
pub use runner::serve;
use runner::{Ended, Program, Reply};

/// Of `position`, `follow` and `check`.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The driver of one service.
#[derive(Debug)]
pub struct Driver {
    name: String,
    systemd: Systemd,
    secret: Keyring,
    /// The connection to a runner that has nothing to do.
    idle: Mutex<Option<BufReader<UnixStream>>>,
    /// The last call has found the server hung.
    is_hung: AtomicBool,
    /// The last stop has left killed processes that wait for their disk.
    is_stalled: AtomicBool,
}

impl Driver {
    /// `name` is that of the service.
    pub fn new(name: String, systemd: Systemd, secret: Keyring) -> Self {
        let (idle, is_hung, is_stalled) = Default::default();
        Self { name, systemd, secret, idle, is_hung, is_stalled }
    }

    fn unit(&self) -> String {
        unit_of(&self.name)
    }

    /// The folder of the control group of all its processes.
    pub fn group(&self) -> Option<PathBuf> {
        cgroups::folder(&format!("/system.slice/{}", self.unit()))
    }

    /// Makes sure that no call runs. Its future must have been dropped.
    ///
    /// # Errors
    /// One may still run.
    pub async fn end_call(&self) -> Result<(), DriverProblem> {
        if self.idle.lock().await.is_some() { Ok(()) } else { self.stop_runner().await }
    }

    /// Lets an idle runner end.
    pub fn dismiss(&self) {
        if let Ok(mut idle) = self.idle.try_lock() {
            *idle = None;
        }
    }

    async fn stop_runner(&self) -> Result<(), DriverProblem> {
        match self.systemd.stop(&self.unit()).await {
            Err(error) if error.refusal().as_deref() != Some("org.freedesktop.systemd1.NoSuchUnit") => {
                Err(problem(error))
            }
            _ => Ok(()),
        }
    }

    /// Runs one verb. `progress` gets percentages.
    pub async fn call(
        &self,
        verb: Verb,
        service: &Service,
        context: &Context,
        progress: impl Fn(u8),
    ) -> Answer {
        let is_needed = |it: &&Replicas| {
            it.driver.is_built_in() || !matches!(verb, Verb::Prepare | Verb::Save | Verb::Explain)
        };
        let Some(replicas) = service.replicas.as_deref().filter(is_needed) else { return Answer::Done };
        let mut program = program(verb, &service.unit, replicas, context);
        let password = replication_password(self.secret.own().reveal(), &self.name);
        program.secrets.push(password.to_string());
        program.environment.insert("SFHA_PASSWORD".to_owned(), password.to_string());
        program.environment.insert("SFHA_SERVICE".to_owned(), self.name.clone());
        program
            .environment
            .insert("SFHA_STOP_SECONDS".to_owned(), (service.stop_timeout_ms / 1000).to_string());
        let limit = match verb {
            Verb::Position | Verb::Follow => QUERY_TIMEOUT,
            Verb::Rebuild | Verb::Release | Verb::Save => Duration::MAX,
            _ => Duration::from_millis(service.start_timeout_ms),
        };
        let ended = tokio::time::timeout(limit, self.run(&program, progress)).await;
        let answer = ended
            .unwrap_or(Err(DriverProblem::TimedOut))
            .map_or_else(Answer::Failed, |ended| answer(verb, ended));
        self.is_hung.store(answer == Answer::Failed(DriverProblem::Hung), Ordering::Relaxed);
        answer
    }

    /// Whether the server hangs and may be killed. A hung server would not react to a stop.
    pub fn needs_kill(&self, service: &Service) -> bool {
        self.is_hung.load(Ordering::Relaxed) && Self::may_kill(service)
    }

    /// Whether a hung server may be killed. Redis gets its time to stop even then: it may have data that is on no disk.
    pub fn may_kill(service: &Service) -> bool {
        service.replicas.as_ref().is_some_and(|it| it.driver != Kind::Redis)
    }

    /// Whether killed processes of the server may still be waiting for their disk.
    pub fn is_stalled(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
    }

    /// A stop sets this flag when it leaves killed processes behind, and clears it once they have ended.
    pub fn set_stalled(&self, is_stalled: bool) {
        self.is_stalled.store(is_stalled, Ordering::Relaxed);
    }

    async fn run(&self, program: &Program, progress: impl Fn(u8)) -> Result<Ended, DriverProblem> {
        let mut idle = self.idle.lock().await;
        let is_alive = |it: &BufReader<UnixStream>| {
            it.get_ref().try_read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
        };
        let mut connection = match idle.take().filter(is_alive) {
            Some(connection) => connection,
            None => self.start_runner().await?,
        };
        runner::send(connection.get_mut(), program).await.map_err(problem)?;
        loop {
            let mut line = String::new();
            connection.read_line(&mut line).await.map_err(problem)?;
            match serde_json::from_str(&line).map_err(|_| DriverProblem::Killed)? {
                Reply::Progress(percent) => progress(percent),
                Reply::Ended(ended) => {
                    *idle = Some(connection);
                    return Ok(ended);
                }
            }
        }
    }

    async fn start_runner(&self) -> Result<BufReader<UnixStream>, DriverProblem> {
        self.stop_runner().await?;
        let (own, other) = UnixStream::pair().map_err(problem)?;
        let (command, input) = (vec![sfhad(), "run-driver".to_owned()], other.into_std().map_err(problem)?);
        self.systemd.spawn_helper(&self.unit(), command, input.into()).await.map_err(problem)?;
        Ok(BufReader::new(own))
    }
}

/// What `check` has found.
pub struct Checked {
    /// For the options of the service.
    pub options: BTreeMap<String, String>,
    /// Each start empties them.
    pub unlogged_tables: Vec<String>,
}

/// Has a built-in driver check the server of this node.
///
/// # Errors
/// Why it cannot be taken over.
pub async fn check(unit: &str, replicas: &Replicas, address: IpAddr) -> Result<Checked, DriverProblem> {
    let program =
        program(Verb::Check, unit, replicas, &Context { address: Some(address), ..Context::default() });
    let ended = tokio::time::timeout(QUERY_TIMEOUT, program.run(&mut tokio::io::sink())).await;
    match ended.map_err(|_| DriverProblem::TimedOut)? {
        Ended { status: Some(0), output, earlier, .. } => Ok(Checked {
            options: output
                .split_once('=')
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into_iter()
                .collect(),
            unlogged_tables: earlier
                .iter()
                .filter_map(|it| Some(it.strip_prefix(UNLOGGED)?.to_owned()))
                .collect(),
        }),
        Ended { complaint, .. } => Err(complaint.into()),
    }
}

fn problem(error: impl std::error::Error + 'static) -> DriverProblem {
    describe(&error).into()
}

/// The unit that runs the driver of a service.
pub(crate) fn unit_of(name: &str) -> String {
    format!("sfha-driver-{name}.service")
}

/// This program, or the one that an upgrade has put in its place.
pub(crate) fn sfhad() -> String {
    let path = std::env::current_exe().unwrap_or_else(|_| "/usr/bin/sfhad".into());
    path.to_string_lossy().trim_end_matches(" (deleted)").to_owned()
}

fn program(verb: Verb, unit: &str, replicas: &Replicas, context: &Context) -> Program {
    let word = verb.to_possible_value().map(|it| it.get_name().to_owned()).unwrap_or_default();
    let (path, arguments) = match &replicas.driver {
        Kind::Program(path) => (path.clone(), vec![word]),
        _ => (sfhad(), vec!["driver".to_owned(), word, unit.to_owned()]),
    };
    let listed = |addresses: &[IpAddr]| addresses.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(" ");
    let own = [
        ("NODE", context.node.clone()),
        ("ADDRESS", listed(context.address.as_slice())),
        ("ADDRESSES", listed(&context.addresses)),
        ("GENERATION", context.generation.to_string()),
        ("PRIMARY_ADDRESS", listed(context.primary_address.as_slice())),
        ("DATA_ID", context.data_id.clone().unwrap_or_default()),
        ("WAIT_FOR", context.wait_for.join(" ")),
        ("REPLACE", if context.replace { "yes" } else { "no" }.to_owned()),
        ("KEEP", if context.keep { "yes" } else { "no" }.to_owned()),
    ];
    let option =
        |(name, value): (&String, &String)| (format!("SFHA_OPTION_{}", name.to_uppercase()), value.clone());
    let own = own.into_iter().map(|(name, value)| (format!("SFHA_{name}"), value));
    let secrets = replicas
        .options
        .iter()
        .filter(|(name, value)| sfha_config::secret_names::is_secret(name) && !value.is_empty());
    Program {
        path,
        arguments,
        environment: own.chain(replicas.options.iter().map(option)).collect(),
        secrets: secrets.map(|(_, value)| value.clone()).collect(),
        is_logged: verb == Verb::Rebuild,
    }
}

fn answer(verb: Verb, ended: Ended) -> Answer {
    match (verb, ended.status) {
        (Verb::Position, Some(0)) => Position::parse(&ended.earlier, &ended.output)
            .map_or(Answer::Failed(DriverProblem::BadPosition), Answer::At),
        (Verb::Lead, Some(0)) if let Some(text) = ended.output.strip_prefix("warning: ") => {
            Answer::Warning(text.into())
        }
        (_, Some(0)) => Answer::Done,
        (Verb::Follow, Some(OUTDATED)) => Answer::Outdated,
        (Verb::Follow, Some(FOREIGN)) => Answer::Foreign,
        _ => Answer::Failed(ended.complaint.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn what_a_driver_prints_and_returns_becomes_an_answer_without_its_secrets() {
        let options = [("password".to_owned(), "hunter2".to_owned())].into();
        let replicas = Replicas { options, ..Replicas::new(Kind::Program("/bin/sh".to_owned())) };
        let context = Context { generation: 7, wait_for: vec!["a".into(), "b".into()], ..Context::default() };
        let failed = |text: &str| Answer::Failed(text.into());
        let at = Answer::At(Position::new("x", 7));
        let with_kept = Answer::At(Position { kept: vec!["/a b".into()], ..Position::new("x", 7) });
        for (verb, script, expected) in [
            (Verb::Position, "seq 100000; printf 'x %s\\r\\n\\n' $SFHA_GENERATION", at),
            (Verb::Position, "echo kept /a b; echo noise; echo x 7", with_kept),
            (Verb::Position, "echo x -1", failed("bad-position")),
            (Verb::Position, "echo x 1; exit 3", failed("exit status: 3")),
            (Verb::Lead, "sleep 600 & test \"$SFHA_WAIT_FOR\" = 'a b'", Answer::Done),
            (Verb::Lead, "echo warning: slow", Answer::Warning("slow".into())),
            (Verb::Follow, "exit 3", Answer::Outdated),
            (Verb::Follow, "exit 4", Answer::Foreign),
            (Verb::Follow, "printf 'not \\033%s' $SFHA_OPTION_PASSWORD >&2; false", failed("not  ***")),
        ] {
            let arguments = vec!["-c".to_owned(), script.to_owned()];
            let program = Program { arguments, ..program(verb, "a.service", &replicas, &context) };
            assert_eq!(answer(verb, program.run(&mut tokio::io::sink()).await), expected, "{script}");
        }
    }
}
