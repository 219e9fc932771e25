//! Why a Compose project has failed, and what to do about its containers.

use sfha_proto::status::{ContainerProblem, ProjectFailure, ServiceStatus};

use crate::text::t;

/// Translates the parts of a reason that sfha has written. Docker's own words stay as they are.
pub fn reason(text: &str) -> String {
    let part = |part: &str| match part.into() {
        ProjectFailure::NoDocker => t!("project-no-docker"),
        ProjectFailure::NoCompose => t!("project-no-compose"),
        ProjectFailure::Unreadable => t!("project-unreadable"),
        ProjectFailure::TimedOut => t!("project-timed-out"),
        ProjectFailure::OldControlGroups => t!("project-old-cgroups"),
        ProjectFailure::NameTaken => t!("project-name-taken"),
        ProjectFailure::NothingRuns => t!("project-nothing-runs"),
        ProjectFailure::Escaped => t!("project-escaped"),
        ProjectFailure::DataElsewhere => t!("project-data-elsewhere"),
        ProjectFailure::NoSymlink => t!("project-no-symlink"),
        ProjectFailure::NotMounted => t!("project-not-mounted"),
        ProjectFailure::DamagedApproval => t!("project-damaged-approval"),
        ProjectFailure::DamagedRecord => t!("project-damaged-record"),
        ProjectFailure::NoControlGroup => t!("project-no-cgroup"),
        ProjectFailure::Other(text) => text,
    };
    Vec::from_iter(text.split(": ").map(part)).join(": ")
}

/// What an operator can do about the containers of a project that do not run.
pub fn remedy(service: &ServiceStatus) -> Option<String> {
    let name = service.name.as_str();
    let has = |problem| service.container_problems.values().any(|it| *it == problem);
    if has(ContainerProblem::DockerStopped) {
        Some(t!("service-containers-docker-stopped"))
    } else if has(ContainerProblem::NoImage) {
        Some(t!("service-containers-no-image", name = name))
    } else if has(ContainerProblem::NotInProject) {
        Some(t!("service-containers-not-in-project"))
    } else if has(ContainerProblem::Stopped) {
        Some(t!("service-containers-stopped", name = name))
    } else {
        has(ContainerProblem::Removed).then(|| t!("service-containers-removed", name = name))
    }
}
