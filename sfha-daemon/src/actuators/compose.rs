//! Services that are a project of Docker Compose ([`sfha_core::config::compose`]).
//!
//! ```text
//!  sfha-compose@srv.wiki.service   `sfhad compose run`: starts and restarts the containers, and ends when none works
//!  sfha-srv.wiki.slice             all processes of the containers that sfha has created; the lease covers it
//!  docker-ID.scope                 a container that the owner has created since; the lease covers it, too
//! ```
//!
//! Docker is needed to start a project, but not to end it: a stop is proven by these groups being empty. Between two
//! runs the slice is frozen, because a Docker that hung could still carry out a start.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::time::Duration;

use sfha_core::config::ServiceKind;
use sfha_core::config::compose::Location;
use sfha_core::config::resources::{Service, default_start_timeout_ms};
use sfha_core::config::volume::HOME;
use sfha_core::refusal::invalid;
use sfha_core::state::sharing::Files;
use sfha_proto::protect::LeftKind;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::Instant;
use tracing::warn;

use crate::error::describe;
use crate::io::cgroups::{self, is_populated};
use crate::io::docker::{self, Container};
use crate::io::ownership::writable_by_others;
use crate::io::systemd::Systemd;
use crate::storage::files;

mod absence;
mod adoption;
mod approval;
mod cure;
mod data;
mod docker_root;
mod fresh_volumes;
mod hardware;
mod inputs;
mod keeper;
mod leftovers;
mod managed;
mod model;
mod mounts;
mod namesakes;
mod networks;
mod notes;
mod obstacles;
mod options;
pub(crate) mod outline;
mod plan;
mod readiness;
mod reason;
mod record;
mod run;
mod snapshots;
mod standing;
mod supervision;
mod surroundings;
mod unreplicated;
mod version;
mod watched;
mod yaml;

pub use absence::Looks;
pub use absence::{Books, Shared};
pub(crate) use absence::{Content, Look, Medium, Sight};
pub use data::Data;
pub(crate) use data::may_hold_data;
use inputs::Inputs;
pub(crate) use inputs::{content, variables};
pub(crate) use keeper::idle_container;
pub use keeper::remove_keepers;
use model::{Model, Unread};
pub(crate) use mounts::{Storage, on_host, resolved, storage_of};
use namesakes::Namesakes;
pub use notes::follow_maintenance;
use notes::{Note, Settings};
pub use readiness::{Findings, watch_projects};
use record::{Record, Stop};
pub use run::{Step, execute};
pub use snapshots::built_images;
pub use version::{Version, Versions};
pub(crate) use version::{fetched_name, has_room_for, local_image};

const READ_ATTEMPTS: usize = 5;

const KILL_INTERVAL: Duration = Duration::from_millis(20);

/// How long the stop of a project that sfha has started waits for Docker's list of containers.
const LIST_TIMEOUT: Duration = Duration::from_millis(500);

/// The path of a file that sfha keeps about a project in its volume, so that the file is replicated with the project.
/// Several projects may share one volume. `None` without a volume.
fn file_in_volume(stem: &str, name: &str, files: &Files) -> Option<PathBuf> {
    let volume = files.volume.as_ref()?;
    let file = if volume == name { format!("{stem}.json") } else { format!("{stem}.{name}.json") };
    Some([HOME, volume, "live", &file].iter().collect())
}

/// Where a replicated project has its [`Record`].
fn record_file(name: &str, files: &Files) -> Option<PathBuf> {
    file_in_volume("sfha-containers", name, files)
}

/// Differs between nodes, and after each boot.
fn boot_id() -> String {
    let read = |path| fs::read_to_string(path).unwrap_or_default().trim().to_owned();
    ["/etc/machine-id", "/proc/sys/kernel/random/boot_id"].map(read).concat()
}

/// The project of a service.
#[derive(Debug, Clone)]
pub struct Project {
    folder: String,
    slice: String,
}

/// Refuses a project with a key that would start something outside its control groups. Only an operator's command is
/// checked: a takeover still starts a project that an earlier release has accepted.
fn confinable(model: Model) -> Result<Model, Failure> {
    model.unconfinable_key().map_or(Ok(model), |key| Err(invalid("compose", &key, "project-key")))
}

impl Project {
    /// `None` for any other unit.
    #[must_use]
    pub fn of(unit: &str) -> Option<Self> {
        ServiceKind::of(unit).project().map(Self::at)
    }

    /// The project at a location.
    #[must_use]
    pub fn at(Location { folder, slice }: Location) -> Self {
        Self { folder, slice }
    }

