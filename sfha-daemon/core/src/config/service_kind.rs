//! What runs a service. The state stores only the name of its unit, from which the kind follows.

use super::{compose, docker, ocf, replicas};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServiceKind<'a> {
    /// A unit of the operator or of a package.
    Systemd,
    /// An OCF resource agent, as `PROVIDER:NAME`.
    Ocf(&'a str),
    /// A project of Docker Compose.
    Compose(compose::Location),
    /// Docker with all its containers.
    Docker,
}

impl<'a> ServiceKind<'a> {
    #[must_use]
    pub fn of(unit: &'a str) -> Self {
        let project = || compose::location_of(unit).map(Self::Compose);
        let other = if unit == docker::UNIT { Self::Docker } else { Self::Systemd };
        ocf::agent_of(unit).map(Self::Ocf).or_else(project).unwrap_or(other)
    }

    /// The OCF agent; `None` for any other kind.
    #[must_use]
    pub fn agent(self) -> Option<&'a str> {
        if let Self::Ocf(agent) = self { Some(agent) } else { None }
    }

    /// Whether sfha knows the containers of such a service.
    #[must_use]
    pub fn has_containers(&self) -> bool {
        matches!(self, Self::Compose(_) | Self::Docker)
    }

    /// The Compose project; `None` for any other kind.
    #[must_use]
    pub fn project(self) -> Option<compose::Location> {
        if let Self::Compose(location) = self { Some(location) } else { None }
    }
}

/// Whether a service can run while its unit does not, so that every node has to look for it.
#[must_use]
pub fn is_probed(unit: &str) -> bool {
    match ServiceKind::of(unit) {
        ServiceKind::Systemd | ServiceKind::Docker => false,
        ServiceKind::Ocf(_) | ServiceKind::Compose(_) => true,
    }
}

/// A stored unit as an operator types it: `compose:/srv/wiki`, `postgresql:15/main`.
#[must_use]
pub fn spelled(unit: &str, is_database: bool) -> String {
    match (ServiceKind::of(unit), replicas::postgresql_cluster(unit)) {
        (ServiceKind::Compose(project), _) => format!("{}{}", compose::PREFIX, project.folder),
        (ServiceKind::Ocf(agent), _) => format!("ocf:{agent}"),
        (ServiceKind::Docker, _) => docker::TYPED.to_owned(),
        (_, Some((version, cluster))) if is_database => format!("postgresql:{version}/{cluster}"),
        _ => match replicas::redis_instance(unit).filter(|_| is_database) {
            Some("") => "redis:default".to_owned(),
            Some(instance) => format!("redis:{instance}"),
            None => unit.to_owned(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_unit_is_shown_as_it_was_typed() {
        for (unit, is_database, typed) in [
            ("sfha-compose@srv.wiki.service", false, "compose:/srv/wiki"),
            ("ocf:heartbeat:Filesystem@fs.service", false, "ocf:heartbeat:Filesystem"),
            ("sfha-docker.service", false, "docker:"),
            ("postgresql@15-main.service", true, "postgresql:15/main"),
            ("redis-server.service", true, "redis:default"),
            ("postgresql@15-main.service", false, "postgresql@15-main.service"),
        ] {
            assert_eq!(spelled(unit, is_database), typed);
        }
    }

    #[test]
    fn the_kind_follows_from_the_stored_unit() {
        let wiki = compose::Location { folder: "/srv/wiki".into(), slice: "sfha-srv.wiki.slice".into() };
        for (unit, kind, probed) in [
            ("nginx.service", ServiceKind::Systemd, false),
            ("ocf:a@b.service", ServiceKind::Systemd, false),
            ("sfha-compose@a_.service", ServiceKind::Systemd, false),
            ("ocf:heartbeat:Filesystem@fs.service", ServiceKind::Ocf("heartbeat:Filesystem"), true),
            ("sfha-compose@srv.wiki.service", ServiceKind::Compose(wiki), true),
        ] {
            assert_eq!((ServiceKind::of(unit), is_probed(unit)), (kind, probed), "{unit}");
        }
    }
}
