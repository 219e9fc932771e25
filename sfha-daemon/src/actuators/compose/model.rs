//! A project as Compose reads it, and the commands of Compose. A model may hold secrets, and is never logged.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sfha_core::config::resources::MAX_SERVICE_TIMEOUT_MS;
use sfha_proto::status::ProjectFailure;
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::Command;

use super::inputs::{Digest, Inputs};
use super::mounts::{Mount, list};
use super::{reason, yaml};
use crate::actuators::child;

/// Docker's plugin, then the separate program of Debian 12.
const PROGRAMS: [&[&str]; 2] = [&["docker", "compose"], &["docker-compose"]];

/// The keys whose processes sfha cannot confine: hooks in containers of their own, and services that a plugin provides.
const UNCONFINABLE: [&str; 2] = ["pre_start", "provider"];

const READ_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unread {
    #[error("{}: docker compose config", ProjectFailure::Unreadable)]
    Invalid,
    #[error("{}", ProjectFailure::NoCompose)]
    NoCompose,
    #[error("docker compose config: {}", ProjectFailure::TimedOut)]
    TimedOut,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Model {
    program: Vec<String>,
    folder: String,
    document: Value,
    name: String,
    pub inputs: Inputs,
    /// The project's folder holds a newer version than this model, so Compose must not read the folder's `.env`.
    #[serde(skip)]
    is_earlier: bool,
}

impl Model {
    /// Compose finds the files, merges them and fills in the variables. Its errors can quote these, and are dropped.
    pub async fn read(folder: &str) -> Result<Self, Unread> {
        let mut inputs = Inputs::of(folder).await;
        if !inputs.has_project {
            return Err(Unread::Invalid);
        }
        for program in PROGRAMS {
            let program: Vec<String> = program.iter().map(ToString::to_string).collect();
            let output = command(&program, folder).arg("config").stdin(Stdio::null()).output();
            let output = tokio::time::timeout(READ_TIMEOUT, output).await.map_err(|_| Unread::TimedOut)?;
            let Some(output) = output.ok().filter(|it| it.status.success()) else { continue };
            let document = yaml::parse(&output.stdout).filter(Value::is_object).ok_or(Unread::Invalid)?;
            let name = document["name"]
                .as_str()
                .map_or_else(|| name_in_version_1(folder, &inputs.variables), str::to_owned);
            // A file may have changed meanwhile.
            inputs.is_complete &= inputs == Inputs::of(folder).await;
            let mut model =
                Self { program, folder: folder.to_owned(), document, name, inputs, is_earlier: false };
            model.drop_inactive();
            return Ok(model);
        }
        Err(if is_installed().await { Unread::Invalid } else { Unread::NoCompose })
    }

    /// Stands for a project that its owner has deleted.
    pub fn without_services(name: &str, folder: &str) -> Self {
        Self { name: name.to_owned(), folder: folder.to_owned(), ..Self::default() }
    }

    #[cfg(test)]
    pub fn of(document: Value) -> Self {
        Self { document, ..Self::default() }
    }

    /// Version 1 also prints the services of profiles that are not active.
    fn drop_inactive(&mut self) {
        let chosen = self.inputs.variables.get("COMPOSE_PROFILES").map_or("", String::as_str);
        let is_active = |it: &Value| {
            it["profiles"][0].is_null()
                || list(&it["profiles"]).any(|name| chosen.split(',').any(|it| name == it))
        };
        if self.is_of_version_1()
            && let Some(services) = self.document["services"].as_object_mut()
        {
            services.retain(|_, service| is_active(service));
        }
    }

    pub fn digest(&self) -> Digest {
        Sha256::digest(self.document.to_string()).into()
    }

    /// Whether two models are the same project.
    /// Equal inputs are enough, because two versions of Compose resolve the same files differently.
    pub fn is_same(&self, other: &Self) -> bool {
        (self.inputs.is_complete && self.inputs == other.inputs)
            || (self.name == other.name
                && self.document == other.document
                && self.inputs.variables == other.inputs.variables)
    }

    /// Prepares this earlier version to run instead of the `present` one, with this node's Compose program.
    pub fn in_place_of(self, present: Option<Self>) -> Self {
        Self { program: present.map_or(self.program, |it| it.program), is_earlier: true, ..self }
    }

    /// The entries of `volumes`, `networks`, `secrets` or `configs`.
    pub fn section(&self, name: &str) -> impl Iterator<Item = (&String, &Value)> {
        self.document[name].as_object().into_iter().flatten()
    }

    /// Those of its containers, its builds and `.env`.
    pub fn variables(&self) -> Vec<(String, String)> {
        let sections = self.services().flat_map(|(_, it)| [&it["environment"], &it["build"]["args"]]);
        let plain =
            |value: &Value| value.as_str().map_or_else(|| value.to_string(), |it| it.replace("$$", "$"));
        let own =
            sections.filter_map(Value::as_object).flatten().map(|(name, value)| (name.clone(), plain(value)));
        own.chain(self.inputs.variables.clone()).collect()
    }

    pub fn set_image(&mut self, service: &str, image: String) {
        self.document["services"][service]["image"] = image.into();
    }

    /// The name by which Compose knows the project's containers.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn has_service(&self, name: &str) -> bool {
        self.document["services"].get(name).is_some()
    }

    pub fn services(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.document["services"].as_object().into_iter().flatten()
    }

    pub fn mounts(&self) -> impl Iterator<Item = Mount<'_>> {
        self.services().flat_map(|(_, it)| list(&it["volumes"])).filter_map(Mount::read)
    }

    /// The paths and the volumes that are mounted read-only, and the files of secrets and configs.
    pub fn read_sources(&self) -> impl Iterator<Item = &str> {
        let files =
            self.section("secrets").chain(self.section("configs")).filter_map(|(_, it)| it["file"].as_str());
        self.mounts().filter(|it| !it.is_written).filter_map(|it| it.source).chain(files)
    }

    /// The host addresses that the project's `ports` name. Compose version 1 leaves a port in its short form.
    pub fn published_addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.services().flat_map(|(_, it)| list(&it["ports"])).filter_map(|port| {
            let address = port["host_ip"].as_str().or_else(|| port.as_str()?.rsplitn(3, ':').nth(2))?;
            address.trim_matches(['[', ']']).parse().ok()
        })
    }

    /// The name of the first container of each service.
    pub fn containers(&self) -> BTreeSet<String> {
        let separator = if self.is_of_version_1() { '_' } else { '-' };
        let name = |(service, entry): (&String, &Value)| match entry["container_name"].as_str() {
            Some(name) => name.to_owned(),
            None => format!("{}{separator}{service}{separator}1", self.name),
        };
        self.services().map(name).collect()
    }

    /// The containers whose network, processes or volumes the project uses.
    pub fn joined_containers(&self) -> BTreeSet<String> {
        let values = self
            .services()
            .flat_map(|(_, it)| ["network_mode", "pid", "ipc", "volumes_from"].map(|key| &it[key]));
        let names =
            values.flat_map(list).filter_map(|it| it.as_str()?.strip_prefix("container:")?.split(':').next());
        names.map(str::to_owned).collect()
    }

    /// An entry of the project's `volumes:`.
    pub fn volume(&self, name: &str) -> &Value {
        &self.document["volumes"][name]
    }

    /// Version 1 does not print the project's name.
    fn is_of_version_1(&self) -> bool {
        !self.document["name"].is_string()
    }

    /// Version 1 replaces a container by a field of its image that Docker has dropped in version 26.
    pub fn is_too_old_for(&self, docker: &crate::io::docker::Info) -> bool {
        self.is_of_version_1() && docker.release() >= 26
    }

    /// Docker's name for an entry of `volumes:`.
    pub fn volume_name(&self, key: &str) -> String {
        let usual = || format!("{}_{key}", self.name.trim_start_matches(['-', '_']));
        self.volume(key)["name"].as_str().map_or_else(usual, str::to_owned)
    }

    /// An entry of the project's `networks:`.
    pub fn network(&self, key: &str) -> &Value {
        &self.document["networks"][key]
    }

    /// Docker's name for the network that has this `key` in the project's `networks:`.
    pub fn network_name(&self, key: &str) -> String {
        let named =
            self.network(key)["name"].as_str().or((self.network(key)["external"] == true).then_some(key));
        named.map_or_else(|| format!("{}_{key}", self.name), str::to_owned)
    }

    /// The image of a service, also if it is built.
    pub fn image_of(&self, service: &str) -> String {
        let separator = if self.is_of_version_1() { '_' } else { '-' };
        let built = || format!("{}{separator}{service}", self.name.trim_start_matches(['-', '_']));
        self.service(service)["image"].as_str().map_or_else(built, str::to_owned)
    }

    pub fn images(&self) -> BTreeSet<String> {
        self.services().map(|(name, _)| self.image_of(name)).collect()
    }

    pub fn service(&self, name: &str) -> &Value {
        &self.document["services"][name]
    }

    /// Puts an existing volume in the place of an anonymous one.
    pub fn name_volume(&mut self, service: &str, target: &str, name: &str) {
        let is_other =
            |entry: &&Value| Mount::read(entry).is_some_and(|it| Path::new(it.target) != Path::new(target));
        let others = list(&self.service(service)["volumes"]).filter(is_other).cloned();
        self.document["services"][service]["volumes"] =
            others.chain([format!("{name}:{target}").into()]).collect();
        self.document["volumes"][name] = serde_json::json!({"external": true, "name": name});
    }

    /// Whether a service has a folder or a named volume at that path.
    pub fn has_source_for(&self, service: &str, target: &str) -> bool {
        let mut mounts = list(&self.service(service)["volumes"]).filter_map(Mount::read);
        mounts.any(|it| it.source.is_some() && Path::new(it.target) == Path::new(target))
    }

    /// Finds a key that makes Compose start something outside the control group of its service, as `SERVICE.KEY`.
    pub fn unconfinable_key(&self) -> Option<String> {
        let mut all = self.services().flat_map(|(name, it)| UNCONFINABLE.map(|key| (name, key, &it[key])));
        all.find(|(.., value)| list(value).any(|it| !it.is_null()))
            .map(|(name, key, _)| format!("{name}.{key}"))
    }

    /// With all containers below the control group `parent`, and none that Docker restarts or Compose waits for.
    fn confined(&self, parent: &str) -> Value {
        let mut document = self.document.clone();
        let services = document.get_mut("services").and_then(Value::as_object_mut);
        for service in services.into_iter().flat_map(Map::values_mut).filter_map(Value::as_object_mut) {
            service
                .extend([("cgroup_parent".to_owned(), parent.into()), ("restart".to_owned(), "no".into())]);
            if let Some(Value::Object(deploy)) = service.get_mut("deploy") {
                deploy.remove("restart_policy");
            }
            // A takeover neither waits for a registry, nor gets another version from it.
            service.retain(|key, value| key != "pull_policy" || value == "never");
            let needs = service.get_mut("depends_on").and_then(Value::as_object_mut);
            for need in needs.into_iter().flat_map(Map::values_mut).filter_map(Value::as_object_mut) {
                need.insert("condition".to_owned(), "service_started".into());
            }
        }
        document
    }

    /// Brings the project up from its files, as its owner would, except the services that are `stopped`. Returns whether
    /// Compose has succeeded. An adopted container has lost its restart policy, so each container is created anew.
    /// `how` is `--detach` or `--no-start`.
    pub async fn up_unconfined(&self, how: &str, stopped: &BTreeSet<String>) -> bool {
        let mut command = command(&self.program, &self.folder);
        command.args(["up", how, "--force-recreate"]).stdin(Stdio::null());
        let services = Vec::from_iter(self.services().map(|(it, _)| it).filter(|it| !stopped.contains(*it)));
        if services.is_empty() {
            return true;
        } else if !stopped.is_empty() {
            command.arg("--no-deps").args(services);
        }
        let output = command.output();
        let limit = Duration::from_millis(MAX_SERVICE_TIMEOUT_MS);
        matches!(tokio::time::timeout(limit, output).await, Ok(Ok(it)) if it.status.success())
    }

    /// Runs a command of Compose on the confined project. Its messages go to the unit's journal, and the last error is returned.
    pub async fn run(&self, parent: &str, arguments: &[&str]) -> Result<()> {
        let mut command = command(&self.program, &self.folder);
        // An empty file stands in for `.env`, because Compose version 1 refuses /dev/null.
        let no_variables = self.is_earlier.then(|| tempfile::NamedTempFile::new_in("/run")).transpose()?;
        if let Some(file) = &no_variables {
            command.args(["--project-name", &self.name, "--env-file"]).arg(file.path());
        }
        command
            .args(["--project-directory", &self.folder, "--file", "-"])
            .args(arguments)
            .stdin(Stdio::piped())
            .stderr(Stdio::piped());
        let mut compose = child::Running::start(&mut command).context(ProjectFailure::NoCompose)?;
        if let Some(mut input) = compose.child.stdin.take() {
            input.write_all(self.confined(parent).to_string().as_bytes()).await?;
        }
        let mut lines =
            BufReader::new(compose.child.stderr.take().context(ProjectFailure::NoCompose)?).split(b'\n');
        let mut said = String::new();
        while let Some(line) = lines.next_segment().await? {
            let line = String::from_utf8_lossy(&line);
            eprintln!("{}", reason::without_secrets(&line, self));
            if reason::weight(&line) >= reason::weight(&said) {
                said = line.into_owned();
            }
        }
        let status = compose.child.wait().await?;
        ensure!(status.success(), "{}", if said.is_empty() { status.to_string() } else { said });
        Ok(())
    }
}

