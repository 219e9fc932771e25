//! What this node lacks to start each Compose project.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use sfha_core::ClusterState;
use sfha_core::config::compose::folder_of;
use sfha_proto::readiness::Obstacle;
use tokio::sync::watch;
use tokio::time::Instant;

use super::model::Model;
use crate::io::docker;

const INTERVAL: Duration = Duration::from_secs(3);

/// Compose takes up to a second of processor time. It reads a project again when its files have changed, or after this
/// time: they may include others. One that it could not read is tried sooner, because Compose itself may be missing.
const READ_INTERVAL: Duration = Duration::from_secs(600);
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// By service.
pub type Lacks = BTreeMap<String, Lack>;

/// A reason, and what it is about.
type Lack = (Obstacle, Option<String>);

/// What Compose found in a folder.
struct Read {
    files: Vec<(std::ffi::OsString, SystemTime)>,
    until: Instant,
    /// `None` if it could not read the project.
    images: Option<Vec<String>>,
}

/// Runs until the event loop has ended.
pub async fn watch_lacks(mut states: watch::Receiver<Arc<ClusterState>>, lacks: watch::Sender<Lacks>) {
    let mut known = BTreeMap::new();
    loop {
        let state = Arc::clone(&states.borrow_and_update());
        let folders: Vec<(&String, String)> =
            state.services.iter().filter_map(|(name, it)| Some((name, folder_of(&it.unit)?))).collect();
        known.retain(|known, _| folders.iter().any(|(_, folder)| folder == known));
        let has_docker = !folders.is_empty() && docker::ping().await.is_ok();
        let mut found = Lacks::new();
        for (name, folder) in &folders {
            let lack =
                if has_docker { lack(folder, &mut known).await } else { Some((Obstacle::NoDocker, None)) };
            found.extend(lack.map(|lack| ((*name).clone(), lack)));
        }
        lacks.send_replace(found);
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(INTERVAL), if !folders.is_empty() => {}
        }
    }
}

async fn lack(folder: &str, known: &mut BTreeMap<String, Read>) -> Option<Lack> {
    let path = folder.to_owned();
    let files = tokio::task::spawn_blocking(move || project_files(&path)).await.unwrap_or_default();
    if known.get(folder).is_none_or(|read| read.files != files || read.until <= Instant::now()) {
        let images = Model::read(folder).await.ok().map(|model| model.images());
        let until = Instant::now() + if images.is_some() { READ_INTERVAL } else { RETRY_INTERVAL };
        known.insert(folder.to_owned(), Read { files, until, images });
    }
    let Some(images) = &known.get(folder)?.images else {
        return Some((Obstacle::NoProject, Some(folder.to_owned())));
    };
    for image in images {
        match docker::has_image(image).await {
            Ok(true) => {}
            Ok(false) => return Some((Obstacle::NoImage, Some(image.clone()))),
            Err(_) => return Some((Obstacle::NoDocker, None)),
        }
    }
    None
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
