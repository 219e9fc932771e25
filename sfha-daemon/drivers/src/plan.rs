//! The decisions that can cost data. No code here does IO or reads a clock.

pub mod postgresql;
pub mod redis;
pub mod volume;

/// Why data may be deleted. [`crate::discard`] deletes nothing without one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// The data is an intermediate copy that sfha has made, and its source still exists.
    Scratch,
    /// The path holds only sfha's notes, or nothing.
    NoUserData,
    /// The volume's state does not list the snapshot, which is either incomplete or has been given up.
    Unrecorded,
    /// A snapshot has everything that is in `live`.
    Snapshotted,
    /// An operator has ordered the deletion.
    Forgotten,
}
