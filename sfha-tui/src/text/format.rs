//! Numbers, sizes, durations and dates in both languages.

use std::path::Path;

use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::text::escape::visible;
use crate::text::i18n::{Lang, current};
use crate::text::t;

/// The time zone of this machine. `TimeZone::system` would search all of `/usr/share/zoneinfo` for its name at every
/// start.
pub fn zone() -> TimeZone {
    let local = || TimeZone::tzif("local", &std::fs::read("/etc/localtime").ok()?).ok();
    let has_tz = std::env::var_os("TZ").is_some();
    (!has_tz).then(local).flatten().unwrap_or_else(TimeZone::system)
}

/// `1,6` in French, `1.6` in English.
pub fn decimal(value: f64, digits: usize) -> String {
    let text = format!("{value:.digits$}");
    match current() {
        Lang::French => text.replace('.', ","),
        Lang::English => text,
    }
}

/// Milliseconds below one second, seconds above. Tenths are shown below a minute if they are not zero.
pub fn millis(ms: u64) -> String {
    if ms < 1000 {
        t!("format-millis", n = ms)
    } else {
        let tenths = (ms + 50) / 100;
        let digits = usize::from(ms < 60_000 && !tenths.is_multiple_of(10));
        t!("format-seconds", n = decimal(tenths as f64 / 10.0, digits))
    }
}

/// A round-trip time, with one decimal below ten milliseconds.
pub fn rtt(ms: f64) -> String {
    t!("format-millis", n = decimal(ms, usize::from(ms < 10.0)))
}

/// A share from 0 to 1, in percent.
pub fn share(share: f64) -> String {
    t!("format-percent", n = decimal(share * 100.0, usize::from(share > 0.0 && share < 0.1)))
}

/// An age or a duration, in its two largest units.
pub fn age(seconds: i64) -> String {
    let s = seconds.max(0);
    let (minutes, hours, days) = (s / 60, s / 3600, s / 86_400);
    match s {
        0..60 => t!("format-age-s", s = s),
        60..3600 => t!("format-age-m", m = minutes, s = format!("{:02}", s % 60)),
        3600..86_400 => t!("format-age-h", h = hours, m = format!("{:02}", minutes % 60)),
        _ => t!("format-age-d", d = days, h = format!("{:02}", hours % 24)),
    }
}

/// A configured duration, in the largest unit that divides it.
pub fn span(seconds: u64) -> String {
    let whole = |unit: u64| (seconds > 0 && seconds.is_multiple_of(unit)).then_some(seconds / unit);
    if let Some(days) = whole(86_400) {
        t!("format-days", n = days)
    } else if let Some(hours) = whole(3600) {
        t!("format-hours", n = hours)
    } else if let Some(minutes) = whole(60) {
        t!("format-minutes", n = minutes)
    } else {
        t!("format-age-s", s = seconds)
    }
}

/// A number of bytes, in powers of 1000.
pub fn bytes(count: u64) -> String {
    match scaled(count as f64) {
        (n, 0) => t!("format-b", n = n),
        (n, 1) => t!("format-kb", n = n),
        (n, 2) => t!("format-mb", n = n),
        (n, 3) => t!("format-gb", n = n),
        (n, _) => t!("format-tb", n = n),
    }
}

/// As sizes of volumes are typed, and as `df -h` shows them.
pub fn size(bytes: u64) -> String {
    let power = (bytes.max(1).ilog2() / 10).clamp(1, 4) as usize;
    let number = bytes as f64 / (1u64 << (10 * power)) as f64;
    decimal(number, usize::from(number < 10.0 && number.fract() > 0.0)) + ["K", "M", "G", "T"][power - 1]
}

pub fn rate(per_second: f64) -> String {
    match scaled(per_second) {
        (n, 0) => t!("format-b-s", n = n),
        (n, 1) => t!("format-kb-s", n = n),
        (n, 2) => t!("format-mb-s", n = n),
        (n, _) => t!("format-gb-s", n = n),
    }
}

/// Milliseconds without a unit, in at most four columns.
pub fn short_ms(ms: f64) -> String {
    if ms < 9.95 {
        decimal(ms, 1)
    } else if ms < 999.5 {
        decimal(ms, 0)
    } else {
        t!("format-short-seconds", n = decimal((ms / 1000.0).min(99.0), 0))
    }
}

fn scaled(mut value: f64) -> (String, u8) {
    let mut power = 0;
    // 999.5 and above would be rounded to four digits.
    while value >= 999.5 && power < 4 {
        value /= 1000.0;
        power += 1;
    }
    (decimal(value, usize::from(power > 0 && value < 99.95)), power)
}

/// A time of day; with the date if it is not today.
pub fn moment(at: Timestamp, now: Timestamp, zone: &TimeZone) -> String {
    moment_as("%H:%M", at, now, zone)
}

/// The same, with seconds.
pub fn moment_to_the_second(at: Timestamp, now: Timestamp, zone: &TimeZone) -> String {
    moment_as("%H:%M:%S", at, now, zone)
}