    /// Checks that the project can be added as a service. A node that lacks its files cannot tell, and accepts it.
    ///
    /// # Errors
    /// `invalid-parameter`: Compose cannot read it, or it was started with options or by a manager.
    /// `project-name-taken`.
    pub async fn check(&self) -> Result<(), Failure> {
        self.check_options().await?;
        let folder = PathBuf::from(&self.folder);
        if files::off_loop(move || Ok(inputs::project_files(&folder).is_empty())).await?
            || docker::ping().await.is_err()
        {
            return Ok(());
        }
        let model = self.confinable_model().await?;
        if docker::info().await.is_ok_and(|it| model.is_too_old_for(&it)) {
            // The next attempt has to look for a newer Compose.
            self.forget(Note::Model);
            return Err(invalid("folder", &self.folder, "project-old-compose"));
        }
        self.check_not_copied(&model).await?;
        match self.namesakes(&model).await {
            Ok(Namesakes::Clash(other)) => {
                Err(Failure::new(ErrorCode::ProjectNameTaken).with("name", model.name()).with("path", other))
            }
            _ => Ok(()),
        }
    }

    /// Lists the places that the project writes to and that stay on one node, except the `excluded` ones.
    ///
    /// # Errors
    /// `invalid-parameter`: Compose cannot read the project.
    pub async fn local_data(&self, excluded: &[String]) -> Result<Vec<String>, Failure> {
        let model = self.checked_model().await?;
        let stores = async { data::stores(&model, &docker::info().await?, &[]).await };
        Ok(data::left_behind(&stores.await.unwrap_or_default(), &[], excluded))
    }

    /// Lists the devices of this node that the project uses, and Docker's socket if the project mounts it.
    pub async fn devices(&self) -> Vec<(LeftKind, String)> {
        let model = self.model().await.unwrap_or_default();
        let devices = model.services().flat_map(|(_, it)| hardware::devices(it));
        let classify = |path: &str| match path {
            _ if path.ends_with("/docker.sock") => Some((LeftKind::DockerSocket, path.to_owned())),
            _ => path.starts_with("/dev/").then(|| (LeftKind::Device, path.to_owned())),
        };
        devices.chain(model.mounts().filter_map(|it| it.source)).filter_map(classify).collect()
    }

    /// The names by which other projects can join its containers. There are none if Compose cannot read the project.
    pub async fn container_names(&self) -> BTreeSet<String> {
        self.model().await.map(|it| it.containers()).unwrap_or_default()
    }

    /// Compose only reads the project again if it may have changed.
    async fn model(&self) -> Result<Model, Unread> {
        let inputs = Inputs::of(&self.folder).await;
        match self.noted::<Model>(Note::Model) {
            Some(model) if inputs.is_complete && model.inputs == inputs => Ok(model),
            _ => self.read_model().await,
        }
    }

    async fn read_model(&self) -> Result<Model, Unread> {
        let identity = async || {
            let folder = self.folder.clone();
            tokio::task::spawn_blocking(|| fs::metadata(folder).map(|it| (it.dev(), it.ino())).ok())
                .await
                .ok()
        };
        // If a volume replaces the folder meanwhile, Compose gives the paths of the old one.
        for _ in 0..READ_ATTEMPTS {
            let (before, model) = (identity().await, Model::read(&self.folder).await);
            if identity().await == before {
                return model.inspect(|model| self.note(Note::Model, model));
            }
        }
        Err(Unread::TimedOut)
    }

    async fn confinable_model(&self) -> Result<Model, Failure> {
        confinable(self.checked_model().await?)
    }

    async fn checked_model(&self) -> Result<Model, Failure> {
        let model = self.model().await;
        if matches!(model, Err(Unread::Invalid)) {
            self.check_not_managed().await?;
        }
        model.map_err(|why| match why {
            Unread::Invalid => invalid("folder", &self.folder, "project"),
            Unread::NoCompose => invalid("folder", &self.folder, "no-compose"),
            Unread::TimedOut => invalid("folder", &self.folder, "project-slow"),
        })
    }

    /// # Errors
    /// `invalid-parameter`: the project has a key that starts something that sfha cannot stop. A project that runs here
    /// is also refused if Compose cannot read its files, or if it `is_replicated` and lacks an image: its files would
    /// carry the failure to every node.
    pub async fn check_restart(&self, is_replicated: bool) -> Result<(), Failure> {
        if !self.has_processes() {
            // The project does not run here, so a failed start interrupts nothing. This node may also lack the files.
            return self.model().await.map_or(Ok(()), |model| confinable(model).map(drop));
        }
        let model = self.confinable_model().await?;
        for image in model.images().into_iter().filter(|_| is_replicated) {
            if let Ok(None) = local_image(&image).await {
                return Err(invalid("image", &image, "project-image"));
            }
        }
        Ok(())
    }

