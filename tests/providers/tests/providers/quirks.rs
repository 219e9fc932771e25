//! What providers do beyond their descriptions.

use sfha_core::carrier::{ProviderCall, budget};
use sfha_core::config::provider::{Provider, Target};
use sfha_providers::Fault;

use crate::common::*;

#[tokio::test]
async fn a_move_that_is_under_way_does_not_pass_for_the_old_route() {
    for Account { api, vip, old, new, .. } in ["ovh", "ovh block", "hetzner-robot"].map(Account::held) {
        for server in [&new, &old] {
            vip.move_to(server).await.unwrap();
        }
        api.set_fault(Some(Fault::NotDone));
        assert!(matches!(vip.move_to(&new).await, Ok(Progress::Running(_))));
        assert_eq!(vip.routed().await, Ok(Routed::Busy));
        if vip.via == Via::Ovh {
            assert_eq!(vip.move_to(&old).await, Err(Kind::Locked));
        }
        api.set_fault(None);
        assert_eq!(vip.routed().await, at(&old));
    }
}

#[tokio::test]
async fn a_task_that_is_not_found_yet_is_no_error() {
    for Account { api, vip, new, .. } in CASES.into_iter().map(Account::held) {
        api.set_fault(Some(Fault::LateTask));
        let progress = vip.move_to(&new).await;
        assert!(progress.is_ok(), "{progress:?}");
        assert!(vip.via != Via::Digitalocean || progress == Ok(Progress::Done), "it reads the address");
    }
}

#[tokio::test]
async fn an_instance_that_is_still_starting_is_tried_again() {
    let Account { api, vip, new, .. } = Account::held("ovh-cloud");
    api.set_fault(Some(Fault::NotReady));
    assert_eq!(vip.move_to(&new).await, Err(Kind::Locked));
}

#[tokio::test]
async fn a_test_finds_a_missing_right_where_a_move_can_be_tried() {
    for case in ["aws", "aws role", "aws route", "aws route v6", "outscale", "route53"] {
        let Account { api, vip, new, .. } = Account::held(case);
        api.set_fault(Some(Fault::ReadOnly));
        assert_eq!(kind(vip.open().check_server(&new).await), Err(Kind::Denied));
    }
}

#[tokio::test]
async fn a_test_finds_a_server_without_the_primary_ip_that_a_floating_ip_needs() {
    let refused = Err(Kind::Refused);
    for (case, expected) in
        [("hetzner-cloud", refused), ("hetzner-cloud v6", refused), ("hetzner-cloud alias", Ok(()))]
    {
        let Account { api, vip, new, .. } = Account::held(case);
        api.set_fault(Some(Fault::NotReady));
        assert_eq!(kind(vip.open().check_server(&new).await), expected);
    }
}

#[tokio::test]
async fn a_move_needs_no_metadata_service_after_a_test() {
    for Account { api, vip, new, .. } in CASES.into_iter().map(Account::held).filter(Account::has_metadata) {
        api.add_caller([127, 0, 0, 1].into(), &new);
        vip.test(&vip.open().own_server().await.unwrap()).await.unwrap();
        api.set_fault(Some(Fault::NoMetadata));
        assert_eq!(kind(vip.afresh().open().own_server().await), Err(Kind::Unreachable), "a test notices");
        assert_eq!(vip.open().own_server().await, Ok(new.clone()));
        assert_eq!(vip.move_to(&new).await, Ok(Progress::Done));
    }
}

#[tokio::test]
async fn the_robot_moves_an_address_with_no_reads_left() {
    for Account { api, vip, new, .. } in ["hetzner-robot", "hetzner-robot v6"].map(Account::held) {
        vip.test(&new).await.unwrap();
        api.set_fault(Some(Fault::NoReads));
        assert_eq!(vip.routed().await, Err(Kind::RateLimited));
        assert_eq!(vip.move_to(&new).await, Ok(Progress::Done));
    }
}

#[tokio::test]
async fn one_read_of_the_robot_shows_all_addresses_of_a_server() {
    let Account { api, vip, old, new, .. } = Account::held("hetzner-robot");
    api.route([10, 2, 0, 1].into(), Some(&new));
    let driver = vip.open();
    driver.routed().await.unwrap();
    assert_eq!(driver.listed(&old), ["10.1.0.5/32".parse().unwrap()]);
    assert_eq!(driver.listed(&new), ["10.2.0.1/32".parse().unwrap()]);
    assert_eq!(api.requests(), 1);
}

