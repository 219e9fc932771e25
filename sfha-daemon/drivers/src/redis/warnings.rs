//! What `position` warns of.

use nix::sys::statvfs::statvfs;
use nix::unistd::Pid;
use sfha_proto::replication::CopyWarningCode as Code;

use super::info::Info;
use super::{HOME, Server};
use crate::package::replaced_program;
use crate::warning::warn;

/// Assumed until the server has timed a save.
const SAVED_BYTES_A_SECOND: u64 = 100 << 20;

/// Free beside the next dump, which is written before the last one is removed.
const SPARE_BYTES: u64 = 64 << 20;

/// Needs root: the unit has a user namespace of its own.
pub fn warn_of_old_program(own: &Info) {
    let replaced = own.get("process_id").parse().ok().map(Pid::from_raw).and_then(replaced_program);
    // Debian's program is a link to redis-check-rdb.
    warn(&Code::OldProgram, replaced.map(|_| own.get("executable")));
}

impl Server<'_> {
    pub(super) fn print_warnings(&self, own: &Info) {
        warn(&Code::RestartPending, self.earlier_password().map(|_| "requirepass"));
        warn(&Code::MissingFiles, self.settings.missing.iter().map(|file| file.display()));
        warn(&Code::LowSpace, self.is_short_of_space().then(|| self.setting("dir", HOME)));
        warn(&Code::OldDump, self.recent_old_dump());
        warn(&Code::SlowSave, self.needed_stop_minutes(own).map(|minutes| format!("{minutes}m")));
    }

    fn is_short_of_space(&self) -> bool {
        let needed = self.dump().metadata().map_or(0, |dump| dump.len()) + SPARE_BYTES;
        statvfs(self.setting("dir", HOME))
            .is_ok_and(|disk| disk.blocks_available().saturating_mul(disk.fragment_size()) < needed)
    }

    /// If a save takes more than half the time of a stop. An append-only file needs no save.
    fn needed_stop_minutes(&self, own: &Info) -> Option<u64> {
        let number = |key| own.get(key).parse::<u64>().ok();
        let seconds =
            2 * number("rdb_last_bgsave_time_sec").unwrap_or(number("used_memory")? / SAVED_BYTES_A_SECOND);
        (own.get("aof_enabled") == "0" && seconds > self.call.stop_seconds?).then(|| seconds.div_ceil(60))
    }
}
