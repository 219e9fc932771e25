//! Paths that are resolved once, without symbolic links. The parent of a replicated folder may belong to another user, who
//! could put a link in its place between a check and a mount.

use std::fs::File;
use std::ops::Deref;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow};
use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, openat2};
use rustix::io::Errno;
use sfha_proto::replication::DriverProblem::BadFolder;

/// An open folder or file. It dereferences to a path through its descriptor, which also works in child processes.
pub struct Direct {
    pub file: File,
    path: PathBuf,
}

impl Direct {
    pub fn open(path: &Path) -> Result<Self> {
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let file = match openat2(CWD, path, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS) {
            Err(Errno::LOOP) => return Err(anyhow!("{}", path.display()).context(BadFolder)),
            opened => File::from(opened.with_context(|| path.display().to_string())?),
        };
        Ok(Self { path: format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd()).into(), file })
    }

    /// Opens only the parent, so the entry need not exist. The result is for calls that follow no link at
    /// the end of a path.
    pub fn entry(path: &Path) -> Result<Self> {
        let (parent, name) = path.parent().zip(path.file_name()).context(BadFolder)?;
        Self::open(parent).map(|parent| Self { path: parent.join(name), ..parent })
    }
}

impl Deref for Direct {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.path
    }
}
