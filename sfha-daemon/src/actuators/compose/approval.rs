//! Handles projects whose containers can change their own Compose files, as with `.:/app`. Running such a change would
//! give the containers root on the node.
//!
//! Before the containers start, the project is saved to a file that they cannot reach. This approved
//! version runs until an operator restarts the service, or runs Compose. If a run ends with the Compose files unchanged,
//! any later edit is an operator's, and needs no approval.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use sfha_core::state::sharing::Files;
use sfha_proto::status::ProjectFailure;
use tracing::warn;

use super::inputs::{Digest, Inputs};
use super::model::Model;
use super::mounts;
use super::notes::{Note, Settings};
use super::{Project, file_in_volume};
use crate::storage::files;
use crate::storage::paths::Paths;

/// Finds a writable mount that contains a file from which Compose reads the project, or would read it.
fn exposing_mount(model: &Model, folder: &str) -> Option<String> {
    let files = model.inputs.files.iter().map(|it| it.to_string_lossy());
    let inputs = Vec::from_iter(files.chain([folder.into()]).map(|it| mounts::resolved(&it)));
    let sources = model.mounts().filter(|it| it.is_written).filter_map(|it| it.source);
    let paths = sources.map(|it| model.volume(it)["driver_opts"]["device"].as_str().unwrap_or(it));
    let table = mounts::table();
    let real = |path: String| mounts::local_path(&path, &table).unwrap_or(path);
    let mut paths = paths.filter(|it| it.starts_with('/')).map(|it| real(it.replace("$$", "$")));
    paths.find(|mount| inputs.iter().any(|it| Path::new(it).starts_with(mount)))
}

/// The path to which an approved version is renamed while starts are free to ignore it. The file is not deleted, so
/// that the next start needs no free disk space.
fn unused(file: &Path) -> PathBuf {
    file.with_extension("unused")
}

fn stored(file: &Path) -> Result<Option<Model>> {
    match fs::read(file) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        // The parser's message could quote a secret.
        read => serde_json::from_slice(&read?)
            .map_err(|_| anyhow::anyhow!("{}: {}", file.display(), ProjectFailure::DamagedApproval)),
    }
}

impl Project {
    /// Returns a mount through which a container can change what the project runs, if there is one.
    pub async fn writable_by_containers(&self) -> Option<String> {
        let (model, folder) = (self.model().await.ok()?, self.folder.clone());
        tokio::task::spawn_blocking(move || exposing_mount(&model, &folder)).await.ok()?
    }

    /// The path of the approved version. A project with a volume has it there, so that it is replicated with the files.
    pub(super) fn approval_file(&self, name: &str, files: &Files) -> PathBuf {
        file_in_volume("sfha-project", name, files).unwrap_or_else(|| self.local_approval_file())
    }

    fn local_approval_file(&self) -> PathBuf {
        Paths::system().state().with_file_name("projects").join(&self.slice).with_extension("json")
    }

    fn noted_approval_file(&self) -> Option<PathBuf> {
        self.noted::<Settings>(Note::Settings)?.approval_file
    }

    /// Lets the next start run the project's files as they are. Called when an operator starts or restarts the service.
    pub async fn approve(&self, name: &str, files: &Files) {
        let file = self.approval_file(name, files);
        self.note(Note::Asked, &jiff::Timestamp::now().as_millisecond());
        if files.volume.is_none() && !self.has_processes() {
            self.forget_approval().await;
        } else if files::off_loop(move || Ok(file.exists())).await == Ok(true)
            && let Ok(model) = self.read_model().await
        {
            self.note(Note::Approved, &model.digest());
        }
    }

    pub(super) async fn forget_approval(&self) {
        let file = self.local_approval_file();
        let remove = move || {
            [unused(&file), file].iter().filter(|it| it.exists()).try_for_each(|it| files::remove(it))
        };
        if let Err(failure) = files::off_loop(remove).await {
            warn!(%failure, "cannot remove the approved version of a project");
        }
    }

    /// Returns the version of the project that may start.
    pub(super) async fn approved_model(&self) -> Result<Model> {
        let Some(file) = self.noted_approval_file() else { return Ok(self.model().await?) };
        let allowed = self.noted::<Digest>(Note::Approved);
        self.forget(Note::Approved);
        // Read the files again: what Compose read while containers ran may have been a short-lived edit of theirs.
        let is_exposed = file.exists() || unused(&file).exists();
        let read = if is_exposed { self.read_model().await } else { self.model().await };
        let model = match (stored(&file)?, read) {
            (None, read) => read?,
            (Some(old), Ok(new)) if new.is_same(&old) || allowed == Some(new.digest()) => new,
            (Some(old), read) => {
                warn!(
                    "the project's files have changed, and its containers can write to them: the earlier version runs until `sfha service restart`"
                );
                return Ok(old.in_place_of(read.ok()));
            }
        };
        if unused(&file).exists() {
            fs::rename(unused(&file), &file)?;
        }
        if exposing_mount(&model, &self.folder).is_none() {
            is_exposed.then(|| files::remove(&file)).transpose()?;
        } else if stored(&file)?.is_some_and(|old| old.is_same(&model) && old.inputs == model.inputs) {
            fs::File::open(file.with_file_name(""))?.sync_all()?;
        } else {
            files::write_atomic(&file, &serde_json::to_vec(&model)?, 0o600)?;
        }
        Ok(model)
    }

    /// Sets the approved version aside if the run has left the files unchanged. Called after the containers have ended.
    pub(super) async fn end_approval(&self) -> Result<()> {
        if let Some(file) = self.noted_approval_file()
            && let Some(old) = stored(&file)?
            && old.inputs.is_complete
            && old.inputs == Inputs::of(&self.folder).await
        {
            fs::rename(&file, unused(&file))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_exposes_a_project_if_it_is_writable_and_has_one_of_its_files() {
        for (mount, is_exposing) in [
            ("/no/wiki:/app", true),
            ("/no:/host", true),
            ("bound:/app", true),
            ("/no/wiki/conf:/conf", true),
            ("/no/wiki:/app:ro", false),
            ("/no/wiki/data:/data", false),
            ("named:/data", false),
        ] {
            let mut model = Model::of(serde_json::json!({
                "services": {"web": {"volumes": [mount]}},
                "volumes": {"bound": {"driver_opts": {"device": "/no/wiki"}}},
            }));
            model.inputs.files.insert("/no/wiki/conf/more.yml".into());
            assert_eq!(exposing_mount(&model, "/no/wiki").is_some(), is_exposing, "{mount}");
        }
    }
}
