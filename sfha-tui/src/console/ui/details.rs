//! Details of one item, as pairs of name and value.

use ratatui::text::{Line, Span};
use sfha_proto::mesh::PeerStatus;
use sfha_proto::status::{
    ClusterStatus, ConstraintStatus, HealthStatus, NodeStatus, ServiceStatus, VipStatus,
};
use unicode_width::UnicodeWidthStr;

use super::{theme, why};
use crate::console::app::{App, Item};
use crate::text::fencing;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// Name and value, and the tone of the value.
pub type Pair = (String, String, Tone);

/// The pairs of an item; none if the item is gone.
pub fn pairs(app: &App, item: &Item) -> Vec<Pair> {
    let Some(status) = &app.feed.status else { return Vec::new() };
    match item {
        Item::Node(name) => {
            status.nodes.iter().find(|n| n.name == *name).map(|n| node(app, status, n)).unwrap_or_default()
        }
        Item::Vip(name) => {
            status.vips.iter().find(|v| v.name == *name).map(|v| vip(app, status, v)).unwrap_or_default()
        }
        Item::Service(name) => status
            .services
            .iter()
            .find(|s| s.name == *name)
            .map(|s| service(app, status, s))
            .unwrap_or_default(),
        Item::Check(name) => {
            status.health.iter().find(|c| c.name == *name).map(|c| check(app, status, c)).unwrap_or_default()
        }
        Item::Event(_) => Vec::new(),
        Item::Constraint(number) => {
            status.constraints.get(*number).map(|known| constraint(status, known)).unwrap_or_default()
        }
        Item::Peer(name) => {
            let peers = app.feed.mesh.iter().flat_map(|mesh| &mesh.peers);
            peers.into_iter().find(|p| p.name == *name).map(|p| peer(app, p)).unwrap_or_default()
        }
    }
}

pub fn title(item: &Item) -> String {
    match item {
        Item::Node(name) => t!("details-node", name = name.as_str()),
        Item::Vip(name) => t!("details-vip", name = name.as_str()),
        Item::Service(name) => t!("details-service", name = name.as_str()),
        Item::Check(name) => t!("details-check", name = name.as_str()),
        Item::Peer(name) => t!("details-peer", name = name.as_str()),
        Item::Event(_) => t!("section-chain"),
        Item::Constraint(_) => t!("details-constraint"),
    }
}

fn plain(name: String, value: impl Into<String>) -> Pair {
    (name, value.into(), Tone::Plain)
}

fn yes_no(yes: bool) -> String {
    if yes { t!("yes") } else { t!("no") }
}

fn node(app: &App, status: &ClusterStatus, node: &NodeStatus) -> Vec<Pair> {
    let (tone, state) = words::node(node, status);
    let held = super::sections::holds(app, &node.name, super::widths::holds(u16::MAX));
    let held = if held.is_empty() { words::none(app.look.utf8) } else { held };
    let roles = words::roles(node, status);
    let mut pairs = vec![
        (t!("pair-state"), state, tone),
        plain(t!("pair-role"), if roles.is_empty() { words::none(app.look.utf8) } else { roles }),
        plain(t!("pair-id"), node.id.to_string()),
        plain(t!("pair-address"), node.address.clone()),
        plain(t!("pair-member"), yes_no(node.online)),
        plain(t!("pair-daemon"), yes_no(node.daemon)),
        plain(t!("pair-standby"), yes_no(node.standby)),
        plain(t!("pair-holds"), held),
    ];
    pairs.extend(node.site.clone().map(|site| plain(t!("pair-site"), site)));
    let here = node.name == status.node;
    let program = node.program.clone().or_else(|| here.then(|| status.version.clone()));
    pairs.extend(program.map(|version| plain(t!("pair-version"), version)));
    if let Some(state) = node.state.as_ref().or(status.state.as_ref().filter(|_| here)) {
        let (epoch, version, hash) = (state.epoch, state.version, state.hash.as_str());
        let text = t!("state-version", epoch = epoch, version = version, hash = hash);
        let tone = if Some(state) == status.state.as_ref() { Tone::Plain } else { Tone::Warn };
        pairs.push((t!("pair-state-version"), text, tone));
    }
    if let Some(load) = status.load.as_ref().filter(|_| here) {
        pairs.push(plain(t!("pair-load"), words::load(load)));
    }
    if let Some(fencing) = status.fencing.nodes.iter().find(|known| known.name == node.name) {
        let (tone, phase) = fencing::phase(fencing.phase);
        let details = fencing::details(fencing, app.feed.status_age_ms(app.now));
        let both = if details.is_empty() { phase } else { format!("{phase}, {details}") };
        pairs.push((t!("fact-fencing"), both, tone));
    }
    pairs
}

