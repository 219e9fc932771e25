//! The nodes view: the lines between the sites, and the nodes of each site.

use ratatui::Frame;
use ratatui::layout::{Constraint, Rect};

use super::sections;
use super::{Spots, graph, resources, sites};
use crate::console::app::{App, Item, Topic, View};

/// Least and greatest height of the two graphs together, in lines.
const GRAPH_LINES: std::ops::RangeInclusive<u16> = 5..=12;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect, spots: &mut Spots) {
    let items = app.listing(View::Nodes);
    let wide = area.width >= super::WIDE_COLUMNS;
    let (list, width) =
        if wide { (area.width * 3 / 5, area.width * 2 / 5 - 2) } else { (area.width, area.width) };
    let sections = sections::sites(app, &items, list);
    let lines = sites::lines(app, usize::from(area.width));
    let height = u16::try_from(lines.len()).unwrap_or(u16::MAX).min(area.height / 4);
    super::plain_list(app, frame, Rect { height, ..area }, lines);
    let area = Rect { y: area.y + height, height: area.height - height, ..area };
    let detail = resources::detail(app, usize::from(width));
    let kinds = [Topic::Node, Topic::Cluster];
    let left = resources::split(app, frame, area, sections, detail, &kinds, spots);
    // The rest of the column shows the path to the selected node.
    let (traffic, quality) = halves(left);
    if wide && traffic.height >= *GRAPH_LINES.start() && app.feed.mesh.is_some() {
        graph::traffic(app, frame, traffic, [Constraint::Fill(1), Constraint::Fill(1)]);
        let peer =
            app.nav.selected().and_then(Item::node).filter(|name| !app.feed.rates.history(name).is_empty());
        if let Some(peer) = peer.filter(|_| quality.height >= *GRAPH_LINES.start()) {
            graph::quality(app, frame, quality, peer);
        }
    }
}

/// The areas of two graphs of the same height.
fn halves(area: Rect) -> (Rect, Rect) {
    let two = area.height / 2 >= *GRAPH_LINES.start();
    let height = if two { area.height / 2 } else { area.height }.min(*GRAPH_LINES.end());
    let lower = if two { height } else { 0 };
    (Rect { height, ..area }, Rect { y: area.y + height, height: lower, ..area })
}
