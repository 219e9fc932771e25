//! Reads and writes files: atomically, with a size limit and a mode.

use std::fs::{self, File, Permissions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, RenameFlags, renameat2};
use sfha_config::text::{self, NotUtf8};
use sfha_proto::{ErrorCode, Failure};
use tempfile::NamedTempFile;
use tokio::sync::Semaphore;
use zeroize::Zeroizing;

use crate::error::internal;

/// Largest file that is read, in bytes: the YAML parser is slow on hostile input.
pub const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

/// Replaces a file: temporary file in the same folder, fsync, rename, fsync of the folder. After an interruption the
/// file has either the old or the new content.
///
/// # Errors
/// `file-write` with the path and the cause.
pub fn write_atomic(path: &Path, content: &[u8], mode: u32) -> Result<(), Failure> {
    try_write(path, content, mode).map_err(|error| write_failed(path, &error))
}

fn try_write(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let folder = folder_of(path)?;
    create_folders(folder)?;
    prepared(folder, content, mode)?.persist(path).map_err(|error| error.error)?;
    File::open(folder)?.sync_all()
}

/// Creates a folder and its missing parents. Each new folder is synced into its parent: a power cut could otherwise
/// lose the folder, with all the files that were synced in it.
///
/// # Errors
/// A folder cannot be created or synced.
pub fn create_folders(folder: &Path) -> io::Result<()> {
    let missing = folder.ancestors().take_while(|above| !above.exists()).count();
    fs::create_dir_all(folder)?;
    folder.ancestors().take(missing).try_for_each(sync_parent)
}

/// Syncs the content of a file, or the entries of a folder, to disk.
///
/// # Errors
/// The path cannot be opened or synced.
pub fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Syncs the folder that contains `path`, so that the creation or removal of `path` is on disk.
///
/// # Errors
/// The folder cannot be opened or synced.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    sync(path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new(".")))
}

/// Syncs the whole file system that contains `folder`, after another program has changed unknown files in it. This can
/// take seconds, so it must not run on the event loop.
///
/// # Errors
/// The folder cannot be opened, or its file system cannot be synced.
pub fn sync_file_system(folder: &Path) -> io::Result<()> {
    Ok(nix::unistd::syncfs(File::open(folder)?)?)
}

fn folder_of(path: &Path) -> io::Result<&Path> {
    path.parent().ok_or_else(|| io::Error::other("the path has no folder"))
}

