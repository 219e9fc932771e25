//! The formats of `token_file`. Errors never quote the file.

use sfha_proto::Secret;

use crate::context::Context;
use crate::{CarrierError, Kind, Result};

pub fn expected(what: &str) -> CarrierError {
    CarrierError::new(Kind::Credentials, format!("expected {what}"))
}

/// The lines that are neither blank nor comments. A `#` later in a line may be part of a password.
pub fn lines(cx: &Context) -> impl Iterator<Item = &str> {
    let text = cx.setup.secret.as_ref().map_or("", |secret| secret.reveal());
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with(['#', ';']))
}

pub fn token(cx: &Context) -> Result<Secret<String>> {
    let mut lines = lines(cx);
    match (lines.next(), lines.next()) {
        (Some(token), None) if token.bytes().all(|byte| byte.is_ascii_graphic()) => Ok(cx.hide(token)),
        _ => Err(expected("one line with the token")),
    }
}

/// One section of a file of `key=value` lines.
pub struct Profile<'a> {
    cx: &'a Context,
    name: &'a str,
    entries: Vec<(&'a str, &'a str)>,
}

impl<'a> Profile<'a> {
    /// The section that has this key. If several do: the one that `endpoint` names (OVHcloud), or `default` (AWS).
    pub fn with(cx: &'a Context, key: &str) -> Result<Self> {
        let mut all = vec![Self { cx, name: "default", entries: Vec::new() }];
        for line in lines(cx) {
            if let Some(name) = line.strip_circumfix('[', ']') {
                all.push(Self { cx, name: name.trim(), entries: Vec::new() });
            } else if let (Some((key, value)), Some(last)) = (line.split_once('='), all.last_mut()) {
                last.entries.push((key.trim(), value.trim()));
            }
        }
        let preferred = all.iter().find_map(|profile| profile.value("endpoint")).unwrap_or("default");
        all.retain(|profile| profile.value(key).is_some());
        if all.len() > 1 {
            let found = all.into_iter().find(|profile| profile.name == preferred);
            return found.ok_or_else(|| expected("one profile, or a default one"));
        }
        all.pop().ok_or_else(|| expected(&format!("{key}=")))
    }

    fn value(&self, key: &str) -> Option<&'a str> {
        let found = self.entries.iter().find(|(name, _)| name.eq_ignore_ascii_case(key));
        found.map(|(_, value)| *value).filter(|value| !value.is_empty())
    }

    pub fn get(&self, key: &str) -> Result<Secret<String>> {
        self.value(key).map(|value| self.cx.hide(value)).ok_or_else(|| expected(&format!("{key}=")))
    }
}
