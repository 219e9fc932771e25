//! HTTPS for fencing devices: no redirects, no proxy, and configurable trust.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::select_ok;
use reqwest::{Client, Response, Url};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use rustls_platform_verifier::Verifier;
use sfha_carriers::client::{http_client, read_body, tls_provider};
use sfha_carriers::resolver::lookup_endpoint;
use sfha_core::config::fencing_settings::Trust;
use sfha_proto::{ErrorCode, Failure};
use sha2::{Digest as _, Sha256};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::lock::lock;
use crate::storage::files;

/// Longest response that is read, in bytes: a large Proxmox cluster lists thousands of guests.
pub(crate) const MAX_RESPONSE_BYTES: usize = 4 * 1024 * 1024;

/// Time to connect, within the deadline of the call.
const CONNECT_DEADLINE: Duration = Duration::from_secs(5);

/// An HTTPS client of one driver.
#[derive(Debug, Clone)]
pub struct Https {
    /// For sending requests.
    pub client: Client,
    driver: &'static str,
    /// The last certificate that was refused.
    rejected: Arc<Mutex<Option<Rejection>>>,
}

/// A certificate that was refused, and why.
#[derive(Debug)]
struct Rejection {
    fingerprint: String,
    expected: Option<String>,
    reason: &'static str,
}

impl Https {
    /// Makes a client that trusts these certificates.
    ///
    /// # Errors
    /// `file-invalid` for the file of an authority; `invalid-parameter` for a malformed fingerprint.
    pub fn new(driver: &'static str, trust: &Trust) -> Result<Self, Failure> {
        let rejected = Arc::new(Mutex::new(None));
        let builder = http_client()
            .connect_timeout(CONNECT_DEADLINE)
            // The server may close a connection just when it is reused.
            .pool_max_idle_per_host(0)
            .tls_backend_preconfigured(tls(trust, &rejected)?);
        let client = builder.build().map_err(|error| crate::error::internal("https", &error))?;
        Ok(Self { client, driver, rejected })
    }

    /// The failure of a request. Without the URL, which may hold secrets.
    pub fn failure(&self, endpoint: &str, error: reqwest::Error) -> Failure {
        let rejected = lock(&self.rejected).take();
        let cause = crate::error::describe(&error.without_url());
        if let Some(Rejection { fingerprint, expected, reason }) = rejected {
            let failure = Failure::new(ErrorCode::FenceCertificate)
                .with("driver", self.driver)
                .with("endpoint", endpoint)
                .with("fingerprint", fingerprint)
                .with("reason", reason);
            return match expected {
                Some(expected) => failure.with("expected", expected),
                None => failure,
            };
        }
        self.unreachable(endpoint, cause)
    }

    fn unreachable(&self, endpoint: &str, cause: String) -> Failure {
        Failure::new(ErrorCode::FenceUnreachable)
            .with("driver", self.driver)
            .with("endpoint", endpoint)
            .with("cause", cause)
    }

    /// Checks that some address of the URL's host accepts a connection. Nothing is sent.
    ///
    /// # Errors
    /// `fence-unreachable`.
    pub async fn reach(&self, endpoint: &str, url: &Url) -> Result<(), Failure> {
        let connect = async {
            let (host, port) =
                url.host_str().zip(url.port_or_known_default()).ok_or(ErrorKind::InvalidInput)?;
            let addresses = lookup_endpoint(&format!("{host}:{port}")).await?.into_iter();
            let each = Vec::from_iter(addresses.map(|address| Box::pin(TcpStream::connect(address))));
            if each.is_empty() { Err(ErrorKind::NotFound.into()) } else { select_ok(each).await.map(drop) }
        };
        let connected =
            timeout(CONNECT_DEADLINE, connect).await.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into()));
        connected.map_err(|error: io::Error| self.unreachable(endpoint, error.to_string()))
    }

    /// Reads a response, up to a limit.
    ///
    /// # Errors
    /// `fence-unreachable` if the connection breaks, `fence-failed` if the response is too long.
    pub async fn read(&self, endpoint: &str, mut response: Response) -> Result<Vec<u8>, Failure> {
        let body = read_body(&mut response, MAX_RESPONSE_BYTES)
            .await
            .map_err(|error| self.failure(endpoint, error))?;
        body.ok_or_else(|| super::failed(self.driver, "the answer is too long"))
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(tls_provider())
}

fn tls(trust: &Trust, rejected: &Arc<Mutex<Option<Rejection>>>) -> Result<ClientConfig, Failure> {
    let broken = |error: rustls::Error| crate::error::internal("tls", &error);
    let accepted = match trust {
        Trust::Any => Accepted::Any,
        Trust::Fingerprint(text) => Accepted::Pinned(vec![parse_fingerprint(text)?]),
        Trust::Fingerprints(all) => {
            Accepted::Pinned(all.iter().map(|text| parse_fingerprint(text)).collect::<Result<_, _>>()?)
        }
        Trust::System => Accepted::Signed(Arc::new(Verifier::new(provider()).map_err(broken)?)),
        Trust::CaFile(path) => {
            let roots = Arc::new(authorities(path)?);
            let verifier = WebPkiServerVerifier::builder_with_provider(roots, provider()).build();
            let wrong = |_| files::invalid(path, "not a certificate in PEM form");
            Accepted::Signed(verifier.map_err(wrong)?)
        }
    };
    let verifier = Arc::new(CertVerifier { accepted, provider: provider(), rejected: Arc::clone(rejected) });
    Ok(ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(broken)?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth())
}

