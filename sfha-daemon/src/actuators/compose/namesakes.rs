//! Other projects with the same name.
//!
//! Compose knows a container by the names of its project and service, and the project's name is that of its folder:
//! `/srv/shop/docker` and `/srv/mail/docker` would replace, stop and remove each other's containers. sfha does not rename
//! a project, because its volumes have that name.

use std::fs;
use std::io;

use super::Project;
use super::model::Model;
use crate::io::docker;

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
        let others = of_services.into_iter().filter(|it| !self.has_created(it));
        let others: Vec<(String, bool)> =
            others.map(|it| (it.folder().to_owned(), it.state.running)).collect();
        let own = self.folder.clone();
        // Another project's folder may be on a share that does not answer.
        let clash = tokio::task::spawn_blocking(move || {
            others.into_iter().find(|(folder, is_running)| is_elsewhere(folder, *is_running, &own))
        });
        Ok(match clash.await? {
            Some((folder, _)) => Namesakes::Clash(folder),
            None if !orphans.is_empty() && orphans.iter().all(|it| self.has_created(it)) => {
                Namesakes::OwnOrphans
            }
            None => Namesakes::Harmless,
        })
    }
}

/// Whether a container that was started from `folder` is of another project than that in `own`.
fn is_elsewhere(folder: &str, is_running: bool, own: &str) -> bool {
    match fs::canonicalize(folder) {
        Ok(folder) => fs::canonicalize(own).is_ok_and(|own| own != folder),
        // Stopped containers whose folder is gone are those of this project, before it was moved.
        Err(_) => is_running,
    }
}
