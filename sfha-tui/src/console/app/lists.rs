//! The rows of each view's list: sorted and filtered.

use sfha_proto::mesh::PeerStatus;
use sfha_proto::status::{CheckError, NodeStatus, ServiceStatus, VipStatus};

use super::{App, Item, View};
use crate::model::groups;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// If there are more of a kind, the overview shows only those with a problem.
const MAX_OVERVIEW_ROWS: usize = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SortBy {
    /// Numbers in names count as numbers.
    Name,
    /// The worst first.
    State,
    /// The node that runs it.
    Node,
    Id,
    /// The node that holds most VIPs first.
    Holds,
    /// The oldest handshake first.
    Handshake,
    /// The highest rate first.
    Received,
    /// The highest rate first.
    Sent,
    /// The slowest first.
    Rtt,
    /// The highest loss first.
    Loss,
}

impl SortBy {
    pub fn label(self) -> String {
        match self {
            Self::Name => t!("sort-name"),
            Self::State => t!("sort-state"),
            Self::Node => t!("sort-node"),
            Self::Id => t!("sort-id"),
            Self::Holds => t!("sort-holds"),
            Self::Handshake => t!("sort-handshake"),
            Self::Received => t!("sort-received"),
            Self::Sent => t!("sort-sent"),
            Self::Rtt => t!("sort-rtt"),
            Self::Loss => t!("sort-loss"),
        }
    }
}

impl View {
    /// The columns that the list can be sorted by. Without any, the view has an order of its own.
    pub fn sorts(self) -> &'static [SortBy] {
        use SortBy::{Handshake, Holds, Id, Loss, Name, Node, Received, Rtt, Sent, State};
        match self {
            Self::Mesh => &[Name, State, Handshake, Received, Sent, Rtt, Loss],
            Self::Resources => &[Name, State, Node],
            Self::Nodes => &[Name, State, Id, Holds],
            Self::Fencing => &[Name, State],
            Self::Overview | Self::Events | Self::Logs | Self::Help | Self::Service => &[],
        }
    }
}

/// A sort key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Number(i64),
    Text(String),
}

/// A row: its item, its section, its sort key, and the text that a search looks at.
struct Entry {
    item: Item,
    section: u8,
    tone: Tone,
    key: Key,
    text: String,
}

impl App {
    /// The items of the list, in the order of the screen.
    pub fn listing(&self, view: View) -> Vec<Item> {
        if view == View::Service {
            return vec![Item::Service(self.service.name.clone())];
        }
        if view == View::Overview && self.shows_incident() {
            return self.troubled();
        }
        let list = self.nav.list(view);
        let sort = view.sorts().get(list.sort).copied().unwrap_or(SortBy::Name);
        let searched = !list.filter.is_empty();
        let mut entries = self.entries(view, sort, searched);
        if view == View::Overview && !searched {
            only_problems(&mut entries);
        }
        if searched {
            let wanted: Vec<String> =
                list.filter.to_lowercase().split_whitespace().map(str::to_owned).collect();
            entries.retain(|entry| {
                let text = entry.text.to_lowercase();
                wanted.iter().all(|word| text.contains(word.as_str()))
            });
        }
        if !view.sorts().is_empty() {
            entries.sort_by(|a, b| {
                let order = a.key.cmp(&b.key);
                let order = if list.reverse { order.reverse() } else { order };
                a.section.cmp(&b.section).then(order).then_with(|| match sort {
                    // The key is the name.
                    SortBy::Name => std::cmp::Ordering::Equal,
                    _ => name(&a.item).cmp(&name(&b.item)),
                })
            });
        }
        entries.into_iter().map(|entry| entry.item).collect()
    }

    /// Whether the nodes view has a list for each site. Any order but that by name makes one list.
    pub fn groups_by_site(&self) -> bool {
        let mut nodes = self.feed.status.iter().flat_map(|status| &status.nodes);
        self.nav.list(View::Nodes).sort == 0 && nodes.any(|node| node.site.is_some())
    }

