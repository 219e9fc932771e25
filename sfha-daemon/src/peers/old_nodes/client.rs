//! Sends requests to nodes that run the first release.

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Bytes;
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_core::ClusterState;
use sfha_proto::{ErrorCode, Failure};
use tokio::net::TcpStream;
use tokio::time::Instant;

use super::RotateRequest;
use crate::peers::api::{Admission, JoinRequest};
use crate::peers::client::{lost, timed_out};
use crate::storage::files::MAX_FILE_BYTES;

/// `POST /v1/join`
///
/// # Errors
/// The other node's error, `timed-out`, or `internal` if the connection was lost.
pub async fn join(stream: TcpStream, request: &JoinRequest, deadline: Instant) -> Result<Admission, Failure> {
    post(stream, "/v1/join", request, deadline).await
}

/// `GET /v1/state`
///
/// # Errors
/// As [`join`].
pub async fn state(stream: TcpStream, deadline: Instant) -> Result<ClusterState, Failure> {
    send(stream, Method::GET, "/v1/state", Vec::new(), deadline).await
}

/// `POST /v1/rotate-key`
///
/// # Errors
/// As [`join`].
pub async fn rotate_key(
    stream: TcpStream,
    request: &RotateRequest,
    deadline: Instant,
) -> Result<String, Failure> {
    post(stream, "/v1/rotate-key", request, deadline).await
}

async fn post<T: DeserializeOwned>(
    stream: TcpStream,
    path: &str,
    request: &impl Serialize,
    deadline: Instant,
) -> Result<T, Failure> {
    let body = serde_json::to_vec(request).map_err(|error| lost(&error))?;
    send(stream, Method::POST, path, body, deadline).await
}

async fn send<T: DeserializeOwned>(
    stream: TcpStream,
    method: Method,
    path: &str,
    body: Vec<u8>,
    deadline: Instant,
) -> Result<T, Failure> {
    let exchange = async {
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream))
            .await
            .map_err(|error| lost(&error))?;
        let driver = tokio::spawn(connection);
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header("host", "sfha")
            .header("content-type", "application/json")
            .body(Full::new(Bytes::from(body)))
            .map_err(|error| lost(&error))?;
        let response = sender.send_request(request).await.map_err(|error| lost(&error))?;
        let status = response.status();
        let limit = usize::try_from(MAX_FILE_BYTES).unwrap_or(usize::MAX);
        let body = Limited::new(response.into_body(), limit).collect().await;
        let bytes = body.map_err(|error| lost(&*error))?.to_bytes();
        driver.abort();
        if status.is_success() {
            serde_json::from_slice(&bytes).map_err(|error| lost(&error))
        } else {
            Err(serde_json::from_slice::<Failure>(&bytes).unwrap_or_else(|_| {
                Failure::new(ErrorCode::Internal).with("what", "mesh-api").with("cause", status.to_string())
            }))
        }
    };
    tokio::time::timeout_at(deadline, exchange).await.map_err(|_| timed_out())?
}
