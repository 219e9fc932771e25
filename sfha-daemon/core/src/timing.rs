//! Every time on which safety depends, derived from the profile, the number of nodes and the quorum device.
//!
//! `docs/safety.md` names the rule that each one serves. The compiler checks the inequalities between them, at the end of
//! this file, for every cluster that can exist.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_proto::status::Detection;

use crate::time::{LONG_TICK, SHORT_TICK};

/// Up to this many nodes agree on a new ring almost at once. With more, every node has to relay what it received from
/// all others, which takes longer; their timeouts are longer accordingly (docs/decisions/0012).
pub const FEW_NODES: usize = 8;

/// The worst times that were measured. The waits cover them, and the simulation draws them.
pub mod measured {
    use crate::timing::{Duration, ms};

    /// From the last renewal until the kernel removes an address. It rounds the timer to a full second if that costs
    /// less than 250 ms (`check_lifetime` in Linux's net/ipv4/devinet.c).
    pub const ADDRESS_EXPIRY: Duration = ms(1230);
    /// The same beside a DHCP client. Any change of an IPv4 address makes the kernel check all lifetimes, and then not
    /// again for a second.
    pub const ADDRESS_EXPIRY_BESIDE_OTHERS: Duration = ms(1920);
    /// From a kill until a large process has ended.
    pub const KILL: Duration = ms(177);
}

/// The lifetime of a VIP in the kernel. It counts in whole seconds.
pub const ADDRESS_LIFETIME: Duration = ms(1000);
/// A daemon gives up a VIP that it has not renewed for this long.
pub const ADDRESS_LAPSE: Duration = ms(950);
/// Time between two renewals of the lifetimes of VIPs and of the leases of services.
pub const RENEWAL_INTERVAL: Duration = SHORT_TICK;
/// A renewal that is later than this renews no lease: the machine may have stood still and lost quorum unawares.
pub const MAX_RENEWAL_DELAY: Duration = ms(100);
/// This long after its last renewal, a VIP is gone from a node whose processes are all frozen.
pub const ADDRESS_GONE: Duration = ms(1300);
/// The same on a node where other programs still run. The VIPs of a dead daemon are taken over after this time.
pub const DAEMON_LOST_DELAY: Duration = ms(2300);
/// How long no neighbour may answer for the VIP of a lost node before another node takes it. Neighbours answer within a
/// millisecond; one with all processors busy took more than 15.
pub const SILENCE: Duration = ms(60);

/// The shortest lease of a service (`cut_off_timeout`).
pub const MIN_LEASE: Duration = ms(1000);
/// How much longer than its lease a service may run on a lost node.
pub const GUARD_MARGIN: Duration = ms(250);
/// A unit no longer counts as covered by the guard once a node has had its service this long without a lease.
pub const MAX_LEASE_GAP: Duration = ms(1000);
/// systemd kills a hung daemon after this time (`WatchdogSec=`). `ExecStopPost=` then stops its services.
pub const DAEMON_WATCHDOG: Duration = ms(5000);
/// How much longer than its stop timeout a service without a lease may run on a lost node.
pub const STOP_MARGIN: Duration = ms(6000);

/// Time between two heartbeats of a holder.
pub const HEARTBEAT_INTERVAL: Duration = ms(1000);
/// The same while its lease suffices. A late one then only starts the search for broken paths.
pub const RARE_HEARTBEAT_INTERVAL: Duration = ms(3000);
/// A holder that is heard keeps its lease for this long outside a group with quorum.
pub const MAX_OUTSIDE: Duration = ms(10_000);
/// A node takes a resource only if a message that it sent within this time has come back.
pub const FRESH_PROOF: Duration = ms(2000);

