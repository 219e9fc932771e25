//! Options and credential files as operators write them.

use sfha_providers::SECRET;

use crate::common::*;

#[test]
fn a_missing_option_is_named() {
    for account in CASES.into_iter().map(Account::new) {
        for key in [
            "api_url",
            "auth_url",
            "project",
            "zone",
            "zone_id",
            "region",
            "route_tables",
            "assign_url",
            "holder_url",
        ] {
            let mut vip = account.vip.clone();
            if vip.options.remove(key).is_some() && (vip.via, key) != (Via::Openstack, "region") {
                assert_eq!(vip.try_open().err(), Some(CarrierError::new(Kind::Setting, key)));
            }
        }
    }
}

#[test]
fn an_unusable_option_is_named() {
    for (case, key, value) in [
        ("hetzner-cloud", "api_url", "localhost:1/v1"),
        ("hetzner-cloud", "api_url", "http://127.0.0.1/v1?token=1"),
        ("hetzner-cloud", "api_url", "http://me:pass@127.0.0.1/v1"),
        ("hetzner-cloud", "network", "backend"),
        ("hetzner-robot", "block", "10.1.0.8/29"),
        ("ovh", "block", "10.1.0.8/29"),
        ("ovh-cloud", "project", "my project"),
        ("scaleway", "kind", "dedibox"),
        ("aws", "kind", "alias"),
        ("aws route", "route_tables", " , "),
        ("cloudflare", "record", "www.myexample.org"),
        ("cloudflare", "ttl", "5"),
        ("route53", "zone_id", "/hostedzone/Z1"),
        ("webhook", "method", "SEND"),
        ("webhook", "assign_url", "http://127.0.0.1/{{node}}"),
        ("webhook", "holder_url", "http://127.0.0.1/{{server}}"),
        ("webhook", "body_template", r#"{"ip": {{ip}}}"#),
    ] {
        let error = Account::new(case).vip.with(key, value).try_open().err();
        assert_eq!(error, Some(CarrierError::new(Kind::Setting, key)), "{value}");
    }
    for case in ["ovh v6", "ovh-cloud v6", "aws v6", "outscale v6", "digitalocean v6", "openstack v6"] {
        assert_eq!(kind(Account::new(case).vip.try_open()).err(), Some(Kind::NoSuchAddress));
    }
}

#[tokio::test]
async fn credentials_may_have_comments_blanks_and_windows_line_ends() {
    for Account { api, vip, old, .. } in CASES.into_iter().map(Account::held) {
        let text = format!("\u{feff}# for sfha\n\n{}\n; end", api.secret()).replace('\n', " \r\n\t");
        assert_eq!(vip.with_secret(&text).routed().await, at(&old));
    }
}

#[tokio::test]
async fn the_default_profile_is_used_and_not_mixed_with_others() {
    let other = "aws_access_key_id=A\naws_secret_access_key=B\naws_session_token=C\napplication_key=D";
    for Account { api, vip, old, .. } in ["aws", "ovh"].map(Account::held) {
        let text = format!("[before]\n{other}\n{}\n[after]\n{other}", api.secret());
        assert_eq!(vip.with_secret(&text).routed().await, at(&old));
        let ambiguous = vip.with_secret(&format!("[one]\n{other}\n[two]\n{other}"));
        assert_eq!(kind(ambiguous.try_open()).err(), Some(Kind::Credentials));
    }
}

#[test]
fn unusable_credentials_are_refused_and_not_quoted() {
    for Account { vip, .. } in CASES.into_iter().map(Account::new) {
        let error = vip.with_secret(&format!("my token is {SECRET}")).try_open().err().unwrap();
        assert_eq!(error.kind, Kind::Credentials);
        assert!(!error.detail.contains(SECRET));
        let optional = matches!(vip.via, Via::Aws | Via::Route53 | Via::Webhook);
        assert_eq!(Vip { secret: None, ..vip }.try_open().is_ok(), optional);
    }
}
