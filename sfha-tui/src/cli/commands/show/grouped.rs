//! The sections of `sfha status` that would grow with each project of a server.

use std::collections::BTreeMap;

use jiff::Timestamp;
use sfha_proto::status::{ClusterStatus, HealthStatus, ServiceState, ServiceStatus};

use crate::model::groups::{self, MIN_SERVICES};
use crate::model::repeats;
use crate::text::paint::Paint;
use crate::text::t;
use crate::text::words::{self, Tone};

/// Renders the services. Services of one group that are in the same state share one line. Their problems appear in the
/// first lines of the status.
pub fn services(status: &ClusterStatus, paint: Paint) -> String {
    let (mut text, mut rest) = (String::new(), status.clone());
    for group in groups::of(status) {
        let mut by_state = BTreeMap::<_, Vec<ServiceStatus>>::new();
        for it in rest.services.iter().filter(|it| group.services.contains(&it.name.as_str())) {
            by_state
                .entry((words::service(it, status), it.holder.clone(), it.failures))
                .or_default()
                .push(it.clone());
        }
        for alike in by_state.values().filter(|it| it.len() >= MIN_SERVICES) {
            let lines = lines(status, group.vip, alike).into_iter();
            text.extend(lines.map(|(tone, line)| format!("{} {line}\n", paint.mark(tone))));
            rest.services.retain(|it| !alike.contains(it));
        }
    }
    if rest.services.is_empty() { text } else { text + &super::services(&rest, paint) }
}

fn lines(status: &ClusterStatus, vip: &str, alike: &[ServiceStatus]) -> Vec<(Tone, String)> {
    let (names, count) = (Vec::from_iter(alike.iter().map(|it| it.name.as_str())), alike.len());
    let (tone, state) = words::service(&alike[0], status);
    let first = match alike[0].holder.as_deref().filter(|_| alike[0].state == ServiceState::Active) {
        Some(node) => t!("group-well", name = vip, count = count, node = node, names = names.join(", ")),
        None => t!("group-state", name = vip, count = count, state = state, names = names.join(", ")),
    };
    let notes = alike.iter().flat_map(|it| {
        let editable = words::copies::editable(it).map(|text| (Tone::Dim, text));
        let waits = words::waiting::service(it, Timestamp::now()).map(|text| (Tone::Warn, text));
        let all = words::service_advice(it).into_iter().chain(editable).chain(waits);
        all.map(|(tone, text)| (Some(it.name.as_str()), tone, text))
    });
    let mut lines = [vec![(tone, first)], repeats::folded(notes)].concat();
    let kept = alike.iter().filter(|it| !words::copies::kept(it).is_empty()).count();
    lines.extend((kept > 0).then(|| (Tone::Warn, t!("group-kept", count = kept))));
    let hindered =
        words::readiness::hindered_in_short(status.readiness().filter(|it| names.contains(&it.name)));
    lines.extend(hindered.iter().map(|it| it.advice()));
    lines
}

/// Renders the health checks. Passing checks of grouped services are counted instead of listed.
pub fn health(status: &ClusterStatus, paint: Paint) -> String {
    let members = Vec::from_iter(groups::of(status).into_iter().flat_map(|it| it.services));
    let is_counted = |it: &HealthStatus| {
        it.healthy == Some(true) && it.service.as_deref().is_some_and(|it| members.contains(&it))
    };
    let mut rest = status.clone();
    let count = rest.health.extract_if(.., |it| is_counted(it)).count();
    if count < MIN_SERVICES {
        return super::health(status, paint);
    }
    let text = format!("{} {}\n", paint.mark(Tone::Good), t!("group-checks", count = count));
    if rest.health.is_empty() { text } else { text + &super::health(&rest, paint) }
}
