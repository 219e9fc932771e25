//! The configuration of the simulated cluster, and its made-up keys.
//!
//! Timeouts are as short as the actions take: in a simulated group, every action takes as long as it may.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::ValueEnum;
use sfha_core::config::fencing_settings::{FencingSettings, Level, Safety};
use sfha_core::config::resources::{Constraint, HealthCheck, Probe, Service, Vip};
use sfha_core::state::links::mesh_only;
use sfha_core::state::{MeshSettings, Node};
use sfha_core::{ClusterState, NodeId};

/// Time that a service takes to start, and to stop.
const SERVICE_MS: u64 = 200;
/// Time that a fencing device takes to answer.
const DEVICE_MS: u64 = 600;

/// The two other sites are near each other.
pub const FAR_SITE: &str = "milan";

/// Size of the simulated cluster: three nodes, or the largest cluster that the console is made for (sixteen nodes, a
/// hundred VIPs, two hundred services). The values have no comments, since clap would show them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Size {
    Small,
    Large,
}

pub fn state(size: Size) -> ClusterState {
    let mesh = MeshSettings {
        network: "10.100.0.0/24".parse().expect("a network"),
        port: 51820,
        mtu: 1420,
        links: mesh_only(),
    };
    let nodes = if size == Size::Large { 16 } else { 3 };
    let mut state = ClusterState::new("demo", "lan", Some(mesh), node(1));
    state.nodes.extend((2..=nodes).map(|id| (id, node(id))));
    state.next_node_id = nodes + 1;
    let vips = [("web", "192.0.2.80/24", 2), ("mail", "192.0.2.25/24", 3), ("db", "2001:db8:77::5/64", 1)];
    for (name, address, node) in vips {
        add_vip(&mut state, name, address, Some("eth0"), node);
    }
    add_service(&mut state, "nginx", "nginx.service", "web");
    add_service(&mut state, "postgres", "postgresql@15-main.service", "db");
    add_service(&mut state, "wiki", "sfha-compose@srv.wiki.service", "mail");
    let http = Probe::Http { url: "http://192.0.2.80/".to_owned(), status: None, body: None, ca_file: None };
    state.checks.insert("web-http".to_owned(), check(http, "nginx"));
    let tcp = Probe::Tcp { target: "[2001:db8:77::5]:5432".to_owned() };
    state.checks.insert("db-port".to_owned(), check(tcp, "postgres"));
    if size == Size::Large {
        for number in 4..=100_u32 {
            let address = format!("198.51.100.{number}/24");
            add_vip(&mut state, &format!("vip{number}"), &address, None, number % 16 + 1);
        }
        for number in 4..=200 {
            let (name, vip) = (format!("service{number}"), format!("vip{}", number / 3 + 3));
            add_service(&mut state, &name, &format!("{name}.service"), &vip);
        }
    }
    state.stonith = timed(FencingSettings {
        enabled: true,
        levels: vec![Level::Proxmox, Level::Watchdog],
        ..FencingSettings::off()
    });
    state
}

fn node(id: NodeId) -> Node {
    let address = [10, 100, 0, u8::try_from(id).unwrap_or_default()];
    Node {
        public_key: Some(key(u64::from(id))),
        endpoint: Some(endpoint(id)),
        site: Some(site(id).to_owned()),
        ..Node::new(format!("node{id}"), address.into())
    }
}

pub fn site(id: NodeId) -> &'static str {
    [FAR_SITE, "paris", "ivry"][id as usize % 3]
}

pub fn endpoint(id: NodeId) -> String {
    format!("203.0.113.{}:51820", 10 * id)
}

fn add_vip(state: &mut ClusterState, name: &str, address: &str, interface: Option<&str>, node: NodeId) {
    let vip = Vip {
        interface: interface.map(str::to_owned),
        prefer: vec![format!("node{node}")],
        ..Vip::new(address.parse().expect("an address"))
    };
    state.vips.insert(name.to_owned(), vip);
}

/// Adds a service that runs with a VIP, and starts after it. It is not critical: a failed check is only reported.
fn add_service(state: &mut ClusterState, name: &str, unit: &str, vip: &str) {
    let service = Service { failure_expiry_s: 120, ..quick(Service::new(unit)) };
    state.services.insert(name.to_owned(), service);
    let (name, vip) = (name.to_owned(), vip.to_owned());
    state.constraints.extend([
        Constraint::Colocation { resource: name.clone(), with: vip.clone() },
        Constraint::Order { first: vip, then: name },
    ]);
}

fn check(probe: Probe, service: &str) -> HealthCheck {
    HealthCheck {
        probe,
        interval_ms: 1000,
        timeout_ms: 1000,
        fall: 1,
        rise: 1,
        start_grace_ms: 0,
        service: Some(service.to_owned()),
        vip: None,
        critical: false,
        restart_unit: None,
    }
}

/// The service with the timeouts of the demo.
pub fn quick(service: Service) -> Service {
    Service { start_timeout_ms: SERVICE_MS, stop_timeout_ms: SERVICE_MS, ..service }
}

/// The settings with the delays and limits of the demo: a node is lost every 50 seconds.
pub fn timed(settings: FencingSettings) -> FencingSettings {
    let safety = Safety {
        min_delay_between_fence_ms: 10_000,
        max_fences_per_5min: 10,
        delay_ms: 400,
        call_ms: DEVICE_MS,
        ..Safety::default()
    };
    FencingSettings { safety, ..settings }
}

/// A made-up key: the same for the same number.
pub fn key(number: u64) -> String {
    let mut bits = number;
    let bytes = std::iter::repeat_with(|| {
        // The constants of PCG's generator, which spreads small numbers well.
        bits = bits.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        bits.to_be_bytes()[0]
    });
    STANDARD.encode(bytes.take(32).collect::<Vec<u8>>())
}
