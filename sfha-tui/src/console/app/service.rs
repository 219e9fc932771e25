//! The screen of one service. Its log and its containers are requested only while it is open.

use std::cell::Cell;

use jiff::{SignedDuration, Timestamp};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sfha_proto::inspect::{Inspected, LogParams};
use sfha_proto::message::{NameParams, Right, method};
use sfha_proto::status::{ServiceState, ServiceStatus};
use sfha_proto::{ErrorCode, Failure};

use super::service_log::LogBuffer;
use super::{App, Effect, Item, View};
use crate::client::ClientError;
use crate::client::link::Request;
use crate::text::escape::visible;
use crate::text::problem::Problem;
use crate::text::t;

/// Less than a tick, so that none is missed.
const LOG_INTERVAL: SignedDuration = SignedDuration::from_millis(900);
/// For the containers, and after an error.
const SLOW_INTERVAL: SignedDuration = SignedDuration::from_secs(5);
/// One request of each kind is under way at most. The tags of wizards count up from 1.
const LOG_TAG: u64 = 1 << 40;
const INSPECT_TAG: u64 = LOG_TAG + 1;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Zoom {
    #[default]
    Both,
    Facts,
    Log,
}

/// A request that is repeated.
#[derive(Debug, Clone, Default)]
pub struct Poll {
    is_pending: bool,
    /// `None`: the next one is due, and the answer to a pending one is out of date.
    sent: Option<Timestamp>,
    /// Why the last one failed.
    pub error: Option<String>,
}

impl Poll {
    fn restart(&mut self) {
        (self.sent, self.error) = (None, None);
    }

    /// Counts a request as sent if one is due.
    fn begin(&mut self, now: Timestamp, interval: SignedDuration) -> bool {
        let interval = if self.error.is_some() { SLOW_INTERVAL } else { interval };
        // The clock may be set back.
        let is_due =
            !self.is_pending && self.sent.is_none_or(|sent| now.duration_since(sent).abs() >= interval);
        if is_due {
            (self.is_pending, self.sent) = (true, Some(now));
        }
        is_due
    }

    fn end<T: DeserializeOwned>(&mut self, answer: Result<Value, ClientError>) -> Option<T> {
        self.is_pending = false;
        self.sent?;
        let read =
            |value| serde_json::from_value(value).map_err(|_| Failure::new(ErrorCode::Internal).into());
        let answer = answer.and_then(read).map_err(Problem::from);
        self.error = answer.as_ref().err().map(|problem| match problem {
            _ if problem.is(ErrorCode::NotPermitted) => t!("screen-not-permitted"),
            _ => visible(&problem.message.replace('\n', " ")),
        });
        answer.ok()
    }
}

#[derive(Debug, Clone, Default)]
pub struct ServiceScreen {
    pub name: String,
    /// The view that Esc returns to.
    pub(super) before: Option<View>,
    pub zoom: Zoom,
    /// The node whose log the operator has chosen. Without one, the log follows the service.
    pub node: Option<String>,
    pub log: LogBuffer,
    pub inspected: Inspected,
    /// State, holder and failures: a change of them is inspected at once.
    seen: Option<(ServiceState, Option<String>, u32)>,
    pub logs: Poll,
    pub inspections: Poll,
    /// The first line of the facts on the screen. Only drawing knows their length, and limits it.
    pub facts_scroll: Cell<usize>,
}

impl ServiceScreen {
    pub(super) fn has_tag(tag: u64) -> bool {
        matches!(tag, LOG_TAG | INSPECT_TAG)
    }

    pub(super) fn answered(&mut self, tag: u64, answer: Result<Value, ClientError>) {
        if tag == INSPECT_TAG {
            match self.inspections.end(answer) {
                Some(inspected) => self.inspected = inspected,
                None => self.inspected.containers.clear(),
            }
        } else if let Some(lines) = self.logs.end(answer) {
            self.log.append(lines);
        }
    }

