//! The services that run on this node, and their environment.

use std::collections::BTreeSet;

use super::properties::path_of;
use super::{Systemd, SystemdError, service};

/// A service with a unit file.
#[derive(Debug, Default)]
pub struct Listed {
    /// Its main name.
    pub unit: String,
    /// Otherwise it has no control group.
    pub is_running: bool,
    /// All its names, and the timers and sockets that start it.
    pub known_as: Vec<String>,
    /// Its control group.
    pub group: String,
    /// `StateDirectory=`, below `/var/lib`.
    pub state_folders: Vec<String>,
    /// `WorkingDirectory=` and `ReadWritePaths=`.
    pub work_folders: Vec<String>,
}

impl Systemd {
    /// The services with a wanted name that run, and those of the `others` that would keep running.
    pub async fn services(
        &self,
        others: &[String],
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<Listed>, SystemdError> {
        const PATTERN: &str = "*.service";
        let read = async {
            let units = self
                .manager()
                .await?
                .list_units_by_patterns(vec!["running".into()], vec![PATTERN.into()])
                .await?;
            let mut all = Vec::new();
            let units = BTreeSet::from_iter(units.into_iter().map(|it| it.0).chain(others.iter().cloned()));
            for unit in units.into_iter().filter(|it| is_wanted(it)) {
                let it = self.properties(&unit).await?;
                let is_running = it.sub_state == "running";
                if !it.transient && (is_running || it.service_type != "oneshot" && it.triggered_by.is_empty())
                {
                    let known_as = [it.names, it.triggered_by].concat();
                    let paths = it.read_write_paths.iter().chain([&it.working_directory]);
                    let work_folders =
                        paths.map(|path| path.trim_start_matches(['-', '+', '!']).to_owned()).collect();
                    all.push(Listed {
                        unit,
                        is_running,
                        known_as,
                        group: it.control_group,
                        state_folders: it.state_directory,
                        work_folders,
                    });
                }
            }
            Ok(all)
        };
        self.call("list", PATTERN, read).await
    }

    /// `Environment=` and `EnvironmentFile=` of a service.
    pub async fn environment(&self, unit: &str) -> Result<(Vec<String>, Vec<String>), SystemdError> {
        let read = async {
            let path = path_of(unit);
            let service = service(&self.manager().await?, &path).await?;
            let files = service.environment_files().await?.into_iter().map(|(path, _)| path).collect();
            Ok((service.environment().await?, files))
        };
        self.call("inspect", unit, read).await
    }
}
