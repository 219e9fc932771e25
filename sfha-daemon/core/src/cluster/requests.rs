//! Requests of operators that change no state, until they are answered: moves, restarts, cleanups and announcements.

pub(super) mod announcing;
pub(super) mod moves;
pub(super) mod services;