/// Time between two notices to the nodes outside a new ring.
pub const NEW_RING_NOTICE_INTERVAL: Duration = ms(20);
/// A ring counts as new for this long.
pub const NEW_RING_TIME: Duration = ms(300);
/// Time between two notices about an older ring.
pub const NOTICE_INTERVAL: Duration = ms(1000);
/// A notice counts for this long. Its end restores nothing by itself: a round has to come first.
pub const NOTICE_LIFETIME: Duration = ms(3500);

/// How fast the loss of a node is detected. A faster profile more easily takes a slow network for a loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Profile {
    /// For physical machines on one switch: the pauses of a virtual machine would cost a node its membership.
    Metal,
    /// For nodes on one switch with little load.
    Fast,
    #[default]
    Lan,
    Wan,
}

impl Profile {
    pub const ALL: [Self; 4] = [Self::Metal, Self::Fast, Self::Lan, Self::Wan];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Metal => "metal",
            Self::Fast => "fast",
            Self::Lan => "lan",
            Self::Wan => "wan",
        }
    }

    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|profile| profile.name() == name)
    }
}

/// The times that differ between clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    pub profile: Profile,
    pub nodes: usize,
    pub has_device: bool,
}

impl Timing {
    /// For a cluster without a quorum device.
    #[must_use]
    pub const fn new(profile: Profile, nodes: usize) -> Self {
        Self { profile, nodes, has_device: false }
    }

    /// Time without Corosync's token after which a node counts as lost.
    #[must_use]
    pub const fn token(self) -> Duration {
        self.by_profile([200, 300, 850, 3000])
    }

    /// Time that the survivors then have to agree on a new ring. With `lan`, a lost token is resent and the links to a
    /// node that comes back are up within it, so that the ring of the others does not break (docs/decisions/0016).
    #[must_use]
    pub const fn consensus(self) -> Duration {
        self.by_profile(if self.nodes > FEW_NODES { [240, 360, 1200, 3600] } else { [60, 100, 250, 600] })
    }

    /// How long the first node of an idle ring holds the token. The node that had it last misses it later than the
    /// others by up to this time. A shorter time costs processor time.
    #[must_use]
    pub const fn token_hold(self) -> Duration {
        self.by_profile([26, 46, 60, 280])
    }

    /// From the sudden death of a node to the new ring, to within a few percent.
    #[must_use]
    pub const fn detection(self) -> Duration {
        sum(&[self.token(), self.consensus()])
    }

    /// From the new ring to the takeover of VIPs without fencing. The other side of a split has noticed it by then.
    #[must_use]
    pub const fn takeover_delay(self) -> Duration {
        self.by_profile([65, 80, 80, 300])
    }

    /// The part of [`Self::takeover_delay`] that the core waits. During the rest, the neighbours are asked.
    #[must_use]
    pub const fn node_lost_delay(self) -> Duration {
        self.takeover_delay().saturating_sub(SILENCE)
    }

    /// The same if the ring was formed for another reason, so that the lost node has yet to miss the token.
    #[must_use]
    pub const fn early_loss_delay(self) -> Duration {
        sum(&[self.detection(), self.node_lost_delay()])
    }

    /// The wait for a node whose loss no member has seen. It may have yet to miss the token, or its daemon has just died.
    #[must_use]
    pub const fn unseen_loss_delay(self) -> Duration {
        sum(&[longer(self.detection(), self.daemon_lost_delay()), self.node_lost_delay()])
    }

    /// How much longer than [`Self::node_lost_delay`] the kernel of a frozen node may keep its addresses. Until then
    /// they are taken over only if no neighbour answers for them (docs/decisions/0011).
    #[must_use]
    pub const fn address_lingers(self) -> Duration {
        let frozen = sum(&[ADDRESS_GONE, self.token_hold()]);
        longer(frozen.saturating_sub(self.with_few_nodes().early_loss_delay()), SILENCE)
    }

    /// Losses that are dated within this time count as one: the second node may have taken resources of the first with
    /// its last message.
    #[must_use]
    pub const fn same_loss(self) -> Duration {
        longer(ms(5000), sum(&[longer(self.early_loss_delay(), self.device_skew()), ms(1000)]))
    }

