//! Docker's images.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::TryStreamExt as _;
use http_body_util::StreamBody;
use hyper::body::Frame;
use jiff::Timestamp;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Body, Method};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::io::AsyncBufRead;
use tokio::net::UnixStream;
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_util::io::ReaderStream;

use super::http::{reader, request, send, text};
use super::{CHANGE_TIMEOUT, PROJECT_LABEL, call, escaped, get};

/// Docker packs a whole image before it sends the first byte, and unpacks it after the last.
const PACK_TIMEOUT: Duration = Duration::from_secs(900);

/// The settings that an image passes on to its containers.
const SETTINGS: [&str; 10] = [
    "Cmd",
    "Entrypoint",
    "Env",
    "ExposedPorts",
    "Healthcheck",
    "Labels",
    "StopSignal",
    "User",
    "Volumes",
    "WorkingDir",
];

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Image {
    pub id: String,
    /// Those of a registry. They are the same for all architectures.
    pub digests: Vec<String>,
    pub architecture: String,
    pub bytes: u64,
    /// The paths for which it gets anonymous volumes.
    pub volumes: Vec<String>,
    /// A digest of its layers and settings. Unlike the ID, it is the same in both of Docker's image stores.
    pub content: Option<[u8; 32]>,
    /// When it was built, in nanoseconds since 1970.
    pub built: Option<i64>,
}

impl Image {
    pub fn is_same(&self, other: &Self) -> bool {
        self.id == other.id
            || (self.content.is_some() && self.content == other.content)
            || self.digests.iter().any(|it| other.digests.contains(it))
    }
}

/// By its name or its ID.
pub async fn inspect(name: &str) -> io::Result<Option<Image>> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    Ok(get::<Value>(&format!("/images/{}/json", escaped(name))).await?.map(|it| Image {
        id: text(&it["Id"]),
        content: content(&it),
        built: text(&it["Created"]).parse().ok().and_then(|it: Timestamp| it.as_nanosecond().try_into().ok()),
        digests: it["RepoDigests"].as_array().into_iter().flatten().map(text).collect(),
        architecture: text(&it["Architecture"]),
        bytes: it["Size"].as_u64().unwrap_or_default(),
        volumes: it["Config"]["Volumes"]
            .as_object()
            .into_iter()
            .flat_map(|all| all.keys().cloned())
            .collect(),
    }))
}

/// Finds another node's image on this node, whatever its name and its ID are here.
pub async fn find(wanted: &Image) -> io::Result<Option<Image>> {
    if let Some(own) = inspect(&wanted.id).await? {
        return Ok(Some(own));
    }
    let second = wanted.built.map(|it| it / 1_000_000_000);
    let all = get::<Vec<Value>>("/images/json").await?.unwrap_or_default();
    for id in all.iter().filter(|it| it["Created"].as_i64() == second).filter_map(|it| it["Id"].as_str()) {
        if let Some(own) = inspect(id).await?.filter(|it| it.is_same(wanted)) {
            return Ok(Some(own));
        }
    }
    Ok(None)
}

/// Computes the digest of an image's layers and settings. Empty settings count as absent, because versions of Docker
/// differ in which of them they show.
fn content(image: &Value) -> Option<[u8; 32]> {
    let layers = image["RootFS"]["Layers"].as_array().filter(|it| !it.is_empty())?;
    let is_set = |value: &&Value| ![json!(null), json!(""), json!([]), json!({})].contains(value);
    let settings = SETTINGS.map(|key| image["Config"].get(key).filter(is_set));
    Some(Sha256::digest(json!([layers, image["Architecture"], settings]).to_string()).into())
}

/// That of this node, as images name it.
pub async fn architecture() -> io::Result<String> {
    Ok(get::<Value>("/version").await?.unwrap_or_default()["Arch"].as_str().unwrap_or_default().to_owned())
}

/// Whether a container that is not of that Compose project uses an image.
pub async fn has_users_outside(id: &str, project: &str) -> io::Result<bool> {
    let all = get::<Vec<Value>>("/containers/json?all=1").await?.unwrap_or_default();
    Ok(all.iter().any(|it| it["ImageID"] == id && it["Labels"][PROJECT_LABEL] != project))
}

/// The image that had this name stays.
pub async fn tag(id: &str, name: &str) -> io::Result<()> {
    let (repository, tag) =
        name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((name, "latest"));
    let path = format!("/images/{}/tag?repo={}&tag={}", escaped(id), escaped(repository), escaped(tag));
    call(Method::POST, &path, "", CHANGE_TIMEOUT)
        .await?
        .map(drop)
        .ok_or_else(|| io::Error::other("no such image"))
}

