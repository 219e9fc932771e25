//! Parses YAML into a tree with the positions of all nodes.
//!
//! Supports what a configuration needs: a single document of maps, lists and scalars. Anchors, aliases and tags are
//! refused, so that a small file cannot expand to a large tree.

use std::ops::Range;

use saphyr_parser::{Event, Marker, Parser, ScalarStyle};
use serde_json::json;
use sfha_proto::config::{FindingCode, Severity};

use crate::findings::Findings;
use crate::stray;

/// Maximum size of a file, in bytes: enough for the maximum number of all entries, with comments.
pub const MAX_TEXT: usize = 1024 * 1024;

/// Maximum nesting depth; the schema has five levels.
const MAX_DEPTH: usize = 16;

/// A position in the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    /// In bytes, from 0.
    pub offset: usize,
    /// From 1.
    pub line: usize,
    /// In characters, from 1.
    pub column: usize,
}

impl Mark {
    pub const START: Self = Self { offset: 0, line: 1, column: 1 };
}

/// A map, list or scalar.
#[derive(Debug, Clone, PartialEq)]
pub struct Node {
    /// Start.
    pub at: Mark,
    /// End, in bytes; for a map or list written as a block, the end of its last scalar.
    pub end: usize,
    pub value: Value,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// A text, or null: empty, `~` or `null` without quotes.
    Scalar {
        text: String,
        /// Whether it is written without quotes.
        plain: bool,
    },
    List(Vec<Node>),
    /// The pairs in their order, including duplicate keys.
    Map(Vec<(Node, Node)>),
    /// An unsupported element.
    Refused,
}

impl Node {
    pub fn is_null(&self) -> bool {
        match &self.value {
            Value::Scalar { text, plain } => {
                *plain && ["", "~", "null", "Null", "NULL"].contains(&text.as_str())
            }
            Value::Refused => true,
            Value::List(_) | Value::Map(_) => false,
        }
    }

    /// Name of the type in findings.
    pub fn kind(&self) -> &'static str {
        match &self.value {
            Value::Map(_) => "map",
            Value::List(_) => "list",
            Value::Scalar { text, plain: true } if matches!(text.as_str(), "true" | "false") => "bool",
            Value::Scalar { text, plain: true } if text.parse::<f64>().is_ok() => "number",
            Value::Scalar { .. } | Value::Refused => "text",
        }
    }

    /// Key and value for a name; the last pair if the key is duplicated.
    pub fn get(&self, name: &str) -> Option<(&Node, &Node)> {
        let Value::Map(pairs) = &self.value else { return None };
        pairs.iter().rev().find(|(key, _)| key.text() == Some(name)).map(|(key, value)| (key, value))
    }

    /// The text under a key.
    pub fn text_of(&self, name: &str) -> Option<&str> {
        self.get(name)?.1.text()
    }

    /// A text at the position of this node.
    pub fn with_text(&self, text: &str) -> Self {
        Self { at: self.at, end: self.end, value: Value::Scalar { text: text.to_owned(), plain: false } }
    }

    pub fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Scalar { text, .. } => Some(text),
            _ => None,
        }
    }

    /// The node's byte range in the text.
    pub fn range(&self) -> Range<usize> {
        self.at.offset..self.end.max(self.at.offset)
    }
}

/// Parses a text. Unsupported elements are reported and treated as null. Returns `None` if the text cannot be parsed.
pub fn parse<'t>(text: &'t str, findings: &mut Findings<'t>) -> Option<Node> {
    if text.len() > MAX_TEXT {
        findings.error(FindingCode::TooLarge, "", Mark::START).with("limit", json!(MAX_TEXT));
        return None;
    }
    let mut builder =
        Builder { places: Places::new(text), findings, frames: Vec::new(), root: None, documents: 0 };
    for event in Parser::new_from_str(text) {
        match event {
            Ok((event, span)) => {
                if !builder.take(event, span.start, span.end) {
                    return None;
                }
            }
            Err(error) => {
                builder.broken(*error.marker(), error.info());
                return None;
            }
        }
    }
    builder.root.or(Some(Node {
        at: Mark::START,
        end: 0,
        value: Value::Scalar { text: String::new(), plain: true },
    }))
}

