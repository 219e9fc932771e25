//! Why a Compose project has failed.

use sfha_proto::status::ProjectFailure;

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
        ProjectFailure::Replaced => t!("project-replaced"),
        ProjectFailure::Removed => t!("project-removed"),
        ProjectFailure::DataElsewhere => t!("project-data-elsewhere"),
        ProjectFailure::NoSymlink => t!("project-no-symlink"),
        ProjectFailure::NotMounted => t!("project-not-mounted"),
        ProjectFailure::DamagedApproval => t!("project-damaged-approval"),
        ProjectFailure::NoControlGroup => t!("project-no-cgroup"),
        ProjectFailure::Other(text) => text,
    };
    Vec::from_iter(text.split(": ").map(part)).join(": ")
}
