//! Changes single entries in the text of a file and keeps all other lines.
//!
//! A new entry follows the last one of its list, with the same indentation. Removing an entry removes only its own
//! lines: a comment above it stays. Changing an entry replaces only the lines of the changed keys. If the layout does
//! not permit that (a list in brackets, a key on the same line as the dash), the whole entry is replaced, and if that
//! fails, the whole list. The result is parsed again, and returned only if it has the intended content.

use std::ops::Range;

use crate::reader::Reader;
use crate::render::{self, Field, Written};
use crate::schema;
use crate::shared::{Change, Entry, Key, Shared};
use crate::text::BOM;
use crate::yaml::{self, Node, Value};

mod batch;

/// The text cannot be edited to have the intended content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stuck;

/// Applies changes to a text.
///
/// # Errors
/// [`Stuck`]: the text is invalid or has an unsupported layout.
pub fn edit(text: &str, changes: &[Change]) -> Result<String, Stuck> {
    let (mark, rest) = text.split_at(text.len() - text.trim_start_matches(BOM).len());
    let mut text = rest.to_owned();
    for mut changes in changes.chunk_by(|a, b| list_of(&a.key) == list_of(&b.key)) {
        while let [first, others @ ..] = changes {
            let document = Document::read(&text).ok_or(Stuck)?;
            if !others.is_empty()
                && let Some(edited) = document.with_all(changes)
            {
                text = edited;
                break;
            }
            text = document.with(first).ok_or(Stuck)?;
            changes = others;
        }
    }
    Ok(format!("{mark}{text}"))
}

/// The name of an entry that is a whole section.
pub(crate) fn section_of(key: &Key) -> Option<&'static str> {
    match key {
        Key::Stonith => Some("stonith"),
        Key::Providers => Some("providers"),
        Key::Alerts => Some("alerts"),
        _ => None,
    }
}

/// A valid text with its content.
struct Document<'t> {
    text: &'t str,
    root: Node,
    shared: Shared,
    newline: &'static str,
}

/// Stands for a key with its default value.
const DEFAULT: Written = Written::Map(Vec::new());

/// A byte range and its replacement.
type Splice = (Range<usize>, String);

impl<'t> Document<'t> {
    /// `None` if the text is invalid or has invalid keys or values. Consistency between entries is not checked.
    fn read(text: &'t str) -> Option<Self> {
        let mut reader = Reader::new(text);
        let root = yaml::parse(text, &mut reader.findings)?;
        let shared = schema::read(&root, &mut reader).shared;
        let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
        (!reader.findings.has_errors()).then_some(Self { text, root, shared, newline })
    }

    /// The text after one change.
    fn with(&self, change: &Change) -> Option<String> {
        let mut wanted = self.shared.clone();
        wanted.apply(change);
        if wanted == self.shared {
            return Some(self.text.to_owned());
        }
        let attempts = [Document::by_key, Document::by_entry, Document::by_list];
        attempts.iter().find_map(|attempt| {
            let edited = attempt(self, change, &wanted)?;
            (Document::read(&edited)?.shared == wanted).then_some(edited)
        })
    }

    /// Adds or removes the entry, or replaces its changed keys.
    fn by_key(&self, change: &Change, _: &Shared) -> Option<String> {
        let Some(list) = list_of(&change.key) else {
            return match change.key {
                Key::Stonith | Key::Providers | Key::Alerts => self.section(change),
                Key::Qdevice => self.qdevice(change),
                _ => self.failback(change),
            };
        };
        match (&change.to, self.item(list, &change.key)) {
            (None, Some(item)) => Some(self.splice(vec![(self.item_lines(item)?, String::new())])),
            (Some(entry), None) => self.append(list, &change.key, entry),
            (Some(entry), Some(item)) => self.differing(&change.key, item, entry),
            (None, None) => None,
        }
    }

    /// Replaces the whole entry.
    fn by_entry(&self, change: &Change, _: &Shared) -> Option<String> {
        if let (Some(name), Some(entry)) = (section_of(&change.key), &change.to) {
            let (key, value) = self.root.get(name)?;
            let section = (name, Written::Map(fields(&change.key, entry)));
            return Some(
                self.splice(vec![(self.pair_lines(key, value)?, self.join(&render::lines(&[section], 0)))]),
            );
        }
        let item = self.item(list_of(&change.key)?, &change.key)?;
        let lines = self.item_lines(item)?;
        let dash = self.text[lines.start..].find('-')?;
        let new = self.join(&render::item(&fields(&change.key, change.to.as_ref()?), dash));
        Some(self.splice(vec![(lines, new)]))
    }

