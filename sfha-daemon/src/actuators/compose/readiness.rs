//! What this node lacks to start each Compose project, and what a project would leave behind here.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use sfha_core::ClusterState;
use sfha_proto::readiness::Obstacle;
use tokio::sync::watch;
use tokio::time::Instant;

use super::model::Model;
use super::namesakes::Namesakes;
use super::{Project, local_data};
use crate::io::docker;

const INTERVAL: Duration = Duration::from_secs(3);

/// Compose takes up to a second of processor time. It reads a project again when its files have changed, or after this
/// time: they may include others. One that it could not read is tried sooner, because Compose itself may be missing.
const READ_INTERVAL: Duration = Duration::from_secs(600);
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// By service.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    /// What keeps it from starting here.
    pub lacks: BTreeMap<String, Lack>,
    /// Only where the operator has not set `local_data`.
    pub local_data: BTreeMap<String, Vec<String>>,
}

/// A reason, and what it is about.
type Lack = (Obstacle, Option<String>);

/// What Compose found in a folder.
struct Read {
    files: Vec<(std::ffi::OsString, SystemTime)>,
    until: Instant,
    /// `None` if it could not read the project.
    model: Option<Model>,
}

/// Runs until the event loop has ended.
pub async fn watch_projects(
    mut states: watch::Receiver<Arc<ClusterState>>,
    findings: watch::Sender<Findings>,
) {
    let mut known = BTreeMap::new();
    loop {
        let state = Arc::clone(&states.borrow_and_update());
        let projects: Vec<(&String, Project)> =
            state.services.iter().filter_map(|(name, it)| Some((name, Project::of(&it.unit)?))).collect();
        known.retain(|known, _| projects.iter().any(|(_, project)| project.folder == *known));
        let has_docker = !projects.is_empty() && docker::ping().await.is_ok();
        let mut found = Findings::default();
        for (name, project) in &projects {
            let lack =
                if has_docker { lack(project, &mut known).await } else { Some((Obstacle::NoDocker, None)) };
            found.lacks.extend(lack.map(|lack| ((*name).clone(), lack)));
            let is_meant = state.services.get(*name).is_some_and(|it| it.local_data);
            if let Some(model) = known
                .get(&project.folder)
                .and_then(|read| read.model.as_ref())
                .filter(|_| has_docker && !is_meant)
            {
                found.local_data.insert((*name).clone(), local_data(model, &[]).await.unwrap_or_default());
            }
        }
        found.local_data.retain(|_, data| !data.is_empty());
        findings.send_replace(found);
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(INTERVAL), if !projects.is_empty() => {}
        }
    }
}

async fn lack(project: &Project, known: &mut BTreeMap<String, Read>) -> Option<Lack> {
    let (folder, path) = (&project.folder, project.folder.clone());
    let files = tokio::task::spawn_blocking(move || project_files(&path)).await.unwrap_or_default();
    if known.get(folder).is_none_or(|read| read.files != files || read.until <= Instant::now()) {
        let model = Model::read(folder).await.ok();
        let until = Instant::now() + if model.is_some() { READ_INTERVAL } else { RETRY_INTERVAL };
        known.insert(folder.clone(), Read { files, until, model });
    }
    let Some(model) = &known.get(folder)?.model else {
        return Some((Obstacle::NoProject, Some(folder.clone())));
    };
    for image in model.images() {
        match docker::has_image(&image).await {
            Ok(true) => {}
            Ok(false) => return Some((Obstacle::NoImage, Some(image))),
            Err(_) => return Some((Obstacle::NoDocker, None)),
        }
    }
    match project.namesakes(model).await {
        Ok(Namesakes::Harmless | Namesakes::OwnOrphans) => None,
        Ok(Namesakes::Clash(other)) => Some((Obstacle::NameTaken, Some(other))),
        Err(_) => Some((Obstacle::NoDocker, None)),
    }
}

/// The files that may describe the project, and when they were changed. The folder often has its data, too.
pub(super) fn project_files(folder: &str) -> Vec<(std::ffi::OsString, SystemTime)> {
    let describes = |file: &fs::DirEntry| {
        [".yaml", ".yml", ".env"].iter().any(|end| file.file_name().to_string_lossy().ends_with(end))
    };
    let files = fs::read_dir(folder).into_iter().flatten().flatten().filter(describes);
    files
        .filter_map(|file| Some((file.file_name(), fs::metadata(file.path()).ok()?.modified().ok()?)))
        .collect()
}