    pub(super) fn next_zoom(&mut self) {
        self.facts_scroll.set(0);
        self.zoom = match self.zoom {
            Zoom::Both => Zoom::Facts,
            Zoom::Facts => Zoom::Log,
            Zoom::Log => Zoom::Both,
        };
    }

    pub(super) fn scroll(&mut self, by: isize, filter: &str) {
        match self.zoom {
            Zoom::Facts => self.facts_scroll.set(self.facts_scroll.get().saturating_add_signed(by)),
            Zoom::Both | Zoom::Log => self.log.scroll(by, filter),
        }
    }
}

impl App {
    /// The service of the screen; `None` if it was removed.
    pub fn shown_service(&self) -> Option<&ServiceStatus> {
        self.feed.status.as_ref()?.services.iter().find(|it| it.name == self.service.name)
    }

    /// Opens the screen of the service that the selection is about.
    pub(super) fn open_service(&mut self, zoom: Zoom) {
        let Some(Item::Service(name)) = self.subject() else { return };
        let ServiceScreen { mut logs, mut inspections, .. } = std::mem::take(&mut self.service);
        logs.restart();
        inspections.restart();
        let before = Some(self.nav.view);
        self.service = ServiceScreen { name, before, zoom, logs, inspections, ..ServiceScreen::default() };
        self.show(View::Service);
        self.nav.list_mut().filter.clear();
        self.poll_service();
    }

    /// Shows the log of each node in turn, then follows the service again. Its holder comes last.
    pub(super) fn next_log_node(&mut self) {
        let holder = self.shown_service().and_then(|it| it.holder.as_ref());
        let mut nodes: Vec<&String> =
            self.feed.status.iter().flat_map(|it| &it.nodes).map(|it| &it.name).collect();
        nodes.sort_by_key(|node| Some(*node) == holder);
        let at = nodes.iter().position(|node| Some(*node) == self.service.node.as_ref());
        self.service.node = nodes.get(at.map_or(0, |at| at + 1)).map(|node| (*node).clone());
        self.service.log = LogBuffer::default();
        self.service.logs.restart();
        self.poll_service();
    }

    /// Why the log is not requested.
    pub fn log_obstacle(&self) -> Option<String> {
        if self.feed.right < Right::Operate {
            return Some(t!("screen-not-permitted"));
        }
        let mut nodes = self.feed.status.iter().flat_map(|status| &status.nodes);
        let node =
            nodes.find(|it| Some(&it.name) == self.service.node.as_ref() && !(it.online && it.daemon))?;
        Some(t!("screen-node-away", node = node.name.as_str()))
    }

    pub(super) fn poll_service(&mut self) {
        if self.nav.view != View::Service || self.feed.cluster().is_none() || self.feed.right < Right::Operate
        {
            return;
        }
        let Some(service) = self.shown_service() else { return };
        let seen = Some((service.state.clone(), service.holder.clone(), service.failures));
        let has_log = self.log_obstacle().is_none();
        let screen = &mut self.service;
        if screen.seen != seen {
            screen.seen = seen;
            screen.inspected.containers.clear();
            screen.inspections.restart();
            screen.logs.error = None;
        }
        if has_log && screen.log.paused_at.is_none() && screen.logs.begin(self.now, LOG_INTERVAL) {
            let (name, node, after) = (screen.name.clone(), screen.node.clone(), screen.log.cursor.clone());
            let params = json!(LogParams { name, node, after, lines: None });
            self.out.push(Effect::Send(Request { tag: LOG_TAG, method: method::SERVICE_LOGS, params }));
        }
        if screen.inspections.begin(self.now, SLOW_INTERVAL) {
            let params = json!(NameParams { name: screen.name.clone() });
            self.out.push(Effect::Send(Request {
                tag: INSPECT_TAG,
                method: method::SERVICE_INSPECT,
                params,
            }));
        }
    }
}
