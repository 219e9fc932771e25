//! Reads the kernel's table of mounts.

use std::fs;
use std::path::{Path, PathBuf};

/// A line of `mountinfo`.
#[derive(Clone)]
pub struct Mount {
    pub id: String,
    /// The ID of the mount on which this one lies.
    pub parent: String,
    /// The numbers of its device.
    pub device: String,
    /// The folder of the file system that it shows.
    pub root: PathBuf,
    pub point: PathBuf,
    pub is_writable: bool,
    /// The type of its file system.
    pub kind: String,
    pub source: String,
    /// The options of its file system.
    pub options: String,
}

impl Mount {
    #[must_use]
    pub fn read(line: &str) -> Option<Self> {
        let (own, system) = line.split_once(" - ")?;
        let ([id, parent, device, root, point, access, ..], [kind, source, options, ..]) =
            (&Vec::from_iter(own.split(' '))[..], &Vec::from_iter(system.split(' '))[..])
        else {
            return None;
        };
        let path = |it: &str| it.replace("\\040", " ").replace("\\134", "\\").into();
        let [id, parent, device, kind, source, options] =
            [id, parent, device, kind, source, options].map(|it| (*it).to_owned());
        let (root, point, is_writable) = (path(root), path(point), access.starts_with("rw"));
        Some(Self { id, parent, device, root, point, is_writable, kind, source, options })
    }
}

/// Lists the mounts that a process sees. `process` is the folder of that process in `/proc`.
#[must_use]
pub fn mounts_of(process: &Path) -> Vec<Mount> {
    let table = fs::read(process.join("mountinfo")).unwrap_or_default();
    String::from_utf8_lossy(&table).lines().filter_map(Mount::read).collect()
}

pub fn mounts() -> Vec<Mount> {
    mounts_of("/proc/thread-self".as_ref())
}
