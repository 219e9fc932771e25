//! A userspace WireGuard device for kernels without WireGuard, as a separate process.
//!
//! ```text
//!   wg, sfhad ──UAPI──▶ server ──▶ uapi (text) ──▶ controller ──▶ model (what changes) ──▶ gotatun's Device
//!                                                                                            │         │
//!                                                                                           tun       udp
//! ```
//!
//! In a separate process, mesh traffic continues while sfhad restarts, is upgraded or has crashed. The process stores
//! nothing, so it must be configured again after a restart. It makes no decisions and opens only its UDP port.
//!
//! gotatun implements the WireGuard protocol. This crate adds the configuration interface and works around problems
//! found in tests, which are described in each module.

use std::path::PathBuf;
use std::sync::Arc;

use sd_notify::NotifyState;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{MissedTickBehavior, interval};

pub mod controller;
mod handshake;
pub mod model;
pub mod mtu;
pub mod process;
pub mod server;
pub mod tun;
pub mod uapi;
pub mod udp;

/// The settings of the process.
#[derive(Debug, Clone)]
pub struct Options {
    /// Name of the interface to create, validated by [`check_interface_name`].
    pub interface: String,
    /// Its MTU in bytes.
    pub mtu: u16,
    /// Directory of the UAPI socket; [`server::SOCKET_DIRECTORY`] except in tests.
    pub socket_directory: PathBuf,
}

/// Why the process ended or did not start.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The interface could not be created.
    #[error(transparent)]
    Tun(#[from] tun::TunError),
    /// The socket could not be created.
    #[error(transparent)]
    Server(#[from] server::ServerError),
    /// The device could not be started.
    #[error("cannot start the device")]
    Device(#[from] gotatun::device::Error),
    /// The signal handlers could not be installed.
    #[error("cannot handle signals")]
    Signals(#[source] std::io::Error),
    /// Another program deleted the interface.
    #[error("the interface was deleted")]
    Deleted,
}

/// Creates the interface, serves it, and removes it on SIGTERM or SIGINT.
///
/// # Errors
/// [`Error`]. The interface and the socket have been removed by then.
pub async fn run(options: &Options) -> Result<(), Error> {
    let mut terminate = signal(SignalKind::terminate()).map_err(Error::Signals)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(Error::Signals)?;
    let tun = tun::Tun::create(&options.interface, options.mtu)?;
    let mut server = server::Server::bind(&options.socket_directory, &options.interface)?;
    let controller = Arc::new(controller::Controller::start(tun.clone()).await?);
    tracing::info!(interface = options.interface, mtu = options.mtu, "device ready");
    // Fails without a service manager.
    let _ = sd_notify::notify(&[NotifyState::Ready]);

    let recorder = tokio::spawn(record_handshakes(Arc::clone(&controller)));
    let ended = tokio::select! {
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
        () = tun.follow(&options.interface) => Err(Error::Deleted),
        () = server.run(&controller) => Ok(()),
    };
    recorder.abort();
    let _ = sd_notify::notify(&[NotifyState::Stopping]);
    ended
}

async fn record_handshakes(controller: Arc<controller::Controller>) {
    let mut ticks = interval(controller::HANDSHAKE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        controller.record_handshakes().await;
    }
}

/// Charges a reader for what gotatun's tasks will spend on its packets, so that it yields as often as they do.
/// Otherwise it runs ahead and fills their queues, which take thousands of packets.
async fn keep_pace(packets: usize) {
    /// Two queues and two locks.
    const AWAITS_PER_PACKET: usize = 4;
    for _ in 0..packets * AWAITS_PER_PACKET {
        tokio::task::coop::consume_budget().await;
    }
}

/// Checks whether `name` is valid as interface and file name: 1 to 15 bytes, no `/`, no space, not `.` or `..`
/// (`dev_valid_name()` of the kernel, which also rejects `:`).
///
/// # Errors
/// The rule, to be shown on the command line.
pub fn check_interface_name(name: &str) -> Result<String, &'static str> {
    let valid_length = (1..libc::IFNAMSIZ).contains(&name.len());
    let valid_characters = name.bytes().all(|byte| byte.is_ascii_graphic() && !b"/:%".contains(&byte));
    if valid_length && valid_characters && ![".", ".."].contains(&name) {
        Ok(name.to_owned())
    } else {
        Err("an interface name has 1 to 15 characters, without '/', ':', '%' and spaces")
    }
}
