//! The window of a wizard: its stage, its form, its plan, its progress, its outcome.

use std::collections::BTreeSet;

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Clear, Paragraph};
use sfha_proto::mesh::TokenState;
use sfha_proto::message::{Progress, Step};
use unicode_width::UnicodeWidthStr;

use super::{logs, popup, theme};
use crate::console::app::keymap;
use crate::console::app::{App, Invite, Kind, Stage, Wizard};
use crate::text::escape::visible;
use crate::text::words::{self, Sentence, Tone};
use crate::text::{format, t};

mod form;

/// The window keeps its place and width through all stages.
const ANCHOR: popup::Anchor = popup::Anchor { width: 72, height: 20 };
pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let Some(wizard) = &app.wizards.open else { return };
    let width = ANCHOR.width.min(usize::from(area.width.saturating_sub(6)));
    let room = usize::from(area.height.saturating_sub(2));
    let mut lines = vec![stages(app, wizard, width), Line::default()];
    let mut cursor = None;
    match &wizard.stage {
        Stage::Form => cursor = form::draw(app, wizard, &mut lines, width, room),
        Stage::Loading { .. } => marked(app, &mut lines, Tone::Dim, &t!("plan-examining"), width),
        Stage::Review { typed } => {
            let plan = scrolled(app, wizard, width, room.saturating_sub(5).max(2));
            about(app, wizard, &mut lines, width, room.saturating_sub(plan.len() + 3));
            lines.push(Line::from(Span::styled(t!("wizard-plan"), theme::title(app))));
            lines.extend(plan);
            lines.push(Line::default());
            cursor = confirmation(app, wizard, typed, &mut lines);
        }
        Stage::Running { since, steps, .. } => running(app, wizard, *since, steps, &mut lines, width),
        Stage::Done { .. } | Stage::Failed(_) => {
            lines.extend(scrolled(app, wizard, width, room.saturating_sub(2)))
        }
        Stage::Peer { .. } => return,
        Stage::Token(invite) => {
            token(app, invite, &mut lines, width);
            if lines.len() > room && invite.is_open() {
                return token_alone(app, frame, area, invite);
            }
        }
    }
    let tone = match &wizard.stage {
        Stage::Failed(_) => Tone::Bad,
        Stage::Done { .. } if wizard.kind.operation().follow_up.is_some() => {
            app.follow_up(wizard).first().map_or(Tone::Plain, |(tone, _)| *tone)
        }
        Stage::Done { lines } => {
            lines.iter().map(|(tone, _)| *tone).filter(|it| *it >= Tone::Warn).max().unwrap_or(Tone::Good)
        }
        Stage::Review { .. } if wizard.kind.operation().destroys => Tone::Warn,
        _ => Tone::Plain,
    };
    let inner = popup::show(app, frame, area, wizard.kind.title(app), tone, lines, Some(ANCHOR));
    if let Some((x, y)) = cursor {
        let (x, y) = (inner.x + x, inner.y + y);
        if x < inner.right() && y < inner.bottom() {
            frame.set_cursor_position((x, y));
        }
    }
}

/// The explanation of the operation, if `most` lines are enough for it. With even less room, the stages are left out, too.
fn about(app: &App, wizard: &Wizard, lines: &mut Vec<Line<'static>>, width: usize, most: usize) {
    let stages = lines.len();
    text(app, lines, &wizard.kind.about(app), Tone::Dim, width);
    lines.push(Line::default());
    if lines.len() > most {
        lines.truncate(if stages > most { 0 } else { stages });
    }
}

/// The plan or the outcome within that many rows. Of a plan that does not fit, the warnings come first.
fn scrolled(app: &App, wizard: &Wizard, width: usize, rows: usize) -> Vec<Line<'static>> {
    let blocks = |sentences: &[Sentence]| {
        Vec::from_iter(sentences.iter().flat_map(|(tone, text)| paragraphs(app, *tone, text, width)))
    };
    let mut sentences = app.sentences(wizard);
    let all = blocks(&sentences).concat();
    if all.len() <= rows {
        return all;
    }
    if matches!(wizard.stage, Stage::Review { .. }) {
        sentences.sort_by_key(|(tone, _)| std::cmp::Reverse(Tone::Dim.max(*tone)));
    }
    let (blocks, rows) = (blocks(&sentences), rows.saturating_sub(1));
    let above = blocks.iter().take(wizard.scroll).map(Vec::len).sum::<usize>().min(all.len() - rows);
    let more = popup::more(app, above, all.len() - above - rows);
    blocks.into_iter().flatten().skip(above).take(rows).chain([more]).collect()
}

