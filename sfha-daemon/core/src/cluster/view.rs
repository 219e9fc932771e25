//! What this node reports to operators, to the other members and to its daemon. It reads all floors, and changes none.

use std::ops::Deref;

use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::cluster::log::Log;
use crate::cluster::requests::Requests;
use crate::time::Time;

mod copies;
mod deadlines;
mod hello;
mod invariants;
mod operations;
mod readiness;
mod refusals;
mod service_status;
mod status;
mod waiting;

pub(crate) struct View<'a> {
    pub(crate) context: GrantContext<'a>,
    pub(crate) program: &'a str,
    /// The time of the last turn.
    pub(crate) now: Time,
    pub(crate) log: &'a Log,
    pub(crate) local: &'a Local,
    pub(crate) requests: &'a Requests,
}

impl<'a> Deref for View<'a> {
    type Target = GrantContext<'a>;

    fn deref(&self) -> &Self::Target {
        &self.context
    }
}
