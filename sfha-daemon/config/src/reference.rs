//! What the tables say about their keys. `make reference` writes it to `docs/*/reference.md`.

use std::ops::RangeInclusive;

use crate::render::{self, Written};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyInfo {
    pub name: &'static str,
    pub kind: Kind,
    pub need: Need,
    /// A value that means the same as leaving the key out.
    pub default: Option<String>,
}

/// Whether a key has to be present. The conditions are keys or settings, such as `type: http`; one is enough.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    Optional,
    Required,
    /// Only if a VIP uses the provider.
    WhenUsed,
    With(&'static [&'static str]),
    Without(&'static [&'static str]),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    Bool,
    Words(Vec<&'static str>),
    Number(RangeInclusive<u64>),
    /// The range is in milliseconds.
    Duration(RangeInclusive<u64>),
    Text,
    Name,
    Address,
    Host,
    AddressOrPath,
    Interface,
    Unit,
    Url,
    Path,
    Fingerprint,
    FenceAgent,
    OcfAgent,
    List,
    TextsByName,
    Section(Vec<KeyInfo>),
    ListOfSections(Vec<KeyInfo>),
    /// No keys: the operator chooses those, too.
    SectionsByName(Vec<KeyInfo>),
}

impl Kind {
    pub(crate) fn words_of<V>(words: &[(&'static str, V)]) -> Self {
        Self::Words(words.iter().map(|(word, _)| *word).collect())
    }

    /// A default as the reference shows it. That of a section is in its keys.
    pub(crate) fn shown(&self, default: &Written) -> Option<String> {
        match (self, default) {
            (Self::Section(_) | Self::SectionsByName(_), _) => None,
            (_, Written::Text(text)) => Some(text.clone()),
            _ => render::inline(default),
        }
    }
}

/// See [`crate::sections`].
pub(crate) fn sections(keys: &[KeyInfo]) -> Vec<(String, Vec<KeyInfo>)> {
    fn walk(path: &str, keys: &[KeyInfo], all: &mut Vec<(String, Vec<KeyInfo>)>) {
        all.push((path.to_owned(), keys.to_vec()));
        for KeyInfo { name, kind, .. } in keys {
            let (suffix, inner) = match kind {
                Kind::Section(inner) => ("", inner),
                Kind::ListOfSections(inner) => ("[]", inner),
                Kind::SectionsByName(inner) if !inner.is_empty() => (".NAME", inner),
                _ => continue,
            };
            walk(format!("{path}.{name}{suffix}").trim_start_matches('.'), inner, all);
        }
    }
    let mut all = Vec::new();
    walk("", keys, &mut all);
    all
}
