//! Which operations are offered, and how their wizards open.

use sfha_proto::message::Right;
use tui_input::Input;

use super::{Field, Kind, Name, Stage, Wizard};
use crate::console::app::{App, Item, Link};
use crate::text::problem::Complaint;
use crate::text::t;
use crate::text::words::Tone;

impl App {
    /// Whether the node of the selection is on standby; `None` if that cannot be changed now.
    pub fn selected_standby(&self) -> Option<bool> {
        self.feed.cluster().filter(|_| self.feed.right >= Right::Operate)?;
        self.feed.standby(&self.node_of(&self.subject()?)?)
    }

    /// Whether the menu offers that operation now.
    pub fn offers(&self, kind: Kind) -> bool {
        let is_parked = self.wizards.parked.iter().any(|wizard| wizard.kind == kind);
        is_parked || self.feed.right >= kind.operation().right && (kind.operation().offered)(self)
    }

    /// The operation that a key stands for with this selection: `d` removes whatever is selected.
    pub fn for_selection(&self, kind: Kind) -> Kind {
        let is_check = matches!(self.nav.selected(), Some(Item::Check(_)));
        match (kind, self.subject()) {
            (Kind::ServiceRestart, Some(Item::Service(name)))
                if self
                    .feed
                    .status
                    .iter()
                    .flat_map(|it| &it.services)
                    .any(|it| it.name == name && it.stopped) =>
            {
                Kind::ServiceStart
            }
            (Kind::Remove, _) if is_check => Kind::CheckRemove,
            (Kind::ServiceSet, _) if is_check => Kind::CheckSet,
            (Kind::ServiceSet, Some(Item::Vip(_))) => Kind::VipSet,
            (Kind::ServiceSet, Some(Item::Node(_))) => Kind::Site,
            (Kind::Remove, Some(Item::Vip(_))) => Kind::VipRemove,
            (Kind::Remove, Some(Item::Service(_))) => Kind::ServiceRemove,
            _ => kind,
        }
    }

    /// Opens the wizard of that operation for what is selected.
    pub(in crate::console::app) fn begin_here(&mut self, kind: Kind) {
        let kind = self.for_selection(kind);
        match (kind.operation().target)(self, self.subject().as_ref()) {
            Ok(None) if kind == Kind::Remove => self.refuse(),
            Ok(target) => self.begin(kind, target.as_deref(), target.is_some()),
            Err(Complaint(notice)) => self.notify(Tone::Warn, notice),
        }
    }

    /// Opens the wizard of that operation: the parked one, or a new one with `target` filled in.
    pub(in crate::console::app) fn begin(&mut self, kind: Kind, target: Option<&str>, skips_form: bool) {
        self.nav.popup = None;
        let fields = (kind.operation().fields)(self, target);
        let skips_form = skips_form && fields.len() == 1;
        if let Some(at) = self.wizards.parked.iter().position(|wizard| wizard.kind == kind) {
            let wizard = self.wizards.parked.remove(at);
            let is_confirmed = !matches!(wizard.stage, Stage::Form | Stage::Review { .. });
            let is_same = target.is_none() || target == wizard.value(Name::Target).as_deref();
            // A form is resumed only while the operation still asks one.
            if wizard.busy() || !skips_form && (is_confirmed || is_same && !fields.is_empty()) {
                self.wizards.open = Some(wizard);
                self.preview();
                return self.simulate();
            }
        }
        match kind.operation().loads {
            Some(load) if self.offers(kind) => self.load(kind, load, target),
            _ => self.open_wizard(kind, fields, skips_form),
        }
    }

    pub(super) fn open_wizard(&mut self, kind: Kind, fields: Vec<Field>, skips_form: bool) {
        if !self.offers(kind) {
            return self.refuse();
        }
        let is_complete = skips_form || fields.is_empty();
        let stage = if is_complete { Stage::Review { typed: Input::default() } } else { Stage::Form };
        self.wizards.open = Some(Wizard::new(kind, fields, stage));
        (kind.operation().opened)(self);
        self.preview();
        self.simulate();
    }

    /// Shows why there is nothing to do.
    pub(in crate::console::app) fn refuse(&mut self) {
        let text = match self.feed.link {
            Link::Up if self.feed.right == Right::Read => t!("notice-read-only"),
            Link::Up if self.feed.right == Right::Operate => t!("notice-operate-only"),
            Link::Up => t!("notice-not-now"),
            Link::Connecting | Link::Lost { .. } => t!("notice-no-link"),
        };
        self.notify(Tone::Warn, text);
    }

    pub fn can_undo(&self) -> bool {
        self.wizards.undo.as_ref().is_some_and(|(kind, _)| self.offers(*kind))
    }

    /// Shows the plan of the operation that reverses the last one. It has to be confirmed like any other.
    pub(in crate::console::app) fn undo(&mut self) {
        match self.wizards.undo.clone() {
            Some((kind, fields)) => self.open_wizard(kind, fields, true),
            None => self.notify(Tone::Warn, t!("notice-no-undo")),
        }
    }
}
