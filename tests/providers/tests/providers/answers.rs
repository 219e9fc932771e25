//! Answers that the stand-ins do not give.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;

use serde_json::json;
use sfha_providers::SECRET;

use crate::common::*;

/// Points a VIP at a server that answers each request with this status and body. Also returns the requests.
fn scripted<S: std::fmt::Display>(
    vip: &Vip,
    answer: impl Fn(&str) -> (S, String) + Send + 'static,
) -> (Vip, mpsc::Receiver<String>) {
    let listener = listener();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let (sender, requests) = mpsc::channel();
    thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let (mut reader, mut request) = (BufReader::new(&stream), String::new());
            while reader.read_line(&mut request).unwrap() > 2 {}
            let length = request.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            reader.take(length.unwrap_or(0)).read_to_string(&mut request).unwrap();
            let (status, body) = answer(&request);
            let (status, body) = if request.contains("/auth/time") {
                ("200".into(), "1".into())
            } else {
                (status.to_string(), body)
            };
            let _ = sender.send(request);
            let _ = write!(stream, "HTTP/1.1 {status} \r\nConnection: close\r\n\r\n{body}");
        }
    });
    (vip.with("api_url", &origin).with("assign_url", &origin).with("holder_url", &origin), requests)
}

#[tokio::test]
async fn an_answer_of_another_shape_is_unknown_rather_than_nowhere() {
    for account in CASES.into_iter().map(Account::new) {
        for body in
            ["", "{}", "null", "<html><p>Maintenance</p></html>", &"<a>".repeat(1000)].map(str::to_owned)
        {
            let (vip, _) = scripted(&account.vip, move |_| (200, body.clone()));
            assert_eq!(vip.routed().await, Err(Kind::Unreachable));
            assert_eq!(vip.move_to(&account.new).await, Err(Kind::Unreachable));
        }
    }
}

#[tokio::test]
async fn errors_are_short_and_have_no_secret_query_or_control_character() {
    for account in CASES.into_iter().map(Account::new) {
        let (vip, _) = scripted(&account.vip, |request| {
            let headers =
                request.lines().rev().filter(|line| line.starts_with("x-") || line.starts_with("auth"));
            let text =
                format!("said\n\u{1b}/a?key=1 {SECRET} {} {}", headers.collect::<String>(), "é".repeat(999));
            if request.contains("Action=") {
                return (
                    400,
                    format!("<Response><Errors><Error><Message>{text}</Message></Error></Errors></Response>"),
                );
            }
            if request.contains("/hostedzone/") {
                return (
                    400,
                    format!("<ErrorResponse><Error><Message>{text}</Message></Error></ErrorResponse>"),
                );
            }
            (
                400,
                json!({"message": text, "errors": [{"message": text}], "error": {"message": text}, "Errors": [{"Details": text}]})
                    .to_string(),
            )
        });
        let detail = vip.open().routed().await.unwrap_err().detail;
        assert_eq!(detail.contains("said"), vip.via != Via::Webhook, "{detail}");
        assert!(detail.starts_with("HTTP 400") && detail.chars().count() < 256, "{detail}");
        // `I3dz` starts the Robot's login in Base64.
        for unwanted in [SECRET, "STANDIN", "standin", "stand/in", "I3dz", "key=1", "\n", "\u{1b}"] {
            assert!(!detail.contains(unwanted), "{detail}");
        }
    }
}

#[tokio::test]
async fn redirects_are_not_followed_and_long_answers_are_not_read() {
    let vip = Account::new("webhook").vip.with("holder_path", "");
    let (redirected, requests) = scripted(&vip, |_| ("307 Moved\r\nLocation: /other", String::new()));
    assert_eq!(redirected.routed().await, Err(Kind::Unreachable));
    assert_eq!(requests.try_iter().count(), 1);
    assert_eq!(scripted(&vip, |_| (200, " ".repeat(3 << 20))).0.routed().await, Err(Kind::Unreachable));
}

#[tokio::test]
async fn an_untrusted_certificate_is_refused() {
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let config = rustls::ServerConfig::builder_with_provider(sfha_carriers::client::tls_provider().into());
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let config = config.with_single_cert(vec![made.cert.into()], made.signing_key.into()).unwrap();
    let listener = listener();
    let url = format!("https://localhost:{}", listener.local_addr().unwrap().port());
    let mut server = rustls::ServerConnection::new(Arc::new(config)).unwrap();
    thread::spawn(move || server.complete_io(&mut listener.accept().unwrap().0));
    let error = Account::new("hetzner-cloud").vip.with("api_url", &url).open().routed().await.unwrap_err();
    assert!(error.detail.contains("invalid peer certificate"), "{error:?}");
}

