//! Decides what the state of one container means for the others, and for its project. This module does no IO.

use sfha_proto::status::{ContainerProblem, ProjectFailure};

use super::plan::{Need, Until};

/// The state of a container, or of a Compose service that has none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    /// It has done its job.
    Done,
    Runs,
    /// It waits for a service that may yet come up.
    Pending,
    /// It is restarting or unhealthy, and may recover.
    Troubled(ContainerProblem),
    /// It waits for a service that is broken or does not start.
    Blocked,
    /// Its owner has stopped or removed it.
    Left(ContainerProblem),
    /// It waits for its data or its image, or for a service that does.
    Lacking(ContainerProblem),
    /// With the reason.
    Broken(ContainerProblem, String),
}

impl Standing {
    pub fn problem(&self) -> Option<ContainerProblem> {
        match self {
            Self::Done | Self::Runs => None,
            Self::Pending | Self::Blocked => Some(ContainerProblem::Waiting),
            Self::Troubled(it) | Self::Left(it) | Self::Lacking(it) | Self::Broken(it, _) => Some(it.clone()),
        }
    }

    /// How much it matters, if a service has several containers.
    pub fn weight(&self) -> u8 {
        match self {
            Self::Done => 0,
            Self::Runs => 1,
            Self::Pending | Self::Blocked | Self::Troubled(_) => 2,
            Self::Left(_) | Self::Lacking(_) => 3,
            Self::Broken(..) => 4,
        }
    }
}

/// Why a project has failed, if it has. A failure stops all its containers, so none may be at work. A restart or
/// a move would not bring back what the owner has stopped, nor what lacks its data.
pub fn failure<'a>(all: impl IntoIterator<Item = (&'a str, &'a Standing)>) -> Option<String> {
    let mut reason = None;
    for (service, standing) in all {
        match standing {
            Standing::Done | Standing::Blocked => {}
            Standing::Broken(_, why) => reason = reason.or_else(|| Some(format!("{service}: {why}"))),
            _ => return None,
        }
    }
    reason.or_else(|| Some(ProjectFailure::NothingRuns.to_string()))
}

/// What a service that has yet to start knows about one that it needs.
pub struct Dependency<'a> {
    pub need: Need<'a>,
    /// `None` if it is started by the same call of Compose.
    pub standing: Option<Standing>,
    /// It is healthy or has completed, as the need asks.
    pub is_met: bool,
}

/// Why a service does not start yet. One that `has_served` with its image does not wait for what will not come, as
/// after a boot of a plain server. The start of the project `is_late` when most of its time is over.
pub fn wait(dependencies: &[Dependency<'_>], has_served: bool, is_late: bool) -> Option<Standing> {
    let one = |Dependency { need, standing, is_met }: &Dependency<'_>| {
        let unless_optional = |standing| need.is_required.then_some(standing);
        match standing {
            Some(Standing::Lacking(_)) => unless_optional(Standing::Lacking(ContainerProblem::Waiting)),
            Some(Standing::Pending) => Some(Standing::Pending),
            _ if need.until == Until::Started || *is_met => None,
            None | Some(Standing::Runs) => Some(Standing::Pending),
            Some(Standing::Troubled(ContainerProblem::Restarting)) if !(is_late && has_served) => {
                unless_optional(Standing::Pending)
            }
            _ => unless_optional(Standing::Blocked).filter(|_| !has_served),
        }
    };
    let rank = |it: &Standing| (it.weight(), *it == Standing::Blocked);
    dependencies.iter().filter_map(one).max_by_key(rank)
}

#[cfg(test)]
mod tests {
    use super::Standing::{Blocked, Done, Pending, Runs};
    use super::*;

    const STOPPED: Standing = Standing::Left(ContainerProblem::Stopped);
    const NO_DATA: Standing = Standing::Lacking(ContainerProblem::NoData);
    const WAITS: Standing = Standing::Lacking(ContainerProblem::Waiting);
    const RESTARTING: Standing = Standing::Troubled(ContainerProblem::Restarting);

    fn broken() -> Standing {
        Standing::Broken(ContainerProblem::Failed, "exited (1)".into())
    }

    #[test]
    fn a_project_only_fails_if_that_stops_nothing_and_could_help() {
        for (other, expected) in [
            (Runs, None),
            (RESTARTING, None),
            (Pending, None),
            (STOPPED, None),
            (NO_DATA, None),
            (Done, Some("job: exited (1)")),
            (Blocked, Some("job: exited (1)")),
            (broken(), Some("job: exited (1)")),
        ] {
            assert_eq!(failure([("job", &broken()), ("web", &other)]).as_deref(), expected, "{other:?}");
        }
        assert_eq!(failure([("job", &Done)]), Some(ProjectFailure::NothingRuns.to_string()));
    }

    #[test]
    fn what_has_served_waits_for_data_but_not_for_a_broken_neighbour() {
        use Until::{Completed, Healthy, Started};
        // The answers are for a new service, for one that has served, and for the same late in the start.
        for (until, standing, is_met, expected) in [
            (Started, None, false, [None, None, None]),
            (Started, Some(broken()), false, [None, None, None]),
            (Started, Some(Pending), false, [Some(Pending), Some(Pending), Some(Pending)]),
            (Started, Some(NO_DATA), false, [Some(WAITS), Some(WAITS), Some(WAITS)]),
            (Healthy, None, false, [Some(Pending), Some(Pending), Some(Pending)]),
            (Healthy, Some(Runs), true, [None, None, None]),
            (Healthy, Some(RESTARTING), false, [Some(Pending), Some(Pending), None]),
            (
                Healthy,
                Some(Standing::Troubled(ContainerProblem::Unhealthy)),
                false,
                [Some(Blocked), None, None],
            ),
            (Healthy, Some(STOPPED), false, [Some(Blocked), None, None]),
            (Completed, Some(Runs), false, [Some(Pending), Some(Pending), Some(Pending)]),
            (Completed, Some(Done), true, [None, None, None]),
            (Completed, Some(broken()), false, [Some(Blocked), None, None]),
        ] {
            let need = Need { service: "db", until, is_required: true };
            let all = [Dependency { need, standing: standing.clone(), is_met }];
            let found =
                [(false, false), (true, false), (true, true)].map(|(served, late)| wait(&all, served, late));
            assert_eq!(found, expected, "{until:?} {standing:?}");
        }
    }

    #[test]
    fn an_optional_need_is_only_waited_for_while_all_goes_well() {
        for (standing, expected) in
            [(Runs, Some(Pending)), (RESTARTING, None), (NO_DATA, None), (broken(), None)]
        {
            let need = Need { service: "db", until: Until::Healthy, is_required: false };
            let all = [Dependency { need, standing: Some(standing), is_met: false }];
            assert_eq!(wait(&all, false, false), expected);
        }
    }
}
