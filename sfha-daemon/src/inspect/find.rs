//! Finds what an operator may want to protect on this node.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::Result;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use sfha_core::ClusterState;
use sfha_core::config::{ServiceKind, compose, replicas, spelled};
use sfha_proto::inspect::Candidate;
use tokio::time::timeout;

use super::DOCKER_TIMEOUT;
use crate::actuators::compose::outline::Outline;
use crate::io::systemd::{Listed, Systemd};
use crate::io::{cgroups, docker};

mod names;
mod ports;

use ports::Ports;

/// A project without containers is found one level below these.
const PROJECT_ROOTS: [&str; 2] = ["/srv", "/opt"];

const OWN_UNITS: &str = "/etc/systemd/system";

/// A folder below these in which a unit works is taken for its own.
const APPLICATION_ROOTS: [&str; 3] = ["/srv", "/opt", "/var/www"];

/// What these have in `/var/lib` is temporary, or belongs to the package.
const WITHOUT_DATA: [&str; 6] = ["apache2", "haproxy", "httpd", "nginx", "unbound", "varnish"];

/// What the cluster already has.
#[derive(Serialize, Deserialize)]
pub struct Taken {
    names: BTreeSet<String>,
    units: BTreeSet<String>,
}

impl Taken {
    pub fn of(state: &ClusterState) -> Self {
        Self {
            names: state
                .services
                .keys()
                .chain(state.vips.keys())
                .chain(state.checks.keys())
                .cloned()
                .collect(),
            units: state.services.values().flat_map(|it| it.units()).cloned().collect(),
        }
    }

    /// Returns a free name for a unit as `service.add` takes it. That name is taken from then on.
    pub fn take_name(&mut self, unit: &str) -> String {
        let name = names::propose(unit, &self.names);
        self.names.insert(name.clone());
        name
    }
}

pub async fn candidates(mut taken: Taken) -> Result<Vec<Candidate>> {
    let ports = Ports::read();
    let (projects, others) = tokio::join!(projects(&taken, &ports), databases_and_units(&taken, &ports));
    let mut all = [projects, others?].concat();
    for candidate in &mut all {
        candidate.name = taken.take_name(&candidate.unit);
    }
    Ok(all)
}

async fn projects(taken: &Taken, ports: &Ports) -> Vec<Candidate> {
    // sfha runs projects through this socket only. The service `docker` has all of them.
    if !Path::new(docker::SOCKET).exists() || taken.units.contains(sfha_core::config::docker::UNIT) {
        return Vec::new();
    }
    let containers = timeout(DOCKER_TIMEOUT, docker::containers_of_all_projects()).await;
    let containers = containers.ok().and_then(Result::ok).unwrap_or_default();
    let below_roots = PROJECT_ROOTS.iter().flat_map(fs::read_dir).flatten().flatten();
    let below_roots = below_roots
        .flat_map(|it| it.path().into_os_string().into_string())
        .filter(|it| !names::is_put_aside(it));
    let mut folders: Vec<String> =
        containers.iter().map(|it| it.folder().to_owned()).chain(below_roots).collect();
    let protected = taken.units.iter().filter_map(|it| ServiceKind::of(it).project());
    let mut seen: BTreeSet<_> = protected.flat_map(|it| fs::canonicalize(it.folder)).collect();
    folders
        .retain(|it| compose::unit(it).is_some() && fs::canonicalize(it).is_ok_and(|real| seen.insert(real)));
    let each = folders.iter().map(async |folder| {
        let own: Vec<_> = containers.iter().filter(|it| it.folder() == folder).collect();
        let Outline { published, data } = timeout(DOCKER_TIMEOUT, Outline::of(folder, &own)).await.ok()??;
        let running: Vec<_> = own.iter().filter(|it| it.state.running).collect();
        let mut open: Vec<_> = running.iter().flat_map(|it| it.published()).collect();
        // With `network_mode: host`.
        open.extend(
            running
                .iter()
                .filter_map(|it| cgroups::of_process(it.state.pid))
                .flat_map(|it| ports.of_group(&it)),
        );
        Some(Candidate {
            unit: format!("{}{folder}", compose::PREFIX),
            running: !running.is_empty(),
            check: ports.check(&open).await,
            data: data.into_iter().collect(),
            ..ports::listening_on(&[published, open].concat())
        })
    });
    ranked(join_all(each).await.into_iter().flatten().collect())
}

