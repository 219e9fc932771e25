//! Calls the providers of VIPs, each call in a task of its own.

mod program;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use sfha_carriers::{Carrier, Memory, Setup};
use sfha_core::carrier::{Answer, Outcome, ProviderCall};
use sfha_core::config::provider::{Server, TOKEN_FILE, Target, default_urls, needs_secret};
use sfha_core::{ActionId, Event};
use sfha_proto::Secret;
use sfha_proto::carrier::{CarrierError, CarrierErrorKind, Options, Via};
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

use super::fencing::secret;
use crate::clock::since_boot;
use crate::lock::lock;
use crate::storage::paths::Paths;

/// With this variable in its environment, the daemon calls no provider at its public address.
const NO_PUBLIC_URLS: &str = "SFHA_NO_PUBLIC_PROVIDERS";

/// Whether a request may change something at this moment.
type Permit = Arc<dyn Fn() -> bool + Send + Sync>;

pub(crate) struct Carriers {
    paths: Paths,
    events: mpsc::UnboundedSender<Event>,
    calls: BTreeMap<String, AbortOnDropHandle<()>>,
    memory: Memory,
    /// Time since the boot. A call that wakes up after a standstill must not act on the quorum of before.
    permitted_until: Arc<Mutex<Duration>>,
}

impl Carriers {
    pub fn new(paths: Paths, events: mpsc::UnboundedSender<Event>) -> Self {
        Self {
            paths,
            events,
            calls: BTreeMap::new(),
            memory: Memory::default(),
            permitted_until: Arc::default(),
        }
    }

    /// This node is known to be in its ring: calls may change things for so long.
    pub fn permit(&self, time: Duration) {
        *lock(&self.permitted_until) = since_boot() + time;
    }

    pub fn call(&mut self, id: ActionId, name: String, target: Target, call: ProviderCall) {
        let (paths, events, until) =
            (self.paths.clone(), self.events.clone(), Arc::clone(&self.permitted_until));
        let vip = name.clone();
        let memory = if call == ProviderCall::Test { self.memory.afresh() } else { self.memory.clone() };
        let task = async move {
            let outcome = match credentials(&paths, &target).await {
                Ok(secret) => {
                    run(&name, &target, secret, memory, &call, Arc::new(move || since_boot() < *lock(&until)))
                        .await
                }
                Err(error) => Err(error),
            };
            let via = target.via.as_str();
            match (&outcome, &call) {
                (Err(CarrierError { kind, detail, .. }), _) => {
                    warn!(vip = name, via, ?call, kind = kind.code(), detail, "call to the provider failed");
                }
                (Ok(_), ProviderCall::Assign { seen }) => {
                    info!(vip = name, via, was = ?seen, "provider accepted the move")
                }
                (Ok(answer), _) => debug!(vip = name, via, ?answer, "provider answered"),
            }
            // Fails once the event loop has ended.
            let _ = events.send(Event::CarrierAnswered { id, name, outcome });
        };
        self.calls.insert(vip, AbortOnDropHandle::new(tokio::spawn(task)));
    }

    pub fn cancel(&mut self, name: &str) {
        self.calls.remove(name);
    }
}

/// Tests settings that are not in use yet, with these credentials or else those of the file.
///
/// # Errors
/// What is wrong with them.
pub async fn test(paths: &Paths, name: &str, target: &Target, secret: Option<Secret<String>>) -> Outcome {
    let secret = if secret.is_some() { secret } else { credentials(paths, target).await? };
    run(name, target, secret, Memory::default(), &ProviderCall::Test, Arc::new(|| false)).await
}

/// The file with the credentials for a provider.
pub fn token_file(paths: &Paths, via: Via, options: &Options) -> PathBuf {
    options.get(TOKEN_FILE).map_or_else(|| paths.etc().join(format!("{via}.token")), PathBuf::from)
}

