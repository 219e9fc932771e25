//! Adds a service once its new VIP works. Added at once, it would stop, and wait for an address that may never come.

use sfha_proto::operation::OperationProblem::{Cancelled, NoAddress};
use sfha_proto::status::VipState;

use super::{Facts, IDLE_TIMEOUT, Runner, STEP_TIMEOUT, Verdict};
use crate::state::operation::Addition;

impl Runner {
    pub(super) fn add(&mut self, facts: &Facts<'_>, task: &Addition) -> Verdict {
        let Some(vip) = facts.status.vips.iter().find(|it| it.name == task.vip) else {
            return Verdict::Fail(Cancelled, Vec::new());
        };
        if vip.state == VipState::Active && vip.problem.is_none() {
            return Verdict::Finish(Some((*task.command).clone()));
        }
        let is_tried = vip.state == VipState::Acquiring && facts.elapsed < STEP_TIMEOUT;
        self.wait(facts, !is_tried, IDLE_TIMEOUT, Verdict::Fail(NoAddress, Vec::new()))
    }
}
