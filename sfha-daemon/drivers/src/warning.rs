//! The lines `warning CODE NAMES` of `position`.

use std::collections::BTreeSet;
use std::fmt::Display;

use sfha_proto::replication::CopyWarningCode;

const MAX_NAMED: usize = 5;

/// Prints nothing without names.
pub fn warn(code: &CopyWarningCode, names: impl IntoIterator<Item = impl Display>) {
    let on_one_line = names.into_iter().map(|name| name.to_string().replace(char::is_control, " "));
    let mut names = Vec::from_iter(on_one_line.collect::<BTreeSet<_>>());
    if names.len() > MAX_NAMED {
        let more = names.drain(MAX_NAMED..).count();
        names.push(format!("+{more}"));
    }
    if !names.is_empty() {
        println!("warning {code} {}", names.join(", "));
    }
}
