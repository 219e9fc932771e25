//! Which releases of sfha work together. No other file of the programs compares versions.
//!
//! A running cluster is upgraded node by node from the previous release. Versions are compared at the doors: in a round, at
//! a join, and at the socket. The code behind them asks no further.

/// The fields of `--json` name the release that has added them.
pub const V0_2: &str = "0.2.0";
pub const V0_3: &str = "0.3.0";
pub const V0_4: &str = "0.4.0";
pub const V0_5: &str = "0.5.0";
pub const V0_6: &str = "0.6.0";

/// A release, known by the newest format of the state that it reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release(u32);

impl Release {
    /// What it has stored still opens.
    pub const FIRST: Self = Self(1);
    /// The oldest release that runs beside this one.
    pub const PREVIOUS: Self = Self(5);
    /// The first release that has the service `docker`.
    pub const WITH_DOCKER: Self = Self(6);
    pub const CURRENT: Self = Self(6);

    #[must_use]
    pub const fn of_format(format: u32) -> Self {
        Self(format)
    }

    /// The release of a program with this version. Up to 0.6.0, the format is the second number.
    #[must_use]
    pub fn of_program(version: &str) -> Self {
        let minor = version.strip_prefix("0.").and_then(|rest| rest.split('.').next()?.parse().ok());
        minor.map_or(Self::CURRENT, |minor| Self(minor).min(Self::CURRENT))
    }

    /// This release cannot run beside it.
    #[must_use]
    pub fn is_too_old(self) -> bool {
        self < Self::PREVIOUS
    }

    #[must_use]
    pub const fn format(self) -> u32 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_releases_before_the_previous_one_are_too_old() {
        for (versions, expected) in
            [(["0.1.0", "0.2.0", "0.4.0", "0.4.9"], true), (["0.5.0", "0.6.0", "0.10.0", "1.0.0"], false)]
        {
            assert_eq!(
                versions.map(|it| Release::of_program(it).is_too_old()),
                [expected; 4],
                "{versions:?}"
            );
        }
    }
}
