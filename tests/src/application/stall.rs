//! The disk of a primary's volumes stops answering, while its system disk works.

use anyhow::Result;

use crate::lab::{Node, PLAIN_FOLDER};

/// Call it before the node has a volume.
pub fn add_disk(node: &Node) -> Result<()> {
    node.sh(&format!(
        "cd {PLAIN_FOLDER}; truncate -s 4G disk; mkfs.xfs -q disk && mount --mkdir disk /var/lib/sfha-volumes"
    ))
    .map(drop)
}

/// That disk stalls until this is dropped.
#[derive(Debug)]
pub struct Stall<'a>(&'a Node);

impl<'a> Stall<'a> {
    /// Freezes the disk of [`add_disk`], and no other.
    pub fn begin(node: &'a Node) -> Result<Self> {
        node.sh("findmnt -no SOURCE /var/lib/sfha-volumes | grep ^/dev/loop && fsfreeze --freeze /var/lib/sfha-volumes").map(|_| Self(node))
    }
}

impl Drop for Stall<'_> {
    fn drop(&mut self) {
        if let Err(error) = self.0.sh("fsfreeze --unfreeze /var/lib/sfha-volumes") {
            eprintln!("{error:#}");
        }
    }
}
