//! Follows a resource after a change, up to "All OK".

use sfha_proto::readiness::Obstacle;
use sfha_proto::status::{HealthStatus, ServiceState};

use super::*;
use crate::jobs::watch::STATUS_DELAY;
use crate::model::concerns;
use crate::text::words;

pub fn target(app: &App, wizard: &Wizard) -> Vec<Sentence> {
    resource(app, wizard, &wizard.text(Name::Target))
}

/// The verdict, then where it runs, its copies and checks, and what else keeps the cluster from being healthy.
pub fn resource(app: &App, wizard: &Wizard, name: &str) -> Vec<Sentence> {
    let Some(status) = app.feed.cluster() else { return vec![(Tone::Warn, t!("notice-no-link"))] };
    let mut lines = Vec::from_iter(Start::of(status, name, app.now).map(Start::sentence));
    let service = service(app, Some(name), |_| true);
    if let Some(service) = service {
        // A failed start is not red while the cluster tries again.
        lines.iter_mut().for_each(|(tone, _)| *tone = words::service(service, status).0);
        lines.extend(service.copies.iter().map(|copy| words::copies::line(service, copy, app.now)));
    }
    let is_own = |check: &&HealthStatus| {
        check.name == name || check.service.iter().chain(&check.vip).any(|it| it == name)
    };
    lines.extend(status.health.iter().filter(is_own).map(|check| {
        let (tone, state) = words::check(check, status);
        (
            if tone == Tone::Good { tone } else { tone.max(Tone::Warn) },
            t!("watch-check", name = check.name.as_str(), state = state),
        )
    }));
    // Until it runs, the warnings only say that no node is ready.
    let is_starting = service.is_some_and(|it| it.state != ServiceState::Active);
    let hindered =
        words::readiness::hindered(status.readiness().filter(|it| it.name == name && !is_starting));
    lines.extend(hindered.iter().filter(|it| *it.reason != Obstacle::NotInSync).map(|it| it.advice()));
    for concern in concerns::concerns(status).into_iter().filter(|it| !is_starting || it.tone == Tone::Bad) {
        if lines.iter().all(|(_, text)| !text.starts_with(&concern.text)) {
            lines.retain(|(_, text)| !concern.text.starts_with(text));
            lines.push((concern.tone, concern.text));
        }
    }
    with_verdict(app, wizard, lines.iter().map(|(tone, _)| *tone).max(), lines)
}

/// The verdict after a change to a whole server, followed by the concerns of the cluster, which alone decide it.
pub fn cluster(app: &App, wizard: &Wizard) -> Vec<Sentence> {
    let Some(status) = app.feed.cluster() else { return vec![(Tone::Warn, t!("notice-no-link"))] };
    let lines = concerns::in_short(&concerns::concerns(status));
    with_verdict(app, wizard, Some(lines.first().map_or(Tone::Good, |(tone, _)| *tone)), lines)
}

fn with_verdict(app: &App, wizard: &Wizard, worst: Option<Tone>, lines: Vec<Sentence>) -> Vec<Sentence> {
    // At first, the status may still be the one from before the change.
    let is_current = app.now.duration_since(wizard.ended_at).unsigned_abs() >= STATUS_DELAY;
    let verdict = match worst.filter(|_| is_current) {
        Some(Tone::Bad) => (Tone::Bad, t!("watch-act")),
        Some(Tone::Warn) | None => (Tone::Warn, t!("watch-waiting")),
        Some(_) => (Tone::Good, t!("watch-ok")),
    };
    [vec![verdict], lines].concat()
}
