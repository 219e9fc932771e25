//! `sfha secret new` and `sfha bootstrap`. `sfhad bootstrap` finds the other hosts; the rest is `init` or `join`.

use std::process::Command;
use std::time::{Duration, Instant};

use ipnet::IpNet;
use jiff::Timestamp;
use serde_json::Value;
use sfha_core::refusal::invalid;
use sfha_core::state::bootstrap_secret::{BootstrapSecret, MAX_LIFETIME_S};
use sfha_core::state::command::rfc3339;
use sfha_proto::bootstrap::{BootstrapParams, Bootstrapped, NextStep, SecretMade};
use sfha_proto::documents::versioned;
use sfha_proto::message::{InitMesh, InitParams, JoinParams, NameParams, method};
use sfha_proto::{ErrorCode, Failure};
use wireguard_control::Key;

use super::{CHANGE_TIMEOUT, call, firewall, input, members, setup, show};
use crate::cli::{BootstrapArgs, Global};
use crate::client::user;
use crate::jobs::programs::{DAEMON, answer_to};
use crate::text::problem::Problem;
use crate::text::{paint, t};

/// A join that begins near the end of the timeout still gets this long.
const MIN_JOIN_TIMEOUT: Duration = Duration::from_secs(60);

pub fn new_secret(global: &Global, lifetime: Duration) -> Result<(), Problem> {
    if lifetime.as_secs() > MAX_LIFETIME_S {
        return Err(invalid("expires", &lifetime.as_secs().to_string(), "expires").into());
    }
    let expires = Timestamp::now().as_second().saturating_add_unsigned(lifetime.as_secs());
    let secret = BootstrapSecret::new(&Key::generate_preshared().0, expires).encode();
    let document = versioned(SecretMade { secret: &secret, expires: &rfc3339(expires) });
    show(global, &document, |_, _| format!("{}\n", *secret))
}

pub async fn run(global: &Global, args: BootstrapArgs) -> Result<(), Problem> {
    let begun = Instant::now();
    if !nix::unistd::geteuid().is_root() {
        return Err(Failure::new(ErrorCode::NotPermitted).with("user", user()).into());
    }
    let secret = input::text(&args.secret_file).map_err(|error| {
        let text =
            t!("file-unreadable", path = args.secret_file.display().to_string(), cause = error.to_string());
        Problem::local("file-unreadable", 1, text, None)
    })?;
    BootstrapSecret::decode(&secret)?;
    let first_address = first_address(&args.mesh).ok_or_else(|| invalid("mesh", &args.mesh, "cidr"))?;
    let mesh = firewall::Mesh { port: args.port, network: args.mesh.clone() };
    let is_opened = firewall::prepare(global, args.open_firewall, Some(mesh))?;
    let left = || args.timeout.saturating_sub(begun.elapsed());
    let find_next_step = || -> Result<NextStep, Problem> {
        let params = BootstrapParams {
            cluster: args.cluster.clone(),
            secret: secret.as_str().into(),
            hosts: args.hosts.clone(),
            witness: args.witness.clone(),
            network: args.mesh.clone(),
            port: args.port,
            name: args.name.clone(),
            timeout_ms: millis(left()),
        };
        let step = answer_to(Command::new(&*DAEMON).arg("bootstrap"), &params)?;
        serde_json::from_value(step)
            .map_err(|_| Problem::local("internal", 1, t!("doctor-strange"), Some(t!("doctor-strange-next"))))
    };
    if !global.json {
        paint::err(&t!("bootstrap-waiting"));
    }
    let (name, force) = (args.name.clone(), args.force);
    let (node, changed, is_witness) = match find_next_step()? {
        NextStep::Nothing { node } => (node, false, false),
        NextStep::Join { endpoint, token, witness } => {
            let (token, timeout_ms) = (token.reveal().clone(), Some(millis(left().max(MIN_JOIN_TIMEOUT))));
            let params = JoinParams {
                token,
                name,
                endpoint: Some(endpoint),
                lan_ip: None,
                timeout_ms,
                force,
                witness,
            };
            let done = setup::request_join(global, &params).await?;
            if !global.json {
                paint::out(&show::profile_after(&done, paint::Paint::stdout()));
            }
            (done.node, true, witness)
        }
        NextStep::Init { endpoint } => {
            let (ip, port, endpoint) = (first_address, args.port, Some(endpoint));
            let mesh = Some(InitMesh { ip, port, endpoint, mtu: None, links: None, lan_ip: None });
            let params = InitParams {
                cluster: args.cluster.clone(),
                name,
                mesh,
                profile: args.profile.clone(),
                force,
            };
            let done = setup::request_init(global, &params).await?;
            if let Some(token) = done.token {
                let _: Value =
                    call(global, method::MESH_REVOKE, &NameParams { name: token.id }, CHANGE_TIMEOUT).await?;
            }
            // As a member, this host admits the others.
            find_next_step()?;
            (done.node, true, false)
        }
    };
    if is_opened && changed {
        firewall::complete();
    }
    let (cluster, node) = (args.cluster.as_str(), node.as_str());
    if is_witness {
        members::become_witness(global, node).await?;
    }
    let has_new_site = members::set_own_site(global, node, args.site.as_deref()).await?;
    let done = match args.site.as_deref() {
        _ if changed => t!("done-bootstrap", node = node, cluster = cluster),
        Some(site) if has_new_site => t!("done-site", node = node, site = site),
        _ => t!("done-bootstrap-unchanged", node = node, cluster = cluster),
    };
    let changed = changed || has_new_site;
    show(global, &versioned(Bootstrapped { changed, cluster, node }), |_, _| format!("{done}\n"))
}

/// `10.100.0.1/24` for `10.100.0.0/24`.
fn first_address(network: &str) -> Option<String> {
    let network: IpNet = network.parse().ok()?;
    let first = network.hosts().find(|ip| *ip != network.network())?;
    Some(format!("{first}/{}", network.prefix_len()))
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
