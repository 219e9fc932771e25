//! Texts for people, with [placeholders].

use sfha_core::config::placeholders;

/// Whether the text is meant to be JSON.
#[must_use]
pub fn is_json(template: &str) -> bool {
    // "{{text}}" and "[sfha] {{text}}" are plain text.
    let is_value = |text: &str| text.starts_with(['{', '[', '"', ']']) && !text.starts_with("{{");
    let text = template.trim_start();
    match text.strip_prefix('[') {
        Some(rest) => is_value(rest.trim_start()),
        None => text.starts_with('{') && is_value(text),
    }
}

/// Replaces every placeholder. In JSON the values are escaped; elsewhere each stays on one line, so that none can add
/// a header to a message.
#[must_use]
pub fn fill(template: &str, value: impl Fn(&str) -> String) -> String {
    let escape = if is_json(template) { in_json } else { on_one_line };
    // Every name has a value.
    placeholders::fill(template, |name| Some(escape(&value(name)))).unwrap_or_default()
}

fn in_json(value: &str) -> String {
    let quoted = serde_json::Value::from(value).to_string();
    quoted.strip_circumfix('"', '"').unwrap_or_default().to_owned()
}

fn on_one_line(value: &str) -> String {
    value.chars().map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_escaped_as_the_text_around_them_wants() {
        let value = |name: &str| format!("{name} \"x\"\n\\");
        assert_eq!(fill("Subject: {{kind}}!", value), "Subject: kind \"x\" \\!");
        let json = fill(" {\"a\": {\"text\": \"{{node}}\"}}", value);
        let read: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(read["a"]["text"], "node \"x\"\n\\");
        assert_eq!(fill("[\"{{a}}\"]", |_| "\"\"".to_owned()), "[\"\\\"\\\"\"]");
    }

    #[test]
    fn only_what_begins_like_json_is_json() {
        for text in ["{\"a\": 1}", " [{\"a\": \"{{text}}\"}]", "[\"{{text}}\"]", "{}"] {
            assert!(is_json(text), "{text}");
        }
        for text in ["{{text}}", "[sfha] {{text}}", "[{{cluster}}] {{text}}", "Subject: {{kind}}", "", "["] {
            assert!(!is_json(text), "{text}");
        }
    }
}
