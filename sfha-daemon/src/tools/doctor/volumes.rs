//! Programs of this node that get in the way of its volumes.

use std::fs;
use std::path::Path;

use sfha_core::config::volume::HOME;
use sfha_proto::doctor::Symptom;

/// Looks for a QEMU guest agent or an `updatedb` that would disturb the volumes. `root` is `/`, except in tests.
pub fn gather(root: &Path) -> Vec<Symptom> {
    let is_setting = |line: &str| line.trim_start().starts_with("PRUNEPATHS") && line.contains(HOME);
    let found = [
        (
            Symptom::VolumeGuestAgent,
            root.join("usr/sbin/qemu-ga").exists()
                && has_late_bind_mount(
                    &fs::read_to_string(root.join("proc/1/mountinfo")).unwrap_or_default(),
                ),
        ),
        (
            Symptom::VolumeIndexed,
            fs::read_to_string(root.join("etc/updatedb.conf")).is_ok_and(|it| !it.lines().any(is_setting)),
        ),
    ];
    found.into_iter().filter(|it| it.1 && root.join(&HOME[1..]).exists()).map(|it| it.0).collect()
}

/// Whether the disk that holds the volumes is mounted again after a volume. An old guest agent freezes the last mount
/// first, and a volume cannot be flushed once its disk is frozen.
fn has_late_bind_mount(table: &str) -> bool {
    let mounts = Vec::from_iter(
        table.lines().filter_map(|it| it.split(' ').nth(2).zip(it.split(' ').nth(4).map(Path::new))),
    );
    let disk = mounts.iter().rfind(|(_, point)| Path::new(HOME).starts_with(point)).map(|it| it.0);
    mounts.iter().skip_while(|(_, point)| point.parent() != Some(HOME.as_ref())).any(|it| Some(it.0) == disk)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_neighbour_is_named_until_it_is_harmless() {
        let root = tempfile::tempdir().unwrap();
        let after = |file: &str, text: &str| {
            fs::create_dir_all(root.path().join(file).with_file_name("")).unwrap();
            fs::write(root.path().join(file), text).unwrap();
            gather(root.path())
        };
        let [disk, volume, bind] =
            ["1 0 8:1 / /\n", "2 1 0:9 / /var/lib/sfha-volumes/a\n", "3 1 8:1 /a /b\n"];
        after("usr/sbin/qemu-ga", "");
        assert_eq!(after("etc/updatedb.conf", "PRUNEPATHS=\"/tmp\""), []);
        assert_eq!(after("var/lib/sfha-volumes/a.img", ""), [Symptom::VolumeIndexed]);
        after("etc/updatedb.conf", "PRUNEPATHS=\"/tmp /var/lib/sfha-volumes\"");
        assert_eq!(after("proc/1/mountinfo", &[disk, bind, volume].concat()), []);
        assert_eq!(after("proc/1/mountinfo", &[disk, volume, bind].concat()), [Symptom::VolumeGuestAgent]);
    }
}
