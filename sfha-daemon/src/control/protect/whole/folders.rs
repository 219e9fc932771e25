//! Which folders the service `docker` replicates, and which stay on each node. No IO.

use std::collections::BTreeSet;
use std::path::Path;

use sfha_core::config::volume::{is_inside, may_be_replicated};
use sfha_core::refusal::invalid;
use sfha_core::state::sharing::outermost;
use sfha_proto::Failure;

/// A larger folder on a data disk is a library, such as films.
const MAX_WRITTEN_BYTES: u64 = 20 << 30;

/// So is a larger one that containers only read, wherever it is.
const MAX_READ_BYTES: u64 = 1 << 30;

/// A folder that no container uses only comes along with its parent if it is smaller than this.
const MAX_STRANGER_BYTES: u64 = 100 << 20;

/// These have the keys and the logins of the node's own users.
const OF_A_USER: [&str; 2] = [".ssh", ".docker"];

/// What is in these belongs to packages, or is mounted later, so none is replicated for the sake of its subfolders.
const NO_PARENTS: [&str; 9] =
    ["/etc", "/media", "/usr", "/var/cache", "/var/lib", "/var/local", "/var/opt", "/var/spool", "/var/www"];

/// These need their data disk, however small they are. Downloads grow fast, and are linked into the libraries of that disk.
/// A backup must not share a volume with what it saves.
const OF_THEIR_DISK: [&str; 9] =
    ["download", "downloads", "torrents", "usenet", "backup", "backups", "borg", "kopia", "restic"];

/// What the planning asks about this node's disks. It asks nothing about a share.
pub trait Disks {
    fn subfolders(&self, folder: &str) -> Vec<String>;
    fn has_compose_file(&self, folder: &str) -> bool;
    fn is_larger(&self, path: &str, bytes: u64) -> bool;
}

