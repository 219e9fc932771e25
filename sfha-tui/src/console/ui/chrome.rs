//! The header and the footer.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};
use sfha_proto::message::Right;
use sfha_proto::status::{ClusterStatus, VipState};
use tui_input::Input;
use unicode_width::UnicodeWidthStr;

use super::{Spots, theme};
use crate::console::app::keymap;
use crate::console::app::{App, Link, Msg, View};
use crate::model::concerns::{self, Concern};
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// Cluster and connection, tabs, key facts, and the worst problem.
pub fn header(app: &App, width: u16, spots: &mut Spots) -> Vec<Line<'static>> {
    let room = usize::from(width);
    let mut lines = vec![title(app, room), tabs(app, width, spots)];
    if let Some(status) = &app.feed.status {
        if app.nav.view == View::Overview && !status.cluster.is_empty() {
            lines.push(facts(app, status, room));
            lines.extend(words::safety::line(status).map(|(tone, text)| {
                let text = format!(" {}", theme::cut(&text, room.saturating_sub(3), app.look.utf8));
                let style = theme::tone(app, tone.max(Tone::Plain));
                Line::from(vec![Span::raw(" "), theme::mark(app, tone), Span::styled(text, style)])
            }));
        }
        // An incident has its own verdict, and a new server its welcome.
        let has_own = app.nav.view == View::Overview && app.shows_incident() || app.feed.is_new_server();
        if !has_own || theme::stale(app) && !app.feed.is_new_server() {
            lines.push(verdict(app, status, room));
        }
    }
    lines
}

fn title(app: &App, width: usize) -> Line<'static> {
    let bold = Style::new().add_modifier(Modifier::BOLD);
    let mut left = vec![Span::raw(" "), Span::styled("sfha", theme::key(app))];
    if let Some(status) = app.feed.status.as_ref().filter(|status| !status.cluster.is_empty()) {
        left.push(Span::raw(" "));
        left.push(Span::styled(status.cluster.clone(), bold));
    }
    let right = connection(app);
    let needed = |spans: &[Span<'_>]| spans.iter().map(|span| span.content.width()).sum::<usize>();
    // `after` keeps room for a more important text that is added later.
    let mut add = |text: String, style: Style, after: usize| {
        if needed(&left) + needed(&right) + text.width() + after + 4 <= width {
            left.push(Span::styled(text, style));
        }
    };
    if let Some(status) = app.feed.status.as_ref().filter(|status| !status.node.is_empty()) {
        let seen = format!(" {}", t!("seen-from", node = status.node.as_str()));
        let badge = format!(" {} ", t!("head-maintenance"));
        let after = if status.maintenance { badge.width() + 1 } else { 0 };
        add(seen, theme::fresh(app, Tone::Dim), after);
        if status.maintenance {
            let style = theme::fresh(app, Tone::Warn).add_modifier(Modifier::REVERSED);
            add(" ".to_owned(), Style::new(), badge.width());
            add(badge, style, 0);
        }
        if let Some(busy) = app.wizards.parked.iter().find(|wizard| wizard.busy()) {
            let text = t!("head-busy", title = busy.kind.title(app));
            add(format!("  {text}"), theme::fresh(app, Tone::Warn), 0);
        }
    }
    let pad = width.saturating_sub(needed(&left) + needed(&right) + 1);
    left.push(Span::raw(" ".repeat(pad)));
    left.extend(right);
    Line::from(left)
}

pub fn name(view: View) -> String {
    match view {
        View::Overview => t!("view-overview"),
        View::Mesh => t!("view-mesh"),
        View::Resources => t!("view-resources"),
        View::Nodes => t!("view-nodes"),
        View::Fencing => t!("view-fencing"),
        View::Events => t!("view-events"),
        View::Logs => t!("view-logs"),
        View::Help => t!("view-help"),
        View::Service => t!("view-service"),
    }
}

