//! What works today, and would fail at the next restart, failover or rebuild.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use nix::sys::statvfs::statvfs;
use sfha_proto::replication::CopyWarningCode as Code;

use super::control::LIMITS;
use super::server::Server;
use super::start::FORCED;
use super::survey::{Line, Running, Survey};
use crate::package::replaced_program;
use crate::warning::warn;

/// A disk is almost full with a twentieth left, but within these bounds in bytes.
const LOW_SPACE: (u64, u64) = (64 << 20, 2 << 30);

const NO_REPLICATION: [(&str, &str); 2] = [("wal_level", "minimal"), ("max_wal_senders", "0")];

const TLS_FILES: [&str; 4] = ["ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file"];

/// The next start would have a lower limit.
fn falls(survey: &Survey, setting: &Running) -> bool {
    let next = survey.written(&setting.name).or(setting.default.as_deref()).and_then(|it| it.parse().ok());
    LIMITS.iter().any(|(name, _)| *name == setting.name)
        && next.is_some()
        && next < survey.limit(&setting.name)
}

fn is_missing(path: &Path) -> bool {
    path.try_exists().is_ok_and(|exists| !exists)
}

impl Server<'_> {
    pub fn print_warnings(&self, survey: &Survey, is_primary: bool) {
        let (mut differing, mut missing) = (BTreeSet::new(), self.missing_files(survey));
        if let Some(primary) = self.primary_settings().filter(|_| !is_primary) {
            differing = survey.shared().map(|own| primary.differences(&own)).unwrap_or_default();
            missing.extend(primary.libraries.difference(&self.libraries()).map(PathBuf::from));
        }
        let port =
            survey.written("port").filter(|port| !self.call.port.is_empty() && *port != self.call.port);
        let changed = survey.running.iter().filter(|it| it.is_pending || falls(survey, it));
        let (first, any): (Vec<_>, Vec<_>) = changed
            .filter(|it| it.name != "port" || port.is_none())
            .filter(|it| !differing.contains(&it.name) && FORCED.iter().all(|(name, _)| *name != it.name))
            .partition(|it| is_primary && falls(survey, it));
        let is_pending = |line: &Line| {
            survey.running.iter().any(|it| it.is_pending && line.name.as_ref() == Some(&it.name))
        };
        warn(&Code::LoweringPending, first.iter().map(|it| &it.name));
        warn(&Code::RestartPending, any.iter().map(|it| &it.name));
        warn(&Code::OldProgram, self.postmaster().ok().and_then(|it| replaced_program(it.pid)));
        warn(&Code::OtherSettings, differing);
        let bad = survey.lines.iter().filter(|line| line.error.is_some() && !is_pending(line));
        let ends_replication =
            NO_REPLICATION.iter().filter(|(name, value)| survey.written(name) == Some(value));
        warn(&Code::BadLines, bad.chain(ends_replication.filter_map(|(name, _)| survey.last_line(name))));
        warn(&Code::OtherPort, port);
        warn(&Code::DisabledLines, self.disabled_lines(survey));
        warn(&Code::MissingFiles, missing.iter().map(|path| path.display()));
        warn(&Code::OtherCollation, &survey.other_collations);
        warn(&Code::Slots, &survey.slots);
        warn(&Code::LowSpace, self.is_short_of_space().then(|| self.data.display()));
        if is_primary {
            warn(&Code::UnsafeCommits, survey.unsafe_commits.iter().filter(|_| self.call.is_synchronous));
            warn(&Code::ArchiveFails, &survey.unarchived);
            warn(&Code::Tablespaces, &survey.tablespaces);
        }
    }

    /// Those that the next start needs.
    fn missing_files(&self, survey: &Survey) -> Vec<PathBuf> {
        let has_tls = matches!(survey.written("ssl"), Some("on" | "true" | "yes" | "1"));
        let tls = TLS_FILES.iter().filter_map(|name| survey.written(name)).filter(|_| has_tls);
        let preloaded = survey
            .written("shared_preload_libraries")
            .filter(|_| survey.written("dynamic_library_path").is_none());
        let names = preloaded.unwrap_or_default().split(',').map(|name| name.trim_matches([' ', '"']));
        let libraries = names
            .filter(|name| !name.is_empty())
            .map(|name| format!("{}.so", name.trim_start_matches("$libdir/").trim_end_matches(".so")))
            .filter(|file| is_missing(&self.library_folder().join(file)));
        tls.map(|file| self.data.join(file))
            .filter(|path| is_missing(path))
            .chain(libraries.map(PathBuf::from))
            .collect()
    }

    pub fn is_disk_full(&self) -> bool {
        statvfs(&self.data)
            .is_ok_and(|disk| disk.blocks_available().saturating_mul(disk.fragment_size()) < 1 << 20)
    }

    pub fn is_short_of_space(&self) -> bool {
        statvfs(&self.data).is_ok_and(|disk| {
            let [free, all] =
                [disk.blocks_available(), disk.blocks()].map(|it| it.saturating_mul(disk.fragment_size()));
            free < (all / 20).clamp(LOW_SPACE.0, LOW_SPACE.1)
        })
    }
}
