//! Paths between nodes, and messages that daemons send each other outside the group.

pub mod clones;
pub mod gateway;
pub mod latency;
pub mod notice;
pub mod packet;
pub mod path;
pub mod silence;
pub mod size;
pub mod survey;
