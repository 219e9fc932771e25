//! What a container mounts, and whether that is stored on this node.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
pub use sfha_core::config::volume::is_inside;
use sfha_drivers::volume;

use super::model::Model;

/// Types of file systems that other nodes can have, too, and those that keep nothing.
const NOT_LOCAL: [&str; 17] = [
    "nfs",
    "nfs4",
    "cifs",
    "smb3",
    "ceph",
    "glusterfs",
    "gfs2",
    "ocfs2",
    "lustre",
    "virtiofs",
    "9p",
    "autofs",
    "tmpfs",
    "fuse.glusterfs",
    "fuse.ceph-fuse",
    "fuse.juicefs",
    "fuse.sshfs",
];

/// Devices that are replicated, or on the network.
const SHARED_DEVICES: [&str; 2] = ["/dev/drbd", "/dev/rbd"];

/// What projects mount to reach their host, not to keep data.
const OF_THE_HOST: [&str; 8] =
    ["/dev", "/proc", "/sys", "/run", "/var/run", "/lib/modules", "/etc/localtime", "/etc/timezone"];

/// An entry of a service's `volumes:`.
#[derive(Debug, PartialEq, Eq)]
pub struct Mount<'a> {
    /// A path or the name of a volume; `None` for an anonymous volume.
    pub source: Option<&'a str>,
    pub target: &'a str,
    pub is_written: bool,
}

impl<'a> Mount<'a> {
    /// Version 1 of Compose keeps the short form.
    pub fn read(entry: &'a Value) -> Option<Self> {
        if let Some(text) = entry.as_str() {
            let parts: Vec<&str> = text.split(':').collect();
            let is_written = parts.get(2).is_none_or(|options| !options.split(',').any(|it| it == "ro"));
            let source = parts.first().copied().filter(|_| parts.len() > 1);
            return Some(Self { source, target: parts.get(1).or(parts.first())?, is_written });
        }
        let is_written = entry["read_only"] != true && (entry["type"] == "bind" || entry["type"] == "volume");
        Some(Self { source: entry["source"].as_str(), target: entry["target"].as_str()?, is_written })
    }
}

/// A single value counts as a list.
pub fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice).iter()
}

#[derive(Debug, PartialEq, Eq)]
pub enum Storage {
    /// In Docker's own folder.
    Docker,
    Folder(String),
    Elsewhere,
}

pub fn storage_of(driver: &Value, options: &Value) -> Storage {
    let option = |name: &str| options[name].as_str().unwrap_or_default();
    if driver.as_str().is_some_and(|driver| driver != "local")
        || !is_local_kind(option("device"), option("type"))
    {
        Storage::Elsewhere
    } else if option("o").contains("bind") {
        Storage::Folder(option("device").to_owned())
    } else {
        Storage::Docker
    }
}

fn is_local_kind(device: &str, kind: &str) -> bool {
    !NOT_LOCAL.contains(&kind) && !SHARED_DEVICES.iter().any(|start| device.starts_with(start))
}

/// The text of `/proc/self/mounts`.
pub fn table() -> String {
    String::from_utf8_lossy(&fs::read("/proc/self/mounts").unwrap_or_default()).into_owned()
}

/// A mount of the host.
pub struct HostMount {
    /// The numbers of the mount and of its device.
    pub id: String,
    pub point: PathBuf,
    /// The type of its file system.
    pub kind: String,
    pub device: String,
    /// It is a replicated folder.
    pub is_of_volume: bool,
}

impl From<&volume::Mount> for HostMount {
    fn from(it: &volume::Mount) -> Self {
        Self {
            id: format!("{} {}", it.id, it.device),
            point: it.point.clone(),
            kind: it.kind.clone(),
            device: it.source.clone(),
            is_of_volume: it.kind == "btrfs"
                && it.source.starts_with("/dev/loop")
                && it.root != Path::new("/"),
        }
    }
}

impl HostMount {
    pub fn is_share(&self) -> bool {
        !is_local_kind(&self.device, &self.kind)
    }

    /// Whether it comes and goes with a program, as the root of a container or a snapshot does.
    pub fn is_transient(&self) -> bool {
        ["overlay", "nsfs", "squashfs"].contains(&self.kind.as_str())
            || self.point.iter().any(|it| it == ".zfs")
    }
}

/// The host's mounts. They are read from process 1, because the daemon's sandbox has more mounts than the host.
pub fn on_host() -> Vec<HostMount> {
    let table = volume::mounts_of("/proc/1".as_ref());
    table.iter().filter(|it| !it.is_shield(&table)).map(HostMount::from).collect()
}

/// Lists the host's mount points, except the folders of volumes.
pub fn of_host() -> Vec<String> {
    on_host().iter().filter(|it| !it.is_of_volume).map(|it| it.point.display().to_string()).collect()
}