#[tokio::test]
async fn a_webhook_finds_the_holder_in_text_or_json() {
    for (path, body, expected) in [
        ("", "node-1\r\n", at("node-1")),
        ("", "\n", Ok(Routed::Nowhere)),
        ("", "Please log in", Err(Kind::Unreachable)),
        ("ips.0.server", r#"{"ips": [{"server": 7}]}"#, at("7")),
        ("server", r#"{"server": ""}"#, Ok(Routed::Nowhere)),
        ("server", r#"{"server": {"id": 7}}"#, Err(Kind::Unreachable)),
        ("sever", r#"{"server": 7}"#, Err(Kind::Unreachable)),
    ] {
        let (vip, _) = scripted(&Account::new("webhook").vip, move |_| (200, body.into()));
        assert_eq!(vip.with("holder_path", path).routed().await, expected, "{body}");
    }
}

#[tokio::test]
async fn a_webhook_escapes_values_and_needs_permission_with_any_method() {
    let (vip, requests) = scripted(&Account::new("webhook").vip, |_| (204, String::new()));
    let vip = vip.with("assign_url", &(vip.options["assign_url"].clone() + "/{{name}}/{{ip}}?to={{server}}"));
    for (method, template, body) in [
        ("PUT", r#"{"to": "{{server}}"}"#, r#"{"to": "a&\"b"}"#),
        ("POST", "to={{server}}", "to=a%26%22b"),
        ("GET", "", ""),
    ] {
        let vip = vip.with("method", method).with("body_template", template);
        vip.open().assign("a&\"b", &Routed::Nowhere).await.unwrap();
        let request = requests.recv().unwrap();
        assert!(request.starts_with(&format!("{method} /web/10.1.0.5?to=a%26%22b ")), "{request}");
        assert!(request.ends_with(&format!("\r\n\r\n{body}")), "{request}");
        assert_eq!(Vip { may_change: Arc::new(|| false), ..vip }.move_to("a").await, Err(Kind::Locked));
    }
}

#[tokio::test]
async fn the_robot_moves_the_subnet_of_an_address() {
    let (vip, requests) = scripted(&Account::new("hetzner-robot").vip, |request| {
        let subnet = json!({"failover": {"ip": "10.1.0.0", "netmask": "255.255.255.248"}});
        match request.split(" HTTP").next().unwrap() {
            "GET /failover" => (200, json!([subnet]).to_string()),
            "POST /failover/10.1.0.0" => (200, subnet.to_string()),
            _ => (404, json!({"error": {"code": "NOT_FOUND"}}).to_string()),
        }
    });
    assert_eq!(vip.with("block", "10.1.0.0/29").move_to("198.51.100.1").await, Ok(Progress::Done));
    assert_eq!(requests.try_iter().count(), 1);
    assert_eq!(vip.move_to("198.51.100.1").await, Ok(Progress::Done));
}

#[tokio::test]
async fn a_scaleway_instance_that_is_off_does_not_make_its_address_busy() {
    let answer = |_: &str| (200, json!({"ip": {"state": "pending", "server": {"id": "off"}}}).to_string());
    assert_eq!(scripted(&Account::new("scaleway").vip, answer).0.routed().await, at("off"));
}

#[tokio::test]
async fn aws_ignores_other_vpcs_and_reports_the_source_check() {
    let account = Account::new("aws route");
    let (vip, _) = scripted(&account.vip, |_| {
        let items = [2, 1].map(|number| {
            format!(
                "<item><networkInterfaceId>eni-{number}</networkInterfaceId><vpcId>vpc-{number:08}</vpcId>\
                 <sourceDestCheck>true</sourceDestCheck></item>"
            )
        });
        let root = "DescribeNetworkInterfacesResponse";
        (200, format!("<{root}><networkInterfaceSet>{}</networkInterfaceSet></{root}>", items.concat()))
    });
    assert_eq!(kind(vip.open().check_server("eni-1").await), Err(Kind::Refused));
    let secondary = vip.with("kind", "secondary");
    assert_eq!(secondary.open().check_server("eni-1").await, Ok(()));
    assert_eq!(secondary.routed().await, at("eni-1"));
}

#[tokio::test]
async fn cloudflare_keeps_one_record_and_its_proxy_and_refuses_an_alias() {
    let with = |records: &[(&str, &str, bool)]| {
        let record = |(id, (kind, content, proxied))| json!({"id": id, "name": "example.org", "type": kind, "content": content, "proxied": proxied});
        let records: Vec<_> = (1..).zip(records.iter().copied()).map(record).collect();
        scripted(&Account::new("cloudflare").vip.with("record", "example.org"), move |request| {
            let zones = json!([{"id": "z", "name": "example.org"}]);
            let result = if request.starts_with("GET /zones?") { zones } else { json!(records) };
            (200, json!({"success": true, "result": result}).to_string())
        })
    };
    assert_eq!(with(&[("CNAME", "example.net", false)]).0.routed().await, Err(Kind::Refused));
    let (one, two, six) =
        (("A", "192.0.2.1", false), ("A", "192.0.2.2", false), ("AAAA", "2001:db8::6", true));
    for (records, expected, body) in [
        (&[one, two, ("MX", "mail", false)][..], ["PATCH /1", "DELETE /2"], r#""proxied":false,"ttl":60"#),
        (&[six], ["POST ", "DELETE /1"], r#""proxied":true,"ttl":1"#),
    ] {
        let (vip, requests) = with(records);
        assert_eq!(vip.move_to("192.0.2.1").await, Ok(Progress::Done));
        let changes: Vec<String> =
            requests.try_iter().filter(|request| !request.starts_with("GET")).collect();
        let target =
            |request: &String| request.split(" HTTP").next().unwrap().replace("/zones/z/dns_records", "");
        assert_eq!(changes.iter().map(target).collect::<Vec<_>>(), expected);
        assert!(body.split(',').all(|field| changes[0].contains(field)), "{changes:?}");
    }
}

#[tokio::test]
async fn openstack_logs_in_once_and_again_if_its_token_is_revoked() {
    let Account { api, vip, .. } = Account::new("openstack");
    let calls = AtomicUsize::new(0);
    let (vip, _) = scripted(&vip, move |_| {
        let status = if calls.fetch_add(1, Ordering::Relaxed) == 2 { 401 } else { 200 };
        (status, json!({"floatingips": [{"floating_ip_address": "10.1.0.5", "port_id": "p"}]}).to_string())
    });
    for logins in [1, 1, 2] {
        assert_eq!((vip.routed().await, api.requests()), (at("p"), logins));
    }
}
