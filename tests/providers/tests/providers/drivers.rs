//! Each driver against its stand-in, with each fault.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use sfha_providers::{Fault, ROUTE_TABLES, SECRET};

use crate::common::*;

#[tokio::test]
async fn an_address_moves_and_is_taken_back_after_a_move_from_outside() {
    for Account { api, vip, old, new, .. } in CASES.into_iter().map(Account::new) {
        let (sender, routes) = mpsc::channel();
        api.on_route(move |_, server| sender.send(server.map(str::to_owned)).unwrap());
        assert_eq!(vip.routed().await, Ok(Routed::Nowhere));
        for _ in 0..2 {
            assert_eq!(vip.move_to(&new).await, Ok(Progress::Done));
            assert_eq!(vip.routed().await, at(&new));
            api.route(vip.address, Some(&old));
            assert_eq!(vip.routed().await, at(&old));
        }
        assert_eq!(api.moves(), [&*new, &new]);
        assert_eq!(routes.try_iter().flatten().collect::<Vec<_>>(), [&*new, &old, &new, &old]);
    }
}

#[tokio::test]
async fn a_move_to_the_holder_succeeds_without_an_interruption() {
    for Account { api, vip, old, .. } in CASES.into_iter().map(Account::held) {
        api.on_route(|_, server| assert!(server.is_some()));
        assert_eq!(vip.move_to(&old).await, Ok(Progress::Done));
    }
}

#[tokio::test]
async fn a_server_learns_its_id_and_checks_change_nothing() {
    for account in CASES.into_iter().map(Account::held) {
        let Account { api, vip, old, new, .. } = &account;
        let driver = Vip { may_change: Arc::new(|| false), ..vip.clone() }.open();
        if account.has_metadata() {
            assert_eq!(kind(driver.own_server().await), Err(Kind::Unreachable));
            api.add_caller([127, 0, 0, 1].into(), new);
            assert_eq!(driver.own_server().await, Ok(new.clone()));
        } else {
            assert_eq!(driver.own_server().await, Err(CarrierError::new(Kind::Setting, "servers")));
        }
        assert_eq!(driver.check_server(old).await, Ok(()));
        assert_eq!(driver.check_server(new).await, Ok(()));
        assert_eq!(kind(driver.routed().await), at(old));
        assert_eq!(api.change_requests(), 0);
    }
}

#[tokio::test]
async fn an_unknown_server_is_reported_and_the_holder_keeps_the_address() {
    for Account { api, vip, old, new, .. } in CASES.into_iter().map(Account::held) {
        // DNS takes any address.
        for unknown in [
            new.replace("102", if vip.via.is_record() { "999" } else { "199" }),
            format!("0{new}"),
            "my server/1".into(),
        ] {
            if vip.via == Via::Webhook {
                assert_eq!(vip.move_to(&unknown).await, Err(Kind::Refused));
            } else {
                assert_eq!(kind(vip.open().check_server(&unknown).await), Err(Kind::NoSuchServer));
                assert_eq!(vip.move_to(&unknown).await, Err(Kind::NoSuchServer));
            }
        }
        assert_eq!(api.routed(vip.address), Some(old));
    }
}

#[tokio::test]
async fn an_unknown_address_is_reported() {
    for account in CASES.into_iter().map(Account::held).filter(|it| !it.vip.via.is_record()) {
        let address = if account.vip.address.is_ipv4() { "192.0.2.9" } else { "2001:db8:e::9" };
        let vip = Vip { address: address.parse().unwrap(), ..account.vip.with("block", "") };
        // A secondary address only exists while it is assigned.
        let expected =
            if account.case.contains("secondary") { Ok(Routed::Nowhere) } else { Err(Kind::NoSuchAddress) };
        assert_eq!(vip.routed().await, expected);
        assert!(vip.move_to(&account.new).await.is_err());
    }
}

#[tokio::test]
async fn refusals_are_told_apart_and_not_retried() {
    for Account { api, vip, old, new, .. } in CASES.into_iter().map(Account::held) {
        assert_eq!(vip.with_secret(&api.secret().replace(SECRET, "wrong")).routed().await, Err(Kind::Denied));
        for (fault, error) in [
            (Fault::Unauthorized, Kind::Denied),
            (Fault::RateLimited, Kind::RateLimited),
            (Fault::Locked, Kind::Locked),
            (Fault::Away, Kind::Unreachable),
        ] {
            api.set_fault(Some(fault));
            let before = api.change_requests();
            assert_eq!(vip.move_to(&new).await, Err(error));
            assert_eq!(vip.routed().await, if fault == Fault::Locked { at(&old) } else { Err(error) });
            assert!(api.change_requests() <= before + 1);
        }
        assert_eq!(api.routed(vip.address), Some(old));
    }
}

