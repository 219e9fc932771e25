//! Escapes for the characters that a terminal would obey or hide.

use sfha_config::text::is_invisible;

/// A value on one line.
pub fn visible(text: &str) -> String {
    escaped(text, |_| false)
}

/// Shortens a misplaced word of a command if it looks like a URL. It may be the URL of an alert, which holds a secret.
pub fn without_url(word: &str) -> String {
    sfha_config::secret_names::secret_of_url(word)
        .map_or_else(|| word.to_owned(), |at| format!("{}…", &word[..at]))
}

/// A line of another program's log. Its colours are dropped, since their escapes would hide the text.
pub fn log_text(text: &str) -> String {
    let mut parts = text.trim_end().split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix('m') {
            Some(rest) => plain.push_str(rest),
            None => plain.extend(["\x1b[", part]),
        }
    }
    visible(&plain.replace('\t', "    "))
}

/// [`visible`] for a whole output, which keeps its lines and the colours.
pub fn harmless(text: &str) -> String {
    const KEPT: [&str; 9] =
        ["\n", "\r\n", "\t", "\x1b[0m", "\x1b[1m", "\x1b[2m", "\x1b[31m", "\x1b[32m", "\x1b[33m"];
    escaped(text, |rest| KEPT.iter().any(|kept| rest.starts_with(kept)))
}

/// The escapes are those of JSON and YAML, so a document keeps its meaning.
fn escaped(text: &str, is_kept: impl Fn(&str) -> bool) -> String {
    let mut out = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        if (c.is_control() || is_invisible(c)) && !is_kept(&text[at..]) {
            out.push_str(&format!("\\u{:04X}", u32::from(c)));
        } else {
            out.push(c);
        }
    }
    out
}
