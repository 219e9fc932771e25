//! Carries out the commands: most ask the daemon and print its answer.

use std::io::IsTerminal;
use std::pin::Pin;
use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sfha_core::config::ServiceKind;
use sfha_proto::documents::{self, Health, Nodes, Resources, Version, versioned};
use sfha_proto::history::HistoryParams;
use sfha_proto::inspect::Inspected;
use sfha_proto::message::{
    FailoverParams, MaintenanceParams, NameParams, NodeParams, ResourceMaintenanceParams, method,
};
use sfha_proto::status::{ClusterStatus, ServiceStatus};
use sfha_proto::{ErrorCode, Failure};

use crate::cli::{
    EventFilter, ForeignProgram, Global, NodeTask, SecretTask, ServiceTask, Switch, Task, VipTask,
};
use crate::jobs::{CHANGE_TIMEOUT, Daemon, READ_TIMEOUT, Session, input, programs};
use crate::text::words::Sentence;

use crate::console::Look;
use crate::console::{self, End, Source};
use crate::demo::World;
use crate::model::host::{self, Membership};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::{format, t};

mod ask;
mod bootstrap;
mod carriers;
pub(crate) mod check;
pub mod complete;
mod config;
mod copies;
mod doctor;
mod firewall;
mod history;
mod import;

mod alerts;
mod drill;
mod keep;
mod members;
mod mesh;
mod moves;
mod peer;
mod protect;
mod qdevice;
mod rotate;
mod service_logs;
mod services;
mod set;
mod setup;
pub(crate) mod show;
mod simulate;
mod stonith;
mod vips;
mod volumes;
mod wait;

