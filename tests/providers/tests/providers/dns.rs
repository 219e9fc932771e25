//! The DNS driver against BIND and Knot (packages bind9, bind9-dnsutils and knot).

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::{fs, thread};

use crate::common::*;

const ONE: &str = "192.0.2.1";
const TWO: &str = "192.0.2.2";
const SIX: &str = "2001:db8::6";

/// Starts like a comment.
const KEY: &str = "//8AAQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0=";

const ZONE: &str = r#"$TTL 300
@ SOA ns admin 1 3600 600 86400 30
@ NS ns
ns A 127.0.0.1
many.vip A 192.0.2.8
many.vip A 192.0.2.9
many.vip AAAA 2001:db8::9
many.vip TXT "kept"
alias.vip CNAME ns
*.wild.vip A 192.0.2.9
child NS ns
"#;

enum Program {
    Bind,
    Knot,
}

struct NameServer {
    process: Child,
    port: u16,
    vip: Vip,
    _folder: tempfile::TempDir,
}

fn output(command: &mut Command) -> String {
    let output = command.output().expect("bind9 and bind9-dnsutils are installed");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Without recursion, validation and notifications, it contacts no other server.
fn bind_config(port: u16, key: &str) -> String {
    format!(
        r#"options {{
            listen-on port {port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};
            recursion no; dnssec-validation no; notify no; pid-file none; session-keyfile none;
        }};
        controls {{ }};
        {key}
        key k384 {{ algorithm hmac-sha384; secret "{KEY}"; }};
        key k512 {{ algorithm hmac-sha512; secret "{KEY}"; }};
        zone "example.test" {{
            type primary; file "zone";
            update-policy {{ grant sfha subdomain vip.example.test. A AAAA; }};
        }};"#
    )
}

fn knot_config(port: u16, key: &str, folder: &Path) -> String {
    let (secret, folder) = (key.split('"').nth(3).unwrap(), folder.display());
    format!(
        "server:
  listen: 127.0.0.1@{port}
  rundir: {folder}
  udp-workers: 1
  tcp-workers: 1
  background-workers: 1
log:
  - target: stderr
    any: info
database:
  storage: {folder}
key:
  - id: sfha
    algorithm: hmac-sha256
    secret: {secret}
  - id: k384
    algorithm: hmac-sha384
    secret: {KEY}
  - id: k512
    algorithm: hmac-sha512
    secret: {KEY}
acl:
  - id: vips
    key: [sfha, k384, k512]
    action: update
    update-type: [A, AAAA]
    update-owner: name
    update-owner-name: vip.example.test.
zone:
  - domain: example.test
    file: {folder}/zone
    acl: vips
"
    )
}

impl NameServer {
    /// Starts one after the other.
    fn both() -> impl Iterator<Item = Self> {
        [Program::Bind, Program::Knot].into_iter().map(Self::start)
    }

    fn start(program: Program) -> Self {
        // Debian's AppArmor profile confines named to its own folders.
        let folder = tempfile::tempdir_in("/var/cache/bind").or_else(|_| tempfile::tempdir()).unwrap();
        // The lock is held until the server listens.
        // Otherwise another test could get the same port, and both servers would share it.
        let turn = fs::File::open(std::env::current_exe().unwrap()).unwrap();
        turn.lock().unwrap();
        let port = listener().local_addr().unwrap().port();
        let key = output(Command::new("/usr/sbin/tsig-keygen").arg("Sfha"));
        let (path, arguments, config, ready) = match program {
            Program::Bind => {
                ("/usr/sbin/named", &["-g", "-n", "1"][..], bind_config(port, &key), &[" running\n"][..])
            }
            Program::Knot => (
                "/usr/sbin/knotd",
                &[][..],
                knot_config(port, &key, folder.path()),
                &["] loaded, serial", "server started"][..],
            ),
        };
        fs::write(folder.path().join("conf"), config).unwrap();
        fs::write(folder.path().join("zone"), ZONE).unwrap();
        let mut command = Command::new(path);
        command.args(arguments).args(["-c", "conf"]).current_dir(&folder).stderr(Stdio::piped());
        let vip = Vip::new(Via::Dns, Some(key))
            .with("server", &format!("127.0.0.1:{port}"))
            .with("zone", "example.test")
            .with("record", "VIP.example.test.");
        let mut server = Self { process: command.spawn().unwrap(), port, vip, _folder: folder };
        let (mut log, mut said) = (BufReader::new(server.process.stderr.take().unwrap()), String::new());
        while !ready.iter().all(|text| said.contains(text)) {
            assert!(log.read_line(&mut said).unwrap() > 0, "{said}");
        }
        // Names the program in the output of a test that fails.
        println!("{path}");
        thread::spawn(move || log.lines().map_while(Result::ok).count());
        server
    }

