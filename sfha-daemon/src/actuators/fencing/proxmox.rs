//! Proxmox VE: switches guests through its API, `/api2/json` (pve.proxmox.com/pve-docs/api-viewer).
//!
//! ```text
//! GET  /cluster/resources?type=vm              which host has the guest now (needs VM.Audit on it)
//! GET  /nodes/HOST/TYPE/VMID/status/current    running or stopped
//! POST /nodes/HOST/TYPE/VMID/status/stop       power off; returns the UPID of a task (VM.PowerMgmt)
//! GET  /nodes/HOST/tasks/UPID/status           polled until the task ends
//! ```
//!
//! `/cluster/resources` is used for the host of a guest only: its `status` is up to ten seconds old.
//!
//! A guest that Proxmox's HA manager looks after is switched by that manager: `stop` only leaves a request for it, and
//! its task ends at once.

mod api;

use std::collections::BTreeMap;
use std::time::Duration;

use reqwest::Method;
use reqwest::header::HeaderValue;
use serde::Deserialize;
use sfha_core::config::fencing_settings::{FencingSettings, GuestType, Level, Proxmox, Target};
use sfha_core::fencing::{Power, PowerCall};
use sfha_proto::{ErrorCode, Failure, Secret};
use zeroize::Zeroizing;

use self::api::{Api, decode};
use super::secret;
use super::{Answer, Driver, failed};

const DRIVER: &str = "proxmox";

/// Time between two queries of a task's status.
const TASK_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Time in which the HA manager switches a guest: the manager and the agent on the guest's host each act every ten
/// seconds.
const HA_DEADLINE: Duration = Duration::from_secs(25);

/// Time between two queries of a guest that the HA manager is to switch.
const HA_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Switches guests of one Proxmox VE cluster.
#[derive(Debug)]
pub struct ProxmoxDriver {
    api: Api,
    host: Option<String>,
    guests: BTreeMap<String, (GuestType, u32)>,
}

#[derive(Deserialize)]
struct Resource {
    vmid: Option<u32>,
    #[serde(rename = "type")]
    kind: String,
    node: Option<String>,
}

#[derive(Deserialize)]
struct Current {
    status: String,
    /// The operation that has locked the guest, such as `backup`.
    lock: Option<String>,
    ha: Option<Ha>,
}

#[derive(Deserialize)]
struct Ha {
    /// 0 or 1; 0 also in the HA state `ignored`.
    managed: serde_json::Value,
}

#[derive(Deserialize)]
struct Task {
    status: String,
    exitstatus: Option<String>,
}

impl Current {
    fn power(&self) -> Power {
        match self.status.as_str() {
            "running" => Power::On,
            "stopped" => Power::Off,
            _ => Power::Unknown,
        }
    }

    fn is_managed(&self) -> bool {
        self.ha.as_ref().is_some_and(|ha| ["1", "\"1\"", "true"].contains(&ha.managed.to_string().as_str()))
    }

    /// What prevents the guest from being stopped. Only `root@pam` may ignore a lock.
    fn lock(&self, kind: GuestType) -> Option<Failure> {
        let lock = self.lock.as_deref().filter(|lock| !lock.is_empty())?;
        let word = match kind {
            GuestType::Qemu => "VM",
            GuestType::Lxc if lock == "mounted" => return None,
            GuestType::Lxc => "CT",
        };
        // As in Proxmox's own logs.
        Some(failed(DRIVER, format!("{word} is locked ({lock})")))
    }
}

impl Task {
    /// The result of the task; `None` while it runs.
    fn end(&self) -> Option<Result<Power, Failure>> {
        (self.status == "stopped").then(|| match self.exitstatus.as_deref() {
            // A guest stops in spite of warnings.
            Some(exit) if exit == "OK" || exit.starts_with("WARNINGS") => Ok(Power::Unknown),
            exit => Err(failed(DRIVER, exit.unwrap_or("the task ended without a result"))),
        })
    }
}

fn host_of(resources: Vec<Resource>, kind: GuestType, vmid: u32) -> Option<String> {
    let found =
        resources.into_iter().find(|resource| resource.vmid == Some(vmid) && resource.kind == kind.as_str());
    found.and_then(|resource| resource.node)
}

/// Parses a response as each of the four kinds, for fuzzing: host, power, path of a task, result of a task.
#[doc(hidden)]
pub fn answered(bytes: &[u8]) -> (Option<String>, Option<Power>, Option<String>, Option<bool>) {
    let host = decode::<Vec<Resource>>("", bytes).ok();
    let host = host.and_then(|resources| host_of(resources, GuestType::Qemu, 101));
    let power = decode::<Current>("", bytes).ok().map(|current| current.power());
    let task = decode::<String>("", bytes).ok().map(|upid| escape(&upid));
    let end = decode::<Task>("", bytes).ok().and_then(|task| task.end());
    (host, power, task, end.map(|end| end.is_ok()))
}

/// The host and id of a guest.
struct Place {
    host: String,
    kind: GuestType,
    vmid: u32,
}

impl Place {
    fn path(&self, what: &str) -> String {
        format!("/nodes/{}/{}/{}/status/{what}", self.host, self.kind.as_str(), self.vmid)
    }

    /// Name of the guest in the HA manager.
    fn ha_name(&self) -> String {
        let kind = match self.kind {
            GuestType::Qemu => "vm",
            GuestType::Lxc => "ct",
        };
        format!("{kind}:{}", self.vmid)
    }
}

