//! Hands the containers of single projects to the service that replaces theirs.

use futures_util::future::try_join_all;
use sfha_drivers::volume::dockerd::{OF_PROJECTS, forget_running, note_running};
use sfha_proto::Failure;
use tracing::warn;

use crate::actuators::compose::Project;
use crate::error::internal;
use crate::io::docker;

/// Creates the containers of the projects with these `units`, and notes them as meant to run. With `starts`, no service
/// will start them, so this function does.
///
/// # Errors
/// `internal`: Docker does not answer, or the record cannot be written.
pub async fn take_projects(units: &[String], starts: bool) -> Result<(), Failure> {
    let take = async {
        docker::wait_for_start().await;
        let projects = Vec::from_iter(units.iter().filter_map(|it| Project::of(it)));
        let ids = try_join_all(projects.iter().map(Project::create_unconfined)).await?.concat();
        if !starts {
            return note_running(OF_PROJECTS, &ids);
        }
        for id in &ids {
            if let Err(error) = docker::start(id).await {
                warn!(container = id, %error, "cannot start the container");
            }
        }
        forget_running(OF_PROJECTS)
    };
    take.await.map_err(|error| internal("create the containers", &*error))
}
