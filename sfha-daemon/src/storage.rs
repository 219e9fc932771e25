//! The files of this node.

pub mod backup;
pub mod config_file;
pub mod corosync_conf;
pub mod files;
pub mod hosts_file;
pub mod keyring;
pub mod leaving;
pub mod mesh_file;
pub mod node_files;
pub mod paths;
pub mod remembered;
pub mod reserve;
pub mod ring_number;
pub mod store;
pub mod wg_conf;
