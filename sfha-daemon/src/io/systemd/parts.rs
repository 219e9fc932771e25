//! What systemd knows about the processes of a unit, and about the units that it stops along with it.

use std::collections::VecDeque;

use super::{SERVICE, Systemd, SystemdError};

/// More units than this are not stopped along with a service.
const MAX_PARTS: usize = 32;

/// A unit, as far as its processes are concerned.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Part {
    /// Its name.
    pub unit: String,
    /// It runs, starts or stops.
    pub runs: bool,
    /// `Type=` of a service; `None` for another kind of unit.
    pub service_type: Option<String>,
    /// The command lines of `ExecStart=`.
    pub commands: Vec<Vec<String>>,
    /// The control group of a service, below the root of all groups: where it is, or will be once it runs.
    pub group: String,
    /// The main process of a service; 0 if there is none.
    pub main_pid: u32,
    /// It has `PAMName=`, which moves its processes to a login session.
    pub opens_session: bool,
}

impl Systemd {
    /// A unit, then all units that systemd stops along with it. Of those there can be too many: then the rest is missing.
    pub async fn parts(&self, unit: &str) -> Result<Vec<Part>, SystemdError> {
        let read = async {
            let (mut parts, mut seen) = (Vec::new(), vec![unit.to_owned()]);
            let mut queue = VecDeque::from([unit.to_owned()]);
            while let Some(name) = queue.pop_front() {
                let (part, along) = self.part(name).await?;
                parts.push(part);
                for name in along {
                    if seen.len() < MAX_PARTS && !seen.contains(&name) {
                        seen.push(name.clone());
                        queue.push_back(name);
                    }
                }
            }
            Ok(parts)
        };
        self.call("inspect", unit, read).await
    }

    async fn part(&self, name: String) -> zbus::Result<(Part, Vec<String>)> {
        let unit = self.properties(&name).await?;
        // As systemd(1) does (src/core/unit-dependency-atom.c): all that have UNIT_ATOM_PROPAGATE_STOP.
        let along = [unit.consists_of, unit.bound_by, unit.required_by, unit.propagates_stop_to].concat();
        let runs = !matches!(unit.active_state.as_str(), "inactive" | "failed");
        let mut part = Part { unit: name, runs, ..Part::default() };
        if part.unit.ends_with(SERVICE) {
            part.service_type = Some(unit.service_type);
            part.commands = unit.exec_start.into_iter().map(|command| command.1).collect();
            part.main_pid = unit.main_pid;
            part.opens_session = !unit.pam_name.is_empty();
            part.group = unit.control_group;
            if part.group.is_empty() {
                let root = self
                    .root_group
                    .get_or_try_init(async || self.manager().await?.control_group().await)
                    .await?;
                part.group =
                    format!("{}{}/{}", root.trim_end_matches('/'), slice_path(&unit.slice), part.unit);
            }
        }
        Ok((part, along))
    }
}

/// The control group of a slice (systemd.slice(5)): `a-b.slice` is inside `a.slice`.
fn slice_path(slice: &str) -> String {
    let stem = slice.trim_suffix(".slice");
    let ends = stem.match_indices('-').map(|(at, _)| at).chain([stem.len()]);
    ends.filter(|end| *end > 0 && stem != "-").map(|end| format!("/{}.slice", &stem[..end])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slice_is_inside_those_that_its_name_names() {
        for (slice, path) in [
            ("system.slice", "/system.slice"),
            ("system-postgresql.slice", "/system.slice/system-postgresql.slice"),
            ("a-b-c.slice", "/a.slice/a-b.slice/a-b-c.slice"),
            ("-.slice", ""),
            ("", ""),
        ] {
            assert_eq!(slice_path(slice), path, "{slice}");
        }
    }
}