fn constraint(status: &ClusterStatus, constraint: &ConstraintStatus) -> Vec<Pair> {
    let (tone, state) = words::kept(status, constraint);
    let Some((name, rule)) = words::constraint(constraint) else { return Vec::new() };
    vec![(t!("pair-state"), state, tone), plain(t!("pair-bound"), name), plain(t!("pair-rule"), rule)]
}

fn vip(app: &App, status: &ClusterStatus, vip: &VipStatus) -> Vec<Pair> {
    let (tone, state) = words::vip(vip, status);
    let mut pairs = vec![
        (t!("pair-state"), state, tone),
        plain(t!("pair-address"), vip.address.clone()),
        plain(t!("pair-interface"), words::carrier::interface(vip)),
        plain(t!("pair-holder"), words::vip_place(vip, app.look.utf8)),
    ];
    if let Some((tone, text)) = words::carrier::state(vip) {
        pairs.push((t!("pair-carrier"), text, tone));
    }
    if !vip.only.is_empty() {
        pairs.push(plain(t!("pair-only"), vip.only.join(", ")));
    }
    if !vip.prefer.is_empty() {
        pairs.push(plain(t!("pair-prefers"), vip.prefer.join(", ")));
    }
    if let Some(waits) = words::waiting::vip(vip, app.now) {
        pairs.push((t!("pair-waits"), waits, Tone::Warn));
    }
    if let Some(problem) = words::vip_problem(vip) {
        pairs.push((t!("pair-problem"), problem, tone.max(Tone::Warn)));
    }
    pairs
}

fn service(app: &App, status: &ClusterStatus, service: &ServiceStatus) -> Vec<Pair> {
    let (tone, state) = words::service(service, status);
    let (health_tone, health) = words::service_health(service, status);
    let mut pairs = vec![
        (t!("pair-state"), state, tone),
        plain(t!("pair-unit"), words::unit(service)),
        plain(t!("pair-holder"), words::service_place(service, app.look.utf8)),
        (t!("pair-health"), health, health_tone),
        plain(t!("pair-failures"), service.failures.to_string()),
    ];
    if let Some(unit) = &service.standby_unit {
        pairs.push(plain(t!("pair-standby-unit"), unit.clone()));
    }

    if !service.only.is_empty() {
        pairs.push(plain(t!("pair-only"), service.only.join(", ")));
    }
    if !service.prefer.is_empty() {
        pairs.push(plain(t!("pair-prefers"), service.prefer.join(", ")));
    }
    if let Some(waits) = words::waiting::service(service, app.now) {
        pairs.push((t!("pair-waits"), waits, Tone::Warn));
    }
    if let Some(problem) = words::service_problem(service) {
        pairs.push((t!("pair-problem"), problem, tone.max(Tone::Warn)));
    }
    pairs
}

/// The share of lost probes; a warning from [`words::LOSS_WARNING_SHARE`] on.
fn loss(peer: &PeerStatus, none: String) -> Pair {
    let tone = if peer.loss.is_some_and(|loss| loss >= words::LOSS_WARNING_SHARE) {
        Tone::Warn
    } else {
        Tone::Plain
    };
    (t!("pair-loss"), peer.loss.map_or(none, format::share), tone)
}

