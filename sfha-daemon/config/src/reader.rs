//! Typed access to the YAML tree. An invalid value is reported and then treated as absent.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde_json::json;
use sfha_proto::config::FindingCode;

use crate::findings::Findings;
use crate::places::Places;
use crate::text::trim;
use crate::values::{self, duration_text};
use crate::yaml::{Mark, Node, Value};

/// The keys of a map, without duplicates.
pub struct Fields<'n> {
    /// Path of the map, such as `vips[1]`; empty for the root.
    pub path: String,
    /// Start of the map in the text.
    pub at: Mark,
    pairs: BTreeMap<&'n str, (&'n Node, &'n Node)>,
}

impl<'n> Fields<'n> {
    /// Path of a key.
    pub fn path_of(&self, name: &str) -> String {
        if self.path.is_empty() { name.to_owned() } else { format!("{}.{name}", self.path) }
    }

    /// Start of a value, or of the map if the key is absent.
    pub fn place(&self, name: &str) -> Mark {
        self.pairs.get(name).map_or(self.at, |(_, value)| value.at)
    }

    /// The value of a key; `None` if it is absent or null.
    pub fn get(&self, name: &str) -> Option<&'n Node> {
        self.pairs.get(name).map(|(_, value)| *value).filter(|value| !value.is_null())
    }
}

/// Secrets from `config.yml` by the path of the file in which they belong.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LocalSecrets(pub BTreeMap<String, sfha_proto::Secret<String>>);

/// Reads values, and collects what belongs to the file as a whole.
pub struct Reader<'t> {
    pub findings: Findings<'t>,
    pub places: Places,
    pub secrets: LocalSecrets,
}

impl<'t> Reader<'t> {
    pub fn new(text: &'t str) -> Self {
        Self { findings: Findings::new(text), places: Places::default(), secrets: LocalSecrets::default() }
    }

