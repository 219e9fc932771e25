//! The incidents of the last days, and which targets still lack their messages. Books can be merged in any order.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sfha_proto::alert::{Occasion, Trouble};
use sfha_proto::status::{CheckError, ClusterStatus};

use super::attempts::{Attempts, Progress};
use super::outage::{self, Comeback};

/// A message is retried for this long, in seconds.
const DAY: i64 = 86_400;

/// How many ended incidents the book keeps, so that a node that returns does not end them again.
const MAX_ENDED: usize = 100;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Book {
    /// The incidents by id. An id begins with the time of the first message, so the oldest incident comes first.
    pub incidents: BTreeMap<String, Incident>,
    /// For each target: how often the outcome of sending to it has changed, and the error of the last attempt.
    outcomes: BTreeMap<String, (u64, Option<CheckError>)>,
    /// The last return of each node after a boot.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    comebacks: BTreeMap<String, Comeback>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    /// When the incident began, as a Unix time.
    pub began: i64,
    pub troubles: BTreeSet<Trouble>,
    /// The troubles that are not over yet.
    pub open: BTreeSet<Trouble>,
    pub messages: BTreeMap<Occasion, Message>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The node that wrote the message. `written` is the Unix time at which it did so.
    pub node: String,
    pub written: i64,
    pub title: String,
    pub text: String,
    /// The targets that have not received the message yet.
    pub pending: BTreeSet<String>,
    /// For each of these targets, once a node has tried it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attempts: BTreeMap<String, Attempts>,
}

/// A message that has yet to be sent to one target.
#[derive(Debug, Clone)]
pub struct Waiting {
    pub id: String,
    pub occasion: Occasion,
    pub troubles: BTreeSet<Trouble>,
    pub message: Message,
}

impl Waiting {
    /// Whether both are the same message, whatever has happened to it in between.
    #[must_use]
    pub fn is(&self, other: &Self) -> bool {
        (&self.id, self.occasion) == (&other.id, other.occasion)
    }
}

impl Message {
    fn merge(&mut self, other: &Self) {
        self.pending = &self.pending & &other.pending;
        for (target, theirs) in &other.attempts {
            self.attempts.entry(target.clone()).or_default().merge(theirs);
        }
    }
}

impl Incident {
    /// Whether the incident calls for a closing message once the troubles in `over` have ended. A failed drill does not
    /// count here, because it has no end to report.
    #[must_use]
    pub fn ends_with(&self, over: &BTreeSet<Trouble>) -> bool {
        let lasts = |it: &Trouble| !matches!(it, Trouble::Drill(_));
        over.iter().any(lasts) && !self.open.difference(over).any(lasts)
    }
}

/// All nodes give an outage the same id, so that it stays one incident.
fn outage_id(began: i64) -> String {
    format!("{began}-outage")
}

impl Book {
    pub fn open_troubles(&self) -> impl Iterator<Item = &Trouble> {
        self.incidents.values().flat_map(|it| &it.open)
    }

    /// The number of incidents with `trouble` that began in the 24 hours before `incident`.
    pub(super) fn repeats(&self, incident: &Incident, trouble: &Trouble) -> u32 {
        let earlier =
            self.incidents.values().filter(|it| (incident.began - DAY..incident.began).contains(&it.began));
        earlier.filter(|it| it.troubles.contains(trouble)).count() as u32
    }

    pub fn begin(&mut self, troubles: BTreeSet<Trouble>, began: i64, message: Message) {
        let id = format!("{}-{}", message.written, message.node);
        self.incidents.insert(
            id,
            Incident {
                began,
                open: troubles.clone(),
                troubles,
                messages: [(Occasion::Begin, message)].into(),
            },
        );
    }

    pub fn note_comeback(&mut self, node: String, comeback: Comeback) {
        self.comebacks.entry(node).and_modify(|it| *it = comeback.max(*it)).or_insert(comeback);
    }

    /// Returns when the whole cluster went down before this `status`, unless a node has already written that incident.
    #[must_use]
    pub fn untold_outage(&self, status: &ClusterStatus) -> Option<i64> {
        outage::began(status, &self.comebacks)
            .filter(|began| !self.incidents.contains_key(&outage_id(*began)))
    }

    /// Adds an outage of the whole cluster. It is a loss of quorum that is already over, and so only has its last message.
    pub fn add_outage(&mut self, began: i64, message: Message) {
        let (troubles, messages) = ([Trouble::Quorum].into(), [(Occasion::End, message)].into());
        self.incidents.entry(outage_id(began)).or_insert(Incident {
            began,
            troubles,
            open: BTreeSet::new(),
            messages,
        });
    }

    pub fn clear(&mut self, id: &str, over: &BTreeSet<Trouble>, end: Option<Message>) {
        let Some(incident) = self.incidents.get_mut(id) else { return };
        incident.open = &incident.open - over;
        if let Some(message) = end {
            incident.messages.entry(Occasion::End).or_insert(message);
        }
    }

