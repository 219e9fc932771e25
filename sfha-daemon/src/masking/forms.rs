//! Finds secrets in texts, in every form that programs and protocols give them.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use serde_json::Value;
use zeroize::Zeroizing;

use super::mask::{HIDDEN, is_secret_variable, url_password};

/// Shorter secrets are not searched for, because they would match other text.
const MIN_SECRET_BYTES: usize = 8;

/// A shorter one that is known to be a password is still hidden as a whole word, from this length on.
const MIN_WORD_BYTES: usize = 4;

/// Words of this length in a URL count as keys even without a digit.
const MIN_KEY_BYTES: usize = 16;

/// The forms of all secrets of a node, without white space.
#[derive(Default)]
pub struct Forms(Vec<Zeroizing<String>>);

impl Forms {
    /// Adds a password, a key or a URL with one.
    pub fn add_text(&mut self, text: &str) {
        let text = text.trim();
        if text.len() < MIN_SECRET_BYTES {
            return;
        }
        let quoted = Value::from(text).to_string();
        self.add(&quoted[1..quoted.len() - 1]);
        self.add(text);
        self.add(&percent(text, |byte| format!("%{byte:02X}")));
        self.add(&percent(text, |byte| format!("%{byte:02x}")));
        self.add_bytes(text.as_bytes());
        if let Some((_, address)) = text.split_once("://") {
            let path = address.split_once('/').map(|(_, path)| path).unwrap_or_default();
            self.add(path);
            path.split(['/', '?', '&', '='])
                .filter(|part| is_key_like(part))
                .for_each(|part| self.add_text(part));
        }
    }

    /// Adds what is secret in a variable of an application.
    pub fn add_variable(&mut self, name: &str, value: &str) {
        let is_switch = ["true", "false", "none", "null"].contains(&value.to_lowercase().as_str());
        if is_secret_variable(name) && !is_switch && !is_path(value) {
            self.add_password(value);
        }
        let is_no_user = |it: &&str| value.contains(&format!(":{it}@")) || is_key_like(it);
        value
            .split_whitespace()
            .filter_map(url_password)
            .filter(is_no_user)
            .for_each(|it| self.add_password(it));
    }

    /// Adds a text that is certainly secret. A log has each of its lines in an entry of its own.
    pub fn add_password(&mut self, text: &str) {
        for line in text.lines().map(str::trim) {
            self.add_text(line);
            if (MIN_WORD_BYTES..MIN_SECRET_BYTES).contains(&line.len()) {
                self.0.push(Zeroizing::new(line.split_whitespace().collect()));
            }
        }
    }

    /// Adds a binary key.
    pub fn add_bytes(&mut self, bytes: &[u8]) {
        let hex = bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        self.add(&hex.to_uppercase());
        self.add(&hex);
        // Encoded together with other text, such as `user:password`, a secret can begin at any third byte.
        for before in 0..3 {
            let whole = Zeroizing::new([vec![0; before], bytes.to_vec()].concat());
            // Characters with 6 bits each that depend on the secret alone.
            let (first, end) = ((before * 8).div_ceil(6), whole.len() * 8 / 6);
            for encoded in [STANDARD_NO_PAD.encode(&*whole), URL_SAFE_NO_PAD.encode(&*whole)] {
                self.add(&Zeroizing::new(encoded)[first..end]);
            }
        }
    }

    fn add(&mut self, form: &str) {
        let form: Zeroizing<String> = Zeroizing::new(form.split_whitespace().collect());
        if form.len() >= MIN_SECRET_BYTES && !self.0.contains(&form) {
            self.0.push(form);
        }
    }

    /// Replaces the secrets in a text, also those that are broken into several lines.
    #[must_use]
    pub fn hide(&self, text: &str) -> String {
        // A journal repeats its prefix on every line.
        self.hide_joined(&self.hide_joined(text, |_| 0), message_start)
    }

    /// `start` returns where the content of a line begins.
    fn hide_joined(&self, text: &str, start: impl Fn(&str) -> usize) -> String {
        let mut joined = String::with_capacity(text.len());
        // Position in `text` of each byte of `joined`.
        let mut origins = Vec::with_capacity(text.len());
        let mut line_start = 0;
        for line in text.split_inclusive('\n') {
            let from = start(line);
            for (at, c) in line[from..].char_indices().filter(|(_, c)| !c.is_whitespace()) {
                joined.push(c);
                origins.extend((0..c.len_utf8()).map(|byte| line_start + from + at + byte));
            }
            line_start += line.len();
        }
        let is_word = |(from, to): (usize, usize)| {
            !text[..from].ends_with(char::is_alphanumeric) && !text[to..].starts_with(char::is_alphanumeric)
        };
        let found = |form: &Zeroizing<String>| -> Vec<(usize, usize)> {
            let matches = joined.match_indices(form.as_str());
            let ranges = matches.map(|(at, form)| (origins[at], origins[at + form.len() - 1] + 1));
            ranges.filter(|range| form.len() >= MIN_SECRET_BYTES || is_word(*range)).collect()
        };
        let mut ranges: Vec<(usize, usize)> = self.0.iter().flat_map(found).collect();
        ranges.sort_unstable();
        let (mut out, mut end) = (String::with_capacity(text.len()), 0);
        for (from, to) in ranges {
            if from >= end {
                out.push_str(&text[end..from]);
                out.push_str(HIDDEN);
            }
            end = end.max(to);
        }
        out + &text[end..]
    }
}