/// Carries out the task and prints its result.
pub fn run(global: &Global, task: Option<Task>) -> Result<(), Problem> {
    if global.dashboard.demo.is_some() && !has_demo(task.as_ref()) {
        return Err(Problem::local("usage", 2, t!("demo-refused"), Some(t!("demo-refused-next"))));
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(|error| {
        Failure::new(ErrorCode::Internal).with("what", "tokio").with("cause", error.to_string())
    })?;
    runtime.block_on(run_task(global, task)).map_err(|problem| match ErrorCode::named(&problem.code) {
        // The daemon of a new server is not meant to run.
        ErrorCode::NoDaemon if host::membership(&global.socket) == Membership::None => {
            Problem { message: t!("unconfigured"), next: Some(t!("unconfigured-next")), ..problem }
        }
        _ => problem,
    })
}

/// Whether `--demo` applies: the command runs on the simulated cluster, or needs none. Any other command would reach
/// the cluster of this machine.
fn has_demo(task: Option<&Task>) -> bool {
    let Some(task) = task else { return true };
    matches!(
        task,
        Task::Dashboard(_)
            | Task::Status { .. }
            | Task::Nodes
            | Task::Resources
            | Task::Health
            | Task::Vip(VipTask::List)
            | Task::Service(ServiceTask::List)
            | Task::ConfigCheck { .. }
            | Task::ConfigExample
            | Task::Import { .. }
            | Task::Secret(_)
            | Task::Describe { .. }
            | Task::Completions { .. }
            | Task::Version
    )
}

fn on_terminal() -> bool {
    std::io::stdin().is_terminal() && std::io::stdout().is_terminal()
}

async fn dashboard(global: &Global) -> Result<(), Problem> {
    if !on_terminal() {
        return Err(Problem::local("no-terminal", 1, t!("no-terminal"), Some(t!("no-terminal-next"))));
    }
    let look = look(global)?;
    let source = global.dashboard.demo.map_or_else(|| Source::Daemon(global.socket.clone()), Source::Demo);
    match console::run(source, look).await? {
        End::Quit => Ok(()),
        End::Signal(number) => std::process::exit(128 + number),
    }
}

/// The look from `--theme` or `SFHA_THEME`, or one that suits the terminal.
fn look(global: &Global) -> Result<Look, Problem> {
    let paint = Paint::stdout();
    let env = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let Some(name) = global.dashboard.theme.clone().or_else(|| env("SFHA_THEME")) else {
        return Ok(Look::fitting(paint.colour, paint.utf8, env));
    };
    Look::named(&name, paint.utf8).ok_or_else(|| {
        let text = t!("usage-bad-value", value = name, name = "SFHA_THEME");
        let next = t!("usage-values", values = Look::NAMES.join(", "));
        Problem::local("usage", 2, text, Some(next))
    })
}

async fn run_task(global: &Global, task: Option<Task>) -> Result<(), Problem> {
    let Some(task) = task else {
        return if on_terminal() && !global.json {
            dashboard(global).await
        } else {
            print_status(global).await
        };
    };
    match task {
        Task::Status { wait: Some(limit), mixed_versions, .. } => {
            wait::until_all_ok(global, limit, mixed_versions).await
        }
        Task::Status { exit_code: true, .. } => check(global).await,
        Task::Status { exit_code: false, .. } => print_status(global).await,
        Task::Dashboard(_) if global.json => print_status(global).await,
        Task::Dashboard(_) => dashboard(global).await,
        Task::Nodes => {
            let status = status(global).await?;
            show(global, &versioned(Nodes { nodes: &status.nodes }), |_, paint| show::nodes(&status, paint))
        }
        Task::Resources => {
            let status = status(global).await?;
            let document = versioned(Resources {
                vips: &status.vips,
                services: &status.services,
                constraints: &status.constraints,
            });
            show(global, &document, |_, paint| show::resources(&status, paint))
        }
        Task::Health => {
            let status = status(global).await?;
            show(global, &versioned(Health { health: &status.health }), |_, paint| {
                show::health(&status, paint)
            })
        }
        Task::History { limit, since, filter: EventFilter { resource, node } } => {
            let since_ms = since.map(Timestamp::as_millisecond);
            history::history(global, HistoryParams { limit, since_ms, resource, node }).await
        }
        Task::Events(EventFilter { resource, node }) => {
            history::events(global, HistoryParams { resource, node, ..HistoryParams::default() }).await
        }
        Task::Describe { alert: true, .. } => alerts::describe(),
        Task::Describe { no_snapshot: None, .. } => history::describe(global),
        Task::Describe { no_snapshot: Some(problem), .. } => Err(volumes::no_snapshot(&problem.into())),
        Task::Init(args) => setup::init(global, args).await,
        Task::Join(args) => setup::join(global, args).await,
        Task::Secret(SecretTask::New { expires }) => bootstrap::new_secret(global, expires),
        Task::Bootstrap(args) => bootstrap::run(global, args).await,
        Task::RotateSecrets => rotate::secrets(global).await,
        Task::Leave { force } => members::leave(global, force).await,
        Task::Node(NodeTask::Set { node, site, no_site, witness }) => {
            members::set_node(global, node, (no_site || site.is_some()).then_some(site), witness).await
        }
        Task::Node(NodeTask::Remove { node, force }) => members::remove_node(global, node, force).await,
        Task::Alert(task) => Box::pin(alerts::run(global, task)).await,
        Task::Drill { names, dry_run } => Box::pin(drill::run(global, names, dry_run)).await,
        Task::Protect(args) => Box::pin(protect::run(global, args)).await,
        Task::Mesh(task) => mesh::run(global, task).await,
        Task::Vip(task) => vips::run(global, task).await,
        Task::Volume(task) => Box::pin(volumes::run(global, task)).await,
        Task::Service(task) => Box::pin(services::run(global, task)).await,
        Task::Qdevice(task) => qdevice::run(global, task).await,
        Task::Stonith(task) => stonith::run(global, task).await,
        Task::Standby { node } => moves::standby(global, node).await,
        Task::Unstandby { node } => {
            let done = match &node {
                Some(node) => t!("done-unstandby", node = node.as_str()),
                None => t!("done-unstandby-here"),
            };
            change(global, method::UNSTANDBY, &NodeParams { node }, done).await
        }
        Task::Failover { from, to, names, accept_loss } => {
            let params = FailoverParams { from, to, names: names.into_iter().collect() };
            if accept_loss {
                copies::accept_loss(global, params).await
            } else {
                moves::failover(global, params).await
            }
        }
        Task::Maintenance { state, resource: Some(name), .. } => {
            let on = state == Switch::On;
            let done = crate::text::words::maintained(&name, on);
            change(global, method::RESOURCE_MAINTENANCE, &ResourceMaintenanceParams { name, on }, done).await
        }
        Task::Maintenance { state, resource: None, until, lasts } => {
            maintenance(global, state == Switch::On, until.or(lasts)).await
        }
        Task::ConfigCheck { file } => config::check_file(global, file.as_deref()).await,
        Task::ConfigExample => config::example(global),
        Task::ConfigExport => config::export(global).await,
        Task::Reload { dry_run } => config::reload(global, dry_run).await,
        Task::Apply { file, dry_run } => config::apply(global, &file, dry_run).await,
        Task::Propagate => config::propagate(global).await,
        Task::Profile { name } => config::profile(global, name).await,
        Task::Doctor => doctor::run(global),
        Task::Firewall { change, database_port } => firewall::run(global, change, &database_port),
        Task::Simulate { events } => simulate::run(global, events).await,
        Task::Report { file } => keep::report(global, file),
        Task::Backup { file } => keep::backup(global, &file),
        Task::Restore { file, alone } => keep::restore(global, &file, alone).await,
        Task::Import { program: ForeignProgram::Keepalived, file, config_id } => {
            import::keepalived(global, &file, config_id.as_deref())
        }
        Task::Logs { follow } => Err(programs::logs(follow, global.json)),
        Task::Run { args } => Err(programs::daemon(&args)),
        Task::Completions { shell } => {
            complete::script(shell);
            Ok(())
        }
        Task::Version => version(global),
        // The parser prints the help itself.
        Task::Help { .. } => Ok(()),
    }
}

async fn print_status(global: &Global) -> Result<(), Problem> {
    let status = status(global).await?;
    show_status(global, &status)?;
    let is_docker =
        |it: &&ServiceStatus| ServiceKind::of(&it.unit) == ServiceKind::Docker && it.holder.is_some();
    let Some(docker) = status.services.iter().find(is_docker).filter(|_| !global.json) else { return Ok(()) };
    // This comes last, so that a Docker that hangs delays nothing else. A user who may only read gets no list.
    let params = NameParams { name: docker.name.clone() };
    match call::<_, Inspected>(global, method::SERVICE_INSPECT, &params, READ_TIMEOUT).await {
        Ok(found) => show(global, &found, |found, paint| show::containers(&found.containers, paint)),
        Err(problem) if problem.code == ErrorCode::NotPermitted.as_str() => Ok(()),
        Err(problem) => show_done(
            global,
            &[(crate::text::words::Tone::Dim, t!("status-no-containers", why = problem.message))],
        ),
    }
}

fn show_status(global: &Global, status: &ClusterStatus) -> Result<(), Problem> {
    show(global, &documents::Status::of(status), |_, paint| show::status(status, paint))
}

/// Exits with the status that monitoring expects, which differs from that of other commands.
async fn check(global: &Global) -> Result<(), Problem> {
    let found = status(global).await;
    let (verdict, line) = match &found {
        Ok(status) => check::judge(status),
        Err(problem) => check::failed(problem),
    };
    match found {
        Ok(status) if global.json => show_status(global, &status)?,
        Err(problem) if global.json => paint::out(&format!("{}\n", problem.json())),
        _ => paint::out(&line),
    }
    std::process::exit(verdict.exit().into())
}

async fn maintenance(global: &Global, on: bool, lasts: Option<Duration>) -> Result<(), Problem> {
    let end = |lasts| Timestamp::now().checked_add(lasts).map(Timestamp::as_second);
    let until = lasts.filter(|_| on).and_then(|lasts| end(lasts).ok());
    let done = match until.and_then(|until| Timestamp::from_second(until).ok()) {
        // With the date: a time of day that has passed means tomorrow.
        Some(end) => {
            let at = format::moment(end, Timestamp::UNIX_EPOCH, &format::zone());
            t!("done-maintenance-until", at = at)
        }
        None if on => t!("done-maintenance-on"),
        None => t!("done-maintenance-off"),
    };
    change(global, method::MAINTENANCE, &MaintenanceParams { on, until }, done).await
}

/// Progress goes to the error output, unless JSON is asked for.
fn session(global: &Global) -> Session {
    let is_quiet = global.json;
    Session::new(Daemon::Socket(global.socket.clone()), move |line| {
        if !is_quiet {
            note(line);
        }
    })
}

fn note(line: Sentence) {
    paint::err(Paint::stderr().lines(&[line]).trim_end());
}

/// Returns the outcome of `work` if that ends within `delay`. Otherwise, tells the user what the command waits for.
async fn end_or_explain<T>(
    global: &Global,
    work: Pin<&mut impl Future<Output = T>>,
    delay: Duration,
    explanation: &str,
) -> Option<T> {
    let outcome = tokio::time::timeout(delay, work).await.ok();
    if outcome.is_none() && !global.json {
        paint::err(explanation);
    }
    outcome
}

/// Prints the outcome of a job.
fn show_done(global: &Global, lines: &[Sentence]) -> Result<(), Problem> {
    show(global, &documents::done(), |_, paint| paint.lines(lines))
}

async fn status(global: &Global) -> Result<ClusterStatus, Problem> {
    if let Some(size) = global.dashboard.demo {
        return Ok(World::new(size, Timestamp::now()).status());
    }
    call(global, method::STATUS, &json!({}), READ_TIMEOUT).await
}

async fn call<P: Serialize, T: DeserializeOwned>(
    global: &Global,
    method: &'static str,
    params: &P,
    limit: Duration,
) -> Result<T, Problem> {
    session(global).call(method, params, limit).await
}

/// Sends a change whose result has no content; `done` reports its success.
async fn change<P: Serialize>(
    global: &Global,
    method: &'static str,
    params: &P,
    done: String,
) -> Result<(), Problem> {
    let _: Value = call(global, method, params, CHANGE_TIMEOUT).await?;
    show(global, &documents::done(), |_, _| format!("{done}\n"))
}

/// Prints the document as JSON, or as the text that `text` makes of it.
fn show<T: Serialize>(
    global: &Global,
    document: &T,
    text: impl FnOnce(&T, Paint) -> String,
) -> Result<(), Problem> {
    if global.json {
        let json = serde_json::to_string(document).map_err(|error| {
            Failure::new(ErrorCode::Internal).with("what", "json").with("cause", error.to_string())
        })?;
        paint::out(&format!("{json}\n"));
    } else {
        paint::out(&text(document, Paint::stdout()));
    }
    Ok(())
}

fn version(global: &Global) -> Result<(), Problem> {
    let version = env!("CARGO_PKG_VERSION");
    let document = versioned(Version { version, protocol: sfha_proto::PROTOCOL });
    show(global, &document, |_, _| format!("sfha {version}\n"))
}

#[cfg(test)]
mod tests;
