//! Answers requests of nodes that run the first release. The source address identifies the node, but not its daemon.

use std::convert::Infallible;
use std::net::IpAddr;

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_core::ClusterState;
use sfha_proto::Failure;
use tokio::net::TcpStream;
use tracing::{debug, warn};

use super::RotateRequest;
use crate::error::internal;
use crate::peers::api::{Api, JoinRequest, find_invite, not_permitted, token_used};
use crate::peers::server::MAX_REQUEST_BYTES;
use crate::storage::store::Node;

/// Whether a node that runs the first release has this address, or a new node may get it.
pub fn accepts(node: &Node, state: &ClusterState, from: IpAddr) -> bool {
    let is_reserved =
        state.invites.values().any(|invite| invite.ip == Some(from) && invite.redeemed.is_none());
    is_reserved || is_old(node, state, from)
}

fn is_old(node: &Node, state: &ClusterState, from: IpAddr) -> bool {
    let id = state.nodes.iter().find(|(_, node)| node.address == from).map(|(id, _)| id);
    id.is_some_and(|id| super::load(&node.paths, state, node.me).contains(id))
}

/// Answers one request.
pub async fn answer(api: &Api, stream: TcpStream, from: IpAddr) {
    let service = service_fn(|request| async move { Ok::<_, Infallible>(respond(api, from, request).await) });
    let connection = http1::Builder::new()
        .keep_alive(false)
        .max_buf_size(MAX_REQUEST_BYTES)
        .serve_connection(TokioIo::new(stream), service);
    if let Err(error) = connection.await {
        debug!(%from, %error, "HTTP connection failed");
    }
}

async fn respond(api: &Api, from: IpAddr, request: Request<Incoming>) -> Response<Full<Bytes>> {
    let (node, state) = (&api.node, api.core.state());
    let outcome = match (request.method(), request.uri().path()) {
        (&Method::GET, "/v1/state") => authorise_state(node, &state, from).and_then(|()| encode(&*state)),
        (&Method::POST, "/v1/join") => match read::<JoinRequest>(request).await {
            Ok(request) => match authorise_join(&state, node.secret.own().reveal(), from, &request) {
                Ok(()) => api.admit(request).await.and_then(|admission| encode(&admission)),
                Err(failure) => {
                    warn!(%from, %failure, "join refused");
                    Err(failure)
                }
            },
            Err(failure) => Err(failure),
        },
        (&Method::POST, "/v1/rotate-key") => match read::<RotateRequest>(request).await {
            Ok(request) => match authorise_rotation(node, &state, from, &request) {
                Ok(()) => api.rotate_key(request.step).await.and_then(|key| encode(&key)),
                Err(failure) => Err(failure),
            },
            Err(failure) => Err(failure),
        },
        _ => Err(not_permitted(from.to_string())),
    };
    let (status, body) = match outcome {
        Ok(body) => (StatusCode::OK, body),
        Err(failure) => (StatusCode::CONFLICT, serde_json::to_vec(&failure).unwrap_or_default()),
    };
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn encode(answer: &impl Serialize) -> Result<Vec<u8>, Failure> {
    serde_json::to_vec(answer).map_err(|error| internal("mesh-api", &error))
}

async fn read<T: DeserializeOwned>(request: Request<Incoming>) -> Result<T, Failure> {
    let body = Limited::new(request.into_body(), MAX_REQUEST_BYTES).collect().await;
    let body = body.map_err(|error| internal("request", &*error))?.to_bytes();
    serde_json::from_slice(&body).map_err(|error| internal("request", &error))
}

fn authorise_state(node: &Node, state: &ClusterState, from: IpAddr) -> Result<(), Failure> {
    if is_old(node, state, from) { Ok(()) } else { Err(not_permitted(from.to_string())) }
}

fn authorise_rotation(
    node: &Node,
    state: &ClusterState,
    from: IpAddr,
    request: &RotateRequest,
) -> Result<(), Failure> {
    authorise_state(node, state, from)?;
    match request.is_for(&node.config.node.name, node.secret.own().reveal()) {
        true => Ok(()),
        false => Err(not_permitted(from.to_string())),
    }
}

/// A token can be used once: other programs on the new node could repeat the request, and read the answer.
fn authorise_join(
    state: &ClusterState,
    secret: &[u8],
    from: IpAddr,
    request: &JoinRequest,
) -> Result<(), Failure> {
    let invite = find_invite(state, secret, request)?;
    match &invite.redeemed {
        Some(redeemed) => Err(token_used(state, redeemed.node)),
        None if invite.ip == Some(from) => Ok(()),
        None => Err(not_permitted(from.to_string())),
    }
}

#[cfg(test)]
mod tests;
