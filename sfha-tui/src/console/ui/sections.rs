//! The tables of the views: nodes, VIPs, services, health checks, constraints, peers.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use sfha_proto::mesh::PeerState;
use sfha_proto::status::{ClusterStatus, VipState};
use unicode_width::UnicodeWidthStr;

use super::grid::{Column, Grid, Row};
use super::{Spots, theme, widths};
use crate::console::app::{App, Item, View};
use crate::model::groups;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// A titled table, and the item of each row.
pub struct Section {
    title: String,
    state: String,
    grid: Grid,
    items: Vec<Item>,
    /// Text shown if there are no rows.
    empty: String,
    /// Number of healthy items that the overview hides, and the view that shows them.
    more: Option<(usize, View)>,
}

impl Section {
    /// Counts the items that the overview hides.
    fn hiding(mut self, app: &App, total: usize, view: View) -> Self {
        let hidden = total - self.items.len().min(total);
        let all = app.nav.list(app.nav.view).filter.is_empty();
        self.more = (app.nav.view == View::Overview && all && hidden > 0).then_some((hidden, view));
        self
    }

    fn lines(&self, titles: bool) -> usize {
        match self.items.len() {
            0 => 2,
            items => 1 + usize::from(titles) + items + usize::from(self.more.is_some()),
        }
    }
}

fn lines(sections: &[Section], titles: bool) -> u16 {
    let lines = sections.iter().map(|section| section.lines(titles)).sum::<usize>();
    u16::try_from(lines).unwrap_or(u16::MAX / 4)
}

/// Height of the sections, the titles of their columns included.
pub fn height(sections: &[Section]) -> u16 {
    lines(sections, true)
}

/// Height of the sections without the titles of their columns.
pub fn min_height(sections: &[Section]) -> u16 {
    lines(sections, false)
}

/// Draws sections below each other, scrolled to the selected item.
pub fn stack(app: &App, frame: &mut Frame<'_>, area: Rect, sections: Vec<Section>, spots: &mut Spots) {
    let width = usize::from(area.width);
    // Without room for everything, the overview leaves out the titles of the columns.
    let roomy = height(&sections) <= area.height || sections.len() == 1;
    // All sections share the widths of their first columns.
    let min_widths = [if sections.len() > 1 { widths::name(app) } else { 0 }, widths::STATE_COLUMNS];
    let seen = seen(app, usize::from(area.height), &sections, roomy);
    let mut rows: Vec<super::Row> = Vec::new();
    let mut keep = None;
    let mut starts = Vec::new();
    for section in sections {
        starts.push(rows.len());
        rows.push((super::rule(app, width, section.title, &section.state), None));
        let more = section.more.map(|(count, view)| {
            let view = super::chrome::name(view);
            let alone = section.items.is_empty();
            let text = if alone {
                t!("many-well", view = view)
            } else {
                t!("more-well", count = count, view = view)
            };
            (Line::from(Span::styled(format!("   {text}"), theme::dim(app))), None)
        });
        if section.items.is_empty() && more.is_some() {
            rows.extend(more);
            continue;
        }
        if section.items.is_empty() {
            let text = theme::cut(&section.empty, width.saturating_sub(3), app.look.utf8);
            rows.push((Line::from(Span::styled(format!("   {text}"), theme::dim(app))), None));
            continue;
        }
        let start = rows.len() + usize::from(roomy);
        let drawn = section.grid.lines(app, width, &min_widths, |row| seen.contains(&(start + row)));
        let mut drawn = drawn.into_iter();
        let titles = drawn.next();
        rows.extend(titles.filter(|_| roomy).map(|line| (line, None)));
        for (item, line) in section.items.into_iter().zip(drawn) {
            if is_selected(app, &item) {
                keep = Some(rows.len());
            }
            rows.push((line, Some(item)));
        }
        rows.extend(more);
    }
    // While a long list scrolls, its heading stays: it shows the order and the filter.
    if let Some(fixed) = heading(app, rows.len(), usize::from(area.height), roomy) {
        let body = rows.split_off(fixed.min(rows.len()));
        let head = Rect { height: fixed as u16, ..area };
        let area = Rect { y: area.y + head.height, height: area.height - head.height, ..area };
        let keep = keep.map(|keep| keep.saturating_sub(fixed));
        let first = fixed + super::offset(body.len(), usize::from(area.height), keep);
        if let Some(start) = starts.into_iter().rfind(|start| *start < first).filter(|start| *start >= fixed)
        {
            rows = body[start - fixed..start].to_vec();
        }
        super::list(app, frame, head, rows, None, spots);
        return super::list(app, frame, area, body, keep, spots);
    }
    super::list(app, frame, area, rows, keep, spots);
}