/// When the server's certificate expires, in seconds since 1970; `None` if it cannot be fetched. The certificate is not
/// checked, and no secret is sent.
pub async fn certificate_end(url: &str, deadline: Duration) -> Option<i64> {
    let rejected = Arc::new(Mutex::new(None));
    let client = http_client()
        .timeout(deadline)
        .tls_info(true)
        .tls_backend_preconfigured(tls(&Trust::Any, &rejected).ok()?)
        .build()
        .ok()?;
    let response = client.get(url).send().await.ok()?;
    let shown = response.extensions().get::<reqwest::tls::TlsInfo>()?.peer_certificate()?;
    let (_, certificate) = x509_parser::parse_x509_certificate(shown).ok()?;
    Some(certificate.validity().not_after.timestamp())
}

fn authorities(path: &Path) -> Result<RootCertStore, Failure> {
    let text = files::read_text(path)?.ok_or_else(|| files::invalid(path, "missing"))?;
    let wrong = || files::invalid(path, "not a certificate in PEM form");
    let mut store = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(text.as_bytes()) {
        store.add(certificate.map_err(|_| wrong())?).map_err(|_| wrong())?;
    }
    if store.is_empty() { Err(wrong()) } else { Ok(store) }
}

fn parse_fingerprint(text: &str) -> Result<[u8; 32], Failure> {
    let wrong = || {
        Failure::new(ErrorCode::InvalidParameter)
            .with("parameter", "fingerprint")
            .with("value", text)
            .with("reason", "fingerprint")
    };
    let digits: String = text.chars().filter(|c| *c != ':').collect();
    let mut bytes = [0; 32];
    if digits.len() != 64 || !digits.is_ascii() {
        return Err(wrong());
    }
    for (index, byte) in bytes.iter_mut().enumerate() {
        *byte = u8::from_str_radix(&digits[2 * index..2 * index + 2], 16).map_err(|_| wrong())?;
    }
    Ok(bytes)
}

fn show_fingerprint(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":")
}

/// Which certificates are accepted.
#[derive(Debug)]
enum Accepted {
    /// Those with one of these SHA-256 fingerprints, even if they have expired or have another name.
    Pinned(Vec<[u8; 32]>),
    /// Those signed by an authority.
    Signed(Arc<dyn ServerCertVerifier>),
    Any,
}

/// Verifies certificates, and keeps the last rejection for the error of the request.
#[derive(Debug)]
struct CertVerifier {
    accepted: Accepted,
    provider: Arc<CryptoProvider>,
    rejected: Arc<Mutex<Option<Rejection>>>,
}

impl CertVerifier {
    fn reject(&self, found: &[u8], expected: Option<String>, reason: &'static str) {
        let fingerprint = show_fingerprint(found);
        *lock(&self.rejected) = Some(Rejection { fingerprint, expected, reason });
    }
}

impl ServerCertVerifier for CertVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let found = Sha256::digest(certificate);
        match &self.accepted {
            Accepted::Any => Ok(ServerCertVerified::assertion()),
            Accepted::Pinned(wanted) if wanted.iter().any(|pin| pin.as_slice() == found.as_slice()) => {
                Ok(ServerCertVerified::assertion())
            }
            Accepted::Pinned(wanted) => {
                let wanted: Vec<String> = wanted.iter().map(|pin| show_fingerprint(pin)).collect();
                self.reject(&found, Some(wanted.join(", ")), "fingerprint");
                Err(CertificateError::ApplicationVerificationFailure.into())
            }
            Accepted::Signed(verifier) => {
                verifier.verify_server_cert(certificate, chain, name, ocsp, now).inspect_err(|error| {
                    self.reject(&found, None, reason(error));
                })
            }
        }
    }

    /// Checked for every certificate: the server has to have its key.
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Why a certificate was refused, as a code.
fn reason(error: &rustls::Error) -> &'static str {
    use CertificateError as Why;
    match error {
        rustls::Error::InvalidCertificate(Why::Expired | Why::ExpiredContext { .. }) => "expired",
        rustls::Error::InvalidCertificate(Why::NotValidForName | Why::NotValidForNameContext { .. }) => {
            "name"
        }
        _ => "issuer",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_length_of_a_response_is_limited() {
        let https = Https::new("webhook", &Trust::Any).unwrap();
        let read = async |length| {
            let response = hyper::Response::new(vec![b'x'; length]);
            https.read("https://fence.example", response.into()).await
        };
        assert_eq!(read(MAX_RESPONSE_BYTES).await.unwrap().len(), MAX_RESPONSE_BYTES);
        assert_eq!(read(MAX_RESPONSE_BYTES + 1).await.unwrap_err().code, ErrorCode::FenceFailed);
    }

    #[test]
    fn fingerprints_are_read_with_and_without_colons() {
        let plain = "ab".repeat(32);
        let bytes = parse_fingerprint(&plain).unwrap();
        let shown = show_fingerprint(&bytes);
        assert_eq!(parse_fingerprint(&shown).unwrap(), bytes);
        assert!(shown.starts_with("AB:AB:"));
        for wrong in ["", "ab", &"ab".repeat(31), &"xy".repeat(32), &"é".repeat(32)] {
            assert_eq!(parse_fingerprint(wrong).unwrap_err().code, ErrorCode::InvalidParameter, "{wrong}");
        }
    }
}
