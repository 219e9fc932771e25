//! The first choices of the wizard "Protect" on a server with containers: Docker itself, or all its projects.

use sfha_core::config::ServiceKind;
use sfha_proto::protect::ProtectParams;

use super::*;

/// The values of these choices, which cannot be mistaken for the names of units.
const DOCKER: &str = "all:docker";
const PROJECTS: &str = "all:projects";

/// The first choice is what `sfha protect` does. A cluster that has services of single projects keeps them by default.
pub fn choices(app: &App) -> Vec<Choice> {
    let status = app.feed.status.as_ref().filter(|it| it.nodes.len() >= MIN_NODES && !app.demo);
    let Some(status) = status else { return Vec::new() };
    let found = &app.wizards.loaded.found;
    let new = found.candidates.iter().filter(|it| it.running && Sort::of(&it.unit) == Sort::Project).count();
    let protected = status.services.iter().filter(|it| ServiceKind::of(&it.unit).project().is_some()).count();
    let docker = found.containers.filter(|it| *it > 0);
    let docker = docker.map(|count| Choice::new(DOCKER, t!("protect-all-docker", count = count)));
    let projects = (new > 1 || (new == 1 && protected > 1))
        .then(|| Choice::new(PROJECTS, t!("protect-all", count = new)));
    if protected == 0 { [docker, projects] } else { [projects, docker] }.into_iter().flatten().collect()
}

/// The choice that the form opens with, if it is one of these. A conversion is never proposed.
pub fn proposed(app: &App) -> Option<String> {
    let has_projects = app
        .feed
        .status
        .iter()
        .flat_map(|it| &it.services)
        .any(|it| ServiceKind::of(&it.unit).project().is_some());
    choices(app).into_iter().next()?.value.filter(|it| it != DOCKER || !has_projects)
}

pub fn is_chosen(wizard: &Wizard) -> bool {
    [DOCKER, PROJECTS].contains(&wizard.text(Name::Target).as_str())
}

pub fn fields(app: &App, chosen: &str) -> Vec<Field> {
    let mut choices = vec![Choice { value: None, label: t!("protect-any-vip") }];
    let vips = app.feed.status.iter().flat_map(|status| &status.vips);
    choices.extend(vips.map(|vip| Choice::new(&vip.name, format!("{} ({})", vip.name, vip.address))));
    let folders = match chosen {
        DOCKER => Field::text(Name::Include, t!("field-include"), t!("hint-include")),
        _ => Field::text(Name::Folders, t!("field-projects"), t!("hint-projects")),
    };
    vec![
        Field::choice(Name::Address, t!("field-vip"), t!("hint-protect-vip"), choices, None),
        folders.optional(),
        settings::exclude_field(&[]),
        Field::text(Name::Size, t!("field-size"), t!("hint-protect-size")).optional(),
    ]
}

/// The job that protects the server; `None` if the operator has chosen a single service.
pub fn job(wizard: &Wizard, dry_run: bool) -> Option<Job> {
    let whole = wizard.text(Name::Target) == DOCKER;
    is_chosen(wizard).then(|| {
        Job::ProtectServer(ProtectParams {
            folders: list(&wizard.text(Name::Folders)),
            with: wizard.value(Name::Address),
            address: None,
            size_bytes: values::size(&wizard.text(Name::Size)).ok(),
            exclude: list(&wizard.text(Name::Exclude)),
            each: !whole,
            whole,
            include: list(&wizard.text(Name::Include)),
            dry_run,
        })
    })
}
