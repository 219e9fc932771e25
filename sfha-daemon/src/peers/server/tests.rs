use std::net::TcpListener as StdListener;

use sfha_proto::ErrorCode;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpSocket;

use super::stand_in::StandIn;
use super::*;
use crate::peers::client::Connection;

fn deadline() -> Instant {
    Instant::now() + Duration::from_secs(60)
}

/// A port of this machine that nothing uses.
fn free_port() -> SocketAddr {
    StdListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap()
}

async fn connect(daemon: &StandIn, to: SocketAddr, own: &PrivateKey) -> Connection {
    daemon.at(to).open(own, deadline()).await.unwrap()
}

#[tokio::test]
async fn silent_connections_block_no_others() {
    let (daemon, to) = (StandIn::new(), free_port());
    let _server = daemon.start(to);
    drop(connect(&daemon, to, &daemon.node2).await);
    let mut silent = Vec::new();
    for source in 1..=MAX_REQUESTS as u8 * 2 {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(SocketAddr::from(([127, 0, 1, source], 0))).unwrap();
        let mut stream = socket.connect(to).await.unwrap();
        if source % 2 == 0 {
            stream.write_all(b"\0\x60half a handshake").await.unwrap();
        }
        silent.push(stream);
    }
    let state = connect(&daemon, to, &daemon.node2).await.state(deadline()).await.unwrap();
    assert_eq!(state.cluster, "prod");
}

#[tokio::test]
async fn a_silent_connection_is_closed() {
    let mut server = Server::new(StandIn::new());
    server.handshake_timeout = Duration::from_millis(20);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    for sent in [&b""[..], b"\0", b"\0\x60half a handshake"] {
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        client.write_all(sent).await.unwrap();
        let (stream, _) = listener.accept().await.unwrap();
        let (_connection, replaced) = oneshot::channel();
        let error = server.handle(stream, replaced).await.unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::TimedOut, "{sent:?}");
    }
}

#[tokio::test]
async fn only_permitted_requests_take_a_slot() {
    let (daemon, to) = (StandIn { finish: Arc::new(Semaphore::new(0)), ..StandIn::new() }, free_port());
    let _server = daemon.start(to);
    let mut requests = JoinSet::new();
    for _ in 0..MAX_REQUESTS {
        let connection = connect(&daemon, to, &daemon.node2).await;
        requests.spawn(connection.state(deadline()));
    }
    let stranger = PrivateKey::generate().unwrap();
    let refused = connect(&daemon, to, &stranger).await.state(deadline()).await.unwrap_err();
    assert_eq!(refused.code, ErrorCode::NotPermitted, "answered while all slots are taken");
    daemon.finish.add_permits(MAX_REQUESTS);
    while let Some(done) = requests.join_next().await {
        done.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_port_that_another_program_uses_is_opened_later() {
    let other = StdListener::bind("127.0.0.1:0").unwrap();
    let (daemon, to) = (StandIn::new(), other.local_addr().unwrap());
    let _server = daemon.start(to);
    tokio::time::sleep(REBIND_INTERVAL / 2).await;
    drop(other);
    let connection = connect(&daemon, to, &daemon.node2).await;
    assert!(connection.state(deadline()).await.is_ok());
}

#[tokio::test]
async fn a_request_that_is_too_long_is_not_read() {
    let (daemon, to) = (StandIn::new(), free_port());
    let _server = daemon.start(to);
    let Connection(mut channel) = connect(&daemon, to, &daemon.node2).await;
    channel.send(&vec![b' '; MAX_REQUEST_BYTES + 1]).await.unwrap();
    assert!(channel.receive(MAX_REQUEST_BYTES).await.is_err());
}

#[tokio::test]
async fn a_client_without_a_handshake_gets_no_answer() {
    let (daemon, to) = (StandIn::new(), free_port());
    let _server = daemon.start(to);
    let mut stream = crate::peers::client::connect(to, deadline()).await.unwrap();
    stream.write_all(b"GET /v1/state HTTP/1.1\r\n\r\n").await.unwrap();
    assert!(stream.read_u8().await.is_err());
}
