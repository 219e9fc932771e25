//! The first choice of the wizard "Protect" on a server with several projects: protect all of them together.

use sfha_core::config::ServiceKind;
use sfha_proto::protect::ProtectParams;

use super::*;

/// The value of this choice, which cannot be mistaken for the name of a unit.
pub const ALL: &str = "all:projects";

/// Offers the choice if several new projects run, or if one runs beside several that are already protected.
pub fn choice(app: &App) -> Option<Choice> {
    let status = app.feed.status.as_ref().filter(|it| it.nodes.len() >= MIN_NODES && !app.demo)?;
    let found = app.wizards.loaded.found.candidates.iter();
    let count = found.filter(|it| it.running && Sort::of(&it.unit) == Sort::Project).count();
    let protected = status.services.iter().filter(|it| ServiceKind::of(&it.unit).project().is_some()).count();
    (count > 1 || (count == 1 && protected > 1)).then(|| Choice::new(ALL, t!("protect-all", count = count)))
}

pub fn is_chosen(wizard: &Wizard) -> bool {
    wizard.text(Name::Target) == ALL
}

pub fn fields(app: &App) -> Vec<Field> {
    let mut choices = vec![Choice { value: None, label: t!("protect-any-vip") }];
    let vips = app.feed.status.iter().flat_map(|status| &status.vips);
    choices.extend(vips.map(|vip| Choice::new(&vip.name, format!("{} ({})", vip.name, vip.address))));
    vec![
        Field::choice(Name::Address, t!("field-vip"), t!("hint-protect-vip"), choices, None),
        Field::text(Name::Folders, t!("field-projects"), t!("hint-projects")).optional(),
        settings::exclude_field(&[]),
        Field::text(Name::Size, t!("field-size"), t!("hint-protect-size")).optional(),
    ]
}

/// The job that protects all projects; `None` if the operator has chosen a single service.
pub fn job(wizard: &Wizard, dry_run: bool) -> Option<Job> {
    is_chosen(wizard).then(|| {
        Job::ProtectServer(ProtectParams {
            folders: list(&wizard.text(Name::Folders)),
            with: wizard.value(Name::Address),
            size_bytes: values::size(&wizard.text(Name::Size)).ok(),
            exclude: list(&wizard.text(Name::Exclude)),
            dry_run,
            ..ProtectParams::default()
        })
    })
}
