//! Stacks of a manager such as Portainer. It runs Compose in its own container, so the labels of a stack name files that
//! the host does not have.
//!
//! sfha cannot run such a stack. A copy of its file under another name would start on new, empty Docker volumes.

use std::collections::BTreeMap;
use std::path::Path;

use sfha_core::refusal::invalid;
use sfha_proto::Failure;

use super::model::Model;
use super::{Project, inputs};
use crate::io::docker::{self, Container};
use crate::storage::files;

impl Project {
    /// Refuses a folder that only the labels of a running stack name.
    pub(super) async fn check_not_managed(&self) -> Result<(), Failure> {
        let mut all = docker::containers(&self.folder).await.unwrap_or_default();
        all.retain(|it| it.state.running && !self.has_created(it));
        files::off_loop(move || all.iter().find(|it| lacks_files(it)).map_or(Ok(()), |it| Err(refusal(it))))
            .await
    }

    /// Refuses a copy of a stack that is still in its manager's hands.
    pub(super) async fn check_not_copied(&self, model: &Model) -> Result<(), Failure> {
        let all = docker::containers_of_all_projects().await.unwrap_or_default();
        let (own, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| it.folder() == self.folder);
        let mut stacks = BTreeMap::<String, Vec<Container>>::new();
        for container in others {
            stacks.entry(name_of(&container).to_owned()).or_default().push(container);
        }
        let name = model.name().to_owned();
        stacks.retain(|other, stack| match *other == name {
            true => stack.iter().any(|it| model.has_service(it.service())),
            // A project that has run beside the stack is a second instance, with data of its own.
            false => is_twin(stack, model) && (own.is_empty() || !runs(stack)),
        });
        let check = move || {
            // Stopped containers of this name whose folder is gone are those of this project, before it was moved.
            stacks.retain(|other, it| *other != name || runs(it) || Path::new(it[0].folder()).exists());
            let mut firsts = stacks.values().filter_map(|it| it.first());
            firsts.find(|it| lacks_files(it)).map_or(Ok(()), |it| Err(refusal(it)))
        };
        files::off_loop(check).await
    }
}

fn runs(stack: &[Container]) -> bool {
    stack.iter().any(|it| it.state.running)
}

fn name_of(container: &Container) -> &str {
    container.label("com.docker.compose.project")
}

fn refusal(container: &Container) -> Failure {
    invalid("folder", container.folder(), "project-of-manager").with("name", name_of(container))
}

/// The folder itself may exist: Docker creates it on the host for a mount such as `./data`. This function blocks.
fn lacks_files(container: &Container) -> bool {
    let folder = Path::new(container.folder());
    let mut used = container.label("com.docker.compose.project.config_files").split(',');
    !used.any(|it| folder.join(it).is_file())
        && !inputs::project_files(folder).iter().any(|it| inputs::is_usual(it))
}

/// Whether the project has the services and images of a `stack`, but would not use one of its Docker volumes.
fn is_twin(stack: &[Container], model: &Model) -> bool {
    let is_unused = |name: &String| model.section("volumes").all(|(key, _)| model.volume_name(key) != *name);
    let mut volumes =
        stack.iter().flat_map(|it| it.mounts.iter().flatten()).filter_map(|it| it.name.as_ref());
    stack.iter().all(|it| model.has_service(it.service()) && model.image_of(it.service()) == it.image_name())
        && volumes.any(is_unused)
}
