//! Errors as people see them: a sentence, a next step, a code and an exit status.

use serde_json::{Map, Value};
use sfha_proto::config::{Finding, Severity};
use sfha_proto::documents::{ErrorReport, Failed, sorted};
use sfha_proto::{ErrorCode, Failure};

use crate::text::arguments::{ABSENT, arguments, text};
use crate::text::escape::without_url;
use crate::text::finding;
use crate::text::i18n::loader;
use crate::text::t;

#[cfg(test)]
mod tests;

#[derive(Debug, Clone, PartialEq)]
pub struct Problem {
    /// Stable code, for scripts.
    pub code: String,
    pub exit: u8,
    /// What happened and why.
    pub message: String,
    /// What to do next.
    pub next: Option<String>,
    /// The details of the error code.
    pub details: Map<String, Value>,
    /// Results that `--json` prints in the same document.
    pub beside: Box<Map<String, Value>>,
}

/// Why the dashboard refuses an answer or a request, as a whole sentence for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Complaint(pub String);

impl Problem {
    /// An error that only this program makes.
    pub fn local(code: &str, exit: u8, message: String, next: Option<String>) -> Self {
        Self { code: code.to_owned(), exit, message, next, details: Map::new(), beside: Box::default() }
    }

    /// Adds results to the document.
    pub fn beside(self, document: Value) -> Self {
        let Value::Object(beside) = document else { return self };
        Self { beside: Box::new(beside), ..self }
    }

    /// The document of `--json`.
    pub fn json(&self) -> String {
        let error = ErrorReport { code: &self.code, message: &self.message, details: &self.details };
        serde_json::to_string(&Failed { results: &self.beside, error }).unwrap_or_default()
    }

    /// The connection ended before the answer.
    pub fn connection_lost() -> Self {
        Self::local("connection-lost", 1, t!("connection-lost"), Some(t!("connection-lost-next")))
    }

    /// As an answer of the simulated daemon, which lacks some methods.
    pub fn of_demo(self) -> Self {
        if self.is(ErrorCode::UnknownMethod) { Self::not_in_demo() } else { self }
    }

    pub fn not_in_demo() -> Self {
        Self::local("usage", 2, t!("demo-needs-machine"), None)
    }

    /// The daemon uses another version of the protocol.
    pub fn protocol(theirs: u32, version: &str) -> Self {
        let ours = sfha_proto::PROTOCOL;
        let text = t!("protocol-mismatch", theirs = theirs, ours = ours, version = version);
        let mut problem = Self::local("protocol-mismatch", 1, text, Some(t!("protocol-mismatch-next")));
        problem.details.insert("daemon".to_owned(), theirs.into());
        problem.details.insert("client".to_owned(), ours.into());
        problem
    }

    pub fn old_daemon(version: &str) -> Self {
        Self::local(
            "daemon-outdated",
            1,
            t!("daemon-outdated", version = version),
            Some(t!("daemon-outdated-next")),
        )
    }

    pub fn is(&self, code: ErrorCode) -> bool {
        self.code == code.as_str()
    }

    /// Whether the operator cancelled the command: then nothing is wrong.
    pub fn is_choice(&self) -> bool {
        matches!(self.code.as_str(), "cancelled" | "interrupted")
    }

    /// Ctrl-C.
    pub fn interrupted(message: String, next: Option<String>) -> Self {
        Self::local("interrupted", 130, message, next)
    }

    /// A program that could not be run.
    pub fn program(program: &str, cause: &std::io::Error) -> Self {
        let failure =
            Failure::new(ErrorCode::Internal).with("what", program).with("cause", cause.to_string());
        failure.into()
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        let id = format!("error-{}", failure.code.as_str());
        let loader = loader();
        let id = if loader.has(&id) { id } else { "error-unknown".to_owned() };
        let mut failure = failure;
        if let Some(Value::String(name)) =
            failure.details.get_mut("name").filter(|_| failure.code == ErrorCode::NotFound)
        {
            *name = without_url(name);
        }
        let args = arguments(&failure.details, &failure.code.as_str());
        let whole = |text: &String| !text.contains(ABSENT);
        let mut message = text(loader, &id, None, &args);
        if !whole(&message) && loader.has_attr(&id, "bare") {
            message = text(loader, &id, Some("bare"), &args);
        }
        if let Some(found) = failure.details.remove("findings") {
            let (blocks, documents) = findings(&found, &failure.details);
            message = blocks.unwrap_or(message);
            failure.details.insert("findings".to_owned(), documents);
        }
        let next = loader.has_attr(&id, "next").then(|| text(loader, &id, Some("next"), &args)).filter(whole);
        Self {
            code: failure.code.as_str(),
            exit: failure.code.exit_status(),
            message,
            next,
            details: failure.details,
            beside: Box::default(),
        }
    }
}

/// The findings in a `config.yml`: as text, and for scripts.
fn findings(found: &Value, details: &Map<String, Value>) -> (Option<String>, Value) {
    let Ok(found) = serde_json::from_value::<Vec<Finding>>(found.clone()) else {
        return (None, found.clone());
    };
    let path = details.get("path").and_then(Value::as_str).unwrap_or_default();
    let errors = found.iter().filter(|finding| finding.severity == Severity::Error).count();
    let blocks: String = found.iter().map(|finding| format!("\n{}", finding::block(finding, path))).collect();
    let text = format!("{}\n{blocks}", t!("config-invalid", path = path, count = errors));
    (Some(text), found.iter().map(finding::explained).map(sorted).collect())
}
