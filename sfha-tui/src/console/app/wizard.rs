//! A wizard leads through one [`Operation`](operations::Operation): its form, its plan, the confirmation, its progress, its outcome.
//!
//! ```text
//! Loading ──▶ Form ──▶ Review ──▶ Running ──▶ Done | Token | Peer
//!               ▲         │          └──────▶ Failed
//!               └─────────┴─────────────────────┘
//! ```
//!
//! A wizard that the operator leaves is parked. If it is running, it goes on. The next time its operation is chosen, it
//! is shown again.

use std::collections::BTreeMap;
use std::net::IpAddr;

use jiff::Timestamp;
use sfha_proto::Secret;
use sfha_proto::mesh::{TokenListed, TokenMade, TokenState};
use sfha_proto::message::Progress;
use tui_input::{Input, InputRequest};

use super::{App, Effect};
use crate::model::peer_config::Keys;
use crate::text::problem::Problem;
use crate::text::words::Sentence;

mod begin;
mod field;
mod forecast;
mod jobs;
mod load;
mod operations;
mod run;
mod valid;

use field::Choice;
pub use field::{Field, Name};
pub use forecast::Forecast;
use jobs::Preview;
use load::Loaded;
use operations::MethodCall;
use operations::setup::TestedSettings;
pub use operations::{Group, Kind};
use run::Purpose;

/// Milliseconds that a plan is on the screen before it can be confirmed. Keys that were typed before it appeared
/// confirm nothing.
const MIN_REVIEW_MS: i64 = 1000;

/// The stage that a wizard is in.
#[derive(Debug, Clone)]
pub enum Stage {
    /// Waits for what the form offers.
    Loading {
        /// Tag of the request.
        tag: u64,
        /// What was selected.
        target: Option<String>,
    },
    /// Asks the questions.
    Form,
    /// Shows the plan and waits for the confirmation.
    Review {
        /// Text typed so far to confirm.
        typed: Input,
    },
    /// Waits for the daemon.
    Running {
        /// Tag of the request; `None` until the daemon runs.
        tag: Option<u64>,
        /// When it was confirmed.
        since: Timestamp,
        /// Steps that the daemon reported, in order.
        steps: Vec<Progress>,
    },
    /// It succeeded.
    Done {
        /// The outcome.
        lines: Vec<Sentence>,
    },
    /// A token was made; waits for the new node.
    Token(Box<Invite>),
    /// A peer was added.
    Peer {
        /// Its WireGuard configuration.
        config: Secret<String>,
        /// Whether its keys were made here. Otherwise the configuration is incomplete.
        has_key: bool,
        /// Whether the QR code is shown instead of the text.
        as_qr_code: bool,
    },
    /// It was refused, or failed.
    Failed(Problem),
}

/// A token, and whether its node has joined.
#[derive(Clone)]
pub struct Invite {
    /// The token, a secret.
    pub made: TokenMade,
    /// What was done before it: the new cluster.
    pub news: Option<String>,
    /// Its state in the cluster.
    pub listed: Option<TokenListed>,
    /// The cluster no longer has it: it was revoked, or a key rotation has deleted it.
    pub is_deleted: bool,
    /// When its state was requested last.
    requested: Timestamp,
    /// Tag of the request for its state, while it is pending.
    pending: Option<u64>,
}

impl Invite {
    /// `open`, `redeemed` or `expired`.
    pub fn state(&self) -> &TokenState {
        self.listed.as_ref().map_or(&TokenState::Open, |listed| &listed.state)
    }
}

impl std::fmt::Debug for Invite {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Invite").field("id", &self.made.id).finish_non_exhaustive()
    }
}

/// An operation that the operator prepares or that is running.
#[derive(Debug, Clone)]
pub struct Wizard {
    /// The operation.
    pub kind: Kind,
    /// The questions, with the answers so far.
    pub fields: Vec<Field>,
    /// Index of the field that has the focus.
    pub focus: usize,
    /// The current stage.
    pub stage: Stage,
    /// Whether errors of empty fields are shown: the operator tried to go on.
    pub complaining: bool,
    /// What the simulator expects.
    forecast: Forecast,
    preview: Preview,
    /// What its job has reported so far.
    pub progress: Vec<Sentence>,
    /// Lines of a long plan or outcome that are scrolled out.
    pub scroll: usize,
    /// When its request or its job has ended.
    ended_at: Timestamp,
    /// Fencing settings that were tested.
    tested: Option<Box<TestedSettings>>,
    /// Whether the form was on the screen: only then does Esc lead back to it.
    has_shown_form: bool,
    /// What this machine lacks for the new resource.
    unmet: Option<String>,
    /// Keys for a new peer, and an address of this machine.
    keys: Option<(Keys, Option<IpAddr>)>,
}