fn peer(app: &App, peer: &PeerStatus) -> Vec<Pair> {
    let none = || words::none(app.look.utf8);
    let (tone, state) = words::peer(peer.state);
    let age = peer.latest_handshake.as_deref().and_then(|time| format::seconds_since(time, app.now));
    let rate = app.feed.rates.current(&peer.name, app.now);
    let traffic = |total: u64, rate: Option<f64>| match rate {
        Some(rate) => t!("traffic", total = format::bytes(total), rate = format::rate(rate)),
        None => format::bytes(total),
    };
    let mut pairs = vec![
        (t!("pair-state"), state, tone),
        plain(t!("pair-handshake"), age.map_or_else(none, |age| t!("ago", age = format::age(age)))),
        plain(t!("pair-endpoint"), peer.endpoint.clone().unwrap_or_else(none)),
        plain(t!("pair-path"), words::path(&peer.path)),
        plain(t!("pair-rtt"), peer.rtt_ms.map_or_else(none, format::rtt)),
        loss(peer, none()),
        plain(t!("pair-mesh-address"), peer.ip.clone()),
        plain(
            t!("pair-keepalive"),
            peer.keepalive.map_or_else(none, |s| t!("format-seconds", n = s.to_string())),
        ),
        plain(t!("pair-rx"), traffic(peer.rx_bytes, rate.map(|r| r.rx))),
        plain(t!("pair-tx"), traffic(peer.tx_bytes, rate.map(|r| r.tx))),
        plain(t!("pair-key"), peer.public_key.clone()),
    ];
    if let Some(problem) = peer.endpoint_problem {
        pairs.insert(3, (t!("pair-problem"), words::endpoint_problem(problem), Tone::Warn));
    }
    pairs
}

fn check(app: &App, status: &ClusterStatus, check: &HealthStatus) -> Vec<Pair> {
    let (tone, state) = words::check(check, status);
    let error = check.last_error.as_ref().map_or_else(|| words::none(app.look.utf8), words::check_error);
    let mut pairs = vec![
        (t!("pair-state"), state, tone),
        plain(t!("pair-kind"), words::probe(&check.kind)),
        plain(t!("pair-error"), error),
    ];
    if let Some(service) = &check.service {
        pairs.push(plain(t!("pair-service"), service.clone()));
    }
    if let Some(vip) = &check.vip {
        pairs.push(plain(t!("pair-vip"), vip.clone()));
    }
    if !check.nodes.is_empty() {
        let one = |(node, healthy): (&String, &Option<bool>)| {
            t!("on-node", node = node.as_str(), state = words::health(*healthy).1)
        };
        let all: Vec<String> = check.nodes.iter().map(one).collect();
        pairs.push(plain(t!("pair-on-nodes"), all.join(", ")));
    }
    pairs
}

/// The WireGuard interface of this node.
pub fn here(app: &App) -> Vec<Pair> {
    let Some(mesh) = &app.feed.mesh else { return Vec::new() };
    let state = if mesh.up { (Tone::Good, t!("mesh-here-up")) } else { (Tone::Bad, t!("mesh-here-down")) };
    let mut pairs = vec![
        (t!("pair-state"), state.1, state.0),
        plain(t!("pair-interface"), mesh.interface.clone()),
        plain(
            t!("pair-address"),
            t!("mesh-address", address = mesh.address.as_str(), port = mesh.port.to_string()),
        ),
        plain(
            t!("pair-backend"),
            t!("mesh-about", backend = words::backend(mesh.backend), mtu = mesh.mtu.to_string()),
        ),
        plain(t!("pair-key"), mesh.public_key.clone()),
    ];
    if !mesh.links.is_empty() {
        pairs.push(plain(t!("fact-links"), words::links(&mesh.links)));
    }
    for rotating in &mesh.rotating {
        pairs.push((t!("fact-rotating"), words::rotating(rotating), Tone::Warn));
    }
    pairs
}

