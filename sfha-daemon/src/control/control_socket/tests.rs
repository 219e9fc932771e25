//! Connections of users who are not root.

use tokio::io::{AsyncBufReadExt as _, BufReader};

use super::*;
use crate::control::connections::MAX_UNREAD_KIB;
use crate::io::systemd::Systemd;
use crate::storage::files;
use crate::storage::paths::Paths;

struct Client {
    _root: tempfile::TempDir,
    paths: Paths,
    daemon: Arc<Daemon>,
    stream: BufReader<UnixStream>,
}

impl Client {
    /// Connects a user to a daemon without a cluster.
    async fn connect(access: &str) -> Self {
        Self::connect_with(access, Quota::default()).await
    }

    async fn connect_with(access: &str, quota: Quota) -> Self {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        let daemon = Daemon::new(paths.clone(), Systemd::default());
        let (client, server) = UnixStream::pair().unwrap();
        let client = Self { _root: root, paths, daemon, stream: BufReader::new(client) };
        client.set_access(access).await;
        let (daemon, logs) = (Arc::clone(&client.daemon), LogFeed::default());
        let caller = Caller { uid: 65_534, groups: vec![65_534] };
        tokio::spawn(converse(server, caller, daemon, logs, quota));
        client
    }

    async fn set_access(&self, access: &str) {
        let text = format!("cluster: {{name: prod}}\nnode: {{name: node1}}\naccess: {access}\n");
        files::write_atomic(&self.paths.config(), text.as_bytes(), 0o644).unwrap();
        self.daemon.local.load().await;
    }

    async fn send(&mut self, line: &str) {
        self.stream.write_all(format!("{line}\n").as_bytes()).await.unwrap();
    }

    /// The next line; `null` at the end of the connection.
    async fn line(&mut self) -> Value {
        let mut line = String::new();
        self.stream.read_line(&mut line).await.unwrap();
        if line.is_empty() { Value::Null } else { serde_json::from_str(&line).unwrap() }
    }
}

#[tokio::test]
async fn the_greeting_says_what_the_user_may_do() {
    for (access, right) in [("{}", "read"), ("{write: [nobody]}", "write")] {
        assert_eq!(Client::connect(access).await.line().await["right"], right, "{access}");
    }
}

#[tokio::test]
async fn a_user_without_access_is_refused_before_any_request() {
    let mut client = Client::connect("{read: []}").await;
    assert_eq!(client.line().await["protocol"], PROTOCOL);
    let refused = client.line().await;
    assert_eq!((&refused["id"], &refused["error"]["code"]), (&Value::Null, &json!("not-permitted")));
    assert_eq!(refused["error"]["details"]["wanted"], "read");
    assert_eq!(client.line().await, Value::Null);
}

#[tokio::test]
async fn a_user_who_may_only_read_sends_short_lines_and_no_parameters_of_other_requests() {
    let mut client = Client::connect("{}").await;
    client.line().await;
    client.send(&"x".repeat(MAX_READER_LINE_BYTES)).await;
    let answer = client.line().await;
    assert_eq!(answer["error"], json!({"code": "too-long", "details": {"limit": MAX_READER_LINE_BYTES}}));
    client.send(r#"{"id":1,"method":"init","params":{"cluster":5}}"#).await;
    assert_eq!(client.line().await["error"]["code"], "not-permitted");
    client.send(r#"{"id":2,"method":"history","params":{"limit":"x"}}"#).await;
    let answer = client.line().await;
    assert_eq!(answer["error"]["code"], "invalid-parameter");
    let reason = answer["error"]["details"]["reason"].as_str().unwrap();
    assert!(reason.starts_with("invalid type") && !reason.contains("column"), "{reason}");
}

#[tokio::test]
async fn the_subscriptions_of_a_user_are_limited_and_end_with_the_access() {
    let mut client = Client::connect("{}").await;
    client.line().await;
    for id in 0..=MAX_SUBSCRIPTIONS {
        client.send(&format!(r#"{{"id":{id},"method":"subscribe","params":{{"topics":["log"]}}}}"#)).await;
        let answer = client.line().await;
        assert_eq!(answer["id"], id, "it does not wait for the others");
        assert_eq!(answer.get("result").is_some(), id < MAX_SUBSCRIPTIONS, "{answer}");
    }
    client.set_access("{read: []}").await;
    assert_eq!(client.line().await, Value::Null);
}

#[tokio::test]
async fn lines_wait_while_a_user_has_not_read_too_many() {
    let quota = Quota::default();
    let all = u32::try_from(MAX_UNREAD_KIB).unwrap();
    let unread = Arc::clone(&quota.unread_kib).try_acquire_many_owned(all).unwrap();
    let mut client = Client::connect_with("{}", quota).await;
    let mut greeting = std::pin::pin!(client.line());
    for _ in 0..1000 {
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(greeting.as_mut().poll(&mut context).is_pending());
        tokio::task::yield_now().await;
    }
    drop(unread);
    assert_eq!(greeting.await["protocol"], PROTOCOL);
}
