//! Which node holds which resource, and how the members agree on it.

pub mod condition;
pub mod copies;
pub mod impairments;
pub mod leases;
pub mod ledger;
pub mod message;
pub mod placement;
pub mod replication;
pub mod sync;
pub mod ties;
pub mod vouching;
