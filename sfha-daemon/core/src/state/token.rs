//! The join token: `sfha-join://` + base64url(JSON), signed with the cluster's secret.
//!
//! It contains the one-time private key for the tunnel to the initiator, and nothing that is valid for longer than
//! the invite. Only members can check the signature; the checksum lets the joining node detect a truncated or
//! mistyped token before it changes anything.

use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use sfha_proto::{ErrorCode, Failure, Secret, secret};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::state::command::rfc3339;

pub const PREFIX: &str = "sfha-join://";

/// Maximum length of a token, in bytes.
pub const MAX_LENGTH: usize = 4096;

/// Content of a token without its secrets. This is what is signed, and what `sfha join` shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Claims {
    pub cluster: String,
    pub initiator: Initiator,
    /// `None` for a cluster on the LAN.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mesh: Option<MeshClaims>,
    /// RFC 3339.
    pub expires: String,
    pub invite: String,
}

/// The node that admits the new node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Initiator {
    pub name: String,
    /// Base64.
    pub public_key: String,
    /// `HOST:PORT`: UDP in a mesh, TCP on a LAN.
    pub endpoint: String,
    /// Address in the mesh, or on the LAN.
    pub ip: IpAddr,
}

/// Mesh settings for the new node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MeshClaims {
    pub network: IpNet,
    /// Address reserved for the new node.
    pub assigned_ip: IpAddr,
    pub port: u16,
    /// MTU of the interface, in bytes.
    pub mtu: u32,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Token {
    #[serde(flatten)]
    pub claims: Claims,
    /// Private half of the one-time key, base64.
    #[serde(serialize_with = "secret::reveal")]
    pub invite_key: Secret<String>,
    /// HMAC-SHA256 of the claims with the cluster's secret, base64url.
    pub signature: String,
    /// First 8 hexadecimal digits of the SHA-256 of the fields above.
    pub checksum: String,
    /// Always true: the initiator's daemon authenticates itself. Without it, an older joining node would accept any
    /// server. The checksum leaves it out.
    #[serde(default)]
    pub channel: bool,
    /// Members that admit the new node if the initiator cannot be reached. The checksum leaves them out, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<OtherMember>,
}

/// Its address in the mesh, its public key and its endpoint. A list keeps the token short.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherMember(pub IpAddr, pub String, pub String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Token").field("claims", &self.claims).finish_non_exhaustive()
    }
}

/// Signs claims: HMAC-SHA256 (RFC 2104) of their JSON, base64url.
#[must_use]
pub fn sign(claims: &Claims, secret: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(mac(claims, secret).finalize().into_bytes())
}

/// Checks a signature, in constant time.
#[must_use]
pub fn verify(claims: &Claims, signature: &str, secret: &[u8]) -> bool {
    URL_SAFE_NO_PAD
        .decode(signature)
        .is_ok_and(|signature| mac(claims, secret).verify_slice(&signature).is_ok())
}

fn mac(claims: &Claims, secret: &[u8]) -> Hmac<Sha256> {
    mac_of(b"sfha-join-v1\0", &serde_json::to_vec(claims).unwrap_or_default(), secret)
}

pub(super) fn mac_of(purpose: &[u8], text: &[u8], secret: &[u8]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(secret).expect("HMAC takes keys of any length");
    mac.update(purpose);
    mac.update(text);
    mac
}

/// Proves to another member that a request comes from a daemon of this cluster. Any user of a member's host can send
/// requests from its address, but cannot read the cluster's secret.
#[must_use]
pub fn prove(request: &str, secret: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(mac_of(b"sfha-request-v1\0", request.as_bytes(), secret).finalize().into_bytes())
}

/// Checks the proof of a request, in constant time.
#[must_use]
pub fn is_proven(request: &str, proof: &str, secret: &[u8]) -> bool {
    let mac = mac_of(b"sfha-request-v1\0", request.as_bytes(), secret);
    URL_SAFE_NO_PAD.decode(proof).is_ok_and(|proof| mac.verify_slice(&proof).is_ok())
}

