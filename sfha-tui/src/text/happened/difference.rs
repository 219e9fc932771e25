//! A change of the configuration in words, rather than in the keys and values of the stored state.

use sfha_core::config::spelled;
use sfha_proto::config::EntryKind;
use sfha_proto::history::{Difference, Edit};

use crate::text::words::changes::setting_name;
use crate::text::{format, t};

pub fn phrase(difference: &Difference) -> String {
    let Difference { kind, name, action, field, from, to } = difference;
    let name = name.as_deref().unwrap_or_default();
    let name = match name.split_once(' ').filter(|_| *kind == EntryKind::Constraint) {
        Some((rule, names)) => t!("event-difference-rule", rule = rule, names = names),
        None => name.to_owned(),
    };
    let what = t!("event-difference-of", kind = kind.as_str(), name = name);
    let key = field.as_deref().unwrap_or_default();
    if let ("stopped", Some(to)) = (key, to) {
        return t!("event-difference-stopped", stopped = to.as_str(), what = what);
    }
    let field = setting_name(key);
    let [from, to] = [from, to].map(|text| text.as_deref().map(|text| value(key, text)));
    let with =
        |value: Option<String>| value.map_or_else(|| what.clone(), |value| format!("{what} ({value})"));
    match (action, from, to) {
        (Edit::Added, _, value) => t!("event-difference-added", what = with(value)),
        (Edit::Removed, value, _) => t!("event-difference-removed", what = with(value)),
        (Edit::Changed, Some(from), Some(to)) => {
            t!("event-difference-from-to", field = field, what = what, from = from, to = to)
        }
        (Edit::Changed, None, Some(to)) => t!("event-difference-set", field = field, what = what, to = to),
        (Edit::Changed, Some(from), None) => {
            t!("event-difference-unset", field = field, what = what, from = from)
        }
        (Edit::Changed, None, None) => t!("event-difference-hidden", field = field, what = what),
    }
}

fn value(key: &str, text: &str) -> String {
    match (text, text.parse::<u64>()) {
        (_, Ok(ms)) if key.ends_with("_ms") && ms % 1000 == 0 => format::span(ms / 1000),
        (_, Ok(ms)) if key.ends_with("_ms") => t!("format-millis", n = ms),
        (_, Ok(seconds)) if key.ends_with("_s") => format::span(seconds),
        (_, Ok(bytes)) if key.ends_with(".size") => format::size(bytes),
        ("true", _) => t!("yes"),
        ("false", _) => t!("no"),
        // An entry that is added or removed has no key.
        _ if matches!(key, "unit" | "") => spelled(text, false),
        _ => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn keys_and_values_are_put_into_words() {
        for (field, from, to, expected) in [
            ("stopped", "false", "true", "arrêt du service wiki"),
            ("stopped", "true", "false", "démarrage du service wiki"),
            (
                "start_timeout_ms",
                "1250",
                "120000",
                "délai de démarrage du service wiki (de 1250 ms à 2 minutes)",
            ),
            ("critical", "true", "false", "bascule sur échec du service wiki (de oui à non)"),
            (
                "unit",
                "apache2.service",
                "sfha-compose@srv.wiki.service",
                "unité du service wiki (d’apache2.service à compose:/srv/wiki)",
            ),
            ("new.key", "1", "2", "réglage « new.key » du service wiki (de 1 à 2)"),
        ] {
            let changed = json!({"kind": "service", "name": "wiki", "action": "changed", "field": field, "from": from, "to": to});
            assert_eq!(phrase(&from_value(changed).unwrap()).replace('\u{a0}', " "), expected);
        }
    }
}