#[tokio::test]
async fn credentials_that_are_refused_are_not_remembered() {
    let Account { api, vip, old, .. } = Account::held("aws role");
    vip.test(&old).await.unwrap();
    api.set_fault(Some(Fault::Unauthorized));
    assert_eq!(vip.routed().await, Err(Kind::Denied));
    api.set_fault(Some(Fault::NoMetadata));
    assert_eq!(vip.routed().await, Err(Kind::Unreachable));
}

#[tokio::test]
async fn the_budget_counts_at_least_the_requests_that_a_driver_sends() {
    let has_limit = |it: &Account| budget::has_limit(it.vip.via) && !it.case.contains("detach");
    for Account { api, vip, new, .. } in CASES.into_iter().map(Account::held).filter(has_limit) {
        let target = Target::new(vip.via, vip.address, &vip.options, &Provider::default(), "", 1);
        let mut before = 0;
        let mut check = |call: ProviderCall| {
            // The moves of Hetzner Robot have a quota of their own.
            let now = api.requests() - if vip.via == Via::HetznerRobot { api.change_requests() } else { 0 };
            let sent = now - std::mem::replace(&mut before, now);
            assert!(sent <= budget::requests(&target, &call, 101) as usize, "{call:?}: {sent}");
        };
        vip.test(&new).await.unwrap();
        check(ProviderCall::Test);
        let seen = vip.routed().await.unwrap();
        check(ProviderCall::Look);
        let mut progress = vip.open().assign(&new, &seen).await.unwrap();
        check(ProviderCall::Assign { seen });
        while let Progress::Running(ticket) = progress {
            progress = vip.open().poll(&ticket).await.unwrap();
            check(ProviderCall::Poll { ticket });
        }
    }
}

#[tokio::test]
async fn an_elastic_ip_replaces_none_that_is_no_vip() {
    let Account { api, vip, new, .. } = Account::held("aws");
    let own = [10, 2, 0, 1].into();
    api.route(own, Some(&new));
    assert_eq!(vip.test(&new).await, Err(Kind::Refused));
    assert_eq!(vip.move_to(&new).await, Err(Kind::Refused));
    assert_eq!(vip.with("private_ips", "10.9.101.2").test(&new).await, Err(Kind::Setting));
    assert_eq!(vip.with("private_ips", "10.9.101.2, 10.9.102.2").move_to(&new).await, Ok(Progress::Done));
    assert_eq!((vip.routed().await, api.routed(own)), (at(&new), Some(new.clone())));

    // Another VIP may not have left yet.
    assert_eq!(Vip { rivals: vec![own], ..vip }.move_to(&new).await, Ok(Progress::Done));
    assert_eq!(api.routed(own), None);
}

#[tokio::test]
async fn a_port_of_openstack_with_a_floating_ip_of_its_own_fails_the_test() {
    let Account { api, vip, old, new, .. } = Account::held("openstack");
    let own = [10, 2, 0, 1].into();
    api.route(own, Some(&new));
    assert_eq!(vip.test(&new).await, Err(Kind::Refused));
    assert!(vip.test(&old).await.is_ok());
    assert!(Vip { rivals: vec![own], ..vip }.test(&new).await.is_ok());
}

#[tokio::test]
async fn a_move_that_was_decided_on_an_old_look_is_refused_where_that_can_be_seen() {
    for Account { api, vip, old, new, .. } in ["openstack", "cloudflare", "route53"].map(Account::held) {
        assert_eq!(kind(vip.open().assign(&new, &Routed::Nowhere).await), Err(Kind::Locked));
        assert_eq!(api.routed(vip.address), Some(old));
    }
}

#[tokio::test]
async fn a_wrong_zone_or_region_is_reported() {
    for (case, key, value, expected) in [
        ("cloudflare", "zone", "org", Kind::NoSuchAddress),
        ("route53", "zone_id", "Z2", Kind::NoSuchAddress),
        ("route53", "record", "www.example.net", Kind::NoSuchAddress),
        ("openstack", "region", "", Kind::Setting),
        ("openstack", "region", "RegionThree", Kind::Setting),
    ] {
        let Account { api: _api, vip, new, .. } = Account::held(case);
        assert_eq!(vip.with(key, value).test(&new).await, Err(expected), "{value}");
    }
}