impl Token {
    #[must_use]
    pub fn new(claims: Claims, invite_key: Secret<String>, secret: &[u8]) -> Self {
        let signature = sign(&claims, secret);
        let mut token = Self {
            claims,
            invite_key,
            signature,
            checksum: String::new(),
            channel: true,
            others: Vec::new(),
        };
        token.checksum = token.sum();
        token
    }

    /// Names as many of these members as fit into a text of `length` bytes.
    #[must_use]
    pub fn with_others(mut self, others: Vec<OtherMember>, length: usize) -> Self {
        self.others = others;
        while self.encode().len() > length && self.others.pop().is_some() {}
        self
    }

    fn sum(&self) -> String {
        let mut digest = Sha256::new();
        digest.update(serde_json::to_vec(&self.claims).unwrap_or_default());
        digest.update(self.invite_key.reveal());
        digest.update(&self.signature);
        digest.finalize().iter().take(4).map(|byte| format!("{byte:02x}")).collect()
    }

    /// The text that is given to the new node; a secret.
    #[must_use]
    pub fn encode(&self) -> Zeroizing<String> {
        let json = Zeroizing::new(serde_json::to_vec(self).unwrap_or_default());
        Zeroizing::new(format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(&*json)))
    }

    /// Parses a token, ignoring white space around and inside it, such as line breaks added by a mail client.
    ///
    /// # Errors
    /// `token-damaged`, with the reason.
    pub fn decode(text: &str) -> Result<Self, Failure> {
        let damaged = |reason: &str| Failure::new(ErrorCode::TokenDamaged).with("reason", reason);
        let text: Zeroizing<String> = Zeroizing::new(text.split_whitespace().collect());
        let body = text.strip_prefix(PREFIX).ok_or_else(|| damaged("prefix"))?;
        if text.len() > MAX_LENGTH {
            return Err(damaged("length"));
        }
        let body = body.trim_end_matches('=');
        let json = Zeroizing::new(URL_SAFE_NO_PAD.decode(body).map_err(|_| damaged("encoding"))?);
        let token: Self = serde_json::from_slice(&json).map_err(|_| damaged("json"))?;
        if token.checksum != token.sum() {
            return Err(damaged("checksum"));
        }
        if !token.channel {
            return Err(damaged("channel"));
        }
        Ok(token)
    }

    /// Refuses an expired token.
    ///
    /// # Errors
    /// `token-expired`, or `token-damaged` if the expiry cannot be parsed.
    pub fn check_expiry(&self, now: i64) -> Result<(), Failure> {
        let damaged =
            || Failure::new(ErrorCode::TokenDamaged).with("reason", "field").with("field", "expires");
        let expires: jiff::Timestamp = self.claims.expires.parse().map_err(|_| damaged())?;
        if expires.as_second() <= now {
            return Err(Failure::new(ErrorCode::TokenExpired).with("expired", rfc3339(expires.as_second())));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_token_names_the_members_that_fit_and_keeps_the_checksum_of_older_versions() {
        let members = |host: &str| {
            vec![OtherMember([10, 100, 0, 2].into(), "k".repeat(44), format!("{host}:51820")); 15]
        };
        let all = token().with_others(members("203.113.123.123"), MAX_LENGTH);
        assert_eq!((all.others.len(), &all.checksum), (15, &token().checksum));
        let some = token().with_others(members(&"h".repeat(250)), MAX_LENGTH);
        assert!((1..15).contains(&Token::decode(&some.encode()).unwrap().others.len()));
    }

    fn token() -> Token {
        let claims = Claims {
            cluster: "prod".into(),
            initiator: Initiator {
                name: "node1".into(),
                public_key: "AAAA".into(),
                endpoint: "192.0.2.1:51820".into(),
                ip: "10.100.0.1".parse().unwrap(),
            },
            mesh: Some(MeshClaims {
                network: "10.100.0.0/24".parse().unwrap(),
                assigned_ip: "10.100.0.2".parse().unwrap(),
                port: 51820,
                mtu: 1420,
            }),
            expires: rfc3339(1_800_000_000),
            invite: "k7".into(),
        };
        Token::new(claims, "c2VjcmV0".into(), b"cluster secret")
    }

    #[test]
    fn a_proof_is_valid_for_one_request_in_one_cluster() {
        let proof = prove("a", b"secret");
        assert!(is_proven("a", &proof, b"secret"));
        assert!(!is_proven("b", &proof, b"secret") && !is_proven("a", &proof, b"other"));
        assert!(!is_proven("a", "", b"secret") && !is_proven("a", "!", b"secret"));
    }

    #[test]
    fn a_token_can_be_parsed_despite_added_line_breaks() {
        let text = token().encode();
        assert!(text.starts_with("sfha-join://"));
        assert_eq!(Token::decode(&text).unwrap(), token());
        let (head, tail) = text.split_at(40);
        assert_eq!(Token::decode(&format!("  {head}\r\n {tail}\n")).unwrap(), token());
    }

    #[test]
    fn the_json_has_the_documented_fields() {
        let json = serde_json::to_value(token()).unwrap();
        for pointer in [
            "/cluster",
            "/initiator/name",
            "/initiator/publicKey",
            "/initiator/endpoint",
            "/mesh/network",
            "/mesh/assignedIp",
            "/mesh/port",
            "/expires",
            "/signature",
        ] {
            assert!(json.pointer(pointer).is_some(), "{pointer}");
        }
    }

    #[test]
    fn a_signature_is_valid_for_one_cluster_and_its_claims() {
        let token = token();
        assert!(verify(&token.claims, &token.signature, b"cluster secret"));
        assert!(!verify(&token.claims, &token.signature, b"another secret"));
        let mut other = token.claims.clone();
        other.mesh.as_mut().unwrap().assigned_ip = "10.100.0.3".parse().unwrap();
        assert!(!verify(&other, &token.signature, b"cluster secret"));
    }

    #[test]
    fn a_token_whose_channel_is_missing_or_changed_is_refused() {
        let json = serde_json::to_string(&token()).unwrap();
        for (channel, reason) in [
            (r#","channel":true"#, None),
            ("", Some("channel")),
            (r#","channel":false"#, Some("channel")),
            (r#","chbnnel":true"#, Some("channel")),
            (r#","channel":null"#, Some("json")),
        ] {
            let body = URL_SAFE_NO_PAD.encode(json.replace(r#","channel":true"#, channel));
            let expected = reason.map(|it| Failure::new(ErrorCode::TokenDamaged).with("reason", it));
            assert_eq!(Token::decode(&format!("{PREFIX}{body}")).err(), expected, "{channel}");
        }
    }

    #[test]
    fn an_expired_token_is_refused() {
        assert!(token().check_expiry(1_799_999_999).is_ok());
        assert_eq!(token().check_expiry(1_800_000_000).unwrap_err().code, ErrorCode::TokenExpired);
    }

    #[test]
    fn secrets_are_not_in_debug_output() {
        let shown = format!("{:?} {:?}", token(), token().invite_key);
        assert!(!shown.contains("c2VjcmV0") && !shown.contains(&token().signature));
    }

    proptest! {
        #[test]
        fn a_truncated_or_changed_token_is_detected(at in 0usize..400, change in any::<u8>(), cut in any::<bool>()) {
            let text = token().encode();
            let at = at % text.len();
            let mut bytes = text.as_bytes().to_vec();
            if cut { bytes.truncate(at) } else { bytes[at] ^= change }
            if let Ok(changed) = String::from_utf8(bytes)
                && let Ok(read) = Token::decode(&changed)
            {
                prop_assert_eq!(read, token());
            }
        }

        #[test]
        fn no_input_causes_a_panic(text in ".*") {
            let _ = Token::decode(&format!("sfha-join://{text}"));
            let _ = Token::decode(&text);
        }
    }
}
