//! Keeps the files of a replicated Docker volume from a prune while its container waits.
//!
//! On a plain server, that container would run. Here none does, so Docker takes the volume for unused, and a prune
//! empties it. Its files therefore get second names in `live/sfha-awaited`. Hard links take no room, and the copies
//! receive them without the files' contents.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Result, ensure};
use sfha_core::config::volume::HOME;
use tracing::warn;

use crate::actuators::child;

/// A Docker volume inside the replicated volume that has it.
#[derive(Debug, Clone)]
struct Place {
    files: PathBuf,
    /// The second names. This folder only appears once it has all of them.
    links: PathBuf,
}

/// Gives a Docker volume that has been emptied its files back. `folder` is its replicated folder.
pub async fn refill(folder: &str) {
    let own = folder.to_owned();
    match tokio::task::spawn_blocking(move || Place::of(&own).map_or(Ok(false), |it| it.refill())).await {
        Ok(Ok(true)) => {
            warn!(folder, "a Docker volume was emptied while its container waited: its files are back")
        }
        Ok(Err(error)) => warn!(folder, %error, "cannot put the files of an emptied Docker volume back"),
        Ok(Ok(false)) | Err(_) => {}
    }
}

/// Makes the second names of the files of a Docker volume that `is_awaited`, and removes those of any other.
/// This takes as long as the files are many.
pub async fn follow(folder: &str, is_awaited: bool) {
    let own = folder.to_owned();
    let follow =
        move || Place::of(&own).map_or(Ok(()), |it| if is_awaited { it.link() } else { it.unlink() });
    if let Ok(Err(error)) = tokio::task::spawn_blocking(follow).await {
        warn!(folder, %error, "cannot keep the files of a Docker volume from a prune");
    }
}

impl Place {
    /// The folder may be in the volume of another service.
    fn of(folder: &str) -> Option<Self> {
        let mut lives = fs::read_dir(HOME).ok()?.flatten().map(|it| it.path().join("live"));
        lives.find_map(|live| Self::within(&live, folder))
    }

    fn within(live: &Path, folder: &str) -> Option<Self> {
        let files = Some(live.join(folder.trim_start_matches('/'))).filter(|it| it.is_dir())?;
        Some(Self { links: live.join("sfha-awaited").join(files.parent()?.file_name()?), files })
    }

    /// Has the links while they are made or removed.
    fn scratch(&self) -> PathBuf {
        self.links.with_added_extension("~scratch")
    }

    /// Has the links while they return to the Docker volume.
    fn returning(&self) -> PathBuf {
        self.links.with_added_extension("~returning")
    }

    fn is_empty(&self) -> io::Result<bool> {
        Ok(fs::read_dir(&self.files)?.next().is_none())
    }

    fn link(&self) -> Result<()> {
        if self.links.exists() || self.returning().exists() || self.is_empty()? {
            return Ok(());
        }
        self.unlink()?;
        fs::create_dir_all(self.scratch())?;
        let mut command = child::command("cp", None).into_std();
        command.args(["--archive", "--link", "--no-target-directory"]).args([&self.files, &self.scratch()]);
        let output = command.output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(fs::rename(self.scratch(), &self.links)?)
    }

    fn unlink(&self) -> Result<()> {
        if self.scratch().exists() {
            fs::remove_dir_all(self.scratch())?;
        }
        if self.links.exists() {
            fs::rename(&self.links, self.scratch())?;
            fs::remove_dir_all(self.scratch())?;
        }
        Ok(())
    }

    /// Returns whether there was anything to do. After an interruption, the next call goes on.
    fn refill(&self) -> io::Result<bool> {
        if self.links.exists() && self.is_empty()? {
            fs::rename(&self.links, self.returning())?;
        }
        if !self.returning().exists() {
            return Ok(false);
        }
        for entry in fs::read_dir(self.returning())? {
            let entry = entry?;
            fs::rename(entry.path(), self.files.join(entry.file_name()))?;
        }
        fs::remove_dir(self.returning()).map(|()| true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOLDER: &str = "/docker/volumes/pages/_data";

    fn filled(live: &Path) -> Place {
        fs::create_dir_all(live.join(&FOLDER[1..]).join("db")).unwrap();
        let place = Place::within(live, FOLDER).unwrap();
        ["a", "db/b"].iter().for_each(|it| fs::write(place.files.join(it), it).unwrap());
        place
    }

    fn prune(place: &Place) {
        fs::remove_dir_all(&place.files).and_then(|()| fs::create_dir(&place.files)).unwrap();
    }

    fn contents(place: &Place) -> [Option<String>; 2] {
        ["a", "db/b"].map(|it| fs::read_to_string(place.files.join(it)).ok())
    }

    #[test]
    fn an_awaited_volume_gets_its_files_back_after_each_prune_even_if_that_is_interrupted() {
        let live = tempfile::tempdir().unwrap();
        let place = filled(live.path());
        let whole = contents(&place);
        for is_interrupted in [false, true] {
            place.link().unwrap();
            prune(&place);
            place.link().unwrap();
            if is_interrupted {
                fs::rename(&place.links, place.returning()).unwrap();
                fs::rename(place.returning().join("a"), place.files.join("a")).unwrap();
                place.link().unwrap();
            }
            assert!(place.refill().unwrap());
            assert_eq!(contents(&place), whole);
        }
    }

    #[test]
    fn what_the_owner_or_the_application_deletes_stays_deleted() {
        let live = tempfile::tempdir().unwrap();
        let place = filled(live.path());
        place.link().unwrap();
        fs::remove_file(place.files.join("a")).unwrap();
        assert!(!place.refill().unwrap());
        place.unlink().unwrap();
        prune(&place);
        assert!(!place.refill().unwrap());
        assert_eq!(contents(&place), [None, None]);
    }
}