/// Height of the heading that stays while the list scrolls; `None` if everything fits, or in the overview.
fn heading(app: &App, lines: usize, height: usize, roomy: bool) -> Option<usize> {
    let stays = lines > height && height > 3 && app.nav.view != View::Overview;
    stays.then_some(if roomy { 2 } else { 1 })
}

/// Indices of the lines on the screen.
fn seen(app: &App, height: usize, sections: &[Section], roomy: bool) -> std::ops::Range<usize> {
    let (mut lines, mut keep) = (0, None);
    for section in sections {
        let titles = 1 + usize::from(roomy);
        let selected = section.items.iter().position(|item| is_selected(app, item));
        keep = keep.or(selected.map(|at| lines + titles + at));
        lines += section.lines(roomy);
    }
    let fixed = heading(app, lines, height, roomy).unwrap_or(0);
    let room = height - fixed;
    let first = fixed + super::offset(lines - fixed, room, keep.map(|keep| keep.saturating_sub(fixed)));
    first..first + room
}

fn is_selected(app: &App, item: &Item) -> bool {
    app.nav.selected() == Some(item)
}

fn text(app: &App, text: impl Into<String>) -> Span<'static> {
    Span::styled(text.into(), theme::plain(app))
}

fn toned(app: &App, tone: Tone, text: String) -> Span<'static> {
    Span::styled(text, theme::tone(app, tone))
}

/// Order and filter of the list, as text.
fn state(app: &App) -> String {
    let list = app.nav.list(app.nav.view);
    let mut parts = Vec::new();
    if !list.filter.is_empty() {
        let (shown, total) = (app.listing(app.nav.view).len(), app.total(app.nav.view));
        parts.push(t!("list-filter", filter = list.filter.as_str(), shown = shown, total = total));
    }
    if let Some(sort) = app.nav.view.sorts().get(list.sort)
        && (list.sort > 0 || list.reverse)
    {
        let label = sort.label();
        let sorted =
            if list.reverse { t!("list-sorted-reverse", by = label) } else { t!("list-sorted", by = label) };
        parts.push(sorted);
    }
    parts.join(", ")
}

fn named<'a, T>(all: &'a [T], name: &str, of: impl Fn(&T) -> &str) -> Option<&'a T> {
    all.iter().find(|thing| of(thing) == name)
}

/// A section for each site. The items of a site are adjacent.
pub fn sites(app: &App, items: &[Item], width: u16) -> Vec<Section> {
    let (Some(status), Some(all)) = (&app.feed.status, nodes(app, items, width)) else { return Vec::new() };
    if items.is_empty() || !app.groups_by_site() {
        return vec![all];
    }
    let site_of = |item: &Item| named(&status.nodes, item.node()?, |node| &node.name)?.site.as_deref();
    let Section { mut grid, state, .. } = all;
    let section = |items: &[Item]| {
        let site = site_of(&items[0]);
        let there = || status.nodes.iter().filter(|node| node.site.as_deref() == site);
        let (online, count) = (there().filter(|node| node.online).count(), there().count());
        let title = match site {
            Some(site) => t!("section-site", site = site, online = online, count = count),
            None => t!("section-no-site", online = online, count = count),
        };
        let grid = grid.take_first(items.len());
        Section { title, state: state.clone(), grid, items: items.to_vec(), empty: String::new(), more: None }
    };
    items.chunk_by(|a, b| site_of(a) == site_of(b)).map(section).collect()
}

