//! Services that are a project of Docker Compose.
//!
//! Their unit is an instance of one template, named after the project's folder: `sfha-compose@srv.wiki.service` runs
//! `/srv/wiki`. systemd's own escaping would put `-` for `/`, which nests slices.

use std::fmt::Write as _;

/// Comes before the folder in `sfha service add`.
pub const PREFIX: &str = "compose:";

const TEMPLATE: &str = "sfha-compose@";

/// The name of a unit has 255 bytes at most.
const MAX_INSTANCE: usize = 200;

/// The unit of the project in a folder; `None` unless that is an absolute path without `..`, and short enough.
#[must_use]
pub fn unit(folder: &str) -> Option<String> {
    let mut instance = String::new();
    for part in folder.strip_prefix('/')?.split('/').filter(|part| !["", "."].contains(part)) {
        if part == ".." || part.contains(char::is_control) {
            return None;
        }
        instance.extend((!instance.is_empty()).then_some('.'));
        for byte in part.bytes() {
            match byte.is_ascii_alphanumeric() {
                true => instance.push(byte.into()),
                false => write!(instance, "_{byte:02x}").ok()?,
            }
        }
    }
    (1..=MAX_INSTANCE).contains(&instance.len()).then(|| format!("{TEMPLATE}{instance}.service"))
}

/// Where a project's files and processes are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    pub folder: String,
    /// The slice that has all its containers.
    pub slice: String,
}

/// The location of a unit's project; `None` for any other unit.
pub(super) fn location_of(name: &str) -> Option<Location> {
    Some(Location { folder: folder_of(name)?, slice: slice_of(name)? })
}

fn folder_of(name: &str) -> Option<String> {
    let mut pieces = instance_of(name)?.split('_');
    let plain = |text: &str| text.replace('.', "/").into_bytes();
    let mut bytes = [b"/".to_vec(), plain(pieces.next()?)].concat();
    for piece in pieces {
        let (code, rest) = piece.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(code, 16).ok()?);
        bytes.extend(plain(rest));
    }
    // A project has one unit, or two services could run it.
    String::from_utf8(bytes).ok().filter(|folder| unit(folder).as_deref() == Some(name))
}

fn slice_of(name: &str) -> Option<String> {
    Some(format!("sfha-{}.slice", instance_of(name)?))
}

fn instance_of(name: &str) -> Option<&str> {
    name.strip_circumfix(TEMPLATE, ".service")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_has_one_unit_from_which_it_is_read_again() {
        for folder in ["/srv/wiki", "/srv/my-wiki.org/a_b c", "/opt/é%i:$x"] {
            let name = unit(folder).unwrap();
            assert_eq!(crate::unit::whole_name(&name).as_ref(), Some(&name), "systemd takes it");
            assert_eq!(folder_of(&name).unwrap(), folder);
            assert_eq!(unit(&format!("/.{folder}//")), Some(name.clone()));
            assert_eq!(
                slice_of(&name).unwrap().matches(['-', ':']).count(),
                1,
                "it is not inside another project's"
            );
        }
        for wrong in ["", "/", "wiki", "/srv/../wiki", "/a\nb", &"/x".repeat(200)] {
            assert_eq!(unit(wrong), None, "{wrong:?}");
        }
        for other in [
            "nginx.service",
            "sfha-compose@srv..wiki.service",
            "sfha-compose@_61.service",
            "sfha-compose@a_.service",
        ] {
            assert_eq!(folder_of(other), None, "{other}");
        }
    }
}
