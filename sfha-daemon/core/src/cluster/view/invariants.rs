//! What holds after every turn, whatever the events were. A daemon that breaks one of these ends, and so releases everything.

use super::View;
use crate::cluster::local::holding::Phase;
use crate::cluster::membership::standing::Standing;

impl View<'_> {
    pub(crate) fn assert_invariants(&self) {
        let rounds = &self.membership.rounds;
        assert!(
            !rounds.is_confirmed() || rounds.is_in_step(),
            "resources are given out before the members agree"
        );
        assert!(!rounds.is_in_step() || self.ledger.is_agreed(), "the members agree without a ledger");
        assert!(
            !rounds.is_established() || !self.state.is_provisional(),
            "commands change a state that no disk gets"
        );
        if let Standing::Out(cause) = self.membership.standing()
            && !self.membership.may_hold()
        {
            for (name, hold) in self.local.held.iter() {
                let is_ending =
                    matches!(hold.phase, Phase::Releasing { .. }) || self.local.leases.has_ended(name);
                assert!(is_ending, "{name} is still renewed on a node that is out: {cause:?}");
            }
        }
    }
}