pub fn nodes(app: &App, items: &[Item], width: u16) -> Option<Section> {
    let status = app.feed.status.as_ref()?;
    let room = widths::holds(width);
    let online = status.nodes.iter().filter(|node| node.online).count();
    let mut columns = vec![
        Column::left(t!("col-name"), u8::MAX),
        Column::left(t!("col-state"), u8::MAX),
        Column::right(t!("col-id"), 1),
        Column::left(t!("col-address"), 3),
        Column::left(t!("col-role"), 4).at_least(widths::role()),
        Column::whole(t!("col-holds"), 5).at_least(most_held(status).min(room)),
    ];
    let has_site = status.nodes.iter().any(|node| node.site.is_some())
        && !(app.nav.view == View::Nodes && app.groups_by_site());
    if has_site {
        columns.insert(2, Column::left(t!("col-site"), 3));
    }
    // Only the nodes view has room for these.
    if app.nav.view == View::Nodes {
        columns.push(Column::whole(t!("col-program"), 0));
        columns.push(Column::whole(t!("col-state-version"), 0));
    }
    let mut grid = Grid::new(columns);
    let mut shown = Vec::new();
    for item in items {
        let Item::Node(name) = item else { continue };
        let Some(node) = named(&status.nodes, name, |node| &node.name) else { continue };
        let (tone, state) = words::node(node, status);
        let version = node.state.as_ref().map(|state| {
            t!(
                "state-short",
                epoch = state.epoch,
                version = state.version,
                hash = state.hash.get(..8).unwrap_or(&state.hash)
            )
        });
        let differs = node.state.is_some() && node.state != status.state;
        let mut cells = vec![
            text(app, node.name.clone()),
            toned(app, tone, state),
            text(app, node.id.to_string()),
            text(app, node.address.clone()),
            text(app, words::roles(node, status)),
            text(app, holds(app, &node.name, room)),
            text(app, node.program.clone().unwrap_or_default()),
            toned(app, if differs { Tone::Warn } else { Tone::Plain }, version.unwrap_or_default()),
        ];
        if has_site {
            cells.insert(2, text(app, node.site.clone().unwrap_or_default()));
        }
        grid.row(Row { mark: theme::mark(app, tone), cells, selected: is_selected(app, item) });
        shown.push(item.clone());
    }
    let title = t!("section-nodes", online = online, count = status.nodes.len());
    Some(Section {
        title,
        state: state(app),
        grid,
        items: shown,
        empty: empty(app, t!("no-nodes")),
        more: None,
    })
}

/// The resources of a node: their names if they fit, otherwise their number.
pub fn holds(app: &App, node: &str, room: usize) -> String {
    let vips = app.feed.held_by(node);
    let services = app.feed.status.iter().flat_map(|status| &status.services);
    let services: Vec<&str> =
        services.filter(|s| s.holder.as_deref() == Some(node)).map(|s| s.name.as_str()).collect();
    let names = [vips.clone(), services.clone()].concat().join(" ");
    if names.width() <= room { names } else { t!("holds-many", vips = vips.len(), services = services.len()) }
}

/// Width of that text for a node that holds every resource.
fn most_held(status: &ClusterStatus) -> usize {
    let names = status.vips.iter().map(|vip| &vip.name).chain(status.services.iter().map(|s| &s.name));
    names.map(|name| name.width() + 1).sum()
}

fn empty(app: &App, none: String) -> String {
    if app.nav.list(app.nav.view).filter.is_empty() { none } else { t!("no-match") }
}

