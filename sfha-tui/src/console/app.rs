//! The state of the dashboard. Only [`App::update`] changes it: no terminal, no socket, no clock.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use tui_input::Input;

use crate::client::link::LinkEvent;
use crate::text::words::Tone;

mod events;
mod feed;
mod incident;
pub mod keymap;
mod lags;
mod lists;
mod logs;
mod look;
mod menu;
mod msg;
mod nav;
mod rates;
mod remedies;
mod selection;
mod service;
mod service_log;
mod wizard;

pub use events::{Event, Events, Topic};
pub use feed::{Feed, Link};
pub use incident::{Incident, Trouble};
pub use lags::Lags;
pub use logs::{Logs, prepare as prepare_logs, record};
pub use look::{Look, Palette};
pub use msg::{Effect, Msg, UnitAction};
pub use nav::{Item, Navigation, Pane, Popup, View};
pub use rates::{Rates, Sample};
pub use service::{ServiceScreen, Zoom};
pub use service_log::LogEntry;
pub use wizard::{Field, Group, Invite, Kind, Stage, Wizard, Wizards};

/// Seconds that a notice stays on the screen.
const NOTICE_S: i64 = 8;
/// Lines that a page key moves.
const PAGE_LINES: i32 = 10;

/// A line in the footer that disappears by itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    pub tone: Tone,
    pub text: String,
    pub until: Timestamp,
}

#[derive(Debug, Clone)]
pub struct App {
    pub nav: Navigation,
    pub feed: Feed,
    pub wizards: Wizards,
    pub logs: Logs,
    pub service: ServiceScreen,
    pub notice: Option<Notice>,
    pub now: Timestamp,
    pub zone: TimeZone,
    pub look: Look,
    /// Whether the cluster is made up.
    pub demo: bool,
    /// Effects of the current message.
    out: Vec<Effect>,
}

impl App {
    pub fn new(now: Timestamp, zone: TimeZone, look: Look, demo: bool) -> Self {
        let (nav, feed, wizards) = (Navigation::new(), Feed::new(), Wizards::new(now));
        Self {
            nav,
            feed,
            wizards,
            logs: Logs::default(),
            service: ServiceScreen::default(),
            notice: None,
            now,
            zone,
            look,
            demo,
            out: Vec::new(),
        }
    }

