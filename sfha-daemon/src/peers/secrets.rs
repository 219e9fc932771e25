//! Renews the cluster's secret and Corosync's key. The stages are in [`sfha_core::state::secrets`].
//!
//! An operator only announces a secret. All nodes follow the state from there, so that no interruption leaves the change
//! half done.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use sfha_core::state::secrets::{self, Change, SecretCommand, Stage};
use sfha_core::{ClusterState, Command};
use sfha_proto::status::Phase;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::engine::event_loop::CoreHandle;
use crate::error::internal;
use crate::io::systemd::{COROSYNC, Systemd};
use crate::io::wireguard::PrivateKey;
use crate::peers::api::Api;
use crate::peers::client::Server;
use crate::peers::server::Service as _;
use crate::storage::files::off_loop;
use crate::storage::keyring::ClusterSecret;
use crate::storage::store::{self, Node, SECRET_BYTES};

/// Time until a step is tried again.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

const FETCH_TIMEOUT: Duration = Duration::from_secs(2);

/// How long an operator waits for a change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(25);

/// How long an operator waits, after the change, for nodes that have dropped out of the ring because of it.
const RETURN_TIMEOUT: Duration = Duration::from_secs(15);

/// Held while this node has a secret that the state does not name yet.
static ANNOUNCING: Mutex<()> = Mutex::const_new(());

/// Renews the cluster's secret, after any renewal that is under way.
/// Waits until the renewal has ended and the ring is as before.
///
/// # Errors
/// `secrets-pending`, `nodes-away`, `file-write`, and the errors of applying a command.
pub async fn rotate(node: &Node, core: &CoreHandle) -> Result<(), Failure> {
    wait_until(core, |state| state.secrets.stage().is_none_or(|stage| stage == Stage::Fetching)).await?;
    let status = core.watch_status().borrow().clone();
    let blocking = status.nodes.iter().filter(|it| !it.daemon && (it.online || status.nodes.len() == 2));
    let names: Vec<&str> = blocking.map(|it| it.name.as_str()).collect();
    if status.phase == Phase::Operational && !names.is_empty() {
        return Err(Failure::new(ErrorCode::NodesAway).with("nodes", names.join(", ")));
    }
    let before = core.state().secrets.current.clone();
    let next = ClusterSecret::from(store::random(SECRET_BYTES)?);
    let command = SecretCommand::Announce { id: secrets::id(next.reveal()) };
    let announcing = ANNOUNCING.lock().await;
    add_next(node, next).await?;
    core.propose(Command::Secret { command }).await?;
    drop(announcing);
    // A change that another operator began counts, too.
    wait_until(core, |state| state.secrets.change.is_none() && state.secrets.current != before).await?;
    // Corosync may drop a slow member when it switches keys. A member that does not return is reported as away.
    let was_online = |id| status.nodes.iter().any(|it| it.id == id && it.online);
    let mut present = core.watch_status();
    let are_back = present.wait_for(|now| now.nodes.iter().all(|it| it.online || !was_online(it.id)));
    drop(timeout(RETURN_TIMEOUT, are_back).await);
    Ok(())
}

async fn wait_until(core: &CoreHandle, is_done: impl Fn(&ClusterState) -> bool) -> Result<(), Failure> {
    let mut states = core.watch_state();
    if timeout(CHANGE_TIMEOUT, states.wait_for(|state| is_done(state))).await.is_ok_and(|seen| seen.is_ok()) {
        return Ok(());
    }
    let names = core.watch_status().borrow().rotating_secrets.clone().unwrap_or_default();
    let failure = Failure::new(ErrorCode::SecretsPending);
    Err(if names.is_empty() { failure } else { failure.with("nodes", names.join(", ")) })
}

async fn add_next(node: &Node, next: ClusterSecret) -> Result<(), Failure> {
    let (keyring, paths) = (node.secret.clone(), node.paths.clone());
    off_loop(move || keyring.add_next(&paths, next)).await
}

/// Does this node's part until the event loop has ended.
pub async fn follow(api: Api, systemd: Systemd) {
    let (keyring, paths) = (api.node.secret.clone(), api.node.paths.clone());
    if let Err(failure) = off_loop(move || keyring.load_next(&paths)).await {
        warn!(%failure, "ignoring the next secret");
    }
    let (mut states, mut status) = (api.core.watch_state(), api.core.watch_status());
    let mut follower = Follower { api, systemd, has_unread_key: false, read_version: 0 };
    let mut logged = None;
    loop {
        let state = states.borrow_and_update().clone();
        let is_quorate = status.borrow_and_update().quorum.quorate;
        let outcome = if state.secrets.is_default() { Ok(()) } else { follower.step(&state).await };
        if let Some(failure) = outcome.as_ref().err().filter(|failure| logged.as_ref() != Some(*failure)) {
            warn!(%failure, "cannot renew the secret yet");
        }
        logged = outcome.err();
        let is_open = logged.is_some() || state.secrets.change.is_some() || !is_quorate;
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            () = sleep(RETRY_INTERVAL), if is_open && !state.secrets.is_default() => {}
            true = async { status.wait_for(|status| !status.quorum.quorate).await.is_ok() }, if is_quorate => {}
        }
    }
}

