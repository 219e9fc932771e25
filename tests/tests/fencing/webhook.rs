//! The webhook driver against a small server.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use sfha_core::config::fencing_settings::{StatusAnswer, Trust, Webhook};
use sfha_core::fencing::{Power, PowerCall};
use sfha_daemon::actuators::fencing::webhook::WebhookDriver;
use sfha_daemon::actuators::fencing::{Driver as _, call};
use sfha_proto::{ErrorCode, Failure};

use super::secret_file;

const CALL_TIMEOUT: Duration = Duration::from_secs(20);

/// A received request: its first line, headers and body.
pub type Received = Arc<Mutex<Vec<(String, Vec<String>, String)>>>;

/// Gives each path its own complete response; other paths hang.
fn server(answers: &'static [(&'static str, &'static str)]) -> (SocketAddr, Received) {
    serve(move |request| {
        let path = request.split(' ').nth(1).unwrap();
        answers.iter().find(|(known, _)| path.starts_with(known)).map(|(_, answer)| (*answer).to_owned())
    })
}

/// Answers requests, given their first line.
pub fn serve(mut answer: impl FnMut(&str) -> Option<String> + Send + 'static) -> (SocketAddr, Received) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let seen = Received::default();
    let log = Arc::clone(&seen);
    thread::spawn(move || {
        let mut waiting = Vec::new();
        for stream in listener.incoming() {
            let mut reader = BufReader::new(stream.unwrap());
            let mut lines = Vec::new();
            loop {
                let mut line = String::new();
                reader.read_line(&mut line).unwrap();
                if line.trim().is_empty() {
                    break;
                }
                lines.push(line.trim().to_owned());
            }
            let length = lines
                .iter()
                .find_map(|line| line.strip_prefix("content-length: "))
                .map_or(0, |n| n.parse().unwrap());
            let mut body = vec![0; length];
            reader.read_exact(&mut body).unwrap();
            let first = lines.remove(0);
            let response = answer(&first);
            log.lock().unwrap().push((first, lines, String::from_utf8(body).unwrap()));
            match response {
                Some(answer) => reader.get_mut().write_all(answer.as_bytes()).unwrap(),
                None => waiting.push(reader),
            }
        }
    });
    (address, seen)
}

fn settings(address: SocketAddr) -> Webhook {
    Webhook {
        fence_url: format!("http://{address}/{{{{action}}}}/{{{{node}}}}?key=hush").into(),
        unfence_url: None,
        status_url: None,
        method: "POST".into(),
        headers: BTreeMap::new(),
        headers_file: None,
        body_template: None,
        timeout_ms: 500,
        trust: Trust::System,
        answer_is_proof: false,
        status_answer: StatusAnswer::default(),
    }
}

async fn refused(settings: &Webhook) -> Failure {
    let driver = WebhookDriver::new(settings, &BTreeMap::new()).unwrap();
    let failure = call(&driver, "n1", PowerCall::Off, CALL_TIMEOUT).await.unwrap_err();
    assert!(!failure.to_string().contains("hush"), "{failure}");
    assert!(!format!("{driver:?} {settings:?}").contains("hush"), "{driver:?} {settings:?}");
    failure
}

const OK: &str = "HTTP/1.1 204 No Content\r\ncontent-length: 0\r\n\r\n";
const OFF: &str = "HTTP/1.1 200 OK\r\ncontent-length: 16\r\n\r\n{\"power\": \"off\"}";

