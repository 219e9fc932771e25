//! Where the operator is: the view, what is selected in it, and the popup over it.

use std::collections::BTreeMap;

use tui_input::Input;
use tui_logger::TuiWidgetEvent;

use sfha_proto::findings::Subject;

use super::{App, Zoom};
use crate::model::concerns;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum View {
    Overview,
    Mesh,
    /// VIPs, services, health checks, constraints.
    Resources,
    Nodes,
    Fencing,
    Events,
    Logs,
    Help,
    /// One service, with its log.
    Service,
}

impl View {
    /// The views that have a tab, in the order of the tabs.
    pub const TABS: [Self; 7] =
        [Self::Overview, Self::Mesh, Self::Resources, Self::Nodes, Self::Fencing, Self::Events, Self::Logs];

    /// The tab under which the view is shown.
    pub fn tab(self) -> Self {
        if self == Self::Service { Self::Resources } else { self }
    }

    /// The view that many tabs to the right; after the last tab comes the first.
    pub(super) fn step(self, by: usize) -> Self {
        let at = Self::TABS.iter().position(|view| *view == self.tab()).unwrap_or(0);
        Self::TABS[(at + by) % Self::TABS.len()]
    }
}

/// What the mesh view shows below the list of peers if there is no room for both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pane {
    /// The selected peer.
    Peer,
    /// The paths between all nodes.
    Matrix,
}

/// What lies over the view.
#[derive(Debug, Clone, PartialEq)]
pub enum Popup {
    Details(Item),
    /// All problems; the index of the selected one.
    Concerns(usize),
    /// The operations that are offered; the index of the selected one.
    Menu(usize),
}

/// A thing that can be selected and has details.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Item {
    Node(String),
    Vip(String),
    Service(String),
    Check(String),
    /// A peer of the mesh, by the name of its node.
    Peer(String),
    /// An event, by its id.
    Event(u64),
    /// A constraint, by its index in the configuration.
    Constraint(usize),
}

impl Item {
    /// `None` if a finding is about no single item.
    pub fn of(subject: Subject) -> Option<Self> {
        match subject {
            Subject::Cluster | Subject::Mesh | Subject::Fencing | Subject::Container(_) => None,
            Subject::Node(name) => Some(Self::Node(name)),
            Subject::Vip(name) => Some(Self::Vip(name)),
            Subject::Service(name) => Some(Self::Service(name)),
            Subject::Check(name) => Some(Self::Check(name)),
        }
    }

    /// The name, if it is a node or the peer of one.
    pub fn node(&self) -> Option<&str> {
        match self {
            Self::Node(name) | Self::Peer(name) => Some(name),
            Self::Vip(_) | Self::Service(_) | Self::Check(_) | Self::Event(_) | Self::Constraint(_) => None,
        }
    }
}

/// Selection, order and filter of the list in one view.
#[derive(Debug, Clone, Default)]
pub struct ListState {
    /// The selected row. Without one, the list of events follows its end.
    pub selected: Option<Item>,
    /// Index of the column that it is sorted by.
    pub sort: usize,
    pub reverse: bool,
    /// Only rows with these words are shown.
    pub filter: String,
}

#[derive(Debug, Clone)]
pub struct Navigation {
    pub view: View,
    /// The view that Esc in the help returns to.
    before_help: View,
    pub popup: Option<Popup>,
    /// The search while it is typed.
    pub search: Option<Input>,
    pub pane: Pane,
    lists: BTreeMap<View, ListState>,
    /// Index of the first line of the help on the screen.
    pub help_scroll: usize,
}

impl Navigation {
    pub(super) fn new() -> Self {
        Self {
            view: View::Overview,
            before_help: View::Overview,
            popup: None,
            search: None,
            pane: Pane::Peer,
            lists: BTreeMap::new(),
            help_scroll: 0,
        }
    }

    pub fn list(&self, view: View) -> &ListState {
        static DEFAULT: ListState =
            ListState { selected: None, sort: 0, reverse: false, filter: String::new() };
        self.lists.get(&view).unwrap_or(&DEFAULT)
    }

    /// The list of the current view.
    pub(super) fn list_mut(&mut self) -> &mut ListState {
        self.lists.entry(self.view).or_default()
    }

    /// What is selected in the current view.
    pub fn selected(&self) -> Option<&Item> {
        self.list(self.view).selected.as_ref()
    }

    /// Sorts the list by its next column.
    pub(super) fn sort(&mut self) {
        let columns = self.view.sorts().len();
        if columns > 0 {
            let list = self.list_mut();
            list.sort = (list.sort + 1) % columns;
            list.reverse = false;
        }
    }
}

