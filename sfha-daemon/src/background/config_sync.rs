//! Keeps `config.yml` and the replicated state in step: changes of the state are edited into the file, and `sfha
//! reload` sends edits of the file to the cluster.
//!
//! ```text
//!   config.yml ──reload──▶ Configure ──▶ state (all nodes)
//!       ▲                                  │ changes since the base
//!       └──────────── edit ◀───────────────┘
//! ```
//!
//! The *base* is the shared part of the state when file and state were last compared. Differences between base and
//! state come from the cluster and are taken over into the file. Differences between base and file are local edits, and
//! stay until the next reload. A file with faults is not changed.

use std::path::Path;
use std::sync::Arc;

use sfha_config::edit::{Stuck, edit};
use sfha_config::stonith::LocalSecrets;
use sfha_config::{Checked, Context, Shared};
use sfha_core::{ClusterState, Command};
use sfha_proto::config::{ApplyParams, Change, EntryKind, FileState, NodeVersion, Propagated};
use sfha_proto::status::Phase;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::{Mutex, watch};
use tokio::time::{Duration, Instant};
use tracing::{info, warn};

use crate::background::members::propose;
use crate::engine::event_loop::CoreHandle;
use crate::storage::backup;
use crate::storage::config_file::{failure, load_base, read, save_base};
use crate::storage::files;
use crate::storage::paths::Paths;
use crate::storage::store::Node;

mod set_delay;

/// How long a reload is retried while the members synchronise their states.
const SYNC_DEADLINE: Duration = Duration::from_secs(10);

/// How often an update of the file is tried if an operator edits it meanwhile, and the time in between.
const MAX_EDIT_ATTEMPTS: usize = 20;
const EDIT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Time between two attempts to report a setting that not all members can store yet.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);

/// Keeps file and state together.
pub struct ConfigSync {
    paths: Paths,
    cluster: String,
    node: String,
    core: CoreHandle,
    /// Held while the file is read, compared and written.
    turn: Mutex<()>,
    state: watch::Sender<Option<FileState>>,
}

impl ConfigSync {
    /// Compares nothing until [`ConfigSync::follow`] runs.
    pub fn new(node: &Node, core: CoreHandle) -> Arc<Self> {
        let (state, _) = watch::channel(None);
        Arc::new(Self {
            paths: node.paths.clone(),
            cluster: node.state.cluster.clone(),
            node: node.config.node.name.clone(),
            core,
            turn: Mutex::new(()),
            state,
        })
    }

    /// The result of the last comparison of file and state.
    pub fn file_state(&self) -> Option<FileState> {
        *self.state.borrow()
    }

    /// Updates the file whenever the state changes.
    pub async fn follow(self: Arc<Self>) {
        let mut changes = self.core.watch_state();
        let mut known = None;
        loop {
            let shared = Shared::from(&changes.borrow_and_update().configured());
            if known.as_ref() != Some(&shared) {
                let turn = self.turn.lock().await;
                self.update(&shared).await;
                drop(turn);
                known = Some(shared);
            }
            let pause = if self.report_set_delay().await { Duration::MAX } else { REPORT_INTERVAL };
            if let Ok(Err(_)) = tokio::time::timeout(pause, changes.changed()).await {
                return;
            }
        }
    }

    /// Returns once the file has taken over the present state, if it can.
    pub async fn write_back(&self) {
        let _turn = self.turn.lock().await;
        self.update(&Shared::from(&self.core.state().configured())).await;
    }

    async fn update(&self, shared: &Shared) {
        let (paths, shared) = (self.paths.clone(), shared.clone());
        let before = self.file_state();
        let outcome = files::off_loop(move || update_file(&paths, &shared)).await;
        let after = match &outcome {
            Ok(after) => *after,
            Err(_) => FileState::Invalid,
        };
        match outcome {
            Err(failure) if before != Some(after) => {
                warn!(failure = brief(&failure), "config.yml cannot be updated");
            }
            Ok(FileState::Edited) if before != Some(after) => {
                info!("config.yml has edits that were not reloaded");
            }
            _ => {}
        }
        self.state.send_replace(Some(after));
    }

    /// Returns the present state, and what the edits of `config.yml`, or of the `other` file, would change in it.
    ///
    /// # Errors
    /// `file-invalid` with all findings.
    pub async fn plan(&self, other: Option<Arc<ApplyParams>>) -> Result<(Arc<ClusterState>, Plan), Failure> {
        let _turn = self.turn.lock().await;
        let (paths, state) = (self.paths.clone(), self.core.state());
        let (cluster, node) = (self.cluster.clone(), self.node.clone());
        files::off_loop(move || {
            Plan::make(&paths, &state, &cluster, &node, other.as_deref()).map(|plan| (state, plan))
        })
        .await
    }

