//! The decisions that can cost data. No code here does IO or reads a clock.

pub mod volume;
