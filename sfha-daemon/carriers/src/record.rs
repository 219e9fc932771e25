//! What the drivers for DNS share.
//!
//! The VIP owns the A and AAAA records of its name, and a server's id is its address. A name with several addresses
//! is routed to their list, which is no server's id and is therefore replaced.

use std::net::IpAddr;

use crate::context::{Context, setting};
use crate::{CarrierError, Kind, Result, Routed};

pub fn routed(addresses: impl IntoIterator<Item = IpAddr>) -> Routed {
    let mut all: Vec<String> = addresses.into_iter().map(|address| address.to_string()).collect();
    all.sort();
    if all.is_empty() { Routed::Nowhere } else { Routed::To(all.join(",")) }
}

/// Refuses a move that was decided on other records than these.
pub fn check_unchanged(now: &Routed, seen: &Routed) -> Result<()> {
    if now == seen { Ok(()) } else { Err(CarrierError::new(Kind::Locked, "the record has changed")) }
}

pub fn type_of(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "A" } else { "AAAA" }
}

pub fn is_an_alias() -> CarrierError {
    CarrierError::new(Kind::Refused, "the name is a CNAME")
}

impl Context {
    /// Refuses other spellings than the one that [`routed`] reports.
    pub fn server_address(&self, server: &str) -> Result<IpAddr> {
        match server.parse::<IpAddr>() {
            Ok(address) if address.to_string() == server => Ok(address),
            Ok(address) => Err(self.error(Kind::NoSuchServer, &format!("write {server} as {address}"))),
            Err(_) => Err(self.no_such_server(server)),
        }
    }

    /// An option that is a DNS name, in lower case and without its last dot.
    pub fn domain(&self, key: &str) -> Result<String> {
        sfha_core::config::provider::domain(self.required(key)?).ok_or_else(|| setting(key))
    }

    /// In seconds.
    pub fn ttl(&self, default: u32) -> Result<u32> {
        let ttl = self.optional("ttl").map_or(Ok(default), str::parse).ok();
        ttl.filter(|ttl| i32::try_from(*ttl).is_ok()).ok_or_else(|| setting("ttl"))
    }
}
