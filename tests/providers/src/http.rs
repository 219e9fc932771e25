//! HTTP/1.1 with one request a connection. Written directly, so that an answer can break off.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read, Write};

use serde_json::Value;

pub struct Request {
    pub method: String,
    /// Path and query, as sent.
    pub target: String,
    pub body: String,
    segments: Vec<String>,
    headers: BTreeMap<String, String>,
}

fn decode(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}

fn parameter(list: &str, key: &str) -> Option<String> {
    decode(&list.split('&').find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='))?.replace('+', " "))
}

pub fn hex(bytes: impl AsRef<[u8]>) -> String {
    bytes.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

impl Request {
    pub fn read(stream: impl Read) -> Option<Self> {
        let mut reader = BufReader::new(stream);
        let mut lines = reader.by_ref().lines().map_while(Result::ok);
        let first = lines.next()?;
        let mut words = first.split(' ').map(str::to_owned);
        let (method, target) = (words.next()?, words.next()?);
        let headers: BTreeMap<String, String> = lines
            .map_while(|line| {
                line.split_once(':').map(|(name, value)| (name.to_lowercase(), value.trim().into()))
            })
            .collect();
        let mut body = vec![0; headers.get("content-length").map_or(Ok(0), |length| length.parse()).ok()?];
        reader.read_exact(&mut body).ok()?;
        let segments =
            target.split('?').next()?.trim_matches('/').split('/').map(decode).collect::<Option<_>>()?;
        Some(Self { method, target, body: String::from_utf8(body).ok()?, segments, headers })
    }

    /// The path, as sent.
    pub fn path(&self) -> &str {
        self.target.split_once('?').map_or(&self.target, |(path, _)| path)
    }

    /// The query, as sent; empty if there is none.
    pub fn query(&self) -> &str {
        self.target.split_once('?').map_or("", |(_, query)| query)
    }

    /// The method, then the segments of the path.
    pub fn route(&self) -> Vec<&str> {
        [&self.method].into_iter().chain(&self.segments).map(String::as_str).collect()
    }

    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    fn body_of_type(&self, content_type: &str) -> &str {
        if self.header("content-type").starts_with(content_type) { &self.body } else { "" }
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(self.body_of_type("application/json")).unwrap_or_default()
    }

    /// A string in the JSON body; empty if there is none.
    pub fn text(&self, pointer: &str) -> String {
        self.json().pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned()
    }

    pub fn form(&self, key: &str) -> String {
        parameter(self.body_of_type("application/x-www-form-urlencoded"), key).unwrap_or_default()
    }

    /// A value in the query; empty if there is none.
    pub fn parameter(&self, key: &str) -> String {
        parameter(self.query(), key).unwrap_or_default()
    }

    pub fn query_number(&self, key: &str) -> Option<usize> {
        parameter(self.query(), key)?.parse().ok().filter(|number| *number > 0)
    }

    /// The page that the query asks for, and the number of the next.
    pub fn page(&self, size_key: &str, all: impl Iterator<Item = Value>) -> (Vec<Value>, Option<usize>) {
        let (page, size) =
            (self.query_number("page").unwrap_or(1), self.query_number(size_key).unwrap_or(25));
        let mut rest = all.skip((page - 1) * size);
        (rest.by_ref().take(size).collect(), rest.next().map(|_| page + 1))
    }
}

pub struct Response {
    head: String,
    body: String,
}

impl Response {
    pub fn new(status: u16, content_type: &str, body: String) -> Self {
        Self::with_reason(status, "Stand-in", content_type, body)
    }

    pub fn with_reason(status: u16, reason: &str, content_type: &str, body: String) -> Self {
        let head =
            format!("HTTP/1.1 {status} {reason}\r\nConnection: close\r\nContent-Length: {}\r\n", body.len());
        Self { head, body }.header("Content-Type", content_type)
    }

    pub fn json(status: u16, body: Value) -> Self {
        Self::new(status, "application/json", body.to_string())
    }

    pub fn ok(body: Value) -> Self {
        Self::json(200, body)
    }

    /// The answer of a metadata service.
    pub fn found(text: Option<impl ToString>) -> Self {
        let status = if text.is_some() { 200 } else { 404 };
        Self::new(status, "text/plain", text.map(|text| text.to_string()).unwrap_or_default())
    }

    pub fn header(mut self, name: &str, value: impl std::fmt::Display) -> Self {
        self.head += &format!("{name}: {value}\r\n");
        self
    }

    /// The headers of an hourly limit that is used up.
    pub fn over_limit(self, limit: u32) -> Self {
        self.header("RateLimit-Limit", limit)
            .header("RateLimit-Remaining", 0)
            .header("RateLimit-Reset", jiff::Timestamp::now().as_second() + 3600)
    }

    pub fn write(&self, mut stream: impl Write, cut_off: bool) {
        let length = if cut_off { self.body.len() / 2 } else { self.body.len() };
        // Fails if the client has gone.
        let _ = stream.write_all(&[self.head.as_bytes(), b"\r\n", &self.body.as_bytes()[..length]].concat());
    }
}
