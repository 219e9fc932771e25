//! The table of keys, with their names in the footer and the help.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use tui_input::InputRequest;
use tui_logger::TuiWidgetEvent as Log;

use crate::console::app::{App, Item, Kind, Msg, Popup, Stage, View};
use crate::model::{concerns, token};
use crate::text::t;

/// Where a key works.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Context {
    Overview,
    Mesh,
    Resources,
    Nodes,
    Fencing,
    Events,
    Logs,
    Help,
    Service,
    /// Any view on a server without a cluster.
    Welcome,
    /// A list that a search has narrowed. Its keys come before those of the view.
    Found,
    /// The details of an item.
    Popup,
    /// The list of problems.
    Alerts,
    /// The menu of operations.
    Menu,
    /// A search is being typed.
    Search,
    Form,
    /// The operator has to type a name to confirm.
    Typed,
    /// The operator has to confirm with a key.
    Confirm,
    /// An operation is running.
    Running,
    /// A token waits for its node.
    Token,
    /// The configuration of a new peer.
    Peer,
    /// An operation has ended.
    Outcome,
}

/// A key, with or without Ctrl.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Key {
    code: KeyCode,
    ctrl: bool,
}

const fn key(code: KeyCode) -> Key {
    Key { code, ctrl: false }
}

const fn ch(c: char) -> Key {
    key(KeyCode::Char(c))
}

const fn ctrl(c: char) -> Key {
    Key { code: KeyCode::Char(c), ctrl: true }
}

/// Confirms an operation.
pub const YES: Key = ctrl('y');

pub struct Binding {
    pub contexts: &'static [Context],
    pub keys: &'static [Key],
    pub msg: Msg,
    /// Name in the footer and the help; without one, the key is in neither.
    pub label: Option<fn() -> String>,
    /// Rank in the footer: keys of the lowest rank are left out first if there is little room. 0 is never shown.
    pub rank: u8,
}

use Context::{
    Alerts, Confirm, Events, Fencing, Form, Found, Help, Logs, Menu, Mesh, Nodes, Outcome, Overview, Peer,
    Popup as Over, Resources, Running, Search, Service, Token, Typed, Welcome,
};

#[cfg(test)]
const ALL: &[Context] = &[
    Overview, Mesh, Resources, Nodes, Fencing, Events, Logs, Help, Over, Menu, Search, Form, Typed, Confirm,
    Running, Token, Outcome, Welcome, Alerts, Peer, Service,
];
const VIEWS: &[Context] = &[Overview, Mesh, Resources, Nodes, Fencing, Events, Logs, Help, Welcome, Service];
const VIEWS_BUT_HELP: &[Context] =
    &[Overview, Mesh, Resources, Nodes, Fencing, Events, Logs, Welcome, Service];
const LISTS: &[Context] = &[Overview, Mesh, Resources, Nodes, Fencing, Events];
const SORTED: &[Context] = &[Mesh, Resources, Nodes, Fencing];
/// What lies over a view and has letters as keys.
const OVERLAYS_WITH_LETTERS: &[Context] = &[Over, Alerts, Running, Token, Peer, Outcome];
/// Where something is selected that an operation can act on.
const SELECTIONS: &[Context] = &[Overview, Mesh, Resources, Nodes, Fencing, Events, Over, Service];
/// Where the arrows to the left and right have no other use.
const TABLES: &[Context] = &[Overview, Mesh, Resources, Nodes, Fencing];
const WIZARDS: &[Context] = &[Form, Typed, Confirm, Running, Token, Peer, Outcome];
/// What lies over a view.
pub const OVERLAYS: &[Context] =
    &[Over, Alerts, Menu, Search, Form, Typed, Confirm, Running, Token, Peer, Outcome];

/// Upper bound for scrolling the help.
pub const MAX_HELP_LINES: usize = 80;