impl Wizard {
    fn new(kind: Kind, fields: Vec<Field>, stage: Stage) -> Self {
        Self {
            kind,
            fields,
            focus: 0,
            has_shown_form: matches!(stage, Stage::Form),
            stage,
            complaining: false,
            forecast: Forecast::default(),
            tested: None,
            preview: Preview::default(),
            progress: Vec::new(),
            scroll: 0,
            ended_at: Timestamp::UNIX_EPOCH,
            unmet: None,
            keys: None,
        }
    }

    /// Whether it goes on while it is parked.
    pub fn busy(&self) -> bool {
        matches!(self.stage, Stage::Running { .. } | Stage::Token(_))
    }

    /// The answer to that question, if it has one.
    pub fn value(&self, name: Name) -> Option<String> {
        self.fields.iter().find(|field| field.name == name).and_then(Field::value)
    }

    /// The same, or an empty text.
    fn text(&self, name: Name) -> String {
        self.value(name).unwrap_or_default()
    }

    /// The same, if the operator changed it. A field that was emptied has an empty text.
    fn changed(&self, name: Name) -> Option<String> {
        self.fields.iter().any(|field| field.name == name && field.touched()).then(|| self.text(name))
    }

    /// The name that the operator has to type to confirm.
    pub fn password(&self) -> Option<String> {
        self.value(Name::Target).filter(|_| self.kind.operation().destroys)
    }

    /// An event about the target, as `sfha simulate` spells it.
    fn event(&self, event: &str) -> Option<String> {
        self.value(Name::Target).map(|target| format!("{event}:{target}"))
    }

    /// Whether it waits for the answer to that request.
    fn runs(&self, request: u64) -> bool {
        matches!(&self.stage, Stage::Running { tag: Some(tag), .. } if *tag == request)
    }
}

/// All wizards, and the requests that they wait for.
#[derive(Debug, Clone)]
pub struct Wizards {
    /// The wizard on the screen.
    pub open: Option<Wizard>,
    /// Wizards that were left before they were finished, at most one of each kind.
    pub parked: Vec<Wizard>,
    /// When the plan appeared on the screen.
    pub(super) review_since: Timestamp,
    /// Pending requests, by tag.
    requests: BTreeMap<u64, Purpose>,
    last_tag: u64,
    pub loaded: Loaded,
    /// The operation that reverses the last one, with its answers.
    undo: Option<(Kind, Vec<Field>)>,
}

impl Wizards {
    pub(super) fn new(now: Timestamp) -> Self {
        Self {
            open: None,
            parked: Vec::new(),
            review_since: now,
            requests: BTreeMap::new(),
            last_tag: 0,
            loaded: Loaded::default(),
            undo: None,
        }
    }

    fn iter(&self) -> impl Iterator<Item = &Wizard> {
        self.open.iter().chain(&self.parked)
    }

    fn iter_mut(&mut self) -> impl Iterator<Item = &mut Wizard> {
        self.open.iter_mut().chain(&mut self.parked)
    }

    /// Whether a plan waits for its confirmation.
    pub(super) fn in_review(&self) -> bool {
        self.open.as_ref().is_some_and(|wizard| matches!(wizard.stage, Stage::Review { .. }))
    }

    /// Whether the plan is complete, and was on the screen long enough to be read.
    pub fn may_confirm(&self, now: Timestamp) -> bool {
        let shown_ms = now.as_millisecond() - self.review_since.as_millisecond();
        // Negative if the clock was set back.
        !(0..MIN_REVIEW_MS).contains(&shown_ms)
            && self.open.as_ref().is_some_and(|wizard| {
                !wizard.awaits_forecast(now) && !matches!(wizard.preview, Preview::Pending(_))
            })
    }
}

impl App {
    /// The error in the answer, if there is one.
    pub fn complaint(&self, field: &Field) -> Option<String> {
        valid::validate(self, field).err().map(|complaint| complaint.0)
    }

    /// Applies a key to the text that has the focus: a search, a field, or the name that confirms.
    pub(super) fn edit(&mut self, request: InputRequest) {
        if let Some(input) = &mut self.nav.search {
            input.handle(request);
            let filter = input.value().to_owned();
            self.nav.list_mut().filter = filter;
            self.keep_selection();
            return;
        }
        let Some(wizard) = &mut self.wizards.open else { return };
        match &mut wizard.stage {
            Stage::Form => {
                if let Some(field) = wizard.fields.get_mut(wizard.focus) {
                    field.edit(request);
                }
                (wizard.kind.operation().edited)(self);
            }
            Stage::Review { typed } => {
                typed.handle(request);
            }
            _ => {}
        }
    }

