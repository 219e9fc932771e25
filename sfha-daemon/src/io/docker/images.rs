//! Docker's images.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::TryStreamExt as _;
use http_body_util::StreamBody;
use hyper::body::Frame;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Body, Method};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::AsyncBufRead;
use tokio::net::UnixStream;
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_util::io::ReaderStream;

use super::http::{reader, request, send, text};
use super::{CHANGE_TIMEOUT, call, escaped, get};

/// Docker packs a whole image before it sends the first byte, and unpacks it after the last.
const PACK_TIMEOUT: Duration = Duration::from_secs(900);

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
}

impl Image {
    pub fn is_same(&self, other: &Self) -> bool {
        self.id == other.id || self.digests.iter().any(|it| other.digests.contains(it))
    }
}

/// By its name or its ID.
pub async fn inspect(name: &str) -> io::Result<Option<Image>> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    Ok(get::<Value>(&format!("/images/{}/json", escaped(name))).await?.map(|it| Image {
        id: text(&it["Id"]),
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

/// That of this node, as images name it.
pub async fn architecture() -> io::Result<String> {
    Ok(get::<Value>("/version").await?.unwrap_or_default()["Arch"].as_str().unwrap_or_default().to_owned())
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

/// Docker reports success before it has read the archive: look for the image afterwards.
pub async fn load(archive: UnixStream) -> io::Result<()> {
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
        answer = exchange => answer.map(drop),
        () = stalls => Err(io::ErrorKind::TimedOut.into()),
    }
}
