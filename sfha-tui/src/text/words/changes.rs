//! What a change of settings does.

use std::collections::BTreeSet;

use serde_json::Value;
use sfha_config::reference::{KeyInfo, Kind};
use sfha_config::values::{duration, duration_text};
use sfha_core::config::replicas::Driver;
use sfha_proto::config::{Change, EntryKind};

use super::Tone;
use crate::text::escape::visible;
use crate::text::{format, t};

/// One line for each value that differs. An entry is named unless it is the only one and stays.
pub fn lines(changes: &[Change]) -> Vec<(Tone, String)> {
    let (sections, mut lines) = (sfha_config::sections(), Vec::new());
    for change in changes {
        let what = entry(change);
        match (&change.from, &change.to) {
            (_, None) => {
                lines.push((Tone::Warn, t!("change-removed", what = what)));
                continue;
            }
            (None, _) => lines.push((Tone::Good, t!("change-added", what = what))),
            _ if changes.len() > 1 => lines.push((Tone::Dim, what)),
            _ => {}
        }
        let section = match change.kind {
            EntryKind::Vip => "vips[]",
            EntryKind::Service => "services[]",
            EntryKind::HealthCheck => "health_checks[]",
            _ => change.kind.as_str(),
        };
        let keys = sections.iter().find(|(path, _)| path == section).map_or(&[][..], |(_, keys)| keys);
        let found = match (&change.from, &change.to) {
            (from, to) if from == to => vec![t!("change-secret")],
            (from, Some(to)) if to.is_object() => differences("", keys, from.as_ref(), to),
            (from, to) => vec![replaced(section, shown(from.as_ref()), shown(to.as_ref()))],
        };
        lines.extend(found.into_iter().map(|text| (Tone::Plain, visible(&text))));
    }
    lines
}

/// A warning if clients may notice the changes.
pub fn interruption(changes: &[Change]) -> Option<String> {
    changes.iter().find_map(|change| {
        let (from, to, name) = (change.from.as_ref()?, change.to.as_ref()?, change.name.as_str());
        let differs = |keys: &[&str]| keys.iter().any(|key| from.pointer(key) != to.pointer(key));
        let is_secret_parameter = from == to && to.get("parameters").is_some();
        if differs(&["/replicas/folders"]) {
            Some(t!("change-imports", name = name))
        } else if is_secret_parameter || differs(&["/parameters", "/ip", "/cidr", "/interface"]) {
            Some(t!("change-restarts", name = name))
        } else {
            differs(&["/prefer", "/only", "/with"]).then(|| t!("change-moves", name = name))
        }
    })
}

/// What happens to each service that the changes remove.
pub fn removals(changes: &[Change]) -> impl Iterator<Item = String> {
    changes.iter().filter(|it| it.kind == EntryKind::Service && it.to.is_none()).map(|change| {
        let driver = change.from.as_ref().and_then(|it| it.pointer("/replicas/driver"));
        match driver.is_some_and(|it| it != "volume") {
            true => t!("plan-database-remove", name = change.name.as_str()),
            false => t!("plan-service-remove", name = change.name.as_str()),
        }
    })
}

/// Such as "VIP web".
pub fn entry(change: &Change) -> String {
    format!("{} {}", t!("change-kind", kind = change.kind.as_str()), change.name).trim_end().to_owned()
}

/// The words for a key of `config.yml` or of the stored state. One without words is quoted.
pub fn setting_name(key: &str) -> String {
    let (section, inner) = key.split_once('.').unwrap_or(("", key));
    if matches!(section, "check" | "healthcheck") {
        return t!("change-of-check", what = setting_name(inner));
    }
    let word = match section {
        "" | "probe" | "replicas" => inner.trim_start_matches("volume."),
        _ => "",
    };
    t!("setting-name", field = word.trim_end_matches("_ms").trim_end_matches("_s"), key = key)
}

