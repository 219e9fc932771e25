//! `sfha vip add --via` and `sfha vip test`.

use std::time::Duration;

use serde_json::Value;
use sfha_core::config::provider::needs_secret;
use sfha_proto::carrier::{CarrierErrorKind, CarrierState, Via, VipAddViaParams, VipTested};
use sfha_proto::documents::{self, sorted};
use sfha_proto::message::{NameParams, method};
use sfha_proto::status::{VipState, VipStatus};
use sfha_proto::{ErrorCode, Failure, Secret};
use tokio::time::{Instant, sleep};

use super::{CHANGE_TIMEOUT, ask, call, show, status};
use crate::cli::table::Table;
use crate::cli::{CarrierArgs, Global};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Tone, carrier};

/// The slowest provider takes five minutes.
const ROUTING_TIMEOUT: Duration = Duration::from_secs(310);

const STATUS_INTERVAL: Duration = Duration::from_millis(200);

pub async fn add(
    global: &Global,
    name: String,
    address: String,
    interface: Option<String>,
    CarrierArgs { via, secret_file, servers, options, force }: CarrierArgs,
) -> Result<(), Problem> {
    let via = via.unwrap_or_default();
    let secret = match secret_file {
        Some(path) => Some(super::stonith::setup::read(&path)?),
        None if ask::asks(global) && needs_secret(via) => typed_secret(via)?,
        None => None,
    };
    let done = t!("done-vip-added", name = name.as_str(), address = address.as_str());
    let (options, servers) = (options.into_iter().collect(), servers.into_iter().collect());
    let secret = secret.map(Secret::new);
    let params =
        VipAddViaParams { name: name.clone(), address, via, interface, options, servers, secret, force };
    let _: Value = call(global, method::VIP_ADD_VIA, &params, CHANGE_TIMEOUT).await?;
    let print = |text: &str| (!global.json).then(|| paint::out(text));
    print(&format!("{done}\n"));
    if via.has_provider() && !force {
        let vips = routed(global, &[name.as_str()]).await?;
        let problems = vips.iter().flat_map(carrier::problems);
        print(
            &problems
                .map(|text| format!("{} {text}\n", Paint::stdout().mark(Tone::Warn)))
                .collect::<String>(),
        );
    }
    show(global, &documents::done(), |_, _| String::new())
}

/// Asks for each part of the credentials; `None` if the file on the node is to be used.
fn typed_secret(via: Via) -> Result<Option<String>, Problem> {
    let mut parts = Vec::new();
    for part in carrier::secret_parts(via) {
        let answer = ask::secret(&t!("ask-carrier-secret", driver = via.title(), part = part.to_owned()))?;
        if answer.is_empty() {
            return Ok(None);
        }
        parts.push(answer);
    }
    Ok(carrier::secret_file(via, &parts))
}

/// Waits until the providers have routed those of these VIPs that have one, and returns them.
pub async fn routed(global: &Global, names: &[&str]) -> Result<Vec<VipStatus>, Problem> {
    let (started, mut is_reported) = (Instant::now(), global.json);
    loop {
        // The change is made, whatever happens to this connection.
        let Ok(status) = status(global).await else { return Ok(Vec::new()) };
        let mut vips = status.vips;
        vips.retain(|vip| vip.via.has_provider() && names.contains(&vip.name.as_str()));
        let is_due =
            |vip: &&VipStatus| vip.carrier_state != CarrierState::Here && vip.state != VipState::Stopped;
        let Some(late) = vips.iter().find(is_due).filter(|_| !status.maintenance) else {
            for (tone, text) in vips.iter().filter_map(carrier::state).filter(|_| !global.json) {
                paint::out(&format!("{} {text}\n", Paint::stdout().mark(tone)));
            }
            return Ok(vips);
        };
        if let Some(failure) = failure(late) {
            return Err(failure.into());
        }
        if started.elapsed() > ROUTING_TIMEOUT {
            let failure = Failure::new(ErrorCode::TimedOut).with("what", late.via.title());
            return Err(failure.with("seconds", ROUTING_TIMEOUT.as_secs()).into());
        }
        if !std::mem::replace(&mut is_reported, true) {
            paint::err(&t!("carrier-waiting", driver = late.via.title()));
        }
        sleep(STATUS_INTERVAL).await;
    }
}

/// Why no node has had the address routed to it. The provider's answer explains more than a missing file.
fn failure(vip: &VipStatus) -> Option<Failure> {
    let errors = vip.carrier.iter().filter_map(|(node, report)| Some((node, report.error.as_ref()?)));
    let (node, error) = errors.min_by_key(|(_, error)| error.kind == CarrierErrorKind::Credentials)?;
    (vip.state == VipState::Failed).then(|| error.failure(vip.via, node))
}

pub async fn test(global: &Global, name: String) -> Result<(), Problem> {
    let tested: VipTested = call(global, method::VIP_TEST, &NameParams { name }, CHANGE_TIMEOUT).await?;
    let problem = tested.nodes.iter().find_map(|(node, report)| match report {
        Some(report) => Some(report.error.as_ref()?.failure(tested.via, node).into()),
        None => {
            Some(Problem::local("carrier-untested", 1, t!("carrier-untested", node = node.as_str()), None))
        }
    });
    if problem.is_none() || !global.json {
        show(global, &tested, results)?;
    }
    problem.map_or(Ok(()), |problem| Err(problem.beside(sorted(&tested))))
}

fn results(tested: &VipTested, paint: Paint) -> String {
    if tested.nodes.is_empty() {
        return format!("{}\n", t!("carrier-none", name = tested.name.as_str(), driver = tested.via.title()));
    }
    let mut table = Table::titled(&[String::new(), t!("col-node"), t!("col-server"), t!("col-state")]);
    for (node, report) in &tested.nodes {
        let (tone, text) = match report.as_ref().map(|report| (&report.error, report.routed_here)) {
            None => (Tone::Warn, t!("carrier-no-result")),
            Some((Some(error), _)) => (Tone::Bad, carrier::error(&error.to_text())),
            Some((None, true)) => (Tone::Good, t!("carrier-works-here")),
            Some((None, false)) => (Tone::Good, t!("carrier-works")),
        };
        let server = report.as_ref().and_then(|report| report.server.clone()).unwrap_or_default();
        table.row(vec![
            show::mark(tone, paint),
            (Tone::Plain, node.clone()),
            (Tone::Plain, server),
            (tone, text),
        ]);
    }
    table.render(paint)
}
