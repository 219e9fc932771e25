//! Notes the Compose files with which a project was started. An operator edits them before a restart, so the last
//! snapshots of the old version already have the Compose files of the new one.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::folders;
use super::mirror::{Meter, Mirror};
use super::store::Writer;
use crate::plan::Reason;
use crate::{discard, system};

/// The folder in `live` that has the noted files. Its only subfolder is named after the generation of that
/// run's snapshots.
const STARTED: &str = "sfha-started";

/// The file in `live` whose text changes with each restore.
pub const RESTORE_MARK: &str = "sfha-restored";

/// Lists the Compose files and `.env`. Other files in the project's folder may be the application's data.
fn compose_files(folder: &Path) -> Vec<String> {
    let is_compose = |name: &str| {
        name.trim_start_matches("docker-").starts_with("compose.")
            && (name.ends_with(".yaml") || name.ends_with(".yml"))
    };
    let mut names = system::names_in(&folder.to_string_lossy());
    names.retain(|it| (it == ".env" || is_compose(it)) && !folder.join(it).is_dir());
    names
}

fn copy_compose_files(from: &Path, to: &Path) -> Result<()> {
    compose_files(from)
        .iter()
        .try_for_each(|it| Mirror::default().finish(&from.join(it), &to.join(it), &Meter::default()))
}

/// Notes the Compose files of the `project` again in `live`, because its owner has started them without sfha.
///
/// # Errors
/// The files cannot be copied. A restore then leaves the Compose files of its snapshot as they are.
pub fn note_project_again(live: &Path, project: &Path) -> Result<()> {
    let notes = live.join(STARTED);
    let generation = system::names_in(&notes.to_string_lossy()).iter().find_map(|it| it.parse().ok());
    generation.map_or(Ok(()), |it| note(&notes, project, it))
}

fn note(notes: &Path, project: &Path, generation: u64) -> Result<()> {
    discard::files(notes, Reason::Scratch)?;
    fs::create_dir_all(notes.join("new"))?;
    copy_compose_files(project, &notes.join("new"))?;
    Ok(fs::rename(notes.join("new"), notes.join(generation.to_string()))?)
}

impl Writer<'_> {
    fn project(&self) -> Option<PathBuf> {
        let settings = self.settings();
        settings
            .volume
            .folders
            .first()
            .filter(|_| settings.is_project)
            .map(|it| folders::inside(&self.live(), it))
    }

    pub fn note_project(&self, generation: u64) -> Result<()> {
        self.project().map_or(Ok(()), |it| note(&self.live().join(STARTED), &it, generation))
    }

    /// Marks a restore, and puts back the Compose files of a generation, unless an older primary has left no note.
    /// Called when `live` has just been made from a snapshot, which still has the files that are replaced.
    pub fn restore_project(&self, generation: Option<u64>) -> Result<()> {
        fs::write(self.live().join(RESTORE_MARK), jiff::Timestamp::now().to_string())?;
        let Some(generation) = generation else { return Ok(()) };
        let noted = self.live().join(STARTED).join(generation.to_string());
        let Some(project) = self.project().filter(|_| noted.exists()) else { return Ok(()) };
        compose_files(&project)
            .iter()
            .try_for_each(|it| discard::files(&project.join(it), Reason::Snapshotted))?;
        copy_compose_files(&noted, &project)
    }
}
