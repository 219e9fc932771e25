use std::net::IpAddr;
use std::time::Duration;

use sfha_core::ActionId;
use sfha_core::agreement::impairments::Impairment;
use sfha_core::config::resources::{Gateway, Vip};
use sfha_core::timing::{ADDRESS_LIFETIME, RENEWAL_INTERVAL};
use sfha_proto::carrier::Via;
use sfha_proto::status::ResourceProblem;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::*;
use crate::clock::since_boot;
use crate::io::announce::BURST_COUNT;
use crate::io::conflict::Listener;
use crate::io::netlink::testing::addresses;
use sfha_netns::{Namespace, in_namespace, ip, veth};

/// Longer than a lifetime lasts.
const LONGER_THAN_LIFETIME: Duration = ADDRESS_LIFETIME.saturating_add(Duration::from_millis(50));

const NOT_ASKED: Ask = Ask { probe: false, lost: None };

fn vip(host: u8) -> Vip {
    let address = format!("192.0.2.{host}/24").parse().unwrap();
    Vip { interface: Some("v0".into()), ..Vip::new(address) }
}

fn finished(id: u64, outcome: Result<(), ResourceProblem>) -> Event {
    Event::ActionFinished { id: ActionId(id), outcome }
}

async fn start() -> (tempfile::TempDir, Vips, mpsc::UnboundedReceiver<Event>) {
    let directory = tempfile::tempdir().unwrap();
    let (netlink, net_events) = Netlink::open_with(&directory.path().join("vips")).await.unwrap();
    let (events_tx, events) = mpsc::unbounded_channel();
    (directory, Vips::start(netlink, net_events, events_tx), events)
}

#[test]
#[ignore = "needs root"]
fn each_address_has_a_lifetime_of_its_own_and_one_that_lapsed_is_given_up() {
    in_namespace(async || {
        veth("v0", "v1");
        let (_directory, vips, mut events) = start().await;
        let mut next = async || timeout(Duration::from_millis(300), events.recv()).await.ok().flatten();

        vips.acquire(ActionId(1), "first".into(), vip(1), NOT_ASKED);
        assert_eq!(next().await, Some(finished(1, Ok(()))));
        sleep(LONGER_THAN_LIFETIME).await;
        // The first was not renewed and has lapsed. It must not be added again; the second stays.
        vips.acquire(ActionId(2), "second".into(), vip(2), NOT_ASKED);
        vips.renew(Some(since_boot()), Duration::ZERO);
        let (one, other) = (next().await, next().await);
        let mut seen = [one.unwrap(), other.unwrap()];
        seen.sort_by_key(|event| matches!(event, Event::ActionFinished { .. }));
        assert_eq!(seen, [Event::Vanished { name: "first".into() }, finished(2, Ok(()))]);
        assert_eq!(next().await, None);
        let there: Vec<_> = addresses("v0").iter().map(|seen| seen["local"].clone()).collect();
        assert_eq!(there, ["192.0.2.2"]);
    });
}

