//! The table of a section of `config.yml`: one row per key, from which the section is read, written and described.
//!
//! ```text
//! Key::field("nonlocal_bind", flag(), |vip| &mut vip.nonlocal_bind)
//! ```
//!
//! A row has the name of the key, its [`Value`] and its field. The default is what the field has in the table's blank
//! struct: an absent or invalid value leaves it there, and it is not written. A key whose meaning depends on other keys
//! is [`Key::custom`], and its row has the code that reads and writes it.

use crate::reader::{Fields, Reader};
use crate::reference::{KeyInfo, Kind, Need};
use crate::render::{Field, Written};
use crate::yaml::Node;

pub mod value;

use value::Value;

/// Returns whether the key, given by its name, has a valid value.
type ReadField<T> = Box<dyn Fn(&mut T, &Fields<'_>, &str, &mut Reader<'_>) -> bool + Send + Sync>;

/// Mutable only because one accessor serves for reading and writing.
type Write<T> = Box<dyn Fn(&mut T) -> Option<Written> + Send + Sync>;

type Read<T> = fn(&mut T, &Fields<'_>, &mut Reader<'_>);

/// A row of a table.
pub struct Key<T> {
    info: KeyInfo,
    in_ms: Option<&'static str>,
    field: Option<ReadField<T>>,
    read: Option<Read<T>>,
    condition: fn(&T) -> bool,
    is_first: bool,
    write: Write<T>,
    writes_default: bool,
}

impl<T: 'static> Key<T> {
    /// A key that stands for one field.
    pub fn field<V: 'static>(name: &'static str, value: Value<V>, field: fn(&mut T) -> &mut V) -> Self {
        let Value { kind, read, write } = value;
        Self {
            field: Some(Box::new(move |into, fields, name, reader| {
                read(fields, name, reader).map(|value| *field(into) = value).is_some()
            })),
            write: Box::new(move |from| write(field(from))),
            ..Self::custom(name, kind)
        }
    }

    /// A section whose keys go into the same struct as those around it. It is not written.
    pub fn section(name: &'static str, table: &'static Table<T>) -> Self
    where
        T: Clone + Sync,
    {
        Self {
            field: Some(Box::new(|into, parent, name, reader| {
                table.open(parent, name, reader).is_some_and(|fields| table.read_into(into, &fields, reader))
            })),
            ..Self::custom(name, Kind::Section(table.describe()))
        }
    }

    /// A key without a field of its own. Without [`Self::reads`], the code of another key or of the section reads it.
    pub fn custom(name: &'static str, kind: Kind) -> Self {
        Self {
            info: KeyInfo { name, kind, need: Need::Optional, default: None },
            in_ms: None,
            field: None,
            read: None,
            condition: |_| true,
            is_first: false,
            write: Box::new(|_| None),
            writes_default: false,
        }
    }

    /// Runs even if the key is absent: after the rows above, and after this row's field is set.
    pub fn reads(self, read: Read<T>) -> Self {
        Self { read: Some(read), ..self }
    }

    /// `write` alone decides whether the key is written.
    pub fn writes(self, write: impl Fn(&T) -> Option<Written> + Send + Sync + 'static) -> Self {
        Self { write: Box::new(move |from| write(from)), writes_default: true, ..self }
    }

    pub fn always_written(self) -> Self {
        Self { writes_default: true, ..self }
    }

    /// The table reports a missing field; a custom key has to do so itself.
    pub fn required(self) -> Self {
        self.needed(Need::Required).always_written()
    }

    /// For the reference.
    pub fn needed(mut self, need: Need) -> Self {
        self.info.need = need;
        self
    }

    /// For the reference, if the blank struct does not show the default. Empty: there is none.
    pub fn default(mut self, default: &str) -> Self {
        self.info.default = Some(default.to_owned());
        self
    }

    /// A second name for a duration, with which a plain number is in milliseconds.
    pub fn or_in_ms(self, name: &'static str) -> Self {
        Self { in_ms: Some(name), ..self }
    }

    pub fn read_if(self, condition: fn(&T) -> bool) -> Self {
        Self { condition, ..self }
    }

    /// For a key on which rows above it depend.
    pub fn read_first(self) -> Self {
        Self { is_first: true, ..self }
    }

    /// Returns `false` if a required field has no valid value.
    fn read_into(&self, into: &mut T, fields: &Fields<'_>, reader: &mut Reader<'_>) -> bool {
        if !(self.condition)(into) {
            return true;
        }
        let mut is_complete = true;
        if let Some(read) = &self.field {
            let names: Vec<&str> = std::iter::once(self.info.name).chain(self.in_ms).collect();
            let is_required = self.info.need == Need::Required;
            let present = reader.one_of(fields, &names);
            if present.is_none() && is_required {
                reader.missing(fields, self.info.name);
            }
            is_complete = present.is_some_and(|name| read(into, fields, name, reader)) || !is_required;
        }
        if let Some(read) = self.read {
            read(into, fields, reader);
        }
        is_complete
    }
}

