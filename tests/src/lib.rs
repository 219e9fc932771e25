//! The lab and the scenarios of sfha.

#[cfg(feature = "tools")]
pub mod application;
#[cfg(feature = "tools")]
pub mod bench;
#[cfg(feature = "tools")]
pub mod chaos;
pub mod cluster;
#[cfg(feature = "tools")]
pub mod database;
pub mod demo;
#[cfg(feature = "schemas")]
pub mod documents;
#[cfg(feature = "tools")]
pub mod guest;
pub mod home;
#[cfg(feature = "tools")]
pub mod inbox;
pub mod lab;
#[cfg(feature = "tools")]
pub mod pages;
#[cfg(feature = "tools")]
pub mod picture;
#[cfg(feature = "tools")]
pub mod recipe;
// The simulation's generator, without compiling the simulation.
#[path = "../sim/src/rng.rs"]
pub mod rng;
#[cfg(feature = "tools")]
pub mod server;
#[cfg(feature = "tools")]
pub mod terminal;
