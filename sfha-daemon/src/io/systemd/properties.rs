//! Reads the properties of a unit with one call, so that all are of the same moment.

use serde::Deserialize;
use zbus::{Type, as_variant};

use super::Systemd;
use crate::clock;

/// Parent path of all unit objects.
pub(super) const UNITS: &str = "/org/freedesktop/systemd1/unit";

/// Program, arguments, the prefix `-`, four times, the process, and `si_code` and `si_status` of its end.
pub(super) type CommandLine = (String, Vec<String>, bool, u64, u64, u64, u64, u32, i32, i32);

/// As in org.freedesktop.systemd1(5). What a kind of unit or an old systemd lacks is empty.
#[derive(Default, Deserialize, Type)]
#[zbus(signature = "a{sv}")]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct Properties {
    #[serde(with = "as_variant")]
    pub active_state: String,
    #[serde(with = "as_variant")]
    pub sub_state: String,
    #[serde(with = "as_variant")]
    pub active_enter_timestamp_monotonic: u64,
    #[serde(with = "as_variant")]
    pub inactive_exit_timestamp_monotonic: u64,
    #[serde(with = "as_variant")]
    pub consists_of: Vec<String>,
    #[serde(with = "as_variant")]
    pub bound_by: Vec<String>,
    #[serde(with = "as_variant")]
    pub required_by: Vec<String>,
    #[serde(with = "as_variant")]
    pub propagates_stop_to: Vec<String>,
    #[serde(with = "as_variant", rename = "Type")]
    pub service_type: String,
    #[serde(with = "as_variant")]
    pub remain_after_exit: bool,
    #[serde(with = "as_variant")]
    pub exec_start: Vec<CommandLine>,
    #[serde(with = "as_variant")]
    pub exec_stop: Vec<CommandLine>,
    #[serde(with = "as_variant")]
    pub exec_stop_post: Vec<CommandLine>,
    #[serde(with = "as_variant")]
    pub exec_main_code: i32,
    #[serde(with = "as_variant")]
    pub exec_main_status: i32,
    #[serde(with = "as_variant", rename = "MainPID")]
    pub main_pid: u32,
    #[serde(with = "as_variant", rename = "PAMName")]
    pub pam_name: String,
    #[serde(with = "as_variant")]
    pub control_group: String,
    #[serde(with = "as_variant")]
    pub slice: String,
    #[serde(with = "as_variant")]
    pub names: Vec<String>,
    #[serde(with = "as_variant")]
    pub triggered_by: Vec<String>,
    #[serde(with = "as_variant")]
    pub state_directory: Vec<String>,
    #[serde(with = "as_variant")]
    pub transient: bool,
    #[serde(with = "as_variant")]
    pub working_directory: String,
    #[serde(with = "as_variant")]
    pub read_write_paths: Vec<String>,
}

impl Systemd {
    /// systemd loads the unit if need be.
    pub(super) async fn properties(&self, unit: &str) -> zbus::Result<Properties> {
        let manager = self.manager().await?;
        let (systemd, interface) =
            (Some("org.freedesktop.systemd1"), Some("org.freedesktop.DBus.Properties"));
        let reply = manager
            .inner()
            .connection()
            .call_method(systemd, path_of(unit), interface, "GetAll", &"")
            .await?;
        // It has some 400 properties.
        clock::give_way().await;
        reply.body().deserialize()
    }
}

/// As sd_bus_path_encode(3).
pub(super) fn path_of(unit: &str) -> String {
    let encode =
        |(at, byte): (usize, u8)| match byte.is_ascii_alphabetic() || (at > 0 && byte.is_ascii_digit()) {
            true => char::from(byte).to_string(),
            false => format!("_{byte:02x}"),
        };
    format!("{UNITS}/{}", unit.bytes().enumerate().map(encode).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_has_only_letters_and_inner_digits() {
        assert_eq!(path_of(r"3a_b@1\x2d.service"), format!("{UNITS}/_33a_5fb_401_5cx2d_2eservice"));
    }
}
