//! HTTP for all drivers: no redirects, no proxy, no retries, bounded answers.

use std::error::Error;
use std::time::Duration;

use reqwest::header::{HeaderMap, HeaderValue};
use reqwest::{Client, Method, retry};
use serde_json::Value;
use sfha_proto::Secret;
use tokio::sync::OnceCell;

use crate::client::{http_client, read_body};
use crate::context::{Context, plain_id, unexpected};
use crate::credentials::expected;
use crate::{Answer, CarrierError, Kind, Result, json};

/// A page of fifty servers has a few hundred kilobytes.
const MAX_ANSWER_BYTES: usize = 2 * 1024 * 1024;

/// Ends a list whose pages never do.
pub const MAX_PAGES: usize = 100;

/// No provider counts requests over more than an hour.
const MAX_RETRY_AFTER_SECONDS: u64 = 3600;

/// Also bounds the time between `may_change` and the request. Leaves time to try a second name server.
const CONNECT_DEADLINE: Duration = Duration::from_secs(8);

pub const JSON: &str = "application/json";
pub const FORM: &str = "application/x-www-form-urlencoded";

/// Made on first use. Only the one for HTTPS reads the system's certificates, which takes time.
#[derive(Default)]
pub struct Clients {
    http: OnceCell<Client>,
    https: OnceCell<Client>,
}

/// Returns the answer to the next request.
pub type Script = Box<dyn Fn() -> Option<Reply> + Send + Sync>;

pub struct Request {
    pub method: Method,
    pub url: String,
    pub headers: Vec<(String, Secret<String>)>,
    pub body: String,
    changes: bool,
}

impl Request {
    pub fn new(method: Method, url: String) -> Self {
        Self { changes: method != Method::GET, method, url, headers: Vec::new(), body: String::new() }
    }

    /// A POST of JSON, or a GET if there is no body.
    pub fn json(url: String, body: Option<Value>) -> Self {
        match body {
            Some(body) => Self::new(Method::POST, url).body(JSON, body.to_string()),
            None => Self::new(Method::GET, url),
        }
    }

    /// For APIs whose methods do not show whether a request changes something.
    pub fn changes(self, changes: bool) -> Self {
        Self { changes, ..self }
    }

    /// Sets or replaces a header, whose name is in lower case. Keeps them in the order that signatures need.
    pub fn header(mut self, name: &str, value: &str) -> Self {
        self.headers.retain(|(other, _)| other != name);
        let place = self.headers.partition_point(|(other, _)| other.as_str() < name);
        self.headers.insert(place, (name.to_owned(), value.into()));
        self
    }

    pub fn bearer(self, token: &Secret<String>) -> Self {
        self.header("authorization", &format!("Bearer {}", token.reveal()))
    }

    pub fn body(self, content_type: &str, body: String) -> Self {
        Self { body, ..self }.header("content-type", content_type)
    }
}

pub struct Reply {
    pub status: u16,
    pub text: String,
    /// Null if the text is not JSON.
    pub json: Value,
    headers: HeaderMap,
}

