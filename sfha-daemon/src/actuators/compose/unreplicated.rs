//! Symbolic links outside a project's volume that lead into it.
//!
//! A file in the volume records the links with which the project last ran. A host without one would start the project on
//! other files, or on none.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};
use sfha_proto::status::ProjectFailure;

use super::mounts::resolved;
use crate::storage::files;

/// The host on which a path was used last.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Claim {
    /// Earlier releases have stored these. They are ignored.
    Folder(String),
    Link {
        link_on: String,
        to: String,
    },
}

/// Records in `file` that the project runs with the `links` of this host. Fails if it lacks one of another host.
pub fn claim(file: &Path, links: &BTreeMap<String, String>, host: &str) -> Result<()> {
    let noted: BTreeMap<String, Claim> = match fs::read(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => BTreeMap::new(),
        read => serde_json::from_slice(&read?)?,
    };
    for (path, claim) in &noted {
        if let Claim::Link { link_on, to } = claim
            && link_on != host
            && resolved(path) != resolved(to)
        {
            bail!("{path}: {}: {to}", ProjectFailure::NoSymlink);
        }
    }
    let claimed: BTreeMap<String, Claim> = links
        .iter()
        .map(|(link, to)| (link.clone(), Claim::Link { link_on: host.to_owned(), to: to.clone() }))
        .collect();
    // A full volume must not keep the project from starting.
    if claimed != noted
        && let Err(failure) = files::write_atomic(file, &serde_json::to_vec(&claimed)?, 0o600)
    {
        tracing::warn!(%failure, "cannot note the links that lead into the volume");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_that_lacks_a_link_into_the_volume_does_not_start_on_another_folder() {
        let root = tempfile::tempdir().unwrap();
        let [file, link, real] =
            ["hosts", "data", "real"].map(|it| root.path().join(it).display().to_string());
        let links: BTreeMap<String, String> = [(link.clone(), real.clone())].into();
        fs::write(&file, r#"{"/uploads": "b"}"#).unwrap();
        claim(file.as_ref(), &links, "a").unwrap();
        fs::create_dir_all(format!("{link}/stale")).unwrap();
        assert!(claim(file.as_ref(), &BTreeMap::new(), "b").is_err());
        fs::rename(&link, &real).unwrap();
        std::os::unix::fs::symlink(real, link).unwrap();
        claim(file.as_ref(), &links, "b").unwrap();
    }
}
