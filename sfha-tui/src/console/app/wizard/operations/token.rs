//! Makes a token for a new node, and waits until that node has joined.

use jiff::Timestamp;
use sfha_proto::mesh::{TokenListed, TokenState};
use sfha_proto::message::TokenParams;

use super::*;
use crate::client::ClientError;
use crate::console::app::wizard::run::Purpose;
use crate::console::app::wizard::{Invite, Stage};
use crate::console::app::{Effect, Link};
use crate::model::values;

/// Seconds between two requests for the state of a token.
const TOKEN_POLL_S: i64 = 2;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-token"),
    about: |_| t!("about-token"),
    offered: has_mesh,
    fields: |_, _| {
        vec![
            Field::text(Name::Expires, t!("field-expires"), t!("hint-expires")).filled("1h"),
            Field::text(Name::MeshIp, t!("field-mesh-ip"), t!("hint-token-ip")).optional(),
        ]
    },
    plan: |_, wizard| {
        let time = format::span(expires_s(wizard).unwrap_or(0));
        vec![(Tone::Plain, t!("plan-token", time = time)), (Tone::Warn, t!("plan-token-secret"))]
    },
    request: |_, wizard| {
        let ip = wizard.value(Name::MeshIp);
        call(method::MESH_TOKEN, TokenParams { expires_s: expires_s(wizard), ip, endpoint: None })
    },
    token: |result| serde_json::from_value(result.clone()).ok(),
    ..Operation::DEFAULT
};

fn expires_s(wizard: &Wizard) -> Option<u64> {
    values::duration(&wizard.value(Name::Expires)?).ok().map(|time| time.as_secs())
}

impl Invite {
    /// A token that was just made.
    pub fn new(made: TokenMade, news: Option<String>, now: Timestamp) -> Self {
        Self { made, news, listed: None, is_deleted: false, requested: now, pending: None }
    }

    pub fn is_open(&self) -> bool {
        *self.state() == TokenState::Open && !self.is_deleted
    }
}

impl App {
    /// Asks the daemon for the state of open tokens, every [`TOKEN_POLL_S`].
    pub(in crate::console::app) fn poll_tokens(&mut self) {
        let now = self.now;
        let due = |wizard: &Wizard| match &wizard.stage {
            Stage::Token(invite) => {
                let age_s = now.as_second() - invite.requested.as_second();
                invite.pending.is_none() && age_s >= TOKEN_POLL_S && invite.is_open()
            }
            _ => false,
        };
        if self.feed.link != Link::Up || !self.wizards.iter().any(due) {
            return;
        }
        let tag = self.send(call(method::MESH_TOKENS, json!({})), Purpose::ListTokens);
        for wizard in self.wizards.iter_mut() {
            if let Stage::Token(invite) = &mut wizard.stage {
                invite.pending = Some(tag);
                invite.requested = now;
            }
        }
    }

    /// Handles the state of all tokens, and reports a node that has joined.
    pub(in crate::console::app) fn tokens_listed(&mut self, tag: u64, answer: Result<Value, ClientError>) {
        let tokens: Option<Vec<TokenListed>> =
            answer.ok().and_then(|value| serde_json::from_value(value).ok());
        let mut joined = None;
        for wizard in self.wizards.iter_mut() {
            let Stage::Token(invite) = &mut wizard.stage else { continue };
            // An earlier answer may be older than the token.
            let was_asked_for = invite.pending.take_if(|pending| *pending == tag).is_some();
            let token = tokens.iter().flatten().find(|token| token.id == invite.made.id);
            invite.is_deleted |= was_asked_for && tokens.is_some() && token.is_none();
            if let Some(token) = token {
                if invite.is_open() && token.state == TokenState::Redeemed {
                    joined = token.node.clone();
                }
                invite.listed = Some(token.clone());
            }
        }
        // The next invitation needs a new token.
        self.wizards
            .parked
            .retain(|wizard| !matches!(&wizard.stage, Stage::Token(invite) if !invite.is_open()));
        if let Some(node) = joined {
            self.notify(Tone::Good, t!("notice-arrived", node = node));
        }
    }

    /// Copies the token to the clipboard again.
    pub(in crate::console::app) fn copy(&mut self) {
        let text = match self.wizards.open.as_ref().map(|wizard| &wizard.stage) {
            Some(Stage::Token(invite)) => invite.made.token.clone(),
            Some(Stage::Peer { config, .. }) => config.reveal().clone(),
            _ => return,
        };
        self.out.push(Effect::Copy(text));
        self.notify(Tone::Good, t!("notice-copied"));
    }
}