impl App {
    pub(super) fn show(&mut self, view: View) {
        if view == View::Help && self.nav.view != View::Help {
            self.nav.before_help = self.nav.view;
        }
        self.nav.view = view;
        self.nav.search = None;
        self.nav.popup = None;
        self.keep_selection();
    }

    /// Moves the selection, or scrolls, by that many lines.
    pub(super) fn shift(&mut self, by: i32) {
        let lines = isize::try_from(by).unwrap_or(0);
        if let Some(Popup::Menu(line)) = self.nav.popup {
            let last = self.offered().len().saturating_sub(1);
            self.nav.popup = Some(Popup::Menu(line.saturating_add_signed(lines).min(last)));
            return;
        }
        if let Some(Popup::Concerns(line)) = self.nav.popup {
            let count =
                self.feed.status.as_ref().map_or(0, |status| concerns::concerns_and_risks(status).len());
            self.nav.popup = Some(Popup::Concerns(line.saturating_add_signed(lines).min(count.max(1) - 1)));
            return;
        }
        match self.nav.view {
            View::Help => {
                let line = self.nav.help_scroll.saturating_add_signed(lines);
                self.nav.help_scroll = line.min(crate::console::app::keymap::MAX_HELP_LINES);
            }
            View::Logs => {
                let event = if by < 0 { TuiWidgetEvent::PrevPageKey } else { TuiWidgetEvent::NextPageKey };
                self.logs.transition(event);
            }
            View::Service => self.service.scroll(lines, &self.nav.list(View::Service).filter),
            _ => self.shift_selection(lines),
        }
        if let Some(Popup::Details(_)) = self.nav.popup {
            self.open();
        }
    }

    fn shift_selection(&mut self, by: isize) {
        let items = self.listing(self.nav.view);
        let Some(last) = items.len().checked_sub(1) else { return };
        let at = self.nav.selected().and_then(|item| items.iter().position(|i| i == item));
        let events = self.nav.view == View::Events;
        let next = match at {
            None if events => last.saturating_add_signed(by.min(0)),
            None => 0,
            Some(at) => at.saturating_add_signed(by).min(last),
        };
        // On its last row, the list of events follows its end again.
        let selected = if events && next == last { None } else { items.into_iter().nth(next) };
        self.nav.list_mut().selected = selected;
    }

    /// Selects the first row if the selected one is gone or hidden. The lists of other views are checked when they are
    /// shown.
    pub(super) fn keep_selection(&mut self) {
        let view = self.nav.view;
        let items = self.listing(view);
        let list = self.nav.list_mut();
        if list.selected.as_ref().is_none_or(|item| !items.contains(item)) {
            list.selected = if view == View::Events { None } else { items.into_iter().next() };
        }
    }

    /// Opens the details of the selection, the selected operation of the menu, or the subject of the selected alert.
    pub(super) fn open(&mut self) {
        match self.nav.popup {
            Some(Popup::Menu(line)) => return self.pick(line),
            Some(Popup::Concerns(line)) => return self.select_concern(line),
            None if matches!(self.nav.selected(), Some(Item::Service(_))) => {
                return self.open_service(Zoom::Both);
            }
            _ => {}
        }
        self.nav.popup = match self.nav.view {
            View::Help | View::Logs => None,
            View::Events => {
                let last = self.listing(View::Events).pop();
                self.nav.selected().cloned().or(last).map(Popup::Details)
            }
            _ => self.nav.selected().cloned().map(Popup::Details),
        };
    }

    /// Closes what is on top: the search, the wizard, the popup, a filter, the view.
    pub(super) fn close(&mut self) {
        if self.nav.search.take().is_some() {
            self.nav.list_mut().filter.clear();
            self.keep_selection();
        } else if self.wizards.open.is_some() {
            self.back();
        } else if self.nav.popup.take().is_some() {
        } else if !self.nav.list(self.nav.view).filter.is_empty() {
            self.nav.list_mut().filter.clear();
            self.keep_selection();
        } else if self.nav.view == View::Logs && !self.logs.following {
            self.logs.transition(TuiWidgetEvent::EscapeKey);
        } else if self.nav.view == View::Events && self.feed.events.show_all() {
            self.keep_selection();
        } else if self.nav.view == View::Events && self.nav.selected().is_some() {
            self.nav.list_mut().selected = None;
        } else if self.nav.view == View::Service {
            if self.service.log.paused_at.take().is_none() {
                self.show(self.service.before.unwrap_or(View::Resources));
            }
        } else if self.nav.view == View::Help {
            self.show(self.nav.before_help);
        } else {
            self.show(View::Overview);
        }
    }
}
