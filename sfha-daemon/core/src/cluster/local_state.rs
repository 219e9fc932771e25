//! This node's copy of the replicated state.
//!
//! Read it like a [`ClusterState`]. Only ordered commands and snapshots change it, so the order of resources and the
//! hash always belong to the state they are kept with.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use sfha_proto::Failure;

use crate::agreement::placement::Constraints;
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;

#[derive(Debug, Clone)]
pub(crate) struct LocalState {
    /// Shared with a write to disk in progress: a change then copies it.
    state: Arc<ClusterState>,
    /// While the state is [provisional](super::log::provisional): the one to write and to return to.
    lasting: Option<Arc<ClusterState>>,
    order: Constraints,
    /// Hash of the state, once it was needed.
    hash: OnceLock<String>,
}

impl LocalState {
    pub(super) fn new(state: ClusterState) -> Self {
        Self { order: Constraints::of(&state), state: Arc::new(state), lasting: None, hash: OnceLock::new() }
    }

    /// The state without provisional changes.
    pub(super) fn shared(&self) -> &Arc<ClusterState> {
        self.lasting.as_ref().unwrap_or(&self.state)
    }

    pub(super) fn is_provisional(&self) -> bool {
        self.lasting.is_some()
    }

    pub(super) fn begin_provisional(&mut self) {
        self.lasting.get_or_insert_with(|| Arc::clone(&self.state));
    }

    /// Returns the provisional state, if there was one.
    pub(super) fn discard_provisional(&mut self) -> Option<Arc<ClusterState>> {
        let lasting = self.lasting.take()?;
        self.hash.take();
        Some(std::mem::replace(&mut self.state, lasting))
    }

    /// In which order resources start and stop.
    pub(super) fn order(&self) -> &Constraints {
        &self.order
    }

    pub(super) fn has_resource(&self, name: &str) -> bool {
        self.state.vips.contains_key(name) || self.state.services.contains_key(name)
    }

    /// Nothing starts, stops or moves that resource, unless its node loses quorum or its daemon stops.
    pub(super) fn is_maintained(&self, name: &str) -> bool {
        self.state.maintenance || self.order.maintained_by(name).is_some()
    }

    /// As [`ClusterState::hash`].
    pub(super) fn hash(&self) -> String {
        self.hash.get_or_init(|| self.state.hash()).clone()
    }

    /// Applies a command. Returns whether the configured resources changed.
    pub(super) fn apply(&mut self, command: &Command) -> Result<bool, Failure> {
        let revision = self.state.revision;
        Arc::make_mut(&mut self.state).apply(command)?;
        self.hash.take();
        let configured = self.state.revision != revision;
        if configured {
            self.order = Constraints::of(&self.state);
        }
        Ok(configured)
    }

    /// The begin of the epoch is on most disks. Returns whether there is a new state to write.
    pub(super) fn keep_epoch(&mut self) -> bool {
        let changed = Arc::make_mut(&mut self.state).keep_epoch();
        if changed {
            self.hash.take();
        }
        self.lasting.take().is_some() || changed
    }
}

impl Deref for LocalState {
    type Target = ClusterState;

    fn deref(&self) -> &ClusterState {
        &self.state
    }
}

/// What every floor reads.
#[derive(Clone, Copy)]
pub(crate) struct NodeContext<'a> {
    pub(crate) me: NodeId,
    pub(crate) state: &'a LocalState,
}
