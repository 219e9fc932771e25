//! `logging:`, `access:` and `metrics:`, which are separate on every node.

use std::sync::LazyLock;

use sfha_proto::config::FindingCode;

use crate::local::{Access, Listen, Logging, Principal};
use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::table::value::{Value, flag, word};
use crate::table::{Key, Table};
use crate::values::is_account;

pub static LOGGING: LazyLock<Table<Logging>> = LazyLock::new(|| {
    type Row = Key<Logging>;
    let keys = [
        Row::field("level", word(&["error", "warn", "info", "debug", "trace"]).optional(), |it| {
            &mut it.level
        }),
        Row::field("record", flag(), |it| &mut it.record),
    ];
    Table::new(Logging::default(), keys)
});

pub static ACCESS: LazyLock<Table<Access>> = LazyLock::new(|| {
    type Row = Key<Access>;
    let principals =
        || Value::read_only(Kind::List, |fields, key, reader| Some(users_and_groups(fields, key, reader)));
    let keys = [
        Row::field("read", principals().optional(), |it| &mut it.read),
        Row::field("operate", principals(), |it| &mut it.operate).default("[]"),
        Row::field("write", principals(), |it| &mut it.write)
            .default("[]")
            .reads(|it, fields, reader| warn_about_writers(&it.write, fields, reader)),
    ];
    Table::new(Access::default(), keys)
});

pub static METRICS: LazyLock<Table<Option<Listen>>> = LazyLock::new(|| {
    let address = Value::read_only(Kind::AddressOrPath, |fields, key, reader| {
        reader.parsed(fields, key, FindingCode::BadListen, listen)
    });
    Table::new(None, [Key::field("listen", address.optional(), |it| it)])
});

/// Writers can have every node run any program as root, for example as an OCF agent, and get the keys with a token.
fn warn_about_writers(writers: &[Principal], fields: &Fields<'_>, reader: &mut Reader<'_>) {
    let name = |writer: &Principal| match writer {
        Principal::User(name) => (name != "root").then(|| name.clone()),
        Principal::Group(name) => Some(format!("@{name}")),
    };
    let names: Vec<String> = writers.iter().filter_map(name).collect();
    if !names.is_empty() {
        let (key, at) = (fields.path_of("write"), fields.place("write"));
        reader.findings.warning(FindingCode::WriteIsRoot, &key, at).with("names", names.join(", "));
    }
}

/// Reads a list of users, and of groups with the prefix `@`.
fn users_and_groups(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Vec<Principal> {
    let mut people = Vec::new();
    for (text, at) in reader.texts(fields, key) {
        let (name, group) = text.strip_prefix('@').map_or((text, false), |name| (name, true));
        if !is_account(name) {
            reader.findings.error(FindingCode::BadName, &fields.path_of(key), at).with("value", text);
            continue;
        }
        people.push(if group { Principal::Group(name.to_owned()) } else { Principal::User(name.to_owned()) });
    }
    people
}

fn listen(text: &str) -> Option<Listen> {
    if text.starts_with('/') && !text.contains('\0') {
        return Some(Listen::Path(text.into()));
    }
    text.parse::<std::net::SocketAddr>().ok().filter(|address| address.port() > 0).map(Listen::Address)
}
