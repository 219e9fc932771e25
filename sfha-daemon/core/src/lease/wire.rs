//! Asks and votes as datagrams. A late or repeated one can only lengthen a promise.
//!
//! ```json
//! {"lease":{"ask":{"from":1,"to":2,"ticket":{"issuer":77,"round":3},"sent":3601200000,"profile":"lan","config":3}},"proof":"…"}
//! ```

use serde::{Deserialize, Serialize};

use super::Datagram;
use crate::state::token::{is_proven, prove};

#[derive(Serialize, Deserialize)]
struct Form {
    lease: Datagram,
    proof: String,
}

impl Datagram {
    /// Tells them from the other datagrams on the same port, without parsing.
    pub const PREFIX: &[u8] = br#"{"lease":"#;

    /// Serialises the datagram, with a proof for members with the same secret.
    #[must_use]
    pub fn encode(&self, secret: &[u8]) -> Vec<u8> {
        serde_json::to_vec(&Form { lease: *self, proof: prove(&self.text(), secret) }).unwrap_or_default()
    }

    /// `None` if it is malformed or was not made with this secret.
    #[must_use]
    pub fn parse(bytes: &[u8], secret: &[u8]) -> Option<Self> {
        let Form { lease, proof } = serde_json::from_slice(bytes).ok()?;
        is_proven(&lease.text(), &proof, secret).then_some(lease)
    }

    /// The text that is proven.
    fn text(&self) -> String {
        format!("lease {}", serde_json::to_string(self).unwrap_or_default())
    }
}
