//! `sfhad`: the daemon, and the commands that work without it.

// The compiler checks that a task is `Send` through all the calls that it awaits, down to the HTTP client.
#![recursion_limit = "256"]

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read as _, Write as _};
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, bail};
use clap::{Parser, Subcommand};
use sd_notify::NotifyState;
use serde::Serialize;
use sfha_daemon::actuators::services::{self, Kept};
use sfha_daemon::actuators::{compose, dockerd, driver};
use sfha_daemon::clock;
use sfha_daemon::control::control_socket;
use sfha_daemon::control::daemon::Daemon;
use sfha_daemon::control::hooks::{self, Tally};
use sfha_daemon::control::log_feed::LogFeed;
use sfha_daemon::control::{isolation, metrics};
use sfha_daemon::io::journal::Journal;
use sfha_daemon::io::netlink::Netlink;
use sfha_daemon::io::systemd::Systemd;
use sfha_daemon::lifecycle::init::DEFAULT_PORT;
use sfha_daemon::storage::paths::Paths;
use sfha_daemon::storage::{config_file, hosts_file};
use sfha_daemon::tools::firewall::{self, Layout};
use sfha_daemon::tools::{archive, bootstrap, hand_over, install, replay};
use sfha_proto::Failure;
use sfha_proto::replication::DriverProblem;
use tokio::signal::unix::{SignalKind, signal};
use tracing::{info, warn};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use zeroize::Zeroizing;

