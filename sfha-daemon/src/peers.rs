//! Requests between the daemons of the nodes.

pub(crate) mod alerts;
pub mod api;
pub mod books;
pub mod channel;
pub mod client;
pub mod images;
pub mod inspect;
pub mod join_turn;
mod lan_endpoints;
mod limits;
pub mod missed;
pub mod port_test;
pub mod projects;
pub mod rotation;
pub mod secrets;
pub mod server;
pub mod stream;
pub mod volumes;