macro_rules! bind {
    ($contexts:expr, [$($key:expr),*], $msg:expr, $rank:literal, $label:expr) => {
        Binding { contexts: $contexts, keys: &[$($key),*], msg: $msg, rank: $rank, label: Some(|| $label) }
    };
    ($contexts:expr, [$($key:expr),*], $msg:expr) => {
        Binding { contexts: $contexts, keys: &[$($key),*], msg: $msg, rank: 0, label: None }
    };
}

pub const BINDINGS: &[Binding] = &[
    bind!(LISTS, [key(KeyCode::Up), ch('k')], Msg::Move(-1), 0, t!("key-up")),
    bind!(LISTS, [key(KeyCode::Down), ch('j')], Msg::Move(1), 0, t!("key-down")),
    bind!(LISTS, [key(KeyCode::Enter)], Msg::Open, 8, t!("key-open")),
    bind!(VIEWS, [ch('w')], Msg::Menu, 9, t!("key-menu")),
    bind!(VIEWS, [ch('/'), key(KeyCode::F(3)), key(KeyCode::F(4))], Msg::Search, 7, t!("key-search")),
    bind!(OVERLAYS_WITH_LETTERS, [ch('/')], Msg::Search),
    bind!(&[Found], [ch('n')], Msg::Match(1), 7, t!("key-next-match")),
    bind!(&[Found], [ch('N')], Msg::Match(-1), 0, t!("key-previous-match")),
    bind!(&[Welcome], [ch('i')], Msg::Begin(Kind::Init), 9, t!("key-init")),
    bind!(&[Welcome], [ch('j')], Msg::Begin(Kind::Join), 9, t!("key-join")),
    bind!(&[Welcome], [key(KeyCode::Enter)], Msg::Menu),
    bind!(SORTED, [ch('o'), key(KeyCode::F(6))], Msg::Sort, 6, t!("key-sort")),
    bind!(SORTED, [ch('O')], Msg::Reverse, 0, t!("key-reverse")),
    bind!(&[Mesh], [ch('x')], Msg::Pane, 6, t!("key-pane")),
    bind!(&[Mesh], [ch('n')], Msg::Begin(Kind::Token), 5, t!("key-token")),
    bind!(&[Mesh, Resources, Nodes, Over, Service], [ch('d')], Msg::Begin(Kind::Remove), 3, t!("key-remove")),
    bind!(&[Resources], [ch('n')], Msg::Begin(Kind::VipAdd), 5, t!("key-vip-add")),
    bind!(&[Overview, Resources], [ch('p')], Msg::Begin(Kind::Protect), 7, t!("key-protect")),
    bind!(
        &[Overview, Resources, Nodes, Service, Over],
        [ch('e')],
        Msg::Begin(Kind::ServiceSet),
        5,
        t!("key-edit")
    ),
    bind!(&[Overview], [ch('d')], Msg::Begin(Kind::Remove)),
    bind!(
        &[Overview, Resources, Over, Service],
        [ch('c')],
        Msg::Begin(Kind::ServiceCleanup),
        8,
        t!("key-cleanup")
    ),
    bind!(
        &[Overview, Mesh, Nodes, Fencing, Events, Over],
        [ch('s')],
        Msg::Begin(Kind::Standby),
        4,
        t!("key-standby")
    ),
    bind!(&[Resources, Service], [ch('s')], Msg::Begin(Kind::Standby), 2, t!("key-standby-node")),
    bind!(SELECTIONS, [ch('S')], Msg::Begin(Kind::Unstandby), 4, t!("key-unstandby")),
    bind!(&[Fencing], [ch('n')], Msg::Begin(Kind::Setup), 3, t!("key-setup")),
    bind!(&[Fencing], [ch('F')], Msg::Begin(Kind::Fence), 5, t!("key-fence")),
    bind!(&[Fencing], [ch('c')], Msg::Begin(Kind::Confirm), 5, t!("key-confirm-off")),
    bind!(&[Fencing], [ch('u')], Msg::Begin(Kind::Unfence), 3, t!("key-unfence")),
    bind!(&[Overview, Resources, Service], [ch('f')], Msg::Begin(Kind::Failover), 7, t!("key-failover")),
    bind!(
        &[Mesh, Nodes, Fencing, Events, Over],
        [ch('f')],
        Msg::Begin(Kind::Failover),
        2,
        t!("key-failover")
    ),
    bind!(LISTS, [ch('m')], Msg::Begin(Kind::Maintenance), 3, t!("key-maintenance")),
    bind!(LISTS, [ch('z')], Msg::Undo, 6, t!("key-undo")),
    bind!(&[Overview, Mesh, Resources, Nodes, Events], [ch('u')], Msg::Undo),
    bind!(LISTS, [ch('a')], Msg::Concerns, 4, t!("key-concerns")),
    bind!(&[Events], [key(KeyCode::Left), ch('h')], Msg::Topic(-1)),
    bind!(&[Events], [key(KeyCode::Right), ch('l')], Msg::Topic(1), 6, t!("key-only")),
    bind!(&[Events], [ch('v')], Msg::Severity, 6, t!("key-worse")),
    bind!(&[Logs], [key(KeyCode::Up), ch('k')], Msg::Log(Log::UpKey), 0, t!("key-target")),
    bind!(&[Logs], [key(KeyCode::Down), ch('j')], Msg::Log(Log::DownKey)),
    bind!(&[Logs], [key(KeyCode::Left), ch('h')], Msg::Log(Log::LeftKey), 5, t!("key-level-less")),
    bind!(&[Logs], [key(KeyCode::Right), ch('l')], Msg::Log(Log::RightKey), 5, t!("key-level-more")),
    bind!(&[Logs], [ch('f')], Msg::Log(Log::FocusKey), 4, t!("key-focus")),
    bind!(&[Logs], [ch('t')], Msg::Log(Log::HideKey), 3, t!("key-targets")),
    bind!(&[Logs], [ch(' ')], Msg::Log(Log::SpaceKey), 0, t!("key-off-targets")),
    bind!(&[Logs], [key(KeyCode::Enter)], Msg::Log(Log::EscapeKey), 0, t!("key-follow")),
    bind!(&[Overview, Resources], [ch('l')], Msg::ServiceLog, 6, t!("key-service-log")),
    bind!(&[Service], [key(KeyCode::Up), ch('k')], Msg::Move(-1)),
    bind!(&[Service], [key(KeyCode::Down), ch('j')], Msg::Move(1)),
    bind!(&[Service], [key(KeyCode::Left), ch('h')], Msg::Sideways(-1)),
    bind!(&[Service], [key(KeyCode::Right), ch('l')], Msg::Sideways(1), 1, t!("key-sideways")),
    bind!(&[Overview, Resources, Service], [ch('r')], Msg::Begin(Kind::ServiceRestart), 5, t!("key-restart")),
    bind!(&[Service], [ch('x')], Msg::Pane, 8, t!("key-zoom")),
    bind!(&[Service], [ch('n')], Msg::LogNode, 7, t!("key-log-node")),
    bind!(&[Service], [ch('z'), ch('u')], Msg::Undo),
    bind!(&[Service], [ch('a')], Msg::Concerns),
    bind!(&[Service], [ch('m')], Msg::Begin(Kind::Maintenance)),
    bind!(&[Help], [key(KeyCode::Up), ch('k')], Msg::Move(-1)),
    bind!(&[Help], [key(KeyCode::Down), ch('j')], Msg::Move(1)),
    bind!(VIEWS, [key(KeyCode::PageUp), ctrl('u'), ctrl('b')], Msg::Page(-1), 0, t!("key-page-up")),
    bind!(VIEWS, [key(KeyCode::PageDown), ctrl('d'), ctrl('f')], Msg::Page(1), 0, t!("key-page-down")),
    bind!(VIEWS, [key(KeyCode::Home), ch('g')], Msg::First, 0, t!("key-first")),
    bind!(VIEWS, [key(KeyCode::End), ch('G')], Msg::Last, 0, t!("key-last")),
    bind!(VIEWS, [key(KeyCode::Tab)], Msg::NextView, 1, t!("key-next-view")),
    bind!(VIEWS, [key(KeyCode::BackTab)], Msg::PreviousView, 0, t!("key-previous-view")),
    bind!(TABLES, [key(KeyCode::Right)], Msg::NextView),
    bind!(TABLES, [key(KeyCode::Left)], Msg::PreviousView),
    bind!(VIEWS, [ch('1')], Msg::Show(View::Overview), 0, t!("key-overview")),
    bind!(VIEWS, [ch('2')], Msg::Show(View::Mesh), 0, t!("key-mesh")),
    bind!(VIEWS, [ch('3')], Msg::Show(View::Resources), 0, t!("key-resources")),
    bind!(VIEWS, [ch('4')], Msg::Show(View::Nodes), 0, t!("key-nodes")),
    bind!(VIEWS, [ch('5')], Msg::Show(View::Fencing), 0, t!("key-fencing")),
    bind!(VIEWS, [ch('6')], Msg::Show(View::Events), 0, t!("key-events")),
    bind!(VIEWS, [ch('7')], Msg::Show(View::Logs), 0, t!("key-logs")),
    bind!(VIEWS_BUT_HELP, [ch('?'), key(KeyCode::F(1))], Msg::Show(View::Help), 9, t!("key-help")),
    bind!(&[Help], [ch('q'), ch('?'), key(KeyCode::F(1))], Msg::Close, 9, t!("key-close")),
    bind!(VIEWS, [key(KeyCode::Esc)], Msg::Close, 0, t!("key-back")),
    bind!(VIEWS, [ch('T')], Msg::Theme, 0, t!("key-theme")),
    bind!(VIEWS, [ctrl('l')], Msg::Redraw, 0, t!("key-redraw")),
    bind!(VIEWS, [ctrl('z')], Msg::Suspend, 0, t!("key-suspend")),
    bind!(VIEWS_BUT_HELP, [ch('q'), ctrl('c'), key(KeyCode::F(10))], Msg::Quit, 9, t!("key-quit")),
    bind!(&[Help], [ctrl('c'), key(KeyCode::F(10))], Msg::Quit),
    bind!(&[Over], [key(KeyCode::Esc), key(KeyCode::Enter), ch('q')], Msg::Close, 9, t!("key-close")),
    bind!(&[Alerts], [key(KeyCode::Enter)], Msg::Open, 9, t!("key-go-to")),
    bind!(&[Menu], [key(KeyCode::Enter)], Msg::Open, 9, t!("key-begin")),
    bind!(&[Over, Alerts, Menu], [key(KeyCode::Up), ch('k')], Msg::Move(-1), 5, t!("key-up")),
    bind!(&[Over, Alerts, Menu], [key(KeyCode::Down), ch('j')], Msg::Move(1), 5, t!("key-down")),
    bind!(&[Alerts, Menu], [key(KeyCode::Esc), ch('q')], Msg::Close, 8, t!("key-close")),
    bind!(&[Menu], [key(KeyCode::Right), key(KeyCode::Tab), ch('l')], Msg::Group(1), 7, t!("key-next-group")),
    bind!(&[Menu], [key(KeyCode::Left), key(KeyCode::BackTab), ch('h')], Msg::Group(-1)),
    bind!(&[Menu], [ch('/')], Msg::Search, 6, t!("key-search")),
    bind!(&[Search, Confirm, Typed, Outcome], [key(KeyCode::Up)], Msg::Move(-1)),
    bind!(&[Search, Confirm, Typed, Outcome], [key(KeyCode::Down)], Msg::Move(1)),
    bind!(&[Search], [key(KeyCode::Enter)], Msg::Next, 9, t!("key-keep")),
    bind!(&[Search], [key(KeyCode::Esc)], Msg::Close, 8, t!("key-cancel")),
    bind!(&[Form], [key(KeyCode::Enter)], Msg::Next, 9, t!("key-next")),
    bind!(&[Form], [key(KeyCode::Up), key(KeyCode::BackTab)], Msg::Focus(-1), 5, t!("key-field-before")),
    bind!(&[Form], [key(KeyCode::Down), key(KeyCode::Tab)], Msg::Focus(1), 6, t!("key-field-after")),
    bind!(&[Form], [ctrl('s')], Msg::Submit, 7, t!("key-submit")),
    // Neither a word that is typed by mistake nor the Enter after it may confirm an operation.
    bind!(&[Confirm, Typed], [YES], Msg::Next, 9, t!("key-confirm")),
    bind!(&[Form, Typed, Confirm], [key(KeyCode::Esc)], Msg::Close, 8, t!("key-back")),
    bind!(&[Running], [key(KeyCode::Esc), key(KeyCode::Enter), ch('q')], Msg::Leave, 8, t!("key-leave")),
    bind!(&[Token, Peer], [ch('c')], Msg::Copy, 9, t!("key-copy")),
    bind!(&[Peer], [ch('x')], Msg::Pane, 9, t!("key-qr-code")),
    bind!(&[Peer], [key(KeyCode::Esc), ch('q')], Msg::Leave, 8, t!("key-close")),
    bind!(&[Token], [key(KeyCode::Esc), key(KeyCode::Enter), ch('q')], Msg::Leave, 8, t!("key-leave")),
    bind!(&[Outcome], [key(KeyCode::Enter)], Msg::Next, 9, t!("key-close-or-mend")),
    bind!(&[Outcome], [key(KeyCode::Esc), ch('q')], Msg::Leave, 8, t!("key-close")),
    bind!(OVERLAYS, [ctrl('c'), key(KeyCode::F(10))], Msg::Quit),
    bind!(OVERLAYS, [ctrl('z')], Msg::Suspend),
    bind!(WIZARDS, [ctrl('l')], Msg::Redraw),
];

