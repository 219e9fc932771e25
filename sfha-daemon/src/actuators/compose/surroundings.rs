//! What a replicated project depends on outside its replicated folders.
//! The operator has to keep these things the same on all nodes.

use std::collections::BTreeMap;
use std::io;

use serde::{Deserialize, Serialize};
use sfha_proto::readiness::Obstacle;
use sha2::{Digest as _, Sha256};

use super::inputs::{self, Digest};
use super::model::Model;
use super::mounts::{self, is_inside};

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Surroundings {
    /// The mounted paths that lead into a replicated folder through a symbolic link, each with its real path.
    pub links: BTreeMap<String, String>,
    /// The digests of the files that Compose reads outside the replicated folders, such as an `env_file`.
    files: BTreeMap<String, Digest>,
}

impl Surroundings {
    pub async fn of(model: &Model, replicated: &[String]) -> io::Result<Self> {
        if replicated.is_empty() {
            return Ok(Self::default());
        }
        let devices = model.section("volumes").filter_map(|(_, it)| it["driver_opts"]["device"].as_str());
        let sources =
            model.mounts().filter_map(|it| it.source).chain(devices).filter(|it| it.starts_with('/'));
        let sources = Vec::from_iter(sources.map(|it| it.replace("$$", "$")));
        let files = Vec::from_iter(model.inputs.files.iter().map(|it| it.to_string_lossy().into_owned()));
        let replicated = replicated.to_vec();
        Ok(tokio::task::spawn_blocking(move || Self::read(&sources, &files, &replicated, &mounts::table()))
            .await?)
    }

    fn read(sources: &[String], files: &[String], replicated: &[String], table: &str) -> Self {
        let with_real = |path: &String| Some((path.clone(), mounts::local_path(path, table)?));
        let links = sources.iter().filter(|it| !is_inside(it, replicated)).filter_map(with_real);
        let files = files.iter().filter_map(with_real).filter(|(_, real)| !is_inside(real, replicated));
        Self {
            links: links.filter(|(_, real)| is_inside(real, replicated)).collect(),
            files: files.map(|(path, real)| (path, digest(&real))).collect(),
        }
    }

    /// Finds the first link or file that differs on this node. This function blocks.
    pub fn difference(&self, excluded: &[String]) -> Option<(Obstacle, String)> {
        if let Some((path, real)) =
            self.links.iter().find(|(path, real)| mounts::resolved(path) != mounts::resolved(real))
        {
            return Some((Obstacle::NoSymlink, format!("{path} -> {real}")));
        }
        let mut other = self
            .files
            .iter()
            .filter(|(path, wanted)| digest(path) != **wanted)
            .map(|(path, _)| mounts::resolved(path));
        other.find(|it| !is_inside(it, excluded)).map(|path| (Obstacle::OtherProject, path))
    }
}

fn digest(path: &str) -> Digest {
    Sha256::digest(inputs::content(path.as_ref())).into()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_missing_link_and_another_file_outside_the_replicated_folders_are_differences() {
        let root = tempfile::tempdir().unwrap();
        let at = |name: &str| mounts::resolved(&root.path().join(name).to_string_lossy());
        let (link, files) = (at("link"), [at("app/.env"), at("common.env")]);
        fs::create_dir(at("app")).unwrap();
        std::os::unix::fs::symlink(at("app"), &link).unwrap();
        let holder = Surroundings::read(&[link.clone(), at("app/data")], &files, &[at("app")], "");
        fs::write(&files[0], "A=1").unwrap();
        assert_eq!(holder.difference(&[]), None);

        fs::write(&files[1], "A=1").unwrap();
        assert_eq!(holder.difference(&[]), Some((Obstacle::OtherProject, at("common.env"))));
        assert_eq!(holder.difference(&files), None);

        fs::remove_file(&link).unwrap();
        assert_eq!(holder.difference(&[]), Some((Obstacle::NoSymlink, format!("{link} -> {}", at("app")))));
    }
}