/// The daemon of sfha. It is started by systemd; operators use `sfha`.
#[derive(Debug, Parser)]
#[command(name = "sfhad", version, about)]
struct Args {
    #[command(subcommand)]
    command: Option<Action>,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Remove all VIPs of this node, then stop its services (the unit's ExecStopPost).
    Release,
    /// Check this node and print the findings as JSON, for `sfha doctor`.
    Doctor,
    /// Print what the firewall blocks as JSON, after a change if one is given, for `sfha firewall`.
    Firewall {
        change: Option<firewall::Change>,
        /// The port of a database that is not a service yet.
        #[arg(long)]
        database_port: Vec<u16>,
        /// On a node without a cluster: it will have no mesh.
        #[arg(long)]
        lan: bool,
        /// On a node without a cluster: the port of its mesh.
        #[arg(long, default_value_t = DEFAULT_PORT)]
        port: u16,
        /// On a node without a cluster: the network of its mesh.
        #[arg(long)]
        network: Option<ipnet::IpNet>,
    },
    /// Find the other hosts that standard input names, and print the next step as JSON, for `sfha bootstrap`.
    Bootstrap,
    /// Move this node's resources to other nodes (the ExecStop of sfha-handover.service).
    HandOver,
    /// Write the cluster's names to /etc/hosts (the command of sfha-hosts.service).
    Hosts,
    /// Run or end the containers of a Compose project (the commands of sfha-compose@.service).
    Compose { step: compose::Step, unit: String },
    /// Run or end Docker as a service (the commands of sfha-docker.service and sfha-docker-end@.service).
    #[command(subcommand)]
    DockerService(dockerd::Step),
    /// Call the built-in driver of a unit of PostgreSQL or Redis.
    Driver { verb: sfha_drivers::Verb, unit: String },
    /// Keep this node's copy of the files of a service (the command of sfha-volume@.service).
    Volume { name: String },
    /// Run a program that sees one snapshot of a volume, for `sfha volume run`.
    #[command(hide = true)]
    VolumeRun { name: String, program: std::ffi::OsString, arguments: Vec<std::ffi::OsString> },
    /// Turn this node's volumes into plain folders, without its cluster. The daemon must be stopped.
    HandBack,
    /// Print the port in the configuration of a unit of Redis.
    #[command(hide = true)]
    RedisPort { unit: String },
    /// Answer a question of the daemon about what runs on this node.
    #[command(hide = true)]
    Inspect,
    /// Run the calls of a driver for the daemon (the command of sfha-driver-NAME.service).
    RunDriver,
    /// Print all files of this node as JSON, keys included, for `sfha backup`.
    Backup,
    /// Restore a backup from standard input. Stops this node's daemon and Corosync.
    Restore {
        /// Name of the backup, for error messages.
        #[arg(long, default_value = "-")]
        name: String,
        /// The other nodes are lost: restore a cluster of one node.
        #[arg(long)]
        alone: bool,
    },
    /// Replay a recording (logging.record of config.yml) and print the first difference.
    Replay {
        /// A file in /var/lib/sfha/record.
        file: PathBuf,
    },
    /// Write a report for a bug, without secrets, for `sfha report`.
    Report {
        /// The gzipped tar archive to create.
        file: PathBuf,
    },
    /// After `cargo install`: copy the programs to /usr/local, with their units, group and completions.
    Install,
    /// Stop sfha and remove what `sfhad install` wrote. Configuration and keys stay.
    Uninstall,
}

fn main() -> ExitCode {
    if let [program, arguments @ ..] = Vec::from_iter(std::env::args_os()).as_slice()
        && std::path::Path::new(program).ends_with(dockerd::RUNTIME)
    {
        return dockerd::stand_in_for_runtime(arguments);
    }
    // SAFETY: no other thread runs yet.
    unsafe { sfha_daemon::io::wireguard::forbid_programs() };
    limit_heap();
    let args = Args::parse();
    let logs = LogFeed::default();
    // Only the daemon reads the file: `release` must not wait for a disk.
    let level = match args.command {
        Some(_) => None,
        None => config_file::logging(&Paths::system()).level,
    };
    set_up_logging(logs.clone(), level.as_deref().unwrap_or("info"));
    let outcome = match args.command {
        Some(Action::Release) => run(release()),
        Some(Action::Doctor) => run(print_diagnosis()),
        Some(Action::Firewall { change, database_port, lan, port, network }) => {
            let network = network.map(|network| network.trunc());
            let mesh = Layout::Mesh { port, network, is_ipv6: false, has_lan_link: false };
            let expected = if lan { Layout::Lan { is_ipv6: false } } else { mesh };
            run(async { print(&firewall::run(&Paths::system(), change, expected, &database_port).await) })
        }
        Some(Action::Bootstrap) => run(async {
            let params = serde_json::from_reader(std::io::stdin().lock()).context("standard input")?;
            print(&bootstrap::run(&Paths::system(), &params).await)
        }),
        Some(Action::HandOver) => run(async {
            hand_over::run(&Paths::system()).await;
            Ok(())
        }),
        Some(Action::Hosts) => hosts_file::update(&Paths::system()).map_err(Into::into),
        Some(Action::Compose { step, unit }) => run(compose::execute(step, &unit)),
        Some(Action::DockerService(step)) => run(dockerd::execute(step)),
        Some(Action::Driver { verb, unit }) => return call_driver(verb, &unit),
        Some(Action::RedisPort { unit }) => sfha_drivers::print_redis_port(&unit),
        Some(Action::Volume { name }) => disable_dumps().and_then(|()| sfha_drivers::volume::serve(&name)),
        Some(Action::VolumeRun { name, program, arguments }) => {
            return sfha_drivers::volume::run(&name, &program, &arguments, explain_no_snapshot).into();
        }
        Some(Action::Inspect) => run(sfha_daemon::inspect::serve()),
        Some(Action::RunDriver) => run(driver::serve()),
        Some(Action::Backup) => run(async { print(&archive::make(&Paths::system())) }),
        Some(Action::Restore { name, alone }) => run(restore(name, alone)),
        Some(Action::Report { file }) => {
            run(async { print(&sfha_daemon::tools::report::write(&Paths::system(), &file).await) })
        }
        Some(Action::Replay { file }) => replay::run(&file),
        Some(Action::HandBack) => return show(hand_back()),
        Some(Action::Install) => return show(install::install()),
        Some(Action::Uninstall) => return show(install::uninstall()),
        None => run(daemon(logs)),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!(error = format!("{error:#}"), "sfhad ends");
            ExitCode::FAILURE
        }
    }
}