#[tokio::test]
async fn urls_body_and_headers_are_sent_as_they_are_configured() {
    let (address, seen) = server(&[("/fence", OK), ("/on", OK), ("/status", OFF)]);
    let folder = tempfile::tempdir().unwrap();
    let with = Webhook {
        unfence_url: Some(format!("http://{address}/on?node={{{{node}}}}").into()),
        status_url: Some(format!("http://{address}/status/{{{{node}}}}").into()),
        method: "PUT".into(),
        headers: [("X-Site".to_owned(), "paris".into())].into(),
        headers_file: Some(secret_file(folder.path(), "headers", "Authorization: Bearer hush\n")),
        body_template: Some("{\"node\":\"{{node}}\",\"do\":\"{{action}}\"}".into()),
        ..settings(address)
    };
    let driver = WebhookDriver::new(&with, &BTreeMap::new()).unwrap();
    assert_eq!(call(&driver, "n1", PowerCall::Off, CALL_TIMEOUT).await.unwrap(), Power::Unknown);
    call(&driver, "n 2", PowerCall::On, CALL_TIMEOUT).await.unwrap();
    assert_eq!(call(&driver, "n1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), Power::Off);
    let seen = seen.lock().unwrap();
    let firsts: Vec<&str> = seen.iter().map(|(first, _, _)| first.as_str()).collect();
    assert_eq!(
        firsts,
        ["PUT /fence/n1?key=hush HTTP/1.1", "PUT /on?node=n%202 HTTP/1.1", "GET /status/n1 HTTP/1.1"]
    );
    let bodies: Vec<&str> = seen.iter().map(|(_, _, body)| body.as_str()).collect();
    assert_eq!(bodies, ["{\"node\":\"n1\",\"do\":\"fence\"}", "{\"node\":\"n 2\",\"do\":\"unfence\"}", ""]);
    let json = "content-type: application/json".to_owned();
    assert_eq!(
        seen.iter().map(|(_, headers, _)| headers.contains(&json)).collect::<Vec<_>>(),
        [true, true, false]
    );
    for (_, headers, _) in seen.iter() {
        assert!(headers.contains(&"authorization: Bearer hush".to_owned()), "{headers:?}");
        assert!(headers.contains(&"x-site: paris".to_owned()), "{headers:?}");
    }
    assert!(!format!("{driver:?}").contains("hush"));
}

#[tokio::test]
async fn a_device_is_reached_without_a_request() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let driver = WebhookDriver::new(&settings(listener.local_addr().unwrap()), &BTreeMap::new()).unwrap();
    call(&driver, "n1", PowerCall::Reach, CALL_TIMEOUT).await.unwrap();
    assert_eq!(listener.accept().unwrap().0.read(&mut [0]).unwrap(), 0);
    drop(listener);
    let failure = call(&driver, "n1", PowerCall::Reach, CALL_TIMEOUT).await.unwrap_err();
    assert!(
        failure.code == ErrorCode::FenceUnreachable && !failure.to_string().contains("hush"),
        "{failure}"
    );
}

#[tokio::test]
async fn any_other_response_is_a_failure_without_secrets() {
    let (denied, _) = server(&[("/fence", "HTTP/1.1 403 No\r\ncontent-length: 0\r\n\r\n")]);
    assert_eq!(refused(&settings(denied)).await.code, ErrorCode::FenceDenied);
    let (broken, _) = server(&[("/fence", "HTTP/1.1 500 Oops\r\ncontent-length: 0\r\n\r\n")]);
    assert_eq!(refused(&settings(broken)).await.code, ErrorCode::FenceFailed);
    let (cut, _) = server(&[("/fence", "HTTP/1.1 200 OK\r\ncontent-length: 90\r\n\r\nhalf")]);
    assert_eq!(refused(&settings(cut)).await.code, ErrorCode::FenceUnreachable);
    let (silent, _) = server(&[]);
    assert_eq!(refused(&settings(silent)).await.code, ErrorCode::FenceUnreachable);
    // A redirect could send the credentials anywhere.
    let moved = "HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\ncontent-length: 0\r\n\r\n";
    let (elsewhere, _) = server(Box::leak(Box::new([("/fence", moved)])));
    assert_eq!(refused(&settings(elsewhere)).await.code, ErrorCode::FenceFailed);
}

#[tokio::test]
async fn settings_are_checked_before_anything_is_sent() {
    let address = SocketAddr::from(([127, 0, 0, 1], 9));
    let wrong = [
        Webhook { fence_url: "ftp://x/{{node}}".into(), ..settings(address) },
        Webhook { fence_url: "no url".into(), ..settings(address) },
        Webhook { method: "PATCH".into(), ..settings(address) },
        Webhook { headers: [("a b".to_owned(), "c".into())].into(), ..settings(address) },
        Webhook { headers: [("a".to_owned(), "b\r\nc: d".into())].into(), ..settings(address) },
    ];
    for settings in wrong {
        let failure = WebhookDriver::new(&settings, &BTreeMap::new()).unwrap_err();
        assert_eq!(failure.code, ErrorCode::InvalidParameter, "{settings:?}");
    }
    let driver = WebhookDriver::new(&settings(address), &BTreeMap::new()).unwrap();
    assert_eq!(call(&driver, "n1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), Power::Unknown);
    let failure = call(&driver, "n1", PowerCall::On, CALL_TIMEOUT).await.unwrap_err();
    assert_eq!(failure.code, ErrorCode::InvalidParameter);
}

#[tokio::test]
async fn a_webhook_that_cannot_prove_that_a_node_is_off_fails_its_test() {
    const ERROR: &str = "HTTP/1.1 200 OK\r\ncontent-length: 13\r\n\r\n<p>is off</p>";
    let (address, _) = server(&[("/off", OFF), ("/error", ERROR)]);
    let status = |path: &str| Some(format!("http://{address}{path}").into());
    for (status_url, answer_is_proof, expected) in [
        (status("/off"), false, Ok(Power::Off)),
        (status("/error"), false, Err("answer")),
        (None, true, Ok(Power::Unknown)),
        (None, false, Err("status-url")),
    ] {
        let settings = Webhook { status_url, answer_is_proof, ..settings(address) };
        let tested = WebhookDriver::new(&settings, &BTreeMap::new()).unwrap().test("n1").await;
        let reason = |failure: Failure| {
            assert_eq!(failure.code, ErrorCode::FenceUnproven);
            failure.details["reason"].as_str().unwrap().to_owned()
        };
        assert_eq!(tested.map_err(reason), expected.map_err(str::to_owned), "{settings:?}");
    }
}
