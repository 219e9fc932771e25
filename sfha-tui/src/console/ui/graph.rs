//! Graphs of traffic, round-trip time and loss, for a peer or the whole mesh.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::symbols::bar;
use ratatui::text::Line;
use ratatui::widgets::{Paragraph, Sparkline};
use unicode_width::UnicodeWidthStr;

use super::theme;
use crate::console::app::{App, Item, Sample};
use crate::text::{format, t};

/// Width of a rule without its title and its note.
const RULE_COLUMNS: usize = 9;
/// Width of a rate.
const RATE_COLUMNS: usize = 10;
/// Width of the scale, its axis included.
const SCALE_COLUMNS: u16 = 10;
/// Least height of a graph that has a line for the time.
const MIN_LINES_FOR_TIMES: u16 = 4;
/// The periods that a graph shows, in minutes: the shortest that holds all samples.
const PERIODS_MIN: [i64; 4] = [1, 2, 4, 8];
/// How far back a sample counts, in milliseconds.
const MAX_GAP_MS: i64 = 4000;

/// A time in milliseconds, and the value that was measured then.
type Point = (i64, Option<f64>);

const ASCII: bar::Set<'static> = bar::Set {
    full: "#",
    seven_eighths: "#",
    three_quarters: "*",
    five_eighths: "+",
    half: "=",
    three_eighths: "-",
    one_quarter: ":",
    one_eighth: ".",
    empty: " ",
};

/// Received and sent bytes, side by side.
pub fn traffic(app: &App, frame: &mut Frame<'_>, area: Rect, halves: [Constraint; 2]) {
    let (whose, samples) = samples(app);
    let [left, right] = Layout::horizontal(halves).spacing(2).areas(area);
    let titles = [t!("graph-rx", whose = whose.as_str()), t!("graph-tx", whose = whose.as_str())];
    // Both titles name the peer, or neither does: the heading above names it, too.
    let room = usize::from(left.width.min(right.width));
    let whole = titles.iter().all(|title| title.width() + RATE_COLUMNS + RULE_COLUMNS <= room);
    let [rx, tx] = if whole { titles } else { [t!("graph-rx-short"), t!("graph-tx-short")] };
    draw(app, frame, left, rx, &values(&samples, |s| Some(s.rx)), format::rate);
    draw(app, frame, right, tx, &values(&samples, |s| Some(s.tx)), format::rate);
}

/// Round-trip time and loss of a peer.
pub fn quality(app: &App, frame: &mut Frame<'_>, area: Rect, peer: &str) {
    let samples = app.feed.rates.history(peer);
    let halves = [Constraint::Fill(1), Constraint::Fill(1)];
    let [left, right] = Layout::horizontal(halves).spacing(2).areas(area);
    draw(app, frame, left, t!("graph-rtt"), &values(&samples, |sample| sample.rtt), format::rtt);
    draw(app, frame, right, t!("graph-loss"), &values(&samples, |sample| sample.loss), format::share);
}

fn values(samples: &[Sample], value: fn(&Sample) -> Option<f64>) -> Vec<Point> {
    samples.iter().map(|sample| (sample.at.as_millisecond(), value(sample))).collect()
}

/// The traffic, the oldest sample first, and whose it is: the selected node's or that of all peers.
fn samples(app: &App) -> (String, Vec<Sample>) {
    if let Some(name) = app.nav.selected().and_then(Item::node) {
        let history = app.feed.rates.history(name);
        if !history.is_empty() {
            return (name.to_owned(), history);
        }
    }
    let mut sum: Vec<Sample> = Vec::new();
    for peer in app.feed.mesh.iter().flat_map(|mesh| &mesh.peers) {
        let history = app.feed.rates.history(&peer.name);
        if history.len() > sum.len() {
            let missing = history.len() - sum.len();
            sum.splice(0..0, history[..missing].iter().map(|sample| Sample { rx: 0.0, tx: 0.0, ..*sample }));
        }
        for (total, sample) in sum.iter_mut().rev().zip(history.iter().rev()) {
            total.rx += sample.rx;
            total.tx += sample.tx;
        }
    }
    (t!("graph-all"), sum)
}

