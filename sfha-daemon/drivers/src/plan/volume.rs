//! What a volume keeps, replaces and deletes.

pub mod memory;
pub mod retention;
pub mod state;
pub mod stream;
