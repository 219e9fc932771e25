//! Rotates WireGuard keys: this node's own key step by step ([`Rotator`]), and those of other nodes by request,
//! because a private key never leaves its node. The decisions are in [`sfha_core::state::rotation`].

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use sfha_core::state::Node as StateNode;
use sfha_core::state::rotation::{self, Next};
use sfha_core::{Command, NodeId};
use sfha_proto::message::{RotateDone, RotateParams, RotateStep, RotatedNode, Step};
use sfha_proto::status::Phase;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::{info, warn};

use crate::clock::unix_now;
use crate::engine::event_loop::CoreHandle;
use crate::error::internal;
use crate::io::wireguard::PrivateKey;
use crate::mesh::MeshHandle;
use crate::peers::client::{self, Server};
use crate::progress::Progress;
use crate::storage::files::off_loop;
use crate::storage::paths::MESH_API_PORT;
use crate::storage::store;
use crate::storage::store::Node;

/// Time limit for the mesh task to switch to a committed key.
const SWITCH_TIMEOUT: Duration = Duration::from_secs(10);

/// Time limit for reaching the other nodes with the new key.
const REACH_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for quorum to return, if a slow machine lost it while the sessions were renewed.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(10);

/// Time that the other nodes usually need to switch their traffic to the new key. A connection attempt before that
/// would lose its first packet, which TCP resends only after a second (RFC 6298).
const PEER_SWITCH_DELAY: Duration = Duration::from_millis(100);

/// How long to delay the commit for a join that still uses the old key.
const JOIN_TIMEOUT: Duration = Duration::from_secs(15);

/// Time limit for the complete rotation on another node.
const REMOTE_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of steps. A step may have to be repeated; reaching this limit means that there is a bug.
const MAX_STEPS: usize = 16;

/// Rotates this node's key.
pub struct Rotator {
    node: Arc<Node>,
    me: NodeId,
    core: CoreHandle,
    mesh: MeshHandle,
    busy: Mutex<()>,
}

impl Rotator {
    /// Creates a rotator for this node.
    #[must_use]
    pub fn new(node: Arc<Node>, core: CoreHandle, mesh: MeshHandle) -> Arc<Self> {
        let me = node.me;
        Arc::new(Self { node, me, core, mesh, busy: Mutex::new(()) })
    }

    /// Does the given step, or all remaining steps. If none remain, a new rotation starts; an interrupted one is
    /// completed. Returns the node's public key after that.
    ///
    /// # Errors
    /// `already-so`, `wrong-step`, `nodes-away`, and the errors of applying a command.
    pub async fn run(&self, step: Option<RotateStep>) -> Result<String, Failure> {
        let _busy =
            self.busy.try_lock().map_err(|_| Failure::new(ErrorCode::AlreadySo).with("what", "rotating"))?;
        let first = self.next(matches!(step, None | Some(RotateStep::Prepare))).await?;
        if let Some(step) = step {
            check(&self.own()?, step, &first)?;
        }
        let mut next = first;
        for _ in 0..MAX_STEPS {
            let wanted = match &next {
                Next::Make | Next::Prepare(_) => Some(RotateStep::Prepare),
                Next::Commit(_) | Next::Switch => Some(RotateStep::Commit),
                Next::Cleanup(_) => Some(RotateStep::Cleanup),
                Next::Nothing => None,
            };
            if wanted.is_none() || (step.is_some() && step != wanted) {
                return self.own()?.public_key.ok_or_else(|| ErrorCode::Internal.into());
            }
            // After `Make`, the rotation has started but is not in the replicated state yet.
            let started = matches!(next, Next::Make);
            self.take(next).await?;
            next = self.next(started).await?;
        }
        Err(Failure::new(ErrorCode::Internal).with("what", "rotation"))
    }

    async fn next(&self, start: bool) -> Result<Next, Failure> {
        let node = self.own()?;
        let used = self.mesh.view().public_key.clone();
        let paths = self.node.paths.clone();
        let prepared = off_loop(move || store::load_next_key(&paths)).await?;
        let prepared = prepared.map(|key| key.public().to_string()).filter(|key| *key != used);
        Ok(rotation::next(&node, &used, prepared.as_deref(), start))
    }

