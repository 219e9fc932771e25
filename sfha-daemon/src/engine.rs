//! Runs the core: passes it events and carries out its actions.

pub mod author;
pub mod event_loop;
mod fatal;
pub mod history;
pub mod recorder;
pub mod turns;
