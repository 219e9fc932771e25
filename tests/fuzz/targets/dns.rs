//! Answers of a DNS server: parsing never panics, and no answer is accepted without the key.
#![no_main]

use std::sync::Arc;

use libfuzzer_sys::fuzz_target;
use sfha_carriers::Setup;
use sfha_carriers::fuzzing::read_dns_answer;
use sfha_proto::carrier::Via;

const OPTIONS: [(&str, &str); 3] =
    [("server", "ns.invalid"), ("zone", "example.test"), ("record", "vip.example.test")];

fuzz_target!(|bytes: &[u8]| {
    let setup = Setup {
        via: Via::Dns,
        name: "web".to_owned(),
        address: [0; 4].into(),
        options: OPTIONS.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        secret: Some("hmac-sha256:sfha:c2ZoYSBmdXp6aW5n".into()),
        rivals: Vec::new(),
        memory: Default::default(),
        may_change: Arc::new(|| true),
    };
    let (is_accepted, addresses) = read_dns_answer(setup, &[], bytes).expect("valid settings");
    assert!(!is_accepted);
    // The shortest address record has 15 bytes.
    assert!(addresses.len() <= bytes.len() / 15);
});
