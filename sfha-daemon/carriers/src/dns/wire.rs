//! The few DNS messages that the driver needs (RFC 1035, RFC 2136). The package has no room for a full library.

use std::net::IpAddr;

pub const A: u16 = 1;
pub const CNAME: u16 = 5;
pub const SOA: u16 = 6;
pub const AAAA: u16 = 28;
pub const TSIG: u16 = 250;

pub const IN: u16 = 1;
/// As a condition: no record of this type exists. As a change: delete this record.
pub const NONE: u16 = 254;
/// As a change: delete all records of this type.
pub const ANY: u16 = 255;

const UPDATE: u16 = 5 << 11;
const RESPONSE: u16 = 1 << 15;
const AUTHORITATIVE: u16 = 1 << 10;

/// In lower case, as signatures need it, and without the last dot.
pub struct Name(String);

impl Name {
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim_suffix('.');
        let valid = text.len() <= 253
            && text.split('.').all(|label| (1..=63).contains(&label.len()))
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.*".contains(&byte));
        valid.then(|| Self(text.to_ascii_lowercase()))
    }

    pub fn is_in(&self, zone: &Self) -> bool {
        self.0.strip_suffix(&zone.0).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
    }

    pub fn bytes(&self) -> Vec<u8> {
        let labels = self.0.split('.').chain([""]);
        labels.flat_map(|label| [label.len() as u8].into_iter().chain(label.bytes())).collect()
    }
}

pub fn numbers(numbers: &[u16]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_be_bytes()).collect()
}

pub fn with_length(data: &[u8]) -> Vec<u8> {
    [&(data.len() as u16).to_be_bytes(), data].concat()
}

pub fn record(name: &Name, kind: u16, class: u16, ttl: u32, data: &[u8]) -> Vec<u8> {
    [name.bytes(), numbers(&[kind, class]), ttl.to_be_bytes().to_vec(), with_length(data)].concat()
}

pub fn query(name: &Name, kind: u16) -> Vec<u8> {
    [numbers(&[0, 0, 1, 0, 0, 0]), name.bytes(), numbers(&[kind, IN])].concat()
}

pub fn update(zone: &Name, conditions: &[Vec<u8>], changes: &[Vec<u8>]) -> Vec<u8> {
    let header = numbers(&[0, UPDATE, 1, conditions.len() as u16, changes.len() as u16, 0]);
    [header, zone.bytes(), numbers(&[SOA, IN]), conditions.concat(), changes.concat()].concat()
}

/// The bytes that are left to read.
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    pub fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    pub fn number(&mut self) -> Option<u16> {
        self.take(2)?.try_into().ok().map(u16::from_be_bytes)
    }

    pub fn with_length(&mut self) -> Option<&'a [u8]> {
        let length = self.number()?;
        self.take(length.into())
    }

    /// Pointers need not be followed: the signature ties an answer to its question.
    pub fn skip_name(&mut self) -> Option<()> {
        loop {
            match self.take(1)?[0] {
                0 => return Some(()),
                length @ 1..64 => self.take(length.into())?,
                192.. => return self.take(1).map(drop),
                _ => return None,
            };
        }
    }
}

pub struct Record {
    /// Where it starts in its message.
    pub offset: usize,
    pub kind: u16,
    pub data: Vec<u8>,
}

impl Record {
    pub fn address(&self) -> Option<IpAddr> {
        match self.kind {
            A => <[u8; 4]>::try_from(self.data.as_slice()).ok().map(IpAddr::from),
            AAAA => <[u8; 16]>::try_from(self.data.as_slice()).ok().map(IpAddr::from),
            _ => None,
        }
    }
}

pub struct Response {
    pub code: u8,
    pub authoritative: bool,
    pub answers: Vec<Record>,
    /// At least 1 if there is a signature.
    pub additional_count: u16,
    pub signature: Option<Record>,
}

impl Response {
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let mut reader = Reader(bytes.get(2..)?);
        let flags = reader.number().filter(|flags| flags & RESPONSE != 0)?;
        let (questions, answers) = (reader.number()?, reader.number()?);
        let (authorities, additional_count) = (reader.number()?, reader.number()?);
        for _ in 0..questions {
            reader.skip_name()?;
            reader.take(4)?;
        }
        let mut records = Vec::new();
        for _ in 0..answers.checked_add(authorities)?.checked_add(additional_count)? {
            let offset = bytes.len() - reader.0.len();
            reader.skip_name()?;
            let (kind, _class_and_ttl) = (reader.number()?, reader.take(6)?);
            records.push(Record { offset, kind, data: reader.with_length()?.to_vec() });
        }
        let signature = records.pop_if(|last| additional_count > 0 && last.kind == TSIG);
        records.truncate(answers.into());
        let (code, authoritative) = ((flags & 0xf) as u8, flags & AUTHORITATIVE != 0);
        Some(Self { code, authoritative, answers: records, additional_count, signature })
    }
}
