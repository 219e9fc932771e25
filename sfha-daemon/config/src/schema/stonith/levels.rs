//! `stonith.levels` and `stonith.provider`: which devices fence a node, and in which order.

use sfha_core::config::fencing_settings::Level;
use sfha_core::state::command::check_name;
use sfha_proto::config::FindingCode;

use crate::reader::{Fields, Reader, closest};
use crate::render::Written;
use crate::stonith::{RESERVED, level};
use crate::yaml::{Mark, Node, Value};

/// Values of `provider`, besides the names of agents. Each is also a section.
pub const PROVIDERS: [&str; 4] = ["proxmox", "webhook", "fence_agents", "watchdog"];

/// The names that levels can have.
pub fn names(fields: &Fields<'_>) -> Vec<String> {
    let agents = agent_keys(fields).map(|(name, _)| name);
    ["proxmox", "webhook", "watchdog"].into_iter().chain(agents).map(str::to_owned).collect()
}

pub fn check_agent_names(fields: &Fields<'_>, reader: &mut Reader<'_>) {
    for (name, at) in agent_keys(fields) {
        if RESERVED.contains(&name) || check_name("name", name).is_err() {
            reader
                .findings
                .error(FindingCode::BadName, &fields.path_of("fence_agents"), at)
                .with("value", name);
        }
    }
}

fn agent_keys<'n>(fields: &Fields<'n>) -> impl Iterator<Item = (&'n str, Mark)> {
    let pairs = match fields.get("fence_agents") {
        Some(Node { value: Value::Map(pairs), .. }) => pairs.as_slice(),
        _ => &[],
    };
    pairs.iter().filter_map(|(key, _)| Some((key.text()?, key.at)))
}

pub fn write(levels: &[Level]) -> Written {
    let written = |level: &Level| match level {
        Level::All(devices) => Written::Texts(devices.iter().map(Level::name).collect()),
        device => Written::Text(device.name()),
    };
    Written::List(levels.iter().map(written).collect())
}

/// The only level, if it is one device: it is written as `provider`.
pub fn single(levels: &[Level]) -> Option<&Level> {
    levels.first().filter(|one| levels.len() == 1 && !one.is_group())
}

/// Whether a device is one of the levels, or in a group of them.
pub fn contain(levels: &[Level], device: &Level) -> bool {
    levels.iter().any(|level| level.devices().contains(device))
}

/// Reads `levels` or `provider`. The default is the only configured provider, if there is exactly one.
pub fn read(fields: &Fields<'_>, enabled: bool, reader: &mut Reader<'_>) -> Vec<Level> {
    let names = &names(fields);
    let levels = match reader.one_of(fields, &["levels", "provider"]) {
        Some("levels") => listed(fields, names, reader),
        Some(_) => {
            let words: Vec<(&str, &str)> =
                PROVIDERS.into_iter().chain(names[3..].iter().map(String::as_str)).map(|n| (n, n)).collect();
            match reader.choice(fields, "provider", &words) {
                Some("fence_agents") => {
                    if enabled && names.len() == 3 {
                        reader.missing(fields, "fence_agents");
                    }
                    names[3..].iter().map(|name| level(name)).collect()
                }
                Some(name) => vec![level(name)],
                None => return Vec::new(),
            }
        }
        None => {
            let mut there = PROVIDERS.into_iter().filter(|name| fields.get(name).is_some());
            match (there.next(), there.next()) {
                (Some("fence_agents"), None) => names[3..].iter().map(|name| level(name)).collect(),
                (Some(name), None) => vec![level(name)],
                _ => Vec::new(),
            }
        }
    };
    let none =
        fields.get("levels").is_none_or(|node| matches!(&node.value, Value::List(items) if items.is_empty()));
    if enabled && levels.is_empty() && none && fields.get("provider").is_none() {
        reader.missing(fields, "provider");
    }
    for section in ["proxmox", "webhook"] {
        if enabled && contain(&levels, &level(section)) && fields.get(section).is_none() {
            reader.missing(fields, section);
        }
    }
    levels
}

/// Reads a list of levels: names, and lists of names for devices that must all succeed. No device is in it twice.
pub fn listed(fields: &Fields<'_>, names: &[String], reader: &mut Reader<'_>) -> Vec<Level> {
    let grouped: Vec<String> = names.iter().filter(|name| *name != "watchdog").cloned().collect();
    let mut levels = Vec::new();
    let mut seen = Vec::new();
    for (index, item) in reader.list(fields, "levels").into_iter().enumerate() {
        let key = format!("{}[{index}]", fields.path_of("levels"));
        let Value::List(items) = &item.value else {
            levels.extend(device(item, &key, names, &mut seen, reader));
            continue;
        };
        let mut devices: Vec<Level> = Vec::new();
        for (index, item) in items.iter().enumerate() {
            devices.extend(device(item, &format!("{key}[{index}]"), &grouped, &mut seen, reader));
        }
        if items.is_empty() {
            reader.wrong_type(item, &key, "text");
        }
        if devices.len() > 1 {
            levels.push(Level::All(devices));
        } else {
            levels.append(&mut devices);
        }
    }
    levels
}

/// Reads the name of a device. `seen`: the previous ones, with their lines.
fn device(
    item: &Node,
    key: &str,
    names: &[String],
    seen: &mut Vec<(String, usize)>,
    reader: &mut Reader<'_>,
) -> Option<Level> {
    let Some(text) = item.text() else {
        reader.wrong_type(item, key, "text");
        return None;
    };
    if let Some((_, first)) = seen.iter().find(|(known, _)| known == text) {
        let finding = reader.findings.error(FindingCode::DuplicateName, key, item.at);
        finding.with("name", text).with("first", *first);
        return None;
    }
    if !names.iter().any(|name| name == text) {
        let suggestion = closest(text, names.iter().map(String::as_str));
        reader
            .findings
            .error(FindingCode::NotAllowed, key, item.at)
            .with("value", text.chars().take(80).collect::<String>())
            .with_some("suggestion", suggestion)
            .with("allowed", names.join(", "));
        return None;
    }
    seen.push((text.to_owned(), item.at.line));
    Some(level(text))
}