/// The stages, with the current one marked. Without room for all, only the current one.
fn stages(app: &App, wizard: &Wizard, width: usize) -> Line<'static> {
    let here = match wizard.stage {
        Stage::Loading { .. } | Stage::Form => 0,
        Stage::Review { .. } => 1,
        Stage::Running { .. } => 2,
        Stage::Done { .. } | Stage::Token(_) | Stage::Peer { .. } | Stage::Failed(_) => 3,
    };
    let names = [t!("stage-form"), t!("stage-review"), t!("stage-running"), t!("stage-done")];
    let skip = usize::from(wizard.fields.is_empty() && here > 0);
    let alone = format!(" {}/{} {} ", here + 1 - skip, names.len() - skip, names[here]);
    let arrow = if app.look.utf8 { " › " } else { " > " };
    let mut spans = Vec::new();
    for (number, name) in names.into_iter().enumerate().skip(skip) {
        if !spans.is_empty() {
            spans.push(Span::styled(arrow, theme::fresh(app, Tone::Dim)));
        }
        let style = match number.cmp(&here) {
            std::cmp::Ordering::Less => theme::fresh(app, Tone::Good),
            std::cmp::Ordering::Equal => theme::chosen(),
            std::cmp::Ordering::Greater => theme::fresh(app, Tone::Dim),
        };
        spans.push(Span::styled(format!(" {name} "), style));
    }
    let line = Line::from(spans);
    if line.width() <= width { line } else { Line::from(Span::styled(alone, theme::chosen())) }
}

fn text(app: &App, lines: &mut Vec<Line<'static>>, text: &str, tone: Tone, width: usize) {
    for line in text.lines() {
        let parts = logs::wrap(line, width);
        lines.extend(parts.into_iter().map(|part| Line::from(Span::styled(part, theme::fresh(app, tone)))));
    }
}

fn marked(app: &App, lines: &mut Vec<Line<'static>>, tone: Tone, text: &str, width: usize) {
    lines.extend(paragraphs(app, tone, text, width).concat());
}

/// Each line of the text, wrapped. Paths and errors of other programs may have any character.
fn paragraphs(app: &App, tone: Tone, text: &str, width: usize) -> Vec<Vec<Line<'static>>> {
    let mut mark = Some(Span::styled(words::mark(tone, app.look.utf8), theme::fresh(app, tone)));
    let mut row = |part: String| {
        Line::from(vec![mark.take().unwrap_or_else(|| Span::raw(" ")), Span::raw(format!(" {part}"))])
    };
    let parts = |line: String| {
        if line.width() + 2 <= width { vec![line] } else { logs::wrap(&line, width.saturating_sub(2)) }
    };
    app.with_wizards(text)
        .lines()
        .map(|line| parts(visible(line)).into_iter().map(&mut row).collect())
        .collect()
}

/// The key that confirms, or the name to type.
fn confirmation(
    app: &App,
    wizard: &Wizard,
    typed: &tui_input::Input,
    lines: &mut Vec<Line<'static>>,
) -> Option<(u16, u16)> {
    let yes = keymap::name(keymap::YES, app.look.utf8);
    let Some(password) = wizard.password() else {
        let spans = vec![Span::styled(yes, theme::key(app)), Span::raw(format!(" {}", t!("key-confirm")))];
        lines.push(if app.wizards.may_confirm(app.now) { Line::from(spans) } else { Line::default() });
        return None;
    };
    let label = t!("confirm-type", name = password.as_str(), key = yes);
    let right = typed.value().trim() == password;
    let tone = match right {
        true => Tone::Good,
        false if wizard.complaining => Tone::Bad,
        false => Tone::Warn,
    };
    let y = u16::try_from(lines.len()).unwrap_or(u16::MAX);
    let x = u16::try_from(label.width() + 3 + typed.visual_cursor()).unwrap_or(u16::MAX);
    lines.push(Line::from(vec![
        Span::styled(words::mark(tone, app.look.utf8), theme::fresh(app, tone)),
        Span::raw(format!(" {label} ")),
        Span::styled(format!("{:20}", typed.value()), Style::new().add_modifier(Modifier::UNDERLINED)),
    ]));
    Some((x, y))
}

/// The steps that the daemon reports.
fn running(
    app: &App,
    wizard: &Wizard,
    since: jiff::Timestamp,
    steps: &[Progress],
    lines: &mut Vec<Line<'static>>,
    width: usize,
) {
    if wizard.kind == Kind::Rotate {
        rotation(app, steps, lines);
    } else {
        for (number, step) in steps.iter().enumerate() {
            let over = number + 1 < steps.len();
            let (tone, word) = (if over { Tone::Good } else { Tone::Warn }, words::step(step.step));
            let time = if over { steps[number + 1].elapsed_ms.saturating_sub(step.elapsed_ms) } else { 0 };
            let time = if over { format::millis(time) } else { String::new() };
            let pad = " ".repeat(width.saturating_sub(2 + word.width() + time.width()));
            lines.push(Line::from(vec![
                Span::styled(words::mark(tone, app.look.utf8), theme::fresh(app, tone)),
                Span::raw(format!(" {word}{pad}")),
                Span::styled(time, theme::fresh(app, Tone::Dim)),
            ]));
        }
    }
    wizard.progress.iter().for_each(|(tone, text)| marked(app, lines, *tone, text, width));
    if !lines.last().is_some_and(|line| line.spans.is_empty()) {
        lines.push(Line::default());
    }
    let age = format::age(app.now.as_second() - since.as_second());
    marked(app, lines, Tone::Warn, &t!("wizard-running", age = age), width);
}

