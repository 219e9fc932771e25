//! Join tokens and the secrets of `sfha bootstrap`: parsing never panics, and a valid token can be encoded and decoded again.
#![no_main]

use libfuzzer_sys::fuzz_target;
use sfha_core::state::bootstrap_secret::BootstrapSecret;
use sfha_core::state::token::{MAX_LENGTH, Token, verify};

fuzz_target!(|text: &str| {
    if let Ok(token) = Token::decode(text) {
        assert_eq!(Token::decode(&token.encode()).as_ref(), Ok(&token));
        let _ = token.check_expiry(0);
        assert!(!verify(&token.claims, &token.signature, b"another cluster's secret"));
    }
    if let Ok(secret) = BootstrapSecret::decode(text) {
        let _ = secret.check_expiry(0);
        assert_eq!(*secret.encode(), text.split_whitespace().collect::<String>());
    }
    // The token's content directly, since random changes rarely have a valid checksum.
    if let Ok(token) = serde_json::from_str::<Token>(text) {
        let whole = Token::new(token.claims, token.invite_key.reveal().as_str().into(), b"secret");
        let encoded = whole.encode();
        if encoded.len() > MAX_LENGTH {
            assert!(Token::decode(&encoded).is_err());
        } else {
            assert_eq!(Token::decode(&encoded).as_ref(), Ok(&whole));
        }
        assert!(verify(&whole.claims, &whole.signature, b"secret"));
    }
});
