//! `sfhad volume NAME`, the command of `sfha-volume@.service`: one node's copy of the files of an application.
//!
//! ```text
//!  /var/lib/sfha-volumes/NAME.img    a btrfs, mounted on NAME/
//!    live/srv/wiki                   of the last primary; mounted on /srv/wiki, and writable while it leads
//!    snapshots/TIME-NUMBER-ERA       read-only; complete only if state.json names it
//!    kept/kept-TIME-NUMBER-ERA       what the primary lacks; only an operator deletes it
//!    kept-TIME-NUMBER-open-files     the same, for a `live` in which another program has kept a file open
//!    import, preview                 folders on their way in, and what their paths show meanwhile
//!    live/sfha-import                the same for an added folder, which then only has to be renamed
//!    live/sfha-started               the Compose files with which the project was started
//!    live/sfha-restored              changes with each restore, so that a project starts the images of those files
//!    lent/PID-START                  what a program of `sfha volume run` sees
//!    reserve.N                       room that the application cannot take
//! ```
//!
//! The core decides about roles. This program has no network and no secret: the daemons carry its streams. It can end at
//! any time, and the application goes on.

mod backup;
mod containers;
mod device;
mod digest;
mod direct;
mod disk;
pub mod dockerd;
mod feed;
mod folders;
mod follower;
mod image;
mod import;
mod inventory;
mod layout;
mod link;
mod mirror;
mod mounts;
mod open_files;
mod originals;
mod parents;
mod precopy;
mod project;
mod protocol;
mod receive;
mod release;
mod report;
mod reserve;
mod room;
mod running;
mod server;
mod shelf;
mod shield;
mod sources;
mod spool;
mod store;
mod stream;
mod survey;
#[cfg(test)]
mod tests;
pub(crate) mod tree;
mod upkeep;
mod view;

pub use self::image::length_for;
pub use crate::plan::volume::folder::{Content, first_unrestored};
pub use crate::plan::volume::rights::open_parent;
pub use backup::run;
pub use containers::{DOCKER_STOPPED, KEEPER_MARK, is_docker_stopped};
pub use folders::{ACCEPTED, detach_where};
pub use mounts::{Mount, mounts_of};
pub use project::{RESTORE_MARK, note_project_again};
pub use protocol::{Destination, Order, Precopied, RELAY, Request, Source, Survey, Unfit, socket};
pub use release::hand_back;
pub use server::serve;
pub use tree::is_larger;

pub use crate::plan::volume::memory::Settings;
