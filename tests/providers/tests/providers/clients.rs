//! Each stand-in, driven by a public Python client of its provider: a mistake that driver and stand-in share shows here.
//! The drivers for AWS also run against moto, a fake by other authors.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use sfha_providers::{Fault, SECRET};

use crate::common::*;

/// A program in `clients/`, which prints lines of JSON.
struct Python {
    process: Child,
    answers: BufReader<ChildStdout>,
    _home: tempfile::TempDir,
}

impl Python {
    fn start(program: &str) -> Self {
        // The clients must not find the developer's own credentials, endpoints or proxy.
        let home = tempfile::tempdir().unwrap();
        let mut process =
            Command::new(Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("clients/bin/python"))
                .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("clients").join(program))
                .env_clear()
                .env("HOME", home.path())
                .env("PYTHONPYCACHEPREFIX", Path::new(env!("CARGO_TARGET_TMPDIR")).join("pycache"))
                .current_dir(&home)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()
                .expect("assets/dev/clients.sh has installed the clients");
        Self { answers: BufReader::new(process.stdout.take().unwrap()), process, _home: home }
    }

    fn read(&mut self) -> Value {
        let mut line = String::new();
        self.answers.read_line(&mut line).unwrap();
        serde_json::from_str(&line).unwrap()
    }

    /// The holder that the client reads after the move, or its exception.
    fn move_to(&mut self, vip: &Vip, server: &str) -> Result<Value, String> {
        let job = json!({"via": vip.via, "ip": vip.address, "options": vip.options, "secret": vip.secret, "server": server});
        writeln!(self.process.stdin.as_ref().unwrap(), "{job}").unwrap();
        let answer = self.read();
        answer.get("holder").cloned().ok_or_else(|| answer["error"].to_string())
    }

    fn fails(&mut self, vip: &Vip, server: &str, expected: &str) {
        let error = self.move_to(vip, server).unwrap_err();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

impl Drop for Python {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Cases, and the text of their client's exception for wrong credentials, a rate limit and a lock.
const CLIENTS: [(&[&str], [&str; 3]); 10] = [
    (&["hetzner-cloud", "hetzner-cloud alias"], ["(unauthorized)", "(rate_limit_exceeded)", "(locked)"]),
    (&["hetzner-robot"], ["RobotError: 401", "RobotError: 403", "RobotError: 409"]),
    (
        &["ovh", "ovh block", "ovh-cloud"],
        ["InvalidCredential", "APIError: too many", "ResourceConflictError"],
    ),
    (&["scaleway", "scaleway metal"], ["denied_authentication", "too_many_requests", "transient_state"]),
    (
        &["aws", "aws role", "aws secondary", "aws secondary v6", "aws route", "aws route v6"],
        ["(AuthFailure)", "(RequestLimitExceeded)", "(IncorrectState)"],
    ),
    (&["outscale"], ["status = 401", "status = 429", "status = 409"]),
    (&["digitalocean"], ["DataReadError: invalid token", "DataReadError: too many", "pending event"]),
    (&["openstack"], ["Unauthorized", "429", "ConflictException"]),
    (&["cloudflare"], ["PermissionDeniedError", "RateLimitError", "ConflictError"]),
    (&["route53", "route53 role"], ["(SignatureDoesNotMatch)", "(Throttling)", "(PriorRequestNotComplete)"]),
];

#[test]
#[ignore = "needs assets/dev/clients.sh"]
fn public_clients_move_addresses_and_recognise_each_fault() {
    let mut client = Python::start("drive.py");
    for (cases, [denied, limited, locked]) in CLIENTS {
        for Account { api, vip, old, new, .. } in cases.iter().copied().map(Account::held) {
            // Cloudflare's client has another library for HTTP.
            let [away, cut_off] = if vip.via == Via::Cloudflare {
                ["disconnected", "complete message"]
            } else {
                ["closed", "IncompleteRead"]
            };
            client.fails(
                &vip.with_secret(&api.secret().replace(SECRET, &SECRET.replace('5', "6"))),
                &new,
                denied,
            );
            for (fault, expected) in [
                (Fault::Unauthorized, denied),
                (Fault::RateLimited, limited),
                (Fault::Locked, locked),
                (Fault::Away, away),
            ] {
                api.set_fault(Some(fault));
                client.fails(&vip, &new, expected);
            }
            assert_eq!(api.routed(vip.address), Some(old.clone()));

            for fault in [None, Some(Fault::Slow(Duration::from_millis(5)))] {
                api.set_fault(fault);
                api.route(vip.address, Some(&old));
                assert_eq!(client.move_to(&vip, &new), Ok(json!(new)));
            }

            api.route(vip.address, None);
            api.set_fault(Some(Fault::NotDone));
            assert_eq!(client.move_to(&vip, &old), Ok(Value::Null));
            api.set_fault(Some(Fault::CutOff));
            client.fails(&vip, &new, cut_off);
            assert_eq!(api.moves(), [&*new, &new, &old, &new]);
            assert_eq!(api.routed(vip.address), Some(new));
        }
    }
}

#[tokio::test]
#[ignore = "needs assets/dev/clients.sh all"]
async fn moto_accepts_the_requests_for_aws_with_the_documented_rights() {
    let mut moto = Python::start("fake_aws.py");
    let account = moto.read();
    let text = |pointer: &str| account.pointer(pointer).unwrap().as_str().unwrap();
    let vip = |via| Vip::new(via, Some(text("/writer").into())).with("api_url", text("/url"));
    let ec2 = |address| {
        Vip { address: text(address).parse().unwrap(), ..vip(Via::Aws) }.with("region", text("/region"))
    };
    let (elastic, interfaces) = (ec2("/elastic"), ["/servers/0", "/servers/1", "/servers/0"].map(text));
    let route = ec2("/routed").with("kind", "route").with("route_tables", text("/table"));
    let record = vip(Via::Route53).with("zone_id", text("/zone")).with("record", "www.example.org");

    // moto ignores the dry run of a route, and cannot move a secondary address.
    assert_eq!(elastic.test(interfaces[0]).await, Ok(Routed::Nowhere));
    assert_eq!(record.test("192.0.2.1").await, at("192.0.2.8,192.0.2.9,2001:db8::9"));
    // Nor does it create a record that it has had before.
    let sites = ["2001:db8::1", "192.0.2.2", "192.0.2.3"];
    for (vip, servers) in [(elastic, interfaces), (route, interfaces), (record, sites)] {
        println!("{} {:?}", vip.via, vip.options);
        for server in servers {
            assert_eq!(vip.move_to(server).await, Ok(Progress::Done));
            assert_eq!(vip.routed().await, at(server));
        }
        assert_eq!(vip.with_secret(&format!("{}x", text("/writer"))).routed().await, Err(Kind::Denied));
        assert_eq!(vip.with_secret(text("/reader")).move_to(servers[1]).await, Err(Kind::Denied));
    }
}
