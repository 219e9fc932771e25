//! Requests to the hosts of a Proxmox VE cluster, each of which answers for all.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::select_ok;
use futures_util::stream::FuturesUnordered;
use reqwest::header::{AUTHORIZATION, HeaderValue};
use reqwest::{Method, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use sfha_core::config::fencing_settings::Proxmox;
use sfha_proto::{ErrorCode, Failure};

use super::DRIVER;
use crate::actuators::fencing::failed;
use crate::actuators::fencing::https::Https;

/// Time without an answer after which a query is sent to the next URL as well. A host that is down does not refuse
/// connections, and one that hangs accepts them.
const HEAD_START: Duration = Duration::from_secs(1);

/// Time for one request, so that a host that hangs leaves time for the next URL.
const REQUEST_DEADLINE: Duration = Duration::from_secs(10);

/// The API of one cluster.
#[derive(Debug)]
pub(super) struct Api {
    entries: Vec<Entry>,
    /// Index of the entry that answered last.
    current: AtomicUsize,
    authorization: HeaderValue,
}

/// A URL, with a client of its own: it keeps the certificate that was refused.
#[derive(Debug)]
struct Entry {
    base: String,
    https: Https,
}

#[derive(Deserialize)]
struct Enveloped<T> {
    data: T,
}

impl Api {
    pub fn new(settings: &Proxmox, authorization: HeaderValue) -> Result<Self, Failure> {
        let invalid = |value: &str| {
            Failure::new(ErrorCode::InvalidParameter)
                .with("parameter", "stonith.proxmox.api_url")
                .with("value", value)
                .with("reason", "url")
        };
        let entry = |base: String| {
            // Every request carries the token.
            if !base.starts_with("https://") {
                return Err(invalid(&base));
            }
            Ok(Entry { base, https: Https::new(DRIVER, &settings.trust)? })
        };
        let entries = settings.bases().into_iter().map(entry).collect::<Result<Vec<_>, _>>()?;
        if entries.is_empty() {
            return Err(invalid(""));
        }
        Ok(Self { entries, current: AtomicUsize::new(0), authorization })
    }

    /// Checks that at least one of the hosts accepts a connection.
    pub async fn reach(&self) -> Result<(), Failure> {
        let each = self.entries.iter().map(|Entry { base, https }| {
            Box::pin(async move {
                let url = Url::parse(base).map_err(|error| failed(DRIVER, error.to_string()))?;
                https.reach(base, &url).await
            })
        });
        select_ok(each).await.map(drop)
    }

    /// Sends a request to the URL that answered last, then to the others. A URL that does not answer may have received
    /// the request: all requests have to be repeatable.
    pub async fn request<T: DeserializeOwned>(&self, method: Method, path: &str) -> Result<T, Failure> {
        let start = self.current.load(Ordering::Relaxed);
        let mut others = (0..self.entries.len()).map(|offset| (start + offset) % self.entries.len());
        // Two orders at the same time would get in each other's way.
        let head_start = if method == Method::GET { HEAD_START } else { REQUEST_DEADLINE };
        let mut asked = FuturesUnordered::new();
        let mut reported = None;
        loop {
            asked.extend(others.next().map(|index| {
                let method = method.clone();
                async move { (index, self.ask(&self.entries[index], method, path).await) }
            }));
            match tokio::time::timeout(head_start, asked.next()).await {
                Ok(Some((_, Err(failure)))) if may_work_elsewhere(&failure) => {
                    reported = Some(more_useful(reported, failure));
                }
                Ok(Some((index, outcome))) => {
                    self.current.store(index, Ordering::Relaxed);
                    return outcome;
                }
                Ok(None) => return Err(reported.unwrap_or_else(|| failed(DRIVER, "no URL"))),
                Err(_) => {}
            }
        }
    }

    async fn ask<T: DeserializeOwned>(
        &self,
        entry: &Entry,
        method: Method,
        path: &str,
    ) -> Result<T, Failure> {
        let Entry { base, https } = entry;
        let mut request = https
            .client
            .request(method.clone(), format!("{base}/api2/json{path}"))
            .timeout(REQUEST_DEADLINE)
            .header(AUTHORIZATION, self.authorization.clone());
        if method == Method::POST {
            request = request.header("content-length", "0");
        }
        let response = request.send().await.map_err(|error| https.failure(base, error))?;
        let status = response.status();
        // Proxmox puts the error message into the reason phrase.
        let reason = response
            .extensions()
            .get::<hyper::ext::ReasonPhrase>()
            .and_then(|reason| std::str::from_utf8(reason.as_bytes()).ok())
            .map_or_else(
                || format!("HTTP {}", status.as_u16()),
                |reason| format!("{} {reason}", status.as_u16()),
            );
        match status.as_u16() {
            200..=299 => {}
            401 | 403 => {
                return Err(Failure::new(ErrorCode::FenceDenied)
                    .with("driver", DRIVER)
                    .with("status", status.as_u16()));
            }
            // This host answers, but cannot reach the guest's.
            595 | 596 => {
                let host = path.strip_prefix("/nodes/").and_then(|rest| rest.split('/').next());
                return Err(Failure::new(ErrorCode::FenceUnreachable)
                    .with("driver", DRIVER)
                    .with("endpoint", host.unwrap_or(base))
                    .with("cause", reason));
            }
            _ => return Err(failed(DRIVER, reason)),
        }
        decode(path, &https.read(base, response).await?)
    }
}

fn may_work_elsewhere(failure: &Failure) -> bool {
    matches!(failure.code, ErrorCode::FenceUnreachable | ErrorCode::FenceCertificate)
}

/// Of two URLs that failed, the first one is reported, unless the other one only needs another fingerprint.
fn more_useful(known: Option<Failure>, new: Failure) -> Failure {
    match known {
        Some(known) if new.code != ErrorCode::FenceCertificate || known.code == new.code => known,
        _ => new,
    }
}

pub(super) fn decode<T: DeserializeOwned>(path: &str, answer: &[u8]) -> Result<T, Failure> {
    serde_json::from_slice::<Enveloped<T>>(answer)
        .map(|envelope| envelope.data)
        .map_err(|error| failed(DRIVER, format!("unexpected answer to {path}: {error}")))
}
