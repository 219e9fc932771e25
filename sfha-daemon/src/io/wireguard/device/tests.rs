//! Tests without a working device. The others are in `wg/tests/`.

use super::super::forbid_programs;
use super::*;
use sfha_netns::*;

/// Under nextest each test has its own process; otherwise all tests set the same value.
fn forbid() {
    // SAFETY: no test reads other variables at the same time.
    unsafe { forbid_programs() };
}

async fn no_start(_: String, _: u16) -> Result<(), io::Error> {
    Err(io::Error::other("not started in this test"))
}

/// Name, MTU and administrative state of all interfaces.
fn links() -> Vec<(String, u64, bool)> {
    let links: Vec<serde_json::Value> = serde_json::from_str(&ip("-j link show")).unwrap();
    let link = |link: &serde_json::Value| {
        let up = link["flags"].as_array().unwrap().contains(&"UP".into());
        (link["ifname"].to_string(), link["mtu"].as_u64().unwrap(), up)
    };
    links.iter().map(link).collect()
}

#[test]
#[ignore = "needs root"]
fn a_foreign_interface_is_an_error_and_not_changed() {
    forbid();
    in_namespace(async || {
        veth("v0", "v1");
        ip("tuntap add dev t0 mode tun");
        let before = links();
        for (interface, kind) in [("v0", "veth"), ("t0", "tun"), ("lo", "physical")] {
            let error = Device::ensure(interface, 1420, no_start).await.unwrap_err();
            assert!(
                matches!(&error, WireguardError::ForeignInterface { kind: found, .. } if found == kind),
                "{error:?}"
            );
        }
        assert_eq!(links(), before);
    });
}

#[test]
#[ignore = "needs root"]
fn without_a_kernel_module_the_userspace_device_is_started() {
    forbid();
    in_namespace(async || match Device::ensure("wgt0", 1420, no_start).await {
        Ok(device) => assert_eq!(device.backend(), Backend::Kernel),
        Err(error @ WireguardError::Unsupported { .. }) => {
            let source = std::error::Error::source(&error).unwrap();
            assert_eq!(source.to_string(), "not started in this test");
        }
        Err(other) => panic!("{other:?}"),
    });
}

#[test]
#[ignore = "needs root"]
fn an_invalid_interface_name_is_an_error() {
    forbid();
    in_namespace(async || {
        for name in ["", "a/b", "sixteen-letters-"] {
            let error = Device::ensure(name, 1420, no_start).await.unwrap_err();
            std::assert_matches!(error, WireguardError::InvalidName { .. });
        }
    });
}

#[test]
#[ignore = "needs root"]
fn a_missing_device_is_reported_as_gone_and_no_program_is_started() {
    forbid();
    in_namespace(async || {
        let device = Device {
            name: "wgnone".parse().unwrap(),
            interface: "wgnone".to_owned(),
            userspace: Arc::new(AtomicBool::new(true)),
            endpoints: Arc::default(),
        };
        let gone = |error| matches!(error, WireguardError::Gone { .. });
        assert!(gone(device.status().await.unwrap_err()));
        assert!(gone(device.sync_peers(&[]).await.unwrap_err()));
        assert!(gone(device.set_private_key(&PrivateKey::generate().unwrap(), 1).await.unwrap_err()));
        device.remove().await.unwrap();
    });
}

#[test]
#[ignore = "needs root"]
fn a_port_is_busy_if_another_socket_uses_it() {
    blocking_in_namespace(|| {
        let rejected = io::Error::from(io::ErrorKind::InvalidInput);
        assert!(!is_busy(&rejected, 51820));
        let _socket = std::net::UdpSocket::bind("127.0.0.1:51820").unwrap();
        assert!(is_busy(&rejected, 51820));
        assert!(is_busy(&io::Error::from_raw_os_error(libc::EADDRINUSE), 1));
        assert!(!is_busy(&io::Error::from_raw_os_error(libc::EPERM), 51820));
    });
}
