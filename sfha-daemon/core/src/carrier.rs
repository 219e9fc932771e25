//! One node's dealings with the provider of one VIP.
//!
//! ```text
//!   given to this node ─▶ Look ──elsewhere──▶ Assign ──▶ Poll … ─┐
//!                          ▲ └──here: again after `recheck`      │ done, or no answer
//!                          └─────────────────────────────────────┘
//! ```
//!
//! * Only the node to which the VIP is given assigns it, and only right after it has seen the address elsewhere. The old
//!   holder never unassigns: a late call would take the address from the next one.
//! * The VIP is acquired once the provider has accepted the move, so that a refusal starts no service.
//! * A node that knows the address to be routed to it keeps the VIP, whatever errors follow.
//! * All other nodes test their access now and then.
//! * Calls wait for the [`budget`].

pub mod budget;

use std::time::Duration;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use sfha_proto::carrier::{CarrierError, CarrierErrorKind, CarrierReport, CarrierState, Progress, Routed};

use self::budget::Budgets;
use crate::config::provider::Target;
use crate::ids::ActionId;
use crate::time::Time;

/// Time for a call that changes nothing.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a node that cannot reach the provider tries before another one may.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(3);

/// How long a node waits for a rate limit before the VIP may return to where it is routed. Hetzner asks for 5 s.
const RATE_LIMIT_TIMEOUT: Duration = Duration::from_secs(8);

/// Time from a move to the next check. A late call of the previous holder is most likely then.
const FIRST_RECHECK: Duration = Duration::from_secs(5);

const TEST_INTERVAL: Duration = Duration::from_secs(3600);

/// Longest pause after an error that may go away by itself, in units of [`Target::pace`].
const MAX_TEMPORARY_PAUSE: u32 = 8;

/// First and longest pause after other errors, in the same unit. Hetzner Robot blocks a server after three wrong logins.
const LASTING_PAUSES: (u32, u32) = (8, 64);

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProviderCall {
    /// Where is the address?
    Look,
    /// The same, and does the provider know this server?
    Test,
    Assign {
        seen: Routed,
    },
    Poll {
        ticket: String,
    },
}