/// One pair for each line.
pub fn lines(app: &App, pairs: &[Pair]) -> Vec<Line<'static>> {
    let width = pairs.iter().map(|(name, ..)| name.width()).max().unwrap_or(0);
    pairs.iter().map(|pair| Line::from(spans(app, pair, width, usize::MAX))).collect()
}

/// Two pairs for each line if both fit.
pub fn columns(app: &App, pairs: &[Pair], width: usize) -> Vec<Line<'static>> {
    let half = width / 2;
    let name = pairs.iter().map(|(name, ..)| name.width()).max().unwrap_or(0);
    let takes =
        |(_, value, tone): &Pair| 2 + name + 2 + value.width() + if *tone == Tone::Plain { 0 } else { 2 };
    let mut lines: Vec<Line<'static>> = Vec::new();
    let mut waiting: Option<Vec<Span<'static>>> = None;
    for pair in pairs {
        let short = takes(pair) < half;
        match waiting.take() {
            Some(mut left) if short => {
                let used: usize = left.iter().map(|span| span.content.width()).sum();
                left.push(Span::raw(" ".repeat(half.saturating_sub(used))));
                left.extend(spans(app, pair, name, half));
                lines.push(Line::from(left));
            }
            before => {
                lines.extend(before.map(Line::from));
                if short {
                    waiting = Some(spans(app, pair, name, width));
                } else {
                    lines.extend(wrapped(app, pair, name, width));
                }
            }
        }
    }
    lines.extend(waiting.map(Line::from));
    lines
}

/// One pair, wrapped to as many lines as its value needs.
fn wrapped(app: &App, (label, value, tone): &Pair, name: usize, width: usize) -> Vec<Line<'static>> {
    let indent = 2 + name + 2 + if *tone == Tone::Plain { 0 } else { 2 };
    let mut parts = super::logs::wrap(value, width.saturating_sub(indent).max(10)).into_iter();
    let first = (label.clone(), parts.next().unwrap_or_default(), *tone);
    let mut lines = vec![Line::from(spans(app, &first, name, width))];
    lines.extend(parts.map(|part| {
        Line::from(vec![Span::raw(" ".repeat(indent)), Span::styled(part, theme::tone(app, *tone))])
    }));
    lines
}

fn spans(app: &App, (label, value, tone): &Pair, name: usize, width: usize) -> Vec<Span<'static>> {
    let mut spans = vec![
        Span::styled(format!("  {label}"), theme::dim(app)),
        Span::raw(" ".repeat(name - label.width() + 2)),
    ];
    let mut used = 2 + name + 2;
    if *tone != Tone::Plain {
        spans.push(theme::mark(app, *tone));
        spans.push(Span::raw(" "));
        used += 2;
    }
    let value = theme::cut(value, width.saturating_sub(used), app.look.utf8);
    spans.push(Span::styled(value, theme::tone(app, *tone)));
    spans
}

/// Why the item is in its state, in sentences wrapped to that width.
pub fn reasons(app: &App, item: &Item, width: usize) -> Vec<Line<'static>> {
    let reasons = why::reasons(app, item);
    if reasons.is_empty() {
        return Vec::new();
    }
    let mut lines = vec![Line::from(Span::styled(format!("  {}", t!("why")), theme::dim(app)))];
    for (tone, text) in reasons {
        let mut mark = theme::mark(app, tone);
        for part in super::logs::wrap(&app.with_wizards(&text), width.saturating_sub(3).max(10)) {
            let text = Span::styled(format!(" {part}"), theme::plain(app));
            lines.push(Line::from(vec![Span::raw("  "), mark, text]));
            mark = Span::raw(" ");
        }
    }
    lines
}