async fn databases_and_units(taken: &Taken, ports: &Ports) -> Result<Vec<Candidate>> {
    let is_wanted = |unit: &str| !names::is_of_system(unit) && !taken.units.contains(unit);
    let listed = Systemd::default().services(&own_units(), is_wanted).await?;
    let (protected, listed): (Vec<_>, Vec<_>) =
        listed.iter().partition(|it| it.known_as.iter().any(|name| taken.units.contains(name)));
    let mut servers = sfha_drivers::installed();
    servers.retain(|unit| !taken.units.contains(unit) && !protected.iter().any(|it| it.unit == *unit));
    let databases = servers.iter().map(|unit| {
        let open =
            listed.iter().find(|it| it.is_running && it.unit == *unit).map(|it| ports.of_group(&it.group));
        let mut candidate = ports::listening_on(open.as_deref().unwrap_or_default());
        // The driver of PostgreSQL has it listen on all addresses.
        candidate.bound_to_node &= replicas::postgresql_cluster(unit).is_none();
        // A driver watches its server, and knows its data.
        Candidate { unit: spelled(unit, true), running: open.is_some(), ..candidate }
    });
    let units = listed.iter().filter(|it| !servers.contains(&it.unit)).map(async |it| {
        let open = ports.of_group(&it.group);
        Candidate {
            unit: it.unit.clone(),
            running: it.is_running,
            check: ports.check(&open).await,
            data: data_of(it, "/var/lib".as_ref()),
            ..ports::listening_on(&open)
        }
    });
    Ok([ranked(databases.collect()), ranked(join_all(units).await)].concat())
}

/// Those that the administrator has written. They are offered even while they are stopped, as after a removal.
fn own_units() -> Vec<String> {
    let files = fs::read_dir(OWN_UNITS).into_iter().flatten().flatten();
    let names = files
        .filter(|it| it.file_type().is_ok_and(|it| it.is_file()))
        .flat_map(|it| it.file_name().into_string());
    // systemd refuses a question about a template, or about "app (copy).service".
    names.filter(|it| it.ends_with(".service") && sfha_core::unit::whole_name(it).is_some()).collect()
}

fn ranked(mut all: Vec<Candidate>) -> Vec<Candidate> {
    all.sort_by_key(|it| (!it.running, it.ports.is_empty(), it.bound_to_node, it.unit.clone()));
    all
}

/// Without links: with `DynamicUser=`, the folder is in `/var/lib/private`.
fn data_of(unit: &Listed, var_lib: &Path) -> Vec<String> {
    let mut folders = unit.state_folders.clone();
    if folders.is_empty() {
        // An alias may have the folder's name: MariaDB is also `mysql.service`.
        let stems = unit.known_as.iter().filter_map(|it| it.strip_suffix(".service"));
        folders.extend(stems.flat_map(|stem| match stem.split_once('@') {
            Some((program, instance)) => vec![format!("{program}/{}", instance.replacen('-', "/", 1))],
            None => vec![stem.to_owned(), stem.trim_end_matches("-server").to_owned()],
        }));
    }
    folders.retain(|it| !WITHOUT_DATA.contains(&it.as_str()));
    let is_own = |it: &&String| {
        Path::new(it)
            .parent()
            .is_some_and(|above| APPLICATION_ROOTS.iter().any(|root| above.starts_with(root)))
    };
    folders.extend(unit.work_folders.iter().filter(is_own).cloned());
    let real = folders.iter().flat_map(|it| fs::canonicalize(var_lib.join(it))).filter(|it| it.is_dir());
    let mut real: Vec<_> = real.collect();
    real.sort();
    real.dedup_by(|inner, outer| inner.starts_with(outer));
    real.iter().map(|it| it.display().to_string()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_data_of_a_unit_is_its_state_directory_or_the_folder_of_its_name() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path().canonicalize().unwrap();
        for folder in ["mysql", "nginx", "grafana", "app/files", "postgresql/13/main"] {
            fs::create_dir_all(root.join(folder)).unwrap();
        }
        for (names, declared, expected) in [
            ("mariadb.service mysql.service", "", "mysql"),
            ("grafana-server.service", "", "grafana"),
            ("grafana.service", "app/files app", "app"),
            ("postgresql@13-main.service", "", "postgresql/13/main"),
            ("nginx.service", "", ""),
        ] {
            let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
            let unit = Listed { known_as: words(names), state_folders: words(declared), ..Listed::default() };
            assert_eq!(
                data_of(&unit, &root).join(" ").replace(&format!("{}/", root.display()), ""),
                expected
            );
        }
    }
}
