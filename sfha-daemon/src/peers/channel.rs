//! An encrypted connection over TCP between two daemons that have authenticated each other. In a mesh it runs inside
//! the tunnel, since an address there identifies a machine, not a program.
//!
//! Noise_IK_25519_ChaChaPoly_BLAKE2s (noiseprotocol.org, revision 34): WireGuard uses the same handshake and the same
//! type of keys. The client knows the server's public key, and the server learns and authenticates the client's key.
//! Each Noise message is preceded by its length in two bytes. A message of the API is split into Noise messages, the
//! first of which begins with the total length in four bytes.

use std::io;

use snow::{Builder, HandshakeState, TransportState};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use zeroize::Zeroizing;

use crate::io::wireguard::{PrivateKey, PublicKey};

const PATTERN: &str = "Noise_IK_25519_ChaChaPoly_BLAKE2s";

/// Must be the same on both sides, in a mesh as on a LAN.
const PROLOGUE: &[u8] = b"sfha lan 1";

/// Maximum length of a Noise message, in bytes (§ 3).
pub(super) const MAX_NOISE_BYTES: usize = 65535;

/// Length of the authentication tag of each message.
const TAG_BYTES: usize = 16;

/// Length of the field with the length of a message of the API.
const LENGTH_BYTES: usize = 4;

/// Maximum length of a handshake message without payload: ephemeral key, static key and two tags.
const MAX_HANDSHAKE_BYTES: usize = 32 + 32 + TAG_BYTES + TAG_BYTES;

/// An open connection.
pub struct Channel<S> {
    stream: S,
    noise: TransportState,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Channel<S> {
    /// Opens a connection as client to the owner of the key `other`.
    ///
    /// # Errors
    /// The server has another key, rejects the client, or the connection was lost.
    pub async fn ask(mut stream: S, own: &PrivateKey, other: &PublicKey) -> io::Result<Self> {
        let builder = builder(own)?.remote_public_key(&other.0).map_err(invalid)?;
        let mut noise = builder.build_initiator().map_err(invalid)?;
        write_handshake(&mut stream, &mut noise).await?;
        read_handshake(&mut stream, &mut noise).await?;
        Ok(Self { stream, noise: noise.into_transport_mode().map_err(invalid)? })
    }

    /// Accepts a connection as server. Returns the client's key.
    ///
    /// # Errors
    /// The client does not know this node's public key, or the connection was lost.
    pub async fn answer(mut stream: S, own: &PrivateKey) -> io::Result<(Self, PublicKey)> {
        let mut noise = builder(own)?.build_responder().map_err(invalid)?;
        read_handshake(&mut stream, &mut noise).await?;
        let key = noise.get_remote_static().and_then(|key| key.try_into().ok()).map(PublicKey);
        let key = key.ok_or(io::ErrorKind::InvalidData)?;
        write_handshake(&mut stream, &mut noise).await?;
        Ok((Self { stream, noise: noise.into_transport_mode().map_err(invalid)? }, key))
    }

    pub(super) fn into_parts(self) -> (S, TransportState) {
        (self.stream, self.noise)
    }

    /// Sends a message.
    pub async fn send(&mut self, message: &[u8]) -> io::Result<()> {
        let length = u32::try_from(message.len()).map_err(invalid)?;
        let mut whole = Zeroizing::new(Vec::with_capacity(LENGTH_BYTES + message.len()));
        whole.extend(length.to_be_bytes());
        whole.extend(message);
        let mut encrypted = vec![0; MAX_NOISE_BYTES];
        for part in whole.chunks(MAX_NOISE_BYTES - TAG_BYTES) {
            let length = self.noise.write_message(part, &mut encrypted).map_err(invalid)?;
            write(&mut self.stream, &encrypted[..length]).await?;
        }
        self.stream.flush().await
    }

    /// Receives a message of at most `limit` bytes.
    ///
    /// # Errors
    /// `InvalidData` if the message is longer or was modified; the errors of the stream.
    pub async fn receive(&mut self, limit: usize) -> io::Result<Zeroizing<Vec<u8>>> {
        let mut message = Zeroizing::new(Vec::new());
        let max_part = MAX_NOISE_BYTES.min(LENGTH_BYTES + limit + TAG_BYTES);
        let mut expected = None;
        while expected.is_none_or(|expected| message.len() < expected) {
            let encrypted = read(&mut self.stream, max_part).await?;
            let mut part = Zeroizing::new(vec![0; encrypted.len()]);
            let length = self.noise.read_message(&encrypted, &mut part).map_err(invalid)?;
            let mut text = &part[..length];
            if expected.is_none() {
                let (head, rest) = text.split_first_chunk().ok_or(io::ErrorKind::InvalidData)?;
                let length = usize::try_from(u32::from_be_bytes(*head)).map_err(invalid)?;
                if length > limit {
                    return Err(io::ErrorKind::InvalidData.into());
                }
                // Reserve once: growing would leave copies of secrets in memory.
                message.reserve_exact(length);
                (expected, text) = (Some(length), rest);
            }
            if text.len() > expected.unwrap_or_default() - message.len() {
                return Err(io::ErrorKind::InvalidData.into());
            }
            message.extend(text);
        }
        Ok(message)
    }
}

fn builder(own: &PrivateKey) -> io::Result<Builder<'_>> {
    let pattern = PATTERN.parse().map_err(invalid)?;
    Builder::new(pattern).prologue(PROLOGUE).and_then(|b| b.local_private_key(own.bytes())).map_err(invalid)
}

fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

async fn write_handshake(
    stream: &mut (impl AsyncWrite + Unpin),
    noise: &mut HandshakeState,
) -> io::Result<()> {
    let mut message = [0; MAX_HANDSHAKE_BYTES];
    let length = noise.write_message(&[], &mut message).map_err(invalid)?;
    write(stream, &message[..length]).await?;
    stream.flush().await
}

async fn read_handshake(stream: &mut (impl AsyncRead + Unpin), noise: &mut HandshakeState) -> io::Result<()> {
    let message = read(stream, MAX_HANDSHAKE_BYTES).await?;
    noise.read_message(&message, &mut [0; MAX_HANDSHAKE_BYTES]).map_err(invalid)?;
    Ok(())
}

pub(super) async fn write(stream: &mut (impl AsyncWrite + Unpin), message: &[u8]) -> io::Result<()> {
    let length = u16::try_from(message.len()).map_err(invalid)?;
    // In one piece: TCP would delay the second one until the first is acknowledged.
    stream.write_all(&[&length.to_be_bytes(), message].concat()).await
}

pub(super) async fn read(stream: &mut (impl AsyncRead + Unpin), limit: usize) -> io::Result<Vec<u8>> {
    let length = usize::from(stream.read_u16().await?);
    if length > limit {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut message = vec![0; length];
    stream.read_exact(&mut message).await?;
    Ok(message)
}

#[cfg(test)]
mod tests {
    use tokio::io::{DuplexStream, duplex};

    use super::*;

    fn key() -> PrivateKey {
        PrivateKey::generate().unwrap()
    }

    type End = Channel<DuplexStream>;

    async fn between(one: &PrivateKey, other: &PrivateKey, known: &PublicKey) -> io::Result<(End, End)> {
        let (left, right) = duplex(1 << 20);
        let (left, right) = tokio::join!(Channel::ask(left, one, known), Channel::answer(right, other));
        let (right, key) = right?;
        assert_eq!(key, one.public());
        Ok((left?, right))
    }

    #[tokio::test]
    async fn messages_of_any_length_arrive_unchanged() {
        let (one, other) = (key(), key());
        let (mut left, mut right) = between(&one, &other, &other.public()).await.unwrap();
        for length in [0, 1, MAX_NOISE_BYTES - TAG_BYTES - 4, MAX_NOISE_BYTES - TAG_BYTES - 3, 200_000] {
            let message: Vec<u8> = (0..length).map(|n| (n % 251) as u8).collect();
            left.send(&message).await.unwrap();
            assert_eq!(*right.receive(200_000).await.unwrap(), message, "{length}");
            right.send(b"yes").await.unwrap();
            assert_eq!(*left.receive(3).await.unwrap(), b"yes");
        }
        left.send(&[0; 10]).await.unwrap();
        assert_eq!(right.receive(9).await.unwrap_err().kind(), io::ErrorKind::InvalidData);
    }

    #[tokio::test]
    async fn a_server_with_another_key_is_rejected() {
        let (one, other, third) = (key(), key(), key());
        assert!(between(&one, &other, &third.public()).await.is_err());
    }

    #[tokio::test]
    async fn a_modified_message_is_rejected() {
        let (one, other) = (key(), key());
        let (mut left, mut right) = between(&one, &other, &other.public()).await.unwrap();
        let mut encrypted = vec![0; MAX_NOISE_BYTES];
        let length = left.noise.write_message(b"\0\0\0\x02no", &mut encrypted).unwrap();
        encrypted[5] ^= 1;
        write(&mut left.stream, &encrypted[..length]).await.unwrap();
        assert_eq!(right.receive(10).await.unwrap_err().kind(), io::ErrorKind::InvalidData);
    }
}
