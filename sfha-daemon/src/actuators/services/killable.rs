//! Which control groups end with a service, and why `sfha-guard` cannot end some services.

use std::path::PathBuf;

use sfha_core::config::ServiceKind;

use super::processes;
use crate::actuators::compose::Project;
use crate::actuators::dockerd;
use crate::io::cgroups::{folder, root};
use crate::io::systemd::{Part, Systemd, SystemdError};

/// Why the guard cannot end all of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gap {
    /// The unit has no processes by which it can be ended: a mount, a timer, …
    Kind,
    /// `Type=oneshot`: what it did stays when its processes are gone.
    Oneshot,
    /// Its processes only control a container, which runs elsewhere.
    Container,
    /// Processes of it run in another control group, as after `PAMName=` or `su -`.
    Escaped,
    /// No process runs in its control group.
    NoProcesses,
    /// The kernel cannot kill a whole control group: it is older than 5.14, or has only version 1 of them.
    Kernel,
}

impl Gap {
    /// As in the diagnosis of `sfha doctor`.
    #[must_use]
    pub fn code(self) -> &'static str {
        match self {
            Self::Kind => "kind",
            Self::Oneshot => "oneshot",
            Self::Container => "container",
            Self::Escaped => "escaped",
            Self::NoProcesses => "no-processes",
            Self::Kernel => "kernel",
        }
    }
}

/// Programs that have a container run outside of their own control group. The engines do so, too: their containers
/// go on when they are killed.
const CONTAINER_CLIENTS: [&str; 12] = [
    "dockerd",
    "containerd",
    "docker",
    "docker-compose",
    "podman",
    "podman-compose",
    "nerdctl",
    "ctr",
    "lxc-start",
    "machinectl",
    "systemd-run",
    "virsh",
];

/// `conmon` of a podman that did not get `--cgroups=split`.
const CONTAINER_MONITOR: &str = "conmon";

/// The folders of all control groups of a unit and of what systemd stops along with it. They need not exist.
pub async fn groups(systemd: &Systemd, unit: &str) -> Result<Result<Vec<PathBuf>, Gap>, SystemdError> {
    Ok(folders(&systemd.parts(unit).await?))
}

fn folders(parts: &[Part]) -> Result<Vec<PathBuf>, Gap> {
    root().ok_or(Gap::Kernel)?;
    let containers = match parts.first().map(|it| ServiceKind::of(&it.unit)) {
        Some(ServiceKind::Compose(location)) => Vec::from_iter(Project::at(location).group_folders()),
        Some(ServiceKind::Docker) => dockerd::group_folders(),
        _ => Vec::new(),
    };
    Ok(judge(parts)?.iter().filter_map(|group| folder(group)).chain(containers).collect())
}

/// As [`groups`] for a service that runs, if the guard can end all of it now.
pub fn running_groups(parts: &[Part]) -> Result<Vec<PathBuf>, Gap> {
    let groups = folders(parts)?;
    if parts.iter().any(|part| part.runs && is_client(part)) {
        return Err(Gap::Container);
    }
    if !processes::foreign_groups(parts).is_empty() {
        return Err(Gap::Escaped);
    }
    check(&groups).map(|()| groups)
}

/// Whether the guard can kill these groups.
fn check(groups: &[PathBuf]) -> Result<(), Gap> {
    let there: Vec<&PathBuf> = groups.iter().filter(|group| group.exists()).collect();
    if there.iter().any(|group| !group.join("cgroup.kill").exists()) {
        return Err(Gap::Kernel);
    }
    if there.is_empty() { Err(Gap::NoProcesses) } else { Ok(()) }
}

/// Whether a unit has a container run elsewhere, by its commands or its processes.
pub(super) fn is_client(part: &Part) -> bool {
    // At its start, such a podman is in the unit's own group for a moment.
    let keeps_inside = match ServiceKind::of(&part.unit) {
        ServiceKind::Compose(_) | ServiceKind::Docker => true,
        ServiceKind::Systemd | ServiceKind::Ocf(_) => part.commands.iter().any(|command| is_split(command)),
    };
    part.commands.iter().any(|command| runs_container(command))
        || (!keeps_inside && processes::of_part(part).into_iter().any(is_client_process))
}

pub(super) fn is_client_process(pid: u32) -> bool {
    processes::name(pid)
        .is_some_and(|name| CONTAINER_CLIENTS.contains(&name.as_str()) || name == CONTAINER_MONITOR)
}

/// Whether a stop command acts on a container or another unit, rather than on the unit's own processes.
pub(super) fn stops_outside(command: &[String]) -> bool {
    words(command).map(name).any(|word| word == "systemctl" || CONTAINER_CLIENTS.contains(&word))
}

/// Whether the kernel can kill whole control groups.
#[must_use]
pub fn kernel_can_kill() -> bool {
    root().is_some_and(|root| root.join("system.slice/cgroup.kill").exists())
}

