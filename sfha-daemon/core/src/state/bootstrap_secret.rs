//! The secret of `sfha bootstrap`: `sfha-secret-` + base64url(expiry, key, checksum).
//!
//! It only protects the messages with which hosts find each other and pass on join tokens. No cluster stores it.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::Mac as _;
use sfha_proto::{ErrorCode, Failure};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::state::command::rfc3339;
use crate::state::token::mac_of;

const PREFIX: &str = "sfha-secret-";
const EXPIRY_BYTES: usize = 8;
pub const KEY_BYTES: usize = 32;
const CHECKSUM_BYTES: usize = 4;

/// Longest lifetime, in seconds: thirty days.
pub const MAX_LIFETIME_S: u64 = 30 * 86400;

pub struct BootstrapSecret {
    /// Unix time.
    pub expires: i64,
    key: Zeroizing<Vec<u8>>,
}

impl BootstrapSecret {
    #[must_use]
    pub fn new(random: &[u8; KEY_BYTES], expires: i64) -> Self {
        Self { expires, key: Zeroizing::new(random.to_vec()) }
    }

    fn content(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new([&self.expires.to_be_bytes()[..], &self.key].concat())
    }

    #[must_use]
    pub fn encode(&self) -> Zeroizing<String> {
        let content = self.content();
        let whole = Zeroizing::new([&content[..], &Sha256::digest(&*content)[..CHECKSUM_BYTES]].concat());
        Zeroizing::new(format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(&*whole)))
    }

    /// Ignores white space.
    ///
    /// # Errors
    /// `secret-damaged`.
    pub fn decode(text: &str) -> Result<Self, Failure> {
        let text: Zeroizing<String> = Zeroizing::new(text.split_whitespace().collect());
        let read = || {
            let bytes = Zeroizing::new(URL_SAFE_NO_PAD.decode(text.strip_prefix(PREFIX)?).ok()?);
            let (expiry, rest) = bytes.split_first_chunk::<EXPIRY_BYTES>()?;
            Some(Self::new(rest.first_chunk()?, i64::from_be_bytes(*expiry)))
        };
        read().filter(|secret| secret.encode() == text).ok_or_else(|| ErrorCode::SecretDamaged.into())
    }

    /// # Errors
    /// `secret-expired`.
    pub fn check_expiry(&self, now: i64) -> Result<(), Failure> {
        if self.expires <= now {
            return Err(Failure::new(ErrorCode::SecretExpired).with("expired", rfc3339(self.expires)));
        }
        Ok(())
    }

    /// The key of all hosts that have this secret, its expiry included, and the same options.
    #[must_use]
    pub fn key_for(&self, options: &str) -> Zeroizing<[u8; KEY_BYTES]> {
        let mac = mac_of(b"sfha-bootstrap-v1\0", options.as_bytes(), &self.content());
        Zeroizing::new(mac.finalize().into_bytes().into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(expires: i64) -> BootstrapSecret {
        BootstrapSecret::new(&[7; KEY_BYTES], expires)
    }

    #[test]
    fn only_a_whole_secret_is_read() {
        let text = secret(1000).encode();
        let read = BootstrapSecret::decode(&format!(" {}\r\n{}\n", &text[..30], &text[30..])).unwrap();
        assert_eq!(read.encode(), text);
        for at in 0..text.len() {
            let other = if &text[at..=at] == "A" { "B" } else { "A" };
            for damaged in [text[..at].to_owned(), format!("{}{other}{}", &text[..at], &text[at + 1..])] {
                assert!(BootstrapSecret::decode(&damaged).is_err(), "{damaged}");
            }
        }
    }

    #[test]
    fn a_secret_expires_and_cannot_be_prolonged() {
        assert_eq!(secret(1000).check_expiry(999), Ok(()));
        assert_eq!(secret(1000).check_expiry(1000).unwrap_err().code, ErrorCode::SecretExpired);
        assert_eq!(secret(1000).key_for("a"), secret(1000).key_for("a"));
        assert_ne!(secret(1000).key_for("a"), secret(2000).key_for("a"));
        assert_ne!(secret(1000).key_for("a"), secret(1000).key_for("b"));
    }
}
