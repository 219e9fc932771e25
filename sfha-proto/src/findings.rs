//! The one answer to "what is wrong?". The status, the console, alerts, metrics and the doctor only filter and show it.

mod cluster;
mod fault;
mod next_failure;
mod resources;
#[cfg(test)]
mod tests;
mod uncovered;

use schemars::JsonSchema;
use serde::Serialize;

pub use self::fault::{Fault, FindingCode, Remedy};
pub use self::uncovered::Uncovered;
use crate::status::ClusterStatus;

#[derive(Debug, Clone, PartialEq)]
pub struct Finding<'a> {
    pub subject: Subject,
    pub fault: Fault<'a>,
    pub severity: Severity,
    /// An operator has to act now. An outage that the cluster ends by itself is an error, but is not urgent.
    pub is_urgent: bool,
}

/// What a finding is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    Cluster,
    Mesh,
    Fencing,
    Node(String),
    Vip(String),
    Service(String),
    Check(String),
    Container(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// The status can be "All OK" in spite of it.
    Info,
    Warning,
    /// Something is out of service, even if the cluster is about to mend it.
    Error,
}

/// A finding as programs get it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ListedFinding {
    pub code: FindingCode,
    pub severity: Severity,
    /// The name of the node, resource, health check or container that it is about, or else that of the cluster.
    pub subject: String,
    /// A command that mends it. Absent if sfha knows of none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

/// Returns all findings, each cause before its effects.
#[must_use]
pub fn findings(status: &ClusterStatus) -> Vec<Finding<'_>> {
    let mut found = Findings(Vec::new());
    cluster::find_causes(status, &mut found);
    resources::find(status, &mut found);
    cluster::find_others(status, &mut found);
    next_failure::find(status, &mut found);
    uncovered::find(status, &mut found);
    found.0
}

/// The highest severity among the findings. "All OK" means that it is [`Severity::Info`].
#[must_use]
pub fn verdict(status: &ClusterStatus) -> Severity {
    findings(status).iter().map(|it| it.severity).max().unwrap_or(Severity::Info)
}

/// The findings for JSON and for the metrics. Those that only differ in their details are listed once.
#[must_use]
pub fn listed(status: &ClusterStatus) -> Vec<ListedFinding> {
    let mut all = Vec::new();
    for Finding { subject, fault, severity, .. } in findings(status) {
        let subject = match subject {
            Subject::Cluster | Subject::Mesh | Subject::Fencing => status.cluster.clone(),
            Subject::Node(name)
            | Subject::Vip(name)
            | Subject::Service(name)
            | Subject::Check(name)
            | Subject::Container(name) => name,
        };
        let remedy = fault.remedy().map(|it| it.to_string());
        let finding = ListedFinding { code: fault.code(), severity, subject, remedy };
        if !all.contains(&finding) {
            all.push(finding);
        }
    }
    all
}

impl Severity {
    /// The severity as in JSON.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Info => "info",
            Self::Warning => "warning",
            Self::Error => "error",
        }
    }
}

/// What the rules have found so far.
struct Findings<'a>(Vec<Finding<'a>>);

impl<'a> Findings<'a> {
    fn add(&mut self, subject: &Subject, fault: Fault<'a>, severity: Severity, is_urgent: bool) {
        self.0.push(Finding { subject: subject.clone(), fault, severity, is_urgent });
    }

    fn error(&mut self, subject: &Subject, fault: Fault<'a>) {
        self.add(subject, fault, Severity::Error, true);
    }

    fn warning(&mut self, subject: &Subject, fault: Fault<'a>) {
        self.add(subject, fault, Severity::Warning, false);
    }

    fn info(&mut self, subject: &Subject, fault: Fault<'a>) {
        self.add(subject, fault, Severity::Info, false);
    }
}
