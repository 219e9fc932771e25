//! `alerts:`

use std::sync::LazyLock;

use sfha_core::config::alerts::{AlertSettings, MAX_TARGETS};
use sfha_core::state::command::check_name;
use sfha_proto::alert::Language;
use sfha_proto::config::FindingCode;

use crate::alerts::Target;
use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::render::Written;
use crate::table::value::choice;
use crate::table::{Key, Table};

type Row = Key<AlertSettings>;

pub static KEYS: LazyLock<Table<AlertSettings>> = LazyLock::new(|| {
    let keys = [
        Row::field("language", choice(&[("fr", Language::French), ("en", Language::English)]), |it| {
            &mut it.language
        }),
        Row::custom("targets", Kind::TextsByName).reads(read_targets).writes(|it| {
            Written::by_name(it.targets.iter().map(|(name, url)| (name, url.reveal()))).non_empty()
        }),
    ];
    Table::new(AlertSettings::default(), keys)
});

fn read_targets(settings: &mut AlertSettings, fields: &Fields<'_>, reader: &mut Reader<'_>) {
    let (Some(node), path) = (fields.get("targets"), fields.path_of("targets")) else { return };
    for (name, key, value) in reader.named(node, &path) {
        let url = value.text().unwrap_or_default();
        if check_name("name", name).is_err() {
            reader
                .findings
                .error(FindingCode::BadName, &path, key.at)
                .with("value", if name.contains('/') { crate::shown::HIDDEN } else { name });
        } else if Target::parse(url).is_err() {
            reader.findings.error(FindingCode::BadAlert, &format!("{path}.{name}"), value.at);
        } else if settings.targets.len() == MAX_TARGETS {
            reader
                .findings
                .error(FindingCode::TooMany, &path, key.at)
                .with("what", path.as_str())
                .with("limit", MAX_TARGETS);
            return;
        } else {
            settings.targets.insert(name.to_owned(), url.into());
        }
    }
}
