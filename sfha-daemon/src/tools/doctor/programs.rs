//! The programs and Compose projects that sfha runs as root, and whether other users can change them.

use std::collections::BTreeSet;
use std::path::PathBuf;

use sfha_config::local::HookTarget;
use sfha_config::{Config, Context};
use sfha_core::config::replicas::Driver;
use sfha_core::config::resources::{Configured, Probe};

use crate::actuators::compose::Project;
use crate::io::ownership::writable_by_others;
use crate::storage::config_file;
use crate::storage::paths::Paths;

/// The files and folders that give other users that power.
pub fn gather(paths: &Paths) -> BTreeSet<PathBuf> {
    let read = config_file::read(paths, &Context::default()).ok().flatten();
    let Some(config) = read.and_then(|(_, checked)| checked.config) else { return BTreeSet::new() };
    let projects =
        config.shared.services.values().filter_map(|it| Project::of(&it.service.unit)?.writable_by_others());
    run_as_root(&config).iter().filter_map(|it| writable_by_others(it.as_ref())).chain(projects).collect()
}

fn run_as_root(config: &Config) -> Vec<String> {
    let Configured { services, checks, vips, .. } = Configured::from(&config.shared);
    let drivers = services.into_values().filter_map(|service| match service.replicas?.driver {
        Driver::Program(path) => Some(path),
        Driver::Postgresql | Driver::Redis | Driver::Volume => None,
    });
    let checks = checks.into_values().filter_map(|check| match check.probe {
        Probe::Program { command, user: None } => Some(command),
        _ => None,
    });
    let hooks = config.local.hooks.iter().filter_map(|hook| match &hook.target {
        HookTarget::Program { command, user: None } => Some(command.clone()),
        _ => None,
    });
    let carriers = vips.into_values().filter_map(|vip| vip.via_options.get("program").cloned());
    checks
        .chain(hooks)
        .filter_map(|command| command.into_iter().next())
        .chain(drivers)
        .chain(carriers)
        .collect()
}