#[test]
#[ignore = "needs root"]
fn an_address_that_the_system_has_configured_serves_a_vip_of_a_provider_and_is_left_alone() {
    in_namespace(async || {
        veth("v0", "v1");
        ip("addr add 192.0.2.1/32 dev v0");
        let before = addresses("v0");
        let (_directory, vips, mut events) = start().await;
        let routed = Vip { via: Via::Scaleway, interface: None, ..vip(1) };

        vips.acquire(ActionId(1), "web".into(), vip(1), NOT_ASKED);
        assert_eq!(events.recv().await, Some(finished(1, Err("own-address".into()))));
        vips.acquire(ActionId(2), "web".into(), routed.clone(), NOT_ASKED);
        assert_eq!(events.recv().await, Some(finished(2, Ok(()))));
        vips.renew(Some(since_boot()), Duration::ZERO);
        vips.release(ActionId(3), "web".into(), routed.clone());
        assert_eq!(events.recv().await, Some(finished(3, Ok(()))));
        assert_eq!(addresses("v0"), before);

        // If the system takes its copy away, sfha adds its own.
        vips.acquire(ActionId(4), "web".into(), routed, NOT_ASKED);
        assert_eq!(events.recv().await, Some(finished(4, Ok(()))));
        ip("addr del 192.0.2.1/32 dev v0");
        let is_back = async {
            while addresses("v0").is_empty() {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(LONGER_THAN_LIFETIME, is_back).await.unwrap();
    });
}

/// As after a hang: announcements that were scheduled before run first.
#[test]
#[ignore = "needs root"]
fn an_address_whose_lifetime_is_over_is_not_announced_any_more() {
    in_namespace(async || {
        veth("v0", "v1");
        let (_directory, vips, mut events) = start().await;
        let address = vip(1).address.addr();
        let neighbour = Listener::open(nix::net::if_::if_nametoindex("v1").unwrap(), address).unwrap();

        vips.acquire(ActionId(1), "web".into(), vip(1), NOT_ASKED);
        assert_eq!(events.recv().await, Some(finished(1, Ok(()))));
        let mut heard = 0;
        while let Ok(claim) = timeout(LONGER_THAN_LIFETIME, neighbour.next()).await {
            assert_eq!(claim.unwrap().address, address);
            heard += 1;
        }
        // Each is sent twice. The last is due a second after the first, when the lifetime has lapsed.
        assert!((2..2 * BURST_COUNT).contains(&heard), "{heard}");
    });
}

/// Receives the log lines of this thread, one write each.
struct Journal(std::sync::mpsc::Sender<String>);

impl std::io::Write for Journal {
    fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
        let _ = self.0.send(String::from_utf8_lossy(line).into_owned());
        Ok(line.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[test]
#[ignore = "needs root"]
fn an_address_that_another_program_removes_is_logged_even_if_a_renewal_was_faster() {
    in_namespace(async || {
        let (lines, journal) = std::sync::mpsc::channel();
        let logs = tracing_subscriber::fmt().with_writer(move || Journal(lines.clone())).finish();
        let _here = tracing::subscriber::set_default(logs);
        veth("v0", "v1");
        let (_directory, vips, _events) = start().await;
        let logged = async || {
            sleep(Duration::from_millis(200)).await;
            journal.try_iter().filter(|line| line.contains("it is back")).count()
        };

        vips.acquire(ActionId(1), "web".into(), vip(1), NOT_ASKED);
        assert_eq!(logged().await, 0);
        for _ in 0..3 {
            ip("addr del 192.0.2.1/32 dev v0");
            vips.renew(Some(since_boot()), Duration::ZERO);
            assert_eq!(logged().await, 1);
        }
        // Removals by this node are not logged, even if it adds the address again at once.
        vips.release(ActionId(2), "web".into(), vip(1));
        vips.acquire(ActionId(3), "web".into(), vip(1), NOT_ASKED);
        assert_eq!(logged().await, 0);
        assert_eq!(addresses("v0").len(), 1);
    });
}

#[test]
#[ignore = "needs root"]
fn what_a_node_lacks_is_reported_for_every_configured_vip() {
    in_namespace(async || {
        veth("v0", "v1");
        veth("v2", "v3");
        let (_directory, vips, mut events) = start().await;
        let renewed = vips.clone();
        tokio::spawn(async move {
            loop {
                sleep(RENEWAL_INTERVAL).await;
                renewed.renew(Some(since_boot()), Duration::ZERO);
            }
        });
        let mut next = async || timeout(Duration::from_secs(9), events.recv()).await.ok().flatten().unwrap();
        let impairments = |name: &str, impairment| Event::Impaired { name: name.into(), impairment };
        let tracks = Vip { track: vec!["v2".into()], ..vip(2) };
        let nowhere = Vip { interface: Some("v9".into()), ..vip(3) };
        let all = [("nowhere", nowhere.clone()), ("tracks", tracks), ("web", vip(1))];
        vips.watch(&all.map(|(name, vip)| (name.to_owned(), vip)).into());
        assert_eq!(next().await, impairments("nowhere", Some(Impairment::Interface)));
        vips.acquire(ActionId(1), "nowhere".into(), nowhere, NOT_ASKED);
        assert_eq!(next().await, finished(1, Err("no-interface".into())));

        vips.acquire(ActionId(2), "web".into(), vip(1), NOT_ASKED);
        assert_eq!(next().await, finished(2, Ok(())));
        ip("link set v3 down");
        assert_eq!(next().await, impairments("tracks", Some(Impairment::Tracked("v2".into()))));
        ip("link set v1 down");
        assert_eq!(next().await, impairments("tracks", Some(Impairment::Link("v0".into()))));
        assert_eq!(next().await, impairments("web", Some(Impairment::Link("v0".into()))));
        // No node may have a link: the address stays, and can be taken.
        assert_eq!(addresses("v0").len(), 1);
        vips.release(ActionId(3), "web".into(), vip(1));
        assert_eq!(next().await, finished(3, Ok(())));
        vips.acquire(ActionId(4), "web".into(), vip(1), NOT_ASKED);
        assert_eq!(next().await, finished(4, Ok(())));
        ip("link set v1 up");
        assert_eq!(next().await, impairments("tracks", Some(Impairment::Tracked("v2".into()))));
        assert_eq!(next().await, impairments("web", None));

        // A VIP that is removed lacks nothing any more.
        vips.watch(&BTreeMap::new());
        let mut last = [next().await, next().await];
        last.sort_by_key(|event| format!("{event:?}"));
        assert_eq!(last, [impairments("nowhere", None), impairments("tracks", None)]);
    });
}

/// As at the end of a DHCP lease.
#[test]
#[ignore = "needs root"]
fn a_holder_that_loses_its_own_address_reports_it_and_still_answers_its_neighbours() {
    let routed = Vip { interface: Some("v0".into()), ..Vip::new("198.51.100.1/32".parse().unwrap()) };
    for web in [vip(1), Vip { interface: None, ..vip(1) }, routed] {
        in_namespace(async move || {
            veth("v0", "v1");
            ip("addr add 192.0.2.7/24 dev v0");
            let (_directory, vips, mut events) = start().await;
            let renewed = vips.clone();
            tokio::spawn(async move {
                loop {
                    sleep(RENEWAL_INTERVAL).await;
                    renewed.renew(Some(since_boot()), Duration::ZERO);
                }
            });
            let mut next = async || timeout(Duration::from_secs(9), events.recv()).await.ok().flatten();
            let lacks = |impairment| Some(Event::Impaired { name: "web".into(), impairment });
            let source_is = |address: &str| ip("route get 192.0.2.250").contains(&format!("src {address} "));
            vips.watch(&[("web".to_owned(), web.clone())].into());
            vips.acquire(ActionId(1), "web".into(), web.clone(), NOT_ASKED);
            assert_eq!(next().await, Some(finished(1, Ok(()))));

            ip("addr del 192.0.2.7/24 dev v0");
            ip("addr add 169.254.0.7/16 dev v0");
            assert_eq!(next().await, lacks(Some(Impairment::Interface)), "{web:?}");
            assert!(web.address.prefix_len() == 32 || source_is("192.0.2.1"), "{web:?}");
            ip("addr add 192.0.2.8/24 dev v0");
            assert_eq!(next().await, lacks(None), "{web:?}");
            assert!(source_is("192.0.2.8"), "{web:?}");

            // A node that does not hold the VIP could not serve it either.
            vips.release(ActionId(2), "web".into(), web.clone());
            assert_eq!(next().await, Some(finished(2, Ok(()))));
            ip("addr del 192.0.2.8/24 dev v0");
            assert_eq!(next().await, lacks(Some(Impairment::Interface)), "{web:?}");
        });
    }
}

#[test]
#[ignore = "needs root"]
fn a_gateway_that_stops_answering_is_reported_and_so_is_its_return() {
    in_namespace(async || {
        veth("v0", "v1");
        ip("addr add 192.0.2.7/24 dev v0");
        let router = Namespace::new();
        ip(&format!("link set v1 netns {}", router.task));
        router.run(|| {
            ip("link set v1 up");
            ip("addr add 192.0.2.254/24 dev v1");
        });
        ip("route add default via 192.0.2.254");
        let (_directory, vips, mut events) = start().await;
        let mut next = async || timeout(Duration::from_secs(9), events.recv()).await.ok().flatten();
        let gateway = IpAddr::from([192, 0, 2, 254]);
        let web = Vip { gateway: Some(Gateway::Auto), ..vip(1) };
        vips.watch(&[("web".to_owned(), web)].into());
        assert_eq!(next().await, None, "it answers");
        router.run(|| ip("addr del 192.0.2.254/24 dev v1"));
        let lost = Event::Impaired { name: "web".into(), impairment: Some(Impairment::Gateway(gateway)) };
        assert_eq!(next().await, Some(lost));
        router.run(|| ip("addr add 192.0.2.254/24 dev v1"));
        assert_eq!(next().await, Some(Event::Impaired { name: "web".into(), impairment: None }));
    });
}

/// An ARP request through the second card names the VIP as its sender, and the first card hears it.
#[test]
#[ignore = "needs root"]
fn another_card_of_this_node_in_the_same_network_claims_nothing() {
    in_namespace(async || {
        veth("v0", "b0");
        veth("v2", "b2");
        ip("link add switch type bridge");
        for interface in ["b0", "b2"] {
            ip(&format!("link set {interface} master switch"));
        }
        ip("link set switch up");
        ip("addr add 192.0.2.8/24 dev v2");
        ip("route add 192.0.2.99 dev v2");
        let (_directory, vips, mut events) = start().await;
        vips.acquire(ActionId(1), "web".into(), vip(1), NOT_ASKED);
        assert_eq!(events.recv().await, Some(finished(1, Ok(()))));
        let listener = Listener::open(nix::net::if_::if_nametoindex("v0").unwrap(), vip(1).address.addr());
        let socket = std::net::UdpSocket::bind("192.0.2.1:0").unwrap();
        socket.send_to(b"hello", "192.0.2.99:9").unwrap();
        let claim = timeout(LONGER_THAN_LIFETIME, listener.unwrap().next()).await.unwrap().unwrap();
        assert_eq!(claim.address, vip(1).address.addr());
        assert_eq!(timeout(Duration::from_millis(300), events.recv()).await.ok(), None);
    });
}

#[test]
#[ignore = "needs root"]
fn routes_and_label_follow_the_vip_and_its_settings() {
    in_namespace(async || {
        veth("v0", "v1");
        let (_directory, vips, mut events) = start().await;
        let routes = || ip("route show table 100").lines().count();
        let with = |routes: &[&str]| {
            let routes = routes.iter().map(|route| route.parse().unwrap()).collect();
            Vip { routes, label: Some("web".into()), nonlocal_bind: true, ..vip(1) }
        };
        let one = with(&["10.0.0.0/8 via 192.0.2.254 table 100"]);
        vips.acquire(ActionId(1), "web".into(), one.clone(), NOT_ASKED);
        assert_eq!(events.recv().await, Some(finished(1, Ok(()))));
        assert_eq!((routes(), addresses("v0")[0]["label"].as_str()), (1, Some("v0:web")));

        let two = with(&["default via 192.0.2.254 table 100", "10.0.0.0/8 table 100"]);
        vips.watch(&[("web".to_owned(), two.clone())].into());
        vips.release(ActionId(2), "other".into(), vip(2));
        assert_eq!(events.recv().await, Some(finished(2, Ok(()))));
        assert_eq!(routes(), 2);
        assert_eq!(std::fs::read_to_string("/proc/sys/net/ipv4/ip_nonlocal_bind").unwrap().trim(), "1");

        vips.release(ActionId(3), "web".into(), two);
        assert_eq!(events.recv().await, Some(finished(3, Ok(()))));
        assert_eq!(routes(), 0);
    });
}