    /// Replaces the whole list.
    fn by_list(&self, change: &Change, wanted: &Shared) -> Option<String> {
        let list = list_of(&change.key)?;
        let entries = wanted.entries();
        let mut lines = Vec::new();
        for (key, entry) in entries.iter().filter(|(key, _)| list_of(key) == Some(list)) {
            lines.extend(render::item(&fields(key, entry), 2));
        }
        let (key, value) = self.root.get(list)?;
        let end = self.last_line_end(value).max(self.line_end(key.end));
        let new = format!("{}:{}{}", list, self.newline, self.join(&lines));
        Some(self.splice(vec![(self.line_start(key.at.offset)..end, new)]))
    }

    fn failback(&self, change: &Change) -> Option<String> {
        let failback = !matches!(change.to, Some(Entry::Failback(false)));
        let (_, cluster) = self.root.get("cluster")?;
        if let Some((_, value)) = cluster.get("failback").filter(|(_, value)| value.end > 0) {
            return Some(self.splice(vec![(value.range(), failback.to_string())]));
        }
        let Value::Map(pairs) = &cluster.value else { return None };
        let indentation = pairs.first()?.0.at.column - 1;
        let end = self.last_line_end(cluster);
        let line = format!("{}failback: {failback}", " ".repeat(indentation));
        Some(self.splice(vec![self.insert(end, &[line])]))
    }

    /// Adds or removes the section, or replaces its changed keys at any depth.
    fn section(&self, change: &Change) -> Option<String> {
        let name = section_of(&change.key)?;
        let section = self.root.get(name);
        let Some(entry) = &change.to else {
            let (key, value) = section?;
            return Some(self.splice(vec![(self.pair_lines(key, value)?, String::new())]));
        };
        let new = Written::Map(fields(&change.key, entry));
        let Some((key, value)) = section else {
            let head = [String::new()].into_iter();
            let lines: Vec<String> = head.chain(render::pair(name, &new, 0)).collect();
            return Some(self.splice(vec![self.insert(self.text.len(), &lines)]));
        };
        let old = match change.key {
            Key::Providers => Entry::Providers(self.shared.providers.clone()),
            Key::Alerts => Entry::Alerts(self.shared.alerts.clone()),
            _ => Entry::Stonith(Box::new(self.shared.stonith.clone())),
        };
        let old = Written::Map(fields(&change.key, &old));
        let mut splices = Vec::new();
        self.nested(key, value, &old, &new, &mut splices)?;
        Some(self.splice(splices))
    }

    /// Turns `old` into `new`: key by key if both are written as blocks, otherwise as a whole. Keys that only repeat
    /// a default, or have an equivalent value, stay unchanged.
    fn nested(
        &self,
        key: &Node,
        value: &Node,
        old: &Written,
        new: &Written,
        splices: &mut Vec<Splice>,
    ) -> Option<()> {
        let indentation = key.at.column - 1;
        let block = match &value.value {
            Value::Map(pairs) if !self.text[value.at.offset..].starts_with('{') => pairs.first(),
            _ => None,
        };
        let (Some((first, _)), Some(old), Some(inner)) = (block, old.inner(), new.inner()) else {
            let name = key.text()?;
            match render::inline(new) {
                Some(text) if value.end > 0 && self.is_in_one_line(value) => {
                    splices.push((value.range(), text));
                }
                _ => {
                    let lines = self.join(&render::pair(name, new, indentation));
                    splices.push((self.pair_lines(key, value)?, lines));
                }
            }
            return Some(());
        };
        let indentation = first.at.column - 1;
        for (name, written) in &inner {
            let was = old.iter().find(|(other, _)| other == name).map(|(_, was)| *was);
            if was == Some(*written) {
                continue;
            }
            match (find(value, name), was) {
                (Some((key, value)), was) => {
                    self.nested(key, value, was.unwrap_or(&DEFAULT), written, splices)?;
                }
                (None, _) => {
                    let lines = render::pair(name, written, indentation);
                    splices.push(self.insert(self.last_line_end(value), &lines));
                }
            }
        }
        for (name, _) in &old {
            if inner.iter().all(|(other, _)| other != name)
                && let Some((key, value)) = find(value, name)
            {
                splices.push((self.pair_lines(key, value)?, String::new()));
            }
        }
        Some(())
    }

    /// `qdevice` is the only key of `corosync:`, so the section is added and removed with it.
    fn qdevice(&self, change: &Change) -> Option<String> {
        let lines = change.to.as_ref().map(|entry| {
            let device = Written::Map(fields(&change.key, entry));
            render::lines(&[("corosync", Written::Map(vec![("qdevice", device)]))], 0)
        });
        let splice = match (self.root.get("corosync"), lines) {
            (Some((key, value)), lines) => {
                (self.pair_lines(key, value)?, self.join(&lines.unwrap_or_default()))
            }
            (None, Some(lines)) => self.insert(self.text.len(), &[vec![String::new()], lines].concat()),
            (None, None) => return None,
        };
        Some(self.splice(vec![splice]))
    }

