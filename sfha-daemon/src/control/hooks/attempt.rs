//! Calls one hook once.

use reqwest::Client;
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use sfha_config::local::{Hook, HookTarget};
use sfha_config::template;
use sfha_core::config::placeholders;
use sfha_proto::ErrorCode;
use sfha_proto::history::HistoryEvent;
use sfha_proto::status::CheckError;

use super::Message;
use crate::actuators::describe::describe;
use crate::actuators::fencing::secret::read_pairs;
use crate::actuators::probes::{http, program};

/// Why a call has failed. Displayed as the code in the log, which never contains the URL: it can be a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum HookError {
    /// The program or the request has failed.
    #[error("{0}")]
    Call(CheckError),
    /// `sfha describe` has failed.
    #[error("describe")]
    Describe,
    /// The file of headers cannot be read.
    #[error("{}", .0.as_str())]
    UnreadableHeaders(ErrorCode),
    /// It contains an invalid name or value.
    #[error("headers-file")]
    InvalidHeader,
}

impl From<CheckError> for HookError {
    fn from(error: CheckError) -> Self {
        Self::Call(error)
    }
}

pub(super) async fn attempt(hook: &Hook, message: &Message) -> Result<(), HookError> {
    let (body, content_type) = body(hook, message).await?;
    match &hook.target {
        HookTarget::Program { command, user } => {
            let command = [command.as_slice(), &message.arguments].concat();
            Ok(program::feed(&command, user.as_deref(), body).await?)
        }
        HookTarget::Webhook { url, headers_file, ca_file } => {
            let (headers_file, ca_file) = (headers_file.clone(), ca_file.clone());
            // Certificates and secrets can be replaced at any time.
            let made = tokio::task::spawn_blocking(move || prepare(headers_file, ca_file)).await;
            let (client, mut headers) = made.unwrap_or_else(|_| Err(CheckError::from("internal").into()))?;
            headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static(content_type));
            let request = client.post(url.reveal()).headers(headers).body(body);
            let status = request.send().await.map_err(http::failure)?.status();
            if status.is_success() {
                Ok(())
            } else {
                Err(CheckError::Other(format!("status-{}", status.as_u16())).into())
            }
        }
    }
}

/// What the hook is sent, and its type.
async fn body(hook: &Hook, message: &Message) -> Result<(Vec<u8>, &'static str), HookError> {
    let json = serde_json::to_vec(&*message.event).map_err(|_| CheckError::from("internal"))?;
    let Some(template) = hook.body_template.as_ref().map(|template| template.reveal()) else {
        return Ok((json, "application/json"));
    };
    let sentence = if placeholders::names(template).contains("text") {
        describe(&[], &json).await.ok_or(HookError::Describe)?
    } else {
        String::new()
    };
    let text = template::fill(template, |name| match name {
        "text" => sentence.clone(),
        "cluster" => message.cluster.clone(),
        name => field(&message.event, name),
    });
    let kind = if template::is_json(template) { "application/json" } else { "text/plain; charset=utf-8" };
    Ok((text.into_bytes(), kind))
}

/// A field of the event by its name in JSON; empty if it has none.
fn field(event: &HistoryEvent, name: &str) -> String {
    match serde_json::to_value(event)
        .ok()
        .and_then(|mut event| event.get_mut(name).map(serde_json::Value::take))
    {
        None | Some(serde_json::Value::Null) => String::new(),
        Some(serde_json::Value::String(text)) => text,
        Some(other) => other.to_string(),
    }
}

fn prepare(headers_file: Option<String>, ca_file: Option<String>) -> Result<(Client, HeaderMap), HookError> {
    let mut headers = HeaderMap::new();
    if let Some(path) = headers_file {
        let pairs = read_pairs(path.as_ref(), ':').map_err(|failure| {
            tracing::warn!(%failure, "cannot read the headers of a hook");
            HookError::UnreadableHeaders(failure.code)
        })?;
        for (name, value) in pairs {
            let name = HeaderName::try_from(name).map_err(|_| HookError::InvalidHeader)?;
            let mut value = HeaderValue::try_from(value.reveal()).map_err(|_| HookError::InvalidHeader)?;
            value.set_sensitive(true);
            headers.insert(name, value);
        }
    }
    Ok((http::client(ca_file.as_deref())?, headers))
}
