//! For fuzzing: the drivers without a network.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Mutex;

use reqwest::header::{HeaderMap, HeaderName, HeaderValue};

use crate::context::{Context, setting};
use crate::dns::Dns;
use crate::dns::wire::{Record, Response};
use crate::http::Reply;
use crate::{Carrier, Result, Setup, Via, driver};

/// A driver whose HTTP requests get these answers (status and body) in turn, and fail after the last one.
pub fn open_scripted(setup: Setup, answers: VecDeque<(u16, Vec<u8>)>) -> Result<Box<dyn Carrier>> {
    // The DNS driver would open a connection.
    if setup.via == Via::Dns {
        return Err(setting("via"));
    }
    let answers = Mutex::new(answers);
    let mut cx = Context::new(setup);
    cx.script = Some(Box::new(move || {
        let (status, body) = answers.lock().ok()?.pop_front()?;
        // Keystone's token comes in a header.
        let token = (HeaderName::from_static("x-subject-token"), HeaderValue::from_static("0f0f0f"));
        Some(Reply::new(status, HeaderMap::from_iter([token]), &body))
    }));
    driver(cx)
}

/// Whether the DNS driver accepts an answer, and the addresses that it would read there.
pub fn read_dns_answer(setup: Setup, request_mac: &[u8], bytes: &[u8]) -> Result<(bool, Vec<IpAddr>)> {
    let is_accepted = Dns::new(Context::new(setup))?.accept(request_mac, bytes).is_ok();
    let records = Response::parse(bytes).map(|response| response.answers).unwrap_or_default();
    Ok((is_accepted, records.iter().filter_map(Record::address).collect()))
}