/// Compares two maps that have these keys.
fn differences(prefix: &str, keys: &[KeyInfo], from: Option<&Value>, to: &Value) -> Vec<String> {
    let maps = from.into_iter().chain([to]).filter_map(Value::as_object);
    let mut names = Vec::from_iter(maps.flat_map(|map| map.keys()).collect::<BTreeSet<_>>());
    names.sort_by_key(|name| keys.iter().position(|key| key.name == *name));
    let mut lines = Vec::new();
    for name in names {
        let (path, key) = (format!("{prefix}{name}"), keys.iter().find(|key| key.name == name));
        if to[name].is_object() {
            let inner = match key.map(|key| &key.kind) {
                Some(Kind::Section(inner)) => inner.as_slice(),
                _ => &[],
            };
            lines.extend(differences(
                &format!("{path}."),
                inner,
                from.and_then(|it| it.get(name)),
                &to[name],
            ));
            continue;
        }
        match (from.map(|from| setting(from, name, key)), setting(to, name, key)) {
            (None, new) => lines.push(t!("change-new-value", key = setting_name(&path), to = new)),
            (Some(old), new) if old != new => lines.push(replaced(&path, old, new)),
            _ => {}
        }
    }
    lines
}

fn replaced(key: &str, from: String, to: String) -> String {
    t!("change-value", key = setting_name(key), from = from, to = to)
}

/// The value of a key, or its default.
fn setting(map: &Value, name: &str, key: Option<&KeyInfo>) -> String {
    let default = match map["driver"].as_str().and_then(Driver::parse) {
        Some(driver) if name == "max_lag" => Some(duration_text(driver.default_max_lag_ms())),
        _ => key.and_then(|key| key.default.clone()).filter(|it| it != "[]" && it != "{}"),
    };
    let text = shown(map.get(name).or(default.map(Value::from).as_ref()));
    match duration(&text).filter(|_| key.is_some_and(|key| matches!(key.kind, Kind::Duration(_)))) {
        Some(time) if time.subsec_millis() == 0 => format::span(time.as_secs()),
        Some(time) => t!("format-millis", n = time.as_millis().to_string()),
        None => text,
    }
}

fn shown(value: Option<&Value>) -> String {
    match value {
        None => t!("change-none"),
        Some(Value::String(text)) => text.clone(),
        Some(Value::Array(items)) => Vec::from_iter(items.iter().map(Some).map(shown)).join(", "),
        // A check is known by its target, any other section by its keys.
        Some(Value::Object(map)) => match ["url", "target", "type"].iter().find_map(|key| map.get(*key)) {
            None => Vec::from_iter(map.keys().cloned()).join(", "),
            target => shown(target),
        },
        Some(other) => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::text::i18n::{self, Lang};

    #[test]
    fn a_removal_says_what_stops() {
        i18n::set(Lang::English);
        let removal = |driver| {
            let from = Some(json!({"replicas": {"driver": driver}}));
            Change { kind: EntryKind::Service, name: "a".into(), from, to: None }
        };
        let kept = Change { to: Some(json!({})), ..removal("volume") };
        let said = Vec::from_iter(removals(&[removal("volume"), kept, removal("redis")]));
        assert!(
            matches!(&said[..], [app, db] if app.contains("is stopped") && db.contains("plain server")),
            "{said:?}"
        );
    }

    #[test]
    fn only_differences_are_shown_and_an_absent_key_has_its_default() {
        i18n::set(Lang::English);
        let from = json!({"unit": "a.service", "critical": false, "only": ["n1", "n2"], "replicas": {"driver": "volume"}});
        let to = json!({"unit": "a.service", "restarts": 3, "start_timeout": "1m 30s",
            "replicas": {"driver": "volume", "max_lag": "10s"}, "healthcheck": {"url": "http://h/\x1b"}});
        let change = Change { kind: EntryKind::Service, name: "a".into(), from: Some(from), to: Some(to) };
        assert_eq!(
            Vec::from_iter(lines(&[change]).into_iter().map(|(_, text)| text)),
            [
                "lag limit: 2 minutes → 10 s",
                "allowed nodes: n1, n2 → (none)",
                "restarts: 0 → 3",
                "start timeout: 30 s → 90 s",
                r"health check, URL: http://h/\u001B",
            ]
        );
    }
}