    /// Gives a new service the timeouts that its project needs. All nodes have to know how long a stop may take.
    ///
    /// # Errors
    /// `invalid-parameter`: Compose cannot read it.
    pub async fn suggest_timeouts(&self, service: &mut Service) -> Result<(), Failure> {
        let model = self.checked_model().await?;
        [service.start_timeout_ms, service.stop_timeout_ms] =
            [plan::start_timeout(&model), plan::stop_timeout(&model)].map(|it| it.as_secs() * 1000);
        Ok(())
    }

    /// Passes the settings of its service to the unit. Returns the start timeout: the project's, unless the service has its own.
    pub async fn prepare_start(&self, name: &str, service: &Service, files: &Files) -> Duration {
        let mut start_timeout = Duration::from_millis(service.start_timeout_ms);
        if service.start_timeout_ms == default_start_timeout_ms()
            && let Ok(Ok(model)) = tokio::time::timeout(start_timeout, self.model()).await
        {
            start_timeout = plan::start_timeout(&model);
        }
        let settings = Settings {
            start_timeout,
            stop_timeout: Duration::from_millis(service.stop_timeout_ms),
            replicated: files.replicated.clone(),
            approval_file: Some(self.approval_file(name, files)),
            hosts_file: file_in_volume("sfha-unreplicated", name, files),
            record_file: record_file(name, files),
            readable_file: file_in_volume("sfha-last-project", name, files),
            own_volume: service.volume().map(|_| [HOME, name, "live"].iter().collect()),
            own_folders: service.replicated_folders().to_vec(),
            local_data: service.local_data,
        };
        self.note(Note::Settings, &settings);
        start_timeout
    }

    /// Starts a project whose service has been removed. Its containers get their own restart policies back.
    /// Those that were stopped or held back stay down.
    ///
    /// # Errors
    /// `invalid-parameter`: Compose fails, or the project's files differ from those of its last run.
    /// A container may have changed them.
    pub async fn resume(&self) -> Result<(), Failure> {
        let (model, last) = (Model::read(&self.folder).await, self.noted::<Version>(Note::LastVersion));
        let record: Record = self.noted(Note::Record).unwrap_or_default();
        if record.is_removed() {
            return Ok(());
        }
        if !record.held.is_empty() {
            warn!(services = ?record.held, "containers that lack their data or their image stay stopped");
        }
        let down = BTreeSet::from_iter(record.stops.keys().chain(&record.held).cloned());
        match model.ok().filter(|model| last.is_some_and(|it| it.has_files_of(model))) {
            Some(model) if model.up_unconfined("--detach", &down).await => Ok(()),
            Some(_) => {
                // Compose gives up at one broken container, and leaves those that depend on it.
                let all = docker::containers(&self.folder).await.unwrap_or_default();
                let has_served = |it: &str| record.images.contains_key(it) && !down.contains(it);
                for container in all.iter().rev().filter(|it| it.has_never_run() && has_served(it.service()))
                {
                    if let Err(error) = docker::start(&container.id).await {
                        warn!(container = container.name, %error, "cannot start the container");
                    }
                }
                Err(invalid("folder", &self.folder, "project-resume"))
            }
            None => Err(invalid("folder", &self.folder, "project-changed")),
        }
    }

    /// As [`Self::resume`], but starts nothing. Returns the IDs of the containers that are meant to run, the oldest first.
    /// If Compose fails, or a reboot has deleted what sfha knew of the project, these are the containers that it had.
    ///
    /// # Errors
    /// Docker does not answer.
    pub async fn create_unconfined(&self) -> std::io::Result<Vec<String>> {
        let (model, last) = (Model::read(&self.folder).await, self.noted::<Version>(Note::LastVersion));
        let record: Record = self.noted(Note::Record).unwrap_or_default();
        if record.is_removed() {
            return Ok(Vec::new());
        }
        let down = BTreeSet::from_iter(record.stops.keys().chain(&record.held).cloned());
        match model.ok().filter(|model| last.is_some_and(|it| it.has_files_of(model))) {
            Some(model) if model.up_unconfined("--no-start", &down).await => {}
            _ => warn!(
                project = self.folder,
                "the containers lack their restart policies until Compose creates them again"
            ),
        }
        let all = docker::containers(&self.folder).await?;
        Ok(all.into_iter().rev().filter(|it| !down.contains(it.service())).map(|it| it.id).collect())
    }

    /// Whether each running container that has a `healthcheck` has passed it.
    pub async fn is_healthy(&self) -> bool {
        let passes = |it: &Container| {
            !it.state.running || matches!(it.health(), docker::Health::Healthy | docker::Health::Unchecked)
        };
        docker::containers(&self.folder).await.is_ok_and(|all| all.iter().all(passes))
    }

    /// Why its last run has failed. It is only returned once.
    #[must_use]
    pub fn take_failure(&self) -> Option<String> {
        self.noted(Note::Failure).inspect(|_| self.forget(Note::Failure))
    }

