//! The sfha daemon: everything that touches the machine. `sfha-core` makes the decisions.
//!
//! A folder imports only from those above it (`tests/daemon/floors.rs`):
//!
//! ```text
//! clock, error, lock, progress
//! io          the kernel, systemd, Corosync, WireGuard
//! storage     the files of this node
//! actuators   VIPs, services, health checks, fencing
//! masking     keeps secrets out of reports and logs
//! inspect     what runs on this node, and its logs
//! engine      the event loop, which runs the core
//! mesh        the interface wg-sfha
//! background  tasks that follow the state
//! peers       the API between nodes
//! lifecycle   init, join, start, stop, leave
//! control     the socket for operators, metrics, hooks
//! tools       commands without the daemon
//! ```

pub mod actuators;
pub mod background;
pub mod clock;
pub mod control;
pub mod engine;
pub mod error;
pub mod inspect;
pub mod io;
pub mod lifecycle;
pub mod lock;
mod masking;
pub mod mesh;
pub mod peers;
pub mod progress;
pub mod storage;
pub mod tools;
