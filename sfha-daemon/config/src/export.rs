//! The shared sections as a file for `sfha apply`.

use std::collections::BTreeMap;

use sfha_proto::config::Exported;

use crate::edit::{fields, list_of, section_of};
use crate::masks;
use crate::render::{self, Written};
use crate::shared::{Key, Shared};

/// Applied to the same cluster, it changes nothing. Values that may be secret are masked.
#[must_use]
pub fn export(cluster: &str, shared: &Shared) -> Exported {
    let (text, secrets) = masked(cluster, shared);
    Exported { text, masked: secrets.into_keys().collect() }
}

/// The text, and the values behind its masks by their paths.
pub fn masked(cluster: &str, shared: &Shared) -> (String, BTreeMap<String, Written>) {
    let (mut lines, mut secrets, mut open_list) = (Vec::new(), BTreeMap::new(), None);
    for (key, entry) in shared.entries() {
        let mut fields = fields(&key, &entry);
        let section = list_of(&key).or(section_of(&key)).unwrap_or_default();
        let path = match &key {
            Key::Vip(name) | Key::Service(name) | Key::Check(name) => format!("{section}[{name}]"),
            _ => section.to_owned(),
        };
        masks::for_each_secret(&mut fields, &path, &mut |path, value| {
            secrets.insert(path, std::mem::replace(value, masks::mask()));
        });
        if list_of(&key).is_some() {
            if open_list.replace(section) != Some(section) {
                lines.push(format!("\n{section}:"));
            }
            lines.extend(render::item(&fields, 2));
            continue;
        }
        let (section, fields) = match key {
            Key::Failback => ("cluster", [vec![("name", Written::text(cluster))], fields].concat()),
            Key::Qdevice => ("corosync", vec![("qdevice", Written::Map(fields))]),
            _ => (section, fields),
        };
        lines.push(String::new());
        lines.extend(render::pair(section, &Written::Map(fields), 0));
    }
    (format!("{}\n", lines.join("\n").trim_start()), secrets)
}
