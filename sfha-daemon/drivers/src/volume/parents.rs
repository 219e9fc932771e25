//! The folders above a replicated folder. Their rights are often all that keeps other users from its files.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown, lchown};
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, ensure};
use nix::unistd::{Group, User};
use rustix::fs::{XattrFlags, fgetxattr, fsetxattr};
use sfha_proto::replication::DriverProblem::{BadFolder, OpenParent};

use super::direct::Direct;
use super::folders;
use super::store::{Store, Writer};
use crate::plan::volume::primary;
use crate::plan::volume::rights::{changed_parents, open_parent};
use crate::plan::volume::state::{Live, Parents, Rights};

const ACL: &str = "system.posix_acl_access";

/// The rights of a new parent folder if the primary has not named any.
const DEFAULT: Rights = Rights { user: 0, group: 0, mode: 0o755, acl: Vec::new(), names: [None, None] };

impl Rights {
    fn of(folder: &Direct) -> Result<Self> {
        let (found, mut acl) = (folder.file.metadata()?, vec![0; 4096]);
        let length = fgetxattr(&folder.file, ACL, &mut acl[..]).unwrap_or(0);
        acl.truncate(length);
        let (user, group, root) = (found.uid(), found.gid(), || Some("root".to_owned()));
        let user_name =
            if user == 0 { root() } else { User::from_uid(user.into()).ok().flatten().map(|it| it.name) };
        let group_name =
            if group == 0 { root() } else { Group::from_gid(group.into()).ok().flatten().map(|it| it.name) };
        let names =
            [(user_name, user), (group_name, group)].map(|(it, id)| it.or_else(|| Some(id.to_string())));
        Ok(Self { user, group, mode: found.mode() & 0o7777, acl, names })
    }

    fn give(&self, folder: &Direct) -> Result<()> {
        fchown(&folder.file, Some(self.user), Some(self.group))?;
        folder.file.set_permissions(Permissions::from_mode(self.mode))?;
        if !self.acl.is_empty() {
            fsetxattr(&folder.file, ACL, &self.acl, XattrFlags::empty())?;
        }
        Ok(())
    }
}

/// The rights of those `paths` that exist.
pub fn rights_of<'a>(paths: impl Iterator<Item = &'a Path>) -> Parents {
    paths.filter_map(|path| Some((path.to_owned(), Rights::of(&Direct::open(path).ok()?).ok()?))).collect()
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
    /// younger than the volume, and only leads to mounts and replicated folders.
    fn is_guessed(&self, path: &Path, folder: &Direct, rights: &Rights) -> bool {
        let birth = |path: &Path| fs::metadata(path).and_then(|it| it.created()).ok();
        let own = self.settings().volume.folders;
        let is_needed = |it: fs::DirEntry| {
            let entry = path.join(it.file_name());
            folders::leads_to_mount(&entry) || own.iter().any(|it| Path::new(it).starts_with(&entry))
        };
        (Rights { names: DEFAULT.names, ..rights.clone() }) == DEFAULT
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
            if let Some(wanted) = wanted
                .get(&path)
                .filter(|it| Rights { names: rights.names.clone(), ..(*it).clone() } != rights)
                && self.is_guessed(&path, &folder, &rights)
            {
                wanted.give(&folder)?;
            }
        }
        Ok(())
    }

    /// On a replica, the parent that would make the copy of `folder` easier to read than its original.
    pub fn open_parent(&self, folder: &str) -> Option<String> {
        let state = Some(self.state()).filter(|it| it.live == Live::Unused)?;
        let itself =
            Direct::open(&folders::inside(&self.current()?, folder)).and_then(|it| Rights::of(&it)).ok();
        let own = rights_of(Path::new(folder).ancestors().skip(1));
        open_parent(folder.as_ref(), itself.as_ref(), &state.lineage.parents, &own)
    }

    /// The folders that this replica does not show, because of an open parent.
    pub fn hidden_folders(&self) -> Vec<String> {
        self.settings().volume.folders.into_iter().filter(|it| self.open_parent(it).is_some()).collect()
    }

    /// Fails if this replica hides a folder. It can then not take over.
    pub fn check_parents(&self) -> Result<()> {
        let open = self.settings().volume.folders.iter().find_map(|it| self.open_parent(it));
        open.map_or(Ok(()), |it| Err(anyhow!(OpenParent.about(&it))))
    }

    /// If the folder is hidden, closes its plain copy at `files` to all users but root.
    pub fn close_if_hidden(&self, folder: &str, files: &Path) -> Result<()> {
        if let Some(parent) = self.open_parent(folder) {
            let found = files.symlink_metadata()?;
            eprintln!(
                "{folder} had the owner {} and the mode {:o}; only root gets it, because of {parent}",
                found.uid(),
                found.mode() & 0o7777
            );
            lchown(files, Some(0), None)?;
            fs::set_permissions(files, Permissions::from_mode(found.mode() & 0o700))?;
        }
        Ok(())
    }
}

impl Writer<'_> {
    /// Called before this copy leads. Returns the rights that are to become those of the original.
    pub fn parents_for_lead(&self) -> Result<Parents> {
        self.correct_parents()?;
        self.check_parents()?;
        let (own, state) = (self.known_parents(), self.state());
        if state.live == Live::Unused && state.own_parents != own {
            self.save(|state| state.own_parents.clone_from(&own))?;
        }
        Ok(changed_parents(&state.lineage.parents, &self.state().own_parents, own))
    }

    /// Passes on what an operator has changed on this primary, and notes its disks.
    pub fn note_own_parents(&self) -> Result<()> {
        let (own, state) = (self.known_parents(), self.state());
        primary::note_parents(
            self,
            changed_parents(&state.lineage.parents, &state.own_parents, own.clone()),
        )?;
        let disks = folders::mounted_disks(&self.settings().volume.folders);
        if !disks.is_subset(&state.own_disks) {
            self.save(|state| state.own_disks.extend(disks.clone()))?;
        }
        if state.own_parents == own { Ok(()) } else { self.save(|state| state.own_parents = own) }
    }
}