    /// Handles one message, and returns what the console has to do.
    pub fn update(&mut self, msg: Msg) -> Vec<Effect> {
        let in_review = self.wizards.in_review();
        match msg {
            Msg::Tick(now) => {
                self.tick(now);
                self.feed.tick(now);
                self.poll_service();
            }
            Msg::Received(event, now) => {
                self.tick(now);
                self.receive(event);
            }
            Msg::Fencing(settings) => self.feed.fencing_settings = Some(settings),
            Msg::UnitAnswer(action, outcome) => self.unit_answered(action, outcome),
            Msg::JobProgress(tag, line) => self.job_progress(tag, line),
            Msg::JobEnded(tag, outcome) => self.job_ended(tag, outcome),
            Msg::Quit => self.out.push(Effect::Quit),
            Msg::Suspend => self.out.push(Effect::Suspend),
            Msg::Redraw => self.out.push(Effect::Redraw),
            Msg::Theme => self.look = self.look.next(),
            Msg::Show(view) => self.show(view),
            Msg::NextView => self.show(self.nav.view.step(1)),
            Msg::PreviousView => self.show(self.nav.view.step(View::TABS.len() - 1)),
            Msg::Move(by) if self.wizards.open.is_some() => self.scroll_wizard(by),
            Msg::Move(by) => self.shift(by),
            Msg::Page(by) => self.shift(by * PAGE_LINES),
            Msg::First => self.shift(-i32::from(i16::MAX)),
            Msg::Last => self.shift(i32::from(i16::MAX)),
            Msg::Select(item) if self.nav.selected() == Some(&item) => self.open(),
            Msg::Select(item) => self.nav.list_mut().selected = Some(item),
            Msg::Open => self.open(),
            Msg::Sort => self.nav.sort(),
            Msg::Reverse => {
                let list = self.nav.list_mut();
                list.reverse = !list.reverse;
            }
            Msg::Search if self.shows_menu() => self.nav.search = Some(Input::default()),
            Msg::Search => {
                self.leave();
                self.nav.popup = None;
                self.nav.search = Some(Input::new(self.nav.list(self.nav.view).filter.clone()));
            }
            Msg::Pane if self.wizards.open.is_some() => self.switch_peer_view(),
            Msg::Pane if self.nav.view == View::Service => self.service.next_zoom(),
            Msg::Pane => {
                self.nav.pane = if self.nav.pane == Pane::Peer { Pane::Matrix } else { Pane::Peer };
            }
            Msg::ServiceLog => self.open_service(Zoom::Log),
            Msg::LogNode => self.next_log_node(),
            Msg::Sideways(steps) => self.service.log.shift_by(steps),
            Msg::Log(event) => self.logs.transition(event),
            Msg::Topic(by) => {
                self.feed.events.next_topic(by);
                self.keep_selection();
            }
            Msg::Severity => {
                self.feed.events.next_severity();
                self.keep_selection();
            }
            Msg::Concerns => self.nav.popup = self.feed.status.is_some().then_some(Popup::Concerns(0)),
            Msg::Menu => self.menu(),
            Msg::Pick(line) => self.pick(line),
            Msg::Point(line) => self.nav.popup = Some(Popup::Menu(line)),
            Msg::Group(by) => self.next_group(by),
            Msg::Close if self.shows_menu() && self.nav.search.is_some() => self.nav.search = None,
            Msg::Close => self.close(),
            Msg::Leave => self.leave(),
            Msg::Begin(kind) => self.begin_here(kind),
            Msg::Edit(request) if self.shows_menu() => self.search_menu(request),
            Msg::Edit(request) => self.edit(request),
            Msg::Focus(by) => self.focus(by),
            Msg::Next if self.shows_menu() => self.open(),
            Msg::Next if self.nav.search.is_some() => self.nav.search = None,
            Msg::Next => self.go_on(),
            Msg::Submit => self.submit(),
            Msg::Copy => self.copy(),
            Msg::Undo => self.undo(),
            Msg::Match(by) => self.next_match(by),
            Msg::Unmet(need, warning) => self.unmet(&need, warning),
            Msg::Keys(keys, here) => self.keys_made(keys, here),
        }
        if !in_review && self.wizards.in_review() {
            self.wizards.review_since = self.now;
        }
        std::mem::take(&mut self.out)
    }

    fn tick(&mut self, now: Timestamp) {
        self.now = now;
        if self.notice.as_ref().is_some_and(|notice| notice.until <= now) {
            self.notice = None;
        }
        self.poll_tokens();
    }

    fn receive(&mut self, event: LinkEvent) {
        match event {
            LinkEvent::Connected { right } => {
                self.feed.connected(right, self.now);
                self.daemon_is_up();
                self.simulate();
            }
            LinkEvent::Lost(error) => self.feed.lost(error.into(), self.now),
            LinkEvent::Status(status) => {
                let old = self.feed.set_status(*status, self.now);
                if self.feed.has_news {
                    self.keep_selection();
                    self.poll_service();
                }
                if let Some(old) = old {
                    self.follow_cluster(&old);
                }
            }
            LinkEvent::Mesh(mesh) => {
                self.feed.set_mesh(*mesh, self.now);
                self.keep_selection();
            }
            LinkEvent::Happened(events) => {
                events.iter().for_each(|event| self.feed.events.insert(event));
                if self.nav.view == View::Events {
                    self.keep_selection();
                }
            }
            LinkEvent::Log(line) => {
                self.logs.count += 1;
                self.out.push(Effect::Record(line));
            }
            LinkEvent::Answer { tag, outcome } if ServiceScreen::has_tag(tag) => {
                self.service.answered(tag, outcome)
            }
            LinkEvent::Progress { tag, progress } => self.progress(tag, progress),
            LinkEvent::Answer { tag, outcome } => self.answer(tag, outcome),
        }
    }

    fn notify(&mut self, tone: Tone, text: String) {
        let until = self.now.saturating_add(jiff::SignedDuration::from_secs(NOTICE_S)).unwrap_or(self.now);
        self.notice = Some(Notice { tone, text, until });
    }
}

#[cfg(test)]
mod tests;
