//! The folders above a replicated folder. Their rights are often all that keeps other users from its files.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use rustix::fs::{XattrFlags, fgetxattr, fsetxattr};
use sfha_proto::replication::DriverProblem::BadFolder;

use super::direct::Direct;
use super::folders;
use super::store::Store;
use crate::plan::volume::state::{Parents, Rights};

const ACL: &str = "system.posix_acl_access";

/// The rights of a new parent folder if the primary has not named any.
const DEFAULT: Rights = Rights { user: 0, group: 0, mode: 0o755, acl: Vec::new() };

impl Rights {
    fn of(folder: &Direct) -> Result<Self> {
        let (found, mut acl) = (folder.file.metadata()?, vec![0; 4096]);
        let length = fgetxattr(&folder.file, ACL, &mut acl[..]).unwrap_or(0);
        acl.truncate(length);
        Ok(Self { user: found.uid(), group: found.gid(), mode: found.mode() & 0o7777, acl })
    }

    fn give(&self, folder: &Direct) -> Result<()> {
        fchown(&folder.file, Some(self.user), Some(self.group))?;
        folder.file.set_permissions(Permissions::from_mode(self.mode))?;
        if !self.acl.is_empty() {
            fsetxattr(&folder.file, ACL, &self.acl, XattrFlags::empty())?;
        }
        Ok(())
    }

    fn admit_all(&self) -> bool {
        self.mode & 0o001 != 0
    }
}

/// Creates the missing parents of a folder as the primary has them.
pub fn create(folder: &Path, wanted: &Parents) -> Result<()> {
    let missing = Vec::from_iter(folder.ancestors().skip(1).take_while(|it| !it.exists()));
    for path in missing.into_iter().rev() {
        fs::create_dir_all(&*Direct::entry(path)?)?;
        let created = Direct::open(path)?;
        ensure!(fs::read_dir(&*created)?.next().is_none(), BadFolder);
        wanted.get(path).unwrap_or(&DEFAULT).give(&created)?;
    }
    Ok(())
}

impl Store {
    fn parents(&self) -> impl Iterator<Item = (PathBuf, Direct, Rights)> {
        let folders = self.settings().volume.folders;
        let all = folders.iter().flat_map(|it| Path::new(it).ancestors().skip(1)).map(Path::to_owned);
        BTreeSet::from_iter(all).into_iter().filter_map(|path| {
            let folder = Direct::open(&path).ok()?;
            Rights::of(&folder).ok().map(|rights| (path, folder, rights))
        })
    }

    /// Whether sfha has created this parent without knowing its rights. Such a parent has the default rights, is
    /// younger than the volume, and only leads to mounts.
    fn is_guessed(&self, path: &Path, folder: &Direct, rights: &Rights) -> bool {
        let birth = |path: &Path| fs::metadata(path).and_then(|it| it.created()).ok();
        let is_needed = |it: fs::DirEntry| folders::leads_to_mount(&path.join(it.file_name()));
        *rights == DEFAULT
            && birth(&self.image.file).is_some_and(|volume| birth(folder) > Some(volume))
            && fs::read_dir(&**folder).is_ok_and(|all| all.flatten().all(is_needed))
    }

    /// The parents whose rights are not a guess.
    pub fn known_parents(&self) -> Parents {
        let known = self.parents().filter(|(path, folder, rights)| !self.is_guessed(path, folder, rights));
        known.map(|(path, _, rights)| (path, rights)).collect()
    }

    /// Replaces guessed rights with those of the primary. A parent that an operator has made stays as it is.
    pub fn correct_parents(&self) -> Result<()> {
        let wanted = self.state().lineage.parents;
        for (path, folder, rights) in self.parents() {
            if let Some(wanted) = wanted.get(&path).filter(|it| **it != rights)
                && self.is_guessed(&path, &folder, &rights)
            {
                wanted.give(&folder)?;
            }
        }
        Ok(())
    }

    /// The parents that every user can enter here, but not on the primary.
    pub fn open_parents(&self) -> Vec<String> {
        let wanted = self.state().lineage.parents;
        let open = self
            .parents()
            .filter(|(path, _, own)| own.admit_all() && wanted.get(path).is_some_and(|it| !it.admit_all()));
        open.map(|(path, ..)| path.display().to_string()).collect()
    }
}
