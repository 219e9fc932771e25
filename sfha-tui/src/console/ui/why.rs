//! Why a resource is where it is, as far as this node knows.

use sfha_proto::status::{ClusterStatus, ConstraintStatus, NodeStatus, Phase, ResourceProblem, VipState};

use crate::console::app::{App, Item, Topic};
use crate::text::t;
use crate::text::words::{self, Tone};

/// Sentences, each with its tone.
pub fn reasons(app: &App, item: &Item) -> Vec<(Tone, String)> {
    let Some(status) = &app.feed.status else { return Vec::new() };
    let mut reasons = Vec::new();
    match item {
        Item::Vip(name) => {
            let Some(vip) = status.vips.iter().find(|vip| vip.name == *name) else { return reasons };
            match vip.conflict_with.as_deref() {
                Some(by) => reasons.push((Tone::Bad, t!("why-conflict-by", by = by))),
                None => vip_state(status, vip.state, &mut reasons),
            }
            match vip.problem.as_ref() {
                Some(ResourceProblem::Unhealthy) => reasons.push((Tone::Bad, t!("why-vip-unhealthy"))),
                Some(problem) => reasons.push((Tone::Bad, t!("why-problem", why = words::problem(problem)))),
                None => {}
            }
            reasons.extend(
                words::apart_from(&vip.apart_from).map(|why| (Tone::Bad, t!("why-apart", why = why))),
            );
            if let Some(holder) = vip.holder.as_deref() {
                reasons.push((Tone::Good, t!("why-holder", node = holder)));
            }
            let lacking = words::lacking(vip);
            if let Some(holder) = vip.holder.as_deref()
                && let Some(why) = lacking.get(holder)
            {
                reasons.push((Tone::Bad, t!("why-lacking", node = holder, why = why.as_str())));
            }
            placed(status, name, vip.holder.as_deref(), &vip.prefer, &mut reasons);
            others(status, name, vip.holder.as_deref(), &mut reasons);
            latest(app, Topic::Vip, name, &mut reasons);
            calm(words::vip(vip, status).0, &mut reasons);
        }
        Item::Service(name) => {
            let Some(service) = status.services.iter().find(|s| s.name == *name) else { return reasons };
            if service.healthy == Some(false) {
                reasons.push((Tone::Bad, t!("why-unhealthy")));
            }
            if !service.elsewhere.is_empty() {
                reasons.push((Tone::Warn, t!("why-elsewhere", nodes = service.elsewhere.join(", "))));
            }
            if let Some(problem) = &service.problem {
                reasons.push((Tone::Bad, t!("why-problem", why = words::problem(problem))));
            }
            reasons.extend(
                words::apart_from(&service.apart_from).map(|why| (Tone::Bad, t!("why-apart", why = why))),
            );
            if service.failures > 0 {
                reasons.push((Tone::Warn, t!("why-failures", count = service.failures)));
            }
            reasons.extend(words::standby_units(service));
            reasons.extend(words::copies::lines(service, app.now));
            reasons.extend(words::copies::kept(service));
            reasons.extend(words::service_advice(service));
            if let Some(holder) = service.holder.as_deref() {
                reasons.push((Tone::Good, t!("why-runs", node = holder)));
            }
            placed(status, name, service.holder.as_deref(), &service.prefer, &mut reasons);
            others(status, name, service.holder.as_deref(), &mut reasons);
            latest(app, Topic::Service, name, &mut reasons);
            calm(words::service(service, status).0, &mut reasons);
        }
        Item::Check(name) => latest(app, Topic::Check, name, &mut reasons),
        Item::Node(name) => {
            let Some(node) = status.nodes.iter().find(|node| node.name == *name) else { return reasons };
            if status.fencing.pending.contains(name) {
                reasons.push((Tone::Bad, t!("why-fencing")));
            }
            if !node.online {
                reasons.push((Tone::Bad, t!("why-offline")));
            } else if !node.daemon {
                reasons.push((Tone::Bad, t!("why-no-daemon")));
            } else if node.standby {
                reasons.push((Tone::Warn, t!("why-standby")));
            }
            latest(app, Topic::Node, name, &mut reasons);
        }
        Item::Peer(_) | Item::Event(_) | Item::Constraint(_) => {}
    }
    reasons
}

/// No reason is red while the resource is down on purpose or coming back.
fn calm(state: Tone, reasons: &mut [(Tone, String)]) {
    if state == Tone::Warn {
        reasons.iter_mut().for_each(|(tone, _)| *tone = state.min(*tone));
    }
}

