//! The base of every HTTP client of the daemon: for providers, fencing devices, health checks, hooks and the doctor.

use std::sync::Arc;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, ClientBuilder, Response, redirect};
use rustls::crypto::CryptoProvider;

use crate::resolver::lookup;

/// The algorithms of every TLS connection. They include no post-quantum key exchange.
#[expect(deprecated, reason = "the provider that has one is a second, large C library (deny.toml)")]
#[must_use]
pub fn tls_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// A client that uses the daemon's [resolver](crate::resolver) and no proxy, and follows no redirects.
#[allow(clippy::disallowed_methods, reason = "sets the resolver")]
pub fn http_client() -> ClientBuilder {
    // Fails if another client has installed it.
    let _ = tls_provider().install_default();
    Client::builder()
        .user_agent(concat!("sfha/", env!("CARGO_PKG_VERSION")))
        .no_proxy()
        .redirect(redirect::Policy::none())
        .dns_resolver(Arc::new(Resolver))
}

/// Reads the body of a response; `None` if it is longer than `max_bytes`.
///
/// # Errors
/// If the connection breaks.
pub async fn read_body(response: &mut Response, max_bytes: usize) -> reqwest::Result<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > max_bytes {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move { Ok(Box::new(lookup(name.as_str(), 0).await?.into_iter()) as Addrs) })
    }
}
