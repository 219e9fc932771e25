//! The lab and the scenarios of sfha.

pub mod application;
pub mod bench;
pub mod chaos;
pub mod cluster;
pub mod database;
pub mod demo;
#[cfg(feature = "schemas")]
pub mod documents;
pub mod guest;
pub mod home;
pub mod inbox;
pub mod lab;
pub mod pages;
pub mod picture;
pub mod recipe;
// The simulation's generator, without compiling the simulation.
#[path = "../sim/src/rng.rs"]
pub mod rng;
pub mod server;
pub mod terminal;
