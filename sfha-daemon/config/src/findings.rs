//! Collects findings, each with the line of the text that it refers to.

use serde_json::{Map, Value};
use sfha_proto::config::{Finding, FindingCode, Severity};

use crate::secret_names::{is_secret_key, secret_of_url};
use crate::text::is_invisible;
use crate::yaml::Mark;

/// Maximum number of reported errors, and of warnings, in case the file is no configuration at all.
pub const MAX_FINDINGS: usize = 100;

/// Maximum length of an excerpt, in characters.
const MAX_EXCERPT: usize = 200;

pub struct Findings<'t> {
    text: &'t str,
    found: Vec<Finding>,
    /// How many of them are errors, or can become errors.
    errors: usize,
    /// Receives the details of findings beyond the limit.
    overflow: Finding,
}

impl<'t> Findings<'t> {
    pub fn new(text: &'t str) -> Self {
        let overflow = Finding {
            severity: Severity::Warning,
            code: FindingCode::Unknown,
            key: String::new(),
            line: 0,
            column: 0,
            excerpt: String::new(),
            details: Map::new(),
        };
        Self { text, found: Vec::new(), errors: 0, overflow }
    }

    /// Reports an error, which makes the file unusable.
    pub fn error(&mut self, code: FindingCode, key: &str, at: Mark) -> Details<'_> {
        self.add(Severity::Error, code, key, at)
    }

    /// Reports a warning.
    pub fn warning(&mut self, code: FindingCode, key: &str, at: Mark) -> Details<'_> {
        self.add(Severity::Warning, code, key, at)
    }

    pub fn add(&mut self, severity: Severity, code: FindingCode, key: &str, at: Mark) -> Details<'_> {
        // Counted apart, so that many warnings cannot hide an error.
        let is_error = severity == Severity::Error || is_unusable(code);
        let count = if is_error { self.errors } else { self.found.len() - self.errors };
        let is_first = || severity == Severity::Error && !self.has_errors();
        if count >= MAX_FINDINGS && !is_long_section(code, key) && !is_first() {
            return Details(&mut self.overflow);
        }
        self.errors += usize::from(is_error);
        self.found.push(Finding {
            severity,
            code,
            key: key.to_owned(),
            line: at.line,
            column: at.column,
            excerpt: excerpt(self.text, at),
            details: Map::new(),
        });
        let last = self.found.len() - 1;
        Details(&mut self.found[last])
    }

    pub fn has_errors(&self) -> bool {
        self.found.iter().any(|finding| finding.severity == Severity::Error)
    }

    pub fn has_error_in(&self, line: usize) -> bool {
        self.found.iter().any(|finding| finding.line == line && finding.severity == Severity::Error)
    }

    /// If sections have too many entries, drops all other findings and returns `true`.
    pub fn keep_only_long_sections(&mut self) -> bool {
        let is_long = |finding: &Finding| is_long_section(finding.code, &finding.key);
        let any = self.found.iter().any(is_long);
        if any {
            self.found.retain(is_long);
            self.errors = self.found.len();
        }
        any
    }

    /// All findings, in the order of the text.
    pub fn into_vec(mut self) -> Vec<Finding> {
        self.found.iter_mut().for_each(hide_misplaced_url);
        self.found.sort_by_key(|finding| (finding.line, finding.column));
        self.found
    }
}

/// Whether [`crate::Checked::strict`] turns this warning into an error.
pub fn is_unusable(code: FindingCode) -> bool {
    matches!(code, FindingCode::BadUrl | FindingCode::NeedsHttps)
}

fn is_long_section(code: FindingCode, key: &str) -> bool {
    code == FindingCode::TooMany && !key.contains('.')
}

/// Adds details to a finding.
pub struct Details<'f>(&'f mut Finding);

impl Details<'_> {
    pub fn with(self, name: &str, value: impl Into<Value>) -> Self {
        self.0.details.insert(name.to_owned(), value.into());
        self
    }

    pub fn with_some(self, name: &str, value: Option<impl Into<Value>>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }
}

/// Cuts the secret part off each URL that the finding would quote. A wrong indentation, colon or comment can put the URL
/// of an alert into any section, so only a finding about a malformed URL keeps its own.
fn hide_misplaced_url(finding: &mut Finding) {
    let is_appended = |text: &str| text.split(' ').skip(1).any(|word| secret_of_url(word).is_some());
    if is_unusable(finding.code)
        && !finding.details.get("value").and_then(Value::as_str).is_some_and(is_appended)
    {
        return;
    }
    let is_of_alerts = finding.key.starts_with("alerts");
    let details = finding.details.iter_mut().filter_map(|(name, value)| match value {
        Value::String(text) if name != "path" => Some(text),
        _ => None,
    });
    for text in details.chain([&mut finding.key, &mut finding.excerpt]) {
        // In the section of alerts, any slash may be that of a URL.
        if let Some(at) = secret_of_url(text).or_else(|| Some(text.find('/').filter(|_| is_of_alerts)? + 1)) {
            text.replace_range(at.., "…");
        }
    }
}

