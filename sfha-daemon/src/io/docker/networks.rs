//! Docker's networks.

use std::collections::BTreeMap;
use std::io;

use ipnet::IpNet;
use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{CHANGE_TIMEOUT, call, escaped, get};

/// The settings of a Docker network that are needed to create it again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct Network {
    pub name: String,
    pub driver: String,
    pub scope: String,
    internal: bool,
    attachable: bool,
    #[serde(rename = "EnableIPv6")]
    enable_ipv6: bool,
    #[serde(rename = "IPAM")]
    pub ipam: Value,
    options: Value,
    labels: Option<BTreeMap<String, String>>,
}

impl Network {
    /// Whether this is a bridge network, whose containers only reach each other on one node.
    pub fn is_bridge(&self) -> bool {
        self.driver == "bridge"
    }

    /// For Docker's default network, this is false if Docker is set to leave the firewall alone.
    pub fn masquerades(&self) -> bool {
        self.options["com.docker.network.bridge.enable_ip_masquerade"] == "true"
    }

    pub fn subnets(&self) -> impl Iterator<Item = IpNet> {
        self.ipam["Config"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|it| it["Subnet"].as_str()?.parse().ok())
    }

    /// The network's key in the Compose project that has created it.
    pub fn compose_key(&self) -> Option<&String> {
        self.labels.as_ref()?.get("com.docker.compose.network")
    }
}

/// Returns the network with exactly this name. Docker would also find one whose ID begins with the name, such as `db`.
pub async fn inspect(name: &str) -> io::Result<Option<Network>> {
    Ok(get::<Network>(&format!("/networks/{}", escaped(name))).await?.filter(|it| it.name == name))
}

pub async fn create(network: &Network) -> io::Result<()> {
    let mut body = serde_json::to_value(network)?;
    body["CheckDuplicate"] = true.into();
    call(Method::POST, "/networks/create", &body.to_string(), CHANGE_TIMEOUT).await.map(drop)
}

/// `endpoint` has the container's names and addresses on that network.
pub async fn connect(name: &str, container: &str, endpoint: &Value) -> io::Result<()> {
    let body = serde_json::json!({"Container": container, "EndpointConfig": endpoint}).to_string();
    call(Method::POST, &format!("/networks/{}/connect", escaped(name)), &body, CHANGE_TIMEOUT).await.map(drop)
}

/// Removes a network. Docker refuses while a container runs on it.
pub async fn remove(name: &str) -> io::Result<()> {
    call(Method::DELETE, &format!("/networks/{}", escaped(name)), "", CHANGE_TIMEOUT).await.map(drop)
}

/// The interface of the node on which a network lies, as with macvlan.
pub async fn parent_of(name: &str) -> io::Result<Option<String>> {
    let network = inspect(name).await?;
    Ok(network.and_then(|it| Some(it.options["parent"].as_str()?.to_owned())).filter(|it| !it.is_empty()))
}
