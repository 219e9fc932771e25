//! What only the screen of a service shows: its checks, its volume, its containers, its copies, its last failure.

use jiff::Timestamp;
use ratatui::text::{Line, Span};
use sfha_proto::inspect::{ContainerState, ServiceLogLine};
use sfha_proto::status::ServiceStatus;

use super::{Lines, log};
use crate::console::app::{App, Zoom};
use crate::console::ui::details::Pair;
use crate::console::ui::grid::{Column, Grid, Row};
use crate::console::ui::incident::marked;
use crate::console::ui::{rule, theme};
use crate::text::escape::visible;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// Lines of a failure's log while the facts share the screen.
const FAILURE_LINES: usize = 4;
/// Keeps the graphs of adjacent copies apart.
const HEADROOM: f64 = 1.4;
const MAX_NAME_COLUMNS: usize = 24;

pub fn pairs(app: &App, service: &ServiceStatus) -> Vec<Pair> {
    let Some(status) = &app.feed.status else { return Vec::new() };
    let mut pairs = Vec::new();
    for check in status.health.iter().filter(|it| it.service.as_ref() == Some(&service.name)) {
        let (tone, state) = words::check(check, status);
        let state = check.last_error.as_ref().map_or(state, words::check_error);
        let text = format!("{} ({}), {state}", check.name, words::probe(&check.kind));
        pairs.push((t!("pair-check"), visible(&text), tone));
    }
    let primary = service.copies.iter().find(|copy| Some(&copy.node) == service.holder.as_ref());
    if let Some(volume) = primary.and_then(|copy| copy.volume.as_ref()) {
        let (free, size) = (format::size(volume.free_bytes), format::size(volume.size_bytes));
        pairs.push((t!("pair-volume"), t!("screen-volume", free = free, size = size), Tone::Plain));
    }
    let wear = [words::copies::wear(service), words::conversion::advice(service)];
    pairs.extend(wear.into_iter().flatten().map(|text| (t!("pair-wear"), text, Tone::Plain)));
    let proofs = words::drill::proofs(std::slice::from_ref(service), app.now);
    pairs.extend(proofs.into_iter().map(|text| (t!("pair-drill"), text, Tone::Plain)));
    if !service.folders.is_empty() {
        pairs.push((t!("pair-folders"), visible(&service.folders.join(", ")), Tone::Plain));
    }
    pairs
}

pub fn containers(app: &App, width: usize) -> Lines {
    let screen = &app.service;
    // The log shows an error that both have.
    if let Some(error) =
        screen.inspections.error.as_ref().filter(|it| Some(*it) != screen.logs.error.as_ref())
    {
        return marked(app, Tone::Warn, error, width);
    }
    let containers = &screen.inspected.containers;
    if containers.is_empty() {
        return Vec::new();
    }
    // The image of one of many containers matters less than what it uses.
    let has_projects = containers.iter().any(|it| it.project.is_some());
    let ranks: &[u8] =
        if has_projects { &[4, u8::MAX, u8::MAX, 2, 1, 3] } else { &[u8::MAX, u8::MAX, 1, 2, 3] };
    let mut grid = Grid::new(ranks.iter().map(|rank| Column::left(String::new(), *rank)).collect());
    for (at, container) in containers.iter().enumerate() {
        let (tone, state) = words::containers::state(container);
        let since = container.started_at.filter(|_| container.state != ContainerState::Exited);
        let since =
            since.map(|at| t!("incident-since", age = format::age(app.now.as_second().saturating_sub(at))));
        let mut cells = vec![
            Span::styled(
                theme::cut(&visible(&container.service), MAX_NAME_COLUMNS, app.look.utf8),
                theme::plain(app),
            ),
            Span::styled(state, theme::tone(app, tone)),
            Span::styled(since.unwrap_or_default(), theme::dim(app)),
            Span::styled(visible(&container.image), theme::plain(app)),
            Span::styled(words::containers::usage(container), theme::plain(app)),
        ];
        if has_projects {
            let project =
                theme::cut(&words::containers::project(containers, at), MAX_NAME_COLUMNS, app.look.utf8);
            cells.insert(0, Span::styled(project, theme::dim(app)));
        }
        grid.row(Row { mark: theme::mark(app, tone), cells, selected: false });
    }
    let mut lines = grid.lines(app, width, &[], |_| true);
    lines[0] = rule(app, width, t!("screen-containers", count = containers.len()), "");
    lines
}