    /// Number of rows without a filter.
    pub fn total(&self, view: View) -> usize {
        match view {
            View::Events => self.feed.events.all().len(),
            _ => self.entries(view, SortBy::Name, false).len(),
        }
    }

    /// The texts are made only for a search, since this runs for every change of the cluster.
    fn entries(&self, view: View, sort: SortBy, searched: bool) -> Vec<Entry> {
        let mut entries = Vec::new();
        match view {
            View::Overview => {
                self.nodes(0, sort, searched, &mut entries);
                self.resources(sort, searched, &mut entries);
                self.peers(9, sort, searched, &mut entries);
            }
            View::Mesh => self.peers(0, sort, searched, &mut entries),
            View::Resources => {
                self.resources(sort, searched, &mut entries);
                self.constraints(sort, searched, &mut entries);
            }
            View::Nodes if self.groups_by_site() => {
                self.nodes(0, sort, searched, &mut entries);
                let nodes = self.feed.status.as_ref().map_or(&[][..], |status| &status.nodes);
                for (entry, node) in entries.iter_mut().zip(nodes) {
                    let first = nodes.iter().position(|other| other.site == node.site);
                    entry.section = first.and_then(|at| u8::try_from(at).ok()).unwrap_or(u8::MAX);
                }
            }
            View::Nodes | View::Fencing => self.nodes(0, sort, searched, &mut entries),
            View::Events => entries.extend(self.feed.events.shown().map(|event| Entry {
                item: Item::Event(event.id),
                section: 0,
                tone: event.tone,
                key: Key::Number(0),
                text: text(searched, || format!("{} {}", event.topic.label(), event.text)),
            })),
            View::Logs | View::Help | View::Service => {}
        }
        entries
    }

    fn nodes(&self, section: u8, sort: SortBy, searched: bool, into: &mut Vec<Entry>) {
        let Some(status) = &self.feed.status else { return };
        for node in &status.nodes {
            let (tone, state) = words::node(node, status);
            let held = self.feed.held_by(&node.name);
            let key = match sort {
                SortBy::State => worst(tone),
                SortBy::Id => Key::Number(node.id.into()),
                SortBy::Holds => most(held.len() as f64),
                _ => natural(&node.name),
            };
            let NodeStatus { name, address, .. } = node;
            let text = text(searched, || {
                let site = node.site.as_deref().unwrap_or_default();
                format!("{name} {state} {address} {site} {} {}", words::roles(node, status), held.join(" "))
            });
            into.push(Entry { item: Item::Node(name.clone()), section, tone, key, text });
        }
    }

    fn resources(&self, sort: SortBy, searched: bool, into: &mut Vec<Entry>) {
        let Some(status) = &self.feed.status else { return };
        let key = |name: &str, tone, node: Option<&String>| match sort {
            SortBy::State => worst(tone),
            SortBy::Node => natural(node.map_or("\u{10ffff}", String::as_str)),
            _ => natural(name),
        };
        for vip in &status.vips {
            let (tone, state) = words::vip(vip, status);
            let VipStatus { name, address, holder, .. } = vip;
            let text =
                text(searched, || format!("vip {name} {state} {address} {}", words::vip_place(vip, true)));
            let key = key(name, tone, holder.as_ref());
            into.push(Entry { item: Item::Vip(name.clone()), section: 1, tone, key, text });
        }
        for service in &status.services {
            let (tone, state) = words::service(service, status);
            let ServiceStatus { name, holder, .. } = service;
            let text = text(searched, || {
                format!(
                    "service {name} {state} {} {}",
                    words::unit(service),
                    holder.as_deref().unwrap_or_default()
                )
            });
            let key = key(name, tone, holder.as_ref());
            into.push(Entry { item: Item::Service(name.clone()), section: 2, tone, key, text });
        }
        for check in &status.health {
            let (tone, state) = words::check(check, status);
            let error = check.last_error.as_ref().map(CheckError::as_str).unwrap_or_default();
            let text = text(searched, || format!("check {} {state} {} {error}", check.name, check.kind));
            let key = key(&check.name, tone, None);
            into.push(Entry { item: Item::Check(check.name.clone()), section: 3, tone, key, text });
        }
    }