pub fn vips(app: &App, items: &[Item]) -> Option<Section> {
    let status = app.feed.status.as_ref()?;
    let mut columns = vec![
        Column::left(t!("col-name"), u8::MAX),
        Column::left(t!("col-state"), u8::MAX),
        Column::left(t!("col-node"), u8::MAX).at_least(widths::place(app)),
        Column::left(t!("col-address"), 5),
        Column::left(t!("col-interface"), 2),
    ];
    let active = status.vips.iter().filter(|vip| vip.state == VipState::Active).count();
    if status.vips.iter().any(|vip| vip.problem.is_some()) {
        columns.push(Column::whole(t!("col-problem"), 3));
    }
    let mut grid = Grid::new(columns);
    let mut shown = Vec::new();
    for item in items {
        let Item::Vip(name) = item else { continue };
        let Some(vip) = named(&status.vips, name, |vip| &vip.name) else { continue };
        let (tone, state) = words::vip(vip, status);
        grid.row(Row {
            mark: theme::mark(app, tone),
            cells: vec![
                text(app, vip.name.clone()),
                toned(app, tone, state),
                text(app, words::vip_place(vip, app.look.utf8)),
                text(app, vip.address.clone()),
                text(app, vip.interface.clone().unwrap_or_else(|| t!("interface-auto"))),
                toned(
                    app,
                    tone.max(Tone::Warn),
                    vip.problem.as_ref().map(words::problem).unwrap_or_default(),
                ),
            ],
            selected: is_selected(app, item),
        });
        shown.push(item.clone());
    }
    let title = t!("section-vips", active = active, count = status.vips.len());
    Some(
        Section {
            title,
            state: state(app),
            grid,
            items: shown,
            empty: empty(app, t!("no-vips-yet")),
            more: None,
        }
        .hiding(app, status.vips.len(), View::Resources),
    )
}

/// The services; `None` if the cluster has none.
pub fn services(app: &App, items: &[Item]) -> Option<Section> {
    let status = app.feed.status.as_ref().filter(|status| !status.services.is_empty())?;
    let mut grid = Grid::new(vec![
        Column::left(t!("col-name"), u8::MAX),
        Column::left(t!("col-state"), u8::MAX),
        Column::left(t!("col-node"), u8::MAX).at_least(widths::place(app)),
        Column::left(t!("col-health"), 4).at_least(10),
        Column::left(t!("col-unit"), 3),
        Column::right(t!("col-failures"), 2),
    ]);
    let mut shown = Vec::new();
    for item in items {
        let Item::Service(name) = item else { continue };
        let Some(service) = named(&status.services, name, |service| &service.name) else { continue };
        let (tone, state) = words::service(service, status);
        let health = match service.healthy {
            None if words::pending_checks(service, status).next().is_none() => {
                (Tone::Dim, words::none(app.look.utf8))
            }
            _ => words::service_health(service, status),
        };
        grid.row(Row {
            mark: theme::mark(app, tone),
            cells: vec![
                text(app, service.name.clone()),
                toned(app, tone, state),
                text(app, words::service_place(service, app.look.utf8)),
                toned(app, health.0, health.1),
                text(app, words::unit(service)),
                text(app, service.failures.to_string()),
            ],
            selected: is_selected(app, item),
        });
        shown.push(item.clone());
    }
    let title = t!("section-services", count = status.services.len());
    Some(
        Section {
            title,
            state: String::new(),
            grid,
            items: shown,
            empty: empty(app, t!("no-services-yet")),
            more: None,
        }
        .hiding(app, status.services.len(), View::Resources),
    )
}

/// The health checks; `None` if the cluster has none.
pub fn checks(app: &App, items: &[Item]) -> Option<Section> {
    let status = app.feed.status.as_ref().filter(|status| !status.health.is_empty())?;
    let good = status.health.iter().filter(|check| check.healthy == Some(true)).count();
    let mut grid = Grid::new(vec![
        Column::left(t!("col-name"), u8::MAX),
        Column::left(t!("col-state"), u8::MAX),
        Column::left(t!("col-kind"), 3),
        Column::left(t!("col-error"), 4),
    ]);
    let mut shown = Vec::new();
    for item in items {
        let Item::Check(name) = item else { continue };
        let Some(check) = named(&status.health, name, |check| &check.name) else { continue };
        let (tone, state) = words::check(check, status);
        grid.row(Row {
            mark: theme::mark(app, tone),
            cells: vec![
                text(app, check.name.clone()),
                toned(app, tone, state),
                text(app, words::probe(&check.kind)),
                text(app, check.last_error.as_ref().map(words::check_error).unwrap_or_default()),
            ],
            selected: is_selected(app, item),
        });
        shown.push(item.clone());
    }
    let title = t!("section-checks", good = good, count = status.health.len());
    Some(
        Section {
            title,
            state: String::new(),
            grid,
            items: shown,
            empty: empty(app, t!("no-health")),
            more: None,
        }
        .hiding(app, status.health.len(), View::Resources),
    )
}

