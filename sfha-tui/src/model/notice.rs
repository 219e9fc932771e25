//! Writes the message of an alert: what has failed, what has moved, what is lost, and what to do.

use std::collections::BTreeMap;

use jiff::Timestamp;
use sfha_proto::alert::{Notice, Occasion, Trouble};
use sfha_proto::findings::Subject;
use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::prospect::{self, Prospect};

use super::{concerns, repeats};
use crate::text::words::{self, Tone};
use crate::text::{format, happened, t};

const MAX_NAMES: usize = 10;

/// The largest number of lines in one paragraph.
const MAX_LINES: usize = 5;

/// Writes the message for a notice. Its first line is the title.
pub fn write(notice: &Notice) -> String {
    let (cluster, node) = (notice.status.cluster.as_str(), notice.status.node.as_str());
    let what = words::alerts::troubles(notice.troubles.iter()).join(" / ");
    // The time has its date and zone, because the message may arrive on another day, and in another time zone.
    let (began, zone) = (Timestamp::from_second(notice.began).unwrap_or_default(), format::zone());
    let time = format!(
        "{} {}",
        format::moment(began, Timestamp::UNIX_EPOCH, &zone),
        zone.to_offset_info(began).abbreviation()
    );
    let lasted = format::age(notice.ended.unwrap_or(notice.began) - notice.began);
    let (title, first, last) = match notice.occasion {
        Occasion::Test => {
            return format!(
                "[{cluster}] {}\n{}\n",
                t!("alert-test-title", node = node),
                t!("alert-test-text", node = node)
            );
        }
        Occasion::Begin => {
            (t!("alert-begin-title", what = what), t!("alert-began", time = time), remedies(notice))
        }
        Occasion::End if notice.is_outage => (
            t!("alert-outage-title"),
            t!("alert-outage", time = time, lasted = lasted),
            vec![t!("alert-do-outage")],
        ),
        Occasion::End => {
            (t!("alert-end-title", what = what), t!("alert-lasted", time = time, lasted = lasted), Vec::new())
        }
    };
    // The start of an outage is only known roughly, so the events since then may be those of earlier work.
    let events =
        if notice.is_outage { Default::default() } else { [causes(notice), moves(notice), losses(notice)] };
    let paragraphs = [&[vec![verdict(notice), first]][..], &events, &[last, present(notice)]].concat();
    let paragraphs =
        paragraphs.iter().filter(|it| !it.is_empty()).map(|it| it[..it.len().min(MAX_LINES)].join("\n"));
    format!("[{cluster}] {title}\n{}\n", Vec::from_iter(paragraphs).join("\n\n"))
}

/// The sentence that tells the reader whether to act at once:
/// the node is cut off, some resources are down, or all are up.
fn verdict(notice: &Notice) -> String {
    let status = &notice.status;
    let is_intended = |name: &str| {
        status
            .services
            .iter()
            .any(|it| it.name == name && prospect::service(it, status) == Prospect::Intended)
    };
    let down = status.readiness().filter(|it| status.works_on(it.name).is_none() && !is_intended(it.name));
    match Vec::from_iter(down.map(|it| it.name.to_owned())) {
        _ if status.is_cut_off() => t!("alert-cut-off", node = status.node.as_str()),
        names if names.is_empty() => t!("alert-all-up"),
        names => t!("alert-down", names = words::some_of(names, MAX_NAMES)),
    }
}

/// Describes the last event of each of these kinds, for each node and resource.
fn sentences(notice: &Notice, kinds: &[EventKind]) -> Vec<String> {
    let events = notice.events.iter().filter(|it| kinds.contains(&it.kind));
    let last = BTreeMap::from_iter(events.map(|it| ((it.kind, &it.resource, &it.node), it)));
    let lines = last.into_values().map(|it| (it.resource.as_deref(), Tone::Plain, happened::sentence(it)));
    repeats::folded(lines).into_iter().map(|(_, text)| text).collect()
}

