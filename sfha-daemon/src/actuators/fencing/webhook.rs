//! Fencing through any HTTP service: a power strip, a provider's API, a script behind a web server.
//!
//! The module `answers` reads the power state from what the status URL returns.

use std::collections::BTreeMap;
use std::time::Duration;

use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, Url};
use serde_json::Value;
use sfha_core::config::fencing_settings::{Target, Webhook};
use sfha_core::config::placeholders;
use sfha_core::fencing::{Power, PowerCall};
use sfha_proto::{ErrorCode, Failure, Secret};

use super::https::Https;
use super::secret::read_pairs;
use super::{Answer, Driver, failed, unproven};

mod answers;

use answers::Answers;

const DRIVER: &str = "webhook";

/// Calls the configured URLs.
#[derive(Debug)]
pub struct WebhookDriver {
    https: Https,
    fence: Template,
    unfence: Option<Template>,
    status: Option<Template>,
    method: Method,
    headers: HeaderMap,
    body: Option<Secret<String>>,
    timeout: Duration,
    answers: Answers,
    answer_is_proof: bool,
    /// The nodes' parameters.
    nodes: BTreeMap<String, BTreeMap<String, String>>,
}

/// A URL with placeholders.
#[derive(Debug)]
struct Template(Secret<String>);

/// What a request is for.
#[derive(Debug, Clone, Copy)]
struct Purpose<'p> {
    node: &'p str,
    action: &'static str,
    /// The node's parameters.
    parameters: Option<&'p BTreeMap<String, String>>,
}

impl Purpose<'_> {
    /// Fills in the placeholders. `escape` is applied to the values.
    fn fill(&self, text: &str, escape: impl Fn(&str) -> String) -> Result<String, Failure> {
        let value = |name: &str| match name {
            "node" => Some(escape(self.node)),
            "action" => Some(escape(self.action)),
            name => self.parameters?.get(name).map(|value| escape(value)),
        };
        placeholders::fill(text, value).map_err(|name| {
            Failure::new(ErrorCode::InvalidParameter)
                .with("parameter", format!("stonith.nodes.{}.options.{name}", self.node))
                .with("value", "")
                .with("reason", "missing")
        })
    }
}

fn percent(text: &str) -> String {
    text.bytes()
        .map(|byte| match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' => {
                char::from(byte).to_string()
            }
            byte => format!("%{byte:02X}"),
        })
        .collect()
}

/// Escapes a value for a JSON string: the body may be JSON.
fn json(text: &str) -> String {
    let quoted = Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

fn invalid(parameter: &str, reason: &str) -> Failure {
    // Without the value: it may hold secrets.
    Failure::new(ErrorCode::InvalidParameter)
        .with("parameter", format!("stonith.webhook.{parameter}"))
        .with("value", "")
        .with("reason", reason)
}

impl Template {
    fn new(parameter: &str, text: &Secret<String>) -> Result<Self, Failure> {
        // A number is valid as a host, a port and a path.
        let filled = placeholders::fill(text.reveal(), |_| Some("1".to_owned())).unwrap_or_default();
        let url = Url::parse(&filled).map_err(|_| invalid(parameter, "url"))?;
        if !["http", "https"].contains(&url.scheme()) || !url.has_host() {
            return Err(invalid(parameter, "url"));
        }
        Ok(Self(text.clone()))
    }

    fn url(&self, purpose: Purpose<'_>) -> Result<Url, Failure> {
        Url::parse(&purpose.fill(self.0.reveal(), percent)?).map_err(|_| invalid("url", "url"))
    }
}

/// Host and port of a URL. The rest may hold secrets.
fn endpoint(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    url.port_or_known_default().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
}

impl WebhookDriver {
    /// Checks the settings and reads the file with secret headers.
    ///
    /// # Errors
    /// `invalid-parameter`, `file-mode`, `file-invalid`.
    pub fn new(settings: &Webhook, nodes: &BTreeMap<String, Target>) -> Result<Self, Failure> {
        let secret = match &settings.headers_file {
            Some(path) => read_pairs(path, ':')?,
            None => Vec::new(),
        };
        let method = match settings.method.as_str() {
            "GET" => Method::GET,
            "POST" => Method::POST,
            "PUT" => Method::PUT,
            "DELETE" => Method::DELETE,
            _ => return Err(invalid("method", "method")),
        };
        let template = |name: &str, text: &Option<Secret<String>>| {
            text.as_ref().map(|text| Template::new(name, text)).transpose()
        };
        Ok(Self {
            https: Https::new(DRIVER, &settings.trust)?,
            fence: Template::new("fence_url", &settings.fence_url)?,
            unfence: template("unfence_url", &settings.unfence_url)?,
            status: template("status_url", &settings.status_url)?,
            method,
            headers: headers(&settings.headers, &secret)?,
            body: settings.body_template.clone(),
            timeout: Duration::from_millis(settings.timeout_ms),
            answers: Answers::new(&settings.status_answer),
            answer_is_proof: settings.answer_is_proof,
            nodes: nodes.iter().map(|(name, target)| (name.clone(), target.parameters.clone())).collect(),
        })
    }

    fn purpose<'p>(&'p self, node: &'p str, action: &'static str) -> Purpose<'p> {
        Purpose { node, action, parameters: self.nodes.get(node) }
    }

    async fn ask(&self, method: Method, url: Url, body: Option<String>) -> Result<Vec<u8>, Failure> {
        let endpoint = endpoint(&url);
        let mut request =
            self.https.client.request(method, url).headers(self.headers.clone()).timeout(self.timeout);
        if let Some(body) = body {
            if is_json(&body) && !self.headers.contains_key(CONTENT_TYPE) {
                request = request.header(CONTENT_TYPE, "application/json");
            }
            request = request.body(body);
        }
        let response = request.send().await.map_err(|error| self.https.failure(&endpoint, error))?;
        match response.status().as_u16() {
            200..=299 => self.https.read(&endpoint, response).await,
            status @ (401 | 403) => {
                Err(Failure::new(ErrorCode::FenceDenied).with("driver", DRIVER).with("status", status))
            }
            status => Err(failed(DRIVER, format!("HTTP {status}"))),
        }
    }

    async fn switch(&self, template: &Template, purpose: Purpose<'_>) -> Result<Power, Failure> {
        let body = self.body.as_ref().map(|body| purpose.fill(body.reveal(), json)).transpose()?;
        self.ask(self.method.clone(), template.url(purpose)?, body).await.map(|_| Power::Unknown)
    }
}