struct Follower {
    api: Api,
    systemd: Systemd,
    /// Corosync's key was written after Corosync had read it.
    has_unread_key: bool,
    /// The `config_version` that Corosync was last known to have.
    read_version: u64,
}

impl Follower {
    async fn step(&mut self, state: &ClusterState) -> Result<(), Failure> {
        let (node, core) = (self.api.node.clone(), self.api.core.clone());
        let own = secrets::id(node.secret.own().reveal());
        if let Some(current) = state.secrets.current.as_ref().filter(|current| **current != own) {
            let (new, node) = (self.get(state, current).await?, node.clone());
            off_loop(move || node.secret.switch_to(&node.paths, new)).await?;
            info!("switched to the new secret");
            self.has_unread_key = true;
        }
        if let (None, Ok(_none_is_announced)) = (&core.state().secrets.change, ANNOUNCING.try_lock()) {
            node.secret.forget_other();
        }
        let phase = core.watch_status().borrow().phase;
        match (phase, &state.secrets.change) {
            (Phase::Operational, Some(change)) => self.take_part(state, change).await?,
            (Phase::Operational, None) => {
                self.has_unread_key = false;
                // Now, and not when quorum is lost: a request can make a Corosync spin while it forms a ring.
                self.check_corosync_behind(state).await;
            }
            // The others may have switched without it. The daemon starts Corosync again.
            (Phase::Inquorate, _) => {
                if !self.has_unread_key && self.check_corosync_behind(state).await != Some(true) {
                    return Ok(());
                }
                info!("restarting corosync with the new key");
                self.systemd.kill(COROSYNC).await.map_err(|error| internal("corosync", &error))?;
                self.has_unread_key = false;
            }
            _ => {}
        }
        Ok(())
    }

    async fn take_part(
        &mut self,
        state: &ClusterState,
        Change { id, stage, done }: &Change,
    ) -> Result<(), Failure> {
        let Api { node, core, corosync, .. } = self.api.clone();
        let command = if !done.contains(&node.me) {
            match stage {
                Stage::Fetching => drop(self.get(state, id).await?),
                Stage::Writing => {}
                Stage::Reloading if core.is_coordinator() => {
                    corosync.reload().await.map_err(|error| internal("corosync", &error))?;
                }
                Stage::Reloading => {
                    if self.check_corosync_behind(state).await != Some(false) {
                        return Ok(());
                    }
                }
            }
            SecretCommand::Report { id: id.clone(), stage: *stage, node: node.me }
        } else {
            let status = core.watch_status().borrow().clone();
            let waits_for =
                state.secret_waits_for(|id| status.nodes.iter().any(|it| it.id == id && it.online));
            if !core.is_coordinator() || waits_for.is_some_and(|nodes| !nodes.is_empty()) {
                return Ok(());
            }
            let device_mask = match state.corosync.certificate {
                Some(_) if *stage == Stage::Fetching => {
                    let password =
                        secrets::device_password(node.secret.own().reveal(), &state.secrets.device_mask);
                    secrets::device_mask(self.get(state, id).await?.reveal(), &password)
                }
                _ => Vec::new(),
            };
            SecretCommand::Advance { version: state.version, device_mask }
        };
        match core.propose(Command::Secret { command }).await {
            // The state has changed meanwhile, and the next step sees how.
            Err(failure) if failure.code == ErrorCode::AlreadySo => Ok(()),
            outcome => outcome,
        }
    }

    /// Whether this node's Corosync has last read its files before the key changed; `None` if it does not answer.
    async fn check_corosync_behind(&mut self, state: &ClusterState) -> Option<bool> {
        if self.read_version < state.secrets.config_version {
            let versions = self.api.corosync.config_versions().await.ok()?;
            (_, self.read_version) = versions.into_iter().find(|(node, _)| *node == self.api.node.me)?;
        }
        Some(self.read_version < state.secrets.config_version)
    }

    /// The secret with that id, from another node if this one lacks it. It is then on disk.
    async fn get(&self, state: &ClusterState, id: &str) -> Result<ClusterSecret, Failure> {
        let node = &self.api.node;
        if let Some(secret) = node.secret.find(id) {
            return Ok(secret);
        }
        let (own, deadline) =
            (self.api.key().ok_or(ErrorCode::NotConfigured)?, Instant::now() + FETCH_TIMEOUT);
        let mut answers = FuturesUnordered::new();
        for (_, peer) in state.nodes.iter().filter(|(other, _)| **other != node.me) {
            answers.push(fetch(Server::node(peer), &own, id, deadline));
        }
        while let Some(answer) = answers.next().await {
            if let Some(secret) = answer {
                return add_next(node, secret.clone()).await.map(|()| secret);
            }
        }
        Err(Failure::new(ErrorCode::NotFound).with("kind", "secret").with("name", id))
    }
}

async fn fetch(server: Server, own: &PrivateKey, id: &str, deadline: Instant) -> Option<ClusterSecret> {
    let text = server.open(own, deadline).await.ok()?.secret(id.to_owned(), deadline).await.ok()??;
    let secret = ClusterSecret::from(STANDARD.decode(text.reveal()).ok()?);
    (secrets::id(secret.reveal()) == id).then_some(secret)
}
