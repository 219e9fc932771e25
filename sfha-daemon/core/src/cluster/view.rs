//! What this node reports to operators, to the other members and to its daemon. It reads all floors, and changes none.

pub(super) mod copies;
pub(super) mod deadlines;
pub(super) mod hello;
pub(super) mod readiness;
pub(super) mod refusals;
pub(super) mod service_status;
pub(super) mod status;
pub(super) mod waiting;
