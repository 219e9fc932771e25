//! Docker itself as a service: its data and the folders of its containers are in one volume, and it only runs on the holder.

use super::resources::Service;

/// The name that `sfha protect` gives the service.
pub const NAME: &str = "docker";

/// The unit as an operator types it.
pub const TYPED: &str = "docker:";

pub const UNIT: &str = "sfha-docker.service";

/// Docker's default `data-root`. No other service may replicate it.
pub const DEFAULT_ROOT: &str = "/var/lib/docker";

impl Service {
    #[must_use]
    pub fn is_docker(&self) -> bool {
        self.unit == UNIT
    }

    /// Whether it only replicates a folder that several projects use.
    #[must_use]
    pub fn is_shared_folder(&self) -> bool {
        self.unit.starts_with(super::volume::FOLDER_UNIT)
    }
}
