//! The ports and the data of a project that is no service yet. Compose is not asked: it can take a second for each.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use serde_json::Value;

use super::mounts::{self, Mount, list};
use super::{data, inputs, yaml};
use crate::io::docker::Container;

#[derive(Debug, Default)]
pub struct Outline {
    pub published: Vec<SocketAddr>,
    /// Paths, names of volumes, and `SERVICE:PATH` for anonymous volumes.
    pub data: BTreeSet<String>,
}

impl Outline {
    /// From its containers, or else from its files. `None` if Compose would find no project in the folder.
    pub async fn of(folder: &str, containers: &[&Container]) -> Option<Self> {
        let (mut outline, table) =
            (inputs::Inputs::of(folder).await.has_project.then(Self::default)?, mounts::table());
        for container in containers {
            outline.published.extend(container.published());
            for it in container.mounts.iter().flatten() {
                let source = it.name.as_deref().unwrap_or(&it.source);
                let is_anonymous = source.len() == 64 && source.chars().all(|c| c.is_ascii_hexdigit());
                let mount = Mount {
                    source: (!is_anonymous).then_some(source),
                    target: &it.destination,
                    is_written: it.is_written,
                };
                outline.data.extend(data_of(folder, container.service(), &mount, &table));
            }
        }
        if containers.is_empty() {
            let files = inputs::project_files(folder.as_ref()).into_iter().filter(|it| inputs::is_usual(it));
            for document in files.filter_map(|it| yaml::parse(&inputs::content(&it))) {
                outline.add_file(folder, &document, &table);
            }
        }
        Some(outline)
    }

    fn add_file(&mut self, folder: &str, document: &Value, table: &str) {
        for (name, service) in document["services"].as_object().into_iter().flatten() {
            self.published.extend(list(&service["ports"]).filter_map(published));
            let mounts = list(&service["volumes"]).filter_map(Mount::read);
            self.data.extend(mounts.filter_map(|it| data_of(folder, name, &it, table)));
        }
    }
}

fn data_of(folder: &str, service: &str, mount: &Mount<'_>, table: &str) -> Option<String> {
    match mount.source {
        _ if !mount.is_written => None,
        // In memory.
        Some("") => None,
        Some(path) if path.starts_with(['/', '.']) => {
            mounts::local_path(Path::new(folder).join(path).to_str()?, table)
                .filter(|it| !data::is_of_node(it, "/var/lib/docker"))
        }
        // The colon of `${NAME:-DEFAULT}` has ended it.
        Some(start) if start.contains("${") && !start.contains('}') => Some(format!("{start}}}")),
        Some(volume) => Some(volume.to_owned()),
        None => Some(format!("{service}:{}", mount.target)),
    }
}

/// An entry of `ports:`, if it names one TCP port of the node.
fn published(entry: &Value) -> Option<SocketAddr> {
    let long = entry["published"].to_string();
    let (ip, port) = match entry.as_str() {
        Some(text) if !text.ends_with("/udp") => {
            let (outside, _) = text.rsplit_once(':')?;
            outside.rsplit_once(':').unwrap_or(("", outside))
        }
        None if entry["protocol"] != "udp" => {
            (entry["host_ip"].as_str().unwrap_or_default(), long.trim_matches('"'))
        }
        _ => return None,
    };
    Some(SocketAddr::new(
        ip.trim_matches(['[', ']']).parse().unwrap_or(Ipv4Addr::UNSPECIFIED.into()),
        port.parse().ok()?,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_shows_the_fixed_ports_and_what_is_written() {
        let web = serde_json::json!({
            "ports": ["80:8080", "127.0.0.1:81:81", "53:53/udp", "9000", 9001, "${PORT:-1}:1", {"published": 82}],
            "volumes": ["./files:/a", "db:/b", "/c", "./conf:/d:ro", "/run/docker.sock:/e", "/:/host", "${DIR:-./x}:/f"],
        });
        let mut outline = Outline::default();
        outline.add_file("/no/wiki", &serde_json::json!({"services": {"web": web}}), "");
        assert_eq!(format!("{:?}", outline.published), "[0.0.0.0:80, 127.0.0.1:81, 0.0.0.0:82]");
        assert_eq!(Vec::from_iter(outline.data), ["${DIR}", "/no/wiki/files", "db", "web:/c"]);
    }
}
