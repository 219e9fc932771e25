//! DNS: dynamic updates (RFC 2136) over TCP. Queries, updates and their answers are signed.

mod tsig;
pub mod wire;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use self::tsig::Key;
use self::wire::{A, AAAA, ANY, CNAME, IN, NONE, Name, Response, SOA, record};
use crate::context::{Context, setting, unexpected};
use crate::record::{is_an_alias, routed};
use crate::{Answer, Carrier, CarrierError, Kind, Progress, Result, Routed, resolver};

const DEFAULT_PORT: u16 = 53;
const DEFAULT_TTL_SECONDS: u32 = 30;

/// For each address of the server.
const CONNECT_DEADLINE: Duration = Duration::from_secs(4);

pub struct Dns {
    cx: Context,
    host: String,
    port: u16,
    zone: Name,
    name: Name,
    ttl: u32,
    key: Key,
}

fn host_and_port(text: &str) -> Option<(String, u16)> {
    if let Ok(both) = text.parse::<SocketAddr>() {
        return Some((both.ip().to_string(), both.port()));
    }
    if let Ok(address) = text.trim_matches(['[', ']']).parse::<IpAddr>() {
        return Some((address.to_string(), DEFAULT_PORT));
    }
    let (host, port) = match text.split_once(':') {
        Some((host, port)) => (host, port.parse().ok()?),
        None => (text, DEFAULT_PORT),
    };
    Name::parse(host).map(|_| (host.to_owned(), port))
}

fn type_and_data(address: IpAddr) -> (u16, Vec<u8>) {
    match address {
        IpAddr::V4(address) => (A, address.octets().to_vec()),
        IpAddr::V6(address) => (AAAA, address.octets().to_vec()),
    }
}

fn check_code(code: u8) -> Result<()> {
    let (kind, name) = match code {
        // NXDOMAIN is an answer too: the name does not exist yet.
        0 | 3 => return Ok(()),
        1 => (Kind::Refused, "FORMERR"),
        2 => (Kind::Unreachable, "SERVFAIL"),
        4 => (Kind::Refused, "NOTIMP"),
        5 => (Kind::Denied, "REFUSED"),
        7 => (Kind::Locked, "YXRRSET: the record has changed"),
        8 => (Kind::Locked, "NXRRSET: the record has changed"),
        9 => (Kind::NoSuchAddress, "NOTAUTH: the server does not have this zone"),
        10 => (Kind::NoSuchAddress, "NOTZONE"),
        _ => return Err(unexpected()),
    };
    Err(CarrierError::new(kind, name))
}

async fn round_trip(stream: &mut TcpStream, message: &[u8]) -> io::Result<Vec<u8>> {
    let length = u16::try_from(message.len()).map_err(io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), message].concat()).await?;
    let mut answer = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut answer).await?;
    Ok(answer)
}

impl Dns {
    pub fn new(cx: Context) -> Result<Self> {
        let (host, port) = host_and_port(cx.required("server")?).ok_or_else(|| setting("server"))?;
        let zone = Name::parse(cx.required("zone")?).ok_or_else(|| setting("zone"))?;
        let name = Name::parse(cx.required("record")?).filter(|name| name.is_in(&zone));
        let name = name.ok_or_else(|| setting("record"))?;
        let ttl = cx.ttl(DEFAULT_TTL_SECONDS)?;
        Ok(Self { key: Key::read(&cx)?, cx, host, port, zone, name, ttl })
    }

    async fn connect(&self) -> io::Result<TcpStream> {
        let mut last = io::ErrorKind::TimedOut.into();
        for address in resolver::lookup(&self.host, self.port).await? {
            match tokio::time::timeout(CONNECT_DEADLINE, TcpStream::connect(address)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => last = error,
                Err(_) => {}
            }
        }
        Err(last)
    }

