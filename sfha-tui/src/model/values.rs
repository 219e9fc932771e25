//! Parsers for the values of arguments, with errors in both languages.

use std::time::Duration;

use jiff::civil::{Date, Time};
use jiff::{Timestamp, ZonedDateTime};
use sfha_config::text::{is_blank, trim};
use sfha_config::values;
use sfha_proto::carrier::Via;

use crate::text::i18n::{Lang, current};
use crate::text::{format, t};

/// Accepts `ADDRESS/PREFIX`.
pub fn cidr(text: &str) -> Result<String, String> {
    match values::address(text) {
        Some((ip, Some(prefix))) => Ok(format!("{ip}/{prefix}")),
        _ => Err(t!("value-not-cidr", example = "10.100.0.1/24")),
    }
}

pub fn ip(text: &str) -> Result<String, String> {
    values::ip(text).map(|ip| ip.to_string()).ok_or_else(|| t!("value-not-ip", example = "10.100.0.2"))
}

pub fn site(text: &str) -> Result<String, String> {
    sfha_core::state::command::check_name("site", text)
        .map(|()| text.to_owned())
        .map_err(|_| t!("value-not-site"))
}

pub fn via(text: &str) -> Result<Via, String> {
    text.parse().map_err(|()| t!("value-not-via", names = Via::ALL.map(Via::as_str).join(", ")))
}

pub fn port(text: &str) -> Result<u16, String> {
    text.parse().ok().filter(|port| *port > 0).ok_or_else(|| t!("value-not-port"))
}

/// Accepts `NAME=VALUE`. The value may be empty.
pub fn pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    pair.map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or_else(|| t!("value-not-pair"))
}

/// Accepts an MTU that IPv6 and WireGuard support.
pub fn mtu(text: &str) -> Result<u32, String> {
    text.parse().ok().filter(|mtu| (1280..=9000).contains(mtu)).ok_or_else(|| t!("value-not-mtu"))
}

/// Accepts a duration such as `7d`, or `off`. Returns seconds.
pub fn auto_remove(text: &str) -> Result<Option<u64>, String> {
    if text == "off" {
        return Ok(None);
    }
    let seconds = values::duration(text).map(|duration| duration.as_secs());
    let seconds = seconds.filter(|seconds| *seconds >= 60);
    seconds.map(Some).ok_or_else(|| t!("value-not-auto-remove", example = "7d"))
}

/// Accepts a date (`2026-01-01 12:00`, `2026-01-01T12:00:00Z`), a time of day (`18h00`: the last one), or an age (`1h`).
pub fn since(text: &str) -> Result<Timestamp, String> {
    let now = Timestamp::now().to_zoned_datetime(format::zone());
    let ago = || now.timestamp().checked_sub(span(text)?).ok();
    moment(text, &now)
        .or_else(|| last(clock(text)?, &now))
        .or_else(ago)
        .ok_or_else(|| t!("value-not-since", example = "1h, 18h00, 2026-01-01 12:00"))
}

/// Accepts a duration (`1h`), or a time of day (`18h00`) or a date, and returns the time until then.
pub fn until(text: &str) -> Result<Duration, String> {
    until_from(text, &Timestamp::now().to_zoned_datetime(format::zone()))
}

/// The same at that time.
pub fn until_from(text: &str, now: &ZonedDateTime) -> Result<Duration, String> {
    let left = match moment(text, now).or_else(|| next(clock(text)?, now)) {
        Some(end) => {
            u64::try_from(end.as_second() - now.timestamp().as_second()).ok().map(Duration::from_secs)
        }
        None => span(text),
    };
    left.filter(|left| left.as_secs() > 0)
        .ok_or_else(|| t!("value-not-until", duration = "2h", time = "18h00"))
}

/// Accepts what [`until`] does, and a number of seconds.
pub fn expires(text: &str) -> Result<Duration, String> {
    until(text).or_else(|error| duration(text).map_err(|_| error))
}

/// A date with or without a time, as sfha prints it. Slashes are French only: in English, the order of day and month
/// would be a guess.
fn moment(text: &str, here: &ZonedDateTime) -> Option<Timestamp> {
    let text = trim(text);
    if let Ok(with_offset) = text.parse() {
        return Some(with_offset);
    }
    let (date, time) = text.split_once(|c| c == 'T' || is_blank(c)).unwrap_or((text, "00:00"));
    let format = if date.contains('/') && current() == Lang::French { "%d/%m/%Y" } else { "%Y-%m-%d" };
    let date = Date::strptime(format, date).ok().filter(|date| date.year() >= 1970)?;
    on(date, clock(&time.replace(['h', 'H'], ":"))?, here)
}

/// A time of day: `18:00`, `18h00`, `18 h 00`. With one digit before the `h`, it is a duration: `1h30`.
fn clock(text: &str) -> Option<Time> {
    let mut text: String = text.to_lowercase().split_whitespace().collect();
    if text.len() == "18h00".len() && text.find('h') == Some(2) {
        text = text.replace('h', ":");
    }
    ["%H:%M", "%H:%M:%S"].iter().find_map(|format| Time::strptime(format, &text).ok())
}