impl ProxmoxDriver {
    /// Reads the token's secret and makes a client.
    ///
    /// # Errors
    /// `file-mode`, `file-invalid`, `invalid-parameter`.
    pub fn new(settings: &Proxmox, nodes: &BTreeMap<String, Target>) -> Result<Self, Failure> {
        Self::with_secret(settings, &secret::read(&settings.token_secret_file)?, nodes)
    }

    /// The same with the token's secret, for tests.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn with_secret(
        settings: &Proxmox,
        secret: &Secret<String>,
        nodes: &BTreeMap<String, Target>,
    ) -> Result<Self, Failure> {
        let text = Zeroizing::new(format!("PVEAPIToken={}={}", settings.token_id, secret.reveal()));
        let mut authorization = HeaderValue::from_str(&text).map_err(|_| {
            crate::storage::files::invalid(&settings.token_secret_file, "not a token's secret")
        })?;
        authorization.set_sensitive(true);
        let guests = nodes
            .iter()
            .filter_map(|(name, target)| Some((name.clone(), (target.guest?, target.vmid?))))
            .collect();
        Ok(Self { api: Api::new(settings, authorization)?, host: settings.host.clone(), guests })
    }

    async fn find(&self, node: &str) -> Result<Place, Failure> {
        let unknown = |value: String| {
            Failure::new(ErrorCode::FenceTarget)
                .with("driver", DRIVER)
                .with("name", node)
                .with("value", value)
        };
        let (kind, vmid) = *self.guests.get(node).ok_or_else(|| unknown("vmid".to_owned()))?;
        let resources: Vec<Resource> = self.api.request(Method::GET, "/cluster/resources?type=vm").await?;
        let host = host_of(resources, kind, vmid).or_else(|| self.host.clone());
        host.map(|host| Place { host, kind, vmid })
            .ok_or_else(|| unknown(format!("{}/{vmid}", kind.as_str())))
    }

    async fn current(&self, place: &Place) -> Result<Current, Failure> {
        self.api.request(Method::GET, &place.path("current")).await
    }

    async fn switch(&self, place: &Place, wanted: Power, action: &str) -> Result<Power, Failure> {
        let before = self.current(place).await?;
        if before.power() == wanted {
            return Ok(wanted);
        }
        if wanted == Power::Off
            && let Some(failure) = before.lock(place.kind)
        {
            return Err(failure);
        }
        let upid: String = self.api.request(Method::POST, &place.path(action)).await?;
        let path = format!("/nodes/{}/tasks/{}/status", place.host, escape(&upid));
        let end = loop {
            let task: Task = self.api.request(Method::GET, &path).await?;
            if let Some(end) = task.end() {
                break end?;
            }
            tokio::time::sleep(TASK_POLL_INTERVAL).await;
        };
        if !before.is_managed() {
            return Ok(end);
        }
        let switched = async {
            while self.current(place).await?.power() != wanted {
                tokio::time::sleep(HA_POLL_INTERVAL).await;
            }
            Ok(wanted)
        };
        tokio::time::timeout(HA_DEADLINE, switched).await.unwrap_or(Ok(end))
    }
}

/// The settings with each URL alone, so that a test shows which of them works. Without a URL if there is only one, or
/// if the level has none.
pub fn by_url(settings: &FencingSettings, level: &Level) -> Vec<(Option<String>, FencingSettings)> {
    let proxmox =
        settings.proxmox.as_ref().filter(|with| *level == Level::Proxmox && with.api_urls.len() > 1);
    let Some(proxmox) = proxmox else { return vec![(None, settings.clone())] };
    let alone = |url: &String| {
        let proxmox = Proxmox { api_urls: vec![url.clone()], ..proxmox.clone() };
        (Some(url.clone()), FencingSettings { proxmox: Some(proxmox), ..settings.clone() })
    };
    proxmox.api_urls.iter().map(alone).collect()
}

/// The name of a node in Proxmox's HA manager; `None` if that does not look after it, or cannot be asked.
pub async fn ha_name(settings: &FencingSettings, node: &str) -> Option<String> {
    let driver = ProxmoxDriver::new(settings.proxmox.as_ref()?, &settings.nodes).ok()?;
    let place = driver.find(node).await.ok()?;
    driver.current(&place).await.ok()?.is_managed().then(|| place.ha_name())
}

/// Escapes a UPID for a path: it contains colons, and the `@` and `!` of a token.
fn escape(upid: &str) -> String {
    upid.chars()
        .map(|c| match c {
            c if c.is_ascii_alphanumeric() || "-_.".contains(c) => c.to_string(),
            c => {
                let mut bytes = [0; 4];
                c.encode_utf8(&mut bytes).bytes().map(|byte| format!("%{byte:02X}")).collect()
            }
        })
        .collect()
}

impl Driver for ProxmoxDriver {
    fn call<'a>(&'a self, node: &'a str, call: PowerCall) -> Answer<'a> {
        Box::pin(async move {
            let place = self.find(node);
            match call {
                PowerCall::Reach => self.api.reach().await.map(|()| Power::Unknown),
                PowerCall::Status => Ok(self.current(&place.await?).await?.power()),
                PowerCall::Off => self.switch(&place.await?, Power::Off, "stop").await,
                PowerCall::On => self.switch(&place.await?, Power::On, "start").await,
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_upid_fits_into_a_path() {
        assert_eq!(escape("UPID:a-1:0F:qmstop:1:u@pve!t:"), "UPID%3Aa-1%3A0F%3Aqmstop%3A1%3Au%40pve%21t%3A");
    }
}
