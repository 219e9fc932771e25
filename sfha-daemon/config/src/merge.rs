//! Joins an edit of the file and a change of the cluster to the same entry.

use crate::edit::{fields, list_of};
use crate::reader::Reader;
use crate::render::{self, Field, Written};
use crate::shared::{Entry, Key};
use crate::{schema, yaml};

/// The entry of the file with the keys that differ between `base` and `state`; `None` if that is no valid item.
pub fn entries(key: &Key, base: &Entry, file: &Entry, state: &Entry) -> Option<Entry> {
    let [base, file, state] = [base, file, state].map(|entry| {
        let mut fields = fields(key, entry);
        // This default is written or not, depending on `restarts`.
        fields.retain(|field| *field != ("critical", Written::bare(&false)));
        fields
    });
    let text = format!("{}:\n{}", list_of(key)?, render::item(&keys(&base, file, &state), 2).join("\n"));
    let mut reader = Reader::new(&text);
    let root = yaml::parse(&text, &mut reader.findings)?;
    let entry = schema::read_shared(&root, &mut reader).shared.entries().remove(key);
    entry.filter(|_| !reader.findings.has_errors())
}

fn keys(base: &[Field], mut file: Vec<Field>, state: &[Field]) -> Vec<Field> {
    let get = |fields: &[Field], name: &str| fields.iter().find(|it| it.0 == name).map(|it| it.1.clone());
    for (name, _) in base.iter().chain(state) {
        let value = match (get(base, name), get(&file, name), get(state, name)) {
            (base, _, state) if base == state => continue,
            (Some(Written::Map(base)), Some(Written::Map(file)), Some(Written::Map(state))) => {
                Some(Written::Map(keys(&base, file, &state)))
            }
            (_, _, state) => state,
        };
        file.retain(|(other, _)| other != name);
        file.extend(value.map(|value| (*name, value)));
    }
    file
}