pub fn context(app: &App) -> Context {
    if app.nav.search.is_some() {
        return Search;
    }
    if let Some(wizard) = &app.wizards.open {
        return match &wizard.stage {
            Stage::Form => Form,
            Stage::Review { .. } if wizard.password().is_some() => Typed,
            Stage::Review { .. } => Confirm,
            Stage::Loading { .. } | Stage::Running { .. } => Running,
            Stage::Token(_) => Token,
            Stage::Peer { .. } => Peer,
            Stage::Done { .. } | Stage::Failed(_) => Outcome,
        };
    }
    match &app.nav.popup {
        Some(Popup::Menu(_)) => Menu,
        Some(Popup::Concerns(_)) => Alerts,
        Some(Popup::Details(_)) => Over,
        None => of(app),
    }
}

/// The context of the view, without what is over it.
pub fn of(app: &App) -> Context {
    match app.nav.view {
        View::Logs => Logs,
        View::Help => Help,
        _ if app.feed.is_new_server() => Welcome,
        View::Overview => Overview,
        View::Mesh => Mesh,
        View::Resources => Resources,
        View::Nodes => Nodes,
        View::Fencing => Fencing,
        View::Events => Events,
        View::Service => Service,
    }
}

/// The keys that work now.
pub fn active(app: &App) -> Vec<&'static Binding> {
    let here = context(app);
    let within = |context| BINDINGS.iter().filter(move |binding| binding.contexts.contains(&context));
    let is_narrowed = LISTS.contains(&here) && !app.nav.list(app.nav.view).filter.is_empty();
    let first: Vec<&Binding> = within(Found).filter(|_| is_narrowed).collect();
    let is_free = |binding: &&Binding| first.iter().all(|other| other.keys != binding.keys);
    first.iter().copied().chain(within(here).filter(is_free)).collect()
}

