//! The three datagrams between two hosts: a question, its answer and, from a member, an offer.
//!
//! They are Noise_NNpsk0 (noiseprotocol.org), with a key from the secret and the options. An answer is valid for one
//! question only, and a secret that leaks later does not decrypt an offer.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sfha_core::state::bootstrap_secret::KEY_BYTES;
use sfha_proto::{Secret, secret};
use snow::{Builder, HandshakeState, TransportState};
use zeroize::Zeroizing;

const PATTERN: &str = "Noise_NNpsk0_25519_ChaChaPoly_BLAKE2s";

/// Longer datagrams are cut off, and so invalid. A token has about 700 bytes.
pub const MAX_DATAGRAM: usize = 2048;

/// Begins a question, to tell a host with another secret from other traffic.
const QUESTION_MARK: &[u8] = b"sfha bootstrap 1";

pub type Key = Zeroizing<[u8; KEY_BYTES]>;

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// Position of the receiver among the hosts. Behind NAT, it has no other way to know.
    pub to: usize,
    pub from_member: bool,
}

/// "I have no cluster."
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The name that the node will have.
    pub name: String,
    /// Only one member is asked for a token, since each reserves an address.
    pub wants_offer: bool,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Offer {
    Token(#[serde(serialize_with = "secret::reveal")] Secret<String>),
    /// The cluster has this node for the host.
    Known(String),
}

/// A question that was sent.
pub struct Asked(HandshakeState);

/// A question that was read.
pub struct Heard(HandshakeState);

/// A question that was answered.
pub struct Answered(TransportState);

fn builder(key: &Key) -> Option<Builder<'_>> {
    Builder::new(PATTERN.parse().ok()?).psk(0, key).ok()
}

fn seal(
    message: &impl Serialize,
    write: impl FnOnce(&[u8], &mut [u8]) -> Result<usize, snow::Error>,
) -> Option<Vec<u8>> {
    let mut datagram = vec![0; MAX_DATAGRAM];
    let length = write(&Zeroizing::new(serde_json::to_vec(message).ok()?), &mut datagram).ok()?;
    datagram.truncate(length);
    Some(datagram)
}

fn open<T: DeserializeOwned>(read: impl FnOnce(&mut [u8]) -> Result<usize, snow::Error>) -> Option<T> {
    let mut plain = Zeroizing::new(vec![0; MAX_DATAGRAM]);
    let length = read(&mut plain).ok()?;
    serde_json::from_slice(&plain[..length]).ok()
}

pub fn ask(key: &Key, question: &Question) -> Option<(Asked, Vec<u8>)> {
    let mut noise = builder(key)?.build_initiator().ok()?;
    let sealed = seal(question, |plain, out| noise.write_message(plain, out))?;
    Some((Asked(noise), [QUESTION_MARK, &sealed].concat()))
}

pub fn is_question(datagram: &[u8]) -> bool {
    datagram.starts_with(QUESTION_MARK)
}

pub fn hear(key: &Key, datagram: &[u8]) -> Option<(Heard, Question)> {
    let sealed = datagram.strip_prefix(QUESTION_MARK)?;
    let mut noise = builder(key)?.build_responder().ok()?;
    let question = open(|plain| noise.read_message(sealed, plain))?;
    Some((Heard(noise), question))
}

impl Heard {
    pub fn answer(mut self, answer: &Answer) -> Option<(Answered, Vec<u8>)> {
        let datagram = seal(answer, |plain, out| self.0.write_message(plain, out))?;
        Some((Answered(self.0.into_transport_mode().ok()?), datagram))
    }
}

impl Asked {
    /// Any other datagram leaves the question open.
    pub fn read(&mut self, datagram: &[u8]) -> Option<Answer> {
        open(|plain| self.0.read_message(datagram, plain))
    }

    /// After [`Self::read`] has succeeded.
    pub fn offer(self, offer: &Offer) -> Option<Vec<u8>> {
        let mut noise = self.0.into_transport_mode().ok()?;
        seal(offer, |plain, out| noise.write_message(plain, out))
    }
}

impl Answered {
    pub fn read(&mut self, datagram: &[u8]) -> Option<Offer> {
        open(|plain| self.0.read_message(datagram, plain))
    }
}
