//! Access to the kernel, systemd, Corosync and WireGuard.

pub mod announce;
pub(crate) mod cgroups;
pub mod conflict;
pub mod corosync;
pub(crate) mod docker;
pub(crate) mod echo;
mod filter;
pub(crate) mod freebind;
pub mod gateway;
pub mod journal;
pub(crate) mod lines;
pub mod mute;
pub mod netlink;
pub(crate) mod ownership;
mod packet;
pub(crate) mod program;
pub(crate) mod realtime;
pub mod sockets;
pub mod systemd;
pub mod wireguard;
