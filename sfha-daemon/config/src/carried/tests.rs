use sfha_core::config::resources::Constraint;
use sfha_proto::config::FindingCode;

use super::*;
use crate::Shared;

const HEAD: &str = "cluster: {name: c}\nnode: {name: n}\n";

fn params(name: &str, address: &str, via: Via, options: &[(&str, &str)]) -> VipAddViaParams {
    let options = options.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    VipAddViaParams { name: name.into(), address: address.into(), via, options, ..Default::default() }
}

#[test]
fn a_second_vip_changes_nothing_for_the_first_and_the_file_follows() {
    let mut dns = params(
        "www",
        "WWW.Example.org.",
        Via::Dns,
        &[("server", "ns"), ("zone", "example.org"), ("ttl", "20")],
    );
    dns.servers.insert("n".into(), "2001:DB8:0::1".into());
    let steps = [
        params("a", "203.0.113.255", Via::Scaleway, &[("zone", "fr-par-1")]),
        params("b", "203.0.113.8", Via::Scaleway, &[("zone", "nl-ams-1")]),
        params("c", "2001:db8::7", Via::Bgp, &[]),
        dns,
    ];
    let (mut text, mut configured) = (HEAD.to_owned(), Configured::default());
    for step in &steps {
        let next = add(configured.clone(), step).unwrap();
        text = crate::edit::edit(&text, &Shared::from(&configured).changes_to(&Shared::from(&next))).unwrap();
        assert_eq!(check(&text, &Context::default()).valid().unwrap().shared, Shared::from(&next), "{text}");
        configured = next;
    }
    assert_eq!(configured.providers[&Via::Scaleway].options["zone"], "fr-par-1");
    assert_eq!(configured.vips["b"].via_options["zone"], "nl-ams-1");
    assert_eq!(configured.vips["www"].record().unwrap(), "www.example.org");
    assert_eq!(configured.providers[&Via::Dns].servers["n"], "2001:db8::1");
    assert_eq!(add(configured, &steps[0]).unwrap_err().code, ErrorCode::AlreadyExists);
}

#[test]
fn wrong_settings_of_providers_are_named() {
    use FindingCode::*;
    for (text, expected) in [
        ("vips: [{name: a, ip: 203.0.113.7, via: hetzner-cloud}]", None),
        ("vips: [{name: a, ip: 203.0.113.7, via: hetzner}]", Some(NotAllowed)),
        ("vips: [{name: a, ip: 203.0.113.7, via: aws}]", Some(ProviderNeeds)),
        ("vips: [{name: a, ip: 203.0.113.7, via: ovh}]", Some(ProviderNeeds)),
        ("vips: [{name: a, ip: 203.0.113.7, record: a.example.org}]", Some(NotForType)),
        (
            "vips: [{name: a, record: a.b, via: cloudflare}]\nproviders: {cloudflare: {zone: b, servers: {n: 192.0.2.1}}}",
            None,
        ),
        (
            "vips: [{name: a, record: a.b, via: route53}]\nproviders: {route53: {zone_id: Z1}}",
            Some(ProviderNeeds),
        ),
        ("providers: {hetzner: {}}", Some(UnknownKey)),
        ("providers: {hetzner-cloud: {token: hush-hush}}", Some(UnknownKey)),
        ("providers: {hetzner-cloud: {api_url: api.example.org}}", Some(BadUrl)),
        ("providers: {hetzner-cloud: {servers: {a: 1, b: 1}}}", Some(DuplicateServer)),
        ("providers: {aws: {region: example.org/}}", Some(BadName)),
        ("providers: {dns: {servers: {a: host}}}", Some(BadAddress)),
        ("providers: {webhook: {assign_url: 'http://h/{{vip}}'}}", Some(BadPlaceholder)),
    ] {
        let found = check(&format!("{HEAD}{text}\n"), &Context::default()).findings;
        assert_eq!(found.iter().map(|it| it.code).collect::<Vec<_>>(), Vec::from_iter(expected), "{text}");
        assert!(!format!("{found:?}").contains("hush"), "{found:?}");
    }
}

#[test]
fn vips_that_a_provider_ties_get_one_constraint_and_a_file_without_it_gets_a_warning() {
    use FindingCode::{NeedsApart, NeedsGroup};
    let (v4, region) = (["203.0.113.1", "203.0.113.2", "203.0.113.3"], ("region", "eu"));
    let (v6, block) = (["2001:db8::1", "2001:db8::2", "2001:db8::3"], ("block", "203.0.113.0/29"));
    for (via, addresses, options, expected) in [
        (Via::Aws, v4, &[region][..], Some(NeedsApart)),
        (Via::Aws, v4, &[region, ("private_ips", "10.0.0.5")], Some(NeedsApart)),
        (Via::Aws, v4, &[region, ("kind", "secondary")], None),
        (Via::Outscale, v4, &[region], Some(NeedsApart)),
        (Via::Digitalocean, v4, &[], Some(NeedsApart)),
        (Via::Openstack, v4, &[("auth_url", "https://keystone.example")], Some(NeedsApart)),
        (Via::Ovh, v4, &[block], Some(NeedsGroup)),
        (Via::Ovh, v4, &[], None),
        (Via::HetznerRobot, v4, &[block], Some(NeedsGroup)),
        (Via::HetznerRobot, v6, &[], Some(NeedsGroup)),
        (Via::HetznerCloud, v6, &[], Some(NeedsGroup)),
        (Via::HetznerCloud, ["2001:db8:1::1", "2001:db8:2::1", "203.0.113.1"], &[], None),
        (Via::Scaleway, v6, &[("zone", "fr-par-1")], Some(NeedsGroup)),
    ] {
        let names = ["c", "a", "b"];
        let mut configured = Configured::default();
        for (name, address) in names.into_iter().zip(addresses) {
            let mut step = params(name, address, via, options);
            step.servers.insert("n".into(), "192.0.2.1".into());
            configured = add(configured, &step).unwrap();
        }
        let wanted = expected.map(|code| match (code, names.map(str::to_owned).to_vec()) {
            (NeedsGroup, resources) => Constraint::Group { resources, ordered: false },
            (_, resources) => Constraint::Apart { resources, strict: true },
        });
        assert_eq!(configured.constraints, Vec::from_iter(wanted), "{via} {options:?}");
        let findings = |configured: &Configured| {
            let text = crate::edit::edit(HEAD, &Shared::default().changes_to(&configured.into())).unwrap();
            check(&text, &Context::default()).findings.iter().map(|it| it.code).collect::<Vec<_>>()
        };
        assert_eq!(findings(&configured), []);
        configured.constraints.clear();
        assert_eq!(findings(&configured), Vec::from_iter(expected), "{via} {options:?}");
    }
}

#[test]
fn elastic_ips_on_different_private_addresses_may_share_a_node() {
    let step =
        |name, address, own| params(name, address, Via::Aws, &[("region", "eu"), ("private_ips", own)]);
    let first = add(Configured::default(), &step("a", "203.0.113.1", "10.0.0.5")).unwrap();
    assert_eq!(add(first, &step("b", "203.0.113.2", "10.0.0.6")).unwrap().constraints, []);
}