    fn dig(&self, name: &str, kind: &str) -> String {
        let port = self.port.to_string();
        let text = output(Command::new("dig").args([
            "@127.0.0.1",
            "-p",
            &port,
            "+tcp",
            "+noall",
            "+answer",
            name,
            kind,
        ]));
        text.split_whitespace().skip(1).collect::<Vec<_>>().join(" ")
    }

    /// The VIP behind a relay that alters each answer.
    fn relayed(&self, alter: impl Fn(&mut Vec<u8>) + Send + 'static) -> Vip {
        let (listener, port) = (listener(), self.port);
        let vip = self.vip.with("server", &listener.local_addr().unwrap().to_string());
        thread::spawn(move || {
            for client in listener.incoming().map(Result::unwrap) {
                let server = TcpStream::connect(("127.0.0.1", port)).unwrap();
                forward(&client, &server, |_| ());
                forward(&server, &client, &alter);
            }
        });
        vip
    }
}

impl Drop for NameServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn forward(mut from: &TcpStream, mut to: &TcpStream, alter: impl Fn(&mut Vec<u8>)) {
    let mut length = [0; 2];
    from.read_exact(&mut length).unwrap();
    let mut message = vec![0; u16::from_be_bytes(length).into()];
    from.read_exact(&mut message).unwrap();
    alter(&mut message);
    to.write_all(&[&(message.len() as u16).to_be_bytes(), &message[..]].concat()).unwrap();
}

async fn swap(vip: &Vip, seen: &str, server: &str) -> Result<Progress, Kind> {
    kind(vip.open().assign(server, &Routed::To(seen.into())).await)
}

#[tokio::test]
#[ignore = "needs BIND and Knot"]
async fn a_record_only_changes_if_it_still_is_as_seen() {
    for name_server in NameServer::both() {
        let vip = &name_server.vip;
        assert_eq!(vip.routed().await, Ok(Routed::Nowhere));
        assert_eq!(vip.move_to(ONE).await, Ok(Progress::Done));
        assert_eq!(name_server.dig("vip.example.test", "A"), format!("30 IN A {ONE}"));
        assert_eq!(vip.move_to(TWO).await, Err(Kind::Locked));
        assert_eq!(swap(vip, ONE, TWO).await, Ok(Progress::Done));
        assert_eq!(swap(vip, ONE, SIX).await, Err(Kind::Locked));
        assert_eq!(
            swap(&Vip { may_change: Arc::new(|| false), ..vip.clone() }, TWO, SIX).await,
            Err(Kind::Locked)
        );
        assert_eq!(vip.routed().await, at(TWO));
        assert_eq!(swap(&vip.with("ttl", "5"), TWO, SIX).await, Ok(Progress::Done));
        assert_eq!(vip.routed().await, at(SIX));
        assert_eq!(name_server.dig("vip.example.test", "AAAA"), format!("5 IN AAAA {SIX}"));
    }
}

#[tokio::test]
#[ignore = "needs BIND and Knot"]
async fn a_name_with_several_addresses_or_under_a_wildcard_is_taken_over() {
    for name_server in NameServer::both() {
        for (name, seen) in [("many", "192.0.2.8,192.0.2.9,2001:db8::9"), ("www.wild", "192.0.2.9")] {
            let vip = name_server.vip.with("record", &format!("{name}.vip.example.test"));
            assert_eq!(vip.routed().await, at(seen));
            assert_eq!(swap(&vip, seen, ONE).await, Ok(Progress::Done));
            assert_eq!(vip.routed().await, at(ONE));
        }
        assert_eq!(name_server.dig("many.vip.example.test", "TXT"), "300 IN TXT \"kept\"");
    }
}

