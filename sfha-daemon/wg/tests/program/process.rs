//! Tests of the program `sfha-wg` from the view of its service manager and its clients.

use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixDatagram;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::common::*;

/// The test vector of RFC 7748 §6.1, Alice.
const KEY: &str = "77076d0a7318a57d3c16c17251b26645df4ae70f9e3a0a2ae6d8d0e2bb9d4f2a";
const PEER: &str = "de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f";

#[test]
#[ignore = "needs root"]
fn it_notifies_the_service_manager_when_it_listens() {
    namespace().run(|| {
        let manager = UnixDatagram::bind("/run/notify").unwrap();
        manager.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_sfha-wg"));
        command.arg(INTERFACE).env("NOTIFY_SOCKET", "/run/notify").env_remove("JOURNAL_STREAM");
        let process = Process(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
        let mut message = [0; 100];
        let length = manager.recv(&mut message).unwrap();
        assert_eq!(message[..length].trim_ascii_end(), b"READY=1");
        // The socket must be ready now.
        assert_eq!(Client::connect().ask("get=1\n\n"), "errno=0\n\n");
        assert!(process.terminate().0.success());
    });
}

#[test]
#[ignore = "needs root"]
fn it_has_one_thread() {
    let process = namespace().run(Process::start);
    assert_eq!(std::fs::read_dir(format!("/proc/{}/task", process.0.id())).unwrap().count(), 1);
}

#[test]
#[ignore = "needs root"]
fn it_exits_on_sigterm_and_removes_interface_and_socket() {
    namespace().run(|| {
        let process = Process::start();
        let mode = |path: &str| std::fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode("/var/run/wireguard"), 0o700);
        assert_eq!(mode(SOCKET), 0o600);
        let link = ip(&format!("-d link show dev {INTERFACE}"));
        assert!(
            link.contains("mtu 1420") && link.contains("tun type tun") && link.contains("addrgenmode none"),
            "{link}"
        );
        // A stalled client does not delay the exit.
        let _stalled = Client::connect();
        let (status, output) = process.terminate();
        assert!(status.success(), "{output}");
        assert!(exists("/var/run/wireguard")() && !exists(SOCKET)());
        assert!(!ip("link show").contains(INTERFACE));
    });
}

#[test]
#[ignore = "needs root"]
fn it_does_not_take_over_an_existing_interface() {
    namespace().run(|| {
        ip(&format!("tuntap add dev {INTERFACE} mode tun"));
        let (status, output) = Process::spawn(&[INTERFACE]).end();
        assert_eq!(status.code(), Some(3));
        assert!(output.contains("interface wg-sfha already exists"), "{output}");
        assert!(ip("link show").contains(INTERFACE));
        assert!(!exists(SOCKET)());
    });
}

#[test]
#[ignore = "needs root"]
fn it_does_not_replace_a_socket_in_use() {
    namespace().run(|| {
        std::fs::create_dir("/var/run/wireguard").unwrap();
        let _other = std::os::unix::net::UnixListener::bind(SOCKET).unwrap();
        let (status, output) = Process::spawn(&[INTERFACE]).end();
        assert_eq!(status.code(), Some(3));
        assert!(output.contains("in use by a running process"), "{output}");
        assert!(!ip("link show").contains(INTERFACE), "the interface was removed");
        assert!(exists(SOCKET)());
    });
}

#[test]
#[ignore = "needs root"]
fn it_rejects_invalid_arguments() {
    namespace().run(|| {
        for name in ["a/b", "sixteen-letters-", "", "..", "a b", "a:b"] {
            assert_eq!(Process::spawn(&[name]).end().0.code(), Some(2), "{name}");
        }
        assert_eq!(Process::spawn(&["--mtu", "100", INTERFACE]).end().0.code(), Some(2));
    });
}

#[test]
#[ignore = "needs root"]
fn it_writes_no_core_dumps_and_logs_no_keys() {
    namespace().run(|| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sfha-wg"));
        command
            .arg(INTERFACE)
            .env("SFHA_WG_LOG", "trace")
            .env_remove("JOURNAL_STREAM")
            .env_remove("NOTIFY_SOCKET");
        let process = Process(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
        wait_for("the device to listen", listens);
        let limits = std::fs::read_to_string(format!("/proc/{}/limits", process.0.id())).unwrap();
        let core = limits.lines().find(|line| line.starts_with("Max core file size")).unwrap();
        // Soft and hard limit, so that no code in the process can raise it again.
        assert_eq!(core.split_whitespace().skip(4).take(2).collect::<Vec<_>>(), ["0", "0"], "{core}");

        let mut client = Client::connect();
        let set =
            format!("set=1\nprivate_key={KEY}\nlisten_port=0\npublic_key={PEER}\npreshared_key={KEY}\n");
        assert_eq!(
            client.ask(&format!("{set}endpoint=127.0.0.1:9\nallowed_ip=10.0.0.0/8\n\n")),
            "errno=0\n\n"
        );
        assert_eq!(client.ask(&format!("{set}nonsense={KEY}\n\n")), "errno=-22\n\n");
        assert!(client.ask("get=1\n\n").contains(KEY));
        let (_, output) = process.terminate();
        // The log level is trace, so the request is in the log.
        assert!(output.contains("invalid request"), "{output}");
        assert!(!output.contains(&KEY[..12]), "{output}");
        // As base64, and as numbers in debug output.
        assert!(!output.contains("dwdtCnMYpX08FsFy"), "{output}");
        let bytes = (0..4).map(|at| u8::from_str_radix(&KEY[2 * at..2 * at + 2], 16).unwrap().to_string());
        assert!(!output.contains(&bytes.collect::<Vec<_>>().join(", ")), "{output}");
    });
}