    fn constraints(&self, sort: SortBy, searched: bool, into: &mut Vec<Entry>) {
        let Some(status) = &self.feed.status else { return };
        for (number, groups::Row { name, rule, tone, state }) in groups::rows(status) {
            let key = match sort {
                SortBy::State => worst(tone),
                _ => natural(name),
            };
            let text = text(searched, || format!("{name} {state} {rule}"));
            into.push(Entry { item: Item::Constraint(number), section: 4, tone, key, text });
        }
    }

    fn peers(&self, section: u8, sort: SortBy, searched: bool, into: &mut Vec<Entry>) {
        let Some(mesh) = &self.feed.mesh else { return };
        for peer in &mesh.peers {
            let (tone, state) = words::peer_state(peer);
            let rate = self.feed.rates.current(&peer.name, self.now);
            let key = match sort {
                SortBy::State => worst(tone),
                SortBy::Handshake => {
                    let age = peer.latest_handshake.as_deref();
                    let age = age.and_then(|time| format::seconds_since(time, self.now));
                    most(age.map_or(f64::MAX, |age| age as f64))
                }
                SortBy::Received => most(rate.map_or(-1.0, |rate| rate.rx)),
                SortBy::Sent => most(rate.map_or(-1.0, |rate| rate.tx)),
                SortBy::Rtt => most(peer.rtt_ms.map_or(-1.0, |ms| ms * 1000.0)),
                SortBy::Loss => most(peer.loss.map_or(-1.0, |loss| loss * 1000.0)),
                _ => natural(&peer.name),
            };
            let PeerStatus { name, ip, endpoint, path, .. } = peer;
            let text = text(searched, || {
                format!("{name} {state} {ip} {} {path}", endpoint.as_deref().unwrap_or_default())
            });
            into.push(Entry { item: Item::Peer(name.clone()), section, tone, key, text });
        }
    }
}

fn text(searched: bool, make: impl FnOnce() -> String) -> String {
    if searched { make() } else { String::new() }
}

/// If there are many of a kind, keeps only those with a problem. Nodes are always kept.
fn only_problems(entries: &mut Vec<Entry>) {
    for section in 1..=9 {
        if entries.iter().filter(|entry| entry.section == section).count() > MAX_OVERVIEW_ROWS {
            entries.retain(|entry| entry.section != section || matches!(entry.tone, Tone::Warn | Tone::Bad));
        }
    }
}

/// Sorts node2 before node10.
fn natural(name: &str) -> Key {
    let mut text = String::new();
    let mut digits = String::new();
    for c in name.chars().chain(std::iter::once('\0')) {
        if c.is_ascii_digit() {
            digits.push(c);
            continue;
        }
        if !digits.is_empty() {
            text.push_str(&format!("{digits:0>12}"));
            digits.clear();
        }
        text.extend(c.to_lowercase());
    }
    Key::Text(text)
}

fn worst(tone: Tone) -> Key {
    Key::Number(-(tone as i64))
}

fn most(value: f64) -> Key {
    Key::Number(-(value as i64))
}

fn name(item: &Item) -> Key {
    match item {
        Item::Node(name) | Item::Vip(name) | Item::Service(name) | Item::Check(name) | Item::Peer(name) => {
            natural(name)
        }
        Item::Event(number) => Key::Number(i64::try_from(*number).unwrap_or(i64::MAX)),
        Item::Constraint(number) => Key::Number(i64::try_from(*number).unwrap_or(i64::MAX)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_in_names_are_numbers() {
        let mut names = ["node10", "node2", "Node1", "db", "node2b"];
        names.sort_by_key(|name| natural(name));
        assert_eq!(names, ["db", "Node1", "node2", "node2b", "node10"]);
    }
}
