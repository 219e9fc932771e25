//! Copies folders of this node into its volume. Only the primary of the cluster's record may do that.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use sfha_proto::replication::DriverProblem::NoFolder;

use super::store::Writer;
use super::{btrfs, folders};
use crate::system::{self, output};

impl Writer<'_> {
    /// Adds the folders that the volume lacks, all in one snapshot. `origins` names those whose files are elsewhere so far.
    pub fn import(&self, origins: &BTreeMap<String, String>) -> Result<()> {
        let (new, scratch) = (self.lacking_folders(), self.top().join("import"));
        if new.is_empty() {
            return Ok(());
        }
        self.check_importable(&new)?;
        if scratch.exists() {
            btrfs::delete(&scratch)?;
        }
        output(Command::new("btrfs").args(["subvolume", "create"]).arg(&scratch), "")?;
        for folder in &new {
            let (from, to) =
                (Path::new(origins.get(folder).unwrap_or(folder)), folders::inside(&scratch, folder));
            match from.try_exists()? {
                true => system::rename(&folders::copy_beside(from, &to)?, &to)?,
                false => fs::create_dir_all(&to)?,
            }
        }
        self.adopt(&scratch)
    }

    /// An absent folder is not an empty one, unless Docker would have created it at the project's first start.
    pub fn check_importable(&self, new: &[String]) -> Result<()> {
        let may_be_absent = self.settings().is_project && self.state().newest().is_none();
        for folder in new {
            folders::check(self.top(), folder)?;
            ensure!(may_be_absent || Path::new(folder).try_exists()?, NoFolder.about(folder));
        }
        Ok(())
    }

    /// Takes a snapshot that has the folders of `scratch`.
    fn adopt(&self, scratch: &Path) -> Result<()> {
        if self.state().newest().is_some() {
            self.open_live()?;
            self.complete_from(scratch)?;
            btrfs::delete(scratch)?;
            return self.close(0);
        }
        self.discard_unused_live()?;
        system::rename(scratch, &self.live())?;
        let data_id = format!("{:016x}", getrandom::u64()?);
        self.save(|state| state.lineage.data_id = data_id)?;
        self.close(u32::MAX)
    }
}