    /// A Corosync that has not answered its daemon for this long counts as hung.
    #[must_use]
    pub const fn answer_deadline(self) -> Duration {
        ms(millis(self.token()) * 4 / 5)
    }

    /// A daemon whose renewal is later than this has stood still.
    #[must_use]
    pub const fn standstill(self) -> Duration {
        shorter(ms(millis(self.token()) / 2), ADDRESS_LAPSE.saturating_sub(RENEWAL_INTERVAL))
    }

    /// Heartbeat timeout of a quorum device.
    #[must_use]
    pub const fn device_timeout(self) -> Duration {
        self.by_profile([2000, 2000, 2000, 6000])
    }

    /// How much later than the quorum device a node may notice that their connection is lost; zero without a device.
    #[must_use]
    pub const fn device_skew(self) -> Duration {
        self.device_timeout().saturating_mul(if self.has_device { 2 } else { 0 })
    }

    /// A holder keeps its resources for this long after it sent the last message that has come back.
    #[must_use]
    pub const fn proof_lifetime(self) -> Duration {
        sum(&[self.usual_proof_lifetime(), self.slow_ring()])
    }

    /// A node that had left the ring for lack of proof leaves again if a heartbeat takes this long.
    #[must_use]
    pub const fn return_timeout(self) -> Duration {
        sum(&[ms(millis(self.usual_proof_lifetime()) / 4), self.slow_ring()])
    }

    /// A round continues without the members that have sent nothing for this long (docs/decisions/0015).
    #[must_use]
    pub const fn hello_timeout(self) -> Duration {
        sum(&[ms(10_000), self.slow_ring()])
    }

    /// Time between two asks of a holder for its [lease](crate::lease).
    #[must_use]
    pub const fn ask_interval(self) -> Duration {
        self.by_profile([40, 75, 150, 500])
    }

    /// A vote counts for this long from when it was asked for.
    #[must_use]
    pub const fn lease(self) -> Duration {
        self.by_profile([240, 380, 1000, 3500])
    }

    /// A voter keeps the others waiting for this long from when it answered.
    #[must_use]
    pub const fn loan(self) -> Duration {
        self.by_profile([265, 420, 1120, 3840])
    }

    /// [`Self::lease`] for a vote that came through Corosync's ring.
    #[must_use]
    pub const fn ring_lease(self) -> Duration {
        self.proof_lifetime()
    }

    /// [`Self::loan`] for such a vote.
    #[must_use]
    pub const fn ring_loan(self) -> Duration {
        ms(millis(self.ring_lease()) * 11 / 10)
    }

    /// A daemon that hangs or has lost its Corosync asks and votes for this long.
    #[must_use]
    pub const fn unattended(self) -> Duration {
        self.usual_proof_lifetime().saturating_sub(self.lease())
    }

    /// How much longer the lifetimes of VIPs and the leases of services may be, so that they outlast a pause that the ring does.
    #[must_use]
    pub const fn max_grace(self) -> Duration {
        self.by_profile([0, 0, 0, 2000])
    }

    /// This long after its last renewal, a VIP is gone whatever its lifetime was.
    #[must_use]
    pub const fn daemon_lost_delay(self) -> Duration {
        sum(&[DAEMON_LOST_DELAY, self.max_grace()])
    }

    /// The same cluster with the timeouts of at most [`FEW_NODES`].
    #[must_use]
    pub const fn with_few_nodes(self) -> Self {
        Self { nodes: FEW_NODES, ..self }
    }

    /// For the status.
    #[must_use]
    pub fn summary(self) -> Detection {
        let in_ms = |time| u32::try_from(millis(time)).unwrap_or(u32::MAX);
        Detection {
            profile: self.profile.name().to_owned(),
            token_ms: in_ms(self.token()),
            consensus_ms: in_ms(self.consensus()),
            detection_ms: in_ms(self.detection()),
            takeover_delay_ms: in_ms(self.takeover_delay()),
        }
    }

