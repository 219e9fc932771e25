//! `sfha init` and `sfha join`: starts the daemon if none runs, and prints the steps. If the command fails, a daemon that
//! it started is stopped again.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_core::state::token::Token;
use sfha_proto::documents::{NoToken, versioned};
use sfha_proto::mesh::Joined;
use sfha_proto::message::{
    InitMesh, InitParams, Initialised, JoinParams, NotificationKind, Progress, method,
};
use sfha_proto::{ErrorCode, Failure, SOCKET_PATH};
use tokio::time::{Instant, sleep};

use super::{ask, firewall, members, show};
use crate::cli::{Global, InitArgs, JoinArgs};
use crate::client::{ClientError, Connection, user};
use crate::model::token;
use crate::model::units::{Systemd, Units};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;

pub mod steps;
#[cfg(test)]
mod tests;

use steps::Steps;

/// How long the socket may take to appear after the unit is started.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(10);
const INIT_TIMEOUT: Duration = Duration::from_secs(120);
/// Added to the daemon's own time limit, so that the daemon can report that it has passed.
const JOIN_GRACE: Duration = Duration::from_secs(10);

/// `sfha init`
pub async fn init(global: &Global, args: InitArgs) -> Result<(), Problem> {
    let InitArgs {
        cluster,
        name,
        site,
        mesh,
        ip,
        port,
        endpoint,
        mtu,
        links,
        lan_ip,
        profile,
        open_firewall,
        force,
    } = args;
    let mesh = ip.filter(|_| mesh).map(|ip| InitMesh { ip, port, endpoint, mtu, links, lan_ip });
    let expected = mesh.as_ref().map(|mesh| firewall::Mesh { port: mesh.port, network: mesh.ip.clone() });
    let is_opened = firewall::prepare(global, open_firewall, expected)?;
    let params = InitParams { cluster, name, mesh, profile, force };
    let done = request_init(global, &params).await?;
    if is_opened {
        firewall::complete();
    }
    members::set_own_site(global, &done.node, site.as_deref()).await?;
    if !global.json {
        paint::out(&show::initialised(&done, Paint::stdout()));
        return Ok(());
    }
    match &done.token {
        Some(token) => super::show(global, token, |_, _| String::new()),
        None => {
            let document = versioned(NoToken {
                token: (),
                id: (),
                ip: (),
                expires: (),
                cluster: &done.cluster,
                node: &done.node,
            });
            super::show(global, &document, |_, _| String::new())
        }
    }
}

/// `sfha join`
pub async fn join(global: &Global, args: JoinArgs) -> Result<(), Problem> {
    let read = read_token(args.token, args.token_file)?;
    let token = token::find(&read).unwrap_or_else(|| read.trim().to_owned());
    if !token.starts_with(token::PREFIX) {
        return Err(Failure::new(ErrorCode::TokenDamaged).with("reason", "prefix").into());
    }
    // The daemon reports what is wrong with a token.
    let is_opened = Token::decode(&token).map_or(Ok(false), |token| {
        let mesh = token.claims.mesh.as_ref();
        let expected =
            mesh.map(|mesh| firewall::Mesh { port: Some(mesh.port), network: mesh.network.to_string() });
        firewall::prepare(global, args.open_firewall, expected)
    })?;
    let params = JoinParams {
        token,
        name: args.name,
        endpoint: args.endpoint,
        lan_ip: args.lan_ip,
        timeout_ms: Some(u64::try_from(args.timeout.as_millis()).unwrap_or(u64::MAX)),
        force: args.force,
        witness: args.witness,
    };
    let done = request_join(global, &params).await?;
    if is_opened {
        firewall::complete();
    }
    members::set_own_site(global, &done.node, args.site.as_deref()).await?;
    super::show(global, &done, show::joined)
}

pub async fn request_init(global: &Global, params: &InitParams) -> Result<Initialised, Problem> {
    let interrupted = || Problem::interrupted(t!("interrupted-init"), Some(t!("interrupted-init-next")));
    LongRequest::new(global, Systemd, interrupted).run(method::INIT, params, INIT_TIMEOUT).await
}

pub async fn request_join(global: &Global, params: &JoinParams) -> Result<Joined, Problem> {
    let interrupted = || Problem::interrupted(t!("interrupted-join"), Some(t!("interrupted-join-next")));
    let limit = Duration::from_millis(params.timeout_ms.unwrap_or_default()) + JOIN_GRACE;
    LongRequest::new(global, Systemd, interrupted).run(method::JOIN, params, limit).await
}

/// Reads the token from the file if one is given, and from standard input if the argument is absent or `-`.
fn read_token(argument: Option<String>, file: Option<PathBuf>) -> Result<String, Problem> {
    let read = match (argument, file) {
        (_, Some(path)) => super::input::text(&path).map_err(|error| (path.display().to_string(), error)),
        (Some(token), None) if token != "-" => return Ok(token),
        _ => ask::token().map_err(|error| ("stdin".to_owned(), error)),
    };
    read.map_err(|(path, error)| {
        let text = t!("file-unreadable", path = path.as_str(), cause = error.to_string());
        Problem::local("file-unreadable", 1, text, None)
    })
}

/// A long request: reaches the daemon, shows its progress, returns its answer.
struct LongRequest<'a, U, I> {
    socket: &'a Path,
    /// Whether systemd manages the daemon: only the one at the default socket.
    managed: bool,
    root: bool,
    units: U,
    steps: Steps,
    interrupted: I,
}

impl<'a, U: Units, I: Fn() -> Problem> LongRequest<'a, U, I> {
    fn new(global: &'a Global, units: U, interrupted: I) -> Self {
        let managed = global.socket == Path::new(SOCKET_PATH);
        let root = nix::unistd::geteuid().is_root();
        Self { socket: &global.socket, managed, root, units, steps: Steps::stderr(), interrupted }
    }

    async fn run<P: Serialize, T: DeserializeOwned>(
        &self,
        method: &str,
        params: &P,
        limit: Duration,
    ) -> Result<T, Problem> {
        let started = Cell::new(false);
        let attempt = async {
            let mut connection = self.reach(&started).await?;
            let show_step = |notification: sfha_proto::message::Notification| {
                if notification.event == NotificationKind::Progress
                    && let Ok(progress) = notification.read::<Progress>()
                {
                    self.steps.begin(progress.step);
                }
            };
            connection.call(method, params, limit, show_step).await
        };
        let outcome = tokio::select! {
            outcome = attempt => outcome.map_err(Problem::from),
            _ = tokio::signal::ctrl_c() => Err((self.interrupted)()),
        };
        self.steps.end(outcome.is_ok());
        match &outcome {
            Ok(_) if self.managed && !self.units.enable().await => paint::err(&t!("not-enabled")),
            Err(_) if started.get() => self.units.stop().await,
            _ => {}
        }
        outcome
    }

    /// Connects to the daemon, and starts its unit first if none runs.
    async fn reach(&self, started: &Cell<bool>) -> Result<Connection, ClientError> {
        match Connection::open(self.socket).await {
            Err(error) if error.is_no_daemon() && self.managed => {}
            other => return other,
        }
        if !self.root {
            return Err(Failure::new(ErrorCode::NotPermitted).with("user", user()).into());
        }
        self.steps.note(&t!("step-daemon"));
        started.set(true);
        self.units.start().await?;
        let deadline = Instant::now() + SOCKET_TIMEOUT;
        loop {
            match Connection::open(self.socket).await {
                Err(error) if error.is_no_daemon() && Instant::now() < deadline => {
                    sleep(Duration::from_millis(100)).await;
                }
                other => return other,
            }
        }
    }
}