    async fn take(&self, next: Next) -> Result<(), Failure> {
        let node = self.me;
        match next {
            Next::Make => {
                let key = PrivateKey::generate().map_err(|error| internal("getrandom", &error))?;
                info!(public_key = %key.public(), "generated a new key");
                let paths = self.node.paths.clone();
                off_loop(move || store::save_next_key(&paths, &key)).await
            }
            Next::Prepare(public_key) => {
                self.propose(Command::PrepareKey { node, public_key: public_key.clone() }).await?;
                self.propose(Command::ConfirmKey { node, public_key }).await
            }
            Next::Commit(public_key) => {
                self.wait_for_joins().await;
                self.commit(public_key).await?;
                self.wait_for_switch().await
            }
            Next::Switch => self.wait_for_switch().await,
            Next::Cleanup(public_key) => {
                self.wait_for_peers().await;
                self.wait_for_quorum().await;
                self.propose(Command::CleanupKey { node, public_key }).await
            }
            Next::Nothing => Ok(()),
        }
    }

    fn own(&self) -> Result<StateNode, Failure> {
        self.core.state().nodes.get(&self.me).cloned().ok_or_else(|| ErrorCode::NotConfigured.into())
    }

    async fn propose(&self, command: Command) -> Result<(), Failure> {
        match self.core.propose(command).await {
            // Done by an earlier attempt.
            Err(failure) if failure.code == ErrorCode::AlreadySo => Ok(()),
            other => other,
        }
    }

    /// The switch may cut a slow node off before the acknowledgements arrive, and they are not sent again. The state
    /// that the members agree on afterwards shows whether the commit holds.
    async fn commit(&self, public_key: String) -> Result<(), Failure> {
        match self.propose(Command::CommitKey { node: self.me, public_key: public_key.clone() }).await {
            Err(failure) if failure.code == ErrorCode::TimedOut => {
                self.wait_for_quorum().await;
                let is_agreed = self.core.watch_status().borrow().phase == Phase::Operational;
                if is_agreed && self.own()?.public_key == Some(public_key) { Ok(()) } else { Err(failure) }
            }
            other => other,
        }
    }

    /// Waits until the mesh task has switched to the committed key.
    async fn wait_for_switch(&self) -> Result<(), Failure> {
        let mut view = self.mesh.watch();
        let own = self.own()?.public_key.unwrap_or_default();
        let changed = view.wait_for(|view| view.public_key == own);
        match tokio::time::timeout(SWITCH_TIMEOUT, changed).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(Failure::new(ErrorCode::TimedOut)
                .with("what", "key")
                .with("seconds", SWITCH_TIMEOUT.as_secs())),
        }
    }

    /// Waits for unfinished joins: a joining node uses the key in its token until it is a member.
    async fn wait_for_joins(&self) {
        let mut state = self.core.watch_state();
        let now = unix_now();
        let none = state.wait_for(|state| {
            !state
                .invites
                .values()
                .any(|invite| invite.redeemed.is_some() && !invite.closed && invite.expires > now)
        });
        if tokio::time::timeout(JOIN_TIMEOUT, none).await.is_err() {
            warn!("a join is not complete; its token names the old key");
        }
    }

    /// Waits until the other nodes answer through the tunnel, which shows that they use the new key. A node that does
    /// not answer is away or will switch later, since it knows the key.
    async fn wait_for_peers(&self) {
        let online: BTreeSet<u32> = self
            .core
            .watch_status()
            .borrow()
            .nodes
            .iter()
            .filter(|node| node.online && node.id != self.me)
            .map(|node| node.id)
            .collect();
        let deadline = Instant::now() + REACH_TIMEOUT;
        tokio::time::sleep(PEER_SWITCH_DELAY).await;
        let mut reaching = JoinSet::new();
        for (_, node) in self.core.state().nodes.iter().filter(|(id, _)| online.contains(id)) {
            let (name, address) = (node.name.clone(), SocketAddr::new(node.address, MESH_API_PORT));
            reaching.spawn(async move { (name, client::connect(address, deadline).await.is_ok()) });
        }
        while let Some(reached) = reaching.join_next().await {
            if let Ok((name, false)) = reached {
                warn!(name, "node not reachable with the new key yet");
            }
        }
    }

    /// Waits until the group is operational. After a timeout, the next command fails with the reason.
    async fn wait_for_quorum(&self) {
        let mut status = self.core.watch_status();
        let operational = status.wait_for(|status| status.phase == Phase::Operational);
        let _ = tokio::time::timeout(QUORUM_TIMEOUT, operational).await;
    }
}

