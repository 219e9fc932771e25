//! `stonith.webhook:`

use std::collections::BTreeMap;
use std::sync::LazyLock;

use sfha_core::config::fencing_settings::{FencingSettings, Level, StatusAnswer, Trust, Webhook};
use sfha_core::config::placeholders;
use sfha_proto::Secret;
use sfha_proto::config::FindingCode;

use super::access::{own_file, take_secrets, trust, trust_keys, url};
use super::levels;
use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::render::Written;
use crate::schema::common::{DAY_MS, read_texts, warn_about_secret};
use crate::secret_names::may_hold_key;
use crate::stonith::WEBHOOK_SECRET;
use crate::table::value::{Value, duration, flag, list, text, word};
use crate::table::{Key, Table};

type Row = Key<Webhook>;

pub static KEYS: LazyLock<Table<Webhook>> = LazyLock::new(|| {
    let url = || secret(Value::new(Kind::Url, read_url, Written::text));
    let has_url = |it: &Webhook| !it.fence_url.reveal().is_empty();
    let [verify_ssl, ca_file, fingerprint] = trust_keys(|it: &Webhook| &it.trust);
    let keys = [
        Row::field("fence_url", url(), |it| &mut it.fence_url).required(),
        Row::field("unfence_url", url().optional(), |it| &mut it.unfence_url),
        Row::field("status_url", url().optional(), |it| &mut it.status_url),
        Row::field("status_path", text().filter(|path| !path.is_empty()).optional(), |it| {
            &mut it.status_answer.path
        }),
        Row::field("on_values", list(|fields, key, reader| words(fields, key, &[], reader)), |it| {
            &mut it.status_answer.on
        }),
        Row::custom("off_values", Kind::List)
            .default("[]")
            .reads(|it, fields, reader| {
                it.status_answer.off = words(fields, "off_values", &it.status_answer.on, reader)
            })
            .writes(|it| Written::texts(&it.status_answer.off).non_empty()),
        Row::field("method", word(&["GET", "POST", "PUT", "DELETE"]), |it| &mut it.method),
        Row::custom("headers", Kind::TextsByName).reads(headers).writes(|it| {
            Written::by_name(it.headers.iter().map(|(name, value)| (name, value.reveal()))).non_empty()
        }),
        Row::custom("headers_file", Kind::Path)
            .writes(|it| Some(Written::text(&it.headers_file.as_ref()?.display()))),
        Row::field("body_template", secret(text()).optional(), |it| &mut it.body_template).read_if(has_url),
        Row::field("timeout", duration(100..=DAY_MS), |it| &mut it.timeout_ms),
        verify_ssl.read_if(has_url).reads(|it, fields, reader| it.trust = trust(fields, reader)),
        ca_file,
        fingerprint,
        Row::field("answer_is_proof", flag(), |it| &mut it.answer_is_proof).read_if(has_url),
    ];
    let blank = Webhook {
        fence_url: "".into(),
        unfence_url: None,
        status_url: None,
        method: "POST".to_owned(),
        headers: BTreeMap::new(),
        headers_file: None,
        body_template: None,
        timeout_ms: 30_000,
        trust: Trust::System,
        answer_is_proof: false,
        status_answer: StatusAnswer::default(),
    };
    Table::new(blank, keys)
});

fn secret(text: Value<String>) -> Value<Secret<String>> {
    text.map(Secret::new, |secret| secret.reveal().clone())
}

fn read_url(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<String> {
    let url = url(fields, key, reader)?;
    if may_hold_key(&url) {
        warn_about_secret(fields, key, reader);
    }
    Some(url)
}

/// Reads `headers` and `headers_file`.
fn headers(webhook: &mut Webhook, fields: &Fields<'_>, reader: &mut Reader<'_>) {
    let mut headers = read_texts(fields, "headers", reader);
    let local = take_secrets(&mut headers, ": ");
    webhook.headers_file = own_file(fields, "headers", "headers_file", WEBHOOK_SECRET, local, reader);
    webhook.headers = headers.into_iter().map(|(name, value)| (name, value.into())).collect();
}

/// Reads words that mean "on" or "off". An empty answer means neither, and no word means both.
fn words(fields: &Fields<'_>, name: &str, others: &[String], reader: &mut Reader<'_>) -> Vec<String> {
    let mut words = Vec::new();
    for (text, at) in reader.texts(fields, name) {
        if text.trim().is_empty() || others.iter().any(|other| other.eq_ignore_ascii_case(text)) {
            reader.findings.error(FindingCode::NotAllowed, &fields.path_of(name), at).with("value", text);
        } else {
            words.push(text.to_owned());
        }
    }
    words
}

/// Checks the webhook together with the nodes that it is for.
pub fn check(fields: &Fields<'_>, settings: &FencingSettings, reader: &mut Reader<'_>) {
    let Some(webhook) = &settings.webhook else { return };
    let path = fields.path_of("webhook");
    let used = |levels: &[Level]| levels::contain(levels, &Level::Webhook);
    let mut all = settings.nodes.values().map(|target| &target.levels).chain([&settings.levels]);
    if settings.enabled && webhook.proves_nothing() && all.any(|levels| used(levels)) {
        reader.findings.warning(FindingCode::NothingProvesOff, &path, fields.place("webhook"));
    }
    let nodes = || settings.nodes.iter().filter(|(name, _)| used(settings.levels_of(name)));
    let texts = [
        ("fence_url", Some(&webhook.fence_url)),
        ("unfence_url", webhook.unfence_url.as_ref()),
        ("status_url", webhook.status_url.as_ref()),
        ("body_template", webhook.body_template.as_ref()),
    ];
    for (key, text) in texts.into_iter().filter_map(|(key, text)| Some((key, text?))) {
        let names = placeholders::names(text.reveal());
        for name in names.iter().filter(|name| !Webhook::PLACEHOLDERS.contains(&name.as_str())) {
            let without = nodes().filter(|(_, target)| !target.parameters.contains_key(name));
            let without: Vec<&str> = without.map(|(node, _)| node.as_str()).collect();
            if without.is_empty() && nodes().next().is_some() {
                continue;
            }
            reader
                .findings
                .error(FindingCode::UnknownPlaceholder, &format!("{path}.{key}"), fields.place("webhook"))
                .with("name", name.as_str())
                .with_some("nodes", Some(without.join(", ")).filter(|nodes| !nodes.is_empty()));
        }
    }
}
