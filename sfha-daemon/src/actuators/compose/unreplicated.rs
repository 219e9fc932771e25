//! Folders that a replicated project writes to outside its volume, such as one that a new Compose file has added.
//!
//! A file in the volume records on which host the project last ran with each such folder. Another host would start the
//! project on an empty folder.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};
use sfha_drivers::volume::is_data_elsewhere;
use sfha_proto::status::ProjectFailure;

use super::data::is_of_node;
use super::mounts::resolved;
use crate::storage::files;

/// The host on which a path was used last.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Claim {
    Folder(String),
    Link { link_on: String, to: String },
}

/// Records in `file` that the project runs with the `folders` of this host. Fails if this host has nothing in a folder
/// that another host has used, unless `local_data` says that each node is meant to have its own.
///
/// The `links` lead into the volume on this host, and are recorded too. A host that lacks a recorded link fails even
/// with `local_data`: it would have other files in the link's place, or none.
pub fn claim(
    file: &Path,
    folders: &[String],
    links: &BTreeMap<String, String>,
    host: &str,
    local_data: bool,
) -> Result<()> {
    let noted: BTreeMap<String, Claim> = match fs::read(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => BTreeMap::new(),
        read => serde_json::from_slice(&read?)?,
    };
    let folders =
        folders.iter().filter(|it| it.starts_with('/') && !is_of_node(it, "/var/lib/docker") && !local_data);
    let mut claimed =
        BTreeMap::from_iter(folders.map(|folder| (folder.clone(), Claim::Folder(host.to_owned()))));
    for (path, claim) in &noted {
        match claim {
            Claim::Folder(other)
                if claimed.contains_key(path) && is_data_elsewhere(other, host, || has_nothing(path)) =>
            {
                bail!("{path}: {}: {other}", ProjectFailure::DataElsewhere);
            }
            Claim::Link { link_on, to } if link_on != host && resolved(path) != resolved(to) => {
                bail!("{path}: {}: {to}", ProjectFailure::NoSymlink);
            }
            _ => {}
        }
    }
    claimed.extend(
        links
            .iter()
            .map(|(link, to)| (link.clone(), Claim::Link { link_on: host.to_owned(), to: to.clone() })),
    );
    // A full volume must not keep the project from starting.
    if claimed != noted
        && let Err(failure) = files::write_atomic(file, &serde_json::to_vec(&claimed)?, 0o600)
    {
        tracing::warn!(%failure, "cannot note which host has the folders that are not replicated");
    }
    Ok(())
}

fn has_nothing(path: &str) -> bool {
    fs::read_dir(path)
        .map_or_else(|error| error.kind() != ErrorKind::NotADirectory, |mut it| it.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_host_starts_on_an_empty_folder_unless_that_is_meant() {
        let root = tempfile::tempdir().unwrap();
        let (file, folder) = (root.path().join("hosts"), root.path().join("uploads"));
        let starts = |host, local_data| {
            claim(&file, &[folder.display().to_string()], &[].into(), host, local_data).is_ok()
        };
        assert!(starts("a", false) && !starts("b", false));
        fs::create_dir(&folder).unwrap();
        assert!(!starts("b", false) && starts("a", false));
        assert!(starts("b", true) && starts("b", false) && !starts("a", false));
        fs::write(folder.join("copied by hand"), "").unwrap();
        assert!(starts("a", false));
    }

    #[test]
    fn a_host_that_lacks_a_link_into_the_volume_does_not_start_on_another_folder() {
        let root = tempfile::tempdir().unwrap();
        let [file, link, real] =
            ["hosts", "data", "real"].map(|it| root.path().join(it).display().to_string());
        let links = [(link.clone(), real.clone())].into();
        claim(file.as_ref(), &[], &links, "a", false).unwrap();
        fs::create_dir_all(format!("{link}/stale")).unwrap();
        for local_data in [false, true] {
            assert!(claim(file.as_ref(), std::slice::from_ref(&link), &[].into(), "b", local_data).is_err());
        }
        fs::rename(&link, &real).unwrap();
        std::os::unix::fs::symlink(real, link).unwrap();
        claim(file.as_ref(), &[], &links, "b", false).unwrap();
    }
}
