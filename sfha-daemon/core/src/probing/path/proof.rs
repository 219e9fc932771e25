//! Proves that a daemon of the cluster has sent a probe or an answer: any user of a member's host can send from its
//! address.
//!
//! ```json
//! {"v":1,"k":"a","q":17,"t":1763840001234567,"s":1763840001235101,"proof":"…"}
//! ```
//!
//! The proof is made with the cluster's secret, comes last, and covers the sender, the receiver and all bytes before
//! it.

use super::wire::{Datagram, MAX_DATAGRAM, Malformed};
use crate::ids::NodeId;
use crate::state::token::{is_proven, prove};

const FIELD: &[u8] = b",\"proof\":\"";
const END: &[u8] = b"\"}";

/// Length of an HMAC-SHA256 in base64url.
const PROOF_LENGTH: usize = 43;

/// Bytes that a proof adds to a datagram.
pub(super) const LENGTH: usize = FIELD.len() + PROOF_LENGTH + END.len() - 1;

/// The ends of a datagram's way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    pub from: NodeId,
    pub to: NodeId,
}

impl Ends {
    /// Serialises a datagram with its proof.
    #[must_use]
    pub fn seal(self, datagram: &Datagram, secret: &[u8]) -> Vec<u8> {
        let mut content = datagram.encode();
        // The closing brace.
        content.pop();
        let proof = prove(&self.text(std::str::from_utf8(&content).unwrap_or_default()), secret);
        [&content, FIELD, proof.as_bytes(), END].concat()
    }

    /// Parses a received datagram that has a valid proof.
    ///
    /// # Errors
    /// [`Malformed`].
    pub fn open(self, bytes: &[u8], secret: &[u8]) -> Result<Datagram, Malformed> {
        if bytes.len() > MAX_DATAGRAM {
            return Err(Malformed::TooLong);
        }
        if !self.is_proven(bytes, secret) {
            return Err(Malformed::Unproven);
        }
        Datagram::parse(bytes)
    }

    fn is_proven(self, bytes: &[u8], secret: &[u8]) -> bool {
        let split = || {
            let (content, proof) = bytes.strip_suffix(END)?.split_last_chunk::<PROOF_LENGTH>()?;
            Some((std::str::from_utf8(content.strip_suffix(FIELD)?).ok()?, std::str::from_utf8(proof).ok()?))
        };
        split().is_some_and(|(content, proof)| is_proven(&self.text(content), proof, secret))
    }

    /// The text that is proven.
    fn text(self, content: &str) -> String {
        format!("probe {} {} {content}", self.from, self.to)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::wire::Kind;
    use super::*;

    const SECRET: &[u8] = b"secret";
    const ENDS: Ends = Ends { from: 2, to: 5 };

    fn answer() -> Datagram {
        let (number, stamp, answered_at) = (17, 1_763_840_001_234_567, Some(1_763_840_001_235_101));
        Datagram {
            kind: Kind::Answer,
            number,
            stamp,
            answered_at,
            report: Vec::new(),
            local: None,
            neighbours: [].into(),
        }
    }

    #[test]
    fn the_format_is_the_documented_one() {
        let text = String::from_utf8(ENDS.seal(&answer(), SECRET)).unwrap();
        let content = r#"{"v":1,"k":"a","q":17,"t":1763840001234567,"s":1763840001235101,"proof":""#;
        assert!(text.starts_with(content), "{text}");
        assert_eq!(text.len(), answer().encode().len() + LENGTH);
    }

    #[test]
    fn a_probe_counts_for_one_sender_and_one_receiver_of_one_cluster() {
        let bytes = ENDS.seal(&answer(), SECRET);
        assert_eq!(ENDS.open(&bytes, SECRET), Ok(answer()));
        assert_eq!(ENDS.open(&answer().encode(), SECRET), Err(Malformed::Unproven));
        for (from, to, secret) in [(3, 5, SECRET), (2, 4, SECRET), (5, 2, SECRET), (2, 5, &b"another"[..])] {
            assert_eq!(Ends { from, to }.open(&bytes, secret), Err(Malformed::Unproven));
        }
        let text = String::from_utf8(bytes).unwrap();
        for (old, new) in [("17,", "18,"), ("234567", "234568"), ("235101", "235102"), ("\"a\"", "\"p\"")] {
            let changed = text.replace(old, new);
            assert_ne!(changed, text);
            assert_eq!(ENDS.open(changed.as_bytes(), SECRET), Err(Malformed::Unproven), "{changed}");
        }
    }

    proptest! {
        #[test]
        fn no_input_causes_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..1300)) {
            prop_assert!(ENDS.open(&bytes, SECRET).is_err());
        }
    }
}
