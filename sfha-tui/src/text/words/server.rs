//! The plan of `sfha protect`.

use sfha_core::config::docker;
use sfha_proto::protect::{LeftKind, PlannedService, ProtectPlan, ProtectVerdict, SharedNetwork};
use sfha_proto::readiness::{NotReady, Obstacle};

use super::{Sentence, Tone, copies, readiness};
use crate::text::escape::visible;
use crate::text::problem::Problem;
use crate::text::{format, t};

pub fn plan(plan: &ProtectPlan) -> Vec<Sentence> {
    let summary = if plan.verdict.is_some() { summary_of_docker(plan) } else { summary(plan) };
    let mut lines = Vec::from_iter(summary.into_iter().map(|text| (Tone::Plain, text)));
    for skipped in &plan.skipped {
        let Problem { message, next, .. } = skipped.error.clone().into();
        let why = Vec::from_iter([message].into_iter().chain(next)).join(" ");
        lines.push((Tone::Warn, t!("protect-skipped", path = visible(&skipped.project), why = why)));
    }
    let replaced = Some(plan.replaces.join(", ")).filter(|it| !it.is_empty() && plan.refusal().is_none());
    lines.extend(replaced.map(|names| (Tone::Warn, t!("protect-docker-replaces", names = names))));
    lines.extend(left_behind(plan));
    lines.extend(warnings(&plan.services).map(|text| (Tone::Warn, text)));
    lines.extend(copies::folder_users(&plan.folder_users));
    lines.extend(shared_networks(&plan.shared_networks));
    lines.extend(plan.vip.iter().map(|_| (Tone::Warn, t!("plan-backups"))));
    lines.extend(conclusion(plan));
    lines
}

fn summary_of_docker(plan: &ProtectPlan) -> Vec<String> {
    let Some(service) = plan.services.first() else {
        return Vec::from_iter(plan.refusal().is_none().then(|| t!("protect-docker-nothing")));
    };
    let (folders, data) = (format::paths(&service.folders), format::size(service.data_bytes));
    let Some(vip) = &plan.vip else { return vec![t!("protect-docker-more", folders = folders, size = data)] };
    let (name, address, kind) =
        (vip.name.as_str(), vip.address.as_str(), if vip.new { "new" } else { "old" });
    vec![
        t!("protect-docker", node = plan.node.as_str(), vip = name, address = address, kind = kind),
        t!("protect-docker-folders", folders = folders, size = data),
        t!("protect-docker-volume", size = format::size(service.size_bytes), nodes = plan.nodes.join(", ")),
    ]
}

/// What the other nodes lack, the verdict, and the commands that are left.
fn conclusion(plan: &ProtectPlan) -> Vec<Sentence> {
    let Some(verdict) = plan.verdict.as_ref().filter(|_| plan.refusal().is_none()) else { return Vec::new() };
    let lacks = plan.not_ready.chunk_by(|one, next| {
        (&one.node, &one.reason) == (&next.node, &next.reason)
            && matches!(one.reason, Obstacle::NoData | Obstacle::NoDevice)
    });
    let lacks = lacks.map(|all| (Tone::Warn, lack(all)));
    let tone = if *verdict == ProtectVerdict::Whole { Tone::Plain } else { Tone::Warn };
    let steps = plan.steps.iter().zip(1_usize..).map(|(it, number)| {
        (
            Tone::Warn,
            t!("protect-step", number = number, node = it.node.as_str(), command = visible(&it.command)),
        )
    });
    lacks.chain([(tone, t!("protect-verdict", verdict = verdict.as_str()))]).chain(steps).collect()
}

/// Several folders, or several devices, that one node lacks; or else one other thing.
fn lack(all: &[NotReady]) -> String {
    let NotReady { node, reason, name, .. } = &all[0];
    let (node, names) = (node.as_str(), format::paths(all.iter().flat_map(|it| &it.name)));
    match reason {
        Obstacle::NoData => t!("protect-docker-lacks-files", node = node, names = names),
        Obstacle::NoDevice => t!("protect-docker-lacks-devices", node = node, names = names),
        _ => {
            let (why, remedy) = (
                readiness::why(reason, name.as_deref()),
                readiness::remedy(reason, name.as_deref(), docker::NAME),
            );
            t!("protect-docker-lacks", node = node, why = why, remedy = remedy)
        }
    }
}