/// Writes a temporary file to disk.
fn prepared(folder: &Path, content: &[u8], mode: u32) -> io::Result<NamedTempFile> {
    let mut file = tempfile::Builder::new()
        .prefix(".sfha-")
        .permissions(Permissions::from_mode(mode))
        .tempfile_in(folder)?;
    // Unlike the mode above, this one is not subject to the umask.
    file.as_file().set_permissions(Permissions::from_mode(mode))?;
    file.write_all(content)?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Replaces a file that operators edit, too, if it still has the content `old`; returns `false` otherwise. Its mode and
/// owner stay.
///
/// # Errors
/// As [`write_atomic`].
pub fn replace(path: &Path, old: &[u8], content: &[u8]) -> Result<bool, Failure> {
    try_replace(path, old, content).map_err(|error| write_failed(path, &error))
}

/// Removes all permissions of other users from a file, before a secret is written to it.
/// The group keeps its permissions.
pub fn keep_from_others(path: &Path) -> Result<(), Failure> {
    let Some(mode) = mode(path).filter(|it| it & 0o007 != 0) else { return Ok(()) };
    fs::set_permissions(path, fs::Permissions::from_mode(mode & !0o007))
        .map_err(|error| write_failed(path, &error))
}

fn try_replace(path: &Path, old: &[u8], content: &[u8]) -> io::Result<bool> {
    let folder = folder_of(path)?;
    let meta = fs::metadata(path)?;
    let new = prepared(folder, content, meta.mode() & 0o7777)?;
    if (meta.uid(), meta.gid()) != owner(new.as_file())? {
        fchown(new.as_file(), Some(meta.uid()), Some(meta.gid()))?;
    }
    // Preparing the new file may have taken long.
    if fs::read(path)? != old || !take_place(new, path, old)? {
        return Ok(false);
    }
    File::open(folder)?.sync_all().map(|()| true)
}

fn owner(file: &File) -> io::Result<(u32, u32)> {
    file.metadata().map(|meta| (meta.uid(), meta.gid()))
}

/// Swaps both files and checks the old one again: an edit in the last moment is detected, and swapped back.
fn take_place(new: NamedTempFile, path: &Path, old: &[u8]) -> io::Result<bool> {
    let exchange = || renameat2(AT_FDCWD, new.path(), AT_FDCWD, path, RenameFlags::RENAME_EXCHANGE);
    match exchange() {
        Ok(()) if fs::read(new.path())? == old => Ok(true),
        Ok(()) => Ok(exchange().map(|()| false)?),
        // Not supported by the file system (renameat2(2)).
        Err(Errno::EINVAL | Errno::ENOSYS) => new.persist(path).map(|_| true).map_err(|error| error.error),
        Err(error) => Err(error.into()),
    }
}

/// Writes a file if its content differs; returns whether it did.
///
/// # Errors
/// As [`write_atomic`].
pub fn write_if_changed(path: &Path, content: &[u8], mode: u32) -> Result<bool, Failure> {
    if fs::read(path).is_ok_and(|old| old == content) {
        return Ok(false);
    }
    write_atomic(path, content, mode).map(|()| true)
}

/// Reads a text file, without its byte order mark; `None` if it does not exist.
///
/// # Errors
/// `file-invalid` if it is too large, not UTF-8, or unreadable.
pub fn read_text(path: &Path) -> Result<Option<String>, Failure> {
    let Some(bytes) = read_bytes(path)? else { return Ok(None) };
    Ok(Some(text::decode(&bytes).map_err(|error| not_utf8(path, error))?.into_owned()))
}

/// `file-invalid` for a file in another encoding.
pub fn not_utf8(path: &Path, error: NotUtf8) -> Failure {
    invalid_at(path, error.line, NotUtf8::REASON)
}

/// The text in the bytes of a secret file, without its byte order mark.
///
/// # Errors
/// `file-invalid`.
pub fn secret_text(path: &Path, bytes: &[u8]) -> Result<Zeroizing<String>, Failure> {
    text::decode(bytes).map(|text| Zeroizing::new(text.into_owned())).map_err(|error| not_utf8(path, error))
}

/// Reads a file with a secret; `None` if it does not exist.
///
/// # Errors
/// `file-mode` if users other than its owner can access it; otherwise as [`read_text`].
pub fn read_secret(path: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
    match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(invalid(path, &error.to_string())),
        Ok(meta) if meta.mode() & 0o077 != 0 => {
            return Err(Failure::new(ErrorCode::FileMode)
                .with("path", path.display().to_string())
                .with("mode", format!("{:04o}", meta.mode() & 0o7777))
                .with("wanted", "0600"));
        }
        Ok(_) => {}
    }
    read_bytes(path)
}

/// Reads a file; `None` if it does not exist.
///
/// # Errors
/// `file-invalid` if it is too large or unreadable.
pub fn read_bytes(path: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(invalid(path, &error.to_string())),
        Ok(file) => file,
    };
    let mut bytes = Zeroizing::new(Vec::new());
    file.take(MAX_FILE_BYTES + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| invalid(path, &error.to_string()))?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        return Err(invalid(path, "too large"));
    }
    Ok(Some(bytes))
}

/// The mode of a file, if it exists.
pub fn mode(path: &Path) -> Option<u32> {
    fs::metadata(path).ok().map(|meta| meta.mode() & 0o7777)
}

/// `file-write` with the path and the cause.
pub fn write_failed(path: &Path, error: &io::Error) -> Failure {
    Failure::new(ErrorCode::FileWrite)
        .with("path", path.display().to_string())
        .with("cause", error.to_string())
}

/// Renames a file within its folder, replacing another, and syncs the folder.
///
/// # Errors
/// `file-write`.
pub fn rename(from: &Path, to: &Path) -> Result<(), Failure> {
    let folder = to.parent().ok_or_else(|| io::Error::other("the path has no folder"));
    let done = folder.and_then(|folder| {
        fs::rename(from, to)?;
        File::open(folder)?.sync_all()
    });
    done.map_err(|error| write_failed(to, &error))
}

/// The line number, from 1, of a key in a YAML or JSON file with one key a line. `keys` lead to it: each is searched
/// after the one before. 1 if a key is missing.
pub fn line_of(text: &str, keys: &[&str]) -> usize {
    let mut lines = text.lines().enumerate();
    let mut found = 0;
    for key in keys {
        let holds = |line: &str| {
            let line = line.trim_start_matches(|c: char| c.is_whitespace() || "{\"".contains(c));
            let rest = line.strip_prefix(key).map(|rest| rest.trim_start_matches('"').trim_start());
            rest.is_some_and(|rest| rest.starts_with(':'))
        };
        match lines.find(|(_, line)| holds(line)) {
            Some((index, _)) => found = index,
            None => return 1,
        }
    }
    found + 1
}