/// The archive of an image, without its names.
pub async fn save(id: &str) -> io::Result<impl AsyncBufRead + Unpin> {
    let request = request(Method::GET, &format!("/images/{}/get", escaped(id)))?;
    timeout(PACK_TIMEOUT, send(request)).await??.map(reader).ok_or_else(|| io::Error::other("no such image"))
}

/// Loads an image from an archive, and returns the ID that the image has on this node.
pub async fn load(archive: UnixStream) -> io::Result<String> {
    let progress = Arc::new(Notify::new());
    let frames = ReaderStream::with_capacity(archive, 1 << 16).map_ok(Frame::data).inspect_ok({
        let progress = Arc::clone(&progress);
        move |_| progress.notify_one()
    });
    let request = request(Method::POST, "/images/load?quiet=1")?.header(CONTENT_TYPE, "application/x-tar");
    let exchange = async {
        text(send(request.body(Body::wrap(StreamBody::new(frames)))).await?.ok_or(io::ErrorKind::NotFound)?)
            .await
    };
    let stalls = async { while timeout(PACK_TIMEOUT, progress.notified()).await.is_ok() {} };
    tokio::select! {
        answer = exchange => loaded_id(&answer?),
        () = stalls => Err(io::ErrorKind::TimedOut.into()),
    }
}

/// Reads the image's ID, or an error, from the answer to a load. Docker answers 200 before it has read the archive, and
/// reports its errors in the body.
fn loaded_id(answer: &str) -> io::Result<String> {
    let mut id = None;
    for line in answer.lines() {
        let message: Value = serde_json::from_str(line).unwrap_or_default();
        let text = message["stream"].as_str().unwrap_or(line).trim();
        if let Some(error) =
            message["errorDetail"]["message"].as_str().or(text.starts_with("Error").then_some(text))
        {
            return Err(io::Error::other(error));
        }
        id = text.strip_prefix("Loaded image ID: ").map(str::to_owned).or(id);
    }
    id.ok_or_else(|| io::Error::other("Docker has loaded no image"))
}

/// Pulls `REPOSITORY@DIGEST` without credentials.
/// Docker reports errors only in the body, so [`prove`] the image afterwards.
pub async fn pull(digest: &str) -> io::Result<()> {
    call(Method::POST, &format!("/images/create?fromImage={}", escaped(digest)), "", PACK_TIMEOUT)
        .await
        .map(drop)
}

/// Makes an image without any file, unless there is one of that name.
pub async fn provide_empty(name: &str) -> io::Result<()> {
    if inspect(name).await?.is_none() {
        // Two blocks of zeros end a tar archive.
        let path = format!("/images/create?fromSrc=-&repo={}", escaped(name));
        call(Method::POST, &path, &"\0".repeat(1024), CHANGE_TIMEOUT).await?;
    }
    Ok(())
}

/// Fails unless Docker can create a container from the image.
/// Docker may list an image whose layers it could not unpack.
pub async fn prove(id: &str) -> io::Result<()> {
    // The test container has a fixed name, so that interrupted tests leave at most one behind.
    let remove = || call(Method::DELETE, "/containers/sfha-image-test?v=1", "", CHANGE_TIMEOUT);
    remove().await?;
    let body = json!({"Image": id, "Entrypoint": ["never-started"], "NetworkDisabled": true}).to_string();
    let created = call(Method::POST, "/containers/create?name=sfha-image-test", &body, PACK_TIMEOUT).await?;
    created.ok_or_else(|| io::Error::other("the image is incomplete"))?;
    remove().await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_load_has_failed_unless_it_names_an_image_and_no_error() {
        let loaded = json!({"stream": "Loaded image ID: sha256:12\n"});
        assert_eq!(loaded_id(&format!("{loaded}\r\n")).unwrap(), "sha256:12");
        for error in [
            json!({"stream": "Error unpacking image: no space\n"}),
            json!({"errorDetail": {"message": "no space"}}),
        ] {
            assert!(loaded_id(&format!("{loaded}\n{error}")).unwrap_err().to_string().contains("no space"));
        }
        assert!(loaded_id("").is_err());
    }

    #[test]
    fn only_layers_and_settings_tell_images_apart() {
        let of =
            |layer: &str, config: Value| content(&json!({"RootFS": {"Layers": [layer]}, "Config": config}));
        let first = of("a", json!({"Env": ["V=1"], "User": "", "Labels": null, "Image": "x"}));
        assert_eq!(first, of("a", json!({"Env": ["V=1"]})));
        assert!(first != of("b", json!({"Env": ["V=1"]})) && first != of("a", json!({"Env": ["V=2"]})));
    }
}
