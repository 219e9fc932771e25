//! `sfha doctor`

use std::process::Stdio;

use serde_json::Value;
use sfha_proto::doctor::{Diagnosis, Level};
use sfha_proto::documents::{Doctor, ExplainedObservation, sorted};

use super::show;
use crate::cli::Global;
use crate::jobs::doctor::{Sentences, diagnose, sentences, summary, tone, worst};
use crate::text::arguments::ABSENT;
use crate::text::paint::Paint;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

/// Prints the diagnosis. The exit status is 1 if something does not work.
pub fn run(global: &Global) -> Result<(), Problem> {
    let diagnosis = diagnose(Stdio::inherit())?;
    show(global, &document(&diagnosis), |_, paint| render(&diagnosis, paint))?;
    match worst(&diagnosis) {
        // The error is on standard output already.
        Level::Error => std::process::exit(1),
        Level::Ok | Level::Unknown | Level::Warning => Ok(()),
    }
}

fn document(diagnosis: &Diagnosis) -> Value {
    let findings = diagnosis.findings.iter().map(|found| {
        let Sentences { message, why, next } = sentences(found);
        ExplainedObservation {
            level: found.level,
            code: found.code,
            message,
            why,
            next,
            details: &found.details,
        }
    });
    sorted(Doctor {
        schema: diagnosis.schema,
        version: &diagnosis.version,
        node: diagnosis.node.as_deref(),
        worst: worst(diagnosis),
        findings: findings.collect(),
    })
}

fn render(diagnosis: &Diagnosis, paint: Paint) -> String {
    let node = diagnosis.node.as_deref().unwrap_or(ABSENT);
    let head = t!("doctor-head", node = node, version = diagnosis.version.as_str());
    let mut out = format!("{}\n\n", paint.bold(&head));
    for found in &diagnosis.findings {
        let tone = tone(found.level);
        let Sentences { message, why, next } = sentences(found);
        out.push_str(&format!("{} {message}\n", paint.mark(tone)));
        if let Some(why) = why {
            out.push_str(&format!("  {}\n", paint.tone(Tone::Dim, &why)));
        }
        if let Some(next) = next {
            let arrow = if paint.utf8 { "→" } else { ">" };
            out.push_str(&format!("  {arrow} {}\n", next.replace('\n', "\n    ")));
        }
    }
    let (tone, sum) = summary(diagnosis);
    out.push_str(&format!("\n{} {sum}\n", paint.mark(tone)));
    out
}

#[cfg(test)]
mod tests;
