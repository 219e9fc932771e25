//! Resources against nodes: where each could run now.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use sfha_proto::readiness::Readiness;
use unicode_width::UnicodeWidthStr;

use super::theme;
use crate::console::app::App;
use crate::text::t;
use crate::text::words::Tone;

/// Longest name of a resource that is not cut.
const MAX_NAME_COLUMNS: usize = 14;

/// The title, with a blank line before it, and the heads of the columns.
const HEAD_LINES: usize = 3;

/// Draws as many resources as fit, those with an obstacle first. Nodes are named if there is room, otherwise numbered.
pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let Some(status) = app.feed.status.as_ref().filter(|status| status.nodes.len() > 1) else { return };
    let mut resources: Vec<Readiness<'_>> = status.readiness().filter(Readiness::is_known).collect();
    resources.sort_by_key(|resource| resource.not_ready.is_empty());
    resources.truncate(usize::from(area.height).saturating_sub(HEAD_LINES));
    let Some(longest) = resources.iter().map(|it| it.name.width().min(MAX_NAME_COLUMNS)).max() else {
        return;
    };
    let width = usize::from(area.width);
    let fits =
        |heads: &Vec<String>| 2 + longest + heads.iter().map(|it| it.width() + 1).sum::<usize>() <= width;
    let names = status.nodes.iter().map(|node| node.name.clone()).collect();
    let ids = status.nodes.iter().map(|node| node.id.to_string()).collect();
    let Some(heads) = [names, ids].into_iter().find(fits) else { return };
    let mut lines = vec![
        Line::default(),
        super::rule(app, width, t!("section-readiness"), ""),
        Line::from(Span::styled(format!("  {:longest$} {}", "", heads.join(" ")), theme::dim(app))),
    ];
    for resource in resources {
        let name = theme::cut(resource.name, longest, app.look.utf8);
        let pad = " ".repeat(longest.saturating_sub(name.width()) + 1);
        let mut spans = vec![Span::styled(format!("  {name}{pad}"), theme::plain(app))];
        for (node, head) in status.nodes.iter().zip(&heads) {
            let tone = if resource.ready_on.contains(&node.name) { Tone::Good } else { Tone::Bad };
            spans.extend([theme::calm_mark(app, tone), Span::raw(" ".repeat(head.width()))]);
        }
        lines.push(Line::from(spans));
    }
    super::plain_list(app, frame, area, lines);
}