/// Prints the outcome of a command that operators type themselves: text, not a line of the log.
fn show(outcome: anyhow::Result<String>) -> ExitCode {
    match outcome {
        Ok(report) => {
            // The work is done, even if the reader has closed the pipe.
            let _ = writeln!(std::io::stdout(), "{report}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("sfhad: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Has `sfha` explain why no snapshot can be shown: only that program has the sentences, in the operator's language.
fn explain_no_snapshot(problem: DriverProblem) {
    let mut console = std::process::Command::new(sfha_proto::program_path("sfha"));
    if let Err(error) = console.args(["describe", &format!("--no-snapshot={problem}")]).status() {
        tracing::error!(%problem, %error, "cannot show a snapshot, and cannot run sfha to explain it");
    }
}

fn hand_back() -> anyhow::Result<String> {
    anyhow::ensure!(nix::unistd::geteuid().is_root(), "sfhad must run as root");
    let paths = Paths::system();
    std::fs::create_dir_all(paths.run()).context("/run/sfha")?;
    let _lock = lock(&paths).context("stop the daemon first (systemctl stop sfha)")?;
    sfha_drivers::volume::hand_back()
}

/// The daemon reads the last line of the error output.
fn call_driver(verb: sfha_drivers::Verb, unit: &str) -> ExitCode {
    let status = disable_dumps().and_then(|()| sfha_drivers::run(verb, unit));
    status.inspect_err(|error| eprintln!("{error:#}")).map_or(ExitCode::FAILURE, ExitCode::from)
}

/// Limits the free memory that glibc keeps (mallopt(3)).
///
/// All threads share one heap. With a heap each they would keep a third of the daemon's memory, although most only
/// wait. Large blocks are returned at once: by default glibc raises the threshold to the largest block freed so far,
/// such as the state as text, and keeps that much.
fn limit_heap() {
    // SAFETY: takes two numbers. An old glibc that does not know a parameter changes nothing.
    #[cfg(target_env = "gnu")]
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
        libc::mallopt(libc::M_MMAP_THRESHOLD, 128 << 10);
    }
}

fn run(work: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    disable_dumps()?;
    clock::begin();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(4)
        .build()
        .context("no runtime")?;
    let outcome = runtime.block_on(work);
    // Not longer: a blocking call may hang with its disk.
    runtime.shutdown_timeout(Duration::from_millis(200));
    outcome
}

fn set_up_logging(feed: LogFeed, level: &str) {
    // rustls_platform_verifier logs every refused certificate. The callers log it, once.
    let usual = format!("{level},zbus=warn,netlink_proto::connection=off,rustls_platform_verifier=off");
    let wanted = std::env::var("SFHA_LOG").ok().and_then(|text| text.parse().ok());
    let filter: Targets = wanted
        .or_else(|| usual.parse().ok())
        .unwrap_or_else(|| Targets::new().with_default(LevelFilter::INFO));
    let registry = tracing_subscriber::registry().with(filter).with(feed);
    // Under systemd the journal receives fields; otherwise the log is text.
    let journal = std::env::var_os("JOURNAL_STREAM").and_then(|_| Journal::connect("sfhad").ok());
    match journal {
        Some(journal) => registry.with(journal).init(),
        None => registry.with(tracing_subscriber::fmt::layer().with_writer(std::io::stderr)).init(),
    }
}

/// Disables core dumps and debuggers: the memory holds keys (prctl(2), PR_SET_DUMPABLE).
fn disable_dumps() -> anyhow::Result<()> {
    nix::sys::prctl::set_dumpable(false).context("PR_SET_DUMPABLE")?;
    nix::sys::resource::setrlimit(nix::sys::resource::Resource::RLIMIT_CORE, 0, 0).context("RLIMIT_CORE")
}

/// Keeps the memory from being swapped out: a daemon that waits for a disk does not renew its VIPs. Only pages in use
/// are locked (mlockall(2), `MCL_ONFAULT`).
fn lock_memory() {
    use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit, setrlimit};
    // Without a limit, or with CAP_IPC_LOCK, no allocation can fail later. A limit of 0 leaves only the capability.
    let (_, most) = getrlimit(Resource::RLIMIT_MEMLOCK).unwrap_or_default();
    let outcome = setrlimit(Resource::RLIMIT_MEMLOCK, RLIM_INFINITY, RLIM_INFINITY)
        .or_else(|_| setrlimit(Resource::RLIMIT_MEMLOCK, 0, most))
        .and_then(|()| {
            // SAFETY: takes a number.
            nix::errno::Errno::result(unsafe {
                libc::mlockall(libc::MCL_CURRENT | libc::MCL_FUTURE | libc::MCL_ONFAULT)
            })
        });
    if let Err(error) = outcome {
        warn!(%error, "cannot lock the memory: if it is swapped out, VIPs can expire");
    }
}

async fn print_diagnosis() -> anyhow::Result<()> {
    print(&Ok(sfha_daemon::tools::doctor::diagnose(&Paths::system()).await))
}

async fn restore(name: String, alone: bool) -> anyhow::Result<()> {
    let mut bytes = Zeroizing::new(Vec::new());
    std::io::stdin().take(archive::MAX_ARCHIVE_BYTES).read_to_end(&mut bytes).context(name.clone())?;
    let text = sfha_daemon::storage::files::secret_text(name.as_ref(), &bytes);
    let restored = match text.and_then(|text| archive::read(&name, &text)) {
        Ok(document) => {
            archive::restore(&Paths::system(), &Systemd::default(), &name, &document, alone).await
        }
        Err(failure) => Err(failure),
    };
    print(&restored)
}

/// Prints a result or a failure as one JSON document for `sfha`.
fn print<T: Serialize>(outcome: &Result<T, Failure>) -> anyhow::Result<()> {
    let text = Zeroizing::new(match outcome {
        Ok(document) => serde_json::to_string(document)?,
        Err(failure) => serde_json::json!({"error": failure}).to_string(),
    });
    let mut stdout = std::io::stdout().lock();
    writeln!(stdout, "{}", *text).and_then(|()| stdout.flush()).context("standard output")
}

/// Time to remove the VIPs.
const VIP_RELEASE_DEADLINE: Duration = Duration::from_secs(2);

/// Removes the VIPs, then stops the services. systemd does not restart the daemon before this ends.
async fn release() -> anyhow::Result<()> {
    // VIPs first: other nodes take them over within moments. For services they wait longer.
    let released = tokio::time::timeout(VIP_RELEASE_DEADLINE, release_vips())
        .await
        .context("the kernel does not answer; the VIPs will expire")
        .flatten();
    let paths = Paths::system();
    // Without a daemon, this node must not win a split.
    let unmarked = sfha_daemon::storage::files::remove(&paths.holder());
    let kept = Kept::load(&paths.services());
    let left = services::stop_left_behind(&kept, &Systemd::default(), &paths).await;
    if !left.is_empty() {
        bail!("these services may still run: {}", left.join(", "));
    }
    released.and(unmarked.map_err(Into::into))
}

async fn release_vips() -> anyhow::Result<()> {
    let (netlink, _) = Netlink::open().await.context("netlink")?;
    let removed = netlink.vip_remove_all().await.context("removing VIPs")?;
    netlink.routes_remove_all().await.context("removing routes")?;
    info!(removed = removed.len(), "released");
    Ok(())
}

async fn daemon(logs: LogFeed) -> anyhow::Result<()> {
    if !nix::unistd::geteuid().is_root() {
        bail!("sfhad must run as root");
    }
    lock_memory();
    let paths = Paths::system();
    std::fs::create_dir_all(paths.run()).context("/run/sfha")?;
    let _lock = lock(&paths)?;
    // An earlier process may have left VIPs behind.
    release_vips().await?;
    let listener = control_socket::listen(&paths.socket()).context("control socket")?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut hangup = signal(SignalKind::hangup())?;

    let daemon = Daemon::new(paths.clone(), Systemd::default());
    tokio::spawn(sfha_daemon::control::hosts::keep(std::sync::Arc::clone(&daemon), paths.clone()));
    tokio::spawn(sfha_daemon::control::operations::keep(std::sync::Arc::clone(&daemon)));
    tokio::spawn(isolation::keep(std::sync::Arc::clone(&daemon), paths));
    let serving = tokio::spawn(control_socket::serve(listener, std::sync::Arc::clone(&daemon), logs));
    let tally = Tally::default();
    let (stop_hooks, hooks_stop) = tokio::sync::oneshot::channel::<()>();
    let hooks = hooks::follow(std::sync::Arc::clone(&daemon), tally.clone(), async {
        // An error means the same: the daemon ends.
        let _ = hooks_stop.await;
    });
    let hooks = tokio::spawn(hooks);
    let source = metrics::Source { daemon: std::sync::Arc::clone(&daemon), hooks: tally };
    let metrics = tokio::spawn(metrics::serve(source));
    notify(&[NotifyState::Ready]);
    let removal = tokio::spawn(std::sync::Arc::clone(&daemon).watch_removal());
    let watchdog = tokio::spawn(feed_watchdog());
    let stopped = async {
        loop {
            tokio::select! {
                _ = terminate.recv() => break,
                _ = interrupt.recv() => break,
                _ = hangup.recv() => drop(tokio::spawn(std::sync::Arc::clone(&daemon).hang_up())),
            }
        }
    };
    tokio::pin!(stopped);
    let start = async {
        stop_earlier_services().await;
        daemon.start().await;
    };
    tokio::select! {
        () = start => stopped.await,
        () = &mut stopped => {}
    }
    info!("stopping");
    notify(&[NotifyState::Stopping]);
    removal.abort();
    daemon.stop().await;
    serving.abort();
    metrics.abort();
    drop(stop_hooks);
    // Fails if the task has panicked, which is logged.
    let _ = hooks.await;
    watchdog.abort();
    Ok(())
}

/// Stops the services that an earlier process has started. Those that do not stop stay on the list, and this node
/// reports them as its own. Runs after systemd was notified that the daemon is ready, since it may take long.
async fn stop_earlier_services() {
    let paths = Paths::system();
    let left = services::stop_left_behind(&Kept::load(&paths.services()), &Systemd::default(), &paths).await;
    if !left.is_empty() {
        warn!(?left, "services of an earlier process may still run");
    }
}

fn lock(paths: &Paths) -> anyhow::Result<File> {
    let path = paths.lock();
    let file = OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path)
        .with_context(|| path.display().to_string())?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => bail!("another sfhad runs already ({} is locked)", path.display()),
        Err(TryLockError::Error(error)) => Err(error).with_context(|| path.display().to_string()),
    }
}

