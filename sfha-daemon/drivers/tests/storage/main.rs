//! The drivers on real storage, without a cluster. Each test plays the part of the core for two hosts.

#![cfg(test)]

mod database;
mod host;
mod postgresql;
mod redis;
mod unit;
mod volumes;
