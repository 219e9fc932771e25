//! The mesh view: the peers, and below them the selected one or the matrix of all paths.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};

use super::sections::{self, height, stack};
use super::{Spots, WIDE_COLUMNS, details, events, graph, matrix, theme};
use crate::console::app::{App, Item, Pane, Topic, View};
use crate::text::t;

/// Least height of a graph, in lines.
const MIN_GRAPH_LINES: u16 = 4;
/// Greatest height of a graph, in lines.
const MAX_GRAPH_LINES: u16 = 18;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect, spots: &mut Spots) {
    let items = app.listing(View::Mesh);
    let Some(peers) = sections::peers(app, &items, area.width) else {
        let none = Span::styled(format!("   {}", t!("no-mesh")), theme::dim(app));
        return frame.render_widget(Line::from(none), area);
    };
    let wanted = height(std::slice::from_ref(&peers));
    let list = if app.nav.pane == Pane::Matrix {
        // The operator asked for the matrix, so it is shown in full.
        let matrix = u16::try_from(matrix::height(app)).unwrap_or(u16::MAX);
        let left = area.height.saturating_sub(matrix);
        if left < 4 { 0 } else { wanted.min(left) }
    } else {
        wanted.min(area.height / 2).max(4).min(area.height)
    };
    let [top, below] = Layout::vertical([Constraint::Length(list), Constraint::Fill(1)]).areas(area);
    stack(app, frame, top, vec![peers], spots);
    if below.height < 4 {
        return;
    }
    if area.width >= WIDE_COLUMNS && app.nav.pane == Pane::Peer {
        let [left, right] =
            Layout::horizontal([Constraint::Fill(1), Constraint::Fill(1)]).spacing(2).areas(below);
        // The rest of the column shows this node.
        let lines = u16::try_from(matrix::height(app)).unwrap_or(u16::MAX).min(left.height);
        let [upper, lower] = Layout::vertical([Constraint::Length(lines), Constraint::Fill(1)]).areas(left);
        matrix::draw(app, frame, upper);
        here(app, frame, lower);
        peer(app, frame, right);
    } else if app.nav.pane == Pane::Matrix {
        matrix::draw(app, frame, below);
    } else {
        peer(app, frame, below);
    }
}

/// The WireGuard interface of this node, and the last events of the mesh.
fn here(app: &App, frame: &mut Frame<'_>, area: Rect) {
    if area.height < 4 {
        return;
    }
    let mut lines = vec![super::rule(app, usize::from(area.width), t!("section-here"), "")];
    lines.extend(details::lines(app, &details::here(app)));
    let height = u16::try_from(lines.len()).unwrap_or(u16::MAX).min(area.height);
    let [facts, rest] = Layout::vertical([Constraint::Length(height), Constraint::Fill(1)]).areas(area);
    super::plain_list(app, frame, facts, lines);
    events::about(app, frame, rest, &[Topic::Mesh]);
}

/// The selected peer: facts, traffic, quality.
fn peer(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let Some(item @ Item::Peer(name)) = app.nav.selected() else { return };
    let width = usize::from(area.width);
    let pairs = details::columns(app, &details::pairs(app, item), width.saturating_sub(1));
    let graphs = area.height.saturating_sub(u16::try_from(pairs.len() + 1).unwrap_or(u16::MAX));
    let (one, two) =
        if graphs >= 2 * MIN_GRAPH_LINES { (graphs - graphs / 2, graphs / 2) } else { (graphs, 0) };
    let one = if one < 3 { 0 } else { one.min(MAX_GRAPH_LINES) };
    let two = two.min(MAX_GRAPH_LINES);
    let facts = u16::try_from(pairs.len() + 1).unwrap_or(u16::MAX).min(area.height);
    let lengths = [facts, one, two].map(Constraint::Length);
    let [facts, traffic, quality, _] =
        Layout::vertical(lengths.into_iter().chain([Constraint::Fill(1)])).areas(area);
    let mut lines = vec![super::rule(app, width, details::title(item), "")];
    lines.extend(pairs);
    super::plain_list(app, frame, facts, lines);
    if one > 0 {
        graph::traffic(app, frame, traffic, [Constraint::Fill(1), Constraint::Fill(1)]);
    }
    if two > 0 {
        graph::quality(app, frame, quality, name);
    }
}