/// What the containers use, and what is around it. All paths are without symbolic links.
#[derive(Debug, Default)]
pub struct Facts {
    /// The folders of the Compose projects that this node has.
    pub projects: BTreeSet<String>,
    pub written: BTreeSet<String>,
    pub read: BTreeSet<String>,
    /// The folders of Docker's data, and those that a volume already has.
    pub taken: Vec<String>,
    /// The mount points of the shares, and of the disks other than the one that has the volumes.
    pub shares: Vec<String>,
    pub data_disks: Vec<String>,
    /// All mount points.
    pub mounts: Vec<String>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Choice {
    /// The folders to add to the volume.
    pub folders: Vec<String>,
    /// The paths that containers mount, and that stay on each node.
    pub libraries: Vec<String>,
    /// The folders of projects that cannot be replicated.
    pub left_projects: Vec<String>,
}

fn parent(path: &str) -> &str {
    Path::new(path).parent().and_then(Path::to_str).unwrap_or("/")
}

fn contains(folder: &str, paths: &[String]) -> bool {
    paths.iter().any(|it| Path::new(it).starts_with(folder))
}

impl Facts {
    /// Whether a mount can take the place of that path.
    fn can_follow(&self, path: &str) -> bool {
        may_be_replicated(path)
            && parent(path) != "/home"
            && !Path::new(path).iter().any(|part| OF_A_USER.iter().any(|it| part == *it))
            && !is_inside(path, &self.shares)
            && !contains(path, &self.mounts)
            && !contains(path, &self.taken)
    }
}

/// # Errors
/// An included folder cannot be replicated, or an excluded one is inside a replicated one.
pub fn choose(
    facts: &Facts,
    disks: &impl Disks,
    include: &[String],
    exclude: &[String],
) -> Result<Choice, Failure> {
    let is_new = |it: &&String| !is_inside(it, &facts.taken);
    if let Some(folder) = include.iter().filter(is_new).find(|it| !facts.can_follow(it)) {
        return Err(invalid("include", folder, "include-folder"));
    }
    let may_go = |it: &str| facts.can_follow(it) && !is_inside(it, exclude);
    let is_large = |it: &str, is_written: bool| match is_written {
        true => is_inside(it, &facts.data_disks) && disks.is_larger(it, MAX_WRITTEN_BYTES),
        false => disks.is_larger(it, MAX_READ_BYTES),
    };
    let (projects, left_projects): (Vec<String>, Vec<String>) =
        facts.projects.iter().filter(is_new).cloned().partition(|it| may_go(it) && !is_large(it, true));
    let mut folders = [include, &projects].concat();
    let used = facts.written.union(&facts.read).filter(is_new).filter(|it| !is_inside(it, &folders));
    let (mut small, mut libraries): (Vec<String>, Vec<String>) = used.cloned().partition(|it| may_go(it));
    let needs_its_disk = |path: &str| {
        is_inside(path, &facts.data_disks)
            && path.to_lowercase().split('/').any(|it| OF_THEIR_DISK.contains(&it))
    };
    libraries.extend(small.extract_if(.., |it| needs_its_disk(it)));
    let large = Vec::from_iter(small.extract_if(.., |it| is_large(it, facts.written.contains(it))));
    // A new folder for series will grow like the one for films beside it.
    let is_near = |path: &str, large: &str| {
        Path::new(path).starts_with(large)
            || (parent(large) == parent(path) && is_inside(path, &facts.data_disks))
    };
    libraries.extend(small.extract_if(.., |it| large.iter().any(|large| is_near(it, large))));
    libraries.extend(large);
    let (written, read): (Vec<String>, Vec<String>) =
        small.into_iter().partition(|it| facts.written.contains(it));
    folders.extend(written);
    let staying = [&libraries[..], exclude].concat();
    while let Some(wider) = folders.iter().map(|it| parent(it)).find(|it| {
        // Packages install themselves in `/opt`, which has to stay writable on each node.
        let is_allowed = may_go(it)
            && *it != "/opt"
            && !contains(it, &staying)
            && !NO_PARENTS.iter().any(|top| Path::new(it).starts_with(top));
        is_allowed && !is_inside(it, &folders) && is_common_parent(it, &folders, &projects, disks)
    }) {
        folders.push(wider.to_owned());
    }
    let mut folders = outermost(&[folders, read].concat());
    folders.sort();
    if let Some(folder) = exclude.iter().find(|it| is_inside(it, &folders) || is_inside(it, &facts.taken)) {
        return Err(invalid("exclude", folder, "exclude-replicated"));
    }
    libraries.retain(|it| !is_inside(it, &folders));
    libraries.sort();
    Ok(Choice { folders, libraries, left_projects })
}

/// Whether a folder is there for the containers, so that their next folder is likely to be in it, too. One at the top,
/// such as `/srv`, has to hold projects and nothing else: what else is replicated becomes read-only on the other nodes.
fn is_common_parent(folder: &str, chosen: &[String], projects: &[String], disks: &impl Disks) -> bool {
    let (own, others): (Vec<String>, Vec<String>) =
        disks.subfolders(folder).into_iter().partition(|it| contains(it, chosen));
    let strangers = others.iter().filter(|it| !disks.has_compose_file(it)).count();
    let is_theirs = match parent(folder) {
        "/" => strangers == 0 && projects.iter().any(|it| parent(it) == folder),
        _ => !own.is_empty() && (strangers == 0 || own.len() >= strangers.max(2)),
    };
    is_theirs && !others.iter().any(|it| disks.is_larger(it, MAX_STRANGER_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a path, with letters after a colon: `p` for a project, `w` and `r` for a mount that is written or read,
    /// `c` for a stopped project, `l` for 30 GB, `d` and `s` for a disk and a share, `i` and `x` for the operator's wishes,
    /// and `t` for a folder that is replicated already.
    struct Server(&'static str);

    impl Server {
        fn with<T: FromIterator<String>>(&self, letters: &str) -> T {
            let all = self.0.split(' ').map(|it| it.split_once(':').unwrap_or((it, "")));
            let has = |own: &str| letters.is_empty() || own.contains(|it| letters.contains(it));
            all.filter(|(_, own)| has(own)).map(|(path, _)| path.to_owned()).collect()
        }
    }

    impl Disks for Server {
        fn subfolders(&self, folder: &str) -> Vec<String> {
            let below = |path: &String| {
                Some(
                    Path::new(path)
                        .ancestors()
                        .find(|it| it.parent() == Some(folder.as_ref()))?
                        .display()
                        .to_string(),
                )
            };
            BTreeSet::from_iter(self.with::<Vec<_>>("").iter().filter_map(below)).into_iter().collect()
        }

        fn has_compose_file(&self, folder: &str) -> bool {
            self.with::<Vec<_>>("pc").iter().any(|it| it == folder)
        }

        fn is_larger(&self, path: &str, _: u64) -> bool {
            assert!(!is_inside(path, &self.with::<Vec<_>>("s")), "{path} is on a share");
            contains(path, &self.with::<Vec<_>>("l"))
        }
    }

    fn chosen(words: &'static str) -> String {
        let server = Server(words);
        let facts = Facts {
            projects: server.with("p"),
            written: server.with("w"),
            read: server.with("r"),
            taken: server.with("t"),
            shares: server.with("s"),
            data_disks: server.with("d"),
            mounts: server.with("ds"),
        };
        match choose(&facts, &server, &server.with::<Vec<_>>("i"), &server.with::<Vec<_>>("x")) {
            Ok(it) => [it.folders, it.libraries, it.left_projects].map(|it| it.join(" ")).join(" | "),
            Err(failure) => failure.details["reason"].to_string(),
        }
    }

    #[test]
    fn the_parent_of_the_projects_is_replicated_unless_it_has_other_uses() {
        for (server, expected) in [
            ("/srv/a:p /srv/b:p /srv/old:c /srv/a/data:w", "/srv |  | "),
            ("/srv/a:p /srv/b:p /srv/www", "/srv/a /srv/b |  | "),
            ("/opt/stacks/a:p /opt/stacks/b:p /opt/stacks/scripts /opt/containerd", "/opt/stacks |  | "),
            ("/opt/stacks/a:p /opt/stacks/b:p /opt/stacks/backups:l", "/opt/stacks/a /opt/stacks/b |  | "),
            (
                "/home/$USER/src/app:p /home/$USER/src/other /home/$USER/src/third",
                "/home/$USER/src/app |  | ",
            ),
            ("/home/$USER/a:p /home/$USER/b:p", "/home/$USER/a /home/$USER/b |  | "),
            (
                "/home/$USER:p /home/$USER/data:w /home/$USER/.ssh:r",
                "/home/$USER/data | /home/$USER/.ssh | /home/$USER",
            ),
            ("/opt/appdata/a/config:w /opt/appdata/b/config:w", "/opt/appdata |  | "),
            ("/opt/services:p", "/opt/services |  | "),
            ("/var/containers/a:w /var/containers/b:w", "/var/containers |  | "),
            ("/var/lib/a/one:w /var/lib/a/two:w", "/var/lib/a/one /var/lib/a/two |  | "),
            ("/srv/a:p /srv/docker:t", "/srv/a |  | "),
            ("/srv/a:pt /srv/b:p /srv/a/data:w", "/srv/b |  | "),
            ("/etc/letsencrypt/live:r /var/www/site:w", "/etc/letsencrypt/live /var/www/site |  | "),
        ] {
            assert_eq!(chosen(server), expected, "{server}");
        }
    }

    #[test]
    fn shares_disks_and_large_folders_stay_unless_the_operator_includes_them() {
        for (server, expected) in [
            ("/mnt/nas:s /mnt/nas/photos:w /mnt/usb:dw", " | /mnt/nas/photos /mnt/usb | "),
            (
                "/pool:d /pool/films:wl /pool/series:w /pool/appdata/a:w",
                "/pool/appdata | /pool/films /pool/series | ",
            ),
            ("/pool:dw /pool/Downloads/done:w /pool/db:w", "/pool/db | /pool /pool/Downloads/done | "),
            ("/usb:d /usb/restic:w /usb/app:w", "/usb/app | /usb/restic | "),
            ("/data/downloads:w /data/other", "/data/downloads |  | "),
            ("/pool:d /pool/films:wl /pool/films/new:w", " | /pool/films /pool/films/new | "),
            ("/pool:dr /pool/db:w", "/pool/db | /pool | "),
            ("/pool:d /pool/photos:wli /pool/films:rl", "/pool/photos | /pool/films | "),
            ("/data/cloud:wl /data/music:rl", "/data/cloud | /data/music | "),
            ("/srv/a:p /srv/b:p /srv/cache:wx", "/srv/a /srv/b | /srv/cache | "),
            ("/srv/a:p /srv/a/media:dw /srv/a/db:w", "/srv/a/db | /srv/a/media | /srv/a"),
            ("/srv/a:p /srv/a/cache:wx", "\"exclude-replicated\""),
            ("/mnt/usb:dwi", "\"include-folder\""),
        ] {
            assert_eq!(chosen(server), expected, "{server}");
        }
    }
}
