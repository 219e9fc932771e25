//! Brings the files of a new anonymous Docker volume into the replicated folder that replaces it.
//!
//! After `docker compose down` and `up`, a container has a new anonymous volume, as on a plain server. What the
//! application has written there stays in its view. The earlier files stay, too, unless one of them differs from a new
//! one: two databases must not be mixed. They then go to a Docker volume of their own.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use anyhow::{Result, ensure};
use serde_json::json;
use tracing::{info, warn};

use super::data::Fresh;
use crate::actuators::child;
use crate::io::docker::{self, Info};
use crate::storage::files;

/// Folders inside the replicated one, through which its files are exchanged by renames alone.
const INCOMING: &str = ".sfha-incoming";
const OUTGOING: &str = ".sfha-outgoing";

impl Fresh {
    /// The container has to be stopped. Its anonymous volume is left as it is, so this can be repeated.
    pub async fn bring_in(&self, info: &Info) -> Result<()> {
        let Self { service, source, folder, name, .. } = self;
        let (new, own) = (source.clone(), folder.clone());
        let clashes = tokio::task::spawn_blocking(move || {
            remove_own_folders(own.as_ref())?;
            differs(new.as_ref(), own.as_ref())
        });
        if !clashes.await?? {
            info!(service, from = source, to = folder, "adding the files of a new anonymous volume");
            return copy(source, folder).await;
        }
        let earlier = format!("{name}_before_{}", jiff::Timestamp::now().strftime("%Y%m%d-%H%M%S"));
        warn!(service, folder, earlier, "a new anonymous volume replaces files, which go to a Docker volume");
        docker::create_volume(&json!({"Name": earlier})).await?;
        copy(folder, &info.folder_of_volume(&earlier)).await?;
        let (copied, folder) = (copy(source, &format!("{folder}/{INCOMING}")).await, folder.clone());
        tokio::task::spawn_blocking(move || {
            let exchanged = copied.and_then(|()| Ok(exchange(folder.as_ref())?));
            // After an error, the earlier files may still be in there.
            if exchanged.is_ok() || !Path::new(&folder).join(OUTGOING).exists() {
                remove_own_folders(folder.as_ref())?;
            }
            exchanged
        })
        .await?
    }
}

/// Copies what is in a folder, with its rights, and syncs the copy.
async fn copy(from: &str, to: &str) -> Result<()> {
    let mut command = child::command("cp", None);
    command.args(["--archive", "--reflink=auto", "--no-target-directory", "--", from, to]).kill_on_drop(true);
    let output = command.output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    let to = to.to_owned();
    Ok(tokio::task::spawn_blocking(move || files::sync_file_system(to.as_ref())).await??)
}

/// Whether both folders have something at one path, other than two folders or two equal files.
fn differs(new: &Path, old: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(new)? {
        let (entry, other) = entry.map(|it| (it.path(), old.join(it.file_name())))?;
        let known = match fs::symlink_metadata(&other) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            known => known?,
        };
        let own = fs::symlink_metadata(&entry)?;
        let is_same = match () {
            () if own.file_type() != known.file_type() => false,
            () if own.is_dir() => !differs(&entry, &other)?,
            () if own.is_symlink() => fs::read_link(&entry)? == fs::read_link(&other)?,
            // Larger files count as different, which only costs the copy of the earlier files.
            () if own.is_file() => {
                own.len().max(known.len()) < 1 << 20 && fs::read(&entry)? == fs::read(&other)?
            }
            () => true,
        };
        if !is_same {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Puts the files of [`INCOMING`] in the place of all others.
fn exchange(folder: &Path) -> io::Result<()> {
    let names = |folder: &Path| -> io::Result<BTreeSet<_>> {
        fs::read_dir(folder)?.map(|it| Ok(it?.file_name())).collect()
    };
    let (incoming, outgoing, earlier) = (folder.join(INCOMING), folder.join(OUTGOING), names(folder)?);
    fs::create_dir(&outgoing)?;
    for name in earlier.iter().filter(|it| *it != INCOMING) {
        fs::rename(folder.join(name), outgoing.join(name))?;
    }
    names(&incoming)?.iter().try_for_each(|it| fs::rename(incoming.join(it), folder.join(it)))
}

/// Both folders only have files of which a Docker volume has a complete copy.
fn remove_own_folders(folder: &Path) -> io::Result<()> {
    [INCOMING, OUTGOING]
        .map(|it| folder.join(it))
        .iter()
        .filter(|it| it.exists())
        .try_for_each(fs::remove_dir_all)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            fs::write(root.path().join(path), text).unwrap();
        }
        root
    }

    #[test]
    fn two_folders_are_only_joined_if_no_file_of_one_would_replace_another() {
        let old = folder(&[("db/VERSION", "1"), ("db/rows", "a"), ("photo", "p")]);
        for (new, expected) in [
            (&[][..], false),
            (&[("film", "f"), ("db/VERSION", "1")], false),
            (&[("film", "f"), ("db/rows", "b")], true),
            (&[("photo/inside", "p")], true),
        ] {
            assert_eq!(differs(folder(new).path(), old.path()).unwrap(), expected, "{new:?}");
        }
    }

    #[test]
    fn an_exchange_leaves_only_the_new_files() {
        let root = folder(&[("db/rows", "a"), ("db/log", "a"), (".sfha-incoming/db/rows", "b")]);
        exchange(root.path()).and_then(|()| remove_own_folders(root.path())).unwrap();
        assert_eq!(fs::read_to_string(root.path().join("db/rows")).unwrap(), "b");
        assert_eq!([".", "db"].map(|it| fs::read_dir(root.path().join(it)).unwrap().count()), [1, 1]);
    }
}
