//! Copies folders of this node into its volume. Only the primary of the cluster's record may do that.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use sfha_proto::replication::DriverProblem::NoFolder;

use super::mirror::{Meter, Mirror};
use super::originals::WRITE_TIMEOUT;
use super::store::Writer;
use super::{folders, survey};
use crate::plan::Reason;
use crate::plan::volume::disk::Subvolume;
use crate::plan::volume::folder::may_import;
use crate::plan::volume::state::Original;
use crate::plan::volume::{cleanup, primary};
use crate::system::output;
use crate::{btrfs, discard};

const PREVIEW: &str = "preview";

impl Writer<'_> {
    /// Adds the folders that the volume lacks, all in one snapshot. `origins` names those whose files are elsewhere so far.
    pub fn import(&self, origins: &BTreeMap<String, String>) -> Result<()> {
        self.tidy_import()?;
        let new = self.lacking_folders();
        if new.is_empty() {
            return Ok(());
        }
        self.check_importable(&new)?;
        let imported = self.draft(&new, origins).and_then(|mut drafts| self.finish(&mut drafts));
        imported.and(self.tidy_import())
    }

    /// Copies the folders while other programs can still write to them.
    pub fn draft(&self, new: &[String], origins: &BTreeMap<String, String>) -> Result<Vec<(String, Mirror)>> {
        let (scratch, mut drafts) = (self.locate(&Subvolume::Import), Vec::new());
        for folder in new {
            survey::check_replaceable(folder, &self.settings().unit)?;
        }
        if self.state().newest().is_none() {
            // The room of an earlier attempt has to be free again.
            cleanup::discard_unused_live(self)?;
            output(Command::new("btrfs").args(["subvolume", "sync"]).arg(self.top()), "")?;
        }
        output(Command::new("btrfs").args(["subvolume", "create"]).arg(&scratch), "")?;
        for folder in new {
            let (mut mirror, to) = (Mirror::default(), folders::inside(&scratch, folder));
            match origins.get(folder) {
                Some(origin) => mirror.finish(
                    &fs::canonicalize(origin).context(NoFolder.about(origin))?,
                    &to,
                    &Meter::default(),
                )?,
                None if fs::exists(folder)? => {
                    mirror.catch_up(folder.as_ref(), &to, &Meter::default())?;
                    drafts.push((folder.clone(), mirror));
                }
                None => fs::create_dir_all(&to)?,
            }
        }
        Ok(drafts)
    }

    /// Copies what they have written meanwhile. From now on, the folders show the drafts, read-only.
    pub fn finish(&self, drafts: &mut [(String, Mirror)]) -> Result<()> {
        let [scratch, preview] = [self.locate(&Subvolume::Import), self.top().join(PREVIEW)];
        btrfs::snapshot(&scratch, &preview, btrfs::Access::ReadOnly)?;
        for (folder, draft) in drafts {
            let original = self.replace(folder, &folders::inside(&preview, folder), WRITE_TIMEOUT)?;
            copy_difference(&original, draft, &folders::inside(&scratch, folder))?;
        }
        primary::adopt_import(self)
    }

    /// Undoes an import that has failed or was interrupted, and removes what any import leaves behind.
    pub fn tidy_import(&self) -> Result<()> {
        self.put_back_originals()?;
        for subvolume in
            [self.locate(&Subvolume::Import), self.top().join(PREVIEW)].iter().filter(|it| it.exists())
        {
            cleanup::mount_folders(self)?;
            discard::subvolume(subvolume, Reason::Scratch)?;
            btrfs::clean(self.top())?;
        }
        Ok(())
    }

    pub fn check_importable(&self, new: &[String]) -> Result<()> {
        let is_new_project = self.settings().is_project && self.state().newest().is_none();
        for folder in new {
            folders::check(self.top(), folder)?;
            ensure!(may_import(folders::content(folder)?, is_new_project), NoFolder.about(folder));
        }
        Ok(())
    }
}

/// Completes a draft. The programs that are still in the original can no longer write to it afterwards.
pub fn copy_difference(original: &Original, mirror: &mut Mirror, to: &Path) -> Result<()> {
    if !original.handles.is_empty() {
        mirror.lock_source(&original.kept)?;
        original.wait_for_open_files()?;
    }
    mirror.finish(&original.kept, to, &Meter::default())
}
