//! Adds a WireGuard peer that is not a node, and shows its configuration.

use std::net::IpAddr;

use sfha_proto::message::PeerAddParams;

use super::*;
use crate::console::app::{Effect, Stage};
use crate::model::peer_config::{self, Keys};

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-peer-add"),
    about: |_| t!("about-peer-add"),
    offered: has_mesh,
    fields: |app, _| {
        let known = app.feed.mesh.as_ref().zip(app.feed.status.as_ref());
        let free = known.and_then(|(mesh, status)| peer_config::free_address(mesh, status));
        let free = free.map(|ip| ip.to_string()).unwrap_or_default();
        vec![
            Field::text(Name::New, t!("field-name"), t!("hint-peer-name")),
            Field::text(Name::MeshIp, t!("field-mesh-ip"), t!("hint-peer-ip")).filled(&free),
            Field::text(Name::PublicKey, t!("field-key"), t!("hint-key")).optional(),
            Field::text(Name::Endpoint, t!("field-endpoint"), t!("hint-peer-endpoint")).optional(),
        ]
    },
    plan: |app, wizard| {
        let (name, ip) = (wizard.text(Name::New), wizard.text(Name::MeshIp));
        let hidden = app.feed.mesh.as_ref().and_then(peer_config::hidden_nodes);
        let mut lines = vec![(Tone::Plain, t!("plan-peer-add", name = name, ip = ip))];
        lines.extend(hidden.map(|warning| (Tone::Warn, warning)));
        lines
    },
    request: |_, wizard| {
        let made = wizard.keys.as_ref().map(|(keys, _)| keys.public.clone());
        let params = PeerAddParams {
            name: wizard.text(Name::New),
            ip: wizard.text(Name::MeshIp),
            public_key: wizard.value(Name::PublicKey).or(made).unwrap_or_default(),
            endpoint: wizard.value(Name::Endpoint),
        };
        call(method::MESH_ADD_PEER, params)
    },
    outcome: |wizard, _| {
        vec![t!("done-peer-added", name = wizard.text(Name::New), ip = wizard.text(Name::MeshIp))]
    },
    opened: |app| app.out.push(Effect::MakeKeys),
    undo: |wizard, _| reversed(Kind::Remove, wizard, Name::New),
    ..Operation::DEFAULT
};

impl App {
    pub(in crate::console::app) fn keys_made(&mut self, keys: Keys, here: Option<IpAddr>) {
        if let Some(wizard) = &mut self.wizards.open {
            wizard.keys = Some((keys, here));
        }
    }

    /// Shows the configuration of the peer that this request has added.
    pub(in crate::console::app::wizard) fn peer_added(&mut self, request: u64, news: String) {
        let Some(wizard) = self.wizards.iter_mut().find(|wizard| wizard.runs(request)) else { return };
        let (keys, here) = wizard.keys.take().unzip();
        let keys = keys.filter(|_| wizard.value(Name::PublicKey).is_none());
        wizard.stage = match &self.feed.mesh {
            Some(mesh) => {
                let config =
                    peer_config::text(mesh, &wizard.text(Name::MeshIp), keys.as_ref(), here.flatten());
                Stage::Peer { config, has_key: keys.is_some(), as_qr_code: false }
            }
            None => Stage::Done { lines: vec![(Tone::Good, news.clone())] },
        };
        self.notify(Tone::Good, news);
    }

    /// Switches between the text and the QR code of a peer's configuration.
    pub(in crate::console::app) fn switch_peer_view(&mut self) {
        if let Some(Stage::Peer { as_qr_code, has_key, .. }) =
            self.wizards.open.as_mut().map(|it| &mut it.stage)
        {
            *as_qr_code = *has_key && !*as_qr_code;
        }
    }
}
