//! `services[].replicas:`

use std::sync::LazyLock;

use sfha_core::config::replicas::{Driver, MAX_LAG_RANGE_MS, Replicas};
use sfha_core::config::resources::Service;
use sfha_core::config::volume::{INTERVAL_RANGE_MS, Size};
use sfha_core::state::MAX_NODES;
use sfha_proto::config::FindingCode;

use super::common::nodes;
use super::services::parameters;
use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::render::Written;
use crate::table::value::{duration, flag, list, number, parsed, text, texts_by_name};
use crate::table::{Key, Table};

type Row = Key<Replicas>;

pub static KEYS: LazyLock<Table<Replicas>> = LazyLock::new(|| {
    let keys = [
        Row::field("driver", parsed(Kind::Text, FindingCode::BadDriver, Driver::parse), |it| &mut it.driver)
            .reads(|it, _, _| it.max_lag_ms = it.driver.default_max_lag_ms())
            .required(),
        Row::field("source", text().optional(), |it| &mut it.source),
        Row::field("options", texts_by_name(parameters), |it| &mut it.options),
        Row::field("min_copies", number(1..=MAX_NODES as u64), |it| &mut it.min_copies),
        Row::field("max_lag", duration(0..=*MAX_LAG_RANGE_MS.end()), |it| &mut it.max_lag_ms)
            .writes(|it| {
                (it.max_lag_ms != it.driver.default_max_lag_ms()).then(|| Written::duration(it.max_lag_ms))
            })
            .default("5s"),
        Row::field("async", nodes(), |it| &mut it.async_nodes),
        Row::field("folders", list(folders), |it| &mut it.volume.folders),
        Row::field("size", parsed(Kind::Text, FindingCode::BadSize, Size::parse), |it| &mut it.volume.size),
        Row::field("auto_grow", flag(), |it| &mut it.volume.auto_grow),
        Row::field("interval", duration(INTERVAL_RANGE_MS), |it| &mut it.volume.interval_ms),
        Row::field("verify_interval", duration(0..=30 * 86_400_000), |it| &mut it.volume.verify_interval_ms),
    ];
    Table::new(Replicas::new(Driver::Postgresql), keys)
});

pub fn folders(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) -> Vec<String> {
    reader
        .one_or_more(fields, name)
        .into_iter()
        .map(|(path, _)| path.trim_end_matches('/').to_owned())
        .collect()
}

/// Reports what any cluster would refuse. After an error, a default may stand in for what was written.
pub fn check(service: &Service, fields: &Fields<'_>, reader: &mut Reader<'_>) {
    let Some(replicas) = service.replicas.as_ref().filter(|_| !reader.findings.has_errors()) else { return };
    if let Err(mut failure) = replicas.check(service) {
        reader
            .findings
            .error(FindingCode::BadReplicas, &fields.path_of("replicas"), fields.place("replicas"))
            .with_some("parameter", failure.details.remove("parameter"))
            .with_some("value", failure.details.remove("value"));
    }
}
