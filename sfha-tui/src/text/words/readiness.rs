//! Why a node could not take a resource over, and what to do about it.

use std::collections::BTreeMap;

use sfha_proto::readiness::{MissingTie, NotReady, Obstacle, Readiness};
use sfha_proto::safety::{SinglePoint, SinglePointCause};

use super::{Tone, some_of};
use crate::text::escape::visible;
use crate::text::t;

/// Most names in one sentence.
const MAX_NAMES: usize = 4;

/// `name` is what the reason is about. Unknown codes are shown as they are.
pub fn why(reason: &Obstacle, name: Option<&str>) -> String {
    let subject = name.unwrap_or_default();
    match reason {
        Obstacle::Offline => t!("node-offline"),
        Obstacle::NoDaemon => t!("node-no-daemon"),
        Obstacle::Standby => t!("node-standby"),
        Obstacle::NoInterface if name.is_none() => t!("problem-no-interface"),
        Obstacle::NoInterface => t!("lacks-interface", name = subject),
        Obstacle::NoLink => t!("lacks-link", name = subject),
        Obstacle::NoGateway => t!("lacks-gateway", name = subject),
        Obstacle::CheckFailed => t!("lacks-check", name = subject),
        Obstacle::CheckPending => t!("lacks-result", name = subject),
        Obstacle::Provider => t!("lacks-provider"),
        Obstacle::NoUnit => t!("lacks-unit", name = subject),
        Obstacle::StandbyUnit => t!("lacks-standby-unit", name = subject),
        Obstacle::Excluded => t!("lacks-permission"),
        Obstacle::Witness => t!("role-witness"),
        Obstacle::NoDocker => t!("lacks-docker"),
        Obstacle::NoProject if name.is_none() => t!("project-no-compose"),
        Obstacle::NoProject => t!("lacks-project", name = subject),
        Obstacle::NoImage => t!("lacks-image", name = subject),
        Obstacle::SlowCompose => t!("lacks-slow-compose", name = visible(subject)),
        Obstacle::OtherProject => t!("lacks-other-project", name = visible(subject)),
        Obstacle::OtherImage => t!("lacks-other-image", name = visible(subject)),
        Obstacle::NoRoom => t!("lacks-room", name = visible(subject)),
        Obstacle::NoNetwork => t!("lacks-network", name = visible(subject)),
        Obstacle::NoVolume => t!("lacks-volume", name = visible(subject)),
        Obstacle::NoPath | Obstacle::NoSymlink => t!("lacks-path", name = visible(subject)),
        Obstacle::NoData => t!("lacks-files", name = visible(subject)),
        Obstacle::VolumeElsewhere => t!("lacks-own-volume", name = visible(subject)),
        Obstacle::OldCompose => t!("lacks-new-compose"),
        Obstacle::TooFewProcessors => t!("lacks-processors", name = visible(subject)),
        Obstacle::NoRuntime => t!("lacks-runtime", name = visible(subject)),
        Obstacle::NoGpu => t!("lacks-gpu", name = visible(subject)),
        Obstacle::NoDevice => t!("lacks-device", name = visible(subject)),
        Obstacle::NoAddress => t!("lacks-address", name = visible(subject)),
        Obstacle::OtherDockerRoot => t!("lacks-other-docker-root", name = visible(subject)),
        Obstacle::OldDocker => t!("lacks-new-docker", name = visible(subject)),
        Obstacle::OtherDockerSetting => t!("lacks-docker-setting", name = visible(subject)),
        Obstacle::NameTaken => t!("lacks-name", name = subject),
        Obstacle::LocalData => t!("lacks-data", name = visible(subject)),
        Obstacle::NotInSync => t!("lacks-copy"),
        Obstacle::ReplayLate => t!("lacks-replay"),
        Obstacle::Async => t!("lacks-sync"),
        Obstacle::OtherSettings => t!("lacks-settings"),
        Obstacle::TooFewNodes => t!("lacks-nodes"),
        Obstacle::Failed => t!("lacks-success"),
        Obstacle::Disk => t!("lacks-disk"),
        Obstacle::NoGuard => t!("lacks-guard"),
        Obstacle::NotRecorded => t!("lacks-record"),
        Obstacle::Other(code) => code.clone(),
    }
}

/// `service` is one of the resources that the obstacle hinders.
pub fn remedy(reason: &Obstacle, name: Option<&str>, service: &str) -> String {
    if let (Obstacle::NoSymlink, Some((link, target))) = (reason, name.and_then(|it| it.split_once(" -> "))) {
        let parent = link.trim_end_matches(|c| c != '/');
        let [parent, link, target] = [parent, link, target].map(|it| visible(&it.replace('\'', r"'\''")));
        return t!("remedy-symlink", command = format!("mkdir -p '{parent}' && ln -sT '{target}' '{link}'"));
    }
    t!("not-ready-remedy", reason = reason.as_str(), name = name.unwrap_or("no-value"), service = service)
}

