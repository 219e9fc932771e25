//! The decisions that can cost data. No code here does IO or reads a clock.

pub mod postgresql;
pub mod redis;
pub mod volume;

/// Why data may be deleted. [`crate::discard`] deletes nothing without one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// sfha has made it on the way to something else, and its source still exists.
    Scratch,
    /// It only holds sfha's notes, or nothing.
    NoUserData,
    /// The volume's state does not name this snapshot: it is incomplete, or has been given up.
    Unrecorded,
    /// A snapshot has all that is in `live`.
    Snapshotted,
    /// An operator has ordered it.
    Forgotten,
}
