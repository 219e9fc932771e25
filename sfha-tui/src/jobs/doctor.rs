//! Runs `sfhad doctor`, and turns its observations into sentences.

use std::process::{Command, Stdio};

use serde_json::Value;
use sfha_proto::Failure;
use sfha_proto::doctor::{Diagnosis, Level, Observation};

use super::programs::DAEMON;
use crate::text::arguments::{ABSENT, arguments, text};
use crate::text::format::decimal;
use crate::text::i18n::loader;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

pub fn diagnose(stderr: Stdio) -> Result<Diagnosis, Problem> {
    let output = Command::new(&*DAEMON)
        .arg("doctor")
        .stdin(Stdio::null())
        .stderr(stderr)
        .output()
        .map_err(|error| Problem::program(&DAEMON, &error))?;
    serde_json::from_slice(&output.stdout)
        .map_err(|_| Problem::local("internal", 1, t!("doctor-strange"), Some(t!("doctor-strange-next"))))
}

/// For a window: the summary, then the worst first.
pub fn lines(diagnosis: &Diagnosis) -> Vec<Sentence> {
    let mut findings = Vec::from_iter(&diagnosis.findings);
    findings.sort_by_key(|found| std::cmp::Reverse(found.level));
    let line = |found: &Observation| {
        let Sentences { message, why, next } = sentences(found);
        (tone(found.level), Vec::from_iter([message].into_iter().chain(why).chain(next)).join("\n"))
    };
    [summary(diagnosis)].into_iter().chain(findings.into_iter().map(line)).collect()
}

pub fn summary(diagnosis: &Diagnosis) -> Sentence {
    let count = |level| diagnosis.findings.iter().filter(|found| found.level == level).count();
    let (errors, warnings) = (count(Level::Error), count(Level::Warning));
    let sum = match errors + warnings {
        0 => t!("doctor-well"),
        _ => t!("doctor-sum", errors = errors, warnings = warnings),
    };
    (tone(worst(diagnosis)), sum)
}

pub fn worst(diagnosis: &Diagnosis) -> Level {
    diagnosis.findings.iter().map(|found| found.level).max().unwrap_or(Level::Ok)
}

/// What was found, why it matters, and what to do.
pub struct Sentences {
    pub message: String,
    pub why: Option<String>,
    pub next: Option<String>,
}

pub fn sentences(found: &Observation) -> Sentences {
    let code = found.code.as_str();
    let (loader, id) = (loader(), format!("doctor-{code}"));
    let id = if loader.has(&id) { id } else { "doctor-unknown".to_owned() };
    let mut details = found.details.clone();
    // The only detail with a fraction.
    let ms = details.get("milliseconds").and_then(Value::as_str).and_then(|text| text.parse().ok());
    if let Some(ms) = ms {
        details.insert("milliseconds".to_owned(), decimal(ms, 1).into());
    }
    if let Some(code) =
        details.get("problem").and_then(Value::as_str).map(|code| words::device_problem(&code.into()))
    {
        details.insert("problem".to_owned(), code.into());
    }
    // The sentence of another error.
    if let Some(Ok(failure)) = details.get("error").cloned().map(serde_json::from_value::<Failure>) {
        details.insert("error".to_owned(), Problem::from(failure).message.into());
    }
    let args = arguments(&details, &code);
    let attribute = |name| {
        let there = loader.has_attr(&id, name).then(|| text(loader, &id, Some(name), &args));
        there.filter(|text| !text.contains(ABSENT))
    };
    Sentences { message: text(loader, &id, None, &args), why: attribute("why"), next: attribute("next") }
}

pub fn tone(level: Level) -> Tone {
    match level {
        Level::Ok => Tone::Good,
        Level::Unknown => Tone::Dim,
        Level::Warning => Tone::Warn,
        Level::Error => Tone::Bad,
    }
}