/// The reason and the name in `REASON` or `REASON:NAME`.
pub fn parse(text: &str) -> (Obstacle, Option<&str>) {
    text.split_once(':').map_or((text.into(), None), |(reason, name)| (reason.into(), Some(name)))
}

/// One obstacle that keeps the same resources from several nodes.
#[derive(Clone)]
pub struct Hindered<'a> {
    pub reason: &'a Obstacle,
    name: Option<&'a str>,
    starts_partly: bool,
    pub nodes: Vec<&'a str>,
    pub resources: Vec<&'a str>,
}

impl Hindered<'_> {
    pub fn text(&self) -> String {
        let [nodes, names] = [&self.nodes, &self.resources]
            .map(|all| some_of(all.iter().map(|name| (*name).to_owned()).collect(), MAX_NAMES));
        match self.reason {
            Obstacle::LocalData => {
                t!(
                    "not-ready-data",
                    nodes = nodes,
                    names = names,
                    data = visible(self.name.unwrap_or_default())
                )
            }
            _ if self.starts_partly => {
                t!("not-ready-absent", nodes = nodes, names = names, why = why(self.reason, self.name))
            }
            _ => t!("not-ready", nodes = nodes, names = names, why = why(self.reason, self.name)),
        }
    }

    /// With the remedy.
    pub fn advice(&self) -> (Tone, String) {
        (Tone::Warn, format!("{} {}", self.text(), remedy(self.reason, self.name, self.resources[0])))
    }
}

/// What keeps nodes that are in service from taking these resources over.
pub fn hindered<'a>(resources: impl Iterator<Item = Readiness<'a>>) -> Vec<Hindered<'a>> {
    grouped(resources.flat_map(|resource| {
        resource
            .not_ready
            .iter()
            .filter(move |it| resource.is_hindered_by(it))
            .map(move |it| (resource.name, it))
    }))
}

/// Joins the obstacles that are alike. Each comes with the name of its resource.
pub fn grouped<'a>(obstacles: impl Iterator<Item = (&'a str, &'a NotReady)>) -> Vec<Hindered<'a>> {
    let mut by_node = BTreeMap::<_, Hindered<'a>>::new();
    for (resource, found) in obstacles {
        let (reason, name, node) = (&found.reason, found.name.as_deref(), found.node.as_str());
        let starts_partly = found.starts_partly;
        let new = || Hindered { reason, name, starts_partly, nodes: vec![node], resources: Vec::new() };
        by_node.entry((reason.as_str(), name, node)).or_insert_with(new).resources.push(resource);
    }
    let mut all: Vec<Hindered<'a>> = by_node.into_values().collect();
    all.dedup_by(|next, kept| {
        let is_same = (next.reason, next.name, &next.resources) == (kept.reason, kept.name, &kept.resources);
        if is_same {
            kept.nodes.append(&mut next.nodes);
        }
        is_same
    });
    all
}

pub fn hindered_in_short<'a>(resources: impl Iterator<Item = Readiness<'a>>) -> Vec<Hindered<'a>> {
    shortened(&hindered(resources))
}

/// If the same nodes lack many things of one kind, such as the image of each project, only the first thing is named.
pub fn shortened<'a>(all: &[Hindered<'a>]) -> Vec<Hindered<'a>> {
    let mut short = Vec::new();
    for alike in all.chunk_by(|a, b| (a.reason, &a.nodes) == (b.reason, &b.nodes)) {
        // Data that would be left behind is always named.
        if alike.len() <= MAX_NAMES || *alike[0].reason == Obstacle::LocalData {
            short.extend_from_slice(alike);
        } else {
            short.push(Hindered {
                resources: alike.iter().flat_map(|it| it.resources.clone()).collect(),
                ..alike[0].clone()
            });
        }
    }
    short
}

pub fn single_point(point: &SinglePoint) -> String {
    let (node, names) = (point.node.as_str(), some_of(point.names.clone(), MAX_NAMES));
    match point.cause {
        SinglePointCause::Relay => t!("concern-only-relay", node = node, names = names),
        _ => t!("concern-only-node", node = node, names = names),
    }
}

pub fn missing_tie(name: &str, tie: &MissingTie) -> String {
    t!(
        "concern-missing-tie",
        name = name,
        other = tie.service.as_str(),
        kind = tie.kind.as_str(),
        shared = visible(&tie.shared),
        with = tie.with.join(",")
    )
}
