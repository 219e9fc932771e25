//! Keeps the books of all projects on disk, and hands each to the unit of its project.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sfha_core::{ClusterState, NodeId};
use tokio::sync::watch;

use super::super::Project;
use super::super::notes::Note;
use super::Book;
use crate::storage::remembered;

/// The books by the units of their projects, as they are stored and sent.
pub type Shared = BTreeMap<String, Book>;

/// What the state says about the places of a project. A project that waits follows changes of it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    pub(super) unit: String,
    pub(super) me: String,
    /// The other nodes that may run the project.
    pub(super) others: BTreeSet<String>,
    pub(super) replicated: Vec<String>,
    pub(super) excluded: Vec<String>,
    pub(super) local_data: bool,
}

/// The books of this node.
#[derive(Clone)]
pub struct Books {
    me: NodeId,
    file: PathBuf,
    all: watch::Sender<Shared>,
}

impl Books {
    /// Opens the books that the node `me` has in `file`.
    pub async fn open(me: NodeId, file: PathBuf) -> Self {
        Self { me, all: watch::Sender::new(remembered::load_aside(file.clone()).await), file }
    }

    /// What this node tells the others.
    #[must_use]
    pub fn shared(state: &ClusterState) -> Shared {
        let noted = |unit: &String| Project::of(unit)?.noted::<(Terms, Book)>(Note::Book);
        let all = state.services.values().filter_map(|it| noted(&it.unit));
        all.map(|(terms, book)| {
            (terms.unit, Book { looked: book.looked, last: book.last, ..Book::default() })
        })
        .collect()
    }

    /// Takes over what another node knows better.
    pub fn merge(&self, other: Shared) {
        other.into_iter().for_each(|(unit, book)| self.change(&unit, |own| own.merge(book)));
    }

    /// The nodes that may run a project, and are not known to have looked for its data.
    #[must_use]
    pub fn unheard(&self, state: &ClusterState) -> BTreeSet<String> {
        let unheard = |terms: Terms| &terms.others - &self.of(&terms.unit).looked;
        state.services.keys().filter_map(|name| self.terms(state, name)).flat_map(unheard).collect()
    }

    /// Notes that this node cannot have run the project, because it has no Docker or not the project's files.
    pub(in super::super) fn pass(&self, terms: &Terms) {
        self.change(&terms.unit, |book| book.looked.extend([terms.me.clone()]));
    }

    /// `None` if that service is no project.
    pub(in super::super) fn terms(&self, state: &ClusterState, name: &str) -> Option<Terms> {
        let service = state.services.get(name).filter(|it| Project::of(&it.unit).is_some())?;
        let others = state.nodes.iter().filter(|(id, _)| **id != self.me && state.allows(name, **id));
        Some(Terms {
            unit: service.unit.clone(),
            me: state.node_name(self.me),
            others: others.map(|(_, it)| it.name.clone()).collect(),
            replicated: state.files_of(name).replicated,
            excluded: service.exclude.clone(),
            local_data: service.local_data,
        })
    }

    pub(super) fn of(&self, unit: &str) -> Book {
        self.all.borrow().get(unit).cloned().unwrap_or_default()
    }

    pub(super) fn change(&self, unit: &str, change: impl FnOnce(&mut Book)) {
        self.all.send_if_modified(|all| {
            let book = all.entry(unit.to_owned()).or_default();
            let before = book.clone();
            change(book);
            *book != before
        });
    }

    /// Runs until the event loop has ended. A disk that stalls holds up no note.
    pub async fn keep(self, states: watch::Receiver<Arc<ClusterState>>) {
        let mut changes = self.all.subscribe();
        let save = async {
            while changes.changed().await.is_ok() {
                let all = changes.borrow_and_update().clone();
                remembered::save_aside(self.file.clone(), all).await;
            }
        };
        tokio::select! {
            () = save => {}
            () = self.note(states) => {}
        }
    }

    async fn note(&self, mut states: watch::Receiver<Arc<ClusterState>>) {
        let (mut changes, mut noted) = (self.all.subscribe(), BTreeMap::new());
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            let terms = state.services.keys().filter_map(|name| self.terms(&state, name));
            let now = BTreeMap::from_iter(terms.map(|it| (it.unit.clone(), (it.clone(), self.of(&it.unit)))));
            self.all
                .send_if_modified(|all| all.extract_if(.., |unit, _| !now.contains_key(unit)).count() > 0);
            for unit in now.keys().chain(noted.keys()).filter(|it| now.get(*it) != noted.get(*it)) {
                match (Project::of(unit), now.get(unit)) {
                    (Some(project), Some(note)) => project.note(Note::Book, note),
                    (Some(project), None) => project.forget(Note::Book),
                    (None, _) => {}
                }
            }
            noted = now;
            tokio::select! {
                changed = states.changed() => if changed.is_err() { return },
                Ok(()) = changes.changed() => {}
            }
        }
    }
}
