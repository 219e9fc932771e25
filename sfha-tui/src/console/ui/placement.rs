//! Which node runs what, for screens with room for it.

use ratatui::text::{Line, Span};
use sfha_proto::status::ServiceState;
use unicode_width::UnicodeWidthStr;

use super::theme;
use crate::console::app::App;
use crate::text::t;
use crate::text::words::{self, Tone};

/// The active resources of a node that is up.
pub struct Place<'a> {
    pub node: &'a str,
    tone: Tone,
    pub vips: Vec<&'a str>,
    pub services: Vec<&'a str>,
}

impl Place<'_> {
    pub fn names(&self) -> Vec<&str> {
        [self.vips.as_slice(), &self.services].concat()
    }
}

/// Leaves out the services whose state is worse than `worst`.
pub fn places(app: &App, worst: Tone) -> Vec<Place<'_>> {
    let Some(status) = &app.feed.status else { return Vec::new() };
    let up = status.nodes.iter().filter(|node| node.online && node.daemon);
    up.map(|node| {
        let here = |holder: &Option<String>| holder.as_ref() == Some(&node.name);
        let vips = status.vips.iter().filter(|it| here(&it.holder) && words::vip(it, status).0 == Tone::Good);
        let services = status.services.iter().filter(|it| {
            here(&it.holder) && it.state == ServiceState::Active && words::service(it, status).0 <= worst
        });
        Place {
            node: &node.name,
            tone: words::node(node, status).0,
            vips: vips.map(|vip| vip.name.as_str()).collect(),
            services: services.map(|service| service.name.as_str()).collect(),
        }
    })
    .collect()
}

/// A title, and a line for each node.
pub fn lines(app: &App, width: usize) -> Vec<Line<'static>> {
    let places = places(app, Tone::Bad);
    let columns = places.iter().map(|place| place.node.width()).max().unwrap_or(0);
    let mut lines = vec![super::rule(app, width, t!("section-placement"), "")];
    for place in &places {
        let names = theme::cut(&place.names().join(" "), width.saturating_sub(columns + 6), app.look.utf8);
        let text = Span::styled(format!(" {:columns$}  {names}", place.node), theme::plain(app));
        lines.push(Line::from(vec![Span::raw(" "), theme::mark(app, place.tone), text]));
    }
    lines
}
