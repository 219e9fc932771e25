//! What a form needs from the daemon besides the status, and forms whose questions depend on earlier answers.

use serde_json::{Value, from_value, json};
use sfha_proto::inspect::Found;
use sfha_proto::mesh::{TokenListed, TokenState};
use sfha_proto::message::method;
use sfha_proto::settings::Settings;

use super::{App, Field, Kind, Name, Purpose, Stage, Wizard};
use crate::client::ClientError;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Load {
    Found,
    Settings,
    Tokens,
}

/// The last answer of each kind.
#[derive(Debug, Clone, Default)]
pub struct Loaded {
    pub found: Found,
    pub settings: Settings,
    pub open_tokens: Vec<TokenListed>,
}

impl Loaded {
    fn take(&mut self, load: Load, answer: Value) -> serde_json::Result<()> {
        match load {
            Load::Found => self.found = from_value(answer)?,
            Load::Settings => self.settings = from_value(answer)?,
            Load::Tokens => {
                self.open_tokens = from_value(answer)?;
                self.open_tokens.retain(|token| token.state == TokenState::Open);
            }
        }
        Ok(())
    }
}

impl App {
    pub(super) fn load(&mut self, kind: Kind, load: Load, target: Option<&str>) {
        let method = match load {
            Load::Found => method::SERVICE_FIND,
            Load::Settings => method::SETTINGS,
            Load::Tokens => method::MESH_TOKENS,
        };
        let tag = self.send((method, json!({})), Purpose::Load(load));
        self.wizards.open =
            Some(Wizard::new(kind, Vec::new(), Stage::Loading { tag, target: target.map(str::to_owned) }));
    }

    /// Shows the form, unless the operator has left.
    pub(super) fn loaded(&mut self, request: u64, load: Load, answer: Result<Value, ClientError>) {
        let Some(wizard) = &mut self.wizards.open else { return };
        let (kind, target) = match &wizard.stage {
            Stage::Loading { tag, target } if *tag == request => (wizard.kind, target.clone()),
            _ => return,
        };
        let read = |answer| {
            self.wizards.loaded.take(load, answer).map_err(|error| Problem::program("json", &error.into()))
        };
        if let Err(problem) = answer.map_err(Problem::from).and_then(read) {
            wizard.stage = Stage::Failed(problem);
            return;
        }
        self.wizards.open = None;
        match (kind.operation().fields)(self, target.as_deref()) {
            fields if fields.is_empty() => self.notify(Tone::Warn, t!("notice-no-tokens")),
            fields => self.open_wizard(kind, fields, false),
        }
    }

    /// The answer in the open form.
    pub(super) fn answer_to(&self, name: Name) -> Option<String> {
        self.wizards.open.as_ref()?.value(name)
    }

    /// Asks the questions after the focus anew. What the operator has typed there stays, unless the target has changed.
    pub(super) fn ask_again(&mut self) {
        let Some(wizard) = &mut self.wizards.open else { return };
        let (kind, kept) = (wizard.kind, wizard.focus + 1);
        // Later proposals must not count as answers.
        let mut later = wizard.fields.split_off(kept.min(wizard.fields.len()));
        let is_same_target = wizard.fields.last().is_none_or(|field| field.name != Name::Target);
        later.retain(|field| is_same_target && field.touched());
        wizard.fields.extend(later.clone());
        let fields = (kind.operation().fields)(self, self.answer_to(Name::Target).as_deref());
        let same = |new: Field| {
            later
                .iter()
                .find(|old| (old.name, &old.choices) == (new.name, &new.choices))
                .cloned()
                .unwrap_or(new)
        };
        if let Some(wizard) = &mut self.wizards.open {
            wizard.fields.truncate(kept);
            wizard.fields.extend(fields.into_iter().skip(kept).map(same));
        }
    }
}
