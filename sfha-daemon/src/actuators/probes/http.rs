//! Probes over HTTP or HTTPS: one GET. Redirects are not followed, connections are not reused.
//!
//! The URL may hold a password: it appears in no log and no error.

use reqwest::{Certificate, Client};
use sfha_carriers::client::http_client;
use sfha_proto::status::CheckError;
use tracing::debug;

use crate::error::describe;
use crate::storage::files;

/// Longest part of a body that is searched, in bytes.
pub(crate) const MAX_BODY_BYTES: usize = 64 * 1024;

/// One target.
pub struct Http {
    url: String,
    status: Option<u16>,
    body: Option<String>,
    ca_file: Option<String>,
    /// Made for the first probe, and again after a certificate was refused: the trusted ones may have been replaced.
    /// Not after other failures: reading the system's certificates takes milliseconds of CPU time, and with a hundred
    /// checks one fails all the time.
    client: Option<Client>,
}

impl Http {
    /// Does not connect yet.
    pub fn new(url: String, status: Option<u16>, body: Option<String>, ca_file: Option<String>) -> Self {
        Self { url, status, body, ca_file, client: None }
    }

    /// Probes once.
    pub async fn probe(&mut self) -> Result<(), CheckError> {
        let client = match self.client.take() {
            Some(client) => client,
            None => self.connect().await?,
        };
        // Before the request: this future may be dropped at its deadline.
        self.client = Some(client.clone());
        let outcome = self.get(&client).await;
        if outcome.as_ref().is_err_and(|error| *error == CheckError::Certificate) {
            self.client = None;
        }
        outcome
    }

    async fn connect(&self) -> Result<Client, CheckError> {
        let ca_file = self.ca_file.clone();
        // Blocks: reads the system's certificates, a few hundred.
        let made = tokio::task::spawn_blocking(move || client(ca_file.as_deref()));
        made.await.unwrap_or_else(|_| Err(CheckError::from("internal")))
    }

    /// Probes once, with a [`client`] that several targets share.
    pub async fn get(&self, client: &Client) -> Result<(), CheckError> {
        let mut response = client.get(&self.url).send().await.map_err(failure)?;
        let status = response.status().as_u16();
        let well = self.status.map_or((200..400).contains(&status), |wanted| status == wanted);
        if !well {
            return Err(CheckError::Other(format!("status-{status}")));
        }
        let Some(wanted) = &self.body else { return Ok(()) };
        let mut body = Vec::new();
        while body.len() < MAX_BODY_BYTES
            && let Some(chunk) = response.chunk().await.map_err(failure)?
        {
            body.extend_from_slice(&chunk[..chunk.len().min(MAX_BODY_BYTES - body.len())]);
            if contains(&body, wanted.as_bytes()) {
                return Ok(());
            }
        }
        if contains(&body, wanted.as_bytes()) { Ok(()) } else { Err(CheckError::Body) }
    }
}

fn contains(body: &[u8], wanted: &[u8]) -> bool {
    wanted.is_empty() || body.windows(wanted.len()).any(|window| window == wanted)
}

/// Makes a client. Blocks: it reads files.
pub fn client(ca_file: Option<&str>) -> Result<Client, CheckError> {
    let builder = http_client().pool_max_idle_per_host(0);
    let builder = match ca_file {
        None => builder,
        Some(path) => {
            let pem = files::read_text(std::path::Path::new(path))
                .map_err(|_| CheckError::CaFile)?
                .ok_or(CheckError::CaFile)?;
            let certificates =
                Certificate::from_pem_bundle(pem.as_bytes()).map_err(|_| CheckError::CaFile)?;
            if certificates.is_empty() {
                return Err(CheckError::CaFile);
            }
            builder.tls_certs_only(certificates)
        }
    };
    builder.build().map_err(failure)
}

/// The error code of a failed request.
pub fn failure(error: reqwest::Error) -> CheckError {
    let error = error.without_url();
    debug!(error = describe(&error), "http");
    if let Some(code) = known_cause(&error) {
        return code;
    }
    if error.is_builder() {
        CheckError::Url
    } else if error.is_timeout() {
        CheckError::TimedOut
    } else if error.is_connect() {
        CheckError::Unreachable
    } else {
        CheckError::Answer
    }
}

/// The error code of the first cause that has one. An `io::Error` does not list the error it wraps among its sources,
/// and rustls' errors are wrapped like that.
pub fn known_cause(error: &(dyn std::error::Error + 'static)) -> Option<CheckError> {
    match error.downcast_ref::<rustls::Error>() {
        // The port does not speak TLS.
        Some(rustls::Error::InvalidMessage(_)) => return Some(CheckError::Answer),
        Some(_) => return Some(CheckError::Certificate),
        None => {}
    }
    let inside = match error.downcast_ref::<std::io::Error>() {
        Some(error) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
            return Some(CheckError::Refused);
        }
        Some(error) => error.get_ref().and_then(|inner| known_cause(inner)),
        None => None,
    };
    inside.or_else(|| error.source().and_then(known_cause))
}