fn causes(notice: &Notice) -> Vec<String> {
    use EventKind::{CheckFailed, FencingFailed, FencingOver, ProjectProblem, VipDegraded};
    let drills = notice
        .status
        .operations
        .iter()
        .filter(|it| it.id.is_some_and(|id| notice.troubles.contains(&Trouble::Drill(id))));
    let trials = drills
        .clone()
        .flat_map(|it| &it.trials)
        .map(words::drill::outcome)
        .filter(|(tone, _)| *tone == Tone::Bad);
    match Vec::from_iter(drills.filter_map(words::operations::failure).chain(trials.map(|(_, text)| text))) {
        _ if notice.occasion == Occasion::End => Vec::new(),
        lines if lines.is_empty() => {
            sentences(notice, &[CheckFailed, ProjectProblem, VipDegraded, FencingFailed, FencingOver])
        }
        lines => lines,
    }
}

/// Describes the moves: one line for all resources that went between the same two nodes, with the longest interruption.
fn moves(notice: &Notice) -> Vec<String> {
    // The moves of a drill are in the drill's own report.
    if notice.troubles.iter().all(|it| matches!(it, Trouble::Drill(_))) {
        return Vec::new();
    }
    let mut ways = BTreeMap::<_, Vec<&HistoryEvent>>::new();
    for event in
        notice.events.iter().filter(|it| matches!(it.kind, EventKind::VipMoved | EventKind::ServiceMoved))
    {
        ways.entry((&event.from, &event.to)).or_default().push(event);
    }
    let mut ways = Vec::from_iter(ways.into_values());
    ways.sort_by_key(|it| it.iter().map(|it| &it.time).max());
    let line = |events: Vec<&HistoryEvent>| {
        let names = std::collections::BTreeSet::from_iter(events.iter().filter_map(|it| it.resource.clone()));
        let time = events
            .iter()
            .filter_map(|it| it.duration_ms)
            .max()
            .map_or_else(|| "no-value".to_owned(), format::millis);
        let (from, to) = (events[0].from.as_deref()?, events[0].to.as_deref()?);
        Some(t!(
            "alert-moved",
            names = words::some_of(Vec::from_iter(names), MAX_NAMES),
            from = from,
            to = to,
            time = time
        ))
    };
    ways.into_iter().filter_map(line).collect()
}

fn losses(notice: &Notice) -> Vec<String> {
    let mut lines = sentences(notice, &[EventKind::VolumeResumed, EventKind::CopyKept]);
    lines.extend((!lines.is_empty() && notice.occasion == Occasion::End).then(|| t!("alert-do-kept")));
    lines
}

fn remedies(notice: &Notice) -> Vec<String> {
    let (status, mut lines) = (&notice.status, Vec::new());
    for trouble in &notice.troubles {
        let (service, text) = match trouble {
            Trouble::Quorum => (None, t!("alert-do-quorum")),
            Trouble::Node(node)
                if status.nodes.iter().any(|it| it.name == *node && it.online && it.daemon) =>
            {
                (None, t!("alert-do-returned", node = node.as_str()))
            }
            Trouble::Node(node) => (None, t!("alert-do-node", node = node.as_str())),
            Trouble::Drill(_) => (None, t!("alert-do-drill")),
            Trouble::Resource(name)
                if let Some(service) = status.services.iter().find(|it| it.name == *name) =>
            {
                lines.extend(
                    words::service_advice(service)
                        .into_iter()
                        .map(|(tone, text)| (Some(name.as_str()), tone, text)),
                );
                (Some(name.as_str()), t!("alert-do-service", name = name.as_str()))
            }
            _ => continue,
        };
        lines.push((service, Tone::Plain, text));
    }
    let unprotected =
        status.readiness().filter(|it| notice.troubles.contains(&Trouble::Unprotected(it.name.to_owned())));
    lines.extend(
        words::readiness::hindered_in_short(unprotected).iter().map(|it| (None, Tone::Plain, it.advice().1)),
    );
    repeats::folded(lines.into_iter()).into_iter().map(|(_, text)| text).collect()
}

/// The first lines of the present status. The mesh is left out, because the daemon's notice lacks its state.
fn present(notice: &Notice) -> Vec<String> {
    let mut concerns = concerns::concerns(&notice.status);
    concerns.retain(|it| it.subject != Subject::Mesh);
    let node = notice.status.node.as_str();
    let first =
        if concerns.is_empty() { t!("alert-now-well", node = node) } else { t!("alert-now", node = node) };
    [first]
        .into_iter()
        .chain(concerns::in_short(&concerns).into_iter().map(|(_, text)| format!("- {text}")))
        .collect()
}
