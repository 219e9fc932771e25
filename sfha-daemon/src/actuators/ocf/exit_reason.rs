//! Why an agent could not start its service (OCF resource agent API, `OCF_EXIT_REASON_PREFIX`).

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sfha_core::config::resources::Service;

use crate::io::program;

const PREFIX: &str = "ocf-exit-reason:";

const MAX_CHARACTERS: usize = 200;

/// Shorter values are no secrets, and would match parts of words.
const SHORTEST_HIDDEN: usize = 4;

const JOURNAL_TIMEOUT: Duration = Duration::from_secs(10);

/// The first reason in the journal of the service since `began`. Later ones are from the cleanup.
pub async fn exit_reason(service: &Service, began: SystemTime) -> Option<String> {
    let since = format!("--since=@{:.6}", began.duration_since(UNIX_EPOCH).ok()?.as_secs_f64());
    // Without it the agent's last lines may be missing.
    let _ = program::output(&["journalctl", "--sync"], JOURNAL_TIMEOUT).await;
    let words = ["journalctl", "--output=cat", "--lines=500", &since, "--unit", &service.unit];
    find(&program::output(&words, JOURNAL_TIMEOUT).await.ok()?, &service.parameters)
}

/// Users who may only read get the status, so each value of a parameter is replaced by its name.
fn find(journal: &str, parameters: &BTreeMap<String, String>) -> Option<String> {
    let mut reason = journal.lines().find_map(|line| line.strip_prefix(PREFIX))?.trim().to_owned();
    let lines =
        parameters.iter().flat_map(|(name, value)| value.lines().map(move |line| (name, line.trim())));
    let mut hidden: Vec<_> = lines.filter(|(_, value)| value.len() >= SHORTEST_HIDDEN).collect();
    hidden.sort_by_key(|(_, value)| std::cmp::Reverse(value.len()));
    for (name, value) in hidden {
        reason = reason.replace(value, &format!("${name}"));
    }
    Some(reason.chars().filter(|c| !c.is_control()).take(MAX_CHARACTERS).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_reason_is_shown_without_the_values_of_parameters() {
        let parameters = [("user", "repl"), ("passwd", "replica-1"), ("retries", "1")];
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let journal =
            "Starting\nocf-exit-reason:Error 1: repl/replica-1 refused\x1b\nocf-exit-reason:no PID file\n";
        assert_eq!(find(journal, &parameters).unwrap(), "Error 1: $user/$passwd refused");
        assert_eq!(find("Starting\n", &parameters), None);
    }
}
