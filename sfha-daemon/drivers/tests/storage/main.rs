//! The drivers on real storage, without a cluster. Each test plays the part of the core for two hosts.

#![cfg(test)]

mod churn;
mod database;
mod disks;
mod host;
mod postgresql;
mod precopies;
mod redis;
mod room;
mod streams;
mod unit;
mod volumes;
