//! Determines when the address of a lost node is free: neighbours are probed for it until none has answered for a
//! while.
//!
//! A holder without power does not answer. If only its processes are suspended, its kernel keeps answering until the
//! lifetime of the address expires.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::Add;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::Time;
use crate::timing::{ADDRESS_GONE, SILENCE};

/// Number of probes during [`SILENCE`].
pub const QUESTIONS: u32 = 5;

/// After a longer pause between two probes the silence starts again: this process was suspended and may have missed
/// answers.
const MAX_PROBE_PAUSE: Duration = Duration::from_millis(30);

/// The loss of a VIP's last holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lost<T = Time> {
    /// Silence counts from this time on: before, the node may not have noticed the loss.
    pub since: T,
    /// Without neighbours to ask: at this time the kernel has removed the address, if the node's processes were suspended
    /// when it fell silent.
    pub until: T,
}

impl<T: Copy + Ord + Add<Duration, Output = T>> Lost<T> {
    /// When the VIP can be taken if no neighbour has answered for it since `silent`; `None`: there are no neighbours
    /// to ask.
    #[must_use]
    pub fn free_at(&self, silent: Option<T>) -> T {
        silent.map_or(self.until, |silent| (silent.max(self.since) + SILENCE).min(self.answers_until()))
    }

    /// Until when an answer may come from the lost node. It may have renewed its addresses until the loss: it was cut
    /// off and had not noticed, or the ring was being formed for another reason.
    #[must_use]
    pub fn answers_until(&self) -> T {
        self.until.max(self.since + SILENCE + ADDRESS_GONE)
    }

    /// Converts the times to those of another clock.
    #[must_use]
    pub fn by<U>(self, clock: impl Fn(T) -> U) -> Lost<U> {
        Lost { since: clock(self.since), until: clock(self.until) }
    }
}

/// Records probes for addresses and the answers to them.
#[derive(Debug, Clone)]
pub struct Silence<T> {
    /// Start of the current series of probes without a longer pause than [`MAX_PROBE_PAUSE`], and the last probe.
    asked: Option<(T, T)>,
    answered: BTreeMap<IpAddr, T>,
}

impl<T> Default for Silence<T> {
    fn default() -> Self {
        Self { asked: None, answered: BTreeMap::new() }
    }
}

impl<T: Copy + Ord + Add<Duration, Output = T>> Silence<T> {
    /// Records a probe for all addresses.
    pub fn asked(&mut self, now: T) {
        self.asked = Some((self.probed_since(now), now));
    }

    /// Records an answer for an address.
    pub fn answered(&mut self, address: IpAddr, now: T) {
        self.answered.insert(address, now);
    }

    /// Whether a neighbour has ever answered for the address.
    #[must_use]
    pub fn is_broken(&self, address: IpAddr) -> bool {
        self.answered.contains_key(&address)
    }

    /// Start of the uninterrupted silence about the address up to `now`.
    #[must_use]
    pub fn since(&self, address: IpAddr, now: T) -> T {
        let probed = self.probed_since(now);
        self.answered.get(&address).map_or(probed, |answered| probed.max(*answered))
    }

    fn probed_since(&self, now: T) -> T {
        self.asked.filter(|(_, last)| now <= *last + MAX_PROBE_PAUSE).map_or(now, |(since, _)| since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: i64) -> Time {
        Time::BEGIN.offset_ms(ms)
    }

    #[test]
    fn silence_counts_from_the_loss_until_the_kernel_must_have_removed_the_address() {
        let lost = Lost { since: at(0), until: at(240) };
        assert_eq!(
            lost.free_at(Some(at(-200))),
            at(0) + SILENCE,
            "the node may not have noticed the loss before"
        );
        assert_eq!(lost.free_at(Some(at(50))), at(50) + SILENCE);
        assert_eq!(lost.free_at(None), at(240));
        assert_eq!(
            lost.free_at(Some(at(500))),
            at(500) + SILENCE,
            "its processes may have been suspended just before the loss"
        );
        assert_eq!(
            lost.free_at(Some(at(5000))),
            at(0) + SILENCE + ADDRESS_GONE,
            "the kernel must have removed it"
        );
    }

    #[test]
    fn silence_starts_again_after_an_answer_or_a_pause_of_the_probes() {
        let [one, other] = [1, 2].map(|nr| IpAddr::from([192, 0, 2, nr]));
        let mut silence = Silence::default();
        assert_eq!(silence.since(one, at(0)), at(0), "no probe was sent yet");
        for ms in [0, 12, 24, 36] {
            silence.asked(at(ms));
        }
        silence.answered(one, at(25));
        assert_eq!([one, other].map(|address| silence.since(address, at(40))), [at(25), at(0)]);
        assert_eq!([one, other].map(|address| silence.is_broken(address)), [true, false]);

        assert_eq!(silence.since(other, at(66)), at(0), "the longest allowed pause");
        assert_eq!(silence.since(other, at(67)), at(67), "the pause was too long");
        silence.asked(at(90));
        silence.asked(at(102));
        assert_eq!([one, other].map(|address| silence.since(address, at(110))), [at(90); 2]);
    }
}
