//! Brings the images of replicated Compose projects from their holder to the other nodes, and to a holder that waits
//! for one. None is ever deleted.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use sfha_core::{ClusterState, NodeId};
use sfha_proto::status::ContainerProblem;
use sfha_proto::{ErrorCode, Failure};
use tokio::net::UnixStream;
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;
use tracing::{info, warn};

use super::api::Api;
use super::server::Service as _;
use super::stream::{self, Purpose};
use super::{client, projects};
use crate::actuators::compose::{Project, Versions, fetched_name, has_room_for, local_image};
use crate::io::docker;
use crate::io::docker::images::{self, Image};
use crate::storage::files;

const INTERVAL: Duration = Duration::from_secs(3);

/// The pause after a failed transfer doubles up to this.
const LONGEST_PAUSE: Duration = Duration::from_secs(600);

/// Docker writes each archive to the holder's disk first. The next one is only packed once that room is counted.
static PACKING: Semaphore = Semaphore::const_new(1);

/// The archive of an image that a replicated project needs, on this node or on its holder.
pub(super) async fn serve(state: &ClusterState, id: &str) -> Result<UnixStream, Failure> {
    let replicated = state.services.iter().filter(|(name, _)| state.files_of(name).volume.is_some());
    let versions = replicated
        .filter_map(|(_, it)| Project::of(&it.unit))
        .flat_map(|it| [it.running_version(), it.version_elsewhere()]);
    let needed = versions.flatten().flat_map(|it| it.images.into_values()).find(|it| it.id == id);
    let found = images::find(&needed.ok_or(ErrorCode::NotPermitted)?).await;
    let image = found.ok().flatten().ok_or(ErrorCode::NotFound)?;
    let (own, other) = UnixStream::pair().map_err(|error| client::lost(&error))?;
    tokio::spawn(async move {
        if let Err(error) = send(&image, own).await {
            warn!(image = image.id, %error, "cannot send an image");
        }
    });
    Ok(other)
}

async fn send(image: &Image, mut socket: UnixStream) -> Result<()> {
    let turn = PACKING.acquire().await?;
    ensure!(has_room_for(image, &docker::info().await?).await?, "no room on Docker's disk");
    let mut archive = images::save(&image.id).await?;
    drop(turn);
    tokio::io::copy_buf(&mut archive, &mut socket).await?;
    Ok(())
}

/// An image that this node should have.
struct Wish {
    service: String,
    /// The nodes that may have it.
    sources: Vec<NodeId>,
    /// This node is the holder, whose unit gives the image its name.
    is_own: bool,
    name: String,
    image: Image,
}

/// Fetches one image at a time, until the event loop has ended.
pub async fn follow(api: Api, mut wanted: watch::Receiver<Versions>) {
    let mut pauses: BTreeMap<(String, Vec<NodeId>), (Instant, Duration)> = BTreeMap::new();
    let mut states = api.core.watch_state();
    while states
        .wait_for(|state| state.services.values().any(|it| Project::of(&it.unit).is_some()))
        .await
        .is_ok()
    {
        let versions = wanted.borrow_and_update().clone();
        let mut earlier = std::mem::take(&mut pauses);
        for wish in wishes(&api, &versions) {
            let id = (wish.image.id.clone(), wish.sources.clone());
            let (until, pause) =
                earlier.remove(&id).or(pauses.remove(&id)).unwrap_or((Instant::now(), INTERVAL));
            if until > Instant::now() {
                pauses.insert(id, (until, pause));
            } else if let Err(error) = wish.fulfil(&api, &versions).await {
                warn!(image = wish.name, %error, ?pause, "cannot fetch an image");
                pauses.insert(id, (Instant::now() + pause, LONGEST_PAUSE.min(pause * 2)));
            }
        }
        // A new version ends the wait.
        if let Ok(Err(_)) = tokio::time::timeout(INTERVAL, wanted.changed()).await {
            return;
        }
    }
}

