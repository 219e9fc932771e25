//! Fills the messages whose ids are made at run time with the details of a code.

use std::borrow::Cow;
use std::collections::HashMap;

use fluent_bundle::FluentValue;
use i18n_embed::fluent::FluentLanguageLoader;
use jiff::Timestamp;
use serde_json::{Map, Value};

use crate::text::escape::visible;
use crate::text::format::{self, moment};
use crate::text::t;
use crate::text::words::{carrier, copies, readiness};

/// The value of a detail that was not sent. Sentences have variants for it; one that would show it is replaced by its
/// attribute `bare`.
pub const ABSENT: &str = "no-value";

pub type Arguments = HashMap<Cow<'static, str>, FluentValue<'static>>;

/// A message, or an attribute of it.
pub fn text(loader: &FluentLanguageLoader, id: &str, attribute: Option<&str>, args: &Arguments) -> String {
    let args = args.iter().map(|(name, value)| (name.as_ref(), value.clone())).collect();
    match attribute {
        None => loader.get_args_concrete(id, args),
        Some(attribute) => loader.get_attr_args_concrete(id, attribute, args),
    }
}

/// Arguments for any message: the details that were sent, and [`ABSENT`] for all others.
pub fn arguments(details: &Map<String, Value>, code: &str) -> Arguments {
    let mut args: Arguments =
        DETAILS.iter().map(|name| (Cow::Borrowed(*name), FluentValue::from(ABSENT))).collect();
    for (name, value) in details {
        let value = match value {
            Value::Null => continue,
            Value::String(text) if text.is_empty() && code == "no-candidate" => continue,
            Value::String(text) if name == "carrier_error" => {
                args.insert(Cow::Borrowed("remedy"), FluentValue::from(carrier::remedy(text)));
                FluentValue::from(carrier::error(text))
            }
            Value::String(text) if name == "obstacle" => {
                let (reason, about) = readiness::parse(text);
                let names = details.get("names").and_then(Value::as_str).unwrap_or_default();
                let service = names.split(", ").next().unwrap_or_default();
                args.insert(
                    Cow::Borrowed("remedy"),
                    FluentValue::from(readiness::remedy(&reason, about, service)),
                );
                FluentValue::from(readiness::why(&reason, about))
            }
            Value::String(text)
                if name == "problem" && ["not-replicable", "volume-failed"].contains(&code) =>
            {
                FluentValue::from(copies::problem(&text.as_str().into()))
            }
            Value::String(text) if name == "expired" => {
                let expired = text.parse().map(|at| moment(at, Timestamp::now(), &format::zone()));
                FluentValue::from(expired.unwrap_or_else(|_| text.clone()))
            }
            Value::String(text) if name == "reason" && code == "file-invalid" => {
                FluentValue::from(file_reason(text))
            }
            Value::String(text) if name == "value" || name == "name" => FluentValue::from(visible(text)),
            Value::String(text) => FluentValue::from(text.clone()),
            Value::Number(number) => {
                number.as_i64().map_or_else(|| FluentValue::from(number.to_string()), FluentValue::from)
            }
            other => FluentValue::from(other.to_string()),
        };
        args.insert(Cow::Owned(name.clone()), value);
    }
    args.insert(Cow::Borrowed("code"), FluentValue::from(code.to_owned()));
    args
}

/// Why a file cannot be used. The messages of parsers and of the system are shown as they are.
fn file_reason(reason: &str) -> String {
    match reason {
        "UTF-8" | sfha_config::text::NotUtf8::REASON => t!("reason-not-utf8"),
        "too large" => t!("reason-too-large"),
        "bad name" => t!("reason-bad-name"),
        other => other.to_owned(),
    }
}

/// Names of all details in the protocol.
pub const DETAILS: &[&str] = &[
    "allowed",
    "backup",
    "by",
    "carrier_error",
    "cause",
    "cluster",
    "code",
    "column",
    "driver",
    "endpoint",
    "expected",
    "expired",
    "field",
    "fingerprint",
    "first",
    "found",
    "interface",
    "invites",
    "kind",
    "least",
    "limit",
    "line",
    "manual",
    "method",
    "mode",
    "most",
    "name",
    "names",
    "needed",
    "network",
    "node",
    "nodes",
    "open",
    "other",
    "package",
    "parameter",
    "path",
    "port",
    "problem",
    "program",
    "reason",
    "remedy",
    "resource",
    "revision",
    "seconds",
    "socket",
    "status",
    "suggestion",
    "user",
    "value",
    "votes",
    "wanted",
    "what",
    "with",
];