/// The next time that the clock shows `time`.
fn next(time: Time, now: &ZonedDateTime) -> Option<Timestamp> {
    let today = on(now.date(), time, now)?;
    if today > now.timestamp() { Some(today) } else { on(now.date().tomorrow().ok()?, time, now) }
}

/// The last time that the clock showed `time`.
fn last(time: Time, now: &ZonedDateTime) -> Option<Timestamp> {
    let today = on(now.date(), time, now)?;
    if today <= now.timestamp() { Some(today) } else { on(now.date().yesterday().ok()?, time, now) }
}

fn on(date: Date, time: Time, here: &ZonedDateTime) -> Option<Timestamp> {
    date.to_datetime(time).to_zoned_datetime(here.time_zone().clone()).ok().map(|at| at.timestamp())
}

/// Accepts `1h`, `90s`, `1h 30min`.
pub fn duration(text: &str) -> Result<Duration, String> {
    values::duration(text)
        .filter(|span| *span >= Duration::from_secs(1))
        .ok_or_else(|| t!("value-not-duration"))
}

/// Parses a timeout of a service. The daemon checks its range, as it does for a config file.
pub fn timeout(text: &str) -> Result<Duration, String> {
    values::duration(text).filter(|span| !span.is_zero()).ok_or_else(|| t!("value-not-timeout"))
}

/// In bytes.
pub fn size(text: &str) -> Result<u64, String> {
    sfha_core::config::volume::Size::parse(text).map(|size| size.0).ok_or_else(|| t!("value-not-size"))
}

/// A duration where a time could stand, too. It needs its unit: `18` may mean 6 pm.
fn span(text: &str) -> Option<Duration> {
    values::duration(text).filter(|_| text.contains(char::is_alphabetic))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_both_languages() {
        let minutes = |text: &str| span(text).map(|span| span.as_secs() / 60);
        for (text, wanted) in [
            ("90min", 90),
            ("1h", 60),
            ("1h30", 90),
            ("1 h 30", 90),
            ("1h 30m", 90),
            ("2 heures", 120),
            ("2 hours", 120),
            ("1 heure 5 minutes", 65),
            ("120 secondes", 2),
            ("2j", 2880),
            ("3 jours", 4320),
            ("1 Semaine", 10_080),
            ("2days", 2880),
        ] {
            assert_eq!(minutes(text), Some(wanted), "{text}");
        }
        for wrong in ["", "90", "h", "1h30x", "bientôt"] {
            assert_eq!(span(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_date_is_read_as_the_history_prints_it() {
        let here: ZonedDateTime = "2026-12-25T10:00:00+01:00[Europe/Paris]".parse().unwrap();
        let read = |text| moment(text, &here).map(|at| at.to_string());
        crate::text::i18n::set(Lang::French);
        for text in ["2026-12-02 19:33", "2026-12-02T19:33:00", "02/12/2026 19:33:00", "2/12/2026 19h33"] {
            assert_eq!(read(text).as_deref(), Some("2026-12-02T18:33:00Z"), "{text}");
        }
        assert_eq!(read("2026-12-02").as_deref(), Some("2026-12-01T23:00:00Z"));
        assert_eq!(read("02/12/26"), None);
        crate::text::i18n::set(Lang::English);
        assert_eq!(read("02/12/2026"), None);
        assert!(since("2020-01-01 10:00").is_ok() && until("2020-01-01 10:00").is_err());
    }

    #[test]
    fn a_number_alone_is_seconds_unless_it_could_be_an_hour() {
        assert_eq!(
            [duration("90"), expires("90")],
            [Ok(Duration::from_secs(90)), Ok(Duration::from_secs(90))]
        );
        assert!(until("18").is_err() && since("18").is_err());
    }

    #[test]
    fn an_hour_with_its_minutes_is_a_time_of_day_and_the_next_or_the_last_one() {
        let now: ZonedDateTime = "2026-12-22T17:30:00+01:00[Europe/Paris]".parse().unwrap();
        let text_of = |at: Option<Timestamp>| at.map(|at| at.to_string()).unwrap_or_default();
        for text in ["18h00", "18:00", "18 h 00", "18\u{a0}h\u{a0}00", "18H00", "18:00:00"] {
            assert_eq!(text_of(next(clock(text).unwrap(), &now)), "2026-12-22T17:00:00Z", "{text}");
            assert_eq!(text_of(last(clock(text).unwrap(), &now)), "2026-12-21T17:00:00Z", "{text}");
        }
        for text in ["08h30", "8:30"] {
            assert_eq!(text_of(next(clock(text).unwrap(), &now)), "2026-12-23T07:30:00Z", "{text}");
            assert_eq!(text_of(last(clock(text).unwrap(), &now)), "2026-12-22T07:30:00Z", "{text}");
        }
        for duration in ["2h", "18h", "90m", "1h30", "1 h 30", "24h00", "18h 00min", "2 heures"] {
            assert_eq!(clock(duration), None, "{duration}");
            assert_eq!(until(duration).ok(), span(duration), "{duration}");
        }
        let left = until("18h00").unwrap();
        assert!(left > Duration::ZERO && left <= Duration::from_secs(25 * 3600), "{left:?}");
        assert!(since("18h00").unwrap() <= Timestamp::now());
        assert!(until("25:00").is_err() && duration("18:00").is_err());
    }
}
