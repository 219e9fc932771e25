//! What `sfha bootstrap` and `sfhad bootstrap` tell each other, and the documents of `--json`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Secret, secret};

/// The standard input of `sfhad bootstrap`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BootstrapParams {
    pub cluster: String,
    #[serde(serialize_with = "secret::reveal")]
    pub secret: Secret<String>,
    /// `HOST[:PORT]` of all hosts.
    pub hosts: Vec<String>,
    /// The host that becomes a witness. It does not have to be listed in `hosts`.
    #[serde(default)]
    pub witness: Option<String>,
    /// Of the mesh, with its prefix length.
    pub network: String,
    pub port: Option<u16>,
    /// Of this node; the host name by default.
    pub name: Option<String>,
    pub timeout_ms: u64,
}

/// What this host has to do next.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NextStep {
    /// No host has a cluster, and this one is the first.
    Init { endpoint: String },
    /// A member admits this host.
    Join {
        endpoint: String,
        #[serde(serialize_with = "secret::reveal")]
        token: Secret<String>,
        #[serde(default)]
        witness: bool,
    },
    /// This host is a member, and the cluster has all hosts.
    Nothing { node: String },
}

/// The document of `sfha bootstrap --json`.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Bootstrapped<'a> {
    /// This host was not a member before, or had another site.
    pub changed: bool,
    pub cluster: &'a str,
    pub node: &'a str,
}

/// The document of `sfha secret new --json`.
#[derive(Serialize, JsonSchema)]
pub struct SecretMade<'a> {
    pub secret: &'a str,
    /// RFC 3339.
    pub expires: &'a str,
}
