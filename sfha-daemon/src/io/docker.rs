//! The few calls to the Docker Engine API that sfha needs. A client's process would cost far more at each check.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use nix::sys::signal::Signal;
use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sfha_drivers::volume::KEEPER_MARK;
use sfha_drivers::volume::dockerd::roots;
use sfha_proto::Secret;

use self::http::{request, send, text};

pub mod events;
mod http;
pub mod images;
pub mod networks;
pub mod output;

pub const SOCKET: &str = "/run/docker.sock";
pub const UNIT: &str = "docker.service";

/// For a question. Docker may hang for ever.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Docker answers nothing while it loads its containers, as after a boot.
const START_TIMEOUT: Duration = Duration::from_mins(5);

/// For a question that other nodes wait for.
pub const QUICK_TIMEOUT: Duration = Duration::from_secs(3);

const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

const PROJECT_LABEL: &str = "com.docker.compose.project";
const SERVICE_LABEL: &str = "com.docker.compose.service";
const FOLDER_LABEL: &str = "com.docker.compose.project.working_dir";

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Container {
    pub id: String,
    pub name: String,
    /// Its ID.
    pub image: String,
    pub state: State,
    pub host_config: HostConfig,
    config: Config,
    #[serde(default)]
    pub mounts: Option<Vec<Mounted>>,
    #[serde(default)]
    network_settings: Value,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Mounted {
    /// Of a volume.
    pub name: Option<String>,
    pub source: String,
    pub destination: String,
    #[serde(default, rename = "RW")]
    pub is_written: bool,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct State {
    pub running: bool,
    pub pid: u32,
    pub exit_code: i64,
    pub status: Phase,
    #[serde(default)]
    pub started_at: String,
    health: Option<Checked>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// It has never run.
    Created,
    Restarting,
    Paused,
    #[serde(other)]
    Later,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Checked {
    status: Health,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    Starting,
    Healthy,
    Unhealthy,
    #[serde(other)]
    Unchecked,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct HostConfig {
    #[serde(default)]
    pub cgroup_parent: String,
    #[serde(default)]
    pub network_mode: String,
    restart_policy: RestartPolicy,
    #[serde(default)]
    port_bindings: Value,
    #[serde(default)]
    pub auto_remove: bool,
    #[serde(default)]
    devices: Value,
    #[serde(default)]
    device_requests: Value,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RestartPolicy {
    name: String,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Config {
    labels: std::collections::BTreeMap<String, String>,
    #[serde(default)]
    healthcheck: Value,
    shell: Option<Vec<String>>,
    stop_signal: Option<String>,
    stop_timeout: Option<i64>,
    #[serde(default)]
    image: String,
    #[serde(default)]
    tty: bool,
    env: Option<Vec<Secret<String>>>,
}

impl Container {
    pub fn label(&self, name: &str) -> &str {
        self.config.labels.get(name).map_or("", String::as_str)
    }

    pub fn name(&self) -> &str {
        self.name.trim_start_matches('/')
    }

    /// Whether it is a job, as of `docker run --rm` or `compose run`, which is not started a second time.
    pub fn is_one_off(&self) -> bool {
        self.host_config.auto_remove || self.label("com.docker.compose.oneoff") == "True"
    }

    /// Whether sfha runs it, only to keep something from a prune.
    pub fn is_keeper(&self) -> bool {
        !self.label(KEEPER_MARK).is_empty()
    }

    /// The name of its Compose project; empty if it has none.
    pub fn project(&self) -> &str {
        self.label(PROJECT_LABEL)
    }

    /// The paths of its devices on this node.
    pub fn devices(&self) -> impl Iterator<Item = &str> {
        let all = self.host_config.devices.as_array().into_iter().flatten();
        all.filter_map(|it| it["PathOnHost"].as_str()).filter(|it| it.starts_with('/'))
    }

    /// Whether it asks for a card of NVIDIA, which Docker takes if no driver is named.
    pub fn asks_for_gpu(&self) -> bool {
        let mut all = self.host_config.device_requests.as_array().into_iter().flatten();
        all.any(|it| it["Driver"] == "" || it["Driver"] == "nvidia")
    }

    /// The addresses to which its ports are limited.
    pub fn published_addresses(&self) -> impl Iterator<Item = IpAddr> {
        let ports = self.host_config.port_bindings.as_object().into_iter().flatten();
        let addresses = ports.filter_map(|(_, it)| it.as_array()).flatten();
        addresses
            .filter_map(|it| it["HostIp"].as_str()?.parse().ok())
            .filter(|it: &IpAddr| !it.is_unspecified())
    }

    /// How long Docker lets it take to stop, if it has a limit of its own.
    pub fn stop_timeout(&self) -> Option<Duration> {
        self.config.stop_timeout.map(|it| it.try_into().map_or(Duration::MAX, Duration::from_secs))
    }

    /// The name of its service in the project.
    pub fn service(&self) -> &str {
        self.label(SERVICE_LABEL)
    }

    /// Counts the containers of its service.
    pub fn number(&self) -> &str {
        self.label("com.docker.compose.container-number")
    }

    /// The digest of the settings from which Compose has created it.
    pub fn config_hash(&self) -> &str {
        self.label("com.docker.compose.config-hash")
    }

    pub fn has_never_run(&self) -> bool {
        self.state.status == Phase::Created
    }

    /// As the project names it.
    pub fn image_name(&self) -> &str {
        &self.config.image
    }

    pub fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.config.env.iter().flatten().filter_map(|it| it.reveal().split_once('='))
    }

    /// Its TCP ports on this node, except those that Docker chooses at each start.
    pub fn published(&self) -> impl Iterator<Item = SocketAddr> {
        let ports = self.host_config.port_bindings.as_object().into_iter().flatten();
        let bindings = ports.filter(|(port, _)| port.ends_with("/tcp")).filter_map(|(_, it)| it.as_array());
        bindings.flatten().filter_map(|it| {
            let ip = it["HostIp"].as_str()?.parse().unwrap_or(Ipv4Addr::UNSPECIFIED.into());
            Some(SocketAddr::new(ip, it["HostPort"].as_str()?.parse().ok().filter(|port| *port != 0)?))
        })
    }

    /// The names of its networks, including `host`.
    pub fn networks(&self) -> impl Iterator<Item = &String> {
        self.network_settings["Networks"]
            .as_object()
            .into_iter()
            .flat_map(|it| it.keys())
            .filter(|it| *it != "none")
    }

    pub fn health(&self) -> Health {
        self.state.health.as_ref().map_or(Health::Unchecked, |it| it.status)
    }

    /// Runs its health check now. Docker waits a whole interval before the first one.
    pub async fn passes_check(&self) -> io::Result<bool> {
        let check = &self.config.healthcheck;
        let test: Vec<String> = serde_json::from_value(check["Test"].clone()).unwrap_or_default();
        let Some((kind, words)) = test.split_first() else { return Ok(false) };
        let shell = self.config.shell.clone().unwrap_or_else(|| vec!["/bin/sh".into(), "-c".into()]);
        let command = if kind == "CMD-SHELL" { [&shell, words].concat() } else { words.to_vec() };
        let body = json!({"Cmd": command, "AttachStdout": true, "AttachStderr": true}).to_string();
        let created =
            call(Method::POST, &format!("/containers/{}/exec", self.id), &body, ANSWER_TIMEOUT).await?;
        let created: Value = serde_json::from_str(&created.unwrap_or_default())?;
        let path = format!("/exec/{}", created["Id"].as_str().unwrap_or_default());
        call(Method::POST, &format!("{path}/start"), "{}", ANSWER_TIMEOUT).await?;
        Ok(get::<Value>(&format!("{path}/json")).await?.is_some_and(|it| it["ExitCode"] == 0))
    }

    /// The folder of its project.
    pub fn folder(&self) -> &str {
        self.label(FOLDER_LABEL)
    }

    /// The names of its Docker volumes.
    pub fn volumes(&self) -> impl Iterator<Item = &String> {
        self.mounts.iter().flatten().filter_map(|it| it.name.as_ref())
    }

    /// The signal with which Docker stops it.
    pub fn stop_signal(&self) -> Signal {
        let name = self.config.stop_signal.as_deref().unwrap_or_default().to_uppercase();
        let by_number = name.parse::<i32>().ok().and_then(|it| it.try_into().ok());
        by_number
            .or_else(|| format!("SIG{}", name.trim_start_matches("SIG")).parse().ok())
            .unwrap_or(Signal::SIGTERM)
    }

    /// The volume that it has at a path.
    pub fn volume_at(&self, target: &str) -> Option<&Mounted> {
        self.mounts
            .iter()
            .flatten()
            .find(|it| it.name.is_some() && Path::new(&it.destination) == Path::new(target))
    }

    /// As a Compose file has it, without the number of attempts.
    pub fn restart_policy(&self) -> &str {
        &self.host_config.restart_policy.name
    }

    /// Docker may start it by itself.
    pub fn restarts(&self) -> bool {
        !["", "no"].contains(&self.restart_policy())
    }
}

/// The containers of the project in that folder, the newest first. Those of `compose run` are left out.
pub async fn containers(folder: &str) -> io::Result<Vec<Container>> {
    labelled(format!("{FOLDER_LABEL}={folder}")).await
}

/// The same for all projects of that name, in any folder.
pub async fn containers_of_name(project: &str) -> io::Result<Vec<Container>> {
    labelled(format!("{PROJECT_LABEL}={project}")).await
}

pub async fn containers_of_all_projects() -> io::Result<Vec<Container>> {
    labelled(FOLDER_LABEL.to_owned()).await
}

/// The names of the running containers that neither Compose nor sfha has started.
pub async fn containers_without_project() -> io::Result<Vec<String>> {
    let all = list_of_running().await?;
    let others = all.iter().filter(|it| it.folder().is_empty() && !it.is_keeper());
    Ok(others.map(|it| it.name().to_owned()).collect())
}

/// No containers where Docker is stopped or not installed. One that hangs stays an error.
pub fn none_if_stopped(error: io::Error) -> io::Result<Vec<Container>> {
    match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused => Ok(Vec::new()),
        _ => Err(error),
    }
}

/// A container as Docker's list has it. Unlike an inspection, the list does not wait for a start that is under way.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Listed {
    pub id: String,
    /// The name from which it was created, or its ID if that name has gone to another image.
    pub image: String,
    #[serde(rename = "ImageID")]
    pub image_id: String,
    labels: std::collections::BTreeMap<String, String>,
    state: String,
    /// A sentence that ends with the result of the health check.
    #[serde(default)]
    status: String,
    names: Option<Vec<String>>,
    ports: Option<Vec<Port>>,
}

/// A port that is only exposed has neither field.
#[derive(Deserialize)]
struct Port {
    #[serde(rename = "IP")]
    address: Option<String>,
    #[serde(rename = "PublicPort")]
    number: Option<u16>,
}

impl Listed {
    /// The names that legacy links add have a second slash.
    pub fn name(&self) -> &str {
        let mut names = self.names.iter().flatten().map(|it| it.trim_start_matches('/'));
        names.find(|it| !it.contains('/')).unwrap_or(&self.id)
    }

    pub fn label(&self, name: &str) -> &str {
        self.labels.get(name).map_or("", String::as_str)
    }

    pub fn is_keeper(&self) -> bool {
        !self.label(KEEPER_MARK).is_empty()
    }

    /// Its TCP and UDP ports on this node.
    pub fn published(&self) -> impl Iterator<Item = SocketAddr> {
        let socket =
            |it: &Port| Some(SocketAddr::new(it.address.as_ref()?.parse::<IpAddr>().ok()?, it.number?));
        self.ports.iter().flatten().filter_map(socket)
    }

    pub fn service(&self) -> &str {
        self.label(SERVICE_LABEL)
    }

    pub fn folder(&self) -> &str {
        self.label(FOLDER_LABEL)
    }

    pub fn is_running(&self) -> bool {
        self.state == "running"
    }

    pub fn phase(&self) -> Phase {
        serde_json::from_value(json!(self.state)).unwrap_or(Phase::Later)
    }

    pub fn is_unhealthy(&self) -> bool {
        self.status.ends_with("(unhealthy)")
    }

    pub fn has_exited(&self) -> bool {
        self.state == "exited"
    }
}

/// As [`containers_of_name`].
pub async fn list_of_name(project: &str) -> io::Result<Vec<Listed>> {
    listed(format!("{PROJECT_LABEL}={project}")).await
}

/// The containers of `compose run` in the projects of that name, the newest first.
pub async fn list_of_one_offs(project: &str) -> io::Result<Vec<Listed>> {
    with_labels(&[format!("{PROJECT_LABEL}={project}"), "com.docker.compose.oneoff=True".to_owned()]).await
}

async fn listed(label: String) -> io::Result<Vec<Listed>> {
    with_labels(&[label, "com.docker.compose.oneoff=False".to_owned()]).await
}

async fn with_labels(labels: &[String]) -> io::Result<Vec<Listed>> {
    let path = format!("/containers/json?all=1&filters={}", escaped(&json!({"label": labels}).to_string()));
    Ok(get(&path).await?.unwrap_or_default())
}

/// With or without a project.
pub async fn containers_with_label(label: String) -> io::Result<Vec<Container>> {
    inspected(with_labels(&[label]).await?).await
}

async fn labelled(label: String) -> io::Result<Vec<Container>> {
    inspected(listed(label).await?).await
}

/// With or without a project.
pub async fn running_containers() -> io::Result<Vec<Container>> {
    inspected(list_of_running().await?).await
}

pub async fn list_of_running() -> io::Result<Vec<Listed>> {
    Ok(get("/containers/json").await?.unwrap_or_default())
}

/// Running or not, with or without a project.
pub async fn all_containers() -> io::Result<Vec<Container>> {
    inspected(list_of_all().await?).await
}

pub async fn list_of_all() -> io::Result<Vec<Listed>> {
    get("/containers/json?all=1")
        .await?
        .ok_or_else(|| io::Error::other("Docker does not list its containers"))
}

async fn inspected(listed: Vec<Listed>) -> io::Result<Vec<Container>> {
    let mut all = Vec::new();
    for Listed { id, .. } in listed {
        all.extend(container(&id).await?);
    }
    Ok(all)
}

pub async fn container(id: &str) -> io::Result<Option<Container>> {
    get(&format!("/containers/{id}/json")).await
}

/// Inspects a volume. Its options may hold a password.
pub async fn volume(name: &str) -> io::Result<Option<Value>> {
    get(&format!("/volumes/{}", escaped(name))).await
}

/// Returns at once if Docker is not starting at all.
pub async fn wait_for_start() {
    // The next question gets the same error.
    let _ = call(Method::GET, "/_ping", "", START_TIMEOUT).await;
}

pub async fn ping() -> io::Result<()> {
    call(Method::GET, "/_ping", "", QUICK_TIMEOUT).await.map(drop)
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Info {
    cgroup_driver: String,
    pub docker_root_dir: String,
    /// The storage driver.
    #[serde(default)]
    pub driver: String,
    #[serde(default)]
    pub live_restore_enabled: bool,
    #[serde(default)]
    swarm: Value,
    #[serde(default)]
    driver_status: Value,
    #[serde(default)]
    server_version: String,
    #[serde(default, rename = "NCPU")]
    pub processors: Option<u32>,
    #[serde(default)]
    runtimes: Value,
    #[serde(default)]
    firewall_backend: Value,
}

impl Info {
    pub fn is_in_swarm(&self) -> bool {
        self.swarm["LocalNodeState"].as_str().is_some_and(|it| !["", "inactive"].contains(&it))
    }

    /// Before Docker 29, there is no other way to the firewall.
    pub fn uses_iptables(&self) -> bool {
        self.firewall_backend["Driver"].as_str().is_none_or(|it| it.starts_with("iptables"))
    }

    /// The first number of Docker's version; 0 if it has none.
    pub fn release(&self) -> u32 {
        self.server_version.split('.').next().and_then(|it| it.parse().ok()).unwrap_or(0)
    }

    /// A name with dots is that of a shim of containerd, which Docker need not know.
    pub fn lacks_runtime(&self, name: &str) -> bool {
        !name.contains('.') && self.runtimes.as_object().is_some_and(|all| !all.contains_key(name))
    }

    /// Whether Docker has systemd manage its control groups.
    pub fn uses_systemd(&self) -> bool {
        self.cgroup_driver == "systemd"
    }

    pub fn uses_containerd_store(&self) -> bool {
        self.driver_status.to_string().contains("io.containerd.snapshotter")
    }

    /// The folders in which Docker may store an image. `data-root` does not move the image store of containerd.
    pub fn image_folders(&self) -> Vec<String> {
        let of_containerd = || roots().ok().map(|[_, it]| it).filter(|it| Path::new(it).exists());
        [self.docker_root_dir.clone()]
            .into_iter()
            .chain(self.uses_containerd_store().then(of_containerd).flatten())
            .collect()
    }

    /// Where the driver `local` keeps a volume.
    pub fn folder_of_volume(&self, name: &str) -> String {
        format!("{}/volumes/{name}/_data", self.docker_root_dir)
    }
}

/// Docker runs several programs for this answer.
pub async fn info() -> io::Result<Info> {
    get("/info").await?.ok_or_else(|| io::Error::other("Docker does not describe itself"))
}

/// `description` has at least a `Name`.
pub async fn create_volume(description: &Value) -> io::Result<()> {
    call(Method::POST, "/volumes/create", &description.to_string(), CHANGE_TIMEOUT).await.map(drop)
}

/// Removes a stopped container. Its volumes stay.
pub async fn remove(id: &str) -> io::Result<()> {
    call(Method::DELETE, &format!("/containers/{id}"), "", CHANGE_TIMEOUT).await.map(drop)
}

/// Creates a container from its `description`, and starts it.
pub async fn run(name: &str, description: &Value) -> io::Result<()> {
    start(&create(name, description).await?).await
}

/// Returns the ID of the new container.
pub async fn create(name: &str, description: &Value) -> io::Result<String> {
    let path = format!("/containers/create?name={}", escaped(name));
    let created = call(Method::POST, &path, &description.to_string(), CHANGE_TIMEOUT).await?;
    let created: Value = serde_json::from_str(&created.ok_or_else(|| io::Error::other("no such image"))?)?;
    Ok(created["Id"].as_str().unwrap_or(name).to_owned())
}

/// All that Docker knows of a container, with the secrets of its environment.
pub async fn described(id: &str) -> io::Result<Option<Value>> {
    get(&format!("/containers/{id}/json")).await
}

/// Its volumes stay.
pub async fn kill_and_remove(id: &str) -> io::Result<()> {
    call(Method::DELETE, &format!("/containers/{id}?force=1"), "", CHANGE_TIMEOUT).await.map(drop)
}

/// Removes the networks of a project on which no container runs.
pub async fn remove_networks(project: &str) -> io::Result<()> {
    let filter = json!({"label": [format!("{PROJECT_LABEL}={project}")]}).to_string();
    call(Method::POST, &format!("/networks/prune?filters={}", escaped(&filter)), "", CHANGE_TIMEOUT)
        .await
        .map(drop)
}

pub async fn rename(id: &str, name: &str) -> io::Result<()> {
    call(Method::POST, &format!("/containers/{id}/rename?name={name}"), "", ANSWER_TIMEOUT).await.map(drop)
}

pub async fn start(id: &str) -> io::Result<()> {
    call(Method::POST, &format!("/containers/{id}/start"), "", CHANGE_TIMEOUT).await.map(drop)
}

/// Docker kills the container after its own grace period.
pub async fn restart(id: &str) -> io::Result<()> {
    call(Method::POST, &format!("/containers/{id}/restart"), "", CHANGE_TIMEOUT).await.map(drop)
}

/// Docker kills the container after `grace`.
pub async fn stop_within(id: &str, grace: Duration) -> io::Result<()> {
    call(Method::POST, &format!("/containers/{id}/stop?t={}", grace.as_secs()), "", grace + ANSWER_TIMEOUT)
        .await
        .map(drop)
}

/// Keeps Docker from starting a container by itself, after a crash or at boot.
pub async fn forbid_restarts(id: &str) -> io::Result<()> {
    let never = r#"{"RestartPolicy":{"Name":"no"}}"#;
    call(Method::POST, &format!("/containers/{id}/update"), never, ANSWER_TIMEOUT).await.map(drop)
}

/// Stops a container, and keeps Docker from starting it again. It is not removed.
pub async fn stop(id: &str, limit: Duration) -> io::Result<()> {
    forbid_restarts(id).await?;
    ask_to_stop(id, limit).await
}

/// Docker kills the container after its own grace period.
pub async fn ask_to_stop(id: &str, limit: Duration) -> io::Result<()> {
    call(Method::POST, &format!("/containers/{id}/stop"), "", limit).await.map(drop)
}

async fn get<T: DeserializeOwned>(path: &str) -> io::Result<Option<T>> {
    // The parser's message could quote a container's environment.
    let parse = |body: String| {
        serde_json::from_str(&body).map_err(|_| io::Error::other("unreadable answer of Docker"))
    };
    call(Method::GET, path, "", ANSWER_TIMEOUT).await?.map(parse).transpose()
}

/// Sends a request to Docker, and returns the body of the answer; `None` if there is no such object.
async fn call(method: Method, path: &str, body: &str, limit: Duration) -> io::Result<Option<String>> {
    let request = request(method, path)?.header(CONTENT_TYPE, "application/json").body(body.to_owned());
    let exchange = async {
        match send(request).await? {
            Some(answer) => text(answer).await.map(Some),
            None => Ok(None),
        }
    };
    tokio::time::timeout(limit, exchange).await?
}

fn escaped(text: &str) -> String {
    let one = |byte: u8| {
        if byte.is_ascii_alphanumeric() { char::from(byte).into() } else { format!("%{byte:02X}") }
    };
    text.bytes().map(one).collect()
}
