//! Finds the containers of this node that publish ports, and that no service covers.

use std::collections::BTreeSet;
use std::time::Duration;

use sfha_core::ClusterState;
use sfha_core::config::ServiceKind;
use sfha_proto::status::PublishedPorts;
use tokio::sync::watch;

use crate::clock;
use crate::engine::event_loop::CoreHandle;
use crate::io::docker::{self, Listed};
use crate::io::systemd::Systemd;

const INTERVAL: Duration = Duration::from_secs(5);

/// With this label set to `true`, an operator says that a container is meant to stay on its node.
const STAYS_LABEL: &str = "sfha.stays";

/// All nodes get the list, so it is limited to this many containers, each with this many addresses.
const MAX_CONTAINERS: usize = 64;
const MAX_ADDRESSES: usize = 16;

/// How a service may come to run containers.
enum Cover {
    /// The folder of a Compose project.
    Project(String),
    /// A command that starts a unit. It does not tell for certain which containers are its own.
    Command(String),
    /// Docker itself, or an OCF agent for it, whose containers cannot be told from others.
    All,
}

/// Runs as long as the list has a reader.
pub async fn follow(core: CoreHandle, systemd: Systemd, found: watch::Sender<PublishedPorts>) {
    while !found.is_closed() {
        clock::pause(INTERVAL).await;
        // If Docker or systemd does not answer, the last list stays.
        if let Ok(now) = look(&core.state(), &systemd).await {
            found.send_replace(now);
        }
    }
}

async fn look(state: &ClusterState, systemd: &Systemd) -> anyhow::Result<PublishedPorts> {
    // A question on Docker's socket would start a Docker that does not run.
    let is_wanted = !state.vips.is_empty() && std::path::Path::new(docker::SOCKET).exists();
    if !is_wanted || systemd.active_state(docker::UNIT).await? != "active" {
        return Ok(PublishedPorts::new());
    }
    let (containers, mut covers) = (docker::list_of_running().await?, Vec::new());
    let mut units = Vec::new();
    for service in state.services.values() {
        match ServiceKind::of(&service.unit) {
            ServiceKind::Compose(project) => covers.push(Cover::Project(project.folder)),
            ServiceKind::Ocf(agent) => covers.extend(agent.contains("docker").then_some(Cover::All)),
            ServiceKind::Docker => covers.push(Cover::All),
            ServiceKind::Systemd => units.extend(service.units()),
        }
    }
    if !uncovered(&containers, &covers).is_empty() {
        for unit in units {
            let running = systemd.parts(unit).await?.into_iter().filter(|it| it.runs);
            covers.extend(running.flat_map(|it| it.commands).map(|it| Cover::Command(it.join(" "))));
        }
    }
    Ok(uncovered(&containers, &covers))
}

fn uncovered(containers: &[Listed], covers: &[Cover]) -> PublishedPorts {
    let is_settled =
        |it: &Listed| it.label(STAYS_LABEL) == "true" || covers.iter().any(|cover| cover.includes(it));
    let with_ports = containers.iter().filter(|it| !is_settled(it)).map(|it| {
        let reachable = BTreeSet::from_iter(it.published().filter(|it| !it.ip().is_loopback()));
        (it.name().to_owned(), BTreeSet::from_iter(reachable.into_iter().take(MAX_ADDRESSES)))
    });
    with_ports.filter(|(_, ports)| !ports.is_empty()).take(MAX_CONTAINERS).collect()
}

impl Cover {
    fn includes(&self, container: &Listed) -> bool {
        match self {
            Self::Project(folder) => container.folder() == folder,
            Self::Command(line) => {
                let has = |wanted: &str| {
                    line.split([' ', '=', ';'])
                        .any(|it| it == wanted || it.rsplit('/').next() == Some(wanted))
                };
                let runs_compose = has("docker-compose") || (has("docker") && has("compose"));
                has("dockerd")
                    || (runs_compose && !container.folder().is_empty())
                    || (has("docker") && (has(container.name()) || has(&container.image)))
            }
            Self::All => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn app(labels: &Value, address: &str) -> Listed {
        let ports = json!([{"IP": address, "PrivatePort": 80, "PublicPort": 8080, "Type": "tcp"}, {"PrivatePort": 443}]);
        from_value(json!({"Id": "1", "Names": ["/proxy/app", "/app"], "Image": "org/web:2", "ImageID": "2",
                          "State": "running", "Labels": labels, "Ports": ports}))
        .unwrap()
    }

    #[test]
    fn a_container_is_listed_unless_a_service_or_its_owner_accounts_for_it() {
        let (plain, of_project) =
            (&json!({}), &json!({"com.docker.compose.project.working_dir": "/srv/app"}));
        let command = |line: &str| Some(Cover::Command(line.to_owned()));
        for (case, labels, address, cover, is_listed) in [
            ("docker run", plain, "0.0.0.0", None, true),
            ("the loopback", plain, "127.0.0.1", None, false),
            ("the label", &json!({"sfha.stays": "true"}), "0.0.0.0", None, false),
            ("its project", of_project, "0.0.0.0", Some(Cover::Project("/srv/app".into())), false),
            ("another project", of_project, "0.0.0.0", Some(Cover::Project("/srv/wiki".into())), true),
            ("a unit with its name", plain, "0.0.0.0", command("/usr/bin/docker run --name=app x"), false),
            ("a unit with its image", plain, "0.0.0.0", command("/usr/bin/docker run org/web:2"), false),
            ("a unit of another container", plain, "0.0.0.0", command("/usr/bin/docker start -a db"), true),
            ("a unit without Docker", plain, "0.0.0.0", command("/usr/bin/app"), true),
            ("a unit with Compose", of_project, "0.0.0.0", command("/usr/bin/docker compose up"), false),
            ("no project of that unit", plain, "0.0.0.0", command("/usr/bin/docker compose up"), true),
            ("Docker itself", plain, "0.0.0.0", command("/usr/sbin/dockerd -H fd://"), false),
        ] {
            let expected = if is_listed { json!({"app": ["0.0.0.0:8080"]}) } else { json!({}) };
            assert_eq!(json!(uncovered(&[app(labels, address)], cover.as_slice())), expected, "{case}");
        }
    }
}
