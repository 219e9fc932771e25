//! Services that run on all their nodes, each with a copy of the data. Only the holder accepts writes.

use std::collections::BTreeMap;
use std::fmt::{Display, Formatter};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_proto::Failure;

use super::ServiceKind;
use super::ocf::is_parameter;
use super::resources::Service;
use super::volume::Volume;
use crate::refusal::invalid;

/// With fewer nodes, a majority of the disks does not survive the loss of one.
pub const MIN_NODES: usize = 3;

/// Values of [`Replicas::max_lag_ms`] besides 0.
pub const MAX_LAG_RANGE_MS: RangeInclusive<u64> = 1000..=600_000;

const DEFAULT_MAX_LAG_MS: u64 = 5000;

/// No copy of a volume advances until a large file has arrived.
const DEFAULT_VOLUME_LAG_MS: u64 = 120_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replicas {
    pub driver: Driver,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, String>,
    /// The node that has the data when the service is added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// With fewer copies, the primary's included, writes wait.
    pub min_copies: usize,
    /// A copy that is behind for longer is not in sync. With 0 only the primary is.
    pub max_lag_ms: u64,
    /// Nodes whose copies follow, but do not get in sync: no write waits for them, and only an operator promotes them.
    #[serde(default, rename = "async", skip_serializing_if = "Vec::is_empty")]
    pub async_nodes: Vec<String>,
    /// Only for [`Driver::Volume`].
    #[serde(default, skip_serializing_if = "Volume::is_default")]
    pub volume: Volume,
}

/// What knows the database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Driver {
    Postgresql,
    Redis,
    /// The copies are files, and the unit runs on the holder alone.
    Volume,
    /// An absolute path.
    Program(String),
}

impl Driver {
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "postgresql" => Some(Self::Postgresql),
            "redis" => Some(Self::Redis),
            "volume" => Some(Self::Volume),
            path => path.starts_with('/').then(|| Self::Program(path.to_owned())),
        }
    }

    /// The driver and the unit for `postgresql:15/main` or `redis:default`.
    #[must_use]
    pub fn with_unit(text: &str) -> Option<(Self, String)> {
        Some(match text.split_once(':')? {
            ("postgresql", cluster) => {
                (Self::Postgresql, format!("postgresql@{}.service", cluster.replacen('/', "-", 1)))
            }
            ("redis", "default") => (Self::Redis, "redis-server.service".to_owned()),
            ("redis", instance) => (Self::Redis, format!("redis-server@{instance}.service")),
            _ => return None,
        })
    }

    #[must_use]
    pub fn is_built_in(&self) -> bool {
        !matches!(self, Self::Program(_))
    }

    #[must_use]
    pub fn default_max_lag_ms(&self) -> u64 {
        if *self == Self::Volume { DEFAULT_VOLUME_LAG_MS } else { DEFAULT_MAX_LAG_MS }
    }

    fn runs(&self, unit: &str) -> bool {
        match self {
            Self::Postgresql => postgresql_cluster(unit).is_some(),
            Self::Redis => redis_instance(unit).is_some(),
            Self::Volume => ServiceKind::of(unit).agent().is_none(),
            Self::Program(_) => unit.ends_with(".service") && !super::is_probed(unit),
        }
    }

    fn accepts(&self, option: &str, value: &str) -> bool {
        match (self, option) {
            (Self::Postgresql, "synchronous") => value.parse::<bool>().is_ok(),
            (Self::Postgresql, "port") => value.parse::<u16>().is_ok(),
            (Self::Program(_), _) => is_parameter(option) && !value.contains('\0'),
            _ => false,
        }
    }
}

impl Display for Driver {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Postgresql => "postgresql",
            Self::Redis => "redis",
            Self::Volume => "volume",
            Self::Program(path) => path,
        })
    }
}

/// The version and the name of the cluster in a unit of Debian's PostgreSQL.
#[must_use]
pub fn postgresql_cluster(unit: &str) -> Option<(u32, &str)> {
    let (version, name) = unit.strip_circumfix("postgresql@", ".service")?.split_once('-')?;
    let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    Some((version.parse().ok().filter(|version| *version >= 15 && is_name)?, name))
}

/// The instance in a unit of Debian's Redis; empty for the default one.
#[must_use]
pub fn redis_instance(unit: &str) -> Option<&str> {
    let rest = unit.strip_circumfix("redis-server", ".service")?;
    let is_name = |name: &&str| !name.is_empty() && !name.contains('/');
    if rest.is_empty() { Some(rest) } else { rest.strip_prefix('@').filter(is_name) }
}

impl Service {
    /// Empty unless it is replicated.
    #[must_use]
    pub fn async_nodes(&self) -> &[String] {
        self.replicas.as_ref().map_or(&[], |replicas| &replicas.async_nodes)
    }

    #[must_use]
    pub fn volume(&self) -> Option<&Volume> {
        self.replicas.as_ref().filter(|it| it.driver == Driver::Volume).map(|it| &it.volume)
    }

    #[must_use]
    pub fn replicated_folders(&self) -> &[String] {
        self.volume().map_or(&[], |volume| &volume.folders)
    }

    /// Its unit is the copy, and so runs on all its nodes.
    #[must_use]
    pub fn is_database(&self) -> bool {
        self.replicas.is_some() && self.volume().is_none()
    }
}

impl Replicas {
    #[must_use]
    pub fn new(driver: Driver) -> Self {
        Self {
            max_lag_ms: driver.default_max_lag_ms(),
            driver,
            options: BTreeMap::new(),
            source: None,
            min_copies: 1,
            volume: Volume::default(),
            async_nodes: Vec::new(),
        }
    }

    #[must_use]
    pub fn max_lag(&self) -> Duration {
        Duration::from_millis(self.max_lag_ms)
    }

    /// How long a node that is to be promoted waits for the other copies.
    #[must_use]
    pub fn patience(&self) -> Duration {
        if self.driver == Driver::Volume { Duration::from_millis(DEFAULT_MAX_LAG_MS) } else { self.max_lag() }
    }

    /// The primary is known not to wait for its copies.
    #[must_use]
    pub fn is_asynchronous(&self) -> bool {
        matches!(self.driver, Driver::Redis | Driver::Volume)
            || self.options.get("synchronous").is_some_and(|it| it == "false")
    }

    /// Every copy in sync is known to have each acknowledged write on its disk.
    #[must_use]
    pub fn is_durable(&self) -> bool {
        self.driver == Driver::Postgresql && !self.is_asynchronous()
    }

    /// # Errors
    /// `invalid-parameter`: these settings do not fit each other, or the rest of the service.
    pub fn check(&self, service: &Service) -> Result<(), Failure> {
        if !self.driver.runs(&service.unit) || service.standby_unit.is_some() {
            return Err(invalid("unit", &service.unit, "replicated-unit"));
        }
        if let Some((name, _)) = self.options.iter().find(|(name, value)| !self.driver.accepts(name, value)) {
            return Err(invalid("options", name, "driver-option"));
        }
        if self.max_lag_ms != 0 && !MAX_LAG_RANGE_MS.contains(&self.max_lag_ms) {
            return Err(invalid("max_lag", &format!("{}ms", self.max_lag_ms), "max-lag"));
        }
        if self.min_copies > 1 && (self.is_asynchronous() || self.max_lag_ms == 0) {
            return Err(invalid("min_copies", &self.min_copies.to_string(), "min-copies"));
        }
        match self.driver {
            Driver::Volume => self.volume.check(&service.unit),
            _ if self.volume.is_default() => Ok(()),
            _ => Err(invalid("driver", &self.driver.to_string(), "driver-option")),
        }
    }
}