/// The constraints; `None` if the cluster has none.
pub fn constraints(app: &App, items: &[Item]) -> Option<Section> {
    let status = app.feed.status.as_ref().filter(|status| !status.constraints.is_empty())?;
    let mut grid = Grid::new(vec![
        Column::left(t!("col-name"), u8::MAX),
        Column::left(t!("col-state"), u8::MAX),
        Column::left(t!("col-constraint"), u8::MAX),
    ]);
    let (mut shown, mut rows) = (Vec::new(), groups::rows(status));
    let title = t!("section-constraints", count = rows.len());
    for item in items {
        let Item::Constraint(number) = item else { continue };
        let Some(groups::Row { name, rule, tone, state }) = rows.remove(number) else { continue };
        grid.row(Row {
            mark: theme::mark(app, tone),
            cells: vec![text(app, name), toned(app, tone, state), text(app, rule)],
            selected: is_selected(app, item),
        });
        shown.push(item.clone());
    }
    Some(Section {
        title,
        state: String::new(),
        grid,
        items: shown,
        empty: empty(app, String::new()),
        more: None,
    })
}

/// The peers; `None` if the cluster has no mesh.
pub fn peers(app: &App, items: &[Item], width: u16) -> Option<Section> {
    let mesh = app.feed.mesh.as_ref()?;
    let graph = if width >= 100 { 24 } else { 15 };
    let nodes = mesh.peers.iter().filter(|peer| peer.member);
    let count = nodes.clone().count();
    let connected = nodes.filter(|peer| peer.state == PeerState::Connected).count();
    let mut grid = Grid::new(vec![
        Column::left(t!("col-name"), u8::MAX),
        Column::left(t!("col-state"), u8::MAX),
        Column::right(t!("col-handshake"), 6).at_least(11),
        Column::right(t!("col-rx-rate"), 5).at_least(7),
        Column::right(t!("col-tx-rate"), 4).at_least(7),
        Column::left(t!("col-traffic"), 1),
        Column::right(t!("col-rtt"), 3),
        Column::whole(t!("col-endpoint"), 2).at_least(widths::ENDPOINT_COLUMNS),
    ]);
    let none = || words::none(app.look.utf8);
    let mut shown = Vec::new();
    for item in items {
        let Item::Peer(name) = item else { continue };
        let Some(peer) = named(&mesh.peers, name, |peer| &peer.name) else { continue };
        let (tone, state) = words::peer_state(peer);
        let rate = app.feed.rates.current(&peer.name, app.now);
        let both: Vec<f64> = app.feed.rates.history(&peer.name).iter().map(|s| s.rx + s.tx).collect();
        let age = peer.latest_handshake.as_deref().and_then(|time| format::seconds_since(time, app.now));
        let endpoint = match peer.path.as_str() {
            "direct" => peer.endpoint.clone().unwrap_or_else(none),
            relay => words::path(relay),
        };
        grid.row(Row {
            mark: theme::mark(app, tone),
            cells: vec![
                text(app, words::peer_name(peer)),
                toned(app, tone, state),
                text(app, age.map_or_else(none, format::age)),
                text(app, rate.map_or_else(none, |rate| format::bytes(rate.rx as u64))),
                text(app, rate.map_or_else(none, |rate| format::bytes(rate.tx as u64))),
                Span::styled(theme::spark(&both, graph, app.look.utf8), theme::graph(app)),
                text(app, peer.rtt_ms.map_or_else(none, format::rtt)),
                text(app, endpoint),
            ],
            selected: is_selected(app, item),
        });
        shown.push(item.clone());
    }
    let title = t!("section-mesh", connected = connected, count = count);
    Some(
        Section {
            title,
            state: state(app),
            grid,
            items: shown,
            empty: empty(app, t!("no-peers-yet")),
            more: None,
        }
        .hiding(app, mesh.peers.len(), View::Mesh),
    )
}