/// The groups of a unit, which is the first part, and of what stops along with it.
fn judge(parts: &[Part]) -> Result<Vec<String>, Gap> {
    let mut groups = Vec::new();
    for (number, part) in parts.iter().enumerate() {
        // What does not run now can still be started by hand, and stops along then.
        let counts = number == 0 || part.runs;
        match &part.service_type {
            Some(_) if only_joins_others(part) => {}
            Some(kind) if kind == "oneshot" && counts => return Err(Gap::Oneshot),
            Some(_) if counts && part.commands.iter().any(|command| runs_container(command)) => {
                return Err(Gap::Container);
            }
            Some(_) if counts && part.opens_session => return Err(Gap::Escaped),
            Some(_) => groups.push(part.group.clone()),
            None if part.unit.ends_with(".target") => {}
            None if number == 0 || (part.runs && part.unit.ends_with(".mount")) => return Err(Gap::Kind),
            None => {}
        }
    }
    match parts.first() {
        Some(first) if groups.is_empty() && first.service_type.is_some() => Err(Gap::Oneshot),
        _ if groups.is_empty() => Err(Gap::Kind),
        _ => Ok(groups),
    }
}

/// A service that does nothing itself but have others stop along with it, as Debian's `postgresql.service`.
fn only_joins_others(part: &Part) -> bool {
    let does_nothing = |command: &Vec<String>| command.first().is_some_and(|program| name(program) == "true");
    part.service_type.as_deref() == Some("oneshot") && part.commands.iter().all(does_nothing)
}

/// A shell has its commands in one argument.
fn words(command: &[String]) -> impl Iterator<Item = &str> {
    command.iter().flat_map(|argument| argument.split([' ', ';', '&', '|', '\n']))
}

fn runs_container(command: &[String]) -> bool {
    let client = words(command).find(|word| CONTAINER_CLIENTS.contains(&name(word)));
    client.is_some_and(|client| name(client) != "podman" || !is_split(command))
}

/// Then podman runs the container inside the control group of the unit.
fn is_split(command: &[String]) -> bool {
    command.iter().any(|argument| argument.contains("--cgroups=split"))
}

fn name(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn service(unit: &str, kind: &str, command: &str) -> Part {
        Part {
            unit: unit.to_owned(),
            runs: true,
            service_type: Some(kind.to_owned()),
            commands: vec![command.split(' ').map(str::to_owned).collect()],
            group: format!("/system.slice/{unit}"),
            ..Part::default()
        }
    }

    fn other(unit: &str) -> Part {
        Part { unit: unit.to_owned(), runs: true, ..Part::default() }
    }

    fn stopped(part: Part) -> Part {
        Part { runs: false, ..part }
    }

    #[test]
    fn a_service_is_covered_with_all_that_stops_along() {
        let nginx = || service("nginx.service", "forking", "/usr/sbin/nginx -g daemon;");
        let joins = || service("postgresql.service", "oneshot", "/bin/true");
        let main =
            || service("postgresql@15-main.service", "forking", "/usr/bin/pg_ctlcluster 15-main start");
        let oneshot = || service("route.service", "oneshot", "/sbin/ip route add 192.0.2.0/24");
        let container = |command| service("app.service", "simple", command);
        let group = |part: Part| part.group;
        for (parts, expected) in [
            (vec![nginx()], Ok(vec![group(nginx())])),
            (vec![stopped(nginx())], Ok(vec![group(nginx())])),
            (vec![joins(), main()], Ok(vec![group(main())])),
            (vec![joins()], Err(Gap::Oneshot)),
            (vec![oneshot()], Err(Gap::Oneshot)),
            (vec![nginx(), oneshot()], Err(Gap::Oneshot)),
            (vec![nginx(), stopped(oneshot())], Ok(vec![group(nginx()), group(oneshot())])),
            (vec![nginx(), other("nginx.socket"), other("x.timer")], Ok(vec![group(nginx())])),
            (vec![nginx(), other("srv.mount")], Err(Gap::Kind)),
            (vec![other("srv.mount")], Err(Gap::Kind)),
            (vec![other("x.timer")], Err(Gap::Kind)),
            (vec![other("app.target"), nginx()], Ok(vec![group(nginx())])),
            (vec![other("app.target")], Err(Gap::Kind)),
            (vec![container("/usr/bin/docker run --rm app")], Err(Gap::Container)),
            (vec![container("/usr/sbin/dockerd -H fd://")], Err(Gap::Container)),
            (vec![stopped(container("/usr/bin/containerd"))], Err(Gap::Container)),
            (vec![nginx(), container("/usr/bin/dockerd")], Err(Gap::Container)),
            (vec![container("/usr/bin/app /run/containerd/containerd.sock")], Ok(vec![group(container(""))])),
            (vec![container("/bin/sh -c cd /srv;docker compose up")], Err(Gap::Container)),
            (vec![container("/usr/bin/podman run --cgroups=no-conmon app")], Err(Gap::Container)),
            (vec![container("/usr/bin/podman run --cgroups=split app")], Ok(vec![group(container(""))])),
            (vec![Part { opens_session: true, ..nginx() }], Err(Gap::Escaped)),
            (vec![], Err(Gap::Kind)),
        ] {
            assert_eq!(judge(&parts), expected, "{parts:#?}");
        }
    }

    #[test]
    fn groups_without_processes_or_without_a_way_to_kill_them_are_not_covered() {
        let folder = tempfile::tempdir().unwrap();
        let (gone, group) = (folder.path().join("gone"), folder.path().join("group"));
        assert_eq!(check(std::slice::from_ref(&gone)), Err(Gap::NoProcesses));
        fs::create_dir(&group).unwrap();
        assert_eq!(check(&[gone.clone(), group.clone()]), Err(Gap::Kernel));
        fs::write(group.join("cgroup.kill"), "").unwrap();
        assert_eq!(check(&[gone, group]), Ok(()));
    }
}
