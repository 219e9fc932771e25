//! The kinds of values that a key can have.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use sfha_proto::config::FindingCode;

use super::Table;
use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::render::Written;

type Read<V> = Box<dyn Fn(&Fields<'_>, &str, &mut Reader<'_>) -> Option<V> + Send + Sync>;

type Write<V> = Box<dyn Fn(&V) -> Option<Written> + Send + Sync>;

/// How a value is described, read and written.
pub struct Value<V> {
    pub(super) kind: Kind,
    pub(super) read: Read<V>,
    pub(super) write: Write<V>,
}

impl<V: 'static> Value<V> {
    /// `read` gets the name of the key, and reports an invalid value.
    pub fn new(
        kind: Kind,
        read: impl Fn(&Fields<'_>, &str, &mut Reader<'_>) -> Option<V> + Send + Sync + 'static,
        write: impl Fn(&V) -> Written + Send + Sync + 'static,
    ) -> Self {
        Self { kind, read: Box::new(read), write: Box::new(move |value| Some(write(value))) }
    }

    /// For the settings of one node, which sfha never writes.
    pub fn read_only(kind: Kind, read: fn(&Fields<'_>, &str, &mut Reader<'_>) -> Option<V>) -> Self {
        Self { kind, read: Box::new(read), write: Box::new(|_| None) }
    }

    /// For a field that is an `Option`.
    pub fn optional(self) -> Value<Option<V>> {
        let Self { kind, read, write } = self;
        Value {
            kind,
            read: Box::new(move |fields, name, reader| read(fields, name, reader).map(Some)),
            write: Box::new(move |value| write(value.as_ref()?)),
        }
    }

    /// For a field of another type, or in another unit.
    pub fn map<W: 'static>(self, into: fn(V) -> W, back: fn(&W) -> V) -> Value<W> {
        let Self { kind, read, write } = self;
        Value {
            kind,
            read: Box::new(move |fields, name, reader| read(fields, name, reader).map(into)),
            write: Box::new(move |value| write(&back(value))),
        }
    }

    /// Treats other values as absent, without a finding.
    pub fn filter(self, keep: fn(&V) -> bool) -> Self {
        let read = self.read;
        Self { read: Box::new(move |fields, name, reader| read(fields, name, reader).filter(keep)), ..self }
    }
}

impl Value<String> {
    pub fn path_buf(self) -> Value<PathBuf> {
        self.map(PathBuf::from, |path| path.to_string_lossy().into_owned())
    }
}

pub fn flag() -> Value<bool> {
    Value::new(Kind::Bool, |fields, name, reader| reader.boolean(fields, name), Written::bare)
}

pub fn number<N: TryFrom<u64> + Display + 'static>(range: RangeInclusive<u64>) -> Value<N> {
    Value::new(
        Kind::Number(range.clone()),
        move |fields, name, reader| reader.number(fields, name, range.clone())?.try_into().ok(),
        Written::bare,
    )
}

/// In milliseconds.
pub fn duration(range_ms: RangeInclusive<u64>) -> Value<u64> {
    Value::new(
        Kind::Duration(range_ms.clone()),
        move |fields, name, reader| reader.duration(fields, name, range_ms.clone()),
        |ms| Written::duration(*ms),
    )
}

/// A duration for a field in seconds, rounded up.
pub fn duration_in_seconds(range_ms: RangeInclusive<u64>) -> Value<u64> {
    duration(range_ms).map(|ms| ms.div_ceil(1000), |seconds| seconds.saturating_mul(1000))
}

/// One of some words, each for a value.
pub fn choice<V: Copy + PartialEq + Sync>(words: &'static [(&'static str, V)]) -> Value<V> {
    Value {
        kind: Kind::words_of(words),
        read: Box::new(|fields, name, reader| reader.choice(fields, name, words)),
        write: Box::new(|value| {
            words.iter().find(|(_, it)| it == value).map(|(word, _)| Written::text(word))
        }),
    }
}

/// One of some words, as text.
pub fn word(words: &'static [&'static str]) -> Value<String> {
    let read = |fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>| reader.word(fields, name, words);
    Value::new(Kind::Words(words.to_vec()), read, Written::text)
}

pub fn text() -> Value<String> {
    Value::new(Kind::Text, |fields, name, reader| reader.text(fields, name).map(str::to_owned), Written::text)
}

/// A text that `parse` accepts; others are reported with `code`.
pub fn parsed<V: Display + 'static>(kind: Kind, code: FindingCode, parse: fn(&str) -> Option<V>) -> Value<V> {
    Value::new(kind, move |fields, name, reader| reader.parsed(fields, name, code, parse), Written::text)
}

/// A list of texts, which `read` checks.
pub fn list<V: Display + 'static>(read: fn(&Fields<'_>, &str, &mut Reader<'_>) -> Vec<V>) -> Value<Vec<V>> {
    let read =
        move |fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>| Some(read(fields, name, reader));
    Value::new(Kind::List, read, |items| Written::texts(items))
}

pub type TextsByName = BTreeMap<String, String>;

/// Texts under names of the operator's choice, which `read` checks.
pub fn texts_by_name(read: fn(&Fields<'_>, &str, &mut Reader<'_>) -> TextsByName) -> Value<TextsByName> {
    let read =
        move |fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>| Some(read(fields, name, reader));
    Value::new(Kind::TextsByName, read, |texts| Written::by_name(texts))
}

pub fn section<T: Clone + Sync>(table: &'static Table<T>) -> Value<T> {
    Value::new(
        Kind::Section(table.describe()),
        |parent, name, reader| table.read(&table.open(parent, name, reader)?, reader),
        |section| Written::Map(table.write(section.clone())),
    )
}
