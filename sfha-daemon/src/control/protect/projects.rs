//! Which of the things that run on this node are protected, and which stay behind.

use std::collections::BTreeSet;

use sfha_core::ClusterState;
use sfha_core::config::compose;
use sfha_core::refusal::invalid;
use sfha_core::state::sharing::Limits;
use sfha_proto::Failure;
use sfha_proto::protect::{LeftBehind, LeftKind, ProtectParams, Skipped};

use super::facts::{Facts, ProjectFacts};
use crate::actuators::compose::Data;

const WEB_PORTS: [u16; 2] = [80, 443];

/// The folders that the operator has named, or else those of all running projects, unless they are services already.
pub fn wanted<'a>(
    state: &ClusterState,
    running: &'a BTreeSet<String>,
    wishes: &'a ProtectParams,
) -> BTreeSet<&'a str> {
    let mut folders: BTreeSet<_> = match wishes.folders.as_slice() {
        [] => running.iter().map(String::as_str).collect(),
        named => named.iter().map(|it| it.trim_end_matches('/')).collect(),
    };
    folders.retain(|it| is_new(state, it));
    folders
}

/// Returns the projects that can be protected, in the order of their additions. The others are added to `skipped`.
pub fn choose<'a>(
    state: &ClusterState,
    facts: &'a Facts,
    wishes: &ProtectParams,
    skipped: &mut Vec<Skipped>,
) -> Result<Vec<&'a ProjectFacts>, Failure> {
    let can_follow =
        |Data { mounts, paths, .. }: &Data| Limits { state, mounts, excluded: &[] }.can_follow(&paths.folder);
    let mut chosen = Vec::new();
    for (folder, project) in &facts.projects {
        let error = match project {
            Ok(project) if can_follow(&project.data) => {
                chosen.push(project);
                continue;
            }
            Ok(_) => invalid("folder", folder, "protect-folder"),
            Err(error) => error.clone(),
        };
        if !wishes.folders.is_empty() {
            return Err(error);
        }
        skipped.push(Skipped { project: folder.clone(), error });
    }
    // A proxy comes after its applications, because it may only look them up when it starts. A project that joins another
    // project's container comes last: it can only be tied to that project once the latter is a service.
    chosen.sort_by_key(|it| (!it.data.joined.is_empty(), is_entrance(it)));
    Ok(chosen)
}

/// Whether the project serves the web ports of the node, so that clients reach the other projects only through it.
pub fn is_entrance(project: &ProjectFacts) -> bool {
    project.ports.iter().any(|it| WEB_PORTS.contains(it))
}

/// Lists what runs on this node, and belongs neither to a service nor to a wanted project.
pub fn left_behind(state: &ClusterState, facts: &Facts) -> Vec<LeftBehind> {
    let projects = facts.running.iter().filter(|it| is_new(state, it) && !facts.projects.contains_key(*it));
    let units =
        facts.found.candidates.iter().filter(|it| it.running && !it.unit.starts_with(compose::PREFIX));
    let left = (projects.map(|it| (LeftKind::Project, it)))
        .chain(facts.containers_without_project.iter().map(|it| (LeftKind::Container, it)))
        .chain(units.map(|it| (LeftKind::Unit, &it.unit)));
    let jobs = facts.jobs.iter().filter(|it| !is_service(state, &it.name)).cloned();
    left.map(|(kind, name)| LeftBehind { kind, name: name.clone(), service: None }).chain(jobs).collect()
}

fn is_new(state: &ClusterState, folder: &str) -> bool {
    compose::unit(folder).is_none_or(|unit| !is_service(state, &unit))
}

fn is_service(state: &ClusterState, unit: &str) -> bool {
    state.services.values().any(|it| it.unit == unit)
}