/// `file-invalid` for a file in a format that this program does not know.
pub fn unknown_version(path: &Path, text: &str, key: &str, version: u32) -> Failure {
    let line = line_of(text, &[key]);
    invalid_at(path, line, &format!("{key} {version} is not known to this program"))
}

/// Removes a file if it exists, and syncs its folder.
///
/// # Errors
/// `file-write`.
pub fn remove(path: &Path) -> Result<(), Failure> {
    match fs::remove_file(path).and_then(|()| sync_parent(path)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(write_failed(path, &error)),
        _ => Ok(()),
    }
}

/// `file-invalid` without a line.
pub fn invalid(path: &Path, reason: &str) -> Failure {
    Failure::new(ErrorCode::FileInvalid).with("path", path.display().to_string()).with("reason", reason)
}

/// `file-invalid` with a line number, from 1.
pub fn invalid_at(path: &Path, line: usize, reason: &str) -> Failure {
    invalid(path, reason).with("line", line)
}

/// Parses YAML. An error has line and column.
///
/// # Errors
/// `file-invalid`.
pub fn parse_yaml<T: serde::de::DeserializeOwned>(path: &Path, text: &str) -> Result<T, Failure> {
    serde_yaml::from_str(text).map_err(|error| {
        let failure = invalid(path, &error.to_string());
        match error.location() {
            Some(at) => failure.with("line", at.line()).with("column", at.column()),
            None => failure,
        }
    })
}

/// Runs blocking work on files in another thread, so that a hanging disk does not stop the event loop.
///
/// # Errors
/// Those of the work; `internal` if it panicked.
pub async fn off_loop<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    // Of the runtime's four threads, one writes the state, and one must stay free while the disk hangs.
    static THREADS: Semaphore = Semaphore::const_new(2);
    let permit = THREADS.acquire().await.map_err(|error| internal("disk", &error))?;
    let work = move || {
        let _permit = permit;
        work()
    };
    tokio::task::spawn_blocking(work).await.map_err(|error| internal("disk", &error))?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_after_the_last_read_is_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.yml");
        fs::write(&path, "read\n").unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
        assert!(replace(&path, b"read\n", b"ours\n").unwrap());
        assert_eq!((fs::read(&path).unwrap(), mode(&path)), (b"ours\n".to_vec(), Some(0o640)));
        fs::write(&path, "theirs\n").unwrap();
        assert!(!replace(&path, b"ours\n", b"more\n").unwrap());
        // An edit after the first check.
        let new = prepared(folder.path(), b"more\n", 0o640).unwrap();
        assert!(!take_place(new, &path, b"ours\n").unwrap());
        assert_eq!(fs::read(&path).unwrap(), b"theirs\n");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "nothing is left beside it");
    }

    #[test]
    fn a_file_is_replaced_whole_and_with_its_mode() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("deep/key");
        write_atomic(&path, b"one", 0o600).unwrap();
        write_atomic(&path, b"two", 0o600).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two");
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(path.parent().unwrap()).unwrap().count(), 1, "no temporary file stays");
    }

    #[test]
    fn an_unchanged_file_is_not_written() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        assert!(write_if_changed(&path, b"x", 0o644).unwrap());
        assert!(!write_if_changed(&path, b"x", 0o644).unwrap());
        assert!(write_if_changed(&path, b"y", 0o644).unwrap());
    }

    #[test]
    fn a_secret_that_others_can_read_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key");
        assert_eq!(read_secret(&path).unwrap(), None);
        write_atomic(&path, b"secret", 0o640).unwrap();
        let failure = read_secret(&path).unwrap_err();
        assert_eq!(failure.code, ErrorCode::FileMode);
        assert!(!failure.to_string().contains("secret"));
        write_atomic(&path, b"secret", 0o600).unwrap();
        assert_eq!(read_secret(&path).unwrap().unwrap().as_slice(), b"secret");
    }

    #[test]
    fn a_broken_yaml_file_is_reported_with_its_line() {
        #[derive(Debug, serde::Deserialize)]
        struct Any {
            #[allow(dead_code)]
            name: String,
        }
        let failure = parse_yaml::<Any>(Path::new("/x.yml"), "name: ok\nname2: [1\n").unwrap_err();
        assert_eq!(failure.code, ErrorCode::FileInvalid);
        assert!(failure.details["line"].as_u64().unwrap() >= 2, "{failure}");
    }
}