/// The graphs of all copies have the same scale.
pub fn copies(app: &App, service: &ServiceStatus, width: usize) -> Lines {
    let columns = (width / 3).max(1);
    let graphs: Vec<_> =
        service.copies.iter().map(|it| app.feed.lags.peaks(&service.name, &it.node, columns)).collect();
    let Some(seconds) = graphs.iter().map(|(_, seconds)| *seconds).max() else { return Vec::new() };
    let highest = graphs.iter().flat_map(|(peaks, _)| peaks).flatten().copied().max().unwrap_or(0);
    let time = format::age(i64::try_from(seconds).unwrap_or(0));
    let scale = t!("screen-lag", time = time, most = format::millis(highest.into()));
    let mut lines = vec![rule(app, width, t!("screen-copies"), &scale)];
    let names = service.copies.iter().map(|copy| copy.node.len()).max().unwrap_or(0);
    let room = width.saturating_sub(columns + 1);
    for (copy, (peaks, _)) in service.copies.iter().zip(graphs) {
        let (tone, state) = words::copies::state(service, copy, app.now);
        let bar = |ms: u32| theme::bar(ms.into(), f64::from(highest) * HEADROOM, app.look.utf8);
        let graph: String = peaks.into_iter().map(|peak| peak.map_or(' ', bar)).collect();
        let node = Span::styled(format!(" {:names$}  ", copy.node), theme::plain(app));
        let mut first = Line::from(vec![Span::raw(" "), theme::mark(app, tone), node]);
        let indent = first.width();
        let room = room.saturating_sub(indent).max(10);
        let mut parts = crate::console::ui::logs::wrap(&state, room).into_iter();
        first.push_span(Span::styled(
            format!("{:room$}", parts.next().unwrap_or_default()),
            theme::plain(app),
        ));
        first.push_span(Span::styled(format!("{graph:>columns$}"), theme::graph(app)));
        lines.push(first);
        lines.extend(parts.map(|part| Line::styled(format!("{:indent$}{part}", ""), theme::plain(app))));
    }
    lines
}

pub fn failure(app: &App, width: usize) -> Lines {
    let Some(failure) = &app.service.inspected.last_failure else { return Vec::new() };
    let at = Timestamp::from_millisecond(failure.time_ms).unwrap_or_default();
    let time = format::moment_to_the_second(at, app.now, &app.zone);
    let place = t!("screen-failure-at", time = time, node = visible(&failure.node));
    let mut lines = vec![rule(app, width, t!("screen-failure"), &place)];
    let why = failure.problem.as_ref().map_or_else(|| t!("service-failed"), words::problem);
    lines.extend(marked(app, Tone::Warn, &visible(&why), width));
    let count = if app.service.zoom == Zoom::Facts { failure.lines.len() } else { FAILURE_LINES };
    lines.extend(excerpt(&failure.lines, count).flat_map(|line| log::rows(app, &line.into(), width)));
    lines
}

/// The last lines. Half of them are kept for the program's own, which systemd's account of its end would push out.
fn excerpt(lines: &[ServiceLogLine], count: usize) -> impl Iterator<Item = &ServiceLogLine> {
    let newest = || (0..lines.len()).rev();
    let mut kept = Vec::from_iter(newest().filter(|at| lines[*at].source != "systemd").take(count / 2));
    kept.extend(Vec::from_iter(newest().filter(|at| !kept.contains(at)).take(count - kept.len())));
    kept.sort_unstable();
    kept.into_iter().map(|at| &lines[at])
}