/// All tabs with their names if they fit; otherwise only the current one has its name.
fn tabs(app: &App, width: u16, spots: &mut Spots) -> Line<'static> {
    let text = |number: usize, view: View, whole: bool| {
        if whole { format!("{number} {}", name(view)) } else { number.to_string() }
    };
    let help = format!("? {}", t!("view-help"));
    let all: usize = (1..).zip(View::TABS).map(|(n, view)| text(n, view, true).width()).sum();
    let more = if app.nav.view == View::Help { help.width() + 2 } else { 0 };
    let needed = |gap: usize| all + more + gap * (View::TABS.len() - 1);
    let whole = needed(2) <= usize::from(width);
    let gap = match (needed(3) < usize::from(width), app.look.utf8) {
        (true, true) => " │ ",
        (true, false) => " | ",
        (false, _) => "  ",
    };
    let margin = if needed(2) == usize::from(width) { "" } else { " " };
    let mut spans = Vec::new();
    let mut x = 0_u16;
    for (number, view) in (1..).zip(View::TABS) {
        let here = view == app.nav.view.tab();
        let (before, label) = (if number == 1 { margin } else { gap }, text(number, view, whole || here));
        let style = if here { theme::chosen() } else { theme::fresh(app, Tone::Dim) };
        let wide = u16::try_from(before.width() + label.width()).unwrap_or(0);
        spots.add(Rect { x, y: 1, width: wide, height: 1 }, Msg::Show(view));
        x += wide;
        spans.push(Span::styled(before, theme::fresh(app, Tone::Dim)));
        spans.push(Span::styled(label, style));
    }
    if app.nav.view == View::Help {
        spans.push(Span::raw("  "));
        spans.push(Span::styled(help, theme::chosen()));
    }
    Line::from(spans)
}

fn connection(app: &App) -> Vec<Span<'static>> {
    let (tone, text) = match &app.feed.link {
        _ if app.demo => (Tone::Warn, t!("link-demo")),
        _ if app.feed.is_new_server() => (Tone::Plain, t!("link-new")),
        Link::Connecting => (Tone::Warn, t!("link-connecting")),
        Link::Up if app.feed.right == Right::Read => (Tone::Good, t!("link-read-only")),
        Link::Up => (Tone::Good, t!("link-up")),
        Link::Lost { .. } if app.feed.status.is_none() => (Tone::Bad, t!("link-none")),
        Link::Lost { since, .. } => {
            let age = format::age(app.now.as_second() - since.as_second());
            (Tone::Bad, t!("link-lost", age = age))
        }
    };
    let style = theme::fresh(app, tone);
    vec![Span::styled(words::mark(tone, app.look.utf8), style), Span::styled(format!(" {text}"), style)]
}

/// As many facts as fit, the most important first.
fn facts(app: &App, status: &ClusterStatus, width: usize) -> Line<'static> {
    let mut parts: Vec<Vec<Span<'static>>> = Vec::new();
    let q = &status.quorum;
    if let (Some(votes), Some(expected), Some(needed)) = (q.votes, q.expected, q.needed) {
        let tone = if q.quorate { Tone::Good } else { Tone::Bad };
        let votes = t!("head-votes", votes = votes, expected = expected, needed = needed);
        parts.push(vec![
            theme::mark(app, tone),
            Span::styled(format!(" {} ", t!("head-quorum")), theme::dim(app)),
            Span::styled(votes, theme::tone(app, tone)),
        ]);
    }
    if !status.cluster.is_empty() {
        let leader = status.leader.clone().unwrap_or_else(|| words::none(app.look.utf8));
        let name = Span::styled(format!("{} ", t!("head-leader")), theme::dim(app));
        parts.push(vec![name, Span::styled(leader, theme::plain(app))]);
    }
    if let Some(detection) = &status.detection {
        let (time, profile) = (format::millis(detection.detection_ms.into()), detection.profile.as_str());
        parts.push(vec![Span::styled(
            t!("head-detection-value", time = time, profile = profile),
            theme::dim(app),
        )]);
    }
    joined(parts, width)
}

fn joined(parts: Vec<Vec<Span<'static>>>, width: usize) -> Line<'static> {
    let mut spans = vec![Span::raw(" ")];
    let mut used = 1;
    for part in parts {
        let gap = if spans.len() > 1 { 3 } else { 0 };
        let needed: usize = part.iter().map(|span| span.content.width()).sum();
        if used + gap + needed > width {
            break;
        }
        spans.push(Span::raw(" ".repeat(gap)));
        spans.extend(part);
        used += gap + needed;
    }
    Line::from(spans)
}

/// As many whole sentences as fit, at least the first one. The list of problems has the full text.
fn sentences(text: &str, room: usize) -> &str {
    let mut kept = text;
    while kept.width() > room {
        let Some(end) = kept.trim_end_matches('.').rfind(". ") else { break };
        kept = &kept[..=end];
    }
    kept
}

fn verdict(app: &App, status: &ClusterStatus, width: usize) -> Line<'static> {
    if theme::stale(app) {
        return stale(app, width);
    }
    let concerns = concerns::concerns_and_risks(status);
    let Some(Concern { tone, text, .. }) = concerns.first() else {
        let serving = status.vips.iter().filter(|vip| vip.state == VipState::Active).count();
        let well = t!("all-well", nodes = status.nodes.len(), vips = serving);
        let text = theme::cut(&well, width.saturating_sub(4), app.look.utf8);
        return Line::from(vec![
            Span::raw(" "),
            theme::mark(app, Tone::Good),
            Span::raw(" "),
            Span::styled(text, theme::plain(app)),
        ]);
    };
    let more = match concerns.len() - 1 {
        0 => String::new(),
        others => format!("  {}", t!("more-concerns", count = others)),
    };
    let room = width.saturating_sub(4 + more.width());
    let text = theme::cut(sentences(text, room), room, app.look.utf8);
    Line::from(vec![
        Span::raw(" "),
        theme::mark(app, *tone),
        Span::raw(" "),
        Span::styled(text, theme::tone(app, *tone).add_modifier(Modifier::BOLD)),
        Span::styled(more, theme::dim(app)),
    ])
}