fn notify(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        warn!(%error, "cannot notify systemd");
    }
}

/// Feeds systemd's watchdog (sd_watchdog_enabled(3)) from the thread of the event loop: if that hangs, so does this
/// task. Another thread sends the messages, since sending blocks if systemd hangs and ten messages wait
/// (`net.unix.max_dgram_qlen`).
async fn feed_watchdog() {
    let Some(limit) = sd_notify::watchdog_enabled() else { return };
    let (feed, feeds) = std::sync::mpsc::sync_channel(1);
    // A socket for each message would fail once the daemon has no free descriptor.
    let socket = UnixDatagram::unbound().ok().zip(std::env::var_os("NOTIFY_SOCKET"));
    let send = move || {
        for () in feeds {
            if socket.as_ref().is_none_or(|(socket, path)| socket.send_to(b"WATCHDOG=1", path).is_err()) {
                notify(&[NotifyState::Watchdog]);
            }
        }
    };
    if let Err(error) = std::thread::Builder::new().name("watchdog".to_owned()).spawn(send) {
        warn!(%error, "cannot feed systemd's watchdog");
    }
    loop {
        // Fails if the last message still waits: a second one adds nothing.
        let _ = feed.try_send(());
        clock::pause(limit / 3).await;
    }
}

#[cfg(test)]
mod tests {
    use nix::sys::prctl::get_dumpable;
    use nix::sys::resource::{Resource, getrlimit};

    use super::*;

    #[test]
    fn there_are_no_core_dumps() {
        let check = async {
            assert!(!get_dumpable()?);
            assert_eq!(getrlimit(Resource::RLIMIT_CORE)?, (0, 0));
            Ok(())
        };
        run(check).unwrap();
    }
}