#[tokio::test]
async fn a_rate_limit_says_how_long_to_wait() {
    for (case, ms) in [
        ("hetzner-cloud", 5000),
        ("hetzner-robot", 36_000),
        ("digitalocean", 2000),
        ("cloudflare", 300_000),
        ("webhook", 2000),
    ] {
        let Account { api, vip, .. } = Account::new(case);
        api.set_fault(Some(Fault::RateLimited));
        assert_eq!(vip.open().routed().await.unwrap_err().retry_after_ms, Some(ms));
    }
}

#[tokio::test]
async fn a_move_whose_answer_breaks_off_is_unknown_and_can_be_repeated() {
    for Account { api, vip, new, .. } in CASES.into_iter().map(Account::held) {
        api.set_fault(Some(Fault::CutOff));
        assert_eq!(vip.move_to(&new).await, Err(Kind::Unreachable));
        api.set_fault(Some(Fault::Slow(Duration::from_millis(5))));
        assert_eq!(vip.move_to(&new).await, Ok(Progress::Done));
        assert_eq!(vip.routed().await, at(&new));
    }
}

#[tokio::test]
async fn a_call_that_hangs_can_be_dropped() {
    for Account { api, vip, new, .. } in CASES.into_iter().map(Account::held) {
        api.set_fault(Some(Fault::Slow(Duration::from_secs(3600))));
        assert!(tokio::time::timeout(Duration::from_millis(20), vip.move_to(&new)).await.is_err());
        api.set_fault(None);
        assert_eq!(vip.move_to(&new).await, Ok(Progress::Done));
    }
}

#[tokio::test]
async fn a_move_that_is_accepted_and_not_done_never_looks_done() {
    for Account { case, api, vip, new, .. } in CASES.into_iter().map(Account::new) {
        api.set_fault(Some(Fault::NotDone));
        let progress = vip.move_to(&new).await.unwrap();
        assert_eq!(api.moves(), [&*new]);
        let busy = matches!(vip.via, Via::HetznerRobot | Via::Ovh | Via::OvhCloud | Via::Digitalocean)
            || case.contains("metal");
        let polled = busy || matches!(vip.via, Via::HetznerCloud | Via::Route53 | Via::Webhook);
        assert_eq!(vip.routed().await, Ok(if busy { Routed::Busy } else { Routed::Nowhere }));
        assert_eq!(progress != Progress::Done, polled);
        api.set_fault(None);
        if let Progress::Running(ticket) = progress
            && !matches!(vip.via, Via::Route53 | Via::Webhook)
        {
            assert!(matches!(kind(vip.open().poll(&ticket).await), Err(Kind::Refused | Kind::Locked)));
        }
        assert_eq!(vip.move_to(&new).await, Ok(Progress::Done));
    }
}

#[tokio::test]
async fn every_step_of_a_move_needs_its_own_permission() {
    for case in CASES {
        for permitted in 0.. {
            let Account { api, mut vip, new, .. } = Account::held(case);
            let asked = AtomicUsize::new(0);
            vip.may_change = Arc::new(move || asked.fetch_add(1, Ordering::Relaxed) < permitted);
            let result = vip.move_to(&new).await;
            assert_eq!(api.change_requests(), permitted);
            if result == Ok(Progress::Done) {
                break;
            }
            assert_eq!(result, Err(Kind::Locked));
            assert_ne!(vip.routed().await, at(&new));
        }
    }
}

#[tokio::test]
async fn aliases_that_move_together_all_arrive_and_others_stay() {
    let Account { api, vip, old, new, .. } = Account::held("hetzner-cloud alias");
    let vips: Vec<Vip> = (0..6).map(|host| Vip { address: [10, 2, 0, host].into(), ..vip.clone() }).collect();
    vips.iter().for_each(|vip| api.route(vip.address, Some(&old)));
    let results = futures_util::future::join_all(vips.iter().map(|vip| vip.move_to(&new))).await;
    for (vip, result) in vips.iter().zip(results) {
        assert_eq!((result, vip.routed().await), (Ok(Progress::Done), at(&new)));
    }
    assert_eq!(vip.routed().await, at(&old));
}

#[tokio::test]
async fn route_tables_that_disagree_have_no_holder() {
    for table in ROUTE_TABLES {
        let account = Account::held("aws route");
        account.vip.with("route_tables", table).move_to(&account.new).await.unwrap();
        assert_eq!(account.vip.routed().await, Ok(Routed::Nowhere));
    }
}

#[tokio::test]
async fn an_ovh_block_moves_whole_and_its_task_may_appear_late() {
    let Account { api, vip, new, .. } = Account::held("ovh block");
    let neighbour = [10, 1, 0, 6].into();
    api.add_address(neighbour);
    assert_eq!(vip.open().poll("1").await, Ok(Progress::Running("1".into())));
    vip.move_to(&new).await.unwrap();
    assert_eq!(api.routed(neighbour), Some(new));
}
