//! Calls of the driver of a database, with the environment that the daemon gives it.

use std::cell::Cell;
use std::net::IpAddr;

use crate::host::{Host, wait_for};

pub const OUTDATED: i32 = sfha_drivers::OUTDATED as i32;
pub const FOREIGN: i32 = sfha_drivers::FOREIGN as i32;

/// The identity of the first host's data.
pub const DATA_ID: &str = "192.0.2.1";

pub struct Database {
    pub host: Host,
    pub generation: Cell<u64>,
    unit: &'static str,
    peer: IpAddr,
}

impl Database {
    pub fn pair(unit: &'static str) -> [Self; 2] {
        let hosts = Host::pair();
        let mut peers = Vec::from(hosts.each_ref().map(|it| it.address));
        hosts.map(|host| Self { host, generation: 1.into(), unit, peer: peers.pop().unwrap() })
    }

    /// Calls the driver, and returns its exit status and output. Except in `lead`, the other host is the primary.
    /// `more` has further environment variables.
    pub fn attempt(&self, verb: &str, more: &str) -> (i32, String) {
        let (Self { unit, peer, .. }, own, generation) = (self, self.host.address, self.generation.get());
        let primary = if verb == "lead" { own } else { *peer };
        self.host.attempt(&format!(
            "SFHA_NODE={own} SFHA_ADDRESS={own} SFHA_ADDRESSES='{own} {peer}' SFHA_PRIMARY_ADDRESS={primary} \
             SFHA_GENERATION={generation} SFHA_DATA_ID={DATA_ID} SFHA_PASSWORD=secret SFHA_KEEP=no {more} \
             /run/sfhad driver {verb} {unit}"
        ))
    }

    #[track_caller]
    pub fn call(&self, verb: &str, more: &str) -> String {
        let (status, printed) = self.attempt(verb, more);
        assert_eq!(status, 0, "{verb}: {printed}");
        printed
    }

    /// Repeats `follow`, as the core does, until it has that exit status.
    #[track_caller]
    pub fn follow_until(&self, status: i32) {
        wait_for((status, String::new()), || self.attempt("follow", ""));
    }

    pub fn take_over_from(&self, primary: &Self) {
        self.generation.update(|it| it + 1);
        primary.generation.set(self.generation.get());
        self.call("lead", "");
    }
}