/// Says that the volumes of projects that share a network can return to different moments.
pub fn shared_networks(all: &[SharedNetwork]) -> Option<Sentence> {
    let named = Vec::from_iter(all.iter().map(|it| format!("{} ({})", it.name, it.services.join(", "))));
    (!all.is_empty()).then(|| (Tone::Warn, t!("plan-moments", names = visible(&named.join(", ")))))
}

fn summary(plan: &ProtectPlan) -> Vec<String> {
    let node = plan.node.as_str();
    let Some(vip) = &plan.vip else { return vec![t!("protect-nothing", node = node)] };
    let (name, address) = (vip.name.as_str(), vip.address.as_str());
    let first = t!(
        "protect-plan",
        node = node,
        vip = name,
        address = address,
        kind = if vip.new { "new" } else { "old" }
    );
    let size = format::size(plan.services.iter().map(|it| it.size_bytes).sum());
    let mut lines = vec![
        first + &String::from_iter(plan.services.iter().map(|it| format!("\n  {}", service(it, plan)))),
        t!("protect-plan-volumes", size = size, nodes = plan.nodes.join(", ")),
    ];
    let critical = joined(&plan.services, |it| it.critical.then_some(&it.name));
    lines.extend(critical.map(|names| t!("protect-plan-critical", names = names)));
    lines
}

fn service(service: &PlannedService, plan: &ProtectPlan) -> String {
    let (name, size) = (service.name.as_str(), format::size(service.data_bytes));
    let folders = visible(&service.folders.join(", "));
    match joined(&plan.services, |it| it.needs.contains(&service.name).then_some(&it.name)) {
        Some(names) => t!("protect-plan-shared", name = name, folders = folders, size = size, names = names),
        None => {
            let names = Some(service.needs.join(", "))
                .filter(|it| !it.is_empty())
                .unwrap_or_else(|| "no-value".into());
            match service.folders.is_empty() {
                true => t!("protect-plan-carried", name = name, names = names),
                false => {
                    t!("protect-plan-project", name = name, folders = folders, size = size, names = names)
                }
            }
        }
    }
}

/// Names what the plan leaves behind on this server, in one sentence for each kind of thing.
fn left_behind(plan: &ProtectPlan) -> Vec<Sentence> {
    let mut all = Vec::from_iter(&plan.left_behind);
    all.sort_by_key(|it| (it.kind != LeftKind::Data, it.kind.as_str(), &it.name, &it.service));
    all.dedup();
    let kinds = all.chunk_by(|one, other| one.kind == other.kind).map(|things| {
        let names = things
            .iter()
            .map(|it| it.service.as_ref().map_or(it.name.clone(), |by| format!("{} ({by})", it.name)));
        let (kind, names) = (&things[0].kind, Vec::from_iter(names));
        let names =
            if *kind == LeftKind::Library { format::paths(&names) } else { visible(&names.join(", ")) };
        let tone = if *kind == LeftKind::Excluded { Tone::Plain } else { Tone::Warn };
        (tone, t!("protect-left", kind = kind.as_str(), names = names))
    });
    kinds.collect()
}

fn warnings(services: &[PlannedService]) -> impl Iterator<Item = String> {
    let older = services.iter().filter_map(|it| {
        let node = it.last_holder.as_deref()?;
        Some(t!("plan-last-holder", name = it.name.as_str(), node = node))
    });
    older
        .chain(
            joined(services, |it| it.compares.then_some(&it.name))
                .map(|names| t!("protect-plan-slow", names = names)),
        )
        .chain(
            joined(services, |it| it.writable_by_containers.as_ref())
                .map(|path| t!("plan-exposed", path = path)),
        )
        .chain(
            joined(services, |it| it.writable_by_others.as_ref())
                .map(|path| t!("plan-writable", path = path)),
        )
}

fn joined(services: &[PlannedService], text: impl Fn(&PlannedService) -> Option<&String>) -> Option<String> {
    let mut all = Vec::from_iter(services.iter().filter_map(text).map(String::as_str));
    all.dedup();
    (!all.is_empty()).then(|| visible(&all.join(", ")))
}