/// A graph below its title, with its scale at the left and, if there is room, the time below.
fn draw(
    app: &App,
    frame: &mut Frame<'_>,
    area: Rect,
    title: String,
    values: &[Point],
    word: fn(f64) -> String,
) {
    let has_times = area.height >= MIN_LINES_FOR_TIMES;
    let lengths = [Constraint::Length(1), Constraint::Fill(1), Constraint::Length(has_times.into())];
    let [head, body, foot] = Layout::vertical(lengths).areas(area);
    let [scale, body] =
        Layout::horizontal([Constraint::Length(SCALE_COLUMNS), Constraint::Fill(1)]).areas(body);
    let now = values.last().and_then(|(_, value)| value.map(word));
    let now = now.unwrap_or_else(|| crate::text::words::none(app.look.utf8));
    frame.render_widget(super::rule(app, usize::from(head.width), title, &now), head);
    let (minutes, columns) = columns(values, body.width);
    let top = round_up(columns.iter().flatten().copied().fold(0.0, f64::max));
    let label = |row: u16| match row {
        0 => word(top),
        _ if row + 1 == scale.height => word(0.0),
        _ if row * 2 == scale.height => word(top / 2.0),
        _ => String::new(),
    };
    let axis = if app.look.utf8 { "│" } else { "|" };
    let labels = (0..scale.height).map(|row| Line::from(format!("{}{axis}", label(row))).right_aligned());
    frame.render_widget(Paragraph::new(labels.collect::<Vec<_>>()).style(theme::dim(app)), scale);
    // The widget draws whole numbers, hence thousandths of the scale.
    let bars: Vec<Option<u64>> =
        columns.iter().map(|it| it.map(|value| (value / top * 1000.0) as u64)).collect();
    let set = if app.look.utf8 { bar::NINE_LEVELS } else { ASCII };
    frame.render_widget(
        Sparkline::default().data(&bars).max(1000).bar_set(set).style(theme::graph(app)),
        body,
    );
    let foot = Rect { x: body.x, width: body.width, ..foot };
    let [past, now] = [t!("graph-past", minutes = minutes), t!("graph-now")]
        .map(|text| Line::styled(text, theme::dim(app)));
    if past.width() + now.width() < usize::from(foot.width) {
        frame.render_widget(now.right_aligned(), foot);
    }
    frame.render_widget(past, foot);
}

/// The period that is shown, in minutes, and the highest value in each column, the oldest first. A column between two
/// samples has the later one, which was measured over that time.
fn columns(values: &[Point], width: u16) -> (i64, Vec<Option<f64>>) {
    let Some(((first, _), (last, _))) = values.first().zip(values.last()) else { return (1, Vec::new()) };
    let minutes =
        PERIODS_MIN.into_iter().find(|minutes| last - first <= minutes * 60_000).unwrap_or(PERIODS_MIN[3]);
    let edge = |column: u16| last - minutes * 60_000 * i64::from(width - column) / i64::from(width);
    let column = |column: u16| {
        let (from, to) = (edge(column), edge(column + 1));
        let later = &values[values.partition_point(|(at, _)| *at <= from)..];
        let within =
            later.iter().take_while(|(at, _)| *at <= to).filter_map(|(_, value)| *value).reduce(f64::max);
        within.or_else(|| later.first().filter(|(at, _)| at - to <= MAX_GAP_MS)?.1)
    };
    (minutes, (0..width).map(column).collect())
}

/// The next of 1, 2, 5, 10, 20…: a scale that seldom changes.
fn round_up(value: f64) -> f64 {
    if value <= 0.0 {
        return 1.0;
    }
    let power = 10_f64.powf(value.log10().floor());
    [1.0, 2.0, 5.0].into_iter().map(|step| step * power).find(|top| *top >= value).unwrap_or(10.0 * power)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_is_a_span_of_time_and_a_gap_stays_empty() {
        let values = [(10_000, Some(1.0)), (12_000, Some(7.0)), (14_000, Some(2.0)), (60_000, Some(3.0))];
        assert_eq!(columns(&values, 6), (1, vec![Some(1.0), Some(7.0), None, None, None, Some(3.0)]));
        let (_, wide) = columns(&values, 60);
        assert_eq!(wide[10..15], [Some(7.0), Some(7.0), Some(2.0), Some(2.0), None]);
        assert_eq!(columns(&[(0, None), (200_000, Some(1.0))], 2), (4, vec![None, Some(1.0)]));
        assert_eq!([0.0, 0.03, 1.0, 1.1, 4300.0, 61.0].map(round_up), [1.0, 0.05, 1.0, 2.0, 5000.0, 100.0]);
    }
}
