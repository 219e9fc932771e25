//! The messages of alerts, and the state of their targets.

use std::collections::BTreeMap;

use sfha_proto::alert::{AlertStatus, AlertTested, CHAT_MOVED, Trouble, UNKNOWN_TO_MONITOR};
use sfha_proto::status::CheckError;

use super::{Sentence, Tone, check_error, some_of};
use crate::text::t;

const MAX_NAMES: usize = 3;

/// Returns one phrase for each kind of trouble, the most urgent first.
pub fn troubles<'a>(all: impl Iterator<Item = &'a Trouble>) -> Vec<String> {
    let (mut kinds, mut names) = (Vec::new(), BTreeMap::<_, Vec<String>>::new());
    for trouble in all {
        let (kind, name) = match trouble {
            Trouble::Quorum => ("quorum", ""),
            Trouble::Node(name) => ("node", name.as_str()),
            Trouble::Resource(name) => ("resource", name.as_str()),
            Trouble::Check(name) => ("check", name.as_str()),
            Trouble::Drill(_) => ("drill", ""),
            Trouble::Disk(name) => ("disk", name.as_str()),
            Trouble::Space(name) => ("space", name.as_str()),
            Trouble::Copy(name) => ("copy", name.as_str()),
            Trouble::Unprotected(name) => ("unprotected", name.as_str()),
            Trouble::Device => ("device", ""),
            Trouble::Fencing => ("fencing", ""),
        };
        kinds.push(kind);
        names.entry(kind).or_default().push(name.to_owned());
    }
    kinds.dedup();
    kinds
        .into_iter()
        .map(|kind| t!("alert-trouble", kind = kind, names = some_of(names[kind].clone(), MAX_NAMES)))
        .collect()
}

fn error(code: &CheckError) -> String {
    match code.as_str() {
        UNKNOWN_TO_MONITOR => t!("alert-unknown-to-monitor"),
        code if let Some(number) = code.strip_prefix("smtp-") => {
            t!("alert-smtp", code = code, number = number)
        }
        _ => check_error(code),
    }
}

pub fn target(it: &AlertStatus) -> Sentence {
    let name = it.name.as_str();
    match &it.error {
        Some(code) if let Some(chat) = code.as_str().strip_prefix(CHAT_MOVED) => {
            (Tone::Warn, t!("alert-chat-moved", name = name, chat = chat))
        }
        Some(code) => (Tone::Warn, t!("alert-failing", name = name, why = error(code), count = it.waiting)),
        None => (Tone::Good, t!("alert-target", name = name, kind = it.kind.as_str(), count = it.waiting)),
    }
}

pub fn tested(it: &AlertTested) -> Sentence {
    let (name, node) = (it.name.as_str(), it.node.as_str());
    match &it.error {
        _ if !it.tested => (Tone::Warn, t!("alert-untested", name = name, node = node)),
        Some(code) if let Some(chat) = code.as_str().strip_prefix(CHAT_MOVED) => {
            let moved = t!("alert-chat-moved", name = name, chat = chat);
            (Tone::Good, format!("{} {moved}", t!("alert-sent", name = name, node = node)))
        }
        Some(code) => (Tone::Bad, t!("alert-not-sent", name = name, node = node, why = error(code))),
        None => (Tone::Good, t!("alert-sent", name = name, node = node)),
    }
}