impl ProviderCall {
    #[must_use]
    pub fn timeout(&self, target: &Target) -> Duration {
        if matches!(self, Self::Assign { .. }) { target.timeout } else { READ_TIMEOUT }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer {
    /// To [`ProviderCall::Look`] and [`ProviderCall::Test`]; `server` is this node.
    Seen {
        server: String,
        routed: Routed,
    },
    /// The same from a list of all addresses, in which the networks `here` are routed to this node.
    Listed {
        server: String,
        routed: Routed,
        here: Vec<IpNet>,
    },
    Moving(Progress),
}

pub type Outcome = Result<Answer, CarrierError>;

#[derive(Debug, Clone)]
pub struct Carrier {
    target: Target,
    report: CarrierReport,
    next: (Time, ProviderCall),
    running: Option<Running>,
    /// Set while the VIP is given to this node.
    claim: Option<Claim>,
    /// Failures since all was well.
    failures: u32,
    /// Not even a takeover calls the provider before this.
    quiet_until: Time,
    /// A move has failed. No test shows whether it would again, and each attempt interrupts the VIP. So the error stands
    /// until a move succeeds, the settings change or an operator asks for a test; a temporary one for an hour at most.
    is_refused: bool,
    /// Number of the last test that an operator asked for.
    wanted_test: u32,
}

#[derive(Debug, Clone)]
struct Running {
    id: ActionId,
    call: ProviderCall,
    deadline: Time,
    test: u32,
}

#[derive(Debug, Clone)]
struct Claim {
    /// Since when the address is known to be here, or this node tries to get it.
    since: Time,
    /// When it asked for a move last.
    asked: Time,
    has_arrived: bool,
    /// Moves asked for since then.
    attempts: u32,
    /// The provider has reported that the last move is done, and was not asked where the address is since.
    is_done: bool,
    /// The last move got no usable answer, and the provider was not asked where the address is since.
    is_open: bool,
    may_serve: bool,
    /// Requests since the VIP was given to this node.
    spent: u32,
}

impl Claim {
    fn new(may_serve: bool, now: Time) -> Self {
        let (has_arrived, is_done, is_open) = (false, false, false);
        Self { since: now, asked: now, has_arrived, attempts: 0, is_done, is_open, may_serve, spent: 0 }
    }

    fn restart(&mut self, has_arrived: bool, now: Time) {
        *self = Self { has_arrived, spent: self.spent, ..Self::new(self.may_serve, now) };
    }
}

impl Carrier {
    #[must_use]
    pub fn new(target: Target, now: Time) -> Self {
        let (report, next) = (CarrierReport::default(), (now, ProviderCall::Test));
        Self {
            target,
            report,
            next,
            running: None,
            claim: None,
            failures: 0,
            quiet_until: now,
            is_refused: false,
            wanted_test: 0,
        }
    }

    /// Other settings for the same address: it is still where it was.
    pub fn change_target(&mut self, target: Target, now: Time) {
        let old = std::mem::replace(&mut self.target, target);
        if (&old.options, &old.server) != (&self.target.options, &self.target.server) {
            self.running = None;
            self.succeeded(now, ProviderCall::Test);
        } else if self.is_settled() {
            self.next.0 = self.next.0.min(now + self.target.recheck);
        }
    }

    #[must_use]
    pub fn target(&self) -> &Target {
        &self.target
    }

    #[must_use]
    pub fn report(&self) -> &CarrierReport {
        &self.report
    }

    #[must_use]
    pub fn is_claimed(&self) -> bool {
        self.claim.is_some()
    }

    /// The address is known to be here, and the next call only checks that.
    fn is_settled(&self) -> bool {
        let has_arrived = self.claim.as_ref().is_some_and(|claim| claim.has_arrived);
        has_arrived && self.running.is_none() && self.next.1 == ProviderCall::Look
    }

    /// The VIP may be acquired.
    #[must_use]
    pub fn may_serve(&self) -> bool {
        self.claim.as_ref().is_some_and(|claim| claim.may_serve)
    }

    /// No node would do better: the VIP stays here until the provider answers.
    pub fn serve_anyway(&mut self) {
        if let Some(claim) = &mut self.claim {
            claim.may_serve = true;
        }
    }

    /// Another node has had the address routed to it.
    pub fn went_elsewhere(&mut self) {
        self.report.routed_here &= self.claim.is_some();
    }

    pub fn ask_for_test(&mut self, number: u32) {
        self.wanted_test = self.wanted_test.max(number);
    }

    /// The VIP is given to this node.
    pub fn claim(&mut self, now: Time) {
        self.claim = Some(Claim::new(self.report.routed_here, now));
        self.report.state = Some(CarrierState::Unknown);
        // A test that is running may show where the address was before its last holder moved it.
        self.running = None;
        self.next = (self.quiet_until.max(now), ProviderCall::Look);
    }

    /// The VIP is not this node's any more. The caller breaks off a call that is running.
    pub fn drop_claim(&mut self, now: Time) {
        (self.claim, self.running) = (None, None);
        (self.report.state, self.report.moved_in_ms) = (None, None);
        let is_well = self.report.error.is_none() && self.report.server.is_some();
        self.next = (if is_well { now + TEST_INTERVAL } else { self.next.0 }, ProviderCall::Test);
    }

    /// The same because of an obstacle.
    pub fn give_up(&mut self, now: Time) {
        self.is_refused |= self.claim.as_ref().is_some_and(|claim| claim.attempts > 0);
        self.drop_claim(now);
    }

    /// Why this node should leave the VIP to another one.
    #[must_use]
    pub fn obstacle(&self, now: Time) -> Option<CarrierErrorKind> {
        self.gives_up().filter(|(at, _)| *at <= now).map(|(_, kind)| kind)
    }

    fn gives_up(&self) -> Option<(Time, CarrierErrorKind)> {
        let (claim, kind) = (self.claim.as_ref()?, self.report.error.as_ref()?.kind);
        let patience = match kind {
            CarrierErrorKind::Locked | CarrierErrorKind::NotDone => self.target.timeout,
            CarrierErrorKind::Unreachable => UNREACHABLE_TIMEOUT,
            CarrierErrorKind::RateLimited => RATE_LIMIT_TIMEOUT,
            _ => Duration::ZERO,
        };
        let is_elsewhere = !self.report.routed_here && !claim.is_open;
        (is_elsewhere && self.running.is_none()).then(|| (claim.since + patience, kind))
    }

    /// Whether the next call waits for the quota. A move never does, nor a test that an operator has asked for.
    fn is_routine(&self, budgets: &Budgets) -> bool {
        match (&self.next.1, &self.claim) {
            (ProviderCall::Assign { .. }, _) => false,
            (ProviderCall::Test, _) if self.wanted_test > self.report.test => false,
            (call, Some(claim)) if !claim.has_arrived => {
                !budgets.has_reserve(&self.target, call, claim.spent)
            }
            _ => true,
        }
    }

    /// When the next call may be made.
    fn due(&self, budgets: &Budgets) -> Time {
        self.next.0.max(budgets.opens(self.target.via, self.is_routine(budgets)))
    }

    /// The order in which VIPs get to use the budget: moves, what leads to them, then the longest wait.
    #[must_use]
    pub fn rank(&self) -> (bool, bool, Time) {
        let is_wanted =
            self.claim.as_ref().is_some_and(|claim| !claim.has_arrived && !self.report.routed_here);
        (!matches!(self.next.1, ProviderCall::Assign { .. }), !is_wanted, self.next.0)
    }

    /// When there is something to do, after `now`.
    #[must_use]
    pub fn deadline(&self, budgets: &Budgets, now: Time) -> Time {
        let call = self.running.as_ref().map_or_else(|| self.due(budgets), |running| running.deadline);
        self.gives_up().map(|(at, _)| at).filter(|at| *at > now).map_or(call, |at| at.min(call))
    }

    /// The call to make now. `may_move`: this node has quorum, and there is no maintenance.
    pub fn call(
        &mut self,
        may_move: bool,
        budgets: &mut Budgets,
        id: impl FnOnce() -> ActionId,
        now: Time,
    ) -> Option<(ActionId, ProviderCall)> {
        if let Some(late) = self.running.as_ref().filter(|running| running.deadline <= now) {
            self.answered(late.id, Err(CarrierError::new(CarrierErrorKind::Unreachable, "timeout")), now);
        }
        let is_moving = matches!(self.next.1, ProviderCall::Assign { .. } | ProviderCall::Poll { .. });
        if self.running.is_none() && self.wanted_test > self.report.test && !is_moving {
            (self.next, self.is_refused) = ((now, ProviderCall::Test), false);
        }
        if self.running.is_some() || now < self.due(budgets) {
            return None;
        }
        if let (ProviderCall::Assign { .. }, Some(claim)) = (&self.next.1, &mut self.claim) {
            if !may_move {
                // What was seen is too old by the time that this node may act on it.
                let waited = (now - claim.since).clamp(self.target.pace(), self.target.recheck);
                self.next = (now + waited, ProviderCall::Look);
                return None;
            }
            if claim.attempts == 0 {
                claim.since = now;
            }
            (claim.attempts, claim.asked) = (claim.attempts + 1, now);
            claim.may_serve |= self.target.answers_when_routed();
            self.report.state = Some(CarrierState::Moving);
        }
        let (id, call) = (id(), self.next.1.clone());
        let requests = budgets.spend(&self.target, &call, self.is_routine(budgets), now);
        if let Some(claim) = &mut self.claim {
            claim.spent = claim.spent.saturating_add(requests);
        }
        let deadline = now + call.timeout(&self.target);
        self.running = Some(Running { id, call: call.clone(), deadline, test: self.wanted_test });
        Some((id, call))
    }

    pub fn answered(&mut self, id: ActionId, outcome: Outcome, now: Time) {
        let Some(Running { call, test, .. }) = self.running.take_if(|running| running.id == id) else {
            return;
        };
        if call == ProviderCall::Test {
            self.report.test = test;
        }
        match outcome {
            Ok(Answer::Seen { server, routed } | Answer::Listed { server, routed, .. }) => {
                self.seen(server, routed, now);
            }
            Ok(Answer::Moving(progress)) => self.progressed(progress, now),
            Err(error) => self.failed(&call, error, now),
        }
    }

    /// The call for another VIP has shown that these networks are routed to this node. That saves a check.
    pub fn listed(&mut self, server: &str, here: &[IpNet], now: Time) {
        let is_here = here.iter().any(|network| network.contains(&self.target.address));
        if is_here && self.is_settled() && self.report.server.as_deref() == Some(server) {
            self.arrived(now);
        }
    }

    fn arrived(&mut self, now: Time) {
        let Some(claim) = &mut self.claim else { return };
        if !claim.has_arrived {
            let took = now.ms_from(claim.since).unsigned_abs();
            self.report.moved_in_ms = (claim.attempts > 0).then_some(took);
            claim.restart(true, now);
        }
        claim.may_serve = true;
        self.report.state = Some(CarrierState::Here);
        let pause = (now - claim.since).max(FIRST_RECHECK).max(self.target.pace());
        self.succeeded(now + pause.min(self.target.recheck), ProviderCall::Look);
    }

    fn seen(&mut self, server: String, routed: Routed, now: Time) {
        if routed != Routed::Busy {
            self.report.routed_here = routed == Routed::To(server.clone());
        }
        self.report.server = Some(server);
        let Some(claim) = &mut self.claim else {
            if self.is_refused {
                self.is_refused = self.report.error.as_ref().is_some_and(|error| !error.kind.is_temporary());
                self.next = (now + TEST_INTERVAL, ProviderCall::Test);
            } else {
                self.succeeded(now + TEST_INTERVAL, ProviderCall::Test);
            }
            return;
        };
        if routed == Routed::Busy {
            return self.failed(&ProviderCall::Look, CarrierError::new(CarrierErrorKind::Locked, ""), now);
        }
        if self.report.routed_here {
            return self.arrived(now);
        }
        self.report.state = Some(CarrierState::Elsewhere);
        if claim.has_arrived {
            claim.restart(false, now);
            (self.report.diversions, self.report.moved_in_ms) = (self.report.diversions + 1, None);
            self.report.diverted_to =
                if let Routed::To(other) = &routed { Some(other.clone()) } else { None };
        }
        if std::mem::take(&mut claim.is_done) {
            return self.failed(&ProviderCall::Look, CarrierError::new(CarrierErrorKind::NotDone, ""), now);
        }
        // The move has not worked. Another node may try before this one does again.
        let is_late = std::mem::take(&mut claim.is_open) && now >= claim.since + UNREACHABLE_TIMEOUT;
        self.next = if is_late {
            (now + self.target.pace(), ProviderCall::Look)
        } else {
            (now, ProviderCall::Assign { seen: routed })
        };
    }

    fn progressed(&mut self, progress: Progress, now: Time) {
        let Some(claim) = &mut self.claim else { return };
        (claim.may_serve, self.report.routed_here) = (true, true);
        match progress {
            Progress::Done if self.target.answers_when_routed() => self.arrived(now),
            Progress::Done => (claim.is_done, self.next) = (true, (now, ProviderCall::Look)),
            Progress::Running(_) if now >= claim.asked + self.target.timeout => {
                (claim.is_done, self.next) = (true, (now + self.target.pace(), ProviderCall::Look));
            }
            Progress::Running(ticket) => {
                self.next = (now + self.target.pace(), ProviderCall::Poll { ticket })
            }
        }
    }

    fn succeeded(&mut self, at: Time, next: ProviderCall) {
        (self.failures, self.is_refused, self.report.error, self.next) = (0, false, None, (at, next));
        self.quiet_until = Time::default();
    }

    /// The call may have worked all the same, so the next one only reads.
    fn failed(&mut self, call: &ProviderCall, error: CarrierError, now: Time) {
        let is_move = matches!(call, ProviderCall::Assign { .. });
        let lacks_reads =
            error.kind == CarrierErrorKind::RateLimited && !is_move && self.target.moves_without_reads();
        if let Some(claim) = &mut self.claim {
            claim.is_open = is_move && error.kind == CarrierErrorKind::Unreachable;
            if lacks_reads && *call == ProviderCall::Look && !claim.has_arrived {
                self.next = (now, ProviderCall::Assign { seen: Routed::Nowhere });
                return;
            }
        }
        let is_refusal = match call {
            ProviderCall::Assign { .. } => !error.kind.is_temporary(),
            ProviderCall::Poll { .. } => error.kind == CarrierErrorKind::Refused,
            ProviderCall::Look | ProviderCall::Test => false,
        };
        self.report.routed_here &= !is_refusal;
        let asked = Duration::from_millis(error.retry_after_ms.unwrap_or_default()).min(TEST_INTERVAL);
        let at = now + self.pause(error.kind.is_temporary() && self.is_claimed()).max(asked);
        self.next = (at, if self.is_claimed() { ProviderCall::Look } else { ProviderCall::Test });
        let is_local = matches!(error.kind, CarrierErrorKind::Setting | CarrierErrorKind::Credentials);
        if !lacks_reads {
            self.quiet_until = if is_local || error.kind.is_temporary() { now + asked } else { at };
        }
        self.failures += 1;
        self.report.state = self.claim.as_ref().map(|_| match error.kind {
            CarrierErrorKind::Locked => CarrierState::Moving,
            CarrierErrorKind::NotDone => CarrierState::Elsewhere,
            _ => CarrierState::Unknown,
        });
        self.report.error = Some(error);
    }

    /// Doubles with each failure.
    fn pause(&self, is_urgent: bool) -> Duration {
        let (first, longest) = if is_urgent { (1, MAX_TEMPORARY_PAUSE) } else { LASTING_PAUSES };
        self.target.pace() * (first << self.failures.min(8)).min(longest)
    }
}
