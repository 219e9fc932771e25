//! A project as Compose reads it, and the commands of Compose. It may hold secrets, and is never written or logged.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use serde_json::{Map, Value};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use super::mounts::{Mount, list};
use crate::actuators::child;

/// Docker's plugin, then the separate program of Debian 12.
const PROGRAMS: [&[&str]; 2] = [&["docker", "compose"], &["docker-compose"]];

const READ_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Model {
    program: &'static [&'static str],
    folder: String,
    document: Value,
    name: String,
}

impl Model {
    /// Compose finds the files, merges them and fills in the variables. Its errors can quote these, and are dropped.
    pub async fn read(folder: &str) -> Result<Self> {
        // Otherwise Compose looks in the folders above.
        let files = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", ".env"];
        ensure!(
            files.iter().any(|file| Path::new(folder).join(file).is_file()),
            "{folder} has no compose.yaml"
        );
        for program in PROGRAMS {
            let output = tokio::time::timeout(
                READ_TIMEOUT,
                command(program, folder).arg("config").stdin(Stdio::null()).output(),
            )
            .await;
            if let Ok(Ok(output)) = output
                && output.status.success()
            {
                let document: Value = serde_yaml::from_slice(&output.stdout)
                    .map_err(|_| anyhow!("unreadable output of Compose"))?;
                let variables = std::fs::read(Path::new(folder).join(".env")).unwrap_or_default();
                let name = document["name"].as_str().map(str::to_owned);
                let name =
                    name.unwrap_or_else(|| name_in_version_1(folder, &String::from_utf8_lossy(&variables)));
                return Ok(Self { program, folder: folder.to_owned(), document, name });
            }
        }
        Err(anyhow!("Compose is missing or cannot read the project; in {folder}, run: docker compose config"))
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

    /// An entry of the project's `volumes:`.
    pub fn volume(&self, name: &str) -> &Value {
        &self.document["volumes"][name]
    }

    /// Version 1 does not print the project's name.
    fn is_of_version_1(&self) -> bool {
        !self.document["name"].is_string()
    }

    /// Docker's name for an entry of `volumes:`.
    pub fn volume_name(&self, key: &str) -> String {
        let usual = || format!("{}_{key}", self.name.trim_start_matches(['-', '_']));
        self.volume(key)["name"].as_str().map_or_else(usual, str::to_owned)
    }

    /// The image of a service, also if it is built.
    pub fn image_of(&self, service: &str) -> String {
        let separator = if self.is_of_version_1() { '_' } else { '-' };
        let built = || format!("{}{separator}{service}", self.name.trim_start_matches(['-', '_']));
        self.service(service)["image"].as_str().map_or_else(built, str::to_owned)
    }

    pub fn images(&self) -> Vec<String> {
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

    /// Whether a container of that service may end, as a migration does: Docker would not start it again.
    pub fn may_end(&self, service: &str) -> bool {
        let service = &self.document["services"][service];
        !matches!(service["restart"].as_str(), Some("always" | "unless-stopped"))
            && service["deploy"]["restart_policy"]["condition"] != "any"
    }

    /// With all containers below the control group `parent`, and none that Docker restarts.
    fn confined(&self, parent: &str) -> Value {
        let mut document = self.document.clone();
        let services = document.get_mut("services").and_then(Value::as_object_mut);
        for service in services.into_iter().flat_map(Map::values_mut).filter_map(Value::as_object_mut) {
            service
                .extend([("cgroup_parent".to_owned(), parent.into()), ("restart".to_owned(), "no".into())]);
            if let Some(Value::Object(deploy)) = service.get_mut("deploy") {
                deploy.remove("restart_policy");
            }
        }
        document
    }

    /// Runs a command of Compose on the confined project. Its messages go to the unit's journal.
    pub async fn run(&self, parent: &str, arguments: &[&str]) -> Result<()> {
        let mut command = command(self.program, &self.folder);
        command
            .args(["--project-directory", &self.folder, "--file", "-"])
            .args(arguments)
            .stdin(Stdio::piped());
        let mut child = command.spawn().context("cannot run Compose")?;
        if let Some(mut input) = child.stdin.take() {
            input.write_all(self.confined(parent).to_string().as_bytes()).await?;
        }
        let status = child.wait().await?;
        ensure!(status.success(), "compose {}: {status}", arguments.join(" "));
        Ok(())
    }
}

/// Version 1 of Compose does not print the name. `variables` is the text of `.env`.
fn name_in_version_1(folder: &str, variables: &str) -> String {
    let value = |line: &str| {
        let (name, value) = line.trim().trim_start_matches("export ").split_once('=')?;
        (name.trim() == "COMPOSE_PROJECT_NAME")
            .then(|| value.split(" #").next().unwrap_or_default().to_owned())
    };
    let chosen = variables
        .trim_start_matches('\u{feff}')
        .lines()
        .rev()
        .find_map(value)
        .filter(|name| !name.is_empty());
    let mut name = chosen.as_deref().or(folder.rsplit('/').next()).unwrap_or_default().to_lowercase();
    name.retain(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    name
}

fn command(program: &[&str], folder: &str) -> Command {
    let mut command = child::command(program[0], None);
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
    fn a_project_is_named_after_its_folder_unless_its_variables_name_it() {
        for (variables, name) in [
            ("", "mywiki_2"),
            ("\u{feff}COMPOSE_PROJECT_NAME=shop", "shop"),
            ("#COMPOSE_PROJECT_NAME=a\nCOMPOSE_PROJECT_NAME=\n", "mywiki_2"),
            ("COMPOSE_PROJECT_NAME=a\r\nexport COMPOSE_PROJECT_NAME = \"Shop-1\" # b\r\n", "shop-1"),
        ] {
            assert_eq!(name_in_version_1("/srv/My.Wiki_2", variables), name, "{variables}");
        }
    }

    #[test]
    fn no_container_leaves_the_slice_or_is_restarted_by_docker() {
        let document = json!({"name": "wiki", "services": {
            "web": {"image": "nginx", "restart": "always", "cgroup_parent": "own.slice"},
            "db": {"image": "postgres:15", "deploy": {"replicas": 1, "restart_policy": {"condition": "any"}}},
            "migrate": {"build": {}, "restart": "on-failure"},
        }});
        let model = Model { program: PROGRAMS[0], folder: String::new(), document, name: String::new() };
        let confined = model.confined("x.slice");
        for service in confined["services"].as_object().unwrap().values() {
            assert_eq!((&service["cgroup_parent"], &service["restart"]), (&json!("x.slice"), &json!("no")));
        }
        assert_eq!(confined["services"]["db"]["deploy"], json!({"replicas": 1}));
        assert_eq!(["web", "db", "migrate"].map(|service| model.may_end(service)), [false, false, true]);
        assert_eq!(model.images().len(), 3);
    }
}
