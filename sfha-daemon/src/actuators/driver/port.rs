//! The port on which the copies of a database reach each other.

use sfha_core::config::replicas::{Driver, postgresql_cluster};
use sfha_core::config::resources::Service;

use super::{QUERY_TIMEOUT, sfhad};
use crate::io::program;

/// From the options of the service, or else from the server's files on this node. `None` without a built-in driver, or if
/// these files cannot be read.
pub async fn port(service: &Service) -> Option<u16> {
    let replicas = service.replicas.as_ref()?;
    let text = match (&replicas.driver, replicas.options.get("port")) {
        (Driver::Program(_) | Driver::Volume, _) => return None,
        (_, Some(port)) => Ok(port.clone()),
        (Driver::Redis, None) => {
            program::output(&[&sfhad(), "redis-port", &service.unit], QUERY_TIMEOUT).await
        }
        (Driver::Postgresql, None) => {
            let (version, name) = postgresql_cluster(&service.unit)?;
            program::output(&["pg_conftool", "-s", &version.to_string(), name, "show", "port"], QUERY_TIMEOUT)
                .await
        }
    };
    text.ok()?.trim().parse().ok().filter(|port| *port != 0)
}