    /// Has the cluster apply a plan, and then updates `config.yml` as after any change.
    ///
    /// # Errors
    /// The cluster's reason for refusing the plan; `config-changed` if the settings have changed since `state`.
    pub async fn carry_out(&self, plan: &Plan, state: &ClusterState) -> Result<(), Failure> {
        let _turn = self.turn.lock().await;
        let until = Instant::now() + SYNC_DEADLINE;
        let fine = |outcome: Result<(), Failure>| match outcome {
            Err(failure) if failure.code == ErrorCode::AlreadySo => Ok(()),
            other => other,
        };
        let (paths, secrets) = (self.paths.clone(), plan.secrets.clone());
        files::off_loop(move || keep_secrets(&paths, &secrets)).await?;
        if let Some(wanted) = &plan.wanted {
            let command =
                Command::Configure { revision: state.revision, configured: Box::new(wanted.into()) };
            fine(propose(&self.core, command, until).await)?;
        }
        if let (Some(priority), Some(node)) = (plan.priority, state.node_id(&self.node)) {
            fine(propose(&self.core, Command::SetPriority { node, priority }, until).await)?;
        }
        if !plan.changes.is_empty() {
            info!(changes = plan.changes.len(), "config.yml reloaded");
        }
        self.update(&Shared::from(&self.core.state().configured())).await;
        Ok(())
    }

    /// Compares the versions of the state on all nodes.
    pub async fn propagated(&self) -> Propagated {
        let _turn = self.turn.lock().await;
        let shared = Shared::from(&self.core.state().configured());
        let paths = self.paths.clone();
        let file = files::off_loop(move || compare(&paths, &shared)).await.unwrap_or(FileState::Invalid);
        self.state.send_replace(Some(file));
        let status = self.core.watch_status().borrow().clone();
        let nodes: Vec<NodeVersion> = status
            .nodes
            .iter()
            .map(|node| NodeVersion {
                name: node.name.clone(),
                id: node.id,
                online: node.daemon,
                in_step: node.state.as_ref().map(|has| Some(has) == status.state.as_ref()),
                state: node.state.clone(),
                program: node.program.clone(),
            })
            .collect();
        let mut there = nodes.iter().filter(|node| node.online);
        let same = there.all(|node| node.in_step == Some(true));
        let in_step = status.phase == Phase::Operational && same;
        Propagated { schema: sfha_proto::SCHEMA, in_step, file: Some(file), nodes }
    }
}

/// The effect of a reload.
pub struct Plan {
    /// The new shared settings; `None` if they stay the same.
    wanted: Option<Shared>,
    /// This node's new priority; `None` if it stays the same.
    priority: Option<u32>,
    pub(crate) changes: Vec<Change>,
    /// Secrets in `config.yml`, to be moved to files of this node.
    secrets: LocalSecrets,
    pub(crate) warnings: Vec<sfha_proto::config::Finding>,
}

impl Plan {
    /// The command that applies this plan to `state`; `None` if the shared settings stay the same.
    #[must_use]
    pub fn command(&self, state: &ClusterState) -> Option<Command> {
        Some(Command::Configure {
            revision: state.revision,
            configured: Box::new(self.wanted.as_ref()?.into()),
        })
    }

    fn make(
        paths: &Paths,
        state: &ClusterState,
        cluster: &str,
        node: &str,
        other: Option<&ApplyParams>,
    ) -> Result<Self, Failure> {
        let names: Vec<String> =
            state.nodes.values().map(|node| node.name.clone()).chain(state.removed_but_named()).collect();
        let addresses: Vec<_> = state.nodes.values().flat_map(sfha_core::state::Node::addresses).collect();
        let context =
            Context { cluster: Some(cluster), node: Some(node), nodes: Some(&names), addresses: &addresses };
        let shared = Shared::from(&state.configured());
        let missing = || files::invalid(&paths.config(), "missing");
        let checked = match other {
            Some(file) => sfha_config::check_shared(file.text.reveal(), &context, &shared).strict(),
            None => read(paths, &context)?.ok_or_else(missing)?.1.strict(),
        };
        let Some(config) = checked.valid() else {
            let of_other = other.and_then(|file| checked.failure(&file.path));
            return Err(of_other.unwrap_or_else(|| backup::mention(paths, failure(paths, &checked))));
        };
        let mut wanted = config.shared.clone();
        if other.is_none() {
            // Changes by other nodes that the file does not have yet are no local edits.
            for change in follow(paths, &wanted, &shared) {
                wanted.apply(&change);
            }
        }
        let mut changes: Vec<Change> =
            shared.changes_to(&wanted).iter().map(sfha_config::shared::Change::report).collect();
        let had = state.node_id(node).and_then(|id| state.nodes.get(&id)).map(|node| node.priority);
        let priority = config.priority.filter(|priority| Some(*priority) != had);
        if let Some(priority) = priority {
            let (kind, name) = (EntryKind::Priority, node.to_owned());
            changes.push(Change { kind, name, from: had.map(Into::into), to: Some(priority.into()) });
        }
        Ok(Self {
            wanted: (wanted != shared).then_some(wanted),
            priority,
            changes,
            secrets: config.secrets.clone(),
            warnings: checked.warnings().cloned().collect(),
        })
    }
}

