//! The lines between the sites, from the paths between their nodes.

use ratatui::text::{Line, Span};
use sfha_proto::mesh::PeerState;
use sfha_proto::status::{ClusterStatus, NodeStatus};

use super::grid::{Column, Grid, Row};
use super::theme;
use crate::console::app::App;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// From one online node to another.
struct Path<'a> {
    sites: [&'a str; 2],
    answers: bool,
    is_relayed: bool,
    rtt_ms: Option<f64>,
    /// Only known of this node's own paths.
    loss: Option<f64>,
}

/// A title, and a row for each pair of sites, the worst first. Nothing with fewer than two sites.
pub fn lines(app: &App, width: usize) -> Vec<Line<'static>> {
    let Some(status) = &app.feed.status else { return Vec::new() };
    let mut sites: Vec<&str> = Vec::new();
    for site in status.nodes.iter().filter_map(|node| node.site.as_deref()) {
        if !sites.contains(&site) {
            sites.push(site);
        }
    }
    if sites.len() < 2 {
        return Vec::new();
    }
    let paths = paths(app, status);
    let pairs = sites.iter().enumerate().flat_map(|(at, a)| sites[at + 1..].iter().map(move |b| [*a, *b]));
    let mut rows: Vec<(Tone, Row)> = pairs.map(|ends| row(app, status, ends, &paths)).collect();
    rows.sort_by_key(|(tone, _)| std::cmp::Reverse(*tone));
    let mut grid = Grid::new([u8::MAX, u8::MAX, 2, 1].map(|rank| Column::whole(String::new(), rank)).into());
    rows.into_iter().for_each(|(_, row)| grid.row(row));
    let mut lines = grid.lines(app, width, &[], |_| true);
    lines[0] = super::rule(app, width, t!("section-site-lines"), "");
    lines
}

fn paths<'a>(app: &App, status: &'a ClusterStatus) -> Vec<Path<'a>> {
    let site = |name: &str| status.nodes.iter().find(|it| it.name == name && it.online)?.site.as_deref();
    let path = |from: &str, to: &str, via: &str, rtt_ms: Option<f64>| {
        let sites = [site(from)?, site(to)?];
        Some(Path { sites, answers: rtt_ms.is_some(), is_relayed: via != "direct", rtt_ms, loss: None })
    };
    let Some(mesh) = &app.feed.mesh else {
        let longest = status.latency.iter();
        return longest
            .filter_map(|it| {
                path(&it.between[0], &it.between[1], "direct", Some(it.longest.round_trip_ms.into()))
            })
            .collect();
    };
    let own = mesh.peers.iter().filter_map(|peer| {
        let path = path(&status.node, &peer.name, &peer.path, peer.rtt_ms)?;
        Some(Path { answers: peer.state == PeerState::Connected, loss: peer.loss, ..path })
    });
    own.chain(mesh.pairs.iter().filter_map(|it| path(&it.from, &it.to, &it.path, it.rtt_ms))).collect()
}

fn row(app: &App, status: &ClusterStatus, [a, b]: [&str; 2], paths: &[Path<'_>]) -> (Tone, Row) {
    let of = |site| status.nodes.iter().filter(move |node| node.site.as_deref() == Some(site));
    let avoids = |node: &NodeStatus, site| of(site).any(|other| node.stepped_out.contains(&other.name));
    let (up, down): (Vec<&Path<'_>>, Vec<_>) =
        paths.iter().filter(|it| it.sites == [a, b] || it.sites == [b, a]).partition(|it| it.answers);
    let is_cut = !down.is_empty() || of(a).any(|it| avoids(it, b)) || of(b).any(|it| avoids(it, a));
    let rtt = up.iter().filter_map(|it| it.rtt_ms).reduce(f64::max);
    let loss = up.iter().filter_map(|it| it.loss).reduce(f64::max);
    let (tone, state) = if is_cut && up.is_empty() {
        let has_lost_nodes = of(a).chain(of(b)).any(|node| !node.online);
        (if has_lost_nodes { Tone::Bad } else { Tone::Warn }, t!("site-line-broken"))
    } else if is_cut {
        (Tone::Warn, t!("site-line-partly"))
    } else if [a, b].into_iter().any(|site| of(site).all(|node| !node.online)) {
        // The site may be down, or its line.
        (Tone::Bad, t!("site-line-silent"))
    } else if loss >= Some(words::LOSS_WARNING_SHARE) {
        (Tone::Warn, t!("site-line-lossy"))
    } else if up.iter().any(|it| it.is_relayed) {
        (Tone::Warn, t!("site-line-relayed"))
    } else {
        (Tone::Good, t!("site-line-up"))
    };
    let plain = |text: Option<String>| Span::styled(text.unwrap_or_default(), theme::plain(app));
    let cells = vec![
        plain(Some(format!("{a} {} {b}", if app.look.utf8 { "──" } else { "--" }))),
        Span::styled(state, theme::tone(app, tone)),
        plain(rtt.map(|ms| t!("site-line-rtt", time = format::rtt(ms)))),
        plain(loss.map(|share| t!("site-line-loss", share = format::share(share)))),
    ];
    (tone, Row { mark: theme::mark(app, tone), cells, selected: false })
}
