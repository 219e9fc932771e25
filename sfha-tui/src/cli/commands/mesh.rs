//! `sfha mesh`

use serde_json::json;
use sfha_proto::documents::{Tokens, versioned};
use sfha_proto::mesh::{TokenListed, TokenMade};
use sfha_proto::message::{
    AutoRemoveParams, EndpointParams, ForceParams, HostsParams, MtuParams, NameParams, RotateParams,
    RotateStep, TokenParams, method,
};

use super::{CHANGE_TIMEOUT, READ_TIMEOUT, ask, call, change, peer, rotate, show};
use crate::cli::{Global, MeshTask, Switch};
use crate::text::problem::Problem;
use crate::text::{format, t};

pub async fn run(global: &Global, task: MeshTask) -> Result<(), Problem> {
    match task {
        MeshTask::Status => {
            let mesh = call(global, method::MESH_STATUS, &json!({}), READ_TIMEOUT).await?;
            show(global, &mesh, show::mesh)
        }
        MeshTask::Token { expires, ip, endpoint } => {
            let params = TokenParams { expires_s: expires.map(|time| time.as_secs()), ip, endpoint };
            let made: TokenMade = call(global, method::MESH_TOKEN, &params, CHANGE_TIMEOUT).await?;
            show(global, &made, show::token)
        }
        MeshTask::Tokens => {
            let tokens: Vec<TokenListed> =
                call(global, method::MESH_TOKENS, &json!({}), READ_TIMEOUT).await?;
            show(global, &versioned(Tokens { tokens: &tokens }), |_, paint| show::tokens(&tokens, paint))
        }
        MeshTask::Revoke { id } => {
            let done = t!("done-revoked", id = id.as_str());
            change(global, method::MESH_REVOKE, &NameParams { name: id }, done).await
        }
        MeshTask::RotateKeys { prepare, commit, cleanup, node, all } => {
            let steps = [
                (prepare, RotateStep::Prepare),
                (commit, RotateStep::Commit),
                (cleanup, RotateStep::Cleanup),
            ];
            let step = steps.into_iter().find_map(|(wanted, step)| wanted.then_some(step));
            rotate::run(global, RotateParams { step, node, all }).await
        }
        MeshTask::AddPeer { name, pubkey, ip, endpoint } => {
            peer::add(global, name, pubkey, ip, endpoint).await
        }
        MeshTask::RemovePeer { name } => {
            ask::destructive(global, &t!("ask-peer-remove", name = name.as_str()))?;
            let done = t!("done-peer-removed", name = name.as_str());
            super::members::remove(global, method::MESH_REMOVE_PEER, &NameParams { name }, done).await
        }
        MeshTask::AutoRemove { after: after_s } => {
            let done = match after_s {
                Some(after) => {
                    let time = format::age(i64::try_from(after).unwrap_or(i64::MAX));
                    t!("done-auto-remove", time = time)
                }
                None => t!("done-auto-remove-off"),
            };
            change(global, method::MESH_AUTO_REMOVE, &AutoRemoveParams { after_s }, done).await
        }
        MeshTask::SetMtu { mtu } => {
            change(global, method::MESH_SET_MTU, &MtuParams { mtu }, t!("done-mtu", mtu = mtu.to_string()))
                .await
        }
        MeshTask::Hosts { state } => {
            let on = state == Switch::On;
            let done = if on { t!("done-hosts-on") } else { t!("done-hosts-off") };
            change(global, method::MESH_HOSTS, &HostsParams { on }, done).await
        }
        MeshTask::PeerConfig { name } => peer::config(global, &name).await,
        MeshTask::SetEndpoint { endpoint, node } => {
            let done = t!("done-endpoint", endpoint = endpoint.as_str());
            change(global, method::MESH_SET_ENDPOINT, &EndpointParams { endpoint, node }, done).await
        }
        MeshTask::Up => change(global, method::MESH_UP, &json!({}), t!("done-mesh-up")).await,
        MeshTask::Down => {
            // Without its mesh, a node loses quorum. The question covers both, hence `force`.
            ask::destructive(global, &t!("ask-mesh-down"))?;
            change(global, method::MESH_DOWN, &ForceParams { force: true }, t!("done-mesh-down")).await
        }
    }
}