enum Frame {
    List { at: Mark, items: Vec<Node> },
    Map { at: Mark, pairs: Vec<(Node, Node)>, key: Option<Node> },
}

struct Builder<'f, 't> {
    places: Places<'t>,
    findings: &'f mut Findings<'t>,
    frames: Vec<Frame>,
    root: Option<Node>,
    documents: usize,
}

impl Builder<'_, '_> {
    /// Handles a parser event; returns `false` to stop parsing.
    fn take(&mut self, event: Event<'_>, start: Marker, end: Marker) -> bool {
        let at = self.places.mark(start);
        match event {
            Event::DocumentStart(_) => {
                self.documents += 1;
                if self.documents > 1 {
                    self.findings.error(FindingCode::SecondDocument, "", at);
                    return false;
                }
            }
            Event::Alias(_) => {
                self.findings.error(FindingCode::Alias, "", at);
                self.add(Node { at, end: at.offset, value: Value::Refused });
            }
            Event::Scalar(text, style, anchor, tag) => {
                self.refuse(anchor, tag.is_some(), at);
                let end = match style {
                    ScalarStyle::SingleQuoted | ScalarStyle::DoubleQuoted => self.quoted_end(at),
                    _ => self.places.mark(end).offset,
                };
                let plain = style == ScalarStyle::Plain;
                self.add(Node { at, end, value: Value::Scalar { text: text.into_owned(), plain } });
            }
            Event::SequenceStart(anchor, tag) => {
                self.refuse(anchor, tag.is_some(), at);
                self.frames.push(Frame::List { at, items: Vec::new() });
            }
            Event::MappingStart(anchor, tag) => {
                self.refuse(anchor, tag.is_some(), at);
                self.frames.push(Frame::Map { at, pairs: Vec::new(), key: None });
            }
            Event::SequenceEnd | Event::MappingEnd => self.close(end),
            Event::Nothing | Event::StreamStart | Event::StreamEnd | Event::DocumentEnd => {}
        }
        if self.frames.len() > MAX_DEPTH {
            self.findings.error(FindingCode::TooDeep, "", at).with("limit", json!(MAX_DEPTH));
            return false;
        }
        true
    }

    fn refuse(&mut self, anchor: usize, tag: bool, at: Mark) {
        if anchor != 0 {
            self.findings.error(FindingCode::Alias, "", at);
        }
        if tag {
            self.findings.error(FindingCode::Tag, "", at);
        }
    }

    fn close(&mut self, end: Marker) {
        let end = self.places.mark(end).offset;
        let Some(frame) = self.frames.pop() else { return };
        let node = match frame {
            Frame::List { at, items } => {
                let last = items.last().map(|item| item.end);
                Node { at, end: self.end_of(at, last, end, '['), value: Value::List(items) }
            }
            Frame::Map { at, pairs, .. } => {
                let last = pairs.last().map(|(key, value)| key.end.max(value.end));
                Node { at, end: self.end_of(at, last, end, '{'), value: Value::Map(pairs) }
            }
        };
        self.add(node);
    }

    /// End of a map or list. The parser may report it only at the next element, after any comments.
    fn end_of(&self, at: Mark, last: Option<usize>, end: usize, bracket: char) -> usize {
        if !self.places.text[at.offset..].starts_with(bracket) {
            return last.unwrap_or(at.offset);
        }
        let from = last.unwrap_or_default().max(at.offset + 1);
        let close = self.places.text.get(from..end).and_then(|rest| rest.find([']', '}']));
        close.map_or(end, |index| from + index + 1)
    }

