//! The lifetime of a VIP: the time for which the kernel is certain to keep its address.
//!
//! Measured by a clock that also runs while the machine is suspended. The kernel's lifetimes and [`Instant`] do not, so
//! the address would still be there afterwards, while other nodes have taken it. The first renewal gives it up instead.
//!
//! [`Instant`]: std::time::Instant

use std::sync::{Arc, Mutex};
use std::time::Duration;

use sfha_core::timing::ADDRESS_LAPSE;

use crate::clock::since_boot;
use crate::lock::lock;

/// The lifetime of one address, shared by all clones.
#[derive(Debug, Clone)]
pub struct Lifetime(Arc<Mutex<Duration>>);

impl Lifetime {
    /// A lifetime that begins now.
    pub fn new() -> Self {
        Self(Arc::new(Mutex::new(since_boot())))
    }

    /// Sets the time of the last renewal, counted from the boot. A longer lifetime counts as a later renewal.
    pub fn renew(&self, at: Duration) {
        *lock(&self.0) = at;
    }

    /// Whether the address may be gone, and on another node.
    pub fn lapsed(&self) -> bool {
        since_boot().saturating_sub(*lock(&self.0)) >= ADDRESS_LAPSE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As after a suspend: no time has passed for the rest of the program.
    #[test]
    fn a_lifetime_ends_when_only_the_clock_of_the_machine_has_run_on() {
        let lifetime = Lifetime::new();
        assert!(!lifetime.lapsed());
        lifetime.renew(since_boot().saturating_sub(ADDRESS_LAPSE));
        assert!(lifetime.lapsed());
    }
}