#[tokio::test]
#[ignore = "needs BIND and Knot"]
async fn a_check_finds_mistakes_without_changing_the_zone() {
    for name_server in NameServer::both() {
        let before = name_server.dig("example.test", "SOA");
        for (key, value, server, expected) in [
            ("record", "many.vip.example.test", "192.0.2.8", Ok(())),
            ("server", &format!("localhost:{}", name_server.port), SIX, Ok(())),
            ("record", "ns.example.test", ONE, Err(Kind::Denied)),
            ("zone", "test", ONE, Err(Kind::NoSuchAddress)),
            ("ttl", "30", "node1", Err(Kind::NoSuchServer)),
            ("ttl", "30", "2001:DB8:0::6", Err(Kind::NoSuchServer)),
        ] {
            assert_eq!(
                kind(name_server.vip.with(key, value).open().check_server(server).await),
                expected,
                "{value}"
            );
        }
        assert_eq!(name_server.dig("example.test", "SOA"), before);
        assert_eq!(
            name_server.vip.with("record", "alias.vip.example.test").routed().await,
            Err(Kind::Refused)
        );
        assert_eq!(
            name_server.vip.with("record", "a.child.example.test").routed().await,
            Err(Kind::NoSuchAddress)
        );
        for (key, value) in
            [("record", "myexample.test"), ("zone", "a..b"), ("ttl", "-1"), ("server", "ns:dns")]
        {
            assert_eq!(
                name_server.vip.with(key, value).try_open().err(),
                Some(CarrierError::new(Kind::Setting, key))
            );
        }
    }
}

#[tokio::test]
#[ignore = "needs BIND and Knot"]
async fn keys_are_read_in_both_formats_and_wrong_ones_are_reported() {
    for name_server in NameServer::both() {
        let statement =
            format!("// ours\r\nkey k512 {{ # new\r\nsecret \"{KEY}\"; algorithm HMAC-SHA512; }};");
        for key in [format!("hmac-sha384:k384:{KEY}"), statement] {
            assert_eq!(name_server.vip.with_secret(&key).routed().await, Ok(Routed::Nowhere));
        }
        // Knot 3.4 does not say why it refuses an unknown key.
        for (name, codes) in [("sfha", &["BADSIG"][..]), ("other", &["BADKEY", "NOTAUTH"])] {
            let error = name_server
                .vip
                .with_secret(&format!("hmac-sha256:{name}:{KEY}"))
                .open()
                .routed()
                .await
                .unwrap_err();
            let has_code = codes.iter().any(|code| error.detail.starts_with(code));
            assert!(error.kind == Kind::Denied && has_code, "{error:?}");
        }
        for key in ["", KEY, "hmac-md5:sfha:AAAA", "hmac-sha256:sfha:", "hmac-sha256:sfha:!"] {
            assert_eq!(kind(name_server.vip.with_secret(key).try_open()).err(), Some(Kind::Credentials));
        }
    }
}

/// The relay makes each server refuse as Knot 3.4 does: with NOTAUTH, and without a signature.
#[tokio::test]
#[ignore = "needs BIND and Knot"]
async fn a_refused_key_is_not_taken_for_a_missing_zone() {
    for name_server in NameServer::both() {
        let vip = name_server.relayed(|answer| {
            let is_update = answer[2] & 0x78 != 0;
            if is_update {
                (answer[3], answer[11]) = (9, 0);
            }
        });
        for (zone, expected) in [
            ("example.test", Kind::Denied),
            ("vip.example.test", Kind::NoSuchAddress),
            ("test", Kind::NoSuchAddress),
        ] {
            assert_eq!(kind(vip.with("zone", zone).open().check_server(ONE).await), Err(expected), "{zone}");
        }
    }
}

#[tokio::test]
#[ignore = "needs BIND and Knot"]
async fn an_answer_that_is_damaged_or_unsigned_is_not_believed() {
    for name_server in NameServer::both() {
        name_server.vip.move_to(ONE).await.unwrap();
        assert_eq!(name_server.relayed(|_| ()).routed().await, at(ONE));
        let other_address = name_server.relayed(|answer| {
            if let Some(place) = answer.windows(4).position(|bytes| bytes == [192, 0, 2, 1]) {
                answer[place + 3] = 2;
            }
        });
        assert_eq!(other_address.routed().await, Err(Kind::Unreachable));
        // No additional records, so no signature.
        assert_eq!(name_server.relayed(|answer| answer[11] = 0).routed().await, Err(Kind::Unreachable));
        for length in 0..120 {
            assert_eq!(
                name_server.relayed(move |answer| answer.truncate(length)).routed().await,
                Err(Kind::Unreachable)
            );
        }
    }
}
