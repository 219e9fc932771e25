//! The incidents of the last days, and the targets that lack their messages. Two books can be merged in any order.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sfha_proto::alert::{Occasion, Trouble};
use sfha_proto::status::CheckError;

/// A message is retried for this long, in seconds.
const DAY: i64 = 86_400;

/// An incident stays after its end, so that a node that returns does not end it again.
const MAX_ENDED: usize = 100;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Book {
    /// By an id that begins with their time.
    pub incidents: BTreeMap<String, Incident>,
    /// By target: how often the outcome of its attempts has changed, and the last error.
    outcomes: BTreeMap<String, (u64, Option<CheckError>)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    /// A Unix time.
    pub began: i64,
    pub troubles: BTreeSet<Trouble>,
    /// Those that are not over.
    pub open: BTreeSet<Trouble>,
    pub messages: BTreeMap<Occasion, Message>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The node that has written it, and the Unix time at which it did.
    pub node: String,
    pub written: i64,
    pub title: String,
    pub text: String,
    /// The targets that have yet to get it.
    pub pending: BTreeSet<String>,
}

/// A message for one target.
#[derive(Debug, Clone)]
pub struct Waiting {
    pub id: String,
    pub occasion: Occasion,
    pub troubles: BTreeSet<Trouble>,
    pub message: Message,
}

impl Incident {
    /// Whether the end of these troubles calls for a message. A failed drill has no end.
    #[must_use]
    pub fn ends_with(&self, over: &BTreeSet<Trouble>) -> bool {
        let lasts = |it: &Trouble| !matches!(it, Trouble::Drill(_));
        over.iter().any(lasts) && !self.open.difference(over).any(lasts)
    }
}

impl Book {
    pub fn open_troubles(&self) -> impl Iterator<Item = &Trouble> {
        self.incidents.values().flat_map(|it| &it.open)
    }

    /// The number of incidents with that trouble in the day before this one.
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
                own.messages
                    .entry(occasion)
                    .and_modify(|it| it.pending = &it.pending & &theirs.pending)
                    .or_insert(theirs);
            }
        }
        for (target, theirs) in other.outcomes {
            let own = self.outcomes.entry(target).or_default();
            if (theirs.0, theirs.1.is_none()) > (own.0, own.1.is_none()) {
                *own = theirs;
            }
        }
    }

    /// Forgets removed targets, the texts that all targets have, and the oldest incidents.
    pub fn tidy(&mut self, is_target: impl Fn(&String) -> bool) {
        self.outcomes.retain(|name, _| is_target(name));
        for message in self.incidents.values_mut().flat_map(|it| it.messages.values_mut()) {
            message.pending.retain(&is_target);
            if message.pending.is_empty() {
                message.text.clear();
            }
        }
        let ended = self.incidents.iter().rev().filter(|(_, it)| it.open.is_empty());
        for id in Vec::from_iter(ended.skip(MAX_ENDED).map(|(id, _)| id.clone())) {
            self.incidents.remove(&id);
        }
    }

    /// Oldest first. The age of a message is not stored, so that one node with a wrong clock cannot drop it for all.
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

    /// A node that was cut off has nothing to add once it learns that the others have reported its loss.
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

    pub fn delivered(&mut self, target: &str, sent: &Waiting) {
        if let Some(message) =
            self.incidents.get_mut(&sent.id).and_then(|it| it.messages.get_mut(&sent.occasion))
        {
            message.pending.remove(target);
        }
    }

    /// Of the last attempt by any node.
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