/// The end of a journal's prefix: `Jan 01 00:00:00.000000 node1 sfhad[123]: `.
fn message_start(line: &str) -> usize {
    let prefix = line.find("]: ").filter(|end| line[..*end].split(' ').count() == 5);
    prefix.map_or(0, |end| end + 3)
}

/// Whether a part of a longer text could be a key, and is unlikely to be an ordinary word.
pub fn is_key_like(word: &str) -> bool {
    let has_digit = word.contains(|c: char| c.is_ascii_digit());
    word.len() >= if has_digit { MIN_SECRET_BYTES } else { MIN_KEY_BYTES }
}

/// Paths are common as arguments and parameters, and useful in the log.
pub fn is_path(text: &str) -> bool {
    text.starts_with('/') && Path::new(text).exists()
}

fn percent(text: &str, escape: impl Fn(u8) -> String) -> Zeroizing<String> {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    Zeroizing::new(
        text.bytes()
            .map(|byte| if plain(byte) { char::from(byte).to_string() } else { escape(byte) })
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::engine::general_purpose::STANDARD;

    #[test]
    fn a_secret_is_hidden_in_every_form() {
        let secret = "pa+s/w0rd \"é\"!";
        let mut forms = Forms::default();
        forms.add_text(secret);
        forms.add_text("https://hooks.example.com/services/T0/B0/0123456789abcdef");
        for (form, text) in [
            ("plain", secret.to_owned()),
            ("JSON", Value::from(secret).to_string()),
            ("URL", "pa%2Bs%2Fw0rd%20%22%C3%A9%22%21".to_owned()),
            ("URL in lower case", "pa%2bs%2fw0rd%20%22%c3%a9%22%21".to_owned()),
            ("base64", STANDARD.encode(secret)),
            ("basic authentication", STANDARD.encode(format!("root:{secret}"))),
            ("basic authentication, another length", STANDARD.encode(format!("admin:{secret}"))),
            ("base64 for URLs", URL_SAFE_NO_PAD.encode(format!("u:{secret}"))),
            ("hexadecimal", secret.bytes().map(|byte| format!("{byte:02X}")).collect()),
            ("continued on the next line", secret.replace("w0", "w\n       0")),
            (
                "continued in the next message",
                secret.replace("w0", "w\nJan 01 00:00:00.000000 node1 sfhad[123]: 0"),
            ),
            ("URL of a webhook", "https://hooks.example.com/services/T0/B0/0123456789abcdef".to_owned()),
            ("path of a webhook", "/services/T0/B0/0123456789abcdef".to_owned()),
            ("key of a webhook", "0123456789abcdef".to_owned()),
        ] {
            let hidden = forms.hide(&format!("before {text} after"));
            assert!(hidden.starts_with("before ") && hidden.ends_with(" after"), "{form}: {hidden}");
            // What depends on neighbouring bytes stays: a few characters at both ends.
            let rest = hidden.replace(HIDDEN, "");
            assert!(hidden.contains(HIDDEN) && rest.len() <= "before  after".len() + 12, "{form}: {hidden}");
        }
    }

    #[test]
    fn only_the_secret_variables_of_an_application_are_hidden() {
        let mut forms = Forms::default();
        for (name, value) in [
            ("DB_PASS", "hush"),
            ("TLS_KEY", "first-line\nsecond-line"),
            ("DATABASE", "mysql://app:in-the-url@db"),
            ("USE_TOKEN", "true"),
            ("MODE", "production"),
            ("CACHE", "redis://production@cache"),
        ] {
            forms.add_variable(name, value);
        }
        assert_eq!(forms.hide("hush, second-line, in-the-url"), [HIDDEN; 3].join(", "));
        assert_eq!(forms.hide("hushed true production"), "hushed true production");
    }

    #[test]
    fn other_text_stays() {
        let mut forms = Forms::default();
        forms.add_text("short");
        forms.add_text("https://hooks.example.com/services/x");
        let text = "short services\n  on hooks.example.com ]: é\n";
        assert_eq!(forms.hide(text), text);
    }
}