/// Read for each call, so that a new token needs no restart; in a thread, because a disk can hang.
async fn credentials(paths: &Paths, target: &Target) -> Result<Option<Secret<String>>, CarrierError> {
    let path = token_file(paths, target.via, &target.options);
    let error = CarrierError::new(CarrierErrorKind::Credentials, path.display().to_string());
    let is_needed = needs_secret(target.via) || target.options.contains_key(TOKEN_FILE);
    let read = move || (is_needed || path.exists()).then(|| secret::read(&path)).transpose();
    tokio::task::spawn_blocking(read).await.ok().and_then(Result::ok).ok_or(error)
}

async fn run(
    name: &str,
    target: &Target,
    secret: Option<Secret<String>>,
    memory: Memory,
    call: &ProviderCall,
    may_change: Permit,
) -> Outcome {
    let mut options = with_urls(target.via, &target.options, std::env::var_os(NO_PUBLIC_URLS).is_none());
    // With an id and credentials, the metadata service is asked only if the operator has named it.
    if target.server != Server::Metadata && secret.is_some() && !target.options.contains_key("metadata_url") {
        options.remove("metadata_url");
    }
    let setup = Setup {
        via: target.via,
        name: name.to_owned(),
        address: target.address,
        rivals: target.rivals.clone(),
        options,
        secret,
        memory,
        may_change,
    };
    let carrier = match target.via {
        Via::Program => Box::new(program::Program(setup)),
        _ => sfha_carriers::open(setup)?,
    };
    let answer = tokio::time::timeout(call.timeout(target), ask(&*carrier, &target.server, call)).await;
    answer.unwrap_or_else(|_| Err(CarrierError::new(CarrierErrorKind::Unreachable, "timeout")))
}

async fn ask(carrier: &dyn Carrier, server: &Server, call: &ProviderCall) -> Outcome {
    let server = match server {
        Server::Known(id) => id.clone(),
        Server::Metadata => carrier.own_server().await?,
        Server::Missing => return Err(CarrierError::new(CarrierErrorKind::Setting, "servers")),
    };
    if *call == ProviderCall::Test {
        carrier.check_server(&server).await?;
    }
    match call {
        ProviderCall::Look | ProviderCall::Test => {
            let (routed, here) = (carrier.routed().await?, carrier.listed(&server));
            Ok(if here.is_empty() {
                Answer::Seen { server, routed }
            } else {
                Answer::Listed { server, routed, here }
            })
        }
        ProviderCall::Assign { seen } => carrier.assign(&server, seen).await.map(Answer::Moving),
        ProviderCall::Poll { ticket } => carrier.poll(ticket).await.map(Answer::Moving),
    }
}

/// Adds the provider's public addresses where no others are set, or removes them. Drivers know none themselves.
fn with_urls(via: Via, options: &Options, public: bool) -> Options {
    let host = |url: &str| reqwest::Url::parse(url).ok()?.host_str().map(str::to_owned);
    let mut all = options.clone();
    for (name, url) in default_urls(via, options) {
        if public {
            all.entry(name.to_owned()).or_insert(url);
        } else if all.get(name).is_some_and(|own| host(own) == host(&url)) {
            all.remove(name);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_addresses_are_defaults_that_a_lab_never_gets() {
        let own = |url: &str| Options::from([("api_url".to_owned(), url.to_owned())]);
        let (none, stand_in) = (Options::new(), own("http://127.0.0.1:1/v1"));
        let public = with_urls(Via::HetznerCloud, &none, true);
        assert_eq!(public["api_url"], "https://api.hetzner.cloud/v1");
        assert_eq!(with_urls(Via::HetznerCloud, &stand_in, true)["api_url"], stand_in["api_url"]);
        assert_eq!(with_urls(Via::HetznerCloud, &stand_in, false), stand_in);
        for via in Via::ALL {
            assert_eq!(with_urls(via, &none, false), none);
            assert_eq!(with_urls(via, &with_urls(via, &none, true), false), none);
        }
    }
}