    /// Reads a map with these keys; null counts as an empty map.
    pub fn fields<'n>(&mut self, node: &'n Node, path: &str, keys: &[&str]) -> Option<Fields<'n>> {
        let pairs = match &node.value {
            Value::Map(pairs) => pairs.as_slice(),
            _ if node.is_null() => &[],
            _ => {
                self.wrong_type(node, path, "map");
                return None;
            }
        };
        let mut fields = Fields { path: path.to_owned(), at: node.at, pairs: BTreeMap::new() };
        // Maps with names chosen by the operator can have many keys.
        let known: BTreeSet<&str> = keys.iter().copied().collect();
        for (key, value) in pairs {
            let Some(name) = key.text() else {
                self.wrong_type(key, path, "text");
                continue;
            };
            let whole = fields.path_of(name);
            if !known.contains(name) {
                self.findings
                    .error(FindingCode::UnknownKey, &whole, key.at)
                    .with("name", name)
                    .with_some("suggestion", closest(name, keys.iter().copied()))
                    .with("allowed", keys.join(", "));
            } else if let Some((first, _)) = fields.pairs.get(name) {
                self.findings
                    .error(FindingCode::DuplicateKey, &whole, key.at)
                    .with("name", name)
                    .with("first", first.at.line);
            } else {
                fields.pairs.insert(name, (key, value));
            }
        }
        Some(fields)
    }

    /// Reads a map whose keys are names chosen by the operator.
    pub fn named<'n>(&mut self, node: &'n Node, path: &str) -> Vec<(&'n str, &'n Node, &'n Node)> {
        let keys: Vec<&str> = match &node.value {
            Value::Map(pairs) => pairs.iter().filter_map(|(key, _)| key.text()).collect(),
            _ => Vec::new(),
        };
        let Some(fields) = self.fields(node, path, &keys) else { return Vec::new() };
        fields.pairs.into_iter().map(|(name, (key, value))| (name, key, value)).collect()
    }

    /// Reads a list; null counts as an empty list.
    pub fn list<'n>(&mut self, fields: &Fields<'n>, name: &str) -> Vec<&'n Node> {
        match fields.get(name) {
            None => Vec::new(),
            Some(Node { value: Value::List(items), .. }) => items.iter().collect(),
            Some(other) => {
                self.wrong_type(other, &fields.path_of(name), "list");
                Vec::new()
            }
        }
    }

    pub fn text<'n>(&mut self, fields: &Fields<'n>, name: &str) -> Option<&'n str> {
        let node = fields.get(name)?;
        let text = node.text();
        if text.is_none() {
            self.wrong_type(node, &fields.path_of(name), "text");
        }
        text
    }

    pub fn required<'n>(&mut self, fields: &Fields<'n>, name: &str) -> Option<&'n str> {
        if fields.get(name).is_none() {
            self.missing(fields, name);
        }
        self.text(fields, name)
    }

    /// Reads a text and parses it with `parse`; if that fails, reports `code`.
    pub fn parsed<T>(
        &mut self,
        fields: &Fields<'_>,
        name: &str,
        code: FindingCode,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Option<T> {
        let text = self.text(fields, name)?;
        let parsed = parse(text);
        if parsed.is_none() {
            self.bad(fields, name, code);
        }
        parsed
    }

    /// Reads a list of texts with their positions.
    pub fn texts<'n>(&mut self, fields: &Fields<'n>, name: &str) -> Vec<(&'n str, Mark)> {
        let mut texts = Vec::new();
        for (index, item) in self.list(fields, name).into_iter().enumerate() {
            match item.text() {
                Some(text) => texts.push((text, item.at)),
                None => self.wrong_type(item, &format!("{}[{index}]", fields.path_of(name)), "text"),
            }
        }
        texts
    }

    /// Reads a text or a list of texts.
    pub fn one_or_more<'n>(&mut self, fields: &Fields<'n>, name: &str) -> Vec<(&'n str, Mark)> {
        match fields.get(name).and_then(|node| Some((node.text()?, node.at))) {
            Some(one) => vec![one],
            None => self.texts(fields, name),
        }
    }

    pub fn boolean(&mut self, fields: &Fields<'_>, name: &str) -> Option<bool> {
        let node = fields.get(name)?;
        let value = node.text().and_then(values::boolean);
        if value.is_none() {
            self.wrong_type(node, &fields.path_of(name), "bool");
        }
        value
    }

    pub fn number(&mut self, fields: &Fields<'_>, name: &str, range: RangeInclusive<u64>) -> Option<u64> {
        let node = fields.get(name)?;
        let text = node.text().unwrap_or_default();
        if trim(text).parse::<f64>().is_err() {
            self.wrong_type(node, &fields.path_of(name), "number");
            return None;
        }
        let number = values::whole_number(text).filter(|number| range.contains(number));
        if number.is_none() {
            self.bad(fields, name, FindingCode::OutOfRange)
                .with("least", *range.start())
                .with("most", *range.end());
        }
        number
    }

    /// Reads a duration in milliseconds. A plain number is in seconds, unless the key ends in `_ms`.
    pub fn duration(&mut self, fields: &Fields<'_>, name: &str, range: RangeInclusive<u64>) -> Option<u64> {
        let text = self.text(fields, name)?;
        let duration = values::duration_in(text, if name.ends_with("_ms") { "ms" } else { "s" })
            .filter(|duration| duration.subsec_nanos() % 1_000_000 == 0)
            .map(|duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX));
        let Some(duration) = duration else {
            self.bad(fields, name, FindingCode::BadDuration);
            return None;
        };
        if !range.contains(&duration) {
            self.bad(fields, name, FindingCode::DurationRange)
                .with("least", duration_text(*range.start()))
                .with("most", duration_text(*range.end()));
            return None;
        }
        Some(duration)
    }

    /// Returns the key that is present; more than one is an error.
    pub fn one_of(&mut self, fields: &Fields<'_>, names: &[&'static str]) -> Option<&'static str> {
        let mut there = names.iter().filter(|name| fields.get(name).is_some());
        let first = *there.next()?;
        for other in there {
            self.findings
                .error(FindingCode::ConflictingKeys, &fields.path_of(other), fields.place(other))
                .with("name", first)
                .with("other", *other);
        }
        Some(first)
    }

    /// Reads one of several values.
    pub fn choice<T: Copy>(&mut self, fields: &Fields<'_>, name: &str, words: &[(&str, T)]) -> Option<T> {
        let text = self.text(fields, name)?;
        let exact = words.iter().find(|(word, _)| *word == text);
        let loose = || words.iter().find(|(word, _)| word.eq_ignore_ascii_case(trim(text)));
        let found = exact.or_else(loose).map(|(_, value)| *value);
        if found.is_none() {
            let allowed: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
            self.bad(fields, name, FindingCode::NotAllowed)
                .with_some("suggestion", closest(text, allowed.iter().copied()))
                .with("allowed", allowed.join(", "));
        }
        found
    }

    /// Reads one of several words.
    pub fn word(&mut self, fields: &Fields<'_>, name: &str, words: &[&str]) -> Option<String> {
        let words: Vec<(&str, &str)> = words.iter().map(|word| (*word, *word)).collect();
        self.choice(fields, name, &words).map(str::to_owned)
    }

    /// Reports an invalid value.
    pub fn bad(
        &mut self,
        fields: &Fields<'_>,
        name: &str,
        code: FindingCode,
    ) -> crate::findings::Details<'_> {
        let value = fields.get(name).and_then(Node::text).unwrap_or_default();
        let shown: String = value.chars().take(80).collect();
        self.findings.error(code, &fields.path_of(name), fields.place(name)).with("value", json!(shown))
    }

    /// Reports a missing key.
    pub fn missing(&mut self, fields: &Fields<'_>, name: &str) {
        self.findings.error(FindingCode::MissingKey, &fields.path_of(name), fields.at).with("name", name);
    }

    /// Warns that a key is ignored, if it is present.
    pub fn ignored(&mut self, fields: &Fields<'_>, name: &str) {
        if fields.get(name).is_some() {
            self.findings
                .warning(FindingCode::Ignored, &fields.path_of(name), fields.place(name))
                .with("name", name);
        }
    }

    pub fn wrong_type(&mut self, node: &Node, path: &str, wanted: &str) {
        if node.value != Value::Refused {
            self.findings
                .error(FindingCode::WrongType, path, node.at)
                .with("wanted", wanted)
                .with("found", node.kind());
        }
    }
}

/// The word that was probably meant.
pub fn closest<'a>(text: &str, words: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let text = text.to_lowercase().replace('-', "_");
    let near = |word: &&str| strsim::damerau_levenshtein(&text, &word.to_lowercase());
    // The distance is slow to compute, and at least the difference in length.
    let length = text.chars().count();
    let words = words.filter(|word| word.len().abs_diff(length) <= 1 + word.len() / 4);
    let best = words.map(|word| (near(&word), word)).min_by_key(|(distance, _)| *distance);
    best.filter(|(distance, word)| *distance <= 1 + word.chars().count() / 4).map(|(_, word)| word)
}
