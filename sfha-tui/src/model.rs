//! What the command line and the dashboard both know and prepare.

pub mod concerns;
pub mod fencing_setup;
pub mod groups;
pub mod host;
pub mod notice;
pub mod peer_config;
pub mod repeats;
pub mod token;
pub mod units;
pub mod values;
