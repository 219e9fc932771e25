//! Names of systemd units that can be a service.

/// Types of units that can usefully be started and stopped (systemd.unit(5)).
const SUFFIXES: [&str; 6] = [".service", ".socket", ".target", ".timer", ".mount", ".path"];

/// Units that the cluster itself needs.
const OWN: [&str; 6] = [
    "sfha.service",
    "sfha-wg.service",
    "sfha-guard.service",
    "sfha-handover.service",
    "sfha-hosts.service",
    "corosync.service",
];

/// The full name of a unit, `.service` being the default type; `None` if the name is invalid.
#[must_use]
pub fn whole_name(text: &str) -> Option<String> {
    let name = match SUFFIXES.iter().any(|suffix| text.ends_with(suffix)) {
        true => text.to_owned(),
        false => format!("{text}.service"),
    };
    let stem = name.rsplit_once('.').map_or("", |(stem, _)| stem);
    let allowed = |c: char| c.is_ascii_alphanumeric() || ":-_.\\@".contains(c);
    // A template without an instance (`foo@.service`) cannot be started.
    let fits = name.len() <= 255 && !stem.is_empty() && !stem.ends_with('@') && name.chars().all(allowed);
    fits.then_some(name)
}

/// Whether the cluster itself needs the unit.
#[must_use]
pub fn is_own(name: &str) -> bool {
    OWN.contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_has_its_suffix() {
        for (text, whole) in [
            ("nginx", "nginx.service"),
            ("nginx.service", "nginx.service"),
            ("srv-data.mount", "srv-data.mount"),
            ("my.app", "my.app.service"),
            ("pg@14-main", "pg@14-main.service"),
        ] {
            assert_eq!(whole_name(text).as_deref(), Some(whole));
        }
        for wrong in ["", ".service", "a b", "a/b", "../x", "app@", "app@.service", &"x".repeat(300)] {
            assert_eq!(whole_name(wrong), None, "{wrong:?}");
        }
    }
}