impl Reply {
    pub fn new(status: u16, headers: HeaderMap, body: &[u8]) -> Self {
        let text = String::from_utf8_lossy(body).into_owned();
        let json = serde_json::from_str(&text).unwrap_or_default();
        Self { status, text, json, headers }
    }

    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    pub fn into_json(self) -> Result<Value> {
        if self.json.is_object() || self.json.is_array() { Ok(self.json) } else { Err(unexpected()) }
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    pub fn header_number(&self, name: &str) -> Option<u64> {
        self.header(name)?.parse().ok()
    }

    /// The usual meaning of a status; `missing` is that of 404.
    pub fn kind(&self, missing: Kind) -> Kind {
        match self.status {
            401 | 403 => Kind::Denied,
            404 => missing,
            408 => Kind::Unreachable,
            409 | 423 => Kind::Locked,
            429 => Kind::RateLimited,
            400..500 => Kind::Refused,
            _ => Kind::Unreachable,
        }
    }
}

pub fn retry_after_ms(seconds: u64) -> u64 {
    seconds.min(MAX_RETRY_AFTER_SECONDS) * 1000
}

impl Context {
    /// Any complete answer is `Ok`. Boxed, to keep the drivers' futures small.
    pub fn send(&self, request: Request) -> Answer<'_, Reply> {
        Box::pin(async move {
            if let Some(script) = &self.script {
                return script().ok_or_else(unexpected);
            }
            let client = self.client(request.url.starts_with("https:")).await?;
            let mut builder = client.request(request.method.clone(), request.url);
            for (name, value) in &request.headers {
                let value = HeaderValue::from_str(value.reveal());
                let mut value = value.map_err(|_| expected("no control characters"))?;
                value.set_sensitive(true);
                builder = builder.header(name, value);
            }
            if request.method != Method::GET {
                // Some servers require the length of an empty body too.
                builder = builder.header("content-length", request.body.len()).body(request.body);
            }
            if request.changes {
                self.may_change()?;
            }
            let mut response = builder.send().await.map_err(|error| self.unreachable(error))?;
            let body =
                read_body(&mut response, MAX_ANSWER_BYTES).await.map_err(|error| self.unreachable(error))?;
            let body = body.ok_or_else(|| CarrierError::new(Kind::Unreachable, "answer too long"))?;
            Ok(Reply::new(response.status().as_u16(), std::mem::take(response.headers_mut()), &body))
        })
    }

    async fn client(&self, https: bool) -> Result<&Client> {
        let cell = if https { &self.clients.https } else { &self.clients.http };
        cell.get_or_try_init(|| async {
            let made = tokio::task::spawn_blocking(move || make_client(https)).await;
            let made = made.map_err(|error| self.error(Kind::Unreachable, &error.to_string()))?;
            made.map_err(|error| self.unreachable(error))
        })
        .await
    }

    /// Reports the innermost cause: the others only say that a request failed.
    fn unreachable(&self, error: reqwest::Error) -> CarrierError {
        let error = error.without_url();
        let mut cause: &dyn Error = &error;
        while let Some(inner) = cause.source() {
            cause = inner;
        }
        self.error(Kind::Unreachable, &cause.to_string())
    }

    /// The error for an answer, with the provider's own code and message.
    pub fn failure(&self, reply: &Reply, kind: Kind, code: &str, message: &str) -> CarrierError {
        if kind == Kind::Denied {
            self.forget_credentials();
        }
        let colon = if message.is_empty() || code.is_empty() { "" } else { ":" };
        let error = self.error(kind, &format!("HTTP {} {code}{colon} {message}", reply.status));
        CarrierError { retry_after_ms: reply.header_number("retry-after").map(retry_after_ms), ..error }
    }

    pub fn metadata_request(&self, method: Method, path: &str) -> Result<Request> {
        Ok(Request::new(method, self.base_url("metadata_url")? + path).changes(false))
    }

    pub async fn send_metadata(&self, request: Request) -> Result<Reply> {
        let reply = self.send(request).await?;
        if reply.is_success() {
            return Ok(reply);
        }
        Err(self.failure(&reply, Kind::Unreachable, "", "from the metadata service"))
    }

    /// This server's id: the text at that path, or a field of the JSON there.
    pub async fn metadata_id(&self, path: &str, field: Option<&str>) -> Result<String> {
        let read = async {
            let reply = self.send_metadata(self.metadata_request(Method::GET, path)?).await?;
            field.map_or_else(|| plain_id(&reply.text), |field| json::id(&reply.json[field]))
        };
        self.remembered(path, read).await
    }
}

/// Blocks: reads the system's certificates.
fn make_client(https: bool) -> reqwest::Result<Client> {
    let builder = http_client().retry(retry::never()).connect_timeout(CONNECT_DEADLINE);
    if https { builder.build() } else { builder.tls_certs_only(Vec::new()).build() }
}

/// Escapes a value for a path, a query or a form.
pub fn encode(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            encoded.push(byte.into());
        } else {
            encoded += &format!("%{byte:02X}");
        }
    }
    encoded
}

pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