/// Checks whether a single step can be done now.
fn check(node: &StateNode, step: RotateStep, next: &Next) -> Result<(), Failure> {
    let already = |what: &str| Err(Failure::new(ErrorCode::AlreadySo).with("what", what));
    let first = |wanted: &str| {
        Err(Failure::new(ErrorCode::WrongStep).with("node", node.name.clone()).with("wanted", wanted))
    };
    match (step, next) {
        (RotateStep::Prepare, Next::Commit(_)) => already("prepared"),
        (RotateStep::Prepare, Next::Switch) => first("commit"),
        (RotateStep::Prepare, Next::Cleanup(_)) => first("cleanup"),
        (RotateStep::Commit, Next::Make | Next::Prepare(_) | Next::Nothing) => first("prepare"),
        (RotateStep::Commit, Next::Cleanup(_)) => already("committed"),
        (RotateStep::Cleanup, Next::Nothing) => already("cleaned-up"),
        (RotateStep::Cleanup, Next::Make | Next::Prepare(_)) => first("prepare"),
        (RotateStep::Cleanup, Next::Commit(_) | Next::Switch) => first("commit"),
        _ => Ok(()),
    }
}

/// `mesh.rotate-keys`: rotates the key of one node, or of all nodes one after the other.
///
/// # Errors
/// The error of the first node that fails: as [`Rotator::run`], or `unreachable`.
pub async fn rotate(
    rotator: &Rotator,
    params: &RotateParams,
    progress: &Progress,
) -> Result<RotateDone, Failure> {
    let state = rotator.core.state();
    let unknown = |name: &str| Failure::new(ErrorCode::NotFound).with("kind", "node").with("name", name);
    let targets: Vec<NodeId> = match (&params.node, params.all) {
        (_, true) => state.nodes.keys().copied().collect(),
        (Some(name), false) => vec![state.node_id(name).ok_or_else(|| unknown(name))?],
        (None, false) => vec![rotator.me],
    };
    let mut nodes = Vec::new();
    for id in targets {
        let started = Instant::now();
        let node = state.nodes.get(&id).ok_or_else(|| unknown(&id.to_string()))?;
        let outcome = tokio::select! {
            outcome = rotate_node(rotator, id, node, params.step) => outcome,
            () = report_progress(rotator, id, &node.name, params.step, progress) => Err(ErrorCode::NoDaemon.into()),
        };
        let public_key = match outcome {
            // With `all`, some nodes may have done this step before.
            Err(failure) if failure.code == ErrorCode::AlreadySo && params.all && params.step.is_some() => {
                let state = rotator.core.state();
                state.nodes.get(&id).and_then(|node| node.public_key.clone()).unwrap_or_default()
            }
            other => other?,
        };
        let elapsed_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
        nodes.push(RotatedNode { node: node.name.clone(), public_key, elapsed_ms });
    }
    Ok(RotateDone { schema: sfha_proto::SCHEMA, nodes })
}

async fn rotate_node(
    rotator: &Rotator,
    id: NodeId,
    node: &StateNode,
    step: Option<RotateStep>,
) -> Result<String, Failure> {
    if id == rotator.me {
        return rotator.run(step).await;
    }
    let connection = Server::node(node)
        .open(&rotator.mesh.key(), Instant::now() + REACH_TIMEOUT)
        .await
        .map_err(|error| error.failure(&node.name, &node.address.to_string(), REACH_TIMEOUT))?;
    let deadline = Instant::now() + REMOTE_TIMEOUT;
    connection.rotate_key(step, rotator.core.author(), deadline).await
}

/// Reports the progress of a node, as shown by the replicated state. Ends with the event loop.
async fn report_progress(
    rotator: &Rotator,
    id: NodeId,
    name: &str,
    step: Option<RotateStep>,
    progress: &Progress,
) {
    let mut state = rotator.core.watch_state();
    let mut reported = None;
    loop {
        let now = state.borrow_and_update().nodes.get(&id).map(|node| match &node.rotation {
            rotation if rotation.next_key.is_some() && rotation.known => Step::KeyCommit,
            rotation if rotation.next_key.is_none() && rotation.old_key.is_some() => Step::KeyCleanup,
            _ => Step::KeyPrepare,
        });
        // After the last command, the state is the same as before the first step, which must not be reported again.
        let current = match (now, step) {
            (Some(Step::KeyPrepare), _) if reported.is_some() => None,
            (Some(now), None) => Some(now),
            (Some(_), Some(RotateStep::Prepare)) => Some(Step::KeyPrepare),
            (Some(_), Some(RotateStep::Commit)) => Some(Step::KeyCommit),
            (Some(_), Some(RotateStep::Cleanup)) => Some(Step::KeyCleanup),
            (None, _) => None,
        };
        if current.is_some() && current != reported {
            reported = current;
            progress.step_of(name, reported.unwrap_or(Step::Other));
        }
        if state.changed().await.is_err() {
            return;
        }
    }
}