/// The message for a key, in the current context.
pub fn dispatch(app: &App, event: KeyEvent) -> Option<Msg> {
    let pressed = Key { code: event.code, ctrl: event.modifiers.contains(KeyModifiers::CONTROL) };
    let here = context(app);
    active(app)
        .into_iter()
        .find(|binding| binding.keys.contains(&pressed))
        .map(|binding| binding.msg.clone())
        .or_else(|| matches!(here, Search | Form | Typed).then(|| edit(pressed)).flatten())
}

/// The message for a key while text is edited.
fn edit(key: Key) -> Option<Msg> {
    let request = match (key.code, key.ctrl) {
        (KeyCode::Char(c), false) => InputRequest::InsertChar(c),
        (KeyCode::Backspace, _) | (KeyCode::Char('h'), true) => InputRequest::DeletePrevChar,
        (KeyCode::Delete, _) | (KeyCode::Char('d'), true) => InputRequest::DeleteNextChar,
        (KeyCode::Left, false) | (KeyCode::Char('b'), true) => InputRequest::GoToPrevChar,
        (KeyCode::Right, false) | (KeyCode::Char('f'), true) => InputRequest::GoToNextChar,
        (KeyCode::Left, true) => InputRequest::GoToPrevWord,
        (KeyCode::Right, true) => InputRequest::GoToNextWord,
        (KeyCode::Home, _) | (KeyCode::Char('a'), true) => InputRequest::GoToStart,
        (KeyCode::End, _) | (KeyCode::Char('e'), true) => InputRequest::GoToEnd,
        (KeyCode::Char('u'), true) => InputRequest::DeleteLine,
        (KeyCode::Char('w'), true) => InputRequest::DeletePrevWord,
        (KeyCode::Char('k'), true) => InputRequest::DeleteTillEnd,
        _ => return None,
    };
    Some(Msg::Edit(request))
}

