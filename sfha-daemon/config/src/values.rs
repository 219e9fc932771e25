//! Reads durations, addresses and names, for `config.yml`, the command line and imports alike.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use ipnet::IpNet;
use sfha_core::state::command::{bare_interface, check_interface};

use crate::text::{is_blank, is_invisible, trim};

/// French units, and their names in English. No English unit has a `j`.
const FRENCH_UNITS: [(&str, &str); 7] = [
    ("milliseconde", "millisecond"),
    ("seconde", "second"),
    ("mn", "m"),
    ("heure", "hour"),
    ("jour", "day"),
    ("j", "d"),
    ("semaine", "week"),
];

/// A duration in English or French: `500ms`, `1h30`, `1,5 s`, `2 heures`. A number alone is in seconds.
#[must_use]
pub fn duration(text: &str) -> Option<Duration> {
    duration_in(text, "s")
}

/// The same, with another unit for a number alone.
pub(crate) fn duration_in(text: &str, unit: &str) -> Option<Duration> {
    // `1,500` is 1.5 in French and 1500 in English.
    if text.split(',').skip(1).any(|rest| rest.bytes().take_while(u8::is_ascii_digit).count() == 3) {
        return None;
    }
    let mut text = trim(text).trim_start_matches('+').to_lowercase().replace(',', ".").replace(is_blank, " ");
    for (french, english) in FRENCH_UNITS {
        text = text.replace(french, english);
    }
    text = text.replace("milliseconds", "ms").replace("millisecond", "ms");
    if text.ends_with(|c: char| c.is_ascii_digit()) {
        // The last number of `1h30` has the next smaller unit.
        let next = match text.rsplit(|c: char| !c.is_alphabetic()).find(|word| !word.is_empty()) {
            None if !text.contains(' ') => unit,
            Some("d" | "day" | "days") => "h",
            Some("h" | "hr" | "hrs" | "hour" | "hours") => "m",
            Some("m" | "min" | "mins" | "minute" | "minutes") => "s",
            _ => return None,
        };
        text.push_str(next);
    }
    humantime::parse_duration(&text).ok()
}

/// A duration as sfha writes it in the file.
#[must_use]
pub fn duration_text(milliseconds: u64) -> String {
    humantime::format_duration(Duration::from_millis(milliseconds)).to_string()
}

/// A whole number, also as `24.0`, which spreadsheets and templates make of it.
pub(crate) fn whole_number(text: &str) -> Option<u64> {
    let text = trim(text);
    text.strip_suffix(".0").or_else(|| text.strip_suffix(".00")).unwrap_or(text).parse().ok()
}

pub(crate) fn boolean(text: &str) -> Option<bool> {
    match trim(text).to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" => Some(true),
        "false" | "no" | "off" => Some(false),
        _ => None,
    }
}

/// An IP address, with or without the brackets that URLs put around it.
#[must_use]
pub fn ip(text: &str) -> Option<IpAddr> {
    let text = trim(text);
    text.strip_circumfix('[', ']').unwrap_or(text).parse().ok()
}

/// The length of a prefix for this address: `24`, `/24` or `255.255.255.0`.
pub(crate) fn prefix(text: &str, ip: IpAddr) -> Option<u8> {
    let text = trim(text);
    let text = text.trim_prefix('/');
    let length = match text.parse::<Ipv4Addr>() {
        Ok(mask) => ipnet::ipv4_mask_to_prefix(mask).ok().filter(|_| ip.is_ipv4())?,
        Err(_) => u8::try_from(whole_number(text)?).ok()?,
    };
    IpNet::new(ip, length).is_ok().then_some(length)
}

/// An address, and the length of its prefix if it has one.
#[must_use]
pub fn address(text: &str) -> Option<(IpAddr, Option<u8>)> {
    let Some(slash) = text.find('/') else { return Some((ip(text)?, None)) };
    let ip = ip(&text[..slash])?;
    Some((ip, Some(prefix(&text[slash..], ip)?)))
}

/// Whether a machine can have this address.
pub(crate) fn is_host(address: IpNet) -> bool {
    let ip = address.addr();
    let edge =
        ip.is_ipv4() && address.prefix_len() < 31 && (ip == address.network() || ip == address.broadcast());
    !(edge || ip.is_unspecified() || ip.is_multicast() || ip.is_loopback())
}

/// The name of an interface, also as `ip link` prints it: `eth0@if3:`.
pub(crate) fn interface(text: &str) -> Option<String> {
    let name = bare_interface(trim(text)).trim_end_matches(':');
    check_interface(name).is_ok().then(|| name.to_owned())
}

/// Whether a name has the marks of a variable, a placeholder, a comment or a list.
pub(crate) fn has_leftovers(name: &str) -> bool {
    name.contains(['$', '#', '!', '{', '}', '<', '>', '%', ',', ';', '"', '\''])
}

/// Whether a user or group can have this name, also in a directory: `alice@example.com`, `DOMAIN\alice`,
/// `Domain Users`.
pub(crate) fn is_account(name: &str) -> bool {
    (1..=256).contains(&name.len())
        && trim(name) == name
        && !name.starts_with(['-', '@', '$', '%'])
        && !name.contains(|c: char| c.is_control() || is_invisible(c) || ":,/{}".contains(c))
}
