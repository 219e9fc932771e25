//! The overview while nothing is broken: all lists in short, and more as far as there is room.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};

use super::sections::{self, Section, height, min_height, stack};
use super::{Spots, WIDE_COLUMNS, events, graph, matrix, placement};
use crate::console::app::{App, Item, View};

/// Least height of the list of events, in lines.
const MIN_EVENT_LINES: u16 = 2;
/// Height of the list of events beyond which the graphs grow instead, in lines.
const EVENT_LINES: u16 = 14;
/// Least and greatest height of the traffic graphs, in lines.
const GRAPH_LINES: std::ops::RangeInclusive<u16> = 8..=16;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect, spots: &mut Spots) {
    let items = app.listing(View::Overview);
    let wide = area.width >= WIDE_COLUMNS + 40 && app.feed.mesh.is_some();
    let width = if wide { area.width * 4 / 9 } else { area.width };
    let left: Vec<_> = [
        sections::nodes(app, &items, width),
        sections::vips(app, &items),
        sections::services(app, &items),
        sections::checks(app, &items),
    ]
    .into_iter()
    .flatten()
    .collect();
    let right: Vec<_> = sections::peers(app, &items, area.width).into_iter().collect();
    let both = |lines: fn(&[Section]) -> u16| {
        if wide { lines(&left).max(lines(&right)) } else { lines(&left) + lines(&right) }
    };
    // Without room for everything, the titles of the columns are left out first.
    let needed = if both(height) <= area.height { both(height) } else { both(min_height) };
    let free = area.height.saturating_sub(needed);
    let free = if free >= MIN_EVENT_LINES { free } else { 0 };
    let [body, rest] = Layout::vertical([Constraint::Fill(1), Constraint::Length(free)]).areas(area);
    if wide {
        let [a, b] = Layout::horizontal([Constraint::Fill(4), Constraint::Fill(5)]).spacing(2).areas(body);
        let peers = Constraint::Length(height(&right));
        let [peers, paths] = Layout::vertical([peers, Constraint::Fill(1)]).areas(b);
        stack(app, frame, a, left, spots);
        stack(app, frame, peers, right, spots);
        if usize::from(paths.height) >= matrix::height(app) {
            matrix::draw(app, frame, paths);
        }
    } else {
        stack(app, frame, body, left.into_iter().chain(right).collect(), spots);
    }
    let resources = app.feed.status.as_ref().map_or(0, |status| status.vips.len() + status.services.len());
    let listed = items.iter().filter(|item| matches!(item, Item::Vip(_) | Item::Service(_))).count();
    remainder(app, frame, rest, listed < resources && app.nav.list(View::Overview).filter.is_empty());
}

/// Fills what the lists have left: with events, then the resources of each node if they are not listed, then graphs.
pub fn remainder(app: &App, frame: &mut Frame<'_>, area: Rect, with_placement: bool) {
    let mut places = if with_placement { placement::lines(app, usize::from(area.width)) } else { Vec::new() };
    if places.len() + usize::from(*GRAPH_LINES.start()) > usize::from(area.height)
        || area.width < WIDE_COLUMNS
    {
        places.clear();
    }
    let free = area.height - u16::try_from(places.len()).unwrap_or(0);
    // During an incident, its events come before the graphs.
    let kept = if app.shows_incident() { EVENT_LINES } else { MIN_EVENT_LINES };
    let has_graphs = app.feed.mesh.is_some() && free >= GRAPH_LINES.start() + kept;
    let graphs = free.saturating_sub(EVENT_LINES).clamp(*GRAPH_LINES.start(), *GRAPH_LINES.end());
    let graphs = if has_graphs { graphs } else { 0 };
    let lengths = [area.height - free, graphs, free - graphs].map(Constraint::Length);
    let [top, middle, tail] = Layout::vertical(lengths).areas(area);
    super::plain_list(app, frame, top, places);
    if has_graphs {
        graph::traffic(app, frame, middle, [Constraint::Fill(1), Constraint::Fill(1)]);
    }
    events::tail(app, frame, tail);
}
