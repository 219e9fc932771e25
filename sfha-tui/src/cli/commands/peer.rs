//! `sfha mesh add-peer` and `sfha mesh peer-config`

use std::io::IsTerminal as _;

use serde_json::{Value, json};
use sfha_core::refusal::not_found;
use sfha_proto::documents::{PeerAdded, versioned};
use sfha_proto::mesh::MeshStatus;
use sfha_proto::message::{PeerAddParams, method};

use super::{CHANGE_TIMEOUT, READ_TIMEOUT, call, show, status};
use crate::cli::Global;
use crate::model::host;
use crate::model::peer_config::{self, Keys};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;

/// Standard output has only the configuration, so that it can be redirected to a file.
pub async fn add(
    global: &Global,
    name: String,
    public_key: Option<String>,
    ip: Option<String>,
    endpoint: Option<String>,
) -> Result<(), Problem> {
    let mesh: MeshStatus = call(global, method::MESH_STATUS, &json!({}), READ_TIMEOUT).await?;
    let ip = match ip {
        Some(ip) => ip,
        None => {
            let free = peer_config::free_address(&mesh, &status(global).await?);
            let full = || t!("mesh-full", network = mesh.address.as_str());
            free.ok_or_else(|| Problem::local("mesh-full", 1, full(), None))?.to_string()
        }
    };
    let keys = public_key.is_none().then(Keys::generate);
    let public_key = public_key.or(keys.as_ref().map(|keys| keys.public.clone())).unwrap_or_default();
    let params = PeerAddParams { name, ip, public_key, endpoint };
    let _: Value = call(global, method::MESH_ADD_PEER, &params, CHANGE_TIMEOUT).await?;
    let config = peer_config::text(&mesh, &params.ip, keys.as_ref(), host::own_address());
    let config = config.reveal();
    let document = versioned(PeerAdded { done: true, ip: &params.ip, config });
    show(global, &document, |_, _| config.clone())?;
    if global.json {
        return Ok(());
    }
    if keys.is_some() && std::io::stdout().is_terminal() {
        paint::out(&format!("\n{}\n", qr_code(config)));
    }
    paint::err(&t!("done-peer-added", name = params.name.as_str(), ip = params.ip.as_str()));
    paint::err(&if keys.is_some() { t!("peer-config-secret") } else { t!("peer-config-own-key") });
    peer_config::hidden_nodes(&mesh).inspect(|warning| paint::err(warning));
    Ok(())
}

pub async fn config(global: &Global, name: &str) -> Result<(), Problem> {
    let mesh: MeshStatus = call(global, method::MESH_STATUS, &json!({}), READ_TIMEOUT).await?;
    let peer = mesh.peers.iter().find(|peer| !peer.member && peer.name == name);
    let ip = &peer.ok_or_else(|| not_found("peer", name))?.ip;
    let config = peer_config::text(&mesh, ip, None, host::own_address());
    let config = config.reveal();
    show(global, &versioned(PeerAdded { done: true, ip, config }), |_, _| config.clone())?;
    if !global.json {
        paint::err(&t!("peer-config-own-key"));
        peer_config::hidden_nodes(&mesh).inspect(|warning| paint::err(warning));
    }
    Ok(())
}

/// The QR code, or why this terminal cannot show it.
fn qr_code(config: &str) -> String {
    let room = crossterm::terminal::size().map_or(0, |(columns, _)| usize::from(columns));
    let Some(lines) = peer_config::qr_code(config).filter(|_| Paint::stdout().utf8) else {
        return t!("peer-no-qr");
    };
    let columns = lines.first().map_or(0, |line| line.chars().count());
    if columns <= room {
        lines.join("\n")
    } else {
        t!("peer-qr-size", columns = columns, lines = lines.len())
    }
}
