//! Findings in a `config.yml` as sentences, with their line and a correction.

use serde_json::Value;
use sfha_proto::config::{Finding, Severity};
use sfha_proto::documents::ExplainedFinding;
use unicode_width::UnicodeWidthStr;

use crate::text::arguments::{ABSENT, arguments, text};
use crate::text::i18n::loader;
use crate::text::t;

#[cfg(test)]
pub(crate) mod tests;

/// The sentence of a finding, and the correction.
pub fn sentences(finding: &Finding) -> (String, Option<String>) {
    let code = match serde_json::to_value(finding.code) {
        Ok(Value::String(code)) => code,
        _ => "unknown".to_owned(),
    };
    let (loader, id) = (loader(), format!("finding-{code}"));
    let id = if loader.has(&id) { id } else { "finding-unknown".to_owned() };
    let args = arguments(&finding.details, &code);
    let message = text(loader, &id, None, &args);
    let next = loader.has_attr(&id, "next").then(|| text(loader, &id, Some("next"), &args));
    (message, next.filter(|next| !next.contains(ABSENT)))
}

/// A finding with its place, the line, and a caret below the fault.
pub fn block(finding: &Finding, path: &str) -> String {
    let (message, next) = sentences(finding);
    let place = format!("{path}:{}:{}", finding.line, finding.column);
    let place = if finding.key.is_empty() {
        place
    } else {
        format!("{place}  {}", crate::text::escape::visible(&finding.key))
    };
    let head = match finding.severity {
        Severity::Error => t!("finding-head-error", message = message),
        Severity::Warning => t!("finding-head-warning", message = message),
    };
    let mut block = format!("{place}\n  {head}\n");
    let before: String = finding.excerpt.chars().take(finding.column.saturating_sub(1)).collect();
    if !finding.excerpt.trim().is_empty() {
        let number = finding.line.to_string();
        let margin = " ".repeat(number.len());
        block.push_str(&format!("  {number} | {}\n", finding.excerpt));
        block.push_str(&format!("  {margin} | {}^\n", " ".repeat(before.width())));
    }
    if let Some(next) = next {
        block.push_str(&format!("  {next}\n"));
    }
    block
}

/// A finding for scripts, with its sentences.
pub fn explained(finding: &Finding) -> ExplainedFinding<'_> {
    let (message, next) = sentences(finding);
    ExplainedFinding { finding, message, next }
}
