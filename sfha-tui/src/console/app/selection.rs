//! What a key acts on: the selected row, or the node or resource that the row is about.

use sfha_proto::findings::Subject;

use super::{App, Item, Topic, View};
use crate::model::concerns;
use crate::text::words;

impl App {
    /// The node, peer, VIP or service that the selected row stands for.
    pub(super) fn subject(&self) -> Option<Item> {
        let status = self.feed.status.as_ref()?;
        let resource = |name: &str| {
            let vip = status.vips.iter().any(|vip| vip.name == name).then(|| Item::Vip(name.to_owned()));
            vip.or_else(|| {
                status.services.iter().any(|it| it.name == name).then(|| Item::Service(name.to_owned()))
            })
        };
        let node =
            |name: &str| status.nodes.iter().any(|it| it.name == name).then(|| Item::Node(name.to_owned()));
        let checked = |name: &str| {
            let check = status.health.iter().find(|check| check.name == name)?;
            resource(check.service.as_ref().or(check.vip.as_ref())?)
        };
        match self.nav.selected()? {
            Item::Peer(name) => node(name).or_else(|| Some(Item::Peer(name.clone()))),
            Item::Check(name) => checked(name),
            Item::Constraint(number) => resource(words::constraint(status.constraints.get(*number)?)?.0),
            Item::Event(id) => self.feed.events.get(*id).and_then(|event| match event.topic {
                Topic::Vip | Topic::Service => resource(&event.subject),
                Topic::Check => checked(&event.subject),
                Topic::Cluster | Topic::Node | Topic::Mesh | Topic::Fencing => node(&event.subject),
            }),
            item @ (Item::Node(_) | Item::Vip(_) | Item::Service(_)) => Some(item.clone()),
        }
    }

    /// The node of a subject: itself, or the one that runs it.
    pub(super) fn node_of(&self, subject: &Item) -> Option<String> {
        let status = self.feed.status.as_ref()?;
        match subject {
            Item::Vip(name) => status.vips.iter().find(|vip| vip.name == *name)?.holder.clone(),
            Item::Service(name) => status.services.iter().find(|it| it.name == *name)?.holder.clone(),
            other => other.node().map(str::to_owned),
        }
    }

    /// Selects the subject of an alert in its view.
    pub(super) fn select_concern(&mut self, line: usize) {
        let concerns = self.feed.status.as_ref().map(concerns::concerns_and_risks).unwrap_or_default();
        let subject = concerns.into_iter().nth(line).map(|concern| concern.subject);
        let view = match subject {
            None => self.nav.view,
            Some(Subject::Cluster | Subject::Node(_) | Subject::Container(_)) => View::Nodes,
            Some(Subject::Mesh) => View::Mesh,
            Some(Subject::Fencing) => View::Fencing,
            Some(Subject::Vip(_) | Subject::Service(_) | Subject::Check(_)) => View::Resources,
        };
        let item = subject.and_then(Item::of);
        self.show(view);
        if item.is_some() {
            let list = self.nav.list_mut();
            list.filter.clear();
            list.selected = item;
        }
    }

    /// A search hides the other rows, so the next match is the next row.
    pub(super) fn next_match(&mut self, by: i32) {
        let items = self.listing(self.nav.view);
        let at =
            items.iter().position(|item| Some(item) == self.nav.selected()).unwrap_or(items.len().max(1) - 1);
        let next = if by < 0 { at + items.len().max(1) - 1 } else { at + 1 };
        self.nav.list_mut().selected = items.get(next % items.len().max(1)).cloned();
    }
}