    pub fn merge(&mut self, other: Self) {
        for (id, theirs) in other.incidents {
            let own = self.incidents.entry(id).or_insert_with(|| theirs.clone());
            own.open = &own.open & &theirs.open;
            for (occasion, theirs) in theirs.messages {
                own.messages.entry(occasion).and_modify(|it| it.merge(&theirs)).or_insert(theirs);
            }
        }
        for (node, comeback) in other.comebacks {
            self.note_comeback(node, comeback);
        }
        for (target, theirs) in other.outcomes {
            let own = self.outcomes.entry(target).or_default();
            if (theirs.0, theirs.1.is_none()) > (own.0, own.1.is_none()) {
                *own = theirs;
            }
        }
    }

    /// Forgets removed targets, the texts of messages that all targets have received, and the oldest ended incidents.
    pub fn tidy(&mut self, is_target: impl Fn(&String) -> bool) {
        self.outcomes.retain(|name, _| is_target(name));
        for message in self.incidents.values_mut().flat_map(|it| it.messages.values_mut()) {
            message.pending.retain(&is_target);
            message.attempts.retain(|target, _| message.pending.contains(target));
            if message.pending.is_empty() {
                message.text.clear();
            }
        }
        let ended = self.incidents.iter().rev().filter(|(_, it)| it.open.is_empty());
        for id in Vec::from_iter(ended.skip(MAX_ENDED).map(|(id, _)| id.clone())) {
            self.incidents.remove(&id);
        }
    }

    /// The messages that `target` still lacks, oldest first. Expired messages are skipped here but stay in the book, so
    /// that one node with a wrong clock cannot drop them for all nodes.
    #[must_use]
    pub fn waiting(&self, target: &str, now: i64) -> Vec<Waiting> {
        let mut all = Vec::new();
        for (id, incident) in self.incidents.iter().filter(|(_, it)| !self.is_told_by_others(it, target)) {
            let messages = incident
                .messages
                .iter()
                .filter(|(_, it)| it.pending.contains(target) && now - it.written < DAY);
            all.extend(messages.map(|(occasion, it)| Waiting {
                id: id.clone(),
                occasion: *occasion,
                troubles: incident.troubles.clone(),
                message: it.clone(),
            }));
        }
        all
    }

    /// The waiting messages that are to be sent now. One that the target has left unanswered pauses, and delays no other.
    #[must_use]
    pub fn due(&self, target: &str, now: i64) -> Vec<Waiting> {
        let mut all = self.waiting(target, now);
        all.retain(|it| it.message.attempts.get(target).is_none_or(|it| it.is_due(now)));
        all
    }

    /// Whether the incident is only a node's own loss of quorum, and the other nodes have reported the loss of that
    /// node. The node that was cut off then has nothing to add.
    fn is_told_by_others(&self, incident: &Incident, target: &str) -> bool {
        let Some(begin) = incident.messages.get(&Occasion::Begin) else { return false };
        let reports_it = |other: &Incident| {
            other.troubles.contains(&Trouble::Node(begin.node.clone()))
                && other.began <= begin.written
                && other.messages.get(&Occasion::End).is_none_or(|end| end.written >= begin.written)
        };
        incident.troubles.iter().eq([&Trouble::Quorum])
            && begin.pending.contains(target)
            && self.incidents.values().any(reports_it)
    }

    /// Records what has become of an attempt of `node`.
    pub fn note(&mut self, target: &str, sent: &Waiting, node: &str, progress: Progress) {
        if let Some(message) =
            self.incidents.get_mut(&sent.id).and_then(|it| it.messages.get_mut(&sent.occasion))
        {
            message.attempts.entry(target.to_owned()).or_default().note(node, progress);
        }
    }

    /// After the end of an incident, its beginning is not repeated: it would read as a new incident.
    pub fn delivered(&mut self, target: &str, sent: &Waiting) {
        for (occasion, message) in
            self.incidents.get_mut(&sent.id).into_iter().flat_map(|it| &mut it.messages)
        {
            let is_overtaken = *occasion < sent.occasion
                && message.attempts.get(target).is_some_and(Attempts::may_have_arrived);
            if *occasion == sent.occasion || is_overtaken {
                message.pending.remove(target);
            }
        }
    }

    /// The error of the last attempt by any node to send to `target`.
    #[must_use]
    pub fn error(&self, target: &str) -> Option<&CheckError> {
        self.outcomes.get(target)?.1.as_ref()
    }

    pub fn set_error(&mut self, target: &str, error: Option<CheckError>) {
        let last = self.outcomes.entry(target.to_owned()).or_default();
        if last.1 != error {
            *last = (last.0 + 1, error);
        }
    }
}
