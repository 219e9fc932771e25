//! The [findings](sfha_proto::findings) as lines for an operator.

use std::cmp::Reverse;

use sfha_proto::findings::{Fault, Finding, Severity, Subject, findings};
use sfha_proto::status::ClusterStatus;

use super::repeats;
use crate::text::words::{self, Sentence, Tone};

/// One sentence about one or several findings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Concern {
    /// [`Tone::Bad`] or [`Tone::Warn`].
    pub tone: Tone,
    pub text: String,
    /// The first of several, if the sentence has more than one.
    pub subject: Subject,
}

/// Describes the findings that are `wanted`, the worst first.
pub fn selected(status: &ClusterStatus, wanted: impl Fn(&Finding<'_>) -> bool) -> Vec<Concern> {
    let mut found = findings(status);
    found.retain(wanted);
    found.sort_by_key(|it| Reverse((it.is_urgent, it.severity)));
    let mut all = Vec::new();
    while !found.is_empty() {
        let first = found.remove(0);
        let mut alike = vec![first.clone()];
        alike.extend(found.extract_if(.., |it| words::findings::are_told_together(&first, it)));
        let subject = match first.fault {
            Fault::NotReady(_, obstacle) => Subject::Node(obstacle.node.clone()),
            _ => first.subject,
        };
        let tone = if first.is_urgent { Tone::Bad } else { Tone::Warn };
        let texts = words::findings::sentences(&alike, status).into_iter();
        all.extend(texts.map(|text| Concern { tone, text, subject: subject.clone() }));
    }
    all
}

/// Describes all that keeps the status from being "All OK".
pub fn concerns(status: &ClusterStatus) -> Vec<Concern> {
    selected(status, |it| it.severity > Severity::Info)
}

/// Describes what is worth knowing even if all is OK, such as what one more failure would bring about.
pub fn risks(status: &ClusterStatus) -> Vec<Concern> {
    // The tables of the status show the findings about single resources and nodes.
    selected(status, |it| it.severity == Severity::Info && it.subject == Subject::Cluster)
}

/// All concerns, then the risks, each in one line.
pub fn concerns_and_risks(status: &ClusterStatus) -> Vec<Concern> {
    let risks = risks(status).into_iter().map(|it| Concern { text: it.text.replace('\n', " "), ..it });
    concerns(status).into_iter().chain(risks).collect()
}

/// Names the containers that stay behind when the resources for which `moves` is true leave their node.
pub fn left_behind(status: &ClusterStatus, moves: impl Fn(&str) -> bool) -> Vec<Sentence> {
    let stays = |it: &Finding<'_>| matches!(&it.fault, Fault::ContainerUncovered(it) if it.vips.iter().any(|it| moves(it)));
    in_short(&selected(status, stays))
}

/// Shortens the concerns for a human reader: what many services have in common takes one line.
pub fn in_short(concerns: &[Concern]) -> Vec<Sentence> {
    repeats::folded(concerns.iter().map(|it| match &it.subject {
        Subject::Service(name) => (Some(name.as_str()), it.tone, it.text.clone()),
        _ => (None, it.tone, it.text.clone()),
    }))
}

#[cfg(test)]
mod tests;
