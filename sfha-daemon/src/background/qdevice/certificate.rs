//! The cluster's certificate for the quorum device, in an NSS database as corosync-qdevice(8) expects it.
//!
//! ```text
//!   request   makes a key and a certificate request, on one node
//!             (the device's machine signs it: corosync-qnetd-certutil -s)
//!   accept    checks the signed certificate and packs it for the replicated state
//!   install   unpacks it, on every node
//! ```

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sfha_core::config::qdevice::DeviceCertificate;
use sfha_proto::{ErrorCode, Failure};
use tokio::process::Command;
use zeroize::Zeroizing;

use crate::storage::files;
use crate::storage::paths::Paths;
use crate::storage::store::random;

/// Both programs are part of Debian's `libnss3-tools`, which `corosync-qdevice` depends on.
const CERTUTIL: &str = "certutil";
const PK12UTIL: &str = "pk12util";

/// Time for one of them. Packing or unpacking a key is slow on purpose: seconds of a fast processor, and many times
/// that on a small or busy machine.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(120);

/// The names that corosync-qdevice(8) and its tools give to the two certificates.
const AUTHORITY: &str = "QNet CA";
const CERTIFICATE: &str = "Cluster Cert";

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// Files in the folders of the databases.
const REQUEST: &str = "request.der";
const INSTALLED_ID: &str = "sfha-certificate";

/// Returns the certificate request of this node, in DER. It stays the same until a certificate was accepted: an answer
/// may be on its way.
///
/// # Errors
/// `device-program-missing`, `file-write`.
pub async fn request(paths: &Paths, cluster: &str) -> Result<Vec<u8>, Failure> {
    let folder = paths.device_request();
    let file = folder.join(REQUEST);
    if let Some(request) = files::read_bytes(&file)? {
        return Ok(request.to_vec());
    }
    let database = Database::create(&folder).await?;
    let noise = folder.join("noise");
    files::write_atomic(&noise, &random(32)?, 0o600)?;
    // Renamed once it is complete.
    let new = folder.join("request.new");
    database.certutil(&["-R", "-s", &format!("CN={cluster}"), "-z", text(&noise), "-o", text(&new)]).await?;
    files::remove(&noise)?;
    database.sync()?;
    files::rename(&new, &file)?;
    let request = files::read_bytes(&file)?.ok_or_else(|| files::invalid(&file, "missing"))?;
    Ok(request.to_vec())
}

/// Checks the certificates of the device's authority and of the cluster, and packs them with the key of the
/// [`request`].
///
/// # Errors
/// `device-certificate` with a `reason`, `device-program-missing`, `file-write`.
pub async fn accept(
    paths: &Paths,
    password: &[u8],
    certificates: &str,
) -> Result<DeviceCertificate, Failure> {
    let wrong = |reason: &str| Failure::new(ErrorCode::DeviceCertificate).with("reason", reason);
    let [authority, certificate] = blocks(certificates).try_into().map_err(|_| wrong("format"))?;
    let asked = paths.device_request();
    if !asked.join(REQUEST).exists() {
        return Err(wrong("no-request"));
    }
    // In a copy, so that the right certificate can still follow a wrong one.
    let folder = tempfile::Builder::new().prefix("device-").tempdir_in(paths.run());
    let folder = folder.map_err(|error| files::write_failed(paths.run(), &error))?;
    for name in ["cert9.db", "key4.db", "pkcs11.txt"] {
        let (from, to) = (asked.join(name), folder.path().join(name));
        fs::copy(&from, &to).map_err(|error| files::write_failed(&to, &error))?;
    }
    let database = Database { folder: folder.path().to_owned() };
    database.add(AUTHORITY, "CT,c,c", &authority).await.map_err(|_| wrong("format"))?;
    database.add(CERTIFICATE, "u,u,u", &certificate).await.map_err(|_| wrong("format"))?;
    database.certutil(&["-V", "-e", "-u", "C", "-n", CERTIFICATE]).await.map_err(|_| wrong("authority"))?;
    let packed = folder.path().join("packed.p12");
    // The certificate is found only if the database has its key. Only the key is encrypted, which halves the time.
    let options = ["-n", CERTIFICATE, "-C", "NONE"];
    database.pk12util("-o", &packed, password, &options).await.map_err(|_| wrong("request"))?;
    let packed = files::read_bytes(&packed)?.ok_or_else(|| files::invalid(&packed, "missing"))?;
    Ok(DeviceCertificate { authority, private_key: STANDARD.encode(&*packed) })
}

/// Removes the key of a request whose certificate is in the replicated state.
///
/// # Errors
/// `file-write`.
pub fn forget_request(paths: &Paths) -> Result<(), Failure> {
    remove_folder(&paths.device_request())
}

