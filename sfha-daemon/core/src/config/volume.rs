//! The folders of an application that are replicated with it.

use std::fmt::{Display, Formatter};
use std::ops::RangeInclusive;
use std::path::Path;

use serde::{Deserialize, Serialize};
use sfha_proto::Failure;

use super::docker;
use crate::refusal::invalid;

/// Has the images, and their mounts.
pub const HOME: &str = "/var/lib/sfha-volumes";

/// The unit template for a service that does nothing but replicate a folder for Compose projects.
pub const FOLDER_UNIT: &str = "sfha-folder@";

pub const MAX_FOLDERS: usize = 64;

pub const INTERVAL_RANGE_MS: RangeInclusive<u64> = 500..=3_600_000;

pub const SIZE_RANGE: RangeInclusive<u64> = (512 << 20)..=(16 << 40);

/// Nothing in or above these is replicated.
const FORBIDDEN: [&str; 16] = [
    HOME,
    "/var/lib/sfha",
    "/var/lib/dpkg",
    "/var/lib/docker/containers",
    "/var/log/journal",
    "/etc/sfha",
    "/etc/corosync",
    "/etc/systemd",
    "/etc/passwd",
    "/boot",
    "/dev",
    "/proc",
    "/run",
    "/sys",
    "/usr/bin",
    "/usr/sbin",
];

/// Only what is in these may be.
const SHARED: [&str; 8] =
    ["/home", "/root", "/tmp", "/var/tmp", "/usr/lib", "/usr/local", "/usr/share", "/var/lib/docker/volumes"];

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volume {
    /// Absolute paths of folders, or of single files.
    pub folders: Vec<String>,
    /// One that is larger already stays as it is.
    pub size: Size,
    /// The volume grows beyond `size` as it fills, as long as all its hosts have room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub auto_grow: bool,
    /// Time between two snapshots, if something has changed.
    pub interval_ms: u64,
    /// Time between two comparisons of a copy with the primary; 0: never.
    pub verify_interval_ms: u64,
}

impl Default for Volume {
    fn default() -> Self {
        Self {
            folders: Vec::new(),
            size: Size::for_data(0),
            auto_grow: false,
            interval_ms: 1000,
            verify_interval_ms: 86_400_000,
        }
    }
}

impl Volume {
    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// `unit` is that of the volume's service.
    ///
    /// # Errors
    /// `invalid-parameter`
    pub fn check(&self, unit: &str) -> Result<(), Failure> {
        if !(1..=MAX_FOLDERS).contains(&self.folders.len()) {
            return Err(invalid("folders", &self.folders.len().to_string(), "volume-folders"));
        }
        let is_allowed =
            |it: &str| may_be_replicated(it) || (unit, it) == (docker::UNIT, docker::DEFAULT_ROOT);
        if let Some(folder) = self.folders.iter().find(|it| !is_allowed(it)) {
            return Err(invalid("folders", folder, "volume-folder"));
        }
        if !SIZE_RANGE.contains(&self.size.0) {
            return Err(invalid("size", &self.size.to_string(), "volume-size"));
        }
        check_apart(self.folders.iter())
    }
}

/// # Errors
/// `invalid-parameter`: one of these folders is, or is in, another one.
pub fn check_apart<'a>(folders: impl Iterator<Item = &'a String>) -> Result<(), Failure> {
    let mut sorted: Vec<&String> = folders.collect();
    sorted.sort_by_key(|it| Path::new(*it));
    let nested = sorted.windows(2).find(|pair| Path::new(pair[1]).starts_with(pair[0]));
    nested.map_or(Ok(()), |pair| Err(invalid("folders", pair[1], "volume-nested")))
}

/// Whether `path` is one of `folders`, or lies inside one of them.
#[must_use]
pub fn is_inside(path: &str, folders: &[String]) -> bool {
    folders.iter().any(|folder| Path::new(path).starts_with(folder))
}

/// Whether a path is no folder of the system, and has none in it.
#[must_use]
pub fn may_be_replicated(folder: &str) -> bool {
    let is_name = |part: &str| !["", ".", ".."].contains(&part) && !part.contains(char::is_control);
    let overlaps =
        |other: &&str| Path::new(folder).starts_with(other) || Path::new(other).starts_with(folder);
    folder.strip_prefix('/').is_some_and(|rest| rest.split('/').all(is_name))
        && !FORBIDDEN.iter().any(overlaps)
        && !SHARED.contains(&folder)
}

/// In bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Size(pub u64);

impl Size {
    /// The size for `bytes` of data in a volume that grows by itself: the data, a margin of a third (at least 1.25
    /// GiB), and sfha's reserve.
    #[must_use]
    pub fn with_margin(bytes: u64) -> Self {
        let usable = bytes + (bytes / 3).max(1280 << 20);
        Self((usable + Self(usable + usable / 9).reserve()).next_multiple_of(1 << 30))
    }

    /// The bytes that sfha reserves for its snapshots in a volume of this size.
    #[must_use]
    pub fn reserve(self) -> u64 {
        (self.0 / 10).min(2 << 30)
    }

    /// The size for `bytes` of data in a volume that does not grow by itself: three times as much, and at least 2 GiB.
    #[must_use]
    pub fn for_data(bytes: u64) -> Self {
        Self(bytes.saturating_mul(3).div_ceil(1 << 30).max(2) << 30)
    }

    /// Rounded up to whole mebibytes.
    #[must_use]
    pub fn at_least(bytes: u64) -> Self {
        Self(bytes.div_ceil(1 << 20).saturating_mul(1 << 20))
    }

    /// Reads `20G`, `1.5 TB` or `800Mo`. All units are powers of 1024.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim().to_ascii_lowercase().replace(',', ".");
        let (number, unit) = text.split_at(text.find(char::is_alphabetic)?);
        let unit = unit.strip_suffix(['b', 'o']).unwrap_or(unit);
        let power = ["m", "g", "t"].iter().position(|it| *it == unit.trim_suffix('i'))?;
        let number = number.trim().parse::<f64>().ok().filter(|it| *it > 0.0)?;
        Some(Self::at_least((number * (1u64 << (20 + 10 * power)) as f64) as u64))
    }
}

impl Display for Size {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        match self.0 % (1 << 30) {
            0 => write!(f, "{}G", self.0 >> 30),
            _ => write!(f, "{}M", self.0 >> 20),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_needs_a_unit_in_any_spelling() {
        for (text, shown) in [("20G", "20G"), (" 1,5 Go", "1536M"), ("2048mib", "2G"), ("1TB", "1024G")] {
            assert_eq!(Size::parse(text).unwrap().to_string(), shown);
        }
        for text in ["20", "G", "-1G", "0G", "5K", "1e3G", "2GG"] {
            assert_eq!(Size::parse(text), None, "{text}");
        }
    }

    #[test]
    fn folders_are_apart_and_not_those_of_the_system() {
        let reason = |folders: &[&str]| {
            let volume =
                Volume { folders: folders.iter().map(|it| (*it).into()).collect(), ..Volume::default() };
            volume.check("app.service").err().map(|failure| failure.details["reason"].clone())
        };
        assert_eq!(reason(&["/srv/a", "/srv/a b", "/etc/gitea", "/var/lib/docker/volumes/a/_data"]), None);
        assert_eq!(reason(&["/srv/a/b", "/srv/a-b", "/srv/a"]).unwrap(), "volume-nested");
        for folder in ["/", "srv", "/etc", "/var/lib", "/srv/../etc", "/run/a", "/home", "/var/lib/docker"] {
            assert_eq!(reason(&[folder]).unwrap(), "volume-folder", "{folder}");
        }
    }
}
