//! Docker's images.

use std::io;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::time::timeout;

use super::{CHANGE_TIMEOUT, SOCKET, answer, call, escaped, get};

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
    call("POST", &path, "", CHANGE_TIMEOUT).await?.map(drop).ok_or_else(|| io::Error::other("no such image"))
}

/// The archive of an image, without its names.
pub async fn save(id: &str) -> io::Result<BufReader<UnixStream>> {
    let mut stream = BufReader::with_capacity(1 << 16, UnixStream::connect(SOCKET).await?);
    stream
        .write_all(format!("GET /images/{}/get HTTP/1.0\r\nHost: docker\r\n\r\n", escaped(id)).as_bytes())
        .await?;
    let mut head = String::new();
    while timeout(PACK_TIMEOUT, stream.read_line(&mut head)).await?? > "\r\n".len() {}
    match head.split(' ').nth(1).unwrap_or_default() {
        "200" => Ok(stream),
        status => Err(io::Error::other(format!("Docker answers with status {status}"))),
    }
}

/// Docker reports success before it has read the archive: look for the image afterwards.
pub async fn load(mut archive: impl AsyncRead + Unpin) -> io::Result<()> {
    let mut stream = UnixStream::connect(SOCKET).await?;
    let head =
        "Host: docker\r\nConnection: close\r\nContent-Type: application/x-tar\r\nTransfer-Encoding: chunked";
    stream.write_all(format!("POST /images/load?quiet=1 HTTP/1.1\r\n{head}\r\n\r\n").as_bytes()).await?;
    let mut buffer = vec![0; 1 << 16];
    loop {
        let length = timeout(PACK_TIMEOUT, archive.read(&mut buffer)).await??;
        let chunk = [format!("{length:x}\r\n").as_bytes(), &buffer[..length], b"\r\n"].concat();
        // Docker may answer, and close, before the last chunk.
        if timeout(PACK_TIMEOUT, stream.write_all(&chunk)).await?.is_err() || length == 0 {
            return timeout(PACK_TIMEOUT, answer(stream)).await?.map(drop);
        }
    }
}
