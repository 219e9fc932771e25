//! Replaces the services of single projects with the service `docker`. The projects only stop once.
//!
//! Between the two changes of the state, no service has the projects, so their node runs this operation to one of its two
//! ends: the service `docker` starts them, or they start without sfha.

use std::collections::BTreeMap;

use sfha_proto::operation::OperationProblem::{Cancelled, NoAddress, NotConverted, NotResumed, Refused};
use sfha_proto::status::{ServiceState, ServiceStatus, VipState};

use super::{Facts, Order, Runner, STEP_TIMEOUT, TROUBLE_TIMEOUT, Verdict};
use crate::config::ServiceKind;
use crate::state::command::Command;
use crate::state::operation::{Conversion, ConversionStep as Step, Precopy, Task};

fn has_settled(service: &ServiceStatus) -> bool {
    service.stopped || matches!(service.state, ServiceState::Active | ServiceState::Failed)
}

impl Runner {
    pub(super) fn convert(&mut self, facts: &Facts<'_>, task: &Conversion) -> Verdict {
        let go_to = |step| Verdict::Advance(Task::Convert(Conversion { step, ..task.clone() }), None);
        let create = |starts| Verdict::Do(Order::CreateContainers { units: task.projects.clone(), starts });
        let is_busy = task.releasing(facts.state).any(|it| it == task.node)
            || task.replaced.iter().any(|it| facts.core.local_services().contains(it));
        match (&task.step, &self.answer) {
            (Step::Precopy(_), Some(Err(_))) => Verdict::Fail(Refused, Vec::new()),
            (Step::Precopy(recorded), _) => self.precopy_both(facts, task, recorded),
            _ if !facts.state.nodes.contains_key(&task.node) => {
                Verdict::Fail(NotResumed, vec![facts.state.node_name(task.node)])
            }
            // However long that node is away, only its return brings the containers back.
            _ if task.node != facts.core.me() || is_busy => Verdict::Wait,
            (Step::GiveUp, None) => create(true),
            (Step::GiveUp, Some(_)) => Verdict::Fail(NotConverted, vec![facts.state.node_name(task.node)]),
            (_, Some(Err(_))) => go_to(Step::GiveUp),
            (Step::Create, None) => create(false),
            (Step::Create, Some(Ok(()))) => go_to(Step::HandBack),
            (Step::HandBack, _) if task.releasing(facts.state).next().is_some() => {
                self.wait(facts, true, TROUBLE_TIMEOUT, go_to(Step::GiveUp))
            }
            (Step::HandBack, _) => Verdict::Finish(Some((*task.command).clone())),
        }
    }

    fn precopy_both(&mut self, facts: &Facts<'_>, task: &Conversion, recorded: &Precopy) -> Verdict {
        let replaced = || facts.status.services.iter().filter(|it| task.replaced.contains(&it.name));
        let here = facts.state.node_name(task.node);
        let has_left = |it: &ServiceStatus| {
            it.holder.as_ref().is_some_and(|node| *node != here)
                || facts.state.copies.get(&it.name).is_some_and(|it| it.primary != task.node)
        };
        if replaced().any(has_left) || !facts.core.has_daemon(task.node) || facts.state.maintenance {
            return Verdict::Fail(Cancelled, Vec::new());
        }
        let with = |step, projects| Task::Convert(Conversion { step, projects, ..task.clone() });
        let advance = |precopy| with(Step::Precopy(precopy), Vec::new());
        let is_down = |name: &String| {
            facts.status.vips.iter().any(|it| it.name == *name && it.state != VipState::Active)
        };
        let lacks_address =
            matches!(&*task.command, Command::AddService { service, .. } if service.with.iter().any(is_down));
        match self.precopy(facts, recorded, (&task.command, &BTreeMap::new()), advance) {
            Verdict::Finish(_) if lacks_address => {
                self.wait(facts, true, TROUBLE_TIMEOUT, Verdict::Fail(NoAddress, Vec::new()))
            }
            // As after a reboot, which has deleted what the node knew of its projects.
            Verdict::Finish(_) if !replaced().all(has_settled) => {
                self.wait(facts, true, STEP_TIMEOUT, Verdict::Fail(Cancelled, Vec::new()))
            }
            Verdict::Finish(_) if let Ok((removal, _)) = facts.state.without(&task.replaced) => {
                let units = replaced().filter(|it| !it.stopped).map(|it| it.unit.clone());
                let projects = units.filter(|it| ServiceKind::of(it).project().is_some()).collect();
                Verdict::Advance(with(Step::Create, projects), Some(removal))
            }
            // This order also reports why the services cannot be removed.
            Verdict::Finish(_) | Verdict::Do(_) => Verdict::Do(Order::PrecopyBoth(Box::new(task.clone()))),
            verdict => verdict,
        }
    }
}