    const fn usual_proof_lifetime(self) -> Duration {
        self.by_profile([5000, 5000, 5000, 8000])
    }

    /// How much longer a ring takes to form because of many nodes or a device. No message is delivered meanwhile.
    const fn slow_ring(self) -> Duration {
        sum(&[self.detection().saturating_sub(self.with_few_nodes().detection()), self.device_skew()])
    }

    /// Milliseconds for `metal`, `fast`, `lan` and `wan`.
    const fn by_profile(self, times: [u64; 4]) -> Duration {
        ms(times[self.profile as usize])
    }
}

/// A duration in whole milliseconds.
#[must_use]
pub const fn millis(time: Duration) -> u64 {
    time.as_secs().saturating_mul(1000).saturating_add(time.subsec_millis() as u64)
}

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

const fn sum(times: &[Duration]) -> Duration {
    match times {
        [] => Duration::ZERO,
        [first, rest @ ..] => first.saturating_add(sum(rest)),
    }
}

const fn longer(one: Duration, other: Duration) -> Duration {
    if millis(one) < millis(other) { other } else { one }
}

const fn shorter(one: Duration, other: Duration) -> Duration {
    if millis(one) < millis(other) { one } else { other }
}

/// Asserts that these times, one after the other, are over within `limit`.
const fn assert_within(times: &[Duration], limit: Duration, why: &str) {
    assert!(millis(sum(times)) <= millis(limit), "{}", why);
}

const fn assert_constants() {
    use measured::{ADDRESS_EXPIRY, ADDRESS_EXPIRY_BESIDE_OTHERS, KILL};
    let third_renewal = [RENEWAL_INTERVAL.saturating_mul(3), MAX_RENEWAL_DELAY];
    assert_within(&third_renewal, ADDRESS_LAPSE, "a VIP survives two missed renewals");
    assert_within(&[ADDRESS_LAPSE, ms(50)], ADDRESS_LIFETIME, "no renewal adds an expired address again");
    assert_within(&third_renewal, MIN_LEASE, "a lease survives two missed renewals");
    assert_within(&[ADDRESS_LIFETIME], ADDRESS_EXPIRY, "the expiry was measured with this lifetime");
    assert_within(&[ADDRESS_EXPIRY], ADDRESS_GONE, "a frozen node has lost its VIPs");
    assert_within(&[ADDRESS_EXPIRY_BESIDE_OTHERS], DAEMON_LOST_DELAY, "a dead daemon's VIPs are gone");
    assert_within(&[SILENCE, KILL], GUARD_MARGIN, "a service has ended on the side that noticed last");
    assert_within(&[DAEMON_WATCHDOG], STOP_MARGIN, "a hung daemon's services have been told to stop");
    assert_within(&[HEARTBEAT_INTERVAL, RENEWAL_INTERVAL], FRESH_PROOF, "a holder always has fresh proof");
    assert_within(&[NOTICE_INTERVAL; 3], NOTICE_LIFETIME, "a node stays out if two notices are lost");
}

