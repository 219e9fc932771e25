//! Services as the command line spells them: `unit: compose:/srv/wiki`. They have the defaults of `sfha service add`.

use sfha_core::config::replicas::Driver;
use sfha_core::config::resources::{HealthCheck, Service};
use sfha_core::config::{compose, docker, ocf};
use sfha_core::unit;

use super::checks::{parse_target, target_of, with_defaults};
use crate::render::{Field, Written};
use crate::shared::{Entry, Shared};
use crate::yaml::{Node, Value};

/// The item with the keys that its `unit` stands for; `None` if that is a unit of systemd. Such a unit may have a colon,
/// too, so `type` or a suffix decides for it.
pub fn expand(item: &Node) -> Option<Node> {
    let (_, at) = item.get("unit").filter(|_| item.get("type").is_none())?;
    let text = at.text().filter(|text| unit::whole_name(text).as_deref() != Some(text))?;
    let Value::Map(mut pairs) = item.value.clone() else { return None };
    let pair = |key: &str, value: &str| (at.with_text(key), at.with_text(value));
    pairs.retain(|(_, value)| value != at && !value.is_null());
    if let Some(folder) = text.strip_prefix(compose::PREFIX) {
        pairs.extend([pair("type", "compose"), pair("folder", folder)]);
        name_driver(&mut pairs, pair("driver", &Driver::Volume.to_string()));
    } else if text == docker::TYPED {
        pairs.push(pair("type", "docker"));
        name_driver(&mut pairs, pair("driver", &Driver::Volume.to_string()));
    } else if text.starts_with(ocf::PREFIX) && !text.contains('@') {
        pairs.extend([pair("type", "ocf"), pair("agent", text)]);
    } else {
        let (driver, unit) = Driver::with_unit(text)?;
        pairs.push(pair("unit", &unit));
        if !has(&pairs, "replicas") {
            pairs.push((at.with_text("replicas"), Node { value: Value::Map(Vec::new()), ..*at }));
        }
        name_driver(&mut pairs, pair("driver", &driver.to_string()));
    }
    let Service { critical, restarts, .. } = Service::restarted_then_moved("");
    if !has(&pairs, "critical") {
        pairs.push(pair("critical", &critical.to_string()));
    }
    if !has(&pairs, "restarts") && !has(&pairs, "restart_service") {
        pairs.push(pair("restarts", &restarts.to_string()));
    }
    Some(Node { value: Value::Map(pairs), ..*item })
}

/// Completes a section `replicas` that names none.
fn name_driver(pairs: &mut [(Node, Node)], driver: (Node, Node)) {
    let replicas = pairs.iter_mut().find(|(key, _)| key.text() == Some("replicas"));
    if let Some((_, Node { value: Value::Map(inner), .. })) = replicas
        && !has(inner, "driver")
    {
        inner.push(driver);
    }
}

fn has(pairs: &[(Node, Node)], name: &str) -> bool {
    pairs.iter().any(|(key, _)| key.text() == Some(name))
}

/// The source of a replicated service only counts when it is added. `sfha service add` detects the port of a database,
/// which a file with its spelling need not repeat.
pub fn keep_detected(root: &Node, wanted: &mut Shared, current: &Shared) {
    let Some((_, Node { value: Value::List(items), .. })) = root.get("services") else { return };
    for item in items {
        let Some(name) = item.text_of("name") else { continue };
        let new = wanted.services.get_mut(name).and_then(|it| it.service.replicas.as_mut());
        let old = current.services.get(name).and_then(|it| it.service.replicas.as_ref());
        let Some((new, old)) = new.zip(old) else { continue };
        new.source = old.source.clone().or(new.source.take());
        if let Some((key, port)) = old.options.get_key_value("port").filter(|_| expand(item).is_some()) {
            new.options.entry(key.clone()).or_insert_with(|| port.clone());
        }
    }
}

/// Adapts the keys that are written for an entry to the spellings of its item.
pub fn adapt(fields: &mut Vec<Field>, item: &Node, entry: &Entry) {
    let (service, check) = match entry {
        Entry::Service(managed) => (Some(&managed.service), managed.check.as_ref()),
        Entry::Vip(_, check) => (None, check.as_deref()),
        _ => return,
    };
    if let Some(service) = service.filter(|_| expand(item).is_some()) {
        fields.retain(|(name, _)| !["critical", "restarts"].contains(name));
        fields.extend([
            ("critical", Written::bare(&service.critical)),
            ("restarts", Written::bare(&service.restarts)),
        ]);
    }
    if let Some(target) = item.text_of("check").and_then(|_| as_target(check?, service)) {
        fields.retain(|(name, _)| !["check", "healthcheck"].contains(name));
        fields.push(("check", Written::Text(target)));
    }
}

/// The target, if it says all about the check.
fn as_target(check: &HealthCheck, service: Option<&Service>) -> Option<String> {
    let target = target_of(&check.probe)?;
    let unowned = HealthCheck { service: None, vip: None, ..check.clone() };
    (with_defaults(parse_target(&target)?, service) == unowned).then_some(target)
}
