//! `providers:`, and the keys of a VIP that choose one. The options of each provider are listed in [`settings`].

use std::net::{IpAddr, Ipv4Addr};

use ipnet::IpNet;
use sfha_core::config::placeholders;
use sfha_core::config::provider::{
    Form, Provider, Providers, RECORD, Setting, domain, needs_servers, settings,
};
use sfha_proto::carrier::{Options, Via};
use sfha_proto::config::FindingCode;

use super::common::{is_url, read_name, read_path, read_texts, warn_about_url};
use crate::reader::{Fields, Reader};
use crate::reference::{KeyInfo, Kind, Need};
use crate::render::{Field, Written};
use crate::table::value::{TextsByName, Value, duration, texts_by_name};
use crate::table::{Key, Table};

const PLACEHOLDERS: [&str; 3] = ["ip", "name", "server"];

const HOUR_MS: u64 = 3_600_000;

type Row = Key<Provider>;

/// [`options`] reads the custom keys, which a VIP can have, too.
fn keys(via: Via) -> Table<Provider> {
    let option = |Setting { name, form, is_required }| {
        let need = match name {
            "route_tables" => Need::With(&["kind: route"]),
            _ if is_required => Need::WhenUsed,
            _ => Need::Optional,
        };
        Row::custom(name, kind(form)).needed(need)
    };
    let ids = if via.is_record() || via == Via::HetznerRobot {
        texts_by_name(addresses)
    } else {
        texts_by_name(read_texts)
    };
    let need = match via {
        Via::Scaleway => Need::With(&["kind: metal"]),
        _ if needs_servers(via, &Options::new()) => Need::WhenUsed,
        _ => Need::Optional,
    };
    let common = [
        Row::field("servers", ids, |it| &mut it.servers).needed(need).reads(|it, fields, reader| {
            let mut ids: Vec<&String> = it.servers.values().collect();
            ids.sort_unstable();
            if let Some(same) = ids.windows(2).find(|pair| pair[0] == pair[1]) {
                reader.bad(fields, "servers", FindingCode::DuplicateServer).with("value", same[0].as_str());
            }
        }),
        Row::field("recheck", duration(1000..=HOUR_MS).optional(), |it| &mut it.recheck_ms),
        Row::field("timeout", duration(1000..=HOUR_MS).optional(), |it| &mut it.timeout_ms),
    ];
    Table::new(Provider::default(), settings(via).into_iter().map(option).chain(common))
}

fn kind(form: Form) -> Kind {
    match form {
        Form::Text => Kind::Text,
        Form::Name => Kind::Name,
        Form::Domain => Kind::Host,
        Form::Number => Kind::Number(0..=u64::MAX),
        Form::Path => Kind::Path,
        Form::Url => Kind::Url,
        Form::Word(words) => Kind::Words(words.to_vec()),
    }
}

fn with_provider() -> impl Iterator<Item = Via> {
    Via::ALL.into_iter().filter(|via| via.has_provider())
}

pub fn all() -> Value<Providers> {
    let info = |via: Via| KeyInfo {
        name: via.as_str(),
        kind: Kind::Section(keys(via).describe()),
        need: Need::Optional,
        default: None,
    };
    Value::new(Kind::Section(with_provider().map(info).collect()), read, |all| Written::Map(fields(all)))
}

