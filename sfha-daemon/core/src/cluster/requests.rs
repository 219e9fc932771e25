//! Requests of operators that change no state, until they are answered: moves, restarts, cleanups and announcements.

pub(super) mod announcing;
pub(super) mod moves;
pub(super) mod services;

use announcing::Announcements;
use moves::Moves;
use services::ServiceRequests;

#[derive(Debug, Clone, Default)]
pub(crate) struct Requests {
    pub(crate) moves: Moves,
    pub(crate) announcements: Announcements,
    pub(crate) services: ServiceRequests,
}
