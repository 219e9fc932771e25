//! A few clusters in lock-step, nothing left to chance: see `tests/harness.rs`.

mod announcing;
mod authors;
mod carriers;
mod conflict;
mod copies;
mod excluded;
mod fencing;
mod findings;
mod handover;
mod harness;
mod heartbeat;
mod holding;
mod impairments;
mod keys;
mod leases;
mod qdevice;
mod removal;
mod requests;
mod ring_check;
mod roles;
mod rounds;
mod services;
mod vip_checks;