    /// What runs on this node.
    #[must_use]
    pub fn running_version(&self) -> Option<Version> {
        self.noted(Note::Version)
    }

    /// A file or folder through which a user other than root can change what the project runs.
    #[must_use]
    pub fn writable_by_others(&self) -> Option<PathBuf> {
        let folder = PathBuf::from(&self.folder);
        let mut files = inputs::project_files(&folder).into_iter();
        writable_by_others(&folder).or_else(|| files.find_map(|file| writable_by_others(&file)))
    }

    /// The variables of `.env`, and those of the project as Compose has read it last.
    pub(crate) fn variables(&self) -> Vec<(String, String)> {
        let written =
            variables(&String::from_utf8_lossy(&content(&PathBuf::from(&self.folder).join(".env"))));
        self.noted::<Model>(Note::Model).iter().flat_map(Model::variables).chain(written).collect()
    }

    /// The files of its `secrets`.
    pub(crate) fn secret_files(&self) -> Vec<PathBuf> {
        let model: Model = self.noted(Note::Model).unwrap_or_default();
        model.section("secrets").filter_map(|(_, it)| Some(it["file"].as_str()?.into())).collect()
    }

    /// The control group of its slice.
    fn group(&self) -> String {
        format!("/sfha.slice/{}", self.slice)
    }

    fn group_folder(&self) -> Option<PathBuf> {
        cgroups::folder(&self.group())
    }

    /// The folders of all control groups that its lease has to cover.
    #[must_use]
    pub fn group_folders(&self) -> Vec<PathBuf> {
        [self.group()]
            .into_iter()
            .chain(self.adopted_groups())
            .filter_map(|it| cgroups::folder(&it))
            .collect()
    }

    fn has_processes(&self) -> bool {
        self.group_folders().iter().any(|it| is_populated(it))
    }

    fn has_created(&self, container: &Container) -> bool {
        container.host_config.cgroup_parent.ends_with(&self.slice)
    }

    /// The containers that were created without sfha, and run or may start at boot.
    async fn foreign(&self) -> io::Result<Vec<Container>> {
        let mut all = docker::containers(&self.folder).await.or_else(docker::none_if_stopped)?;
        all.retain(|it| (it.state.running || it.restarts()) && !self.has_created(it));
        Ok(all)
    }

    /// Whether it runs here although sfha has not started it. An idle node whose Docker hangs holds up no other.
    pub async fn probe(&self) -> bool {
        let foreign = tokio::time::timeout(docker::QUICK_TIMEOUT, self.foreign());
        self.has_processes() || matches!(foreign.await, Ok(Ok(all)) if !all.is_empty())
    }

    /// Records the services that the owner had stopped when sfha found the project running, so that they stay stopped.
    fn note_first_stops(&self, foreign: &[Container]) {
        let runs = |service: &str| foreign.iter().any(|it| it.service() == service && it.state.running);
        if foreign.iter().any(|it| it.state.running) {
            let at = jiff::Timestamp::now().as_millisecond();
            let stop = Stop { at, boot: boot_id(), is_removed: false, has_lasted: true };
            let stopped =
                foreign.iter().filter(|it| !runs(it.service()) && it.restart_policy() != "on-failure");
            let stops = stopped.map(|it| (it.service().to_owned(), stop.clone())).collect();
            self.note(Note::Record, &Record { stops, ..Record::default() });
        }
    }

    /// Ends what is left after its unit has stopped. Returns whether nothing runs any more. If the unit `was_started`,
    /// that needs no answer of Docker.
    pub async fn finish_stop(&self, systemd: &Systemd, was_started: bool, limit: Duration) -> bool {
        let deadline = Instant::now() + limit;
        while self.group_folder().is_some_and(|it| is_populated(&it)) && Instant::now() < deadline {
            if let Err(error) = systemd.kill(&self.slice).await {
                warn!(slice = self.slice, error = describe(&error), "cannot kill the containers");
            }
            tokio::time::sleep(KILL_INTERVAL).await;
        }
        if !was_started && systemd.active_state(docker::UNIT).await.is_ok_and(|it| it != "active") {
            docker::wait_for_start().await;
        }
        let listed =
            tokio::time::timeout(if was_started { LIST_TIMEOUT } else { limit }, self.foreign()).await;
        let Ok(Ok(foreign)) = listed else { return was_started && !self.has_processes() };
        if !was_started {
            self.note_first_stops(&foreign);
        }
        for Container { id, name, .. } in foreign {
            warn!(container = name, "stopping a container that was started without sfha");
            if let Err(error) = docker::stop(&id, limit).await {
                warn!(container = name, %error, "cannot stop the container");
                return false;
            }
        }
        !self.has_processes()
    }
}