/// Version 1 of Compose does not print the name.
fn name_in_version_1(folder: &str, variables: &BTreeMap<String, String>) -> String {
    let chosen = variables.get("COMPOSE_PROJECT_NAME").filter(|name| !name.is_empty());
    let mut name =
        chosen.map(String::as_str).or(folder.rsplit('/').next()).unwrap_or_default().to_lowercase();
    name.retain(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    name
}

async fn is_installed() -> bool {
    for program in PROGRAMS {
        let program = Vec::from_iter(program.iter().map(ToString::to_string));
        let output = command(&program, "/").args(["version", "--short"]).stdin(Stdio::null()).output();
        if matches!(tokio::time::timeout(READ_TIMEOUT, output).await, Ok(Ok(it)) if it.status.success()) {
            return true;
        }
    }
    false
}

fn command(program: &[String], folder: &str) -> Command {
    let mut command = child::command(&program[0], None);
    // Root's current context could name another machine, or a Docker without root.
    command.env("DOCKER_HOST", format!("unix://{}", crate::io::docker::SOCKET));
    // `.env` could turn it on.
    command.env("COMPOSE_REMOVE_ORPHANS", "false");
    command
        .args(&program[1..])
        .current_dir(folder)
        .env("PWD", folder)
        .env("HOME", "/root")
        .kill_on_drop(true);
    command
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_address_of_a_port_is_read_in_both_forms() {
        let ports = serde_json::json!(["80:80", "10.0.0.1::53/udp", "[fd00::1]:1:1", {"host_ip": "10.0.0.2"}, {"target": 1}]);
        let model = Model::of(serde_json::json!({"services": {"a": {"ports": ports}, "b": {}}}));
        assert_eq!(
            Vec::from_iter(model.published_addresses().map(|it| it.to_string())),
            ["10.0.0.1", "fd00::1", "10.0.0.2"]
        );
    }

    #[test]
    fn a_project_is_named_after_its_folder_unless_its_variables_name_it() {
        for (variables, name) in [
            ("", "mywiki_2"),
            ("\u{feff}COMPOSE_PROJECT_NAME=shop", "shop"),
            ("#COMPOSE_PROJECT_NAME=a\nCOMPOSE_PROJECT_NAME=\n", "mywiki_2"),
            ("COMPOSE_PROJECT_NAME=a\r\nexport COMPOSE_PROJECT_NAME = \"Shop-1\" # b\r\n", "shop-1"),
        ] {
            assert_eq!(
                name_in_version_1("/srv/My.Wiki_2", &super::super::inputs::variables(variables)),
                name,
                "{variables}"
            );
        }
    }

    #[test]
    fn a_key_that_starts_something_outside_the_slice_is_named() {
        for (service, key) in [
            (json!({"post_start": [{"command": "a"}], "pre_start": []}), None),
            (json!({"pre_start": [{"command": "migrate"}]}), Some("web.pre_start")),
            (json!({"provider": {"type": "cloud"}}), Some("web.provider")),
        ] {
            assert_eq!(Model::of(json!({"services": {"web": service}})).unconfinable_key().as_deref(), key);
        }
    }

    #[test]
    fn no_container_leaves_the_slice_or_is_restarted_by_docker() {
        let document = json!({"name": "wiki", "services": {
            "web": {"image": "nginx", "restart": "always", "cgroup_parent": "own.slice"},
            "db": {"image": "postgres:15", "deploy": {"replicas": 1, "restart_policy": {"condition": "any"}}},
            "migrate": {"build": {}, "restart": "on-failure"},
        }});
        let model = Model::of(document);
        let confined = model.confined("x.slice");
        for service in confined["services"].as_object().unwrap().values() {
            assert_eq!((&service["cgroup_parent"], &service["restart"]), (&json!("x.slice"), &json!("no")));
        }
        assert_eq!(confined["services"]["db"]["deploy"], json!({"replicas": 1}));

        assert_eq!(model.images().len(), 3);
    }
}