    fn items(&self, list: &str) -> &[Node] {
        match self.root.get(list) {
            Some((_, Node { value: Value::List(items), .. })) => items,
            _ => &[],
        }
    }

    fn item(&self, list: &str, key: &Key) -> Option<&Node> {
        let says = |item: &&Node, name: &str, text: &str| {
            item.get(name).and_then(|(_, value)| value.text()) == Some(text)
        };
        let lists = |item: &&Node, name: &str, texts: &[String]| match item.get(name) {
            Some((_, Node { value: Value::List(items), .. })) => {
                items.iter().map(Node::text).eq(texts.iter().map(|text| Some(text.as_str())))
            }
            _ => false,
        };
        self.items(list).iter().find(|item| match key {
            Key::Vip(name) | Key::Service(name) | Key::Check(name) => says(item, "name", name),
            Key::Constraint(_) => fields_of(key).iter().all(|(name, written)| match written {
                Written::Text(text) => says(item, name, text),
                Written::Texts(texts) => lists(item, name, texts),
                Written::Bare(word) => says(item, name, word),
                Written::List(_) | Written::Map(_) | Written::Named(_) => false,
            }),
            Key::Failback | Key::Stonith | Key::Providers | Key::Alerts | Key::Qdevice => false,
        })
    }

    /// The lines of an item, from its dash on; `None` for lists in brackets.
    fn item_lines(&self, item: &Node) -> Option<Range<usize>> {
        let mut start = self.line_start(item.at.offset);
        let mut before = self.text[start..item.at.offset].trim();
        // The dash may be alone on a line above.
        while before.is_empty() {
            let above = self.line_start(start.checked_sub(1)?);
            before = self.text[above..start].trim();
            if before.starts_with('#') {
                before = "";
            }
            start = above;
        }
        (before == "-").then(|| start..self.last_line_end(item))
    }

    fn append(&self, list: &str, key: &Key, entry: &Entry) -> Option<String> {
        let fields = fields(key, entry);
        if let Some(last) = self.items(list).last() {
            let lines = self.item_lines(last)?;
            let dash = self.text[lines.start..].find('-')?;
            let new = render::item(&fields, dash);
            return Some(self.splice(vec![self.insert(lines.end, &new)]));
        }
        let new = render::item(&fields, 2);
        match self.root.get(list) {
            None => {
                let blank = String::new();
                let head = [blank, format!("{list}:")];
                let lines: Vec<String> = head.into_iter().chain(new).collect();
                Some(self.splice(vec![self.insert(self.text.len(), &lines)]))
            }
            Some((name, value)) => {
                let mut splices = Vec::new();
                if value.end > value.at.offset {
                    // `[]`, `~` or `null`: remove it with the space before it.
                    let from = name.end + self.text[name.end..].find(':')? + 1;
                    splices.push((from..value.end, String::new()));
                }
                splices.push(self.insert(self.line_end(name.end.max(value.end)), &new));
                Some(self.splice(splices))
            }
        }
    }

    /// Replaces the changed keys of an item.
    fn differing(&self, key: &Key, item: &Node, entry: &Entry) -> Option<String> {
        let Value::Map(pairs) = &item.value else { return None };
        let indentation = pairs.first()?.0.at.column - 1;
        let old = fields_like(item, key, self.shared.entries().get(key)?);
        let new = fields_like(item, key, entry);
        let end = self.item_lines(item)?.end;
        let (mut splices, mut added) = (Vec::new(), Vec::new());
        for (name, written) in &new {
            let was = old.iter().find(|(other, _)| other == name).map(|(_, was)| was);
            if was == Some(written) {
                continue;
            }
            if let Some(((at, value), was)) = item.get(name).zip(was)
                && has_usual_keys(value, was, written)
            {
                self.nested(at, value, was, written, &mut splices)?;
                continue;
            }
            let lines = render::lines(&[(name, written.clone())], indentation);
            match (find(item, name), render::inline(written)) {
                (Some((_, value)), Some(text)) if value.end > 0 && self.is_in_one_line(value) => {
                    splices.push((value.range(), text));
                }
                (Some((at, value)), _) => {
                    splices.push((self.pair_lines(at, value)?, self.join(&lines)));
                }
                (None, _) => added.push(self.insert(end, &lines)),
            }
        }
        // After the new keys of a block that ends the item.
        splices.append(&mut added);
        for (name, _) in &old {
            if new.iter().all(|(other, _)| other != name)
                && let Some((at, value)) = find(item, name)
            {
                splices.push((self.pair_lines(at, value)?, String::new()));
            }
        }
        Some(self.splice(splices))
    }

