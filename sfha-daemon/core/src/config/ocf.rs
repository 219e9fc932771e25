//! Services that an OCF resource agent runs, such as those of Debian's `resource-agents`.
//!
//! Their unit is an instance of the agent's template: `ocf:heartbeat:Filesystem@fs.service` runs the agent
//! `heartbeat:Filesystem` for the service `fs`. Each node provides the templates of the agents that it has.

use sfha_proto::Failure;

use crate::config::resources::{HealthCheck, Probe, Service};
use crate::refusal::invalid;

/// Comes before the agent in the name of a unit, and may in `sfha service add`.
pub const PREFIX: &str = "ocf:";

/// Prefix of the units that monitor.
const MONITOR: &str = "ocf-monitor:";

pub const MAX_PARAMETERS: usize = 100;

/// Longest value of a parameter, in bytes.
pub const MAX_VALUE: usize = 16 * 1024;

/// Default interval of a monitor, in milliseconds.
pub const DEFAULT_INTERVAL_MS: u64 = 10_000;

/// Default timeout of a monitor, in milliseconds.
pub const DEFAULT_TIMEOUT_MS: u64 = 20_000;

/// `PROVIDER:NAME` of an agent, which may be written with the prefix `ocf:`; `None` if that is no agent's name.
#[must_use]
pub fn agent_name(text: &str) -> Option<&str> {
    let agent = text.strip_prefix(PREFIX).unwrap_or(text);
    let (provider, name) = agent.split_once(':')?;
    // Both are names of files.
    let fits = |part: &str| {
        (1..=64).contains(&part.len())
            && part.starts_with(|c: char| c.is_ascii_alphanumeric())
            && part.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
    };
    (fits(provider) && fits(name)).then_some(agent)
}

/// The unit with which an agent runs a service.
#[must_use]
pub fn unit(agent: &str, service: &str) -> String {
    format!("{PREFIX}{agent}@{service}.service")
}

/// The agent of a unit; `None` for any other unit.
pub(super) fn agent_of(unit: &str) -> Option<&str> {
    agent_name(unit.strip_prefix(PREFIX)?.split_once('@')?.0)
}

/// The unit that asks an agent once whether its service runs.
#[must_use]
pub fn monitor_unit(unit: &str) -> String {
    unit.replacen(PREFIX, MONITOR, 1)
}

/// The check with which an agent monitors its service. A single answer counts: an agent does not guess.
#[must_use]
pub fn monitor(service: &str, unit: &str) -> HealthCheck {
    HealthCheck {
        probe: Probe::Ocf { unit: unit.to_owned() },
        interval_ms: DEFAULT_INTERVAL_MS,
        timeout_ms: DEFAULT_TIMEOUT_MS,
        fall: 1,
        rise: 1,
        start_grace_ms: 0,
        service: Some(service.to_owned()),
        vip: None,
        critical: false,
        restart_unit: None,
    }
}

/// Whether a parameter can have this name: it becomes part of the name of an environment variable.
#[must_use]
pub fn is_parameter(name: &str) -> bool {
    (1..=64).contains(&name.len()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Checks that unit and parameters of a service fit together.
///
/// # Errors
/// `invalid-parameter`.
pub fn check(name: &str, service: &Service) -> Result<(), Failure> {
    let parameters = &service.parameters;
    let Some(agent) = agent_of(&service.unit) else {
        return match parameters.keys().next() {
            Some(parameter) => Err(invalid("parameters", parameter, "without-agent")),
            None => Ok(()),
        };
    };
    if service.unit != unit(agent, name) {
        return Err(invalid("unit", &service.unit, "unit"));
    }
    if parameters.len() > MAX_PARAMETERS {
        return Err(invalid("parameters", &parameters.len().to_string(), "too-many"));
    }
    let fits =
        |name: &str, value: &str| is_parameter(name) && value.len() <= MAX_VALUE && !value.contains('\0');
    match parameters.iter().find(|(name, value)| !fits(name, value)) {
        Some((parameter, _)) => Err(invalid("parameters", parameter, "agent-parameter")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_is_found_in_the_name_of_its_unit() {
        for (text, agent) in [
            ("heartbeat:Filesystem", Some("heartbeat:Filesystem")),
            ("ocf:heartbeat:azure-lb", Some("heartbeat:azure-lb")),
            ("Filesystem", None),
            ("ocf:heartbeat", None),
            ("heartbeat:../Filesystem", None),
            ("heartbeat:a/b", None),
            ("a:b:c", None),
            ("ocf:heartbeat:", None),
        ] {
            assert_eq!(agent_name(text), agent, "{text}");
        }
        let unit = unit("heartbeat:Filesystem", "data.1");
        assert_eq!(crate::unit::whole_name(&unit).as_ref(), Some(&unit), "systemd takes it");
        assert_eq!(agent_of(&unit), Some("heartbeat:Filesystem"));
        for other in ["nginx.service", "ocf@1.service", "heartbeat:Filesystem@fs.service", "ocf:a@b.service"]
        {
            assert_eq!(agent_of(other), None, "{other}");
        }
        assert_ne!(monitor_unit(&unit), unit);
        assert_eq!(agent_of(&monitor_unit(&unit)), None);
    }

    #[test]
    fn parameters_belong_to_an_agent_and_can_be_variables() {
        let refused = |unit: &str, parameters: &[(&str, &str)]| {
            let parameters = parameters.iter().map(|(name, value)| ((*name).into(), (*value).into()));
            let service = Service { parameters: parameters.collect(), ..Service::new(unit) };
            check("fs", &service).err().map(|failure| failure.details["reason"].clone())
        };
        let fs = unit("heartbeat:Filesystem", "fs");
        assert_eq!(refused("nginx.service", &[]), None);
        assert_eq!(refused(&fs, &[("device", "/dev/vg/é 'x' \"$y\" %i\n")]), None);
        for (unit, parameters, reason) in [
            ("nginx.service", ("device", "x"), "without-agent"),
            (&unit("heartbeat:Filesystem", "other"), ("device", "x"), "unit"),
            (&fs, ("a b", "x"), "agent-parameter"),
            (&fs, ("", "x"), "agent-parameter"),
            (&fs, ("device", "a\0b"), "agent-parameter"),
            (&fs, ("device", &"x".repeat(MAX_VALUE + 1)), "agent-parameter"),
        ] {
            assert_eq!(refused(unit, &[parameters]), Some(reason.into()), "{unit} {parameters:?}");
        }
    }
}