/// The keys of a section, in the order in which they are listed, read and written.
pub struct Table<T> {
    blank: T,
    keys: Vec<Key<T>>,
    rank: fn(&Field) -> usize,
}

impl<T: Clone + 'static> Table<T> {
    pub fn new(blank: T, keys: impl IntoIterator<Item = Key<T>>) -> Self {
        Self { blank, keys: keys.into_iter().collect(), rank: |_| 0 }
    }

    /// Writes the keys with a lower rank first.
    pub fn written_by_rank(self, rank: fn(&Field) -> usize) -> Self {
        Self { rank, ..self }
    }

    pub fn blank(&self) -> T {
        self.blank.clone()
    }

    /// Reads a map, and reports the keys that the table does not have.
    pub fn fields<'n>(&self, node: &'n Node, path: &str, reader: &mut Reader<'_>) -> Option<Fields<'n>> {
        let names = self.keys.iter().flat_map(|key| std::iter::once(key.info.name).chain(key.in_ms));
        reader.fields(node, path, &names.collect::<Vec<_>>())
    }

    /// The same for the value of a key.
    pub fn open<'n>(&self, parent: &Fields<'n>, name: &str, reader: &mut Reader<'_>) -> Option<Fields<'n>> {
        self.fields(parent.get(name)?, &parent.path_of(name), reader)
    }

    /// `None` if a required field has no valid value.
    pub fn read(&self, fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<T> {
        let mut read = self.blank();
        self.read_into(&mut read, fields, reader).then_some(read)
    }

    /// Reads all keys, even after an error. Returns `false` if a required field has no valid value.
    pub fn read_into(&self, into: &mut T, fields: &Fields<'_>, reader: &mut Reader<'_>) -> bool {
        let (first, rest): (Vec<_>, Vec<_>) = self.keys.iter().partition(|key| key.is_first);
        let mut is_complete = true;
        for key in first.into_iter().chain(rest) {
            is_complete &= key.read_into(into, fields, reader);
        }
        is_complete
    }

    /// The keys that differ from their defaults.
    pub fn write(&self, from: T) -> Vec<Field> {
        self.write_differences(from, self.blank())
    }

    /// The same with other defaults.
    pub fn write_differences(&self, mut from: T, mut blank: T) -> Vec<Field> {
        let written = self.keys.iter().filter_map(|key| {
            let written = (key.write)(&mut from)?;
            let is_left_out = !key.writes_default && (key.write)(&mut blank).as_ref() == Some(&written);
            (!is_left_out).then_some((key.info.name, written))
        });
        let mut fields: Vec<Field> = written.collect();
        fields.sort_by_key(self.rank);
        fields
    }

    pub fn describe(&self) -> Vec<KeyInfo> {
        let mut infos = Vec::new();
        for key in &self.keys {
            let mut info = key.info.clone();
            if info.need == Need::Optional && info.default.is_none() {
                info.default = (key.write)(&mut self.blank()).and_then(|written| info.kind.shown(&written));
            }
            info.default.take_if(|default| default.is_empty());
            let in_ms = key.in_ms.map(|name| {
                let default = info.default.as_deref().and_then(crate::values::duration);
                KeyInfo { name, default: default.map(|time| time.as_millis().to_string()), ..info.clone() }
            });
            infos.extend(std::iter::once(info).chain(in_ms));
        }
        infos
    }
}
