//! Looks at a place on this node, without waiting for a share that hangs.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, thread};

use sfha_drivers::volume::ACCEPTED;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::super::mounts::{self, HostMount};
use super::{Content, Medium, Sight, Site};

/// The mount points of a system with several partitions.
const OF_THE_SYSTEM: [&str; 7] = ["/etc", "/home", "/opt", "/root", "/srv", "/usr", "/var"];

/// Docker makes one folder for each mount. A tree with more than this many is somebody's work.
const MAX_EMPTY_FOLDERS: usize = 256;

/// How long the caller waits for a look.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// A disk that sleeps has woken after this time.
const WAKE_TIME: Duration = Duration::from_secs(30);

pub struct Look {
    pub sight: Sight,
    /// The disks and shares that are mounted inside the place, as relative paths.
    pub inner: Vec<String>,
}

/// The looks that have not ended yet, by path. Each has a thread, so a path never has two.
#[derive(Default)]
pub struct Looks(BTreeMap<String, (Instant, oneshot::Receiver<Look>)>);

impl Looks {
    /// `None` while the answer is late. A later call gets it.
    pub async fn at(&mut self, path: &str) -> Option<Look> {
        let (since, answer) = self.0.entry(path.to_owned()).or_insert_with(|| {
            let ((sender, answer), path) = (oneshot::channel(), path.to_owned());
            drop(thread::Builder::new().spawn(move || drop(sender.send(look(&path, mounts::on_host)))));
            (Instant::now(), answer)
        });
        let Ok(found) = timeout_at(*since + ANSWER_TIME, answer).await else {
            let site = Site { real: path.to_owned(), ..Site::default() };
            let sight =
                Sight { content: Content::Unreadable, medium: Medium::System, site, is_accepted: false };
            return (since.elapsed() > WAKE_TIME).then_some(Look { sight, inner: Vec::new() });
        };
        self.0.remove(path);
        found.ok()
    }
}

/// This function blocks.
pub(super) fn look(path: &str, table: impl Fn() -> Vec<HostMount>) -> Look {
    // This comes first, because it makes an automounter mount the share.
    let is_accepted = Path::new(path).join(ACCEPTED).exists();
    let (real, mut table) = (PathBuf::from(mounts::resolved(path)), table());
    table.retain(|it| it.point != Path::new("/") && it.kind != "autofs");
    let content = content(&real, &table).unwrap_or_else(|error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => Content::Nothing,
        // A share may admit the application's user, but not root.
        ErrorKind::PermissionDenied => Content::Files,
        _ => Content::Unreadable,
    });
    table.retain(|it| !it.is_of_volume);
    // Of several on one folder, the last one counts.
    let mount =
        table.iter().filter(|it| real.starts_with(&it.point)).max_by_key(|it| it.point.components().count());
    let medium = match mount {
        Some(it) if it.kind == "tmpfs" => Medium::Memory,
        Some(it) if it.is_share() => Medium::Share,
        Some(it) if !OF_THE_SYSTEM.iter().any(|own| it.point == Path::new(own)) => Medium::Disk,
        _ => Medium::System,
    };
    let boot = || fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let site = Site {
        real: real.display().to_string(),
        mount: mount.map(|it| it.point.display().to_string()),
        mounting: mount.map(|it| format!("{} {}", boot().trim(), it.id)),
    };
    let inner = table
        .iter()
        .filter(|it| !it.is_transient())
        .filter_map(|it| it.point.strip_prefix(&real).ok()?.to_str());
    let inner = inner.filter(|it| !it.is_empty()).map(str::to_owned).collect();
    Look { sight: Sight { content, medium, site, is_accepted }, inner }
}

/// What is mounted inside the place does not count, and neither does what sfha has put there.
fn content(place: &Path, table: &[HostMount]) -> io::Result<Content> {
    let found = fs::metadata(place)?;
    if !found.is_dir() {
        return Ok(if found.is_file() { Content::Files } else { Content::Bare });
    }
    let (mut folders, mut count) = (vec![place.to_owned()], 0);
    while let Some(folder) = folders.pop() {
        let entries = match fs::read_dir(&folder) {
            Err(error) if error.kind() == ErrorKind::NotFound && folder != place => continue,
            entries => entries?,
        };
        for entry in entries {
            let entry = entry?;
            let (name, path, kind) = (entry.file_name(), entry.path(), entry.file_type()?);
            let is_of_sfha = name.to_string_lossy().contains(".sfha-");
            if is_of_sfha || table.iter().any(|it| it.point == path) {
                continue;
            }
            count += usize::from(kind.is_dir());
            if kind.is_file() || kind.is_symlink() || count > MAX_EMPTY_FOLDERS {
                return Ok(Content::Files);
            }
            folders.extend(kind.is_dir().then_some(path));
        }
    }
    Ok(Content::Bare)
}