const fn assert_timing(it: Timing) {
    let (delay, proof, hello) = (it.takeover_delay(), it.proof_lifetime(), it.hello_timeout());
    assert_within(&[it.token_hold(), ms(20)], delay, "both sides of a split have noticed it, and released");
    assert_within(&[SILENCE], delay, "the neighbours are asked during the delay");
    assert_within(&[NEW_RING_NOTICE_INTERVAL; 3], delay, "three notices come before a takeover");
    assert_within(&[delay], NEW_RING_TIME, "notices are frequent until the takeover");
    let unasked = sum(&[it.early_loss_delay(), it.address_lingers()]);
    assert_within(
        &[it.token_hold(), ADDRESS_GONE, it.max_grace()],
        unasked,
        "a frozen node's VIPs end without neighbours",
    );
    assert_within(&[it.token_hold(), it.answer_deadline()], it.token(), "a hung Corosync is noticed first");
    assert_within(&[it.token_hold(), it.standstill()], it.token(), "a standstill is shorter than the token");
    assert_within(&[MAX_RENEWAL_DELAY], it.standstill(), "no lease is renewed after a standstill");
    assert_within(&[RENEWAL_INTERVAL, it.standstill()], MIN_LEASE, "a freeze as long as a lease is noticed");
    let next_heartbeat = sum(&[HEARTBEAT_INTERVAL, RENEWAL_INTERVAL]);
    assert_within(&[next_heartbeat, it.detection(), it.device_skew()], proof, "proof outlasts a new ring");
    assert_within(&[next_heartbeat, it.return_timeout()], proof, "a deaf node leaves before the holders do");
    assert_within(&[FRESH_PROOF, next_heartbeat], proof, "a new holder has time for its first heartbeat");
    assert_within(&[proof, HEARTBEAT_INTERVAL], hello, "a deaf holder releases before it is ignored");
    assert_within(&[DAEMON_WATCHDOG], hello, "a hung daemon is killed before it is ignored");
    assert_within(&[it.early_loss_delay()], it.unseen_loss_delay(), "an unseen loss may be an early one");
    assert_lease(it);
    let latest_date = longer(it.daemon_lost_delay(), longer(it.early_loss_delay(), it.device_skew()));
    assert_within(&[latest_date], it.same_loss(), "two losses at once count as one, however they are dated");
}

const fn assert_lease(it: Timing) {
    // chrony may slow a clock by a twelfth.
    let (slow, slow_ring) = (ms(millis(it.lease()) / 11), ms(millis(it.ring_lease()) / 11));
    assert_within(&[it.lease(), slow], it.loan(), "a lease ends before its promises");
    assert_within(&[it.ring_lease(), slow_ring], it.ring_loan(), "a lease of the ring does, too");
    assert_within(&[it.ask_interval(), it.token()], it.lease(), "a lease survives what the ring survives");
    assert_within(&[it.loan()], it.early_loss_delay(), "promises do not delay a takeover after a power cut");
    assert_within(
        &[it.unattended(), it.loan()],
        it.ring_loan(),
        "a daemon outside the group promises no more",
    );
    assert_within(&[LONG_TICK, it.token()], it.unattended(), "an idle daemon votes after a pause");
}

const _: () = {
    assert_constants();
    let mut profiles = Profile::ALL.as_slice();
    while let [profile, rest @ ..] = profiles {
        let (few, many) = (Timing::new(*profile, FEW_NODES), Timing::new(*profile, FEW_NODES + 1));
        assert_timing(few);
        assert_timing(many);
        assert_timing(Timing { has_device: true, ..few });
        assert_timing(Timing { has_device: true, ..many });
        profiles = rest;
    }
};

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of the previous release count on these times.
    #[test]
    fn each_profile_has_its_released_times() {
        let all =
            |nodes, time: fn(Timing) -> Duration| Profile::ALL.map(|it| millis(time(Timing::new(it, nodes))));
        assert_eq!(all(8, Timing::detection), [260, 400, 1100, 3600]);
        assert_eq!(all(9, Timing::detection), [440, 660, 2050, 6600]);
        assert_eq!(all(3, Timing::node_lost_delay), [5, 20, 20, 240]);
        assert_eq!(all(9, Timing::address_lingers), [1061, 926, 240, 60]);
        assert_eq!(all(9, Timing::proof_lifetime), [5180, 5260, 5950, 11_000]);
    }

    #[test]
    fn the_unit_of_the_daemon_has_the_watchdog_that_the_waits_assume() {
        let unit = include_str!("../../../assets/systemd/sfha.service");
        assert!(unit.contains(&format!("\nWatchdogSec={}\n", DAEMON_WATCHDOG.as_secs())));
    }
}