fn vip_state(status: &ClusterStatus, state: VipState, reasons: &mut Vec<(Tone, String)>) {
    match state {
        VipState::Waiting if status.fencing.enabled => reasons.push((Tone::Warn, t!("why-waits-fencing"))),
        VipState::Waiting => reasons.push((Tone::Warn, t!("why-waits"))),
        VipState::Stopped if status.phase == Phase::Inquorate => {
            reasons.push((Tone::Bad, t!("why-no-quorum")))
        }
        VipState::Stopped => reasons.push((Tone::Bad, t!("why-nobody"))),
        VipState::Releasing => reasons.push((Tone::Warn, t!("why-releasing"))),
        VipState::Acquiring => reasons.push((Tone::Warn, t!("why-acquiring"))),
        VipState::Failed => reasons.push((Tone::Bad, t!("why-failed"))),
        VipState::Conflict => reasons.push((Tone::Bad, t!("why-conflict"))),
        VipState::Active | VipState::Unknown => {}
    }
}

/// Preference and constraints that put it there.
fn placed(
    status: &ClusterStatus,
    name: &str,
    holder: Option<&str>,
    prefer: &[String],
    reasons: &mut Vec<(Tone, String)>,
) {
    match (holder, prefer) {
        (Some(holder), [first, ..]) if first == holder => {
            reasons.push((Tone::Good, t!("why-preferred", node = holder)));
        }
        (_, [_, ..]) => reasons.push((Tone::Plain, t!("why-prefers", nodes = prefer.join(", ")))),
        _ => {}
    }
    for constraint in &status.constraints {
        let (tone, text) = match constraint {
            ConstraintStatus::Colocation { resource, with } if resource == name => {
                (words::kept(status, constraint).0, t!("why-with", name = with.as_str()))
            }
            ConstraintStatus::Order { first, then } if then == name => {
                (words::kept(status, constraint).0, t!("why-after", name = first.as_str()))
            }
            ConstraintStatus::Colocation { resource, with } if with == name => {
                (Tone::Plain, t!("why-followed", name = resource.as_str()))
            }
            ConstraintStatus::Apart { resources, .. } if resources.iter().any(|other| other == name) => {
                let others: Vec<&str> =
                    resources.iter().map(String::as_str).filter(|other| *other != name).collect();
                (Tone::Plain, t!("why-kept-apart", names = others.join(", ")))
            }
            _ => continue,
        };
        reasons.push((tone, text));
    }
}

/// The nodes that could not have it, and why.
fn others(status: &ClusterStatus, name: &str, holder: Option<&str>, reasons: &mut Vec<(Tone, String)>) {
    let mut out: Vec<String> = Vec::new();
    let known = status.nodes.iter().filter(|_| !status.is_cut_off());
    for node in known.filter(|node| Some(node.name.as_str()) != holder) {
        let why = match node {
            NodeStatus { online: false, .. } => t!("node-offline"),
            NodeStatus { daemon: false, .. } => t!("node-no-daemon"),
            NodeStatus { standby: true, .. } => t!("node-standby"),
            NodeStatus { .. } => continue,
        };
        out.push(t!("why-node", node = node.name.as_str(), why = why));
    }
    if !out.is_empty() {
        reasons.push((Tone::Dim, t!("why-not", nodes = out.join(", "))));
    }
    let hindered = words::readiness::hindered(status.readiness().filter(|it| it.name == name));
    reasons.extend(hindered.iter().map(words::readiness::Hindered::advice));
    if status.maintenance {
        reasons.push((Tone::Warn, t!("why-maintenance")));
    }
}

/// Adds the last event about `name`, and its cause.
fn latest(app: &App, kind: Topic, name: &str, reasons: &mut Vec<(Tone, String)>) {
    let Some(event) = app.feed.events.all().rev().find(|event| event.topic == kind && event.subject == name)
    else {
        return;
    };
    let root =
        app.feed.events.chain(event.id).first().map(|(_, root)| *root).filter(|root| root.id != event.id);
    for event in std::iter::once(event).chain(root) {
        let time = event.at.to_zoned_datetime(app.zone.clone()).strftime("%H:%M:%S").to_string();
        reasons.push((event.tone.min(Tone::Warn), t!("why-event", time = time, text = event.text.as_str())));
    }
}