/// Whether projects mount that path to reach their host, and not for data.
pub fn is_of_host(path: &Path) -> bool {
    OF_THE_HOST.iter().any(|start| path.starts_with(start)) && !path.starts_with("/run/media")
}

/// Whether a project writes to a folder that other nodes can have, too.
pub fn writes_to_share(model: &Model) -> bool {
    let sources = model.mounts().filter(|it| it.is_written).filter_map(|it| it.source);
    let (paths, volumes): (Vec<&str>, Vec<&str>) = sources.partition(|it| it.starts_with('/'));
    let is_shared = |volume: &Value| {
        volume["driver_opts"]["type"] != "tmpfs"
            && storage_of(&volume["driver"], &volume["driver_opts"]) == Storage::Elsewhere
    };
    let table =
        String::from_iter(table().lines().filter(|it| !it.contains(" tmpfs ")).flat_map(|it| [it, "\n"]));
    let is_of_host = |path: &str| OF_THE_HOST.iter().any(|start| Path::new(path).starts_with(start));
    volumes.iter().any(|it| is_shared(model.volume(it)))
        || paths.iter().any(|it| !is_of_host(it) && !is_local(it.as_ref(), &table))
}

/// The real path of a folder or plain file on this node's own disks. It need not exist.
pub fn local_path(path: &str, mounts: &str) -> Option<String> {
    // First as it is written: a share that does not answer would block.
    let real = is_local(path.as_ref(), mounts).then(|| resolved(path))?;
    let is_special = fs::metadata(&real).is_ok_and(|it| !it.is_dir() && !it.is_file());
    (is_local(real.as_ref(), mounts) && !is_special).then_some(real)
}

/// Without symbolic links, as far as it exists.
pub fn resolved(path: &str) -> String {
    let path = Path::new(path);
    let real = path
        .ancestors()
        .find_map(|start| Some(fs::canonicalize(start).ok()?.join(path.strip_prefix(start).ok()?)));
    real.as_deref().unwrap_or(path).components().collect::<PathBuf>().to_string_lossy().into_owned()
}

/// `mounts` is the text of `/proc/self/mounts`.
fn is_local(path: &Path, mounts: &str) -> bool {
    let containing = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ');
        let (device, point, kind) =
            (fields.next()?, PathBuf::from(fields.next()?.replace("\\040", " ")), fields.next()?);
        path.starts_with(&point).then(|| (point.components().count(), is_local_kind(device, kind)))
    });
    // Of several on one folder, the last one counts.
    let innermost = containing.max_by_key(|(depth, _)| *depth);
    innermost.is_none_or(|(_, is_local)| is_local) && !is_of_host(path)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn both_forms_of_a_mount_are_read() {
        for (entry, source, is_written) in [
            (json!("/srv/a:/t:rw"), Some("/srv/a"), true),
            (json!("db:/t"), Some("db"), true),
            (json!("/srv/a:/t:z,ro"), Some("/srv/a"), false),
            (json!("/t"), None, true),
            (json!({"type": "volume", "target": "/t"}), None, true),
            (json!({"type": "bind", "source": "/a", "target": "/t", "read_only": true}), Some("/a"), false),
            (json!({"type": "tmpfs", "target": "/t"}), None, false),
        ] {
            assert_eq!(Mount::read(&entry), Some(Mount { source, target: "/t", is_written }), "{entry}");
        }
    }

    #[test]
    fn a_volume_is_local_unless_its_driver_or_its_options_put_it_elsewhere() {
        for (driver, options, expected) in [
            (json!(null), json!(null), Storage::Docker),
            (json!("rclone"), json!(null), Storage::Elsewhere),
            (json!("local"), json!({"type": "nfs", "device": ":/a"}), Storage::Elsewhere),
            (json!(null), json!({"type": "none", "o": "bind", "device": "/a"}), Storage::Folder("/a".into())),
        ] {
            assert_eq!(storage_of(&driver, &options), expected, "{driver} {options}");
        }
    }

    #[test]
    fn a_folder_is_local_unless_a_share_is_mounted_there() {
        let mounts = "/dev/sda1 / ext4 rw\nnas:/a /mnt/my\\040nas nfs4 rw\n/dev/drbd0 /srv/drbd xfs rw\n/dev/sdb /srv/drbd/own ext4 rw";
        for (path, expected) in [
            ("/mnt/my nas/wiki", false),
            ("/mnt/my nas2", true),
            ("/srv/drbd", false),
            ("/srv/drbd/own/a", true),
            ("/var/run/docker.sock", false),
        ] {
            assert_eq!(is_local(path.as_ref(), mounts), expected, "{path}");
        }
    }
}
