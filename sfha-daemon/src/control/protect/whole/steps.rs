//! The commands that give another node the libraries that it lacks. No IO.

use std::collections::BTreeMap;
use std::path::Path;

use sfha_core::state::sharing::outermost;

/// What a mount point of the holder has, if it is not the disk of the system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    Disk,
    /// With its server and its path, as in `nas:/films`.
    Nfs(String),
    /// It needs a login, so there is no command for it.
    OtherShare,
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// One command for each disk or share that has some of these `paths` on the node `here`.
pub fn commands(paths: &[String], here: &str, mounts: &BTreeMap<String, Source>) -> Vec<String> {
    let mut by_mount = BTreeMap::<_, Vec<String>>::new();
    for path in paths {
        let point = mounts.keys().rfind(|it| Path::new(path).starts_with(it));
        by_mount.entry(point).or_default().push(path.clone());
    }
    let command = |(point, paths): (Option<&String>, Vec<String>)| {
        let sources = Vec::from_iter(outermost(&paths).iter().map(|it| quoted(&format!("{here}:{it}"))));
        // With `-x`, it leaves out the replicated folders and the other disks inside a library.
        let copy = format!("rsync -aHRsx {} /", sources.join(" "));
        let Some(point) = point else { return Some(copy) };
        match &mounts[point] {
            // Without that disk, the copy would fill the disk of the system.
            Source::Disk => Some(format!("mountpoint {} && {copy}", quoted(point))),
            Source::Nfs(device) => {
                let line =
                    [device, point].map(|it| it.replace(' ', "\\040")).join(" ") + " nfs _netdev,nofail 0 0";
                Some(format!(
                    "printf '%s\\n' {} >>/etc/fstab && mount --mkdir {}",
                    quoted(&line),
                    quoted(point)
                ))
            }
            Source::OtherShare => None,
        }
    };
    by_mount.into_iter().filter_map(command).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_disk_and_share_has_one_command() {
        let mounts = [
            ("/pool", Source::Disk),
            ("/pool/usb", Source::Disk),
            ("/mnt/my nas", Source::Nfs("nas:/all".to_owned())),
            ("/mnt/windows", Source::OtherShare),
        ];
        let mounts = BTreeMap::from(mounts.map(|(point, source)| (point.to_owned(), source)));
        let paths = [
            "/pool/films",
            "/pool/films/new",
            "/pool/it's",
            "/pool/usb",
            "/pools",
            "/mnt/my nas/a",
            "/mnt/my nas/b",
            "/mnt/windows/c",
        ];
        assert_eq!(
            commands(&paths.map(str::to_owned), "one", &mounts),
            [
                "rsync -aHRsx 'one:/pools' /",
                r"printf '%s\n' 'nas:/all /mnt/my\040nas nfs _netdev,nofail 0 0' >>/etc/fstab && mount --mkdir '/mnt/my nas'",
                r"mountpoint '/pool' && rsync -aHRsx 'one:/pool/films' 'one:/pool/it'\''s' /",
                "mountpoint '/pool/usb' && rsync -aHRsx 'one:/pool/usb' /",
            ]
        );
    }
}
