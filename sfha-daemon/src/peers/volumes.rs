//! Connects the units of volumes with those of other nodes.

use std::time::Duration;

use sfha_core::state::command::check_name;
use sfha_drivers::volume::{Destination, RELAY};
use sfha_proto::{ErrorCode, Failure};
use tokio::io::AsyncReadExt as _;
use tokio::net::{UnixListener, UnixStream};
use tracing::{debug, warn};

use super::api::Api;
use super::server::Service as _;
use super::stream::{self, Purpose};
use crate::actuators::volume;
use crate::io::systemd::Systemd;

const REBIND_INTERVAL: Duration = Duration::from_secs(10);

/// Connects to a volume of this node.
///
/// # Errors
/// `volume-failed`
pub async fn connect_here(name: &str) -> Result<UnixStream, Failure> {
    check_name("name", name)?;
    let connected = volume::connect(&Systemd::default(), name).await;
    connected.map_err(|problem| Failure::new(ErrorCode::VolumeFailed).with("problem", problem.as_str()))
}

/// Serves [`RELAY`] until it is dropped.
pub async fn relay(api: Api) {
    let mut listener = loop {
        // Fails if there is none.
        let _ = std::fs::remove_file(RELAY);
        match UnixListener::bind(RELAY) {
            Ok(listener) => break listener,
            Err(error) => warn!(%error, path = RELAY, "volumes cannot reach other nodes, retrying"),
        }
        tokio::time::sleep(REBIND_INTERVAL).await;
    };
    loop {
        let ((socket, _), api) = (axum::serve::Listener::accept(&mut listener).await, api.clone());
        tokio::spawn(async move {
            forward(&api, socket).await.map_err(|error| debug!(%error, "no stream for a volume"))
        });
    }
}

async fn forward(api: &Api, mut socket: UnixStream) -> anyhow::Result<()> {
    anyhow::ensure!(socket.peer_cred()?.uid() == 0, "not root");
    // Byte by byte: what follows is for the other node.
    let mut line = Vec::new();
    while line.last() != Some(&b'\n') {
        line.push(socket.read_u8().await?);
    }
    let (Destination { address, name }, state) = (serde_json::from_slice(&line)?, api.core.state());
    let (to, _) =
        state.nodes.iter().find(|(_, it)| it.address == address).ok_or(Failure::new(ErrorCode::NotFound))?;
    Ok(stream::attach(&state, api.key(), *to, Purpose::Volume(name), socket).await?)
}