fn wishes(api: &Api, versions: &Versions) -> Vec<Wish> {
    let (state, status, mut all) = (api.core.state(), api.core.watch_status().borrow().clone(), Vec::new());
    let running = projects::running(&state);
    for (service, holder) in projects::holders(&status) {
        let is_own = holder == api.node.me;
        let mut problems = status
            .services
            .iter()
            .filter(|it| it.name == service)
            .flat_map(|it| it.container_problems.values());
        let waits = problems.any(ContainerProblem::has_not_started);
        let version = if is_own { running.get(&service).filter(|_| waits) } else { versions.get(&service) };
        let Some(version) = version else { continue };
        if state.allows(&service, api.node.me) && state.files_of(&service).volume.is_some() {
            let others = status.nodes.iter().filter(|it| it.daemon && it.id != api.node.me).map(|it| it.id);
            let sources = Vec::from_iter(
                others.filter(|id| if is_own { state.allows(&service, *id) } else { *id == holder }),
            );
            let wish = |(name, image)| Wish {
                service: service.clone(),
                sources: sources.clone(),
                is_own,
                name,
                image,
            };
            all.extend(version.images.clone().into_iter().map(wish));
        }
    }
    all
}

impl Wish {
    /// What it leaves undone without an error shows in the status.
    async fn fulfil(&self, api: &Api, versions: &Versions) -> Result<()> {
        let Self { service, name, image, .. } = self;
        let Ok(own) = local_image(name).await else { return Ok(()) };
        if own.as_ref().is_some_and(|it| it.is_same(image)) {
            return Ok(());
        }
        // Another project may need the name as it is. This one then starts the image by its ID.
        let running = projects::running(&api.core.state());
        let mut named = versions.values().chain(running.values()).filter_map(|it| it.images.get(name));
        let keeps_name = self.is_own
            || name.starts_with("sha256:")
            || own.is_some_and(|own| named.any(|it| it.is_same(&own)));
        if keeps_name && images::find(image).await?.is_some() {
            return Ok(());
        }
        let (mut id, info) = (image.id.clone(), docker::info().await?);
        if images::prove(&id).await.is_err() {
            if !has_room_for(image, &info).await? {
                return Ok(());
            }
            info!(service, image = name, bytes = image.bytes, "fetching an image");
            id = match (self.receive(api).await, image.digests.first()) {
                (Err(error), Some(digest)) => {
                    info!(image = name, %error, "pulling an image that the holder cannot provide");
                    images::pull(digest).await?;
                    images::prove(digest).await.map(|()| digest.clone())?
                }
                (received, _) => received?,
            };
        }
        // Sync before tagging: a tagged image counts as present, and Docker does not sync the files of its layers.
        let sync =
            move || info.image_folders().iter().try_for_each(|it| files::sync_file_system(it.as_ref()));
        tokio::task::spawn_blocking(sync).await??;
        let found = if keeps_name {
            images::find(image).await?
        } else {
            images::tag(&id, &fetched_name(name)).await?;
            local_image(name).await?
        };
        // Fail if the image still differs, because only an error delays the next attempt.
        ensure!(
            found.is_some_and(|it| it.is_same(image)),
            "Docker describes it otherwise than on the holder"
        );
        info!(service, image = name, id, "this node has the holder's image");
        Ok(())
    }

    /// Fetches the image from another node, and returns its ID on this node.
    /// Docker's two image stores give different IDs to one image.
    async fn receive(&self, api: &Api) -> Result<String> {
        ensure!(images::architecture().await? == self.image.architecture, "it is for another architecture");
        let mut opened = Err(ErrorCode::NotFound.into());
        for source in &self.sources {
            opened =
                stream::open(&api.core.state(), api.key(), *source, Purpose::Image(self.image.id.clone()))
                    .await;
            if opened.is_ok() {
                break;
            }
        }
        let id = images::load(opened.map_err(|failure| anyhow!("{failure}"))?).await?;
        images::prove(&id).await?;
        Ok(id)
    }
}
