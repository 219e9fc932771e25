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

/// What Compose would do to the containers that have the project's name.
#[derive(Debug, PartialEq, Eq)]
pub enum Namesakes {
    /// Nothing, unless it is told to remove orphans.
    Harmless,
    /// There are orphans, and sfha has created all of them for services that the project has lost since.
    OwnOrphans,
    /// It would replace a container of the project in this folder.
    Clash(String),
}

impl Project {
    pub(super) async fn namesakes(&self, model: &Model) -> io::Result<Namesakes> {
        let all = docker::containers_of_name(model.name()).await?;
        let (of_services, orphans): (Vec<_>, Vec<_>) =
            all.iter().partition(|it| model.has_service(it.service()));
        let is_elsewhere = |it: &&Container| match fs::canonicalize(it.folder()) {
            Ok(folder) => fs::canonicalize(&self.folder).is_ok_and(|own| own != folder),
            // Stopped containers whose folder is gone are those of this project, before it was moved.
            Err(_) => it.state.running,
        };
        Ok(match of_services.into_iter().filter(|it| !self.has_created(it)).find(is_elsewhere) {
            Some(other) => Namesakes::Clash(other.folder().to_owned()),
            None if !orphans.is_empty() && orphans.iter().all(|it| self.has_created(it)) => {
                Namesakes::OwnOrphans
            }
            None => Namesakes::Harmless,
        })
    }
}
