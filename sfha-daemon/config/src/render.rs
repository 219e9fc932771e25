//! Writes keys and values as lines of `config.yml`, in the style of the example.

use serde_json::{Map, Value, json};

use crate::values::duration_text;

/// The value of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Written {
    /// A text, quoted if necessary.
    Text(String),
    /// A number or boolean.
    Bare(String),
    /// A list of texts in brackets.
    Texts(Vec<String>),
    /// A list in brackets. Its items have no keys.
    List(Vec<Written>),
    /// A block.
    Map(Vec<Field>),
    /// A block whose keys are names chosen by the operator.
    Named(Vec<(String, Written)>),
}

impl Written {
    pub fn text(text: &(impl ToString + ?Sized)) -> Self {
        Self::Text(text.to_string())
    }

    pub fn bare(value: &impl ToString) -> Self {
        Self::Bare(value.to_string())
    }

    pub fn duration(milliseconds: u64) -> Self {
        Self::Text(duration_text(milliseconds))
    }

    pub fn texts(items: &[impl ToString]) -> Self {
        Self::Texts(items.iter().map(ToString::to_string).collect())
    }

    pub fn by_name<'s>(texts: impl IntoIterator<Item = (&'s String, &'s String)>) -> Self {
        Self::Named(texts.into_iter().map(|(name, text)| (name.clone(), Self::text(text))).collect())
    }

    /// `None` for an empty list or block.
    pub fn non_empty(self) -> Option<Self> {
        let is_empty = match &self {
            Self::Text(_) | Self::Bare(_) => false,
            Self::Texts(texts) => texts.is_empty(),
            Self::List(items) => items.is_empty(),
            Self::Map(fields) => fields.is_empty(),
            Self::Named(pairs) => pairs.is_empty(),
        };
        (!is_empty).then_some(self)
    }

    /// The content of a block.
    pub fn inner(&self) -> Option<Vec<(&str, &Self)>> {
        match self {
            Self::Map(fields) => Some(fields.iter().map(|(name, written)| (*name, written)).collect()),
            Self::Named(pairs) => {
                Some(pairs.iter().map(|(name, written)| (name.as_str(), written)).collect())
            }
            Self::Text(_) | Self::Bare(_) | Self::Texts(_) | Self::List(_) => None,
        }
    }
}

pub type Field = (&'static str, Written);

/// The keys and values as JSON, for display.
pub fn value(fields: &[Field]) -> Value {
    fn one(written: &Written) -> Value {
        match written {
            Written::Text(text) => json!(text),
            Written::Bare(word) => serde_json::from_str(word).unwrap_or_else(|_| json!(word)),
            Written::Texts(texts) => json!(texts),
            Written::List(items) => Value::Array(items.iter().map(one).collect()),
            Written::Map(fields) => value(fields),
            Written::Named(pairs) => {
                Value::Object(pairs.iter().map(|(name, written)| (name.clone(), one(written))).collect())
            }
        }
    }
    let named = fields.iter().filter(|(_, written)| *written != Written::Text(String::new()));
    Value::Object(named.map(|(name, written)| ((*name).to_owned(), one(written))).collect::<Map<_, _>>())
}

/// The value on the line of its key; `None` for blocks.
pub fn inline(written: &Written) -> Option<String> {
    match written {
        Written::Text(text) => Some(quoted(text)),
        Written::Bare(word) => Some(word.clone()),
        Written::Texts(texts) => {
            let texts: Vec<String> = texts.iter().map(|text| quoted(text)).collect();
            Some(format!("[{}]", texts.join(", ")))
        }
        Written::List(items) => {
            let items: Vec<String> = items.iter().filter_map(inline).collect();
            Some(format!("[{}]", items.join(", ")))
        }
        Written::Named(pairs) if pairs.is_empty() => Some("{}".to_owned()),
        Written::Map(fields) if fields.is_empty() => Some("{}".to_owned()),
        Written::Map(_) | Written::Named(_) => None,
    }
}

/// The lines of some keys, without newlines.
pub fn lines(fields: &[Field], indentation: usize) -> Vec<String> {
    fields.iter().flat_map(|(name, written)| pair(name, written, indentation)).collect()
}

pub fn pair(name: &str, written: &Written, indentation: usize) -> Vec<String> {
    let space = " ".repeat(indentation);
    let name = quoted(name);
    if let Some(value) = inline(written) {
        return vec![format!("{space}{name}: {value}")];
    }
    let mut lines = vec![format!("{space}{name}:")];
    for (name, written) in written.inner().unwrap_or_default() {
        lines.extend(pair(name, written, indentation + 2));
    }
    lines
}

/// The lines of a list item. `indentation`: position of the dash.
pub fn item(fields: &[Field], indentation: usize) -> Vec<String> {
    let mut lines = lines(fields, indentation + 2);
    if let Some(first) = lines.first_mut() {
        first.replace_range(indentation..indentation + 1, "-");
    }
    lines
}

/// Initial `config.yml` of a new member.
#[must_use]
pub fn new_file(cluster: &str, node: &str, mesh: bool) -> String {
    let (cluster, node) = (quoted(cluster), quoted(node));
    format!(
        "# Configuration of this node and its cluster. All options: sfha config-example\n\
 # After a change: sfha config-check, then sfha reload\n\n\
         cluster:\n  name: {cluster}\n\nnode:\n  name: {node}\n\nmesh:\n  enabled: {mesh}\n"
    )
}

/// The same for a node whose mesh is isolated.
#[must_use]
pub fn new_isolated_file(cluster: &str, node: &str) -> String {
    new_file(cluster, node, true) + "  isolated: true\n"
}

/// Writes a text in YAML: plain if every YAML parser reads it as a text, otherwise in double quotes.
fn quoted(text: &str) -> String {
    if is_plain(text) {
        return text.to_owned();
    }
    let mut out = String::from("\"");
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            '\u{a0}' | '\u{feff}' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04X}", u32::from(c)))
            }
            c if c.is_control() => out.push_str(&format!("\\u{:04X}", u32::from(c))),
            c => out.push(c),
        }
    }
    out.push('"');
    out
}

fn is_plain(text: &str) -> bool {
    let word = |c: char| c.is_ascii_alphanumeric() || "/_.".contains(c);
    let inside = |c: char| word(c) || "-@:".contains(c);
    let number = text.parse::<f64>().is_ok()
        || text.starts_with(|c: char| c.is_ascii_digit())
            && !text.contains('.')
            && !text.ends_with(['s', 'm', 'h']);
    let special = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];
    text.starts_with(word)
        && text.ends_with(word)
        && text.chars().all(inside)
        && !number
        && !special.contains(&text.to_lowercase().as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_quoted_if_a_yaml_parser_could_read_another_type() {
        for (text, wanted) in [
            ("web", "web"),
            ("node-1.example", "node-1.example"),
            ("10.0.0.1", "10.0.0.1"),
            ("http://127.0.0.1:80/x", "http://127.0.0.1:80/x"),
            ("20s", "20s"),
            ("500ms", "500ms"),
            ("1m 30s", "\"1m 30s\""),
            ("fd00::1", "fd00::1"),
            ("fd00::", "\"fd00::\""),
            ("true", "\"true\""),
            ("Off", "\"Off\""),
            ("12", "\"12\""),
            ("1e3", "\"1e3\""),
            ("12:30", "\"12:30\""),
            ("", "\"\""),
            ("-x", "\"-x\""),
            ("a b: \"c\" # d\n", "\"a b: \\\"c\\\" # d\\n\""),
            ("[a]", "\"[a]\""),
        ] {
            assert_eq!(quoted(text), wanted);
        }
    }
}