    /// Moves the focus by that many fields.
    pub(super) fn focus(&mut self, by: i32) {
        let Some(wizard) = self.wizards.open.as_mut().filter(|wizard| matches!(wizard.stage, Stage::Form))
        else {
            return;
        };
        if wizard.fields.get(wizard.focus).is_some_and(|field| field.is_list) {
            return self.edit(if by < 0 { InputRequest::GoToPrevChar } else { InputRequest::GoToNextChar });
        }
        let last = wizard.fields.len().saturating_sub(1);
        let by = isize::try_from(by).unwrap_or(0);
        wizard.focus = wizard.focus.saturating_add_signed(by).min(last);
    }

    /// Goes on to the next field or stage.
    pub(super) fn go_on(&mut self) {
        let Some(wizard) = &self.wizards.open else { return };
        match &wizard.stage {
            Stage::Form => self.next_field(),
            Stage::Review { typed } => {
                let confirmed = wizard.password().is_none_or(|name| name == typed.value().trim());
                if confirmed && self.wizards.may_confirm(self.now) {
                    self.start();
                } else if let Some(wizard) = self.wizards.open.as_mut().filter(|_| !confirmed) {
                    wizard.complaining = true;
                }
            }
            Stage::Loading { .. } | Stage::Running { .. } => self.leave(),
            Stage::Done { .. } | Stage::Token(_) | Stage::Peer { .. } => self.wizards.open = None,
            Stage::Failed(_) => self.back(),
        }
    }

    pub(super) fn submit(&mut self) {
        if let Some(wizard) = &mut self.wizards.open {
            wizard.focus = wizard.fields.len().saturating_sub(1);
        }
        self.next_field();
    }

    /// Moves to the next field. After the last one: to the first invalid field, or to the next stage.
    fn next_field(&mut self) {
        let Some(wizard) = &self.wizards.open else { return };
        let invalid = |field: &Field| self.complaint(field).is_some();
        let first_invalid = wizard.fields.iter().position(invalid);
        let here_invalid = wizard.fields.get(wizard.focus).is_some_and(invalid);
        let Some(wizard) = &mut self.wizards.open else { return };
        if here_invalid {
            wizard.complaining = true;
        } else if wizard.focus + 1 < wizard.fields.len() {
            wizard.focus += 1;
        } else if let Some(at) = first_invalid {
            wizard.focus = at;
            wizard.complaining = true;
        } else {
            wizard.complaining = false;
            (wizard.kind.operation().submitted)(self);
        }
    }

    /// Shows the plan.
    fn review(&mut self) {
        if let Some(wizard) = &mut self.wizards.open {
            wizard.stage = Stage::Review { typed: Input::default() };
            (wizard.forecast, wizard.unmet) = (Forecast::default(), None);
            wizard.scroll = 0;
            self.out.extend((wizard.kind.operation().need)(wizard).map(Effect::Check));
        }
        self.simulate();
        self.preview();
    }

    /// Goes back to the form, or closes the wizard.
    pub(super) fn back(&mut self) {
        let Some(wizard) = &mut self.wizards.open else { return };
        match wizard.stage {
            Stage::Form
                if wizard.focus > 0 && wizard.fields.iter().take(wizard.focus + 1).any(|it| it.is_list) =>
            {
                wizard.focus = 0
            }
            Stage::Review { .. } if !wizard.has_shown_form => self.leave(),
            Stage::Review { .. } | Stage::Failed(_) if !wizard.fields.is_empty() => {
                // A list would hide the answers.
                let first = wizard.fields.iter().position(|field| !field.is_list).unwrap_or(0);
                let refused = match &wizard.stage {
                    Stage::Failed(problem) => {
                        wizard.fields.iter().position(|field| !field.is_list && field.is_refused_by(problem))
                    }
                    _ => None,
                };
                (wizard.stage, wizard.focus, wizard.has_shown_form) =
                    (Stage::Form, refused.unwrap_or(first), true);
            }
            _ => self.leave(),
        }
    }

    /// Closes the wizard, and parks it if it is begun and not finished.
    pub(super) fn leave(&mut self) {
        let Some(wizard) = self.wizards.open.take() else { return };
        let unfinished = match &wizard.stage {
            Stage::Form => wizard.fields.iter().any(Field::touched),
            Stage::Review { .. } => wizard.has_shown_form,
            Stage::Running { .. } => true,
            Stage::Token(invite) => invite.is_open(),
            Stage::Loading { .. } | Stage::Done { .. } | Stage::Peer { .. } | Stage::Failed(_) => false,
        };
        if unfinished {
            self.wizards.parked.push(wizard);
        }
    }
}
