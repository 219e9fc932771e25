//! Answers of providers and of their metadata services, through every call of every driver: nothing panics, ids and
//! tickets have no control characters, and errors have neither these nor the secret.
//!
//! The first line of an input is `VIA SERVER VARIANT...`. Each further line answers one request: `STATUS BODY`.
#![no_main]

use std::sync::Arc;

use futures_util::FutureExt as _;
use libfuzzer_sys::fuzz_target;
use sfha_carriers::fuzzing::open_scripted;
use sfha_carriers::{Answer, Memory, Setup};
use sfha_proto::carrier::{Options, Progress, Routed, Via};

const SECRET: &str = "5ec2e7";

/// The options that the drivers require. Each ignores those of the others.
const OPTIONS: [(&str, &str); 11] = [
    ("api_url", "http://api.invalid"),
    ("metadata_url", "http://metadata.invalid"),
    ("assign_url", "http://api.invalid/{{ip}}/{{server}}"),
    ("holder_url", "http://api.invalid/{{ip}}"),
    ("region", "eu-west-2"),
    ("zone", "fr-par-1"),
    ("project", "1"),
    ("auth_url", "http://auth.invalid"),
    ("record", "www.fr-par-1"),
    ("zone_id", "Z1"),
    ("route_tables", "rtb-0000000a, rtb-0000000b"),
];

/// More than the steps of any move.
const MAX_POLLS: usize = 4;

fn token_file(via: Via) -> String {
    let keys: &[&str] = match via {
        Via::HetznerRobot => &["user", "password"],
        Via::Ovh | Via::OvhCloud => &["application_key", "application_secret", "consumer_key"],
        Via::Openstack => &["application_credential_id", "application_credential_secret"],
        Via::Aws | Via::Route53 => &["aws_access_key_id", "aws_secret_access_key"],
        Via::Outscale => &["access_key", "secret_key"],
        Via::Webhook => return format!("Authorization: Bearer {SECRET}"),
        _ => return SECRET.to_owned(),
    };
    keys.iter().map(|key| format!("{key}={SECRET}\n")).collect()
}

fn setup<'a>(via: Via, variants: impl Iterator<Item = &'a str>) -> Setup {
    let mut options: Options = OPTIONS.into_iter().map(|(key, value)| (key.into(), value.into())).collect();
    let (mut address, mut secret) = ([10, 1, 0, 5].into(), Some(token_file(via).into()));
    for variant in variants {
        let mut set = |key: &str, value: &str| drop(options.insert(key.into(), value.into()));
        match variant {
            "v6" => address = [0x2001, 0xdb8, 0xf, 0, 0, 0, 0, 5].into(),
            "role" => secret = None,
            "alias" => set("network", "4711"),
            "block" => set("block", "10.1.0.0/29"),
            "json" => set("holder_path", "server.id"),
            kind => set("kind", kind),
        }
    }
    Setup {
        via,
        name: "web".to_owned(),
        address,
        options,
        secret,
        rivals: Vec::new(),
        memory: Memory::default(),
        may_change: Arc::new(|| true),
    }
}

fn parse_answer(line: &[u8]) -> (u16, Vec<u8>) {
    let (status, body) = line.split_at(line.len().min("200 ".len()));
    (String::from_utf8_lossy(status).trim().parse().unwrap_or(200), body.to_vec())
}

fn assert_printable(text: &str) {
    assert!(!text.contains(char::is_control), "{text:?}");
}

fn finish<T>(call: Answer<'_, T>, hides_secret: bool) -> Option<T> {
    let outcome = call.now_or_never().expect("no call waits without a network");
    if let Err(error) = &outcome {
        assert_printable(&error.detail);
        assert!(!(hides_secret && error.detail.contains(SECRET)), "{error:?}");
    }
    outcome.ok()
}

fuzz_target!(|bytes: &[u8]| {
    let mut lines = bytes.split(|byte| *byte == b'\n');
    let first = String::from_utf8_lossy(lines.next().unwrap_or_default());
    let mut words = first.split(|c: char| !c.is_ascii_graphic());
    let (Some(Ok(via)), Some(server)) = (words.next().map(str::parse), words.next()) else { return };
    let setup = setup(via, words);
    // A driver need not hide a secret that it was not given, or that is also the id of the server.
    let hides_secret = setup.secret.is_some() && !server.contains(SECRET);
    let Ok(driver) = open_scripted(setup, lines.map(parse_answer).collect()) else { return };

    assert_printable(&finish(driver.own_server(), hides_secret).unwrap_or_default());
    finish(driver.check_server(server), hides_secret);
    let routed = finish(driver.routed(), hides_secret).unwrap_or(Routed::Nowhere);
    if let Routed::To(holder) = &routed {
        assert_printable(holder);
    }
    let mut progress = finish(driver.assign(server, &routed), hides_secret);
    for _ in 0..MAX_POLLS {
        let Some(Progress::Running(ticket)) = progress else { break };
        assert_printable(&ticket);
        progress = finish(driver.poll(&ticket), hides_secret);
    }
});
