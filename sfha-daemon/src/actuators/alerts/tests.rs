use axum::Router;
use sfha_core::alerts::Message;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

use super::*;

pub(super) fn alert(occasion: Occasion) -> Waiting {
    Waiting { id: "17-node1".into(), occasion, troubles: [].into(), message: Message::default() }
}

async fn send_to(url: &str) -> Result<(), NotSent> {
    send(&Target::parse(url).unwrap(), "prod", Some(&alert(Occasion::Begin)), ATTEMPT_TIMEOUT).await
}

/// The outcome of a heartbeat to a receiver that answers with this status, which headers may follow, and this body.
/// Without a status, it closes the connection.
async fn answered(head: &str, body: &str) -> Result<(), NotSent> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("heartbeat+http://{}/", listener.local_addr().unwrap());
    let receiver = async {
        let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
        while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
        if !head.is_empty() {
            let answer = format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
            lines.get_mut().write_all(answer.as_bytes()).await.unwrap();
        }
    };
    tokio::join!(send_to(&url), receiver).0
}

#[tokio::test]
async fn a_heartbeat_for_a_check_that_the_monitor_lacks_fails() {
    assert_eq!(answered("200 OK", "OK (not found)").await.unwrap_err().error.as_str(), UNKNOWN_TO_MONITOR);
    // The monitor only drops a heartbeat if it has just had several.
    for body in ["OK", "OK (rate limited)", r#"{"ok":true}"#] {
        answered("200 OK", body).await.unwrap();
    }
}

#[tokio::test]
async fn only_a_target_that_has_kept_the_connection_may_have_the_message() {
    assert_eq!(answered("", "").await.unwrap_err().extent, Extent::Target);
    assert_eq!(answered("504 Gateway Timeout", "").await.unwrap_err().extent, Extent::Answer);
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let refused = send_to(&format!("http://{}/", closed.local_addr().unwrap())).await.unwrap_err();
    assert_eq!((refused.error, refused.extent), (CheckError::Refused, Extent::Target));
}

#[tokio::test]
async fn a_message_follows_a_group_of_telegram_to_its_new_id_once() {
    let telegram = Router::new().fallback(async |body: String| {
        let moved =
            |to: i64| json!({"ok": false, "error_code": 400, "parameters": {"migrate_to_chat_id": to}});
        match body.parse::<Value>().unwrap()["chat_id"].as_str().unwrap() {
            "-1001234567890" => (StatusCode::OK, json!({"ok": true}).to_string()),
            "-5" => (StatusCode::BAD_REQUEST, moved(-1_001_234_567_890).to_string()),
            _ => (StatusCode::BAD_REQUEST, moved(-6).to_string()),
        }
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("telegram+http://{}/bot1:A/sendMessage", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, telegram).await });
    for (chat, code, extent) in
        [("-5", "chat-moved:-1001234567890", Extent::Address), ("-6", "status-400", Extent::Message)]
    {
        let told = send_to(&format!("{url}?chat_id={chat}")).await.unwrap_err();
        assert_eq!((told.error.as_str(), told.extent), (code, extent));
    }
}

#[tokio::test]
async fn a_refusal_gives_the_pause_that_each_service_asks_for_and_spares_the_next_message() {
    let telegram = r#"{"ok":false,"error_code":429,"parameters":{"retry_after":35}}"#;
    let ntfy = r#"{"code":42901,"http":429,"error":"limit reached"}"#;
    for (head, body, seconds, extent) in [
        ("429 Too Many Requests\r\nRetry-After: 30", "rate_limited", 30, Extent::Target),
        ("429 Too Many Requests", telegram, 35, Extent::Target),
        ("429 Too Many Requests", ntfy, 0, Extent::Target),
        ("503 Service Unavailable\r\nRetry-After: 86400", "", MAX_RETRY_AFTER_S, Extent::Target),
        ("302 Found\r\nLocation: /login", "", 0, Extent::Target),
        ("404 Not Found", "no_service", 0, Extent::Target),
        ("400 Bad Request", "invalid_payload", 0, Extent::Message),
        ("504 Gateway Timeout", "", 0, Extent::Answer),
        ("413 Content Too Large", "", 0, Extent::Message),
    ] {
        let refused = answered(head, body).await.unwrap_err();
        assert_eq!((refused.pause.as_secs(), refused.extent), (seconds, extent), "{head}");
        assert_eq!(refused.error, CheckError::Other(format!("status-{}", &head[..3])));
    }
    answered("204 No Content", "").await.unwrap();
}

#[test]
fn a_long_text_with_markup_stays_text_and_within_each_limit() {
    let message =
        Message { title: "nœud & co".into(), text: "<!here> @all *é*".repeat(500), ..Message::default() };
    let alert = Waiting { id: String::new(), occasion: Occasion::Begin, troubles: [].into(), message };
    let made = |kind| {
        let url = "http://a.example/x?chat_id=-5&parse_mode=HTML".parse().unwrap();
        let made = request(&client().unwrap(), &kind, url, "prod", &alert).build().unwrap();
        (made.url().to_string(), String::from_utf8(made.body().unwrap().as_bytes().unwrap().into()).unwrap())
    };
    let (url, body) = made(TargetKind::Ntfy);
    assert!(url.ends_with("title=n%C5%93ud+%26+co&priority=high") && body.len() < 4096, "{url}");

    let body: Value = made(TargetKind::Slack).1.parse().unwrap();
    let text = body["text"].as_str().unwrap();
    assert!(text.len() <= 2000 && !text.contains('<') && !text.contains("@all"));

    let (url, body) = made(TargetKind::Telegram);
    assert!(body.len() < 4096 && body.contains(r#""chat_id":"-5""#) && !(url + &body).contains("parse_mode"));
}