    /// End of a quoted text. The parser reports it only at the next element, after any comments.
    fn quoted_end(&self, at: Mark) -> usize {
        let text = &self.places.text[at.offset..];
        let Some(quote) = text.chars().next() else { return at.offset };
        let mut chars = text.char_indices().skip(1).peekable();
        while let Some((index, c)) = chars.next() {
            let doubled = quote == '\'' && c == quote && chars.peek().is_some_and(|(_, next)| *next == quote);
            if doubled || quote == '"' && c == '\\' {
                chars.next();
            } else if c == quote {
                return at.offset + index + 1;
            }
        }
        at.offset + text.len()
    }

    fn add(&mut self, mut node: Node) {
        if node.is_null() && node.text() == Some("") {
            // An empty value has no position: the parser reports that of the next element.
            node.end = 0;
        }
        match self.frames.last_mut() {
            None => self.root = Some(node),
            Some(Frame::List { items, .. }) => items.push(node),
            Some(Frame::Map { pairs, key, .. }) => match key.take() {
                None => *key = Some(node),
                Some(key) => pairs.push((key, node)),
            },
        }
    }

    /// Reports them if the text is YAML without them.
    fn blame_stray_characters(&mut self) -> bool {
        let text = self.places.text;
        let plain = text.replace(crate::text::is_invisible, "").replace(stray::is_stray, " ");
        plain != text
            && Parser::new_from_str(&plain).all(|event| event.is_ok())
            && stray::report(text, Severity::Error, self.findings)
    }

    fn broken(&mut self, marker: Marker, cause: &str) {
        let tabs = tabs(self.places.text);
        if tabs.is_empty() && !self.blame_stray_characters() {
            let at = self.places.mark(marker);
            if needs_quotes(self.places.text, at) {
                self.findings.error(FindingCode::NeedsQuotes, "", at);
            } else {
                self.findings.error(FindingCode::Syntax, "", at).with("cause", json!(cause));
            }
        }
        for at in tabs {
            self.findings.error(FindingCode::Tab, "", at);
        }
    }
}

/// Whether the parser stopped at `@group`, or in a line with a bare `[fd00::1]:22`.
fn needs_quotes(text: &str, at: Mark) -> bool {
    let line = text.lines().nth(at.line - 1).unwrap_or_default();
    let is_ipv6 = |word: &str| word.starts_with('[') && word.parse::<std::net::SocketAddr>().is_ok();
    text[at.offset..].starts_with('@') || line.split([' ', ',', '}']).any(is_ipv6)
}

/// Tabs in the indentation. If there are any, they are the reason why a text cannot be parsed.
fn tabs(text: &str) -> Vec<Mark> {
    let mut found = Vec::new();
    let mut offset = 0;
    for (index, line) in text.split_inclusive('\n').enumerate() {
        let indentation = line.len() - line.trim_start_matches([' ', '\t']).len();
        let blank = line.trim().is_empty() || line.trim_start().starts_with('#');
        if let Some(column) = line[..indentation].find('\t').filter(|_| !blank) {
            found.push(Mark { offset: offset + column, line: index + 1, column: column + 1 });
        }
        offset += line.len();
    }
    found
}

/// Converts the parser's character positions to bytes.
struct Places<'t> {
    text: &'t str,
    /// Offset of every character; empty for ASCII texts.
    offsets: Vec<usize>,
}

impl<'t> Places<'t> {
    fn new(text: &'t str) -> Self {
        let offsets = match text.is_ascii() {
            true => Vec::new(),
            false => text.char_indices().map(|(offset, _)| offset).collect(),
        };
        Self { text, offsets }
    }

    fn mark(&self, marker: Marker) -> Mark {
        let offset = match self.offsets.is_empty() {
            true => marker.index().min(self.text.len()),
            false => self.offsets.get(marker.index()).copied().unwrap_or(self.text.len()),
        };
        Mark { offset, line: marker.line().max(1), column: marker.col() + 1 }
    }
}

#[cfg(test)]
mod tests;