/// Shown instead of a verdict while the connection is lost: the age of the data.
fn stale(app: &App, width: usize) -> Line<'static> {
    let age = app.feed.received.map_or(0, |heard| app.now.as_second() - heard.as_second());
    let age = format::age(age);
    let text = if app.feed.stopped() { t!("stale-stopped", age = age) } else { t!("stale", age = age) };
    let style = theme::fresh(app, Tone::Bad).add_modifier(Modifier::BOLD);
    Line::from(vec![
        Span::raw(" "),
        Span::styled(words::mark(Tone::Bad, app.look.utf8), style),
        Span::styled(format!(" {}", theme::cut(&text, width.saturating_sub(4), app.look.utf8)), style),
    ])
}

/// The search, the notice, or the keys that work here.
pub fn footer(app: &App, frame: &mut Frame<'_>, area: Rect, spots: &mut Spots) {
    let width = usize::from(area.width);
    if let Some(search) = &app.nav.search {
        return searching(app, frame, area, search);
    }
    if let Some(notice) =
        app.notice.as_ref().filter(|_| app.wizards.open.is_none() && app.nav.popup.is_none())
    {
        let undo = (notice.tone == Tone::Good && app.can_undo()).then(|| format!("  z {}", t!("key-undo")));
        let undo = undo.unwrap_or_default();
        let text = theme::cut(&notice.text, width.saturating_sub(3 + undo.width()), app.look.utf8);
        let style = theme::fresh(app, notice.tone);
        let line = Line::from(vec![
            Span::raw(" "),
            Span::styled(words::mark(notice.tone, app.look.utf8), style),
            Span::styled(format!(" {text}"), style),
            Span::styled(undo, theme::key(app)),
        ]);
        return frame.render_widget(line, area);
    }
    let mut shown: Vec<(u8, String, String, &Msg)> = keymap::active(app)
        .into_iter()
        .filter(|binding| binding.rank > 0)
        .filter(|binding| keymap::possible(app, &binding.msg))
        .filter_map(|binding| {
            let name = keymap::name(*binding.keys.first()?, app.look.utf8);
            Some((binding.rank, name, binding.label?(), &binding.msg))
        })
        .collect();
    let size = |shown: &[(u8, String, String, &Msg)]| -> usize {
        shown.iter().map(|(_, key, label, _)| key.width() + label.width() + 3).sum::<usize>()
    };
    while size(&shown) > width + 1 && shown.len() > 1 {
        // Drops the key of the lowest rank; among equal ones, the last.
        let least = shown.iter().map(|(rank, ..)| *rank).min().unwrap_or(0);
        if let Some(at) = shown.iter().rposition(|(rank, ..)| *rank == least) {
            shown.remove(at);
        }
    }
    let mut spans = vec![Span::raw(" ")];
    let mut x = area.x + 1;
    for (_, key, label, msg) in shown {
        let wide = u16::try_from(key.width() + label.width() + 1).unwrap_or(0);
        spots.add(Rect { x, width: wide, ..area }, msg.clone());
        x += wide + 2;
        spans.push(Span::styled(key, theme::key(app)));
        spans.push(Span::styled(format!(" {label}  "), Style::new()));
    }
    frame.render_widget(Line::from(spans), area);
}

fn searching(app: &App, frame: &mut Frame<'_>, area: Rect, search: &Input) {
    let label = format!(" {} ", t!("search"));
    let found = match app.nav.view {
        _ if app.shows_menu() => String::new(),
        View::Logs | View::Help | View::Service => String::new(),
        view => t!("search-found", shown = app.listing(view).len(), total = app.total(view)),
    };
    let cursor = u16::try_from(label.width() + search.visual_cursor()).unwrap_or(0);
    let line = Line::from(vec![
        Span::styled(label, theme::key(app)),
        Span::raw(search.value().to_owned()),
        Span::styled(format!("   {found}"), theme::fresh(app, Tone::Dim)),
    ]);
    frame.render_widget(line, area);
    if cursor < area.width {
        frame.set_cursor_position((area.x + cursor, area.y));
    }
}
