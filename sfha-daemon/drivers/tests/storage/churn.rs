//! Random operations on the files of a folder, and a description of all that a user could notice there.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use fastrand::Rng;
use rustix::fs::{self as raw, CWD, FallocateFlags, RenameFlags, XattrFlags};

const BLOCK: u64 = 4096;

/// Applies `count` random operations. Many of them fail, because their file is missing or is of another type.
pub fn churn(root: &Path, random: &mut Rng, count: usize) {
    (0..count).for_each(|_| drop(operate(root, random)));
}

fn operate(root: &Path, random: &mut Rng) -> io::Result<()> {
    let mut name =
        || PathBuf::from_iter((0..random.usize(1..4)).map(|_| ["a", "b", "c", "é \n"][random.usize(..4)]));
    let (path, other) = (root.join(name()), root.join(name()));
    let [offset, length] =
        [300, 100].map(|blocks| random.u64(..blocks) * BLOCK + random.u64(..BLOCK) * random.u64(..2));
    let open = || File::options().write(true).create(true).truncate(false).open(&path);
    let allocate = |flags| Ok(raw::fallocate(open()?, flags, offset, length)?);
    match random.u8(..20) {
        0..3 => open()?.write_all_at(&random.u64(..).to_le_bytes().repeat(length as usize / 80), offset),
        3 => open()?.write_all_at(&vec![0; length as usize], offset),
        4 => open()?.set_len(offset),
        5 => allocate(FallocateFlags::empty()),
        6 => allocate(FallocateFlags::KEEP_SIZE),
        7 => allocate(FallocateFlags::KEEP_SIZE | FallocateFlags::PUNCH_HOLE),
        8 => fs::write(&path, offset.to_string()),
        9 => Ok(raw::ioctl_ficlone(open()?, File::open(other)?)?),
        10 | 11 => fs::create_dir_all(&path),
        12 => fs::rename(&path, other),
        13 => Ok(raw::renameat_with(CWD, &path, CWD, other, RenameFlags::EXCHANGE)?),
        14 => fs::hard_link(&path, other),
        15 => fs::remove_file(&path).or_else(|_| fs::remove_dir(&path)),
        16 => symlink("/nowhere/at all", &path),
        17 => fs::set_permissions(&path, Permissions::from_mode(random.u32(..0o1000))),
        18 => Ok(raw::lremovexattr(&path, "user.a")
            .or_else(|_| raw::lsetxattr(&path, "user.a", &offset.to_le_bytes(), XattrFlags::empty()))?),
        _ => {
            let (file, before) = (open()?, path.metadata()?.modified()?);
            file.write_all_at(&[random.u8(..)], 0).and_then(|()| file.set_modified(before))
        }
    }
}

pub fn describe(root: &Path) -> BTreeMap<PathBuf, String> {
    let describe = |entry: walkdir::DirEntry| {
        let (path, found, mut attribute) = (entry.path(), entry.path().symlink_metadata().unwrap(), [0; 8]);
        let attribute = raw::lgetxattr(path, "user.a", &mut attribute).ok().map(|_| attribute);
        let digest = || ring::digest::digest(&ring::digest::SHA256, &fs::read(path).unwrap());
        let file = found.is_file().then(|| (found.nlink(), found.len(), found.mtime_nsec(), digest()));
        let facts = (found.mode(), found.uid(), attribute, file, path.read_link().ok());
        (path.strip_prefix(root).unwrap().into(), format!("{facts:?}"))
    };
    walkdir::WalkDir::new(root).into_iter().map(Result::unwrap).map(describe).collect()
}