    async fn exchange(&self, mut message: Vec<u8>, changes: bool) -> Result<Response> {
        let unreachable = |error: io::Error| self.cx.error(Kind::Unreachable, &error.to_string());
        let mut stream = self.connect().await.map_err(unreachable)?;
        // With a random id, the signed answer to an earlier query does not fit this one.
        getrandom::fill(&mut message[..2]).map_err(|error| unreachable(error.into()))?;
        let signature = self.key.sign(&mut message);
        if changes {
            self.cx.may_change()?;
        }
        let bytes = round_trip(&mut stream, &message).await.map_err(unreachable)?;
        match self.accept(&signature, &bytes) {
            // Knot 3.4 gives the same answer to a key that it does not know or allow as for a zone that it lacks.
            Err(error) if error.kind == Kind::NoSuchAddress && self.has_zone().await.unwrap_or(false) => {
                Err(CarrierError::new(Kind::Denied, "NOTAUTH: the server has this zone, but refuses the key"))
            }
            result => result,
        }
    }

    /// Asks without the key. Anyone could forge the answer, so it only chooses between two errors.
    async fn has_zone(&self) -> io::Result<bool> {
        let bytes = round_trip(&mut self.connect().await?, &wire::query(&self.zone, SOA)).await?;
        let response = Response::parse(&bytes).filter(|it| it.authoritative);
        Ok(response.is_some_and(|it| it.answers.iter().any(|answer| answer.kind == SOA)))
    }

    /// Parses the answer to the request with this MAC, and checks its signature and its code.
    pub fn accept(&self, request_mac: &[u8], bytes: &[u8]) -> Result<Response> {
        let response = Response::parse(bytes).ok_or_else(unexpected)?;
        if response.signature.is_none() {
            check_code(response.code)?;
        }
        self.key.verify(request_mac, bytes, &response)?;
        check_code(response.code)?;
        Ok(response)
    }

    async fn addresses(&self, kind: u16) -> Result<Vec<IpAddr>> {
        let response = self.exchange(wire::query(&self.name, kind), false).await?;
        if !response.authoritative {
            return Err(CarrierError::new(
                Kind::NoSuchAddress,
                "the server is not authoritative for this name",
            ));
        }
        // The server would accept an address next to an alias, and ignore it.
        if response.answers.iter().any(|answer| answer.kind == CNAME) {
            return Err(is_an_alias());
        }
        Ok(response.answers.iter().filter_map(wire::Record::address).collect())
    }

    /// Replaces the addresses if they are exactly `old`.
    async fn swap(&self, old: &[IpAddr], new: IpAddr) -> Result<Progress> {
        let old: Vec<_> = old.iter().copied().map(type_and_data).collect();
        let mut conditions: Vec<_> =
            old.iter().map(|(kind, data)| record(&self.name, *kind, IN, 0, data)).collect();
        let mut changes = Vec::new();
        for kind in [A, AAAA] {
            if old.iter().any(|(other, _)| *other == kind) {
                changes.push(record(&self.name, kind, ANY, 0, &[]));
            } else {
                conditions.push(record(&self.name, kind, NONE, 0, &[]));
            }
        }
        let (kind, data) = type_and_data(new);
        changes.push(record(&self.name, kind, IN, self.ttl, &data));
        self.exchange(wire::update(&self.zone, &conditions, &changes), true).await.map(|_| Progress::Done)
    }
}

impl Carrier for Dns {
    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            // Deleting an address that no host can have proves the right to update, and changes nothing.
            let (kind, mut data) = type_and_data(self.cx.server_address(server)?);
            data.fill(0xff);
            let update = wire::update(&self.zone, &[], &[record(&self.name, kind, NONE, 0, &data)]);
            self.exchange(update, false).await.map(drop)
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async {
            let both = [self.addresses(A).await?, self.addresses(AAAA).await?];
            Ok(routed(both.concat()))
        })
    }

    fn assign<'a>(&'a self, server: &'a str, seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let new = self.cx.server_address(server)?;
            let Routed::To(seen) = seen else { return self.swap(&[], new).await };
            let old: Vec<IpAddr> =
                seen.split(',').map(|old| self.cx.server_address(old)).collect::<Result<_>>()?;
            match self.swap(&old, new).await {
                // A wildcard answers queries for a name without records. Creating the first one overwrites nothing.
                Err(error) if error.kind == Kind::Locked => self.swap(&[], new).await,
                result => result,
            }
        })
    }
}
