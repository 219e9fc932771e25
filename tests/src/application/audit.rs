//! Compares what the application has with what it has acknowledged.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use anyhow::{Result, ensure};

use super::client::Receipt;
use super::http::Upload;
use super::{Site, inside};
use crate::lab::Node;

/// The rows and files of the running application, or of a snapshot.
pub(super) struct Data {
    rows: BTreeSet<String>,
    files: PathBuf,
}

impl Data {
    pub(super) fn read(site: &Site, node: &Node, snapshot: Option<&str>) -> Result<Self> {
        let (application, root) = (site.application, snapshot.unwrap_or_default());
        let rows = node.exec_ok(&["sh", "-c", application.rows_script(), "rows", root])?;
        let files = inside(node, &format!("{root}{}", application.uploads()))?;
        Ok(Self { rows: rows.lines().map(str::to_owned).collect(), files })
    }

    pub(super) fn has_row(&self, upload: Upload) -> bool {
        self.rows.contains(&upload.name())
    }

    pub(super) fn has_file(&self, upload: Upload) -> bool {
        fs::read(self.files.join(upload.name())).is_ok_and(|content| content == upload.content())
    }
}

/// Whether there is a row, and a whole file.
type Found = (bool, bool);

/// What the earlier rounds have left of each upload, by its number.
#[derive(Default)]
pub(super) struct Audit(Vec<Found>);

/// The acknowledged uploads that a round has lost.
pub(super) struct Loss {
    pub(super) receipts: Vec<Receipt>,
    /// The uploads that have a row and no whole file.
    pub(super) torn: Vec<usize>,
}

impl Audit {
    /// Fails unless the past is unchanged, and each run of the application has lost only its end.
    pub(super) fn compare(&mut self, receipts: &[Receipt], data: &Data) -> Result<Loss> {
        let (first, last) = (self.0.len(), receipts.last().map_or(0, |receipt| receipt.number));
        let found: Vec<Found> = (0..=last)
            .map(Upload::Small)
            .map(|upload| (data.has_row(upload), data.has_file(upload)))
            .collect();
        for (number, (then, now)) in self.0.iter().zip(&found).enumerate() {
            ensure!(
                then == now,
                "row and file of the earlier upload {number} were {then:?}, and are {now:?}"
            );
        }
        let new = &receipts[receipts.partition_point(|receipt| receipt.number < first)..];
        for pair in new.windows(2).filter(|pair| pair[0].run == pair[1].run) {
            // A file is written before its row, and after the row of the upload before it.
            let (one, next) = (pair[0].number, pair[1].number);
            ensure!(
                found[one].0 || found[next] == (false, false),
                "{one} has no row, but {next} has {:?}",
                found[next]
            );
        }
        let loss = Loss {
            receipts: new.iter().filter(|receipt| found[receipt.number] != (true, true)).copied().collect(),
            torn: (first..=last).filter(|number| found[*number] == (true, false)).collect(),
        };
        self.0 = found;
        Ok(loss)
    }
}

impl Loss {
    /// Fails unless each lost row is in a kept snapshot of the old primary, and its file too if that was on the disk.
    pub(super) fn check_kept(&self, site: &Site, old_primary: &Node, with_files: bool) -> Result<()> {
        let numbers = self.receipts.iter().map(|receipt| receipt.number);
        let mut missing: Vec<_> =
            numbers.filter(|number| !self.torn.contains(number)).map(Upload::Small).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let kept = site.kept(old_primary)?;
        for snapshot in &kept {
            let data = Data::read(site, old_primary, Some(snapshot))?;
            missing.retain(|upload| !data.has_row(*upload) || (with_files && !data.has_file(*upload)));
        }
        ensure!(missing.is_empty(), "{missing:?} are not in {kept:?} on {}", old_primary.name());
        Ok(())
    }
}