fn listens() -> bool {
    std::os::unix::net::UnixStream::connect(SOCKET).is_ok()
}

#[test]
#[ignore = "needs root"]
fn a_connection_remains_usable_after_errors() {
    namespace().run(|| {
        let _process = Process::start();
        let mut client = Client::connect();
        assert_eq!(client.ask("set=1\nlisten_port=65536\n\n"), "errno=-22\n\n");
        assert_eq!(client.ask("\n"), "errno=-22\n\n");
        assert_eq!(
            client.ask(&format!("set=1\npublic_key={PEER}\nallowed_ip=10.0.0.1/32\n\n")),
            "errno=0\n\n"
        );
        let without_key = client.ask("get=1\n\n");
        assert!(without_key.contains("allowed_ip=10.0.0.1/32"), "{without_key}");

        let mut flood = Client::connect();
        flood.send(&vec![b'x'; 1 << 20]);
        assert_eq!(flood.answer(), "errno=-90\n\n");
        assert_eq!(flood.answer(), "", "the connection is closed");
    });
}

#[test]
#[ignore = "needs root"]
fn a_key_can_be_set_after_the_peers_and_removed_and_set_again() {
    namespace().run(|| {
        let _process = Process::start();
        let mut client = Client::connect();
        let peer = format!("public_key={PEER}\n");
        client.ask(&format!("set=1\nlisten_port=5000\nfwmark=7\n{peer}allowed_ip=10.0.0.1/32\n\n"));
        let without_key = client.ask("get=1\n\n");
        assert!(without_key.starts_with(&format!("listen_port=5000\nfwmark=7\n{peer}")), "{without_key}");

        client.ask(&format!("set=1\nprivate_key={KEY}\n\n"));
        let keyed = client.ask("get=1\n\n");
        assert_eq!(keyed, format!("private_key={KEY}\n{without_key}"));
        assert_eq!(client.ask(&format!("set=1\nprivate_key={}\n\n", "0".repeat(64))), "errno=0\n\n");
        assert_eq!(client.ask("get=1\n\n"), without_key);
        client.ask(&format!("set=1\n{peer}allowed_ip=10.0.0.2/32\n\n"));
        client.ask(&format!("set=1\nprivate_key={KEY}\n\n"));
        let restored = client.ask("get=1\n\n");
        assert!(restored.contains("allowed_ip=10.0.0.1/32\nallowed_ip=10.0.0.2/32"), "{restored}");
        assert!(
            restored.starts_with(&format!("private_key={KEY}\nlisten_port=5000\nfwmark=7\n")),
            "{restored}"
        );
    });
}

#[test]
#[ignore = "needs root"]
fn a_port_in_use_is_an_error_unless_it_becomes_free_soon() {
    namespace().run(|| {
        let _process = Process::start();
        let mut client = Client::connect();
        let other = std::net::UdpSocket::bind("0.0.0.0:5000").unwrap();
        assert_eq!(client.ask(&format!("set=1\nlisten_port=5000\nprivate_key={KEY}\n\n")), "errno=-98\n\n");
        assert_eq!(client.ask("get=1\n\n"), "errno=0\n\n", "nothing was changed");
        std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(200));
            drop(other);
        });
        assert_eq!(client.ask(&format!("set=1\nlisten_port=5000\nprivate_key={KEY}\n\n")), "errno=0\n\n");
        assert!(client.ask("get=1\n\n").contains("listen_port=5000"));
    });
}

#[test]
#[ignore = "needs root"]
fn wg_sets_and_shows_two_hundred_peers() {
    namespace().run(|| {
        let process = Process::start();
        let mut config = format!("[Interface]\nListenPort = 5000\nPrivateKey = {}\n", run("wg", "genkey"));
        for number in 0..200 {
            use base64::Engine as _;
            let key = base64::engine::general_purpose::STANDARD.encode([number + 1; 32]);
            config +=
                &format!("[Peer]\nPublicKey = {key}\nAllowedIPs = 10.0.{number}.0/24, fd00:{number}::/64\n");
        }
        std::fs::write("/run/peers.conf", config).unwrap();
        for _ in 0..3 {
            run("wg", &format!("setconf {INTERFACE} /run/peers.conf"));
        }
        assert_eq!(run("wg", &format!("show {INTERFACE} allowed-ips")).lines().count(), 200);
        let status = std::fs::read_to_string(format!("/proc/{}/status", process.0.id())).unwrap();
        let resident = status.lines().find(|line| line.starts_with("VmRSS")).unwrap();
        println!("{resident}");
    });
}
