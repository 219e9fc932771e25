//! `stonith.proxmox:`

use std::path::PathBuf;
use std::sync::LazyLock;

use sfha_core::config::fencing_settings::{Proxmox, Trust};
use sfha_proto::config::FindingCode;

use super::access::{secret_file, trust, trust_keys, url};
use crate::reader::{Fields, Reader};
use crate::reference::{Kind, Need};
use crate::render::Written;
use crate::schema::common::{is_url, warn_about_secret, warn_about_url};
use crate::stonith::PROXMOX_SECRET;
use crate::table::value::{Value, section, text};
use crate::table::{Key, Table};

type Row = Key<Proxmox>;

static KEYS: LazyLock<Table<Proxmox>> = LazyLock::new(|| {
    let [verify_ssl, ca_file, fingerprint] = trust_keys(|it: &Proxmox| &it.trust);
    let keys = [
        Row::custom("api_url", Kind::Url)
            .needed(Need::Without(&["api_urls"]))
            .reads(|it, fields, reader| it.api_urls = api_urls(fields, reader))
            .writes(|it| (it.api_urls.len() == 1).then(|| Written::text(&it.api_urls[0]))),
        Row::custom("api_urls", Kind::List)
            .default("")
            .writes(|it| (it.api_urls.len() != 1).then(|| Written::texts(&it.api_urls))),
        Row::field("token_id", text(), |it| &mut it.token_id).required(),
        Row::custom("token_secret", Kind::Text),
        Row::custom("token_secret_file", Kind::Path)
            .needed(Need::Without(&["token_secret"]))
            .reads(|it, fields, reader| it.token_secret_file = token_file(fields, reader).unwrap_or_default())
            .writes(|it| Some(Written::text(&it.token_secret_file.display()))),
        verify_ssl.reads(|it, fields, reader| it.trust = trust(fields, reader)),
        ca_file,
        fingerprint,
        Row::field("pve_node", text().optional(), |it| &mut it.host),
    ];
    let blank = Proxmox {
        api_urls: Vec::new(),
        token_id: String::new(),
        token_secret_file: PathBuf::new(),
        trust: Trust::System,
        host: None,
    };
    Table::new(blank, keys)
});

pub fn value() -> Value<Proxmox> {
    section(&KEYS).filter(|it| !it.api_urls.is_empty() && it.token_secret_file.is_absolute())
}

fn api_urls(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Vec<String> {
    let Some(key) = reader.one_of(fields, &["api_url", "api_urls"]) else {
        reader.missing(fields, "api_url");
        return Vec::new();
    };
    let urls =
        if key == "api_url" { url(fields, key, reader).into_iter().collect() } else { urls(fields, reader) };
    // Every request carries the token, so the driver refuses anything else.
    if urls.iter().any(|url| !url.starts_with("https://")) {
        reader.findings.warning(FindingCode::NeedsHttps, &fields.path_of(key), fields.place(key));
    }
    urls
}

fn urls(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Vec<String> {
    let mut urls = Vec::new();
    for (text, at) in reader.texts(fields, "api_urls") {
        if is_url(text) {
            warn_about_url(text, &fields.path_of("api_urls"), at, reader);
            urls.push(text.to_owned());
        } else {
            reader.findings.error(FindingCode::BadUrl, &fields.path_of("api_urls"), at).with("value", "…");
        }
    }
    urls
}

/// A secret in `config.yml` itself goes into the default file.
fn token_file(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<PathBuf> {
    match reader.one_of(fields, &["token_secret_file", "token_secret"]) {
        Some("token_secret_file") => secret_file(fields, "token_secret_file", reader),
        Some(_) => {
            if let Some(text) = reader.text(fields, "token_secret") {
                reader.secrets.0.insert(PROXMOX_SECRET.to_owned(), text.into());
            }
            warn_about_secret(fields, "token_secret", reader);
            Some(PathBuf::from(PROXMOX_SECRET))
        }
        None => {
            reader.missing(fields, "token_secret_file");
            None
        }
    }
}
