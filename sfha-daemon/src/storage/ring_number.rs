//! The number of Corosync's last ring. Corosync writes it at every new ring and exits if it cannot, so it is kept in
//! `/run`, where a bad disk does not affect it.

use std::fs;

use sfha_core::NodeId;
use sfha_proto::Failure;

use crate::storage::files;
use crate::storage::paths::Paths;

/// Gives Corosync its first number after a boot. Ring numbers must not go back: this one is the time in seconds, or the
/// number that Corosync wrote to its usual folder under an earlier version of sfha.
///
/// # Errors
/// `file-write`.
pub fn prepare(paths: &Paths, me: NodeId, now: i64) -> Result<(), Failure> {
    let name = format!("ringid_{me}");
    let path = paths.corosync_state().join(&name);
    if path.exists() {
        return Ok(());
    }
    let earlier = fs::read(paths.root().join("var/lib/corosync").join(&name)).ok();
    let earlier = earlier.and_then(|bytes| Some(u64::from_ne_bytes(bytes.try_into().ok()?)));
    let number = earlier.unwrap_or_default().max(now.try_into().unwrap_or_default());
    files::write_atomic(&path, &number.to_ne_bytes(), 0o600)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_number_is_the_larger_of_the_time_and_the_one_on_disk_and_is_set_once() {
        for (on_disk, expected) in [(None, 1000_u64), (Some(40_u64), 1000), (Some(4000), 4000)] {
            let root = tempfile::tempdir().unwrap();
            let paths = Paths::under(root.path());
            if let Some(number) = on_disk {
                let path = root.path().join("var/lib/corosync/ringid_7");
                files::write_atomic(&path, &number.to_ne_bytes(), 0o600).unwrap();
            }
            prepare(&paths, 7, 1000).unwrap();
            prepare(&paths, 7, 9000).unwrap();
            assert_eq!(fs::read(paths.corosync_state().join("ringid_7")).unwrap(), expected.to_ne_bytes());
        }
    }
}