/// For each node, how far the change of its key is.
fn rotation(app: &App, steps: &[Progress], lines: &mut Vec<Line<'static>>) {
    let order = [Step::KeyPrepare, Step::KeyCommit, Step::KeyCleanup];
    let names = [t!("phase-prepare"), t!("phase-commit"), t!("phase-cleanup")];
    let mut nodes: Vec<&str> = Vec::new();
    let mut seen: BTreeSet<(&str, usize)> = BTreeSet::new();
    for step in steps {
        let node = step.node.as_deref().unwrap_or_default();
        if !nodes.contains(&node) {
            nodes.push(node);
        }
        seen.extend(order.iter().position(|s| *s == step.step).map(|at| (node, at)));
    }
    let widest = nodes.iter().map(|node| node.width()).max().unwrap_or(0);
    let last = nodes.last().copied();
    for node in nodes {
        let reached = (0..order.len()).rev().find(|at| seen.contains(&(node, *at)));
        let mut spans = vec![Span::raw(format!("{node}{}", " ".repeat(widest - node.width() + 2)))];
        for (at, name) in names.iter().enumerate() {
            // A node is done once the next one has begun.
            let tone = match reached {
                Some(reached) if at < reached || Some(node) != last => Tone::Good,
                Some(reached) if at == reached => Tone::Warn,
                _ => Tone::Dim,
            };
            spans.push(Span::styled(words::mark(tone, app.look.utf8), theme::fresh(app, tone)));
            spans.push(Span::raw(format!(" {name}   ")));
        }
        lines.push(Line::from(spans));
    }
}

/// The token, and whether its node has joined.
fn token(app: &App, invite: &Invite, lines: &mut Vec<Line<'static>>, width: usize) {
    let made = &invite.made;
    let state = invite.state();
    let node = invite.listed.as_ref().and_then(|listed| listed.node.as_deref());
    let deadline = format::deadline(&made.expires, app.now, &app.zone);
    let about = t!(
        "token-line",
        id = made.id.as_str(),
        ip = made.ip.as_deref().unwrap_or("no-value"),
        expires = deadline
    );
    let news = invite.news.as_ref().filter(|_| invite.is_open());
    if let Some(news) = news {
        marked(app, lines, Tone::Good, news, width);
    }
    marked(app, lines, Tone::Dim, &about, width);
    match (state, node) {
        (TokenState::Redeemed, node) => {
            let node = node.unwrap_or_default();
            marked(app, lines, Tone::Good, &t!("token-used-by", node = node), width);
            let status = app.feed.status.as_ref();
            let member = status.and_then(|status| status.nodes.iter().find(|n| n.name == node));
            let (tone, word) = match member.zip(status) {
                Some((node, status)) => words::node(node, status),
                None => (Tone::Warn, t!("token-not-yet")),
            };
            marked(app, lines, tone, &t!("token-joiner", node = node, state = word), width);
            let peers = app.feed.mesh.iter().flat_map(|mesh| &mesh.peers);
            if let Some(peer) = peers.into_iter().find(|peer| peer.name == node) {
                let (tone, state) = words::peer_state(peer);
                marked(app, lines, tone, &t!("token-path", state = state), width);
            }
        }
        (TokenState::Expired, _) => marked(app, lines, Tone::Bad, &t!("token-has-expired"), width),
        _ if invite.is_deleted => marked(app, lines, Tone::Bad, &t!("token-deleted"), width),
        (TokenState::Open | TokenState::Other(_), _) => {
            marked(app, lines, Tone::Warn, &t!("token-waiting"), width)
        }
    }
    if invite.is_open() {
        if news.is_none() {
            lines.push(Line::default());
        }
        text(app, lines, &t!("token-on-new-node"), Tone::Plain, width);
        lines.extend(token_rows(app, invite, width));
        text(app, lines, &t!("token-copied"), Tone::Dim, width);
    }
}

fn token_rows(app: &App, invite: &Invite, width: usize) -> Vec<Line<'static>> {
    let chars: Vec<char> = invite.made.token.chars().collect();
    chars.chunks(width.max(1)).map(|part| Line::styled(String::from_iter(part), theme::key(app))).collect()
}

/// A token that is too long for the window gets all lines above the footer. A part of it would only be copied in vain.
fn token_alone(app: &App, frame: &mut Frame<'_>, body: Rect, invite: &Invite) {
    let area = Rect { y: 0, height: body.bottom(), ..body };
    let (width, mut lines) = (usize::from(area.width), Vec::new());
    invite.news.iter().for_each(|news| marked(app, &mut lines, Tone::Good, news, width));
    text(app, &mut lines, &t!("token-on-new-node"), Tone::Plain, width);
    lines.extend(token_rows(app, invite, width));
    if lines.len() > usize::from(area.height) {
        lines.clear();
        marked(app, &mut lines, Tone::Warn, &t!("token-too-long"), width);
    }
    text(app, &mut lines, &t!("token-copied"), Tone::Dim, width);
    frame.render_widget(Clear, area);
    frame.render_widget(Paragraph::new(lines).style(theme::ground(app)), area);
}