/// Gives this certificate to corosync-qdevice(8), which reads it when it starts. A database that an operator made is
/// kept beside it.
///
/// # Errors
/// `device-program-missing`, `file-write`, `internal`.
pub async fn install(paths: &Paths, password: &[u8], certificate: &DeviceCertificate) -> Result<(), Failure> {
    if is_installed(paths, Some(certificate)) {
        return Ok(());
    }
    let folder = paths.device_database();
    let before = kept(paths);
    let new = folder.with_extension("new");
    let database = Database::create(&new).await?;
    database.add(AUTHORITY, "CT,c,c", &certificate.authority).await?;
    let packed = new.join("packed.p12");
    let key = STANDARD.decode(&certificate.private_key).map(Zeroizing::new);
    let key = key.map_err(|error| crate::error::internal("device-certificate", &error))?;
    files::write_atomic(&packed, &key, 0o600)?;
    database.pk12util("-i", &packed, password, &[]).await?;
    files::remove(&packed)?;
    database.sync()?;
    files::write_atomic(&new.join(INSTALLED_ID), certificate.id().as_bytes(), 0o600)?;
    if installed(paths).is_none() && folder.exists() && !before.exists() {
        files::rename(&folder, &before)?;
    }
    remove_folder(&folder)?;
    files::rename(&new, &folder)
}

/// Removes the certificate that [`install`] gave to the program, and puts back what was there before.
///
/// # Errors
/// `file-write`.
pub fn uninstall(paths: &Paths) -> Result<(), Failure> {
    if installed(paths).is_none() {
        return Ok(());
    }
    let (folder, before) = (paths.device_database(), kept(paths));
    remove_folder(&folder)?;
    if before.exists() { files::rename(&before, &folder) } else { Ok(()) }
}

/// Where a database is kept that an operator made.
fn kept(paths: &Paths) -> PathBuf {
    paths.device_database().with_extension("before-sfha")
}

/// Whether the database holds this certificate; without one, whether it holds none of sfha.
#[must_use]
pub fn is_installed(paths: &Paths, certificate: Option<&DeviceCertificate>) -> bool {
    installed(paths) == certificate.map(DeviceCertificate::id)
}

fn installed(paths: &Paths) -> Option<String> {
    files::read_text(&paths.device_database().join(INSTALLED_ID)).ok().flatten()
}

/// The certificates in a text that may have more around them.
fn blocks(text: &str) -> Vec<String> {
    let parts = text.split(BEGIN).skip(1).filter_map(|rest| rest.split_once(END));
    parts.map(|(content, _)| format!("{BEGIN}{content}{END}\n")).collect()
}

fn remove_folder(path: &Path) -> Result<(), Failure> {
    match fs::remove_dir_all(path).and_then(|()| files::sync_parent(path)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(files::write_failed(path, &error)),
        _ => Ok(()),
    }
}

/// Paths of sfha are ASCII.
fn text(path: &Path) -> &str {
    path.to_str().unwrap_or_default()
}

/// An NSS database without a password, in a folder that only root can read.
struct Database {
    folder: PathBuf,
}

impl Database {
    /// Replaces what is in the folder.
    async fn create(folder: &Path) -> Result<Self, Failure> {
        remove_folder(folder)?;
        files::create_folders(folder).map_err(|error| files::write_failed(folder, &error))?;
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        fs::set_permissions(folder, private).map_err(|error| files::write_failed(folder, &error))?;
        let database = Self { folder: folder.to_owned() };
        database.certutil(&["-N", "--empty-password"]).await?;
        Ok(database)
    }

    /// Syncs to disk the files that the certificate tools have left in the folder.
    fn sync(&self) -> Result<(), Failure> {
        fs::read_dir(&self.folder)
            .and_then(|mut entries| entries.try_for_each(|entry| files::sync(&entry?.path())))
            .map_err(|error| files::write_failed(&self.folder, &error))
    }

    /// Adds a certificate in PEM.
    async fn add(&self, name: &str, trust: &str, certificate: &str) -> Result<(), Failure> {
        let file = self.folder.join("certificate.pem");
        files::write_atomic(&file, certificate.as_bytes(), 0o600)?;
        self.certutil(&["-A", "-a", "-n", name, "-t", trust, "-i", text(&file)]).await?;
        files::remove(&file)
    }

    async fn certutil(&self, args: &[&str]) -> Result<(), Failure> {
        self.run(CERTUTIL, args).await
    }

    /// Packs or unpacks a key.
    async fn pk12util(
        &self,
        direction: &str,
        file: &Path,
        password: &[u8],
        args: &[&str],
    ) -> Result<(), Failure> {
        let password_file = self.folder.join("password");
        files::write_atomic(&password_file, password, 0o600)?;
        let args = [&[direction, text(file), "-w", text(&password_file)], args].concat();
        let done = self.run(PK12UTIL, &args).await;
        files::remove(&password_file)?;
        done
    }

    async fn run(&self, program: &str, args: &[&str]) -> Result<(), Failure> {
        let mut command = Command::new(program);
        command
            .args(args)
            .args(["-d", &format!("sql:{}", text(&self.folder))])
            .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::null())
            .kill_on_drop(true);
        let failed =
            |cause: &str| Failure::new(ErrorCode::Internal).with("what", program).with("cause", cause);
        match tokio::time::timeout(PROGRAM_TIMEOUT, command.output()).await {
            Ok(Ok(output)) if output.status.success() => Ok(()),
            Ok(Ok(output)) => {
                let said = String::from_utf8_lossy(&output.stderr);
                Err(failed(said.lines().last().unwrap_or_default()))
            }
            Ok(Err(error)) if error.kind() == io::ErrorKind::NotFound => {
                Err(Failure::new(ErrorCode::DeviceProgramMissing).with("program", program))
            }
            Ok(Err(error)) => Err(failed(&error.to_string())),
            Err(_) => Err(failed("timeout")),
        }
    }
}

#[cfg(test)]
mod tests;
