//! What all drivers share: options, the permission to change something, and errors without secrets.

use std::sync::{Mutex, PoisonError};

use ipnet::IpNet;
use reqwest::Url;
use sfha_core::config::provider::BLOCK;
use sfha_proto::Secret;

use crate::http::{Clients, Script, encode};
use crate::{CarrierError, Kind, Result, Setup};

/// Longest detail of an error, and longest id of a server.
const MAX_TEXT_CHARS: usize = 255;

pub struct Context {
    pub setup: Setup,
    pub clients: Clients,
    /// For fuzzing: replaces the network.
    pub script: Option<Script>,
    /// Longest first, since one may contain another.
    hidden: Mutex<Vec<Secret<String>>>,
}

pub fn setting(key: &str) -> CarrierError {
    CarrierError::new(Kind::Setting, key)
}

pub fn unexpected() -> CarrierError {
    CarrierError::new(Kind::Unreachable, "unexpected answer")
}

pub fn web_url(text: &str) -> Option<Url> {
    Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
}

/// Whether a text can be a segment of a path as it is.
fn is_word(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

impl Context {
    pub fn new(setup: Setup) -> Self {
        Self { setup, clients: Clients::default(), script: None, hidden: Mutex::default() }
    }

    pub fn optional(&self, key: &str) -> Option<&str> {
        self.setup.options.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    pub fn required(&self, key: &str) -> Result<&str> {
        self.optional(key).ok_or_else(|| setting(key))
    }

    /// An option that goes into paths and signatures.
    pub fn word(&self, key: &str) -> Result<String> {
        self.optional(key).filter(|text| is_word(text)).map(str::to_owned).ok_or_else(|| setting(key))
    }

    /// A URL to append paths to. Normalised, because signatures cover the URL as it is sent.
    pub fn base_url(&self, key: &str) -> Result<String> {
        web_url(self.required(key)?)
            .filter(|url| url.query().is_none() && url.fragment().is_none() && !url.authority().contains('@'))
            .map(|url| url.as_str().trim_end_matches('/').to_owned())
            .ok_or_else(|| setting(key))
    }

    /// The network that moves as a whole, if the settings name one.
    pub fn block(&self) -> Result<Option<IpNet>> {
        match self.optional(BLOCK).map(str::parse::<IpNet>) {
            None => Ok(None),
            Some(Ok(block)) if block.contains(&self.setup.address) => Ok(Some(block.trunc())),
            Some(_) => Err(setting(BLOCK)),
        }
    }

    pub fn require_ipv4(&self) -> Result<()> {
        if self.setup.address.is_ipv4() { Ok(()) } else { Err(self.error(Kind::NoSuchAddress, "IPv4 only")) }
    }

    pub fn may_change(&self) -> Result<()> {
        if (self.setup.may_change)() {
            return Ok(());
        }
        Err(CarrierError::new(Kind::Locked, "this node may no longer move the address"))
    }

    /// Keeps a secret out of all later errors.
    pub fn hide(&self, secret: &str) -> Secret<String> {
        if !secret.is_empty() {
            let mut hidden = self.hidden.lock().unwrap_or_else(PoisonError::into_inner);
            for form in [secret.to_owned(), encode(secret)] {
                let place = hidden.partition_point(|other| other.reveal().len() > form.len());
                hidden.insert(place, form.into());
            }
        }
        secret.into()
    }

    /// An error with text from outside, which may repeat the request.
    pub fn error(&self, kind: Kind, detail: &str) -> CarrierError {
        let hidden = self.hidden.lock().unwrap_or_else(PoisonError::into_inner);
        let detail = hidden.iter().fold(detail.to_owned(), |text, secret| text.replace(secret.reveal(), "…"));
        let words: Vec<&str> = detail
            .split(|c: char| c.is_control() || c.is_whitespace())
            .filter_map(|word| word.split('?').next().filter(|word| !word.is_empty()))
            .collect();
        CarrierError::new(kind, words.join(" ").chars().take(MAX_TEXT_CHARS).collect::<String>())
    }

    pub fn no_such_address(&self) -> CarrierError {
        CarrierError::new(Kind::NoSuchAddress, self.setup.address.to_string())
    }

    pub fn no_such_server(&self, server: &str) -> CarrierError {
        self.error(Kind::NoSuchServer, server)
    }

    /// Refuses `042`: the provider would take it, and then report a holder with another id.
    pub fn server_number(&self, server: &str) -> Result<u64> {
        let number = server.parse::<u64>().ok().filter(|number| number.to_string() == server);
        number.ok_or_else(|| self.no_such_server(server))
    }

    /// Refuses capitals, for the same reason.
    pub fn server_uuid<'a>(&self, server: &'a str) -> Result<&'a str> {
        let valid = is_word(server) && !server.contains(|c: char| c.is_ascii_uppercase());
        if valid { Ok(server) } else { Err(self.no_such_server(server)) }
    }
}

/// An id in an answer. An error page sent with status 200 must not pass for the name of another server.
pub fn plain_id(text: &str) -> Result<String> {
    let text = text.trim();
    let odd = |c: char| c.is_control() || c.is_whitespace() || "<>{}\"".contains(c);
    let valid = (1..=MAX_TEXT_CHARS).contains(&text.len()) && !text.contains(odd);
    if valid { Ok(text.to_owned()) } else { Err(unexpected()) }
}
