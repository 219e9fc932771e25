//! The services that run on this node, and their environment.

use super::properties::path_of;
use super::{Systemd, SystemdError, service};

/// A running service with a unit file.
#[derive(Debug, Default)]
pub struct Listed {
    /// Its main name.
    pub unit: String,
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
    /// The running services with a wanted name.
    pub async fn running(&self, is_wanted: impl Fn(&str) -> bool) -> Result<Vec<Listed>, SystemdError> {
        const PATTERN: &str = "*.service";
        let read = async {
            let units = self
                .manager()
                .await?
                .list_units_by_patterns(vec!["running".into()], vec![PATTERN.into()])
                .await?;
            let mut all = Vec::new();
            for unit in units.into_iter().map(|it| it.0).filter(|it| is_wanted(it)) {
                let it = self.properties(&unit).await?;
                if !it.transient {
                    let known_as = [it.names, it.triggered_by].concat();
                    let paths = it.read_write_paths.iter().chain([&it.working_directory]);
                    let work_folders =
                        paths.map(|path| path.trim_start_matches(['-', '+', '!']).to_owned()).collect();
                    all.push(Listed {
                        unit,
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