/// The changes that the file has to take over.
fn follow(paths: &Paths, file: &Shared, state: &Shared) -> Vec<sfha_config::shared::Change> {
    match load_base(paths) {
        Some(base) => file.follow(&base, state),
        // Without a base, the origin of a difference is unknown: only entries that the file lacks are taken over.
        None => {
            let mine = file.entries();
            let mut changes = file.changes_to(state);
            changes.retain(|change| !mine.contains_key(&change.key) && change.to.is_some());
            changes
        }
    }
}

/// Updates the file with the changes of the state.
fn update_file(paths: &Paths, state: &Shared) -> Result<FileState, Failure> {
    for _ in 0..MAX_EDIT_ATTEMPTS {
        if let Some(done) = try_update_file(paths, state)? {
            return Ok(done);
        }
        std::thread::sleep(EDIT_RETRY_DELAY);
    }
    // The file is being edited all the time. The next change or reload tries again.
    Ok(FileState::Edited)
}

/// `None` if the file was edited meanwhile.
fn try_update_file(paths: &Paths, state: &Shared) -> Result<Option<FileState>, Failure> {
    let path = paths.config();
    let missing = || files::invalid(&path, "missing");
    let (text, checked) = read(paths, &Context::default())?.ok_or_else(missing)?;
    let mut file = valid(paths, &checked)?;
    if let Some(config) = checked.valid() {
        keep_secrets(paths, &config.secrets)?;
    }
    let changes = follow(paths, &file, state);
    if !changes.is_empty() {
        for change in &changes {
            file.apply(change);
        }
        let edited = edit(&text, &changes).map_err(|Stuck| files::invalid(&path, "layout"))?;
        if !file.alerts.targets.is_empty() {
            files::keep_from_others(&path)?;
        }
        if !files::replace(&path, text.as_bytes(), edited.as_bytes())? {
            return Ok(None);
        }
        backup::keep(paths);
        info!(changes = changes.len(), "config.yml updated from the state");
    }
    if load_base(paths).as_ref() != Some(state) {
        save_base(paths, state)?;
    }
    Ok(Some(if file == *state { FileState::InStep } else { FileState::Edited }))
}

/// Compares file and state without writing.
fn compare(paths: &Paths, state: &Shared) -> Result<FileState, Failure> {
    let Some((_, checked)) = read(paths, &Context::default())? else { return Ok(FileState::Invalid) };
    let file = valid(paths, &checked)?;
    Ok(if file == *state { FileState::InStep } else { FileState::Edited })
}

fn valid(paths: &Paths, checked: &Checked) -> Result<Shared, Failure> {
    checked.valid().map(|config| config.shared.clone()).ok_or_else(|| failure(paths, checked))
}

/// Writes secrets in `config.yml` to the files from which the fencing drivers read them.
fn keep_secrets(paths: &Paths, secrets: &LocalSecrets) -> Result<(), Failure> {
    for (path, text) in &secrets.0 {
        let Some(name) = Path::new(path).file_name() else { continue };
        let path = &paths.config().with_file_name(name);
        // A file that other users can access is replaced.
        let known = files::read_secret(path).ok().flatten();
        if known.is_none_or(|known| known.as_slice() != text.reveal().as_bytes()) {
            files::write_atomic(path, text.reveal().as_bytes(), 0o600)?;
            info!(path = %path.display(), "secret of config.yml written to a file of its own");
        }
    }
    Ok(())
}

/// A failure for the log: position and reason, without lines of the file.
fn brief(failure: &Failure) -> String {
    let detail = |name: &str| failure.details.get(name).map(ToString::to_string).unwrap_or_default();
    format!("{} line {} {}", failure.code.as_str(), detail("line"), detail("reason"))
}

#[cfg(test)]
mod tests;
