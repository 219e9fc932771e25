//! What a volume keeps, replaces and deletes, and in which order.
//!
//! The planner asks a [`Disk`](disk::Disk) for facts and gives it one step at a time, because most steps depend on the result of
//! the one before. Any step may fail, or be the last before a power cut.

pub mod activity;
pub mod cleanup;
pub mod copy;
pub mod disk;
pub mod folder;
pub mod layout;
pub mod memory;
pub mod primary;
pub mod retention;
pub mod rights;
pub mod size;
pub mod state;
pub mod stream;
#[cfg(test)]
mod tests;