fn moment_as(time: &str, at: Timestamp, now: Timestamp, zone: &TimeZone) -> String {
    let (at, now) = (at.to_zoned_datetime(zone.clone()), now.to_zoned_datetime(zone.clone()));
    let time = at.strftime(time).to_string();
    if at.date() == now.date() {
        return time;
    }
    let date = match current() {
        Lang::French => at.strftime("%d/%m/%Y"),
        Lang::English => at.strftime("%Y-%m-%d"),
    };
    t!("format-date-time", date = date.to_string(), time = time)
}

/// The end of a period, and the time that is left.
pub fn deadline(rfc3339: &str, now: Timestamp, zone: &TimeZone) -> String {
    let Ok(at) = rfc3339.parse::<Timestamp>() else { return rfc3339.to_owned() };
    let left = at.as_second() - now.as_second();
    let moment = moment(at, now, zone);
    if left <= 0 { t!("format-past", at = moment) } else { t!("format-in", at = moment, left = age(left)) }
}

/// Seconds from an RFC 3339 time until now; `None` if it is invalid.
pub fn seconds_since(rfc3339: &str, now: Timestamp) -> Option<i64> {
    Some(now.as_second() - rfc3339.parse::<Timestamp>().ok()?.as_second())
}

/// A short list of paths: none that is inside another one, and those of one folder together, as in `/srv/{a, b}`.
pub fn paths<'a>(all: impl IntoIterator<Item = &'a String>) -> String {
    let mut all = Vec::from_iter(all.into_iter().map(Path::new));
    all.sort_unstable();
    all.dedup_by(|inner, outer| inner.starts_with(outer));
    all.sort_by_key(|it| it.parent());
    let groups = all.chunk_by(|one, next| one.parent() == next.parent()).map(|group| {
        let folder = group[0].parent().filter(|it| group.len() > 2 && it.parent().is_some());
        let names = group.iter().map(|it| folder.and_then(|top| it.strip_prefix(top).ok()).unwrap_or(it));
        let names = Vec::from_iter(names.map(|it| it.to_string_lossy())).join(", ");
        folder.map(|it| format!("{}/{{{names}}}", it.display())).unwrap_or(names)
    });
    visible(&Vec::from_iter(groups).join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::i18n;

    #[test]
    fn paths_of_one_folder_share_its_name() {
        let all = "/pool/c /pool/a /pool/a/new /pool/b/inner /pool/d /srv/a /srv/b /x /y /z";
        assert_eq!(
            paths(&Vec::from_iter(all.split(' ').map(str::to_owned))),
            "/x, /y, /z, /pool/{a, c, d}, /pool/b/inner, /srv/a, /srv/b"
        );
    }

    #[test]
    fn numbers_follow_the_language() {
        assert_eq!(bytes(0), "0\u{a0}o");
        assert_eq!(bytes(999), "999\u{a0}o");
        assert_eq!(bytes(1_234_567), "1,2\u{a0}Mo");
        assert_eq!(bytes(999_600), "1,0\u{a0}Mo");
        assert_eq!(rate(123_456.0), "123\u{a0}ko/s");
        assert_eq!(rtt(0.84), "0,8\u{a0}ms");
        assert_eq!(share(0.0), "0\u{a0}%");
        assert_eq!(share(0.0167), "1,7\u{a0}%");
        assert_eq!(share(1.0), "100\u{a0}%");
        assert_eq!(rtt(24.4), "24\u{a0}ms");
        assert_eq!(millis(1600), "1,6\u{a0}s");
        assert_eq!(millis(5004), "5\u{a0}s");
        assert_eq!(millis(90_000), "90\u{a0}s");
        i18n::set(Lang::English);
        assert_eq!(bytes(1_234_567), "1.2 MB");
        assert_eq!(millis(1600), "1.6 s");
    }

    #[test]
    fn ages_keep_two_units() {
        assert_eq!(age(-3), "0\u{a0}s");
        assert_eq!(age(59), "59\u{a0}s");
        assert_eq!(age(65), "1\u{a0}min\u{a0}05\u{a0}s");
        assert_eq!(age(3_600), "1\u{a0}h\u{a0}00");
        assert_eq!(age(90_000), "1\u{a0}j\u{a0}01\u{a0}h");
        i18n::set(Lang::English);
        assert_eq!(age(65), "1m 05s");
    }

    #[test]
    fn a_span_is_shown_in_the_unit_that_an_operator_would_type() {
        let spans: Vec<String> = [90, 1800, 3600, 5400, 172_800].map(span).into();
        assert_eq!(
            spans,
            ["90\u{a0}s", "30\u{a0}minutes", "1\u{a0}heure", "90\u{a0}minutes", "2\u{a0}jours"]
        );
    }

    #[test]
    fn a_moment_of_another_day_has_its_date() {
        let now: Timestamp = "2026-11-22T18:00:00Z".parse().unwrap();
        let zone = TimeZone::UTC;
        assert_eq!(deadline("2026-11-22T18:30:00Z", now, &zone), "18:30, dans 30\u{a0}min\u{a0}00\u{a0}s");
        assert_eq!(
            deadline("2026-11-23T18:30:00Z", now, &zone),
            "23/11/2026 18:30, dans 1\u{a0}j\u{a0}00\u{a0}h"
        );
        assert_eq!(deadline("2026-11-22T17:30:00Z", now, &zone), "17:30, dépassé");
    }
}