fn read(file: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<Providers> {
    let names: Vec<&str> = with_provider().map(Via::as_str).collect();
    let section = reader.fields(file.get(key)?, key, &names)?;
    let providers = with_provider().filter_map(|via| Some((via, provider(&section, via, reader)?)));
    Some(providers.filter(|(_, provider)| *provider != Provider::default()).collect())
}

fn provider(section: &Fields<'_>, via: Via, reader: &mut Reader<'_>) -> Option<Provider> {
    let keys = keys(via);
    let fields = keys.open(section, via.as_str(), reader)?;
    Some(Provider { options: options(&fields, via, reader), ..keys.read(&fields, reader)? })
}

pub fn fields(providers: &Providers) -> Vec<Field> {
    let section = |(via, provider): (&Via, &Provider)| {
        let mut pairs = write_options(*via, &provider.options);
        pairs.extend(keys(*via).write(provider.clone()).into_iter().map(|(name, it)| (name.to_owned(), it)));
        (via.as_str(), Written::Named(pairs))
    };
    providers.iter().map(section).collect()
}

/// Reads ids that are addresses. Ids are compared as text, and an IPv6 address has many spellings.
fn addresses(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> TextsByName {
    let mut servers = read_texts(fields, key, reader);
    for id in servers.values_mut() {
        match id.parse::<IpAddr>() {
            Ok(address) => *id = address.to_string(),
            Err(_) => {
                reader.bad(fields, key, FindingCode::BadAddress).with("value", id.as_str());
            }
        }
    }
    servers
}

fn options(fields: &Fields<'_>, via: Via, reader: &mut Reader<'_>) -> Options {
    let option = |setting: Setting| Some((setting.name.to_owned(), option(fields, setting, reader)?));
    settings(via).into_iter().filter_map(option).collect()
}

fn option(
    fields: &Fields<'_>,
    Setting { name, form, .. }: Setting,
    reader: &mut Reader<'_>,
) -> Option<String> {
    let text = reader.text(fields, name)?;
    let filled = placeholders::fill(text, |name| PLACEHOLDERS.contains(&name).then(|| "x".to_owned()));
    let filled = filled.inspect_err(|unknown| {
        let found = reader.bad(fields, name, FindingCode::BadPlaceholder);
        found.with("name", unknown.as_str()).with("allowed", PLACEHOLDERS.join(", "));
    });
    let filled = filled.ok()?;
    match form {
        Form::Text => Some(text.to_owned()),
        Form::Name => read_name(fields, name, reader),
        Form::Domain => reader.parsed(fields, name, FindingCode::BadHost, domain),
        Form::Number => reader.number(fields, name, 0..=u64::MAX).map(|number| number.to_string()),
        Form::Path => read_path(fields, name, reader),
        Form::Url => {
            warn_about_url(&filled, &fields.path_of(name), fields.place(name), reader);
            reader.parsed(fields, name, FindingCode::BadUrl, |url| is_url(&filled).then(|| url.to_owned()))
        }
        Form::Word(words) => reader.word(fields, name, words),
    }
}

/// Unknown options are written too, so that reading them back reports them.
pub fn write_options(via: Via, options: &Options) -> Vec<(String, Written)> {
    let is_number = |name: &str| settings(via).iter().any(|it| it.name == name && it.form == Form::Number);
    let written = |name: &str, value: &str| match value.parse::<u64>() {
        Ok(number) if is_number(name) => Written::bare(&number),
        _ => Written::text(value),
    };
    let options = options.iter().filter(|(name, _)| *name != RECORD);
    options.map(|(name, value)| (name.clone(), written(name, value))).collect()
}

/// Reads `via`, `via_options` and `record` of a VIP.
pub fn via(vip: &Fields<'_>, reader: &mut Reader<'_>) -> (Via, Options) {
    let via = reader.choice(vip, "via", &Via::ALL.map(|via| (via.as_str(), via)));
    let via = via.filter(|via| *via != Via::Mesh).unwrap_or_default();
    let foreign: &[&str] = match via {
        _ if via.is_record() => &["ip", "cidr", "label", "routes"],
        _ if via.has_provider() => &[RECORD],
        _ => &[RECORD, "via_options"],
    };
    for key in foreign.iter().filter(|key| vip.get(key).is_some()) {
        reader.bad(vip, key, FindingCode::NotForType).with("name", *key).with("kind", via.as_str());
    }
    let keys: Vec<&str> = settings(via).iter().map(|setting| setting.name).collect();
    let own = vip.get("via_options").filter(|_| via.has_provider());
    let own = own.and_then(|node| reader.fields(node, &vip.path_of("via_options"), &keys));
    let mut own = own.map(|own| options(&own, via, reader)).unwrap_or_default();
    if via.is_record() && reader.required(vip, RECORD).is_some() {
        let record = reader.parsed(vip, RECORD, FindingCode::BadHost, domain);
        own.extend(record.map(|record| (RECORD.to_owned(), record)));
    }
    (via, own)
}

/// Stands in for the address of a VIP that is a DNS record.
pub fn no_address() -> IpNet {
    IpAddr::from(Ipv4Addr::UNSPECIFIED).into()
}
