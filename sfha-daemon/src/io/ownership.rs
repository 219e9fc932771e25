//! Who besides root can change what root runs.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

const STICKY: u32 = 0o1000;

/// The first file or folder on the way to `path` that a user other than root can change.
pub fn writable_by_others(path: &Path) -> Option<PathBuf> {
    let real = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let is_open = |part: &&Path| {
        let Ok(found) = fs::symlink_metadata(part) else { return false };
        let is_shared = found.mode() & 0o002 != 0 || (found.mode() & 0o020 != 0 && found.gid() != 0);
        // In a folder such as /tmp, other users can add files, but not replace those of root.
        let is_protected = found.is_symlink() || (found.mode() & STICKY != 0 && *part != real);
        found.uid() != 0 || (is_shared && !is_protected)
    };
    real.ancestors().chain(path.ancestors()).find(is_open).map(Path::to_owned)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, chown, symlink};

    use super::*;

    #[test]
    #[ignore = "needs root"]
    fn an_owner_a_group_or_a_mode_on_the_way_lets_others_write() {
        let top = tempfile::tempdir().unwrap();
        let [folder, file, link] = ["a", "a/run", "link"].map(|name| top.path().join(name));
        fs::create_dir(&folder).unwrap();
        fs::write(&file, "").unwrap();
        symlink(&file, &link).unwrap();
        for (user, group, mode, of_folder, of_file) in [
            (0, 0, 0o775, false, false),
            (0, 1, 0o755, false, false),
            (0, 1, 0o775, true, true),
            (1, 0, 0o700, true, true),
            (0, 0, 0o777, true, true),
            (0, 0, 0o1777, true, false),
        ] {
            chown(&folder, Some(user), Some(group)).unwrap();
            fs::set_permissions(&folder, fs::Permissions::from_mode(mode)).unwrap();
            let expected = [of_folder, of_file, of_file].map(|is_open| is_open.then(|| folder.clone()));
            assert_eq!(
                [&folder, &file, &link].map(|it| writable_by_others(it)),
                expected,
                "{user} {group} {mode:o}"
            );
        }
    }
}
