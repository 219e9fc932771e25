//! Other projects with the same name.
//!
//! Compose knows a container by the names of its project and service, and the project's name is that of its folder:
//! `/srv/shop/docker` and `/srv/mail/docker` would replace, stop and remove each other's containers. sfha does not rename
//! a project, because its volumes have that name.

use std::fs;
use std::io;

use super::Project;
use super::model::Model;
use crate::io::docker::{self, Container};

/// What Compose would do to containers that are not the project's.
#[derive(Debug, PartialEq, Eq)]
pub enum Namesakes {
    None,
    /// It would take them for orphans.
    Orphans,
    /// It would replace a container of the project in this folder.
    Clash(String),
}

impl Project {
    pub(super) async fn namesakes(&self, model: &Model) -> io::Result<Namesakes> {
        let mut all = docker::containers_of_name(model.name()).await?;
        all.retain(|it| !self.has_created(it));
        let is_elsewhere = |it: &&Container| match fs::canonicalize(it.folder()) {
            Ok(folder) => fs::canonicalize(&self.folder).is_ok_and(|own| own != folder),
            // Stopped containers whose folder is gone are those of this project, before it was moved.
            Err(_) => it.state.running,
        };
        Ok(match all.iter().filter(|it| model.has_service(it.service())).find(is_elsewhere) {
            Some(other) => Namesakes::Clash(other.folder().to_owned()),
            None if all.iter().all(|it| model.has_service(it.service())) => Namesakes::None,
            None => Namesakes::Orphans,
        })
    }
}
