//! `/etc/sfha/config.yml`: which cluster this is and which node.
//!
//! [`config_sync`](crate::background::config_sync) handles the rest of the file. A fault there does not keep the node from
//! starting, since the cluster runs by its replicated state.

use sfha_config::local::Logging;
use sfha_config::{Checked, Context, Shared, check};
use sfha_proto::Failure;

use crate::error::internal;
use crate::storage::files;
use crate::storage::paths::Paths;

/// What a node needs of the file to start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigFile {
    /// The cluster.
    pub cluster: Named,
    /// This node.
    pub node: Named,
    /// Whether the cluster has a mesh.
    pub mesh: bool,
    /// `mesh.isolated`.
    pub isolated: Option<bool>,
}

/// A section of the file, as far as it is needed here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Named {
    /// Its `name`.
    pub name: String,
}

impl ConfigFile {
    /// The file of a node that was just set up.
    pub fn new(cluster: &str, node: &str, mesh: bool) -> Self {
        let [cluster, node] = [cluster, node].map(|name| Named { name: name.to_owned() });
        Self { cluster, node, mesh, isolated: None }
    }

    /// Reads it; `None` if this node has no cluster.
    ///
    /// # Errors
    /// `file-invalid` with all findings, if the cluster or the node is missing.
    pub fn load(paths: &Paths) -> Result<Option<Self>, Failure> {
        let Some((_, checked)) = read(paths, &Context::default())? else { return Ok(None) };
        match &checked.config {
            Some(config) if !config.cluster.is_empty() && !config.node.is_empty() => {
                let file = Self::new(&config.cluster, &config.node, config.mesh.unwrap_or_default());
                Ok(Some(Self { isolated: config.local.isolated, ..file }))
            }
            _ => Err(failure(paths, &checked)),
        }
    }

    /// Writes the file of a node that was just set up. Resources are added later, from the state. A file that the
    /// operator has prepared for this node stays.
    ///
    /// # Errors
    /// `file-write`.
    pub fn save(&self, paths: &Paths) -> Result<(), Failure> {
        save_base(paths, &Shared::default())?;
        let (cluster, node) = (&self.cluster.name, &self.node.name);
        if paths.config().exists() && check_names(paths, cluster, node).is_ok() {
            return Ok(());
        }
        let text = match self.isolated {
            Some(true) => sfha_config::new_isolated_file(cluster, node),
            _ => sfha_config::new_file(cluster, node, self.mesh),
        };
        files::write_atomic(&paths.config(), text.as_bytes(), 0o600)
    }
}

/// Reads and checks the file; `None` if it does not exist.
///
/// # Errors
/// `file-invalid` if it is not text.
pub fn read(paths: &Paths, context: &Context<'_>) -> Result<Option<(String, Checked)>, Failure> {
    let Some(bytes) = files::read_bytes(&paths.config())? else { return Ok(None) };
    let text = sfha_config::text::exact(&bytes).map_err(|error| files::not_utf8(&paths.config(), error))?;
    let checked = check(text, context).in_file(files::mode(&paths.config()).unwrap_or_default());
    Ok(Some((text.to_owned(), checked)))
}

/// Checks that the file, if there is one, is valid for this node of this cluster.
///
/// # Errors
/// `file-invalid` with all findings.
pub fn check_names(paths: &Paths, cluster: &str, node: &str) -> Result<(), Failure> {
    match read(paths, &Context { cluster: Some(cluster), node: Some(node), ..Context::default() })? {
        Some((_, checked)) if checked.valid().is_none() => Err(failure(paths, &checked)),
        _ => Ok(()),
    }
}

/// The section `logging`, or its defaults if the file cannot be read.
pub fn logging(paths: &Paths) -> Logging {
    let checked = read(paths, &Context::default()).ok().flatten();
    checked.and_then(|(_, checked)| checked.config).map(|config| config.logging).unwrap_or_default()
}

/// The failure for a file that cannot be used.
pub fn failure(paths: &Paths, checked: &Checked) -> Failure {
    let path = paths.config();
    let failure = checked.failure(&path.display().to_string());
    failure.unwrap_or_else(|| files::invalid(&path, "unusable"))
}

/// The shared settings when `config.yml` and the state were last compared; `None` if missing or damaged.
pub fn load_base(paths: &Paths) -> Option<Shared> {
    let text = files::read_text(&paths.config_base()).ok().flatten()?;
    serde_json::from_str(&text).ok()
}

/// Writes those settings.
///
/// # Errors
/// `file-write`.
pub fn save_base(paths: &Paths, shared: &Shared) -> Result<(), Failure> {
    let text = serde_json::to_vec(shared).map_err(|error| internal("encode", &error))?;
    files::write_atomic(&paths.config_base(), &text, 0o600)
}