fn is_json(text: &str) -> bool {
    matches!(serde_json::from_str(text), Ok(Value::Object(_) | Value::Array(_)))
}

fn headers(
    shared: &BTreeMap<String, Secret<String>>,
    own: &[(String, Secret<String>)],
) -> Result<HeaderMap, Failure> {
    let mut headers = HeaderMap::new();
    for (name, value) in shared.iter().chain(own.iter().map(|(name, value)| (name, value))) {
        let name: HeaderName = name.parse().map_err(|_| invalid("headers", "header"))?;
        let mut value: HeaderValue = value.reveal().parse().map_err(|_| invalid("headers", "header"))?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    Ok(headers)
}

impl Driver for WebhookDriver {
    fn call<'a>(&'a self, node: &'a str, call: PowerCall) -> Answer<'a> {
        Box::pin(async move {
            match (call, &self.unfence, &self.status) {
                (PowerCall::Off, ..) => self.switch(&self.fence, self.purpose(node, "fence")).await,
                (PowerCall::Reach, ..) => {
                    let url = self.fence.url(self.purpose(node, "fence"))?;
                    self.https.reach(&endpoint(&url), &url).await.map(|()| Power::Unknown)
                }
                (PowerCall::On, Some(unfence), _) => {
                    self.switch(unfence, self.purpose(node, "unfence")).await
                }
                (PowerCall::On, None, _) => Err(invalid("unfence_url", "missing")),
                (PowerCall::Status, _, Some(status)) => {
                    let url = status.url(self.purpose(node, "status"))?;
                    self.ask(Method::GET, url, None).await.map(|answer| self.answers.power(&answer))
                }
                (PowerCall::Status, _, None) => Ok(Power::Unknown),
            }
        })
    }

    fn test<'a>(&'a self, node: &'a str) -> Answer<'a> {
        Box::pin(async move {
            // Wrong placeholders of the other texts show only now.
            self.fence.url(self.purpose(node, "fence"))?;
            match (self.call(node, PowerCall::Status).await?, &self.status) {
                (Power::Unknown, Some(_)) => Err(unproven(DRIVER, "answer")),
                (Power::Unknown, None) if !self.answer_is_proof => Err(unproven(DRIVER, "status-url")),
                (power, _) => Ok(power),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filled_in_values_are_escaped() {
        let parameters = [("plug".to_owned(), "3 \"a\"".to_owned())].into();
        let purpose = Purpose { node: "a/b&c", action: "fence", parameters: Some(&parameters) };
        let url = purpose.fill("https://x/{{node}}?a={{action}}&b={{plug}}", percent).unwrap();
        assert_eq!(url, "https://x/a%2Fb%26c?a=fence&b=3%20%22a%22");
        assert_eq!(purpose.fill("{\"n\":\"{{plug}}\"}", json).unwrap(), "{\"n\":\"3 \\\"a\\\"\"}");
        let failure = purpose.fill("{{server_id}}", json).unwrap_err();
        assert_eq!(failure.details["parameter"], "stonith.nodes.a/b&c.options.server_id");
    }
}
