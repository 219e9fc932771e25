//! The fencing view: settings, the state of each node, recent events.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use sfha_proto::fencing::{FencingPhase, FencingSummary};
use sfha_proto::status::ClusterStatus;

use super::grid::{Column, Grid, Row};
use super::{Spots, WIDE_COLUMNS, events, logs, theme, widths};
use crate::console::app::{App, Item, View};
use crate::text::fencing;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Tone};

/// Lines reserved for the events.
const EVENT_LINES: u16 = 5;
/// Details are wrapped if they have at least this width, and cut otherwise.
const MIN_WRAPPED_COLUMNS: usize = 20;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect, spots: &mut Spots) {
    let Some(status) = &app.feed.status else { return };
    let fencing = &status.fencing;
    let width = usize::from(area.width);
    let provider = fencing.provider.as_deref().unwrap_or_default();
    let state = match (fencing.enabled, provider) {
        (false, _) => t!("fencing-off"),
        (true, "") => t!("fencing-on"),
        (true, provider) => t!("fencing-by", provider = provider),
    };
    let mut rows = vec![(super::rule(app, width, t!("section-fencing"), &state), None)];
    if !fencing.enabled {
        let delay =
            status.detection.as_ref().map(|d| crate::text::format::millis(d.takeover_delay_ms.into()));
        let delay = delay.unwrap_or_else(|| words::none(app.look.utf8));
        for text in [t!("fencing-off-means", delay = delay), t!("fencing-off-next")] {
            for part in logs::wrap(&text, width.saturating_sub(4)) {
                rows.push((Line::from(Span::styled(format!("   {part}"), theme::dim(app))), None));
            }
        }
    }
    for (tone, text) in facts(app, fencing) {
        for part in logs::wrap(&text, width.saturating_sub(4)) {
            rows.push((Line::from(Span::styled(format!("   {part}"), theme::tone(app, tone))), None));
        }
    }
    let wide = area.width >= WIDE_COLUMNS;
    let keep = nodes(app, status, width, wide, &mut rows);
    let most = area.height.saturating_sub(EVENT_LINES).max(area.height * 2 / 3);
    let wanted = u16::try_from(rows.len()).unwrap_or(u16::MAX).min(most);
    let [top, below] = Layout::vertical([Constraint::Length(wanted), Constraint::Fill(1)]).areas(area);
    super::list(app, frame, top, rows, keep, spots);
    events::history(app, frame, below);
}

/// Adds a row for each node, and returns the index of the selected one.
fn nodes(
    app: &App,
    status: &ClusterStatus,
    width: usize,
    wide: bool,
    rows: &mut Vec<super::Row>,
) -> Option<usize> {
    let fencing = &status.fencing;
    let mut entries: Vec<(Item, Row, String)> = Vec::new();
    for item in app.listing(View::Fencing) {
        let Item::Node(name) = &item else { continue };
        let Some(node) = status.nodes.iter().find(|node| node.name == *name) else { continue };
        let known = fencing.nodes.iter().find(|known| known.name == *name);
        let (tone, word) = match known {
            Some(known) if fencing.enabled => fencing::phase(known.phase),
            _ if fencing.pending.contains(name) => (Tone::Bad, t!("fencing-pending")),
            _ => (Tone::Dim, words::none(app.look.utf8)),
        };
        let (node_tone, state) = words::node(node, status);
        let mut cells = vec![
            Span::styled(name.clone(), theme::plain(app)),
            Span::styled(word, theme::tone(app, tone)),
            Span::styled(state, theme::tone(app, node_tone)),
        ];
        if wide {
            let levels = known.map(|known| known.levels.join(", ")).unwrap_or_default();
            cells.push(Span::styled(levels, theme::plain(app)));
        }
        let detail = known.map(|known| fencing::details(known, app.feed.status_age_ms(app.now)));
        let row = Row { mark: theme::mark(app, tone), cells, selected: app.nav.selected() == Some(&item) };
        entries.push((item, row, detail.unwrap_or_default()));
    }
    let grid = || {
        let mut columns = vec![
            Column::left(t!("col-name"), u8::MAX),
            Column::left(t!("col-fencing"), u8::MAX).at_least(widths::PHASE_COLUMNS),
            Column::left(t!("col-state"), 3).at_least(widths::STATE_COLUMNS),
        ];
        columns.extend(wide.then(|| Column::left(t!("col-levels"), 2)));
        columns.push(Column::left(t!("col-detail"), 4));
        Grid::new(columns)
    };
    // Details are wrapped rather than cut: this view is the only place that shows them in full.
    let mut table = grid();
    entries.iter().for_each(|(_, row, _)| table.row(row.clone()));
    let (indent, room) = table.last(width);
    let mut table = grid();
    let mut items = vec![(None, Vec::new())];
    for (item, mut row, detail) in entries {
        let wraps = room >= MIN_WRAPPED_COLUMNS;
        let mut parts = if wraps { logs::wrap(&detail, room) } else { vec![detail] }.into_iter();
        row.cells.push(Span::styled(parts.next().unwrap_or_default(), theme::plain(app)));
        table.row(row);
        items.push((Some(item), parts.collect()));
    }
    let mut keep = None;
    for (line, (item, rest)) in table.lines(app, width, &[], |_| true).into_iter().zip(items) {
        if item.is_some() && item.as_ref() == app.nav.selected() {
            keep = Some(rows.len());
        }
        rows.push((line, item));
        let indented =
            |part| Line::from(Span::styled(format!("{}{part}", " ".repeat(indent)), theme::plain(app)));
        rows.extend(rest.into_iter().map(|part: String| (indented(part), None)));
    }
    keep
}

/// Facts about the whole cluster: dry run, storm limit, watchdog, what further failures would cause, failed tests.
fn facts(app: &App, fencing: &FencingSummary) -> Vec<(Tone, String)> {
    if !fencing.enabled {
        return Vec::new();
    }
    let age = app.feed.status_age_ms(app.now);
    let mut facts = Vec::new();
    if fencing.dry_run {
        facts.push((Tone::Warn, t!("stonith-dry-run")));
    }
    if let Some(storm) = &fencing.storm {
        let tone = if storm.holding { Tone::Bad } else { Tone::Dim };
        facts.push((tone, format!("{} {}", t!("fact-storm"), fencing::storm(storm, age))));
    }
    if let Some(watchdog) = &fencing.watchdog {
        let well = watchdog.error.is_none() && watchdog.reset_ms.is_none();
        let tone = if well { Tone::Dim } else { Tone::Bad };
        facts.push((tone, format!("{} {}", t!("fact-watchdog"), fencing::watchdog(watchdog, age))));
    }
    let quiet = |tone| if tone == Tone::Good { Tone::Dim } else { tone };
    facts.extend(fencing::outlook(fencing).into_iter().map(|(tone, line)| (quiet(tone), line)));
    for node in fencing.nodes.iter().filter(|node| node.phase == Some(FencingPhase::Failed)) {
        let Some(problem) = node.error.clone().map(Problem::from) else { continue };
        let why = [Some(problem.message), problem.next].into_iter().flatten().collect::<Vec<_>>().join(" ");
        facts.push((Tone::Bad, t!("fencing-node", node = node.name.as_str(), why = why)));
    }
    for alert in &fencing.alerts {
        let why = Problem::from(alert.error.clone()).message;
        let (node, level, by) = (alert.node.as_str(), alert.level.as_str(), alert.by.as_str());
        facts.push((Tone::Bad, t!("fencing-alert", node = node, level = level, by = by, why = why)));
    }
    facts
}
