//! In which order the services of a project start and stop, and how long that may take.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;
use sfha_core::config::resources::{MAX_SERVICE_TIMEOUT_MS, default_stop_timeout_ms};

use super::model::Model;
use super::mounts::list;

/// For Compose itself, and for a database that creates its files.
const START_TIME: Duration = Duration::from_secs(60);

/// For a container whose end others wait for. The project gives no limit.
const JOB_TIME: Duration = Duration::from_secs(240);

/// For Docker's own work at a stop.
const STOP_MARGIN: Duration = Duration::from_secs(2);

/// How much later a service stops than its clients, if the project does not order them. A request that loses its
/// database may try to reconnect for the whole grace period.
const REQUEST_TIME: Duration = Duration::from_secs(1);

const LONGEST: Duration = Duration::from_millis(MAX_SERVICE_TIMEOUT_MS);

/// Docker's defaults.
const GRACE: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
const CHECK_RETRIES: u64 = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Until {
    Started,
    Healthy,
    Completed,
}

/// What a service waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Need<'a> {
    pub service: &'a str,
    pub until: Until,
    pub is_required: bool,
}

pub fn needs<'a>(model: &'a Model, service: &str) -> Vec<Need<'a>> {
    let entry = model.service(service);
    let stated = entry["depends_on"].as_object().into_iter().flatten().map(|(service, how)| {
        let until = match how["condition"].as_str() {
            Some("service_healthy") => Until::Healthy,
            Some("service_completed_successfully") => Until::Completed,
            _ => Until::Started,
        };
        Need { service, until, is_required: how["required"] != false }
    });
    let texts = |keys: [&'static str; 3]| {
        keys.into_iter().flat_map(|key| list(&entry[key])).filter_map(Value::as_str)
    };
    let linked = texts(["depends_on", "links", "volumes_from"])
        .filter_map(|it| it.trim_start_matches("service:").split(':').next());
    let shared = texts(["network_mode", "ipc", "pid"]).filter_map(|it| it.strip_prefix("service:"));
    let implied =
        linked.chain(shared).map(|service| Need { service, until: Until::Started, is_required: true });
    stated.chain(implied).filter(|it| model.has_service(it.service)).collect()
}

/// Each service is in a later layer than those that it needs.
pub fn layers(model: &Model) -> Vec<Vec<&str>> {
    let (mut layers, mut left) =
        (Vec::new(), model.services().map(|(name, _)| name.as_str()).collect::<Vec<_>>());
    while !left.is_empty() {
        let (waiting, free): (Vec<&str>, Vec<&str>) =
            left.iter().partition(|name| needs(model, name).iter().any(|it| left.contains(&it.service)));
        left = waiting;
        // Compose reports a circle.
        layers.push(if free.is_empty() { std::mem::take(&mut left) } else { free });
    }
    layers
}

/// Leaves Docker the time to judge each container that another one waits for.
pub fn start_timeout(model: &Model) -> Duration {
    let mut latest: BTreeMap<&str, Duration> = BTreeMap::new();
    for service in layers(model).concat() {
        let ends = needs(model, service)
            .into_iter()
            .map(|it| latest.get(it.service).copied().unwrap_or_default() + wait(model, it));
        latest.insert(service, ends.max().unwrap_or_default());
    }
    LONGEST.min(START_TIME + latest.into_values().max().unwrap_or_default())
}

fn wait(model: &Model, need: Need<'_>) -> Duration {
    let check = &model.service(need.service)["healthcheck"];
    let retries = u32::try_from(check["retries"].as_u64().unwrap_or(CHECK_RETRIES)).unwrap_or(u32::MAX);
    match need.until {
        Until::Started => Duration::ZERO,
        Until::Healthy => {
            duration(&check["start_period"]).unwrap_or_default()
                + duration(&check["interval"]).unwrap_or(CHECK_INTERVAL) * retries
        }
        Until::Completed => JOB_TIME,
    }
}

/// When a service gets its stop signal, and how long it has from then on.
#[derive(Debug, Clone, Copy)]
pub struct Stop {
    pub delay: Duration,
    pub grace: Duration,
}