/// Pasted text is typed into a search or a form, without line breaks. It is ignored elsewhere, and for a name that
/// confirms. From a text with a token, only the token is used.
pub fn paste(app: &App, text: &str) -> Vec<Msg> {
    let typing = matches!(context(app), Search | Form);
    let token = app.wizards.open.as_ref().and_then(|_| token::find(text));
    let text = token.as_deref().unwrap_or(text);
    let typed = text.chars().filter(|c| typing && !c.is_control());
    typed.map(|c| Msg::Edit(InputRequest::InsertChar(c))).collect()
}

/// The message for the mouse, given what is drawn under it.
pub fn mouse(app: &App, event: MouseEvent, under: Option<Msg>) -> Option<Msg> {
    let reading = app.nav.search.is_some();
    match event.kind {
        MouseEventKind::Down(MouseButton::Left) => under,
        MouseEventKind::ScrollUp if !reading => Some(Msg::Move(-3)),
        MouseEventKind::ScrollDown if !reading => Some(Msg::Move(3)),
        _ => None,
    }
}

/// Whether the message would do anything now. If not, its key is not in the footer.
pub fn possible(app: &App, msg: &Msg) -> bool {
    match msg {
        Msg::Begin(Kind::Standby) => app.selected_standby() == Some(false),
        Msg::Begin(Kind::Unstandby) => app.selected_standby() == Some(true),
        Msg::Begin(Kind::ServiceCleanup)
            if app.nav.view == View::Service
                && app.shown_service().is_none_or(|it| it.failures == 0 && it.problem.is_none()) =>
        {
            false
        }
        Msg::Begin(kind) => app.offers(app.for_selection(*kind)),
        Msg::Undo => app.can_undo(),
        Msg::ServiceLog => matches!(app.subject(), Some(Item::Service(_))),
        Msg::Pane => {
            app.wizards.open.as_ref().is_none_or(|it| matches!(it.stage, Stage::Peer { has_key: true, .. }))
        }
        Msg::Menu => !app.offered().is_empty(),
        Msg::Concerns => {
            app.feed.status.as_ref().is_some_and(|status| concerns::concerns_and_risks(status).len() > 1)
        }
        Msg::Open if app.nav.view == View::Events => app.feed.events.all().len() > 0,
        Msg::Open => app.nav.popup.is_some() || app.nav.selected().is_some(),
        Msg::Next => app.wizards.open.as_ref().is_none_or(|wizard| match wizard.stage {
            Stage::Done { .. } => false,
            Stage::Failed(_) => !wizard.fields.is_empty(),
            Stage::Review { .. } => app.wizards.may_confirm(app.now),
            _ => true,
        }),
        Msg::Copy => app.wizards.open.as_ref().is_some_and(|wizard| match &wizard.stage {
            Stage::Token(invite) => invite.is_open(),
            stage => matches!(stage, Stage::Peer { .. }),
        }),
        Msg::Focus(_) | Msg::Submit => app.wizards.open.as_ref().is_some_and(|wizard| {
            wizard.fields.len() > 1 && wizard.fields.get(wizard.focus).is_some_and(|field| !field.is_list)
        }),
        _ => true,
    }
}

