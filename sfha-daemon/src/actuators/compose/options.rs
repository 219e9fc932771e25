//! Detects projects that were started with `-p`, `-f`, `--env-file`, `--profile` or variables of a shell. sfha passes
//! none of these to Compose, so it would run such a project on other Docker volumes, with other settings, or in part.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::Path;

use sfha_core::refusal::invalid;
use sfha_proto::Failure;

use super::model::Model;
use super::mounts::Mount;
use super::{Project, inputs, mounts};
use crate::io::docker::{self, Container};
use crate::storage::files;

impl Project {
    pub(super) async fn check_options(&self) -> Result<(), Failure> {
        let containers = self.started_by_hand().await?;
        if containers.is_empty() {
            return Ok(());
        }
        let model = self.checked_model().await?;
        files::off_loop(move || containers.iter().try_for_each(|it| check(it, &model))).await
    }

    /// The containers that run, or else the newest one, unless sfha has created them.
    async fn started_by_hand(&self) -> Result<Vec<Container>, Failure> {
        let mut all = docker::containers_of_all_projects()
            .await
            .or_else(docker::none_if_stopped)
            .map_err(|_| invalid("folder", &self.folder, "project-docker"))?;
        let folder = self.folder.clone();
        let real = files::off_loop(move || Ok(mounts::resolved(&folder))).await?;
        all.retain(|it| it.folder() == self.folder || it.folder() == real);
        if all.iter().any(|it| it.state.running) {
            all.retain(|it| it.state.running);
        } else {
            all.truncate(1);
        }
        all.retain(|it| !self.has_created(it));
        Ok(all)
    }
}

fn check(container: &Container, model: &Model) -> Result<(), Failure> {
    let (folder, variables) = (Path::new(container.folder()), &model.inputs.variables);
    let name = container.label("com.docker.compose.project");
    if name != model.name() {
        return Err(invalid("--project-name", name, "project-other-name"));
    }
    let used = container.label("com.docker.compose.project.config_files").replace(',', ":");
    if !used.is_empty() && !are_default(&used, variables.get("COMPOSE_FILE"), folder) {
        return Err(invalid("--file", &used, "project-other-files"));
    }
    let used = container.label("com.docker.compose.project.environment_file");
    let texts: Vec<_> = used.split(',').map(|file| inputs::content(&folder.join(file))).collect();
    let wanted = inputs::variables(&String::from_utf8_lossy(&texts.join(&b'\n')));
    if wanted.iter().any(|(name, value)| variables.get(name) != Some(value)) {
        return Err(invalid("--env-file", used, "project-other-variables"));
    }
    if container.state.running && !model.has_service(container.service()) {
        return Err(invalid("container", container.name.trim_start_matches('/'), "project-not-started"));
    }
    let changed = first_change(container, model).filter(|_| container.state.running);
    changed.map_or(Ok(()), |name| Err(invalid(container.service(), name, "project-other-value")))
}

/// Finds the first difference between a container and the project's files. Returns the name of a variable, or the
/// target of a writable mount.
fn first_change<'a>(container: &'a Container, model: &'a Model) -> Option<&'a str> {
    let service = model.service(container.service());
    // The versions of Compose differ in whether they double a `$`.
    let differs = |(name, used): &(&str, &str)| {
        service["environment"][*name].as_str().is_some_and(|it| it.replace('$', "") != used.replace('$', ""))
    };
    let is_elsewhere = |mount: &Mount<'_>| {
        let used = container
            .mounts
            .iter()
            .flatten()
            .find(|it| Path::new(&it.destination) == Path::new(mount.target));
        let source = mount.source.filter(|it| mount.is_written && it.starts_with('/'));
        source.zip(used).is_some_and(|(source, used)| {
            mounts::resolved(&source.replace("$$", "$")) != mounts::resolved(&used.source)
        })
    };
    let folder =
        || Some(mounts::list(&service["volumes"]).filter_map(Mount::read).find(is_elsewhere)?.target);
    container.variables().find(differs).map(|(name, _)| name).or_else(folder)
}

/// Whether Compose reads the `used` files by itself. Version 1 records paths as they were typed, so only names count.
fn are_default(used: &str, chosen: Option<&String>, folder: &Path) -> bool {
    fn names(list: &str) -> BTreeSet<&OsStr> {
        list.split(':').filter_map(|it| Path::new(it).file_name()).collect()
    }
    let files = inputs::project_files(folder);
    let usual: BTreeSet<_> =
        files.iter().filter(|it| inputs::is_usual(it)).filter_map(|it| it.file_name()).collect();
    let overrides =
        |names: &BTreeSet<&OsStr>| names.iter().any(|it| it.to_string_lossy().contains(".override."));
    match (names(used), chosen) {
        (used, Some(chosen)) => used == names(chosen),
        (used, None) => used.is_subset(&usual) && overrides(&used) == overrides(&usual),
    }
}
