//! Keeps this node's [book of incidents](sfha_core::alerts), together with the other nodes.

mod delivery;
mod outage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use sfha_config::alerts::Target;
use sfha_core::alerts::{Book, Message, Step, Tracker, cause_of_move};
use sfha_core::{NodeId, Time};
use sfha_proto::alert::{AlertStatus, Notice, Occasion, TargetKind, Trouble};
use sfha_proto::history::HistoryParams;
use sfha_proto::status::{ClusterStatus, Phase};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use super::api::{Api, Request};
use super::client::Server;
use crate::actuators::describe::describe;
use crate::clock::{self, unix_now};
use crate::engine::event_loop::CoreHandle;
use crate::engine::history::History;
use crate::mesh::MeshHandle;
use crate::storage::remembered;
use crate::storage::store::Node;

const INTERVAL: Duration = Duration::from_secs(1);

/// The books are also merged at this interval, because a node may have missed an announcement.
const MERGE_INTERVAL: Duration = Duration::from_secs(60);

const MERGE_TIMEOUT: Duration = Duration::from_secs(2);
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The cause of a trouble may be this much older than the trouble, in seconds.
const CAUSE_AGE: i64 = 10;
const MAX_EVENTS: u32 = 1000;

#[derive(Clone)]
pub struct Alerts {
    node: Arc<Node>,
    core: CoreHandle,
    mesh: Option<MeshHandle>,
    history: History,
    book: watch::Sender<Book>,
}

impl Alerts {
    #[must_use]
    pub fn of(api: &Api) -> Self {
        let Api { node, core, mesh, history, incidents: book, .. } = api.clone();
        Self { node, core, mesh, history, book }
    }

    /// Runs until the event loop has ended. A disk that hangs delays no message.
    pub async fn follow(self) {
        let (path, mut changes) = (self.node.paths.alerts(), self.book.subscribe());
        let store = async {
            let stored = remembered::load_aside(path.clone()).await;
            self.change(|book| book.merge(stored));
            while changes.changed().await.is_ok() {
                let book = changes.borrow_and_update().clone();
                remembered::save_aside(path.clone(), book).await;
            }
        };
        let work = async {
            let mut states = self.core.watch_state();
            while states.wait_for(|it| !it.alerts.targets.is_empty()).await.is_ok() {
                tokio::select! {
                    _ = async { tokio::join!(self.track(), self.keep_merging(), self.deliver(), self.watch_for_outage()) } => {}
                    _ = states.wait_for(|it| it.alerts.targets.is_empty()) => {}
                }
                if self.core.state().alerts.targets.is_empty() {
                    self.change(|book| *book = Book::default());
                    self.forget_last_sign().await;
                } else {
                    return;
                }
            }
        };
        tokio::join!(store, work);
    }

    #[must_use]
    pub fn targets_status(&self) -> Vec<AlertStatus> {
        let (targets, book) = (self.targets(), self.book.borrow());
        let status = |(name, target): (String, Target)| AlertStatus {
            kind: target.kind(),
            waiting: book.waiting(&name, unix_now()).len(),
            error: book.error(&name).cloned(),
            name,
        };
        targets.into_iter().map(status).collect()
    }

    fn targets(&self) -> BTreeMap<String, Target> {
        let state = self.core.state();
        state
            .alerts
            .targets
            .iter()
            .filter_map(|(name, url)| Some((name.clone(), Target::parse(url.reveal()).ok()?)))
            .collect()
    }

    fn status(&self) -> ClusterStatus {
        let mut status = (**self.core.watch_status().borrow()).clone();
        if status.fencing.enabled {
            status.fencing = self.core.fencing();
        }
        status
    }

    fn change(&self, edit: impl FnOnce(&mut Book)) {
        // Targets are only forgotten while this node is operational:
        // the settings of a node that has just returned may lack a new target.
        let (is_current, state) =
            (self.core.watch_status().borrow().phase == Phase::Operational, self.core.state());
        self.book.send_if_modified(|book| {
            let before = book.clone();
            edit(book);
            book.tidy(|name| !is_current || state.alerts.targets.contains_key(name));
            *book != before
        });
    }

    async fn ask<T: DeserializeOwned>(&self, id: NodeId, request: &Request, limit: Duration) -> Option<T> {
        let key = self.mesh.as_ref().map(MeshHandle::key).or_else(|| self.node.lan_key.clone())?;
        let (server, deadline) = (Server::node(self.core.state().nodes.get(&id)?), Instant::now() + limit);
        server.open(&key, deadline).await.ok()?.ask(request, deadline).await.ok()
    }