/// The line at a position, without secrets.
fn excerpt(text: &str, at: Mark) -> String {
    let before = &text[..at.offset.min(text.len())];
    let start = before.rfind(['\n', '\r']).map_or(0, |end| end + 1);
    let rest = &text[start..];
    let line = &rest[..rest.find(['\n', '\r']).unwrap_or(rest.len())];
    let user_of_url = after_scheme(line).filter(|at| line[*at..].contains('@'));
    let shown: String = match secret_from(text, start, line).into_iter().chain(user_of_url).min() {
        Some(from) => format!("{}…", &line[..from]),
        None => line.to_owned(),
    };
    // Control characters would affect the terminal.
    shown.chars().take(MAX_EXCERPT).map(|c| if c.is_control() || is_invisible(c) { ' ' } else { c }).collect()
}

/// Start of the secret part of a line: after a secret key, or the whole line if it belongs to a secret key above.
/// That is determined by indentation, which also works for invalid YAML.
fn secret_from(text: &str, start: usize, line: &str) -> Option<usize> {
    if let Some(end) = secret_key(line) {
        // The word that looks like a secret key may be inside a URL, or in a comment after the URL.
        return Some(after_scheme(line).map_or(end, |url| end.min(url)));
    }
    let mut indentation = indent(line);
    for above in text[..start].lines().rev() {
        let blank = above.trim().is_empty() || above.trim_start().starts_with('#');
        if blank || indent(above) >= indentation {
            continue;
        }
        if secret_key(above).is_some() {
            return Some(line.len() - line.trim_start().len());
        }
        indentation = indent(above);
    }
    None
}

/// The position after the `://` of the first URL in a text.
fn after_scheme(text: &str) -> Option<usize> {
    text.find("://").map(|at| at + "://".len())
}

/// Start of the value of a secret key in a line. Any word can be the key, since the colon may be what is missing.
fn secret_key(line: &str) -> Option<usize> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    let mut start = 0;
    for word in line.split(|c| !is_word(c)) {
        let end = start + word.len();
        if is_secret_key(word) {
            return Some(line[end..].find(':').map_or(end, |colon| end + colon + 1));
        }
        start = end + line[end..].chars().next().map_or(0, char::len_utf8);
    }
    None
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str, line: usize) -> String {
        let offset = text.split_inclusive('\n').take(line - 1).map(str::len).sum();
        excerpt(text, Mark { offset, line, column: 1 })
    }

    #[test]
    fn a_misplaced_url_is_not_quoted() {
        for text in [
            "alerts: {URL}",
            "alerts:\n  targets:\nURL: phone",
            "alerts:\n  targets:\n  URL: phone",
            "alerts: {targets: {URL: a, URL: b}}",
            "alerts:\n  language: en\n    URL",
            "cluster:\n  name: prod\n    URL",
            "alerts:\n  targets:\n    a.example/hush: phone",
            "cluster:\n  name: prod\n# alerts:\n#  targets:\n    phone: URL",
            "cluster:\n  name: prod\n  phone: URL",
            "alert:\n  targets:\n\tphone: URL",
            "vips:\n  - URL",
            "phone: 192.0.2.1/hush",
        ] {
            let hidden = if text.contains("URL") { "https://…" } else { "…" };
            let text = text.replace("URL", "https://a.example/hush");
            let found = format!("{:?}", crate::check(&text, &crate::Context::default()).findings);
            assert!(found.contains(hidden) && !found.contains("hush"), "{found}");
        }
    }

    #[test]
    fn an_address_with_a_wrong_prefix_is_quoted_whole() {
        for address in ["192.0.2.1/33", "192.0.2.1/255.255.255.0", "192.0.2.1/2x"] {
            let text = format!("vips:\n  - name: web\n    address: {address}");
            let found = format!("{:?}", crate::check(&text, &crate::Context::default()).findings);
            assert!(found.contains(address) && !found.contains('…'), "{found}");
        }
    }

    #[test]
    fn an_excerpt_never_shows_a_secret() {
        let text = "stonith:\n  proxmox:\n    token_id: a@pam!b\n    token_secret: hush\n    pve_node: pve\n  \
                    webhook:\n    headers:\n      # comment\n      Authorization: hush\n    body_template: >\n      hush\n\
                    vips: [\n";
        for line in 1..=12 {
            assert!(!shown(text, line).contains("hush"), "{line}: {}", shown(text, line));
        }
        assert_eq!(shown(text, 3), "    token_id: a@pam!b");
        assert_eq!(shown(text, 4), "    token_secret:…");
        assert_eq!(shown(text, 5), "    pve_node: pve");
        assert_eq!(shown(text, 9), "      Authorization:…");
        assert_eq!(shown(text, 12), "vips: [");
        assert_eq!(shown("{url: http://me:hush@x/, token: hush}", 1), "{url: http://…");
        assert_eq!(
            shown("stonith: {proxmox: {token_secret: hush}}", 1),
            "stonith: {proxmox: {token_secret:…"
        );
    }
}
