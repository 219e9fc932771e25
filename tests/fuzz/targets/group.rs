//! Frames from a member of Corosync's group: they result in messages of a limited size or none, and a valid message
//! can be serialised and parsed again.
#![no_main]

use libfuzzer_sys::fuzz_target;
use sfha_core::GroupMessage;
use sfha_daemon::io::corosync::{MAX_PAYLOAD_BYTES, RingId, reassemble};

fuzz_target!(|bytes: &[u8]| {
    // Each frame is preceded by its length.
    let mut frames = Vec::new();
    let mut rest = bytes;
    while let Some((length, after)) = rest.split_first_chunk::<2>() {
        let length = usize::from(u16::from_le_bytes(*length)).min(after.len());
        frames.push(&after[..length]);
        rest = &after[length..];
    }
    for payload in reassemble(RingId { node: 1, seq: 4 }, &frames) {
        assert!(payload.len() <= MAX_PAYLOAD_BYTES);
        if let Ok(message) = serde_json::from_slice::<GroupMessage>(&payload) {
            let again = serde_json::to_vec(&message).expect("a parsed message can be serialised");
            assert_eq!(serde_json::from_slice::<GroupMessage>(&again).ok().as_ref(), Some(&message));
        }
    }
});