    fn others(&self) -> Vec<NodeId> {
        let status = self.core.watch_status().borrow().clone();
        status
            .nodes
            .iter()
            .filter(|it| it.online && it.daemon && it.id != self.node.me)
            .map(|it| it.id)
            .collect()
    }

    /// Merges the other nodes' books into this node's. A node that does not answer may cause a message to be sent
    /// twice, but never delays it for long.
    pub(super) async fn merge(&self) {
        let books =
            join_all(self.others().into_iter().map(|id| self.ask(id, &Request::Incidents, MERGE_TIMEOUT)))
                .await;
        self.change(|own| books.into_iter().flatten().for_each(|other| own.merge(other)));
    }

    /// Asks the other nodes to merge the books at once.
    async fn announce(&self) {
        join_all(
            self.others().into_iter().map(|id| self.ask::<()>(id, &Request::MergeIncidents, MERGE_TIMEOUT)),
        )
        .await;
    }

    async fn keep_merging(&self) {
        loop {
            let (others, begun) = (self.others(), Instant::now());
            self.merge().await;
            while begun.elapsed() < MERGE_INTERVAL && self.others() == others {
                clock::pause(INTERVAL).await;
            }
        }
    }

    async fn track(&self) {
        let (mut tracker, mut handled, begun) =
            (Tracker::default(), *self.history.watch().borrow(), Instant::now());
        loop {
            clock::pause(INTERVAL).await;
            let (status, now) = (self.status(), Time::default() + begun.elapsed());
            tracker.observe(&self.core.state(), &status, &self.book.borrow(), now);
            for event in self.history.after(handled) {
                handled = event.id;
                let root = self
                    .history
                    .after(event.chain.saturating_sub(1))
                    .into_iter()
                    .find(|it| it.id == event.chain);
                root.and_then(|root| cause_of_move(&status, &event, &root))
                    .into_iter()
                    .for_each(|it| tracker.count(it, now));
            }
            let mut next = || tracker.next(&status, &self.book.borrow(), now);
            if next().is_some() {
                self.merge().await;
                if let Some(step) = next() {
                    self.take(step).await;
                    self.announce().await;
                }
            }
        }
    }

    async fn take(&self, step: Step) {
        info!(?step, "an incident has changed");
        let time = |ago: Duration| unix_now() - ago.as_secs().cast_signed();
        match step {
            Step::Begin { troubles, ago } => {
                let began = time(ago);
                let message = self.write(Occasion::Begin, &troubles, began, None).await;
                self.change(|book| book.begin(troubles, began, message));
            }
            Step::Clear { id, troubles, ago } => {
                let ending =
                    self.book.borrow().incidents.get(&id).filter(|it| it.ends_with(&troubles)).cloned();
                let message = match ending {
                    Some(it) => {
                        Some(self.write(Occasion::End, &it.troubles, it.began, Some(time(ago))).await)
                    }
                    None => None,
                };
                self.change(|book| book.clear(&id, &troubles, message));
            }
        }
    }

    async fn write(
        &self,
        occasion: Occasion,
        troubles: &BTreeSet<Trouble>,
        began: i64,
        ended: Option<i64>,
    ) -> Message {
        self.describe(self.notice(occasion, troubles, began, ended)).await
    }

    fn notice(
        &self,
        occasion: Occasion,
        troubles: &BTreeSet<Trouble>,
        began: i64,
        ended: Option<i64>,
    ) -> Notice {
        let asked = HistoryParams {
            limit: Some(MAX_EVENTS),
            since_ms: Some((began - CAUSE_AGE) * 1000),
            ..HistoryParams::default()
        };
        let (language, events) = (self.core.state().alerts.language, self.history.answer(&asked).events);
        Notice {
            occasion,
            language,
            troubles: troubles.clone(),
            began,
            ended,
            is_outage: false,
            status: self.status(),
            events,
        }
    }

    async fn describe(&self, notice: Notice) -> Message {
        let document = serde_json::to_vec(&notice).unwrap_or_default();
        let whole =
            timeout(DESCRIBE_TIMEOUT, describe(&["--alert"], &document)).await.ok().flatten().unwrap_or_else(
                || {
                    warn!("`sfha describe` has failed, so the alert only has codes");
                    format!("[{}] {:?}\n{:?}", notice.status.cluster, notice.occasion, notice.troubles)
                },
            );
        let (title, text) = whole.split_once('\n').unwrap_or((&whole, &whole));
        let pending = self
            .targets()
            .into_iter()
            .filter(|(_, it)| it.kind() != TargetKind::Heartbeat)
            .map(|(name, _)| name)
            .collect();
        Message {
            node: notice.status.node,
            written: unix_now(),
            title: title.to_owned(),
            text: text.to_owned(),
            pending,
            attempts: BTreeMap::new(),
        }
    }
}