/// The name of a key.
pub fn name(key: Key, utf8: bool) -> String {
    let arrow = |sign: &str, word: String| if utf8 { sign.to_owned() } else { word };
    match key.code {
        KeyCode::Char(' ') => t!("key-name-space"),
        KeyCode::Char(c) if key.ctrl => format!("Ctrl-{}", c.to_uppercase()),
        KeyCode::Char(c) => c.to_string(),
        KeyCode::Up => arrow("↑", t!("key-name-up")),
        KeyCode::Down => arrow("↓", t!("key-name-down")),
        KeyCode::Left => arrow("←", t!("key-name-left")),
        KeyCode::Right => arrow("→", t!("key-name-right")),
        KeyCode::Enter => t!("key-name-enter"),
        KeyCode::Esc => t!("key-name-esc"),
        KeyCode::Tab => "Tab".to_owned(),
        KeyCode::F(number) => format!("F{number}"),
        KeyCode::BackTab => t!("key-name-back-tab"),
        KeyCode::PageUp => t!("key-name-page-up"),
        KeyCode::PageDown => t!("key-name-page-down"),
        KeyCode::Home => t!("key-name-home"),
        KeyCode::End => t!("key-name-end"),
        other => format!("{other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_key_means_two_things_in_one_place() {
        for context in ALL {
            let mut seen: Vec<Key> = Vec::new();
            for binding in BINDINGS.iter().filter(|binding| binding.contexts.contains(context)) {
                for key in binding.keys {
                    assert!(!seen.contains(key), "{context:?} {key:?}");
                    seen.push(*key);
                }
            }
            assert!(seen.contains(&ctrl('c')), "{context:?} cannot be left");
        }
    }

    #[test]
    fn every_key_of_the_footer_has_a_label() {
        assert!(BINDINGS.iter().all(|binding| binding.rank == 0 || binding.label.is_some()));
    }

    #[test]
    fn wherever_a_letter_is_a_command_a_slash_begins_a_search() {
        for context in ALL {
            let here = || BINDINGS.iter().filter(|binding| binding.contexts.contains(context));
            let letter = |key: &Key| matches!(key.code, KeyCode::Char(c) if c.is_alphabetic()) && !key.ctrl;
            let letters = here().any(|binding| binding.keys.iter().any(letter));
            let searches =
                here().any(|binding| binding.msg == Msg::Search && binding.keys.contains(&ch('/')));
            assert_eq!(letters, searches, "{context:?}");
        }
    }

    #[test]
    fn where_text_is_typed_no_letter_is_a_command() {
        let typing = [Search, Form, Typed];
        let letter = |key: &Key| matches!(key.code, KeyCode::Char(_)) && !key.ctrl;
        for binding in BINDINGS.iter().filter(|b| b.contexts.iter().any(|c| typing.contains(c))) {
            assert!(!binding.keys.iter().any(letter), "{:?}", binding.msg);
        }
    }
}
