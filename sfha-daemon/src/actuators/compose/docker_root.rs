//! Makes replicated Docker volumes usable on a node whose `data-root` differs from that of their source.
//!
//! A replicated folder has the same path on all nodes. If Docker looks elsewhere, sfha puts a symbolic
//! link there. Unlike a Docker volume with other options, a link suits every version of Compose, and
//! still works once sfha has given the project back.

use std::io::ErrorKind;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::{fs, io};

use super::data::anonymous_in;
use super::model::Model;
use super::mounts::resolved;
use crate::io::docker::Info;

/// A link that this node lacks.
pub struct Link {
    /// The folder in which this node's Docker looks for the Docker volume.
    pub own: String,
    pub replicated: String,
}

pub async fn missing_links(model: &Model, info: &Info, replicated: &[String]) -> io::Result<Vec<Link>> {
    let link = |folder: &String| {
        let (_, name) = folder.strip_suffix("/_data")?.rsplit_once("/volumes/")?;
        let is_named = model.section("volumes").any(|(key, _)| model.volume_name(key) == name);
        let own = info.folder_of_volume(name);
        let is_needed = (is_named || anonymous_in(model, folder).is_some()) && !replicated.contains(&own);
        is_needed.then(|| Link { own, replicated: folder.clone() })
    };
    let all = Vec::from_iter(replicated.iter().filter_map(link));
    let missing = || all.into_iter().filter(|it| resolved(&it.own) != resolved(&it.replicated)).collect();
    Ok(tokio::task::spawn_blocking(missing).await?)
}

impl Link {
    /// Whether the link's place is free or an empty folder, so that the link would hide nothing. This function blocks.
    pub fn hides_nothing(&self) -> bool {
        match fs::symlink_metadata(&self.own) {
            Ok(found) => found.is_dir() && fs::read_dir(&self.own).is_ok_and(|mut it| it.next().is_none()),
            Err(error) => error.kind() == ErrorKind::NotFound,
        }
    }

    /// Creates the link, in place of an empty folder if there is one. The kernel refuses to remove a folder with files.
    pub fn create(&self) -> io::Result<()> {
        match fs::remove_dir(&self.own) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => Path::new(&self.own).parent().map_or(Ok(()), fs::create_dir_all)?,
        }
        symlink(&self.replicated, &self.own)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn only_a_volume_of_the_project_is_linked_and_never_over_files() {
        let root = tempfile::tempdir().unwrap();
        let at = |path: &str| root.path().join(path).display().to_string();
        let info = serde_json::from_value(json!({"CgroupDriver": "", "DockerRootDir": at("here")})).unwrap();
        let model = Model::of(json!({"volumes": {"db": {"name": "db"}}}));
        let replicated = ["there/volumes/db/_data", "there/volumes/other/_data"].map(at);
        let missing = async || missing_links(&model, &info, &replicated).await.unwrap();
        let [link] = &missing().await[..] else { panic!("one link is missing") };
        assert!(link.hides_nothing());

        let old = at("here/volumes/db/_data/old");
        [&old, &replicated[0]].into_iter().for_each(|it| fs::create_dir_all(it).unwrap());
        assert!(!link.hides_nothing() && link.create().is_err());
        fs::remove_dir(old).unwrap();
        assert!(link.hides_nothing());
        link.create().unwrap();
        assert!(missing().await.is_empty());
    }
}