/// Whether a variable of the client names the server as a host, as in `DB_HOST=db:3306` or `URL=mysql://user@db/blog`.
fn is_client_of(model: &Model, client: &str, server: &str) -> bool {
    let is_server = |text: &str| text.split([':', '/']).next() == Some(server);
    model.service(client)["environment"].as_object().into_iter().flatten().any(|(name, value)| {
        let value = value.as_str().unwrap_or_default();
        match value.split_once("://") {
            Some((_, rest)) => rest.rsplit('@').next().is_some_and(is_server),
            None => name.to_uppercase().contains("HOST") && is_server(value),
        }
    })
}

fn stop_of(model: &Model, service: &str, layer: &[&str]) -> Stop {
    let has_client = layer.iter().any(|it| *it != service && is_client_of(model, it, service));
    let grace = duration(&model.service(service)["stop_grace_period"]).unwrap_or(GRACE);
    Stop { delay: if has_client { REQUEST_TIME } else { Duration::ZERO }, grace }
}

fn all_graces(model: &Model) -> Duration {
    let longest = |layer: &Vec<&str>| {
        layer.iter().map(|it| stop_of(model, it, layer)).map(|it| it.delay + it.grace).max()
    };
    layers(model).iter().filter_map(longest).sum()
}

pub fn stop_timeout(model: &Model) -> Duration {
    (all_graces(model) + STOP_MARGIN).clamp(Duration::from_millis(default_stop_timeout_ms()), LONGEST)
}

/// The services that stop together. Their times shrink to fit into `limit`, or the last service, often a
/// database, would be killed without notice. The `others`, which the model does not have, stop with the first ones.
pub fn stops<'a>(model: &'a Model, limit: Duration, others: &[&'a str]) -> Vec<BTreeMap<&'a str, Stop>> {
    let share = limit.saturating_sub(STOP_MARGIN).max(limit / 2).div_duration_f64(all_graces(model)).min(1.0);
    let shrunk = |it: Stop| Stop { delay: it.delay.mul_f64(share), grace: it.grace.mul_f64(share) };
    let mut layers = layers(model);
    let last = layers.pop().unwrap_or_default();
    layers.push([&last, others].concat());
    layers
        .into_iter()
        .rev()
        .map(|layer| layer.iter().map(|it| (*it, shrunk(stop_of(model, it, &layer)))).collect())
        .collect()
}

fn duration(value: &Value) -> Option<Duration> {
    Some(humantime::parse_duration(value.as_str()?).ok()?.min(LONGEST))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn model() -> Model {
        Model::of(serde_json::json!({"services": {
        "app": {"depends_on": {"db": {"condition": "service_healthy"}, "inactive": {}}},
        "cache": {},
        "db": {"healthcheck": {"start_period": "1.5s"}, "stop_grace_period": "1m20s"},
        "proxy": {"network_mode": "service:app", "links": ["cache:redis"]},
        }}))
    }

    #[test]
    fn a_service_starts_after_those_that_it_needs() {
        assert_eq!(
            Vec::from_iter(layers(&model()).iter().map(|it| it.join(" "))),
            ["cache db", "app", "proxy"]
        );
        assert_eq!(start_timeout(&model()).as_millis(), 151_500);
    }

    #[test]
    fn a_server_that_no_dependency_orders_stops_after_its_client() {
        for (name, value, seconds) in [
            ("DB_HOST", "db", 1),
            ("database__host", "db:3306", 1),
            ("URL", "postgres://web:secret@db/web", 1),
            ("URL", "postgres://db:secret@elsewhere/db", 0),
            ("DB_HOST", "db.example.org", 0),
        ] {
            let model = Model::of(serde_json::json!({"services": {
                "web": {"environment": {name: value}},
                "db": {"environment": {"DATABASE": "web", "HOST": "db"}},
            }}));
            let layer = &stops(&model, LONGEST, &[])[0];
            assert_eq!(["web", "db"].map(|it| layer[it].delay.as_secs()), [0, seconds], "{value}");
            assert_eq!(all_graces(&model).as_secs(), 10 + seconds);
        }
    }

    #[test]
    fn grace_periods_add_up_or_shrink_to_the_operators_limit() {
        let model = model();
        assert_eq!(stop_timeout(&model).as_secs(), 102);
        let graces = stops(&model, Duration::from_secs(52), &["debug"])
            .into_iter()
            .map(|layer| BTreeMap::from_iter(layer.into_iter().map(|(name, it)| (name, it.grace))));
        assert_eq!(
            format!("{:?}", Vec::from_iter(graces)),
            r#"[{"debug": 5s, "proxy": 5s}, {"app": 5s}, {"cache": 5s, "db": 40s}]"#
        );
    }
}
