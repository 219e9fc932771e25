use super::*;
use crate::uapi::Set;

/// The requests in `bytes`, received in pieces of `size` bytes.
async fn requests(bytes: &[u8], size: usize) -> Vec<Result<Request, ParseError>> {
    let (mut client, mut server) = UnixStream::pair().unwrap();
    let bytes = bytes.to_vec();
    let writer = tokio::spawn(async move {
        for piece in bytes.chunks(size) {
            if client.write_all(piece).await.is_err() {
                return;
            }
            tokio::task::yield_now().await;
        }
    });
    let mut buffer = Buffer::default();
    let mut all = Vec::new();
    while let Some(Next::Request(request)) = buffer.next_request(&mut server).await.unwrap() {
        all.push(request);
    }
    drop(server);
    writer.await.unwrap();
    all
}

#[tokio::test]
async fn requests_are_separated_however_they_arrive() {
    let bytes = b"get=1\n\nset=1\nlisten_port=7\n\nfoo\n\nget=1\n\n\nget=1\n\nget=1\n";
    for size in [1, 2, 3, 7, 1000] {
        let all = requests(bytes, size).await;
        let port = Set { listen_port: Some(7), ..Set::default() };
        assert_eq!(
            all,
            [
                Ok(Request::Get),
                Ok(Request::Set(port)),
                Err(ParseError::Operation),
                Ok(Request::Get),
                // A single empty line is an invalid request.
                Err(ParseError::Operation),
                Ok(Request::Get),
            ],
            "in pieces of {size}"
        );
    }
}

#[tokio::test]
async fn requests_are_limited_in_size() {
    let mut request = b"set=1\n".to_vec();
    while request.len() < MAX_REQUEST_BYTES - 80 {
        request.extend_from_slice(format!("public_key={}\n", "ab".repeat(32)).as_bytes());
    }
    request.push(b'\n');
    assert!(matches!(requests(&request, 1 << 16).await.as_slice(), [Ok(Request::Set(_))]));

    let (mut client, mut server) = UnixStream::pair().unwrap();
    let flood = tokio::spawn(async move { client.write_all(&vec![b'x'; 2 * MAX_REQUEST_BYTES]).await });
    let mut buffer = Buffer::default();
    let refused = buffer.next_request(&mut server).await.unwrap();
    assert!(matches!(refused, Some(Next::TooLarge)));
    assert!(buffer.bytes.capacity() <= MAX_REQUEST_BYTES);
    drop(server);
    assert!(flood.await.unwrap().is_err());
}

#[tokio::test]
async fn a_stale_socket_is_replaced_and_one_in_use_is_not() {
    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("wg0.sock");
    drop(std::os::unix::net::UnixListener::bind(&socket).unwrap());
    assert!(socket.exists());
    let server = Server::bind(directory.path(), "wg0").unwrap();
    assert_eq!(socket.metadata().unwrap().permissions().mode() & 0o777, 0o600);

    let error = Server::bind(directory.path(), "wg0").unwrap_err();
    std::assert_matches!(error, ServerError::InUse { .. });
    drop(server);
    assert!(!socket.exists());
}

#[tokio::test]
async fn only_root_can_access_the_directory() {
    let directory = tempfile::tempdir().unwrap();
    let inner = directory.path().join("wireguard");
    let _server = Server::bind(&inner, "wg0").unwrap();
    assert_eq!(inner.metadata().unwrap().permissions().mode() & 0o777, 0o700);
}

#[tokio::test]
async fn a_removed_socket_is_created_again_and_a_foreign_one_is_not_touched() {
    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("wg0.sock");
    let mut server = Server::bind(directory.path(), "wg0").unwrap();
    std::fs::remove_file(&socket).unwrap();
    server.restore();
    assert!(std::os::unix::net::UnixStream::connect(&socket).is_ok());

    std::fs::remove_file(&socket).unwrap();
    let other = std::os::unix::net::UnixListener::bind(&socket).unwrap();
    server.restore();
    drop(server);
    assert!(socket.exists());
    drop(other);
}

/// `wg` removes a socket on which no process listens, and the device could not be configured any more.
#[tokio::test]
async fn a_process_always_listens_on_the_socket() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("wg0.sock");
    // All servers stay alive, because a client may have opened the previous socket.
    let mut servers = vec![Server::listen(&path).unwrap()];
    let socket = path.clone();
    // Fewer connections than fit into the listen queue.
    let connect =
        move || (0..100).try_for_each(|_| std::os::unix::net::UnixStream::connect(&socket).map(drop));
    let connections = std::thread::spawn(connect);
    while !connections.is_finished() {
        servers.push(Server::listen(&path).unwrap());
    }
    connections.join().unwrap().unwrap();
}
