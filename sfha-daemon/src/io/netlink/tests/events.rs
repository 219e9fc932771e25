use tokio::time::sleep;

use super::*;

#[test]
#[ignore = "needs root"]
fn changes_by_other_programs_are_reported() {
    in_namespace(async || {
        veth("v0", "v1");
        let (_netlink, mut events, _directory) = open().await;
        let address: IpNet = "192.0.2.7/24".parse().unwrap();
        let interface = || "v0".to_owned();
        ip("addr add 192.0.2.7/24 dev v0");
        let added = NetEvent::AddressAdded { interface: interface(), address, ours: false };
        assert_eq!(next(&mut events).await, Some(added));
        ip("addr del 192.0.2.7/24 dev v0");
        let removed = NetEvent::AddressRemoved { interface: interface(), address, ours: false };
        assert_eq!(next(&mut events).await, Some(removed.clone()));
        ip("link set v0 mtu 1400");
        assert_eq!(next(&mut events).await, None);

        ip("link set v1 down");
        let mut down = [next(&mut events).await, next(&mut events).await];
        down.sort_by_key(|event| format!("{event:?}"));
        let link_down = |name: &str| Some(NetEvent::LinkDown { interface: name.to_owned() });
        assert_eq!(down, [link_down("v0"), link_down("v1")]);
        ip("link set v1 up");
        let mut up = [next(&mut events).await, next(&mut events).await];
        up.sort_by_key(|event| format!("{event:?}"));
        let link_up = |name: &str| Some(NetEvent::LinkUp { interface: name.to_owned() });
        assert_eq!(up, [link_up("v0"), link_up("v1")]);

        ip("addr add 192.0.2.7/24 dev v0");
        next(&mut events).await;
        ip("link del v0");
        let mut last = Vec::new();
        while let Some(event) = next(&mut events).await {
            last.push(event);
        }
        assert!(last.contains(&removed), "{last:?}");
        assert!(last.contains(&link_down("v0").unwrap()), "{last:?}");
    });
}

#[test]
#[ignore = "needs root"]
fn a_slow_reader_gets_an_overrun() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, mut events, _directory) = open().await;
        batch("add", 600);
        // More than the event queue can hold.
        sleep(Duration::from_millis(300)).await;
        let mut seen = Vec::new();
        while let Some(event) = next(&mut events).await {
            seen.push(event);
        }
        assert_eq!(seen.last(), Some(&NetEvent::Overrun), "{} events", seen.len());
        assert!(seen.len() < 600);

        put(&netlink, "v0", V4, LIFETIME).await.unwrap();
        assert!(matches!(next(&mut events).await, Some(NetEvent::AddressAdded { ours: true, .. })));
    });
}

#[test]
#[ignore = "needs root"]
fn a_full_socket_buffer_causes_an_overrun_and_watching_continues() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, mut events, _directory) = open().await;
        // This blocks the runtime, so the socket is not read. Each addition and removal is a message.
        for _ in 0..3 {
            batch("add", 4000);
            batch("del", 4000);
        }
        let mut overrun = false;
        while let Some(event) = next(&mut events).await {
            overrun |= event == NetEvent::Overrun;
        }
        assert!(overrun);
        put(&netlink, "v0", V4, LIFETIME).await.unwrap();
        let mut after = Vec::new();
        while let Some(event) = next(&mut events).await {
            after.push(event);
        }
        assert!(
            after.iter().any(|event| matches!(event, NetEvent::AddressAdded { ours: true, .. })),
            "{after:?}"
        );
    });
}

#[test]
#[ignore = "needs root"]
fn a_cancelled_dump_does_not_disturb_the_next_one() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        batch("add", 3000);
        let routes = netlink.routes().await.unwrap();
        for _ in 0..20 {
            tokio::select! {
                biased;
                _ = netlink.routes() => panic!("finished at the first poll"),
                () = tokio::task::yield_now() => {}
            }
            assert_eq!(netlink.routes().await.unwrap(), routes);
        }
    });
}
