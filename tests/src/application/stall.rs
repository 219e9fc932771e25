//! The disk of a primary's data stops answering, while its system disk works.

use anyhow::Result;

use crate::lab::{Node, PLAIN_FOLDER};

/// The folder in which a node keeps its volumes.
pub const VOLUMES: &str = "/var/lib/sfha-volumes";

/// Moves a folder to a disk of its own. No program may be using the folder.
pub fn add_disk(node: &Node, folder: &str) -> Result<()> {
    node.sh(&format!(
        "set -e; cd {PLAIN_FOLDER}; truncate -s 4G disk; mkfs.xfs -q disk; mount --mkdir disk new
         mkdir -p {folder}; cp -aT {folder} new; umount new; mount disk {folder}"
    ))
    .map(drop)
}

/// Keeps the disk of a folder stalled until this value is dropped.
#[derive(Debug)]
pub struct Stall<'a>(&'a Node, &'a str);

impl<'a> Stall<'a> {
    /// Freezes the disk of [`add_disk`], and no other.
    pub fn begin(node: &'a Node, folder: &'a str) -> Result<Self> {
        node.sh(&format!("findmnt -no SOURCE {folder} | grep ^/dev/loop && fsfreeze --freeze {folder}"))
            .map(|_| Self(node, folder))
    }
}

impl Drop for Stall<'_> {
    fn drop(&mut self) {
        if let Err(error) = self.0.sh(&format!("fsfreeze --unfreeze {}", self.1)) {
            eprintln!("{error:#}");
        }
    }
}