    fn is_in_one_line(&self, value: &Node) -> bool {
        !self.text[value.range()].contains(['\n', '\r'])
    }

    /// The lines of a key and its value; `None` if something else precedes the key on its line.
    fn pair_lines(&self, key: &Node, value: &Node) -> Option<Range<usize>> {
        let start = self.line_start(key.at.offset);
        let alone = self.text[start..key.at.offset].trim().is_empty();
        alone.then(|| start..self.last_line_end(value).max(self.line_end(key.end)))
    }

    /// End of the node's last line, including its newline.
    fn last_line_end(&self, node: &Node) -> usize {
        let end = self.last_byte(node);
        // A block scalar includes its last newline.
        let end = self.text[..end].trim_end().len();
        self.line_end(end)
    }

    fn last_byte(&self, node: &Node) -> usize {
        let flow = node.end > node.at.offset && self.text[node.at.offset..].starts_with(['[', '{']);
        let inner = match &node.value {
            Value::Map(pairs) => {
                pairs.last().map(|(key, value)| self.last_byte(key).max(self.last_byte(value)))
            }
            Value::List(items) => items.last().map(|item| self.last_byte(item)),
            Value::Scalar { .. } | Value::Refused => None,
        };
        inner.filter(|_| !flow).unwrap_or(node.end)
    }

    fn line_start(&self, offset: usize) -> usize {
        self.text[..offset].rfind('\n').map_or(0, |end| end + 1)
    }

    fn line_end(&self, offset: usize) -> usize {
        self.text[offset..].find('\n').map_or(self.text.len(), |end| offset + end + 1)
    }

    /// Inserts lines at the start of a line, or after a text without a final newline.
    fn insert(&self, at: usize, lines: &[String]) -> Splice {
        let open = at > 0 && !self.text[..at].ends_with('\n');
        let lines = self.join(lines);
        (at..at, if open { format!("{}{lines}", self.newline) } else { lines })
    }

    fn join(&self, lines: &[String]) -> String {
        lines.iter().map(|line| format!("{line}{}", self.newline)).collect()
    }

    fn splice(&self, mut splices: Vec<Splice>) -> String {
        // The sort is stable: insertions at the same position keep their order.
        splices.sort_by_key(|(range, _)| range.start);
        let mut out = String::new();
        let mut done = 0;
        for (range, new) in splices {
            out.push_str(self.text.get(done..range.start).unwrap_or_default());
            out.push_str(&new);
            done = done.max(range.end);
        }
        out.push_str(&self.text[done..]);
        out
    }
}

pub(crate) fn list_of(key: &Key) -> Option<&'static str> {
    match key {
        Key::Failback | Key::Stonith | Key::Providers | Key::Alerts | Key::Qdevice => None,
        Key::Vip(_) => Some("vips"),
        Key::Service(_) => Some("services"),
        Key::Check(_) => Some("health_checks"),
        Key::Constraint(_) => Some("constraints"),
    }
}

pub(crate) fn fields(key: &Key, entry: &Entry) -> Vec<Field> {
    let name = match key {
        Key::Vip(name) | Key::Service(name) | Key::Check(name) => name,
        Key::Constraint(_) | Key::Failback | Key::Stonith | Key::Providers | Key::Alerts | Key::Qdevice => "",
    };
    schema::fields(name, entry)
}

/// With the prefix length of a VIP in `ip` if the item has it there, so that `ip` and `cidr` never disagree.
fn fields_like(item: &Node, key: &Key, entry: &Entry) -> Vec<Field> {
    let mut fields = fields(key, entry);
    schema::spellings::adapt(&mut fields, item, entry);
    let has_prefix = item.get("ip").and_then(|(_, ip)| ip.text()).is_some_and(|ip| ip.contains('/'));
    if has_prefix && let Entry::Vip(vip, _) = entry {
        fields.retain(|(name, _)| *name != "ip" && (*name != "cidr" || item.get("cidr").is_some()));
        fields.push(("ip", Written::Text(vip.address.to_string())));
    }
    fields
}

/// A key, also by its name for milliseconds, which takes any duration.
fn find<'n>(map: &'n Node, name: &str) -> Option<(&'n Node, &'n Node)> {
    map.get(name).or_else(|| map.get(&format!("{name}_ms")))
}

/// Whether a block has each key that changes under the name that sfha writes.
fn has_usual_keys(block: &Node, old: &Written, new: &Written) -> bool {
    let Some((old, new)) = old.inner().zip(new.inner()) else { return false };
    old.iter().all(|pair| new.contains(pair) || find(block, pair.0).is_some())
}

fn fields_of(key: &Key) -> Vec<Field> {
    match key {
        Key::Constraint(constraint) => fields(key, &Entry::Constraint(constraint.clone())),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests;
