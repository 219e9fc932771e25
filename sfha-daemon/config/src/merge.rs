//! Joins the edits of a file and the changes of the cluster.

use crate::edit::{fields, list_of};
use crate::reader::Reader;
use crate::render::{self, Field, Written};
use crate::shared::{Change, Entry, Key, Shared};
use crate::{schema, yaml};

impl Shared {
    /// The changes that a file with the content `self` needs, if the replicated state was `base` at the last
    /// comparison and is `state` now. Changes of the state are applied; edits of the file to other keys are kept.
    #[must_use]
    pub fn follow(&self, base: &Self, state: &Self) -> Vec<Change> {
        let mine = self.entries();
        let mut changes = base.changes_to(state);
        changes.retain_mut(|change| {
            let file = mine.get(&change.key);
            if let (Some(base), Some(file), Some(state)) = (&change.from, file, &change.to)
                && file != base
                && file != state
                && let Some(both) = entries(&change.key, base, file, state)
            {
                change.to = Some(both);
            }
            change.from = file.cloned();
            change.from != change.to
        });
        changes
    }
}

/// The entry of the file with the keys that differ between `base` and `state`; `None` if that is no valid item.
fn entries(key: &Key, base: &Entry, file: &Entry, state: &Entry) -> Option<Entry> {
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
