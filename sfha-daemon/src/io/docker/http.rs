//! HTTP over Docker's socket.

use std::error::Error;
use std::io;

use futures_util::TryStreamExt as _;
use http_body_util::BodyExt as _;
use reqwest::{Body, Method, RequestBuilder, Response, StatusCode};
use serde_json::Value;
use sfha_carriers::client::http_client;
use sfha_drivers::volume::is_docker_stopped;
use tokio::io::{AsyncBufRead, AsyncReadExt as _};
use tokio_util::io::StreamReader;

use super::SOCKET;

const MAX_ANSWER_BYTES: u64 = 16 << 20;

/// Builds a request with a connection of its own, because Docker may have restarted since the last request.
pub fn request(method: Method, path: &str) -> io::Result<RequestBuilder> {
    request_by(method, path, http_client())
}

pub fn request_by(method: Method, path: &str, client: reqwest::ClientBuilder) -> io::Result<RequestBuilder> {
    let client = client.unix_socket(SOCKET).tls_certs_only(Vec::new()).build().map_err(cause)?;
    Ok(client.request(method, format!("http://docker{path}")))
}

/// Sends a request, and returns Docker's answer; `None` if there is no such object.
pub async fn send(request: RequestBuilder) -> io::Result<Option<Response>> {
    if is_docker_stopped() {
        return Err(io::Error::new(io::ErrorKind::ConnectionRefused, "Docker has been stopped"));
    }
    let answer = request.send().await.map_err(cause)?;
    match answer.status() {
        StatusCode::NOT_FOUND => Ok(None),
        status if status.is_success() || status.is_redirection() => Ok(Some(answer)),
        status => {
            let said: Value = serde_json::from_str(&text(answer).await?).unwrap_or_default();
            Err(io::Error::other(
                said["message"].as_str().map_or_else(|| format!("HTTP {status}"), str::to_owned),
            ))
        }
    }
}

pub fn reader(answer: Response) -> impl AsyncBufRead + Unpin {
    StreamReader::new(Body::from(answer).into_data_stream().map_err(cause))
}

pub async fn text(answer: Response) -> io::Result<String> {
    let mut bytes = Vec::new();
    reader(answer).take(MAX_ANSWER_BYTES).read_to_end(&mut bytes).await?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Converts an error and keeps its IO kind, by which callers tell a stopped Docker from one that hangs.
fn cause(error: reqwest::Error) -> io::Error {
    let causes = std::iter::successors(Some(&error as &dyn Error), |it| (*it).source());
    let kind = causes.clone().find_map(|it| it.downcast_ref().map(io::Error::kind));
    io::Error::new(
        kind.unwrap_or(io::ErrorKind::Other),
        causes.last().map(ToString::to_string).unwrap_or_default(),
    )
}
