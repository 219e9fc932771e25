//! When an incident begins and ends, and which of its messages are still to be sent.
//!
//! Alerts matter most when quorum is lost or disks are full, so incidents are not in the shared state. Each node has
//! its own [`Book`], and merges the other nodes' books into it before it acts. The nodes act in turn, a few seconds
//! apart.

mod attempts;
mod book;
mod outage;
mod tracker;
mod troubles;

pub use self::attempts::{Attempts, Progress};
pub use self::book::{Book, Incident, Message, Waiting};
pub use self::outage::Comeback;
pub use self::tracker::{Step, Tracker, rank};
pub use self::troubles::cause_of_move;
