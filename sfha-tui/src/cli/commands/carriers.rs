//! `sfha vip add --via` and `sfha vip test`.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;
use sfha_core::config::provider::needs_secret;
use sfha_proto::carrier::{CarrierError, CarrierErrorKind, CarrierState, Via, VipAddViaParams, VipTested};
use sfha_proto::documents::{self, sorted};
use sfha_proto::message::{NameParams, method};
use sfha_proto::status::{ResourceProblem, VipState, VipStatus};
use sfha_proto::{ErrorCode, Failure, Secret};

use super::{CHANGE_TIMEOUT, ask, call, session, show, status};
use crate::cli::table::Table;
use crate::cli::{CarrierArgs, Global};
use crate::jobs::start::RETRY_TIMEOUT;
use crate::jobs::watch::{Look, Verdict};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Tone, carrier, vip_problem};

/// The slowest provider takes five minutes.
const ROUTING_TIMEOUT: Duration = Duration::from_secs(310);

/// How long a VIP is waited for that has had a problem all the time.
const TROUBLE_TIMEOUT: Duration = Duration::from_secs(30);

pub async fn add(
    global: &Global,
    name: String,
    address: String,
    interface: Option<String>,
    only: Vec<String>,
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
    let params = VipAddViaParams {
        name: name.clone(),
        address,
        via,
        interface,
        options,
        servers,
        secret,
        only,
        force,
    };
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
    let mut was_well = Duration::ZERO;
    let judge = |Look { answer: status, waited, .. }: Look<'_>| {
        let vips =
            status.vips.iter().filter(|vip| vip.via.has_provider() && names.contains(&vip.name.as_str()));
        let is_due =
            |vip: &&VipStatus| vip.carrier_state != CarrierState::Here && vip.state != VipState::Stopped;
        let Some(late) = vips.clone().find(is_due).filter(|_| !status.maintenance) else {
            return Verdict::Done(Ok(Vec::from_iter(vips.cloned())));
        };
        if !has_trouble(late) {
            was_well = waited;
        }
        match reason_to_stop(late, waited, waited - was_well) {
            Some(problem) => Verdict::Done(Err(problem)),
            None => Verdict::Wait(vec![(Tone::Plain, t!("carrier-waiting", driver = late.via.title()))]),
        }
    };
    // The change is made, whatever becomes of this daemon.
    let vips = session(global).watch(judge).await.unwrap_or(Ok(Vec::new()))?;
    for (tone, text) in vips.iter().filter_map(carrier::state).filter(|_| !global.json) {
        paint::out(&format!("{} {text}\n", Paint::stdout().mark(tone)));
    }
    Ok(vips)
}

/// The node that has the VIP or is to have it, if its last call has failed.
fn failed_call(vip: &VipStatus) -> Option<(&str, &CarrierError)> {
    let node = vip.holder.as_ref().or(vip.target.as_ref())?;
    Some((node, vip.carrier.get(node)?.error.as_ref()?))
}

/// A lock is part of an ordinary move.
fn has_trouble(vip: &VipStatus) -> bool {
    vip.problem.is_some() || failed_call(vip).is_some_and(|(_, error)| error.kind != CarrierErrorKind::Locked)
}

/// Why a VIP is no longer waited for. `troubled`: for how long it has had a problem.
fn reason_to_stop(vip: &VipStatus, waited: Duration, troubled: Duration) -> Option<Problem> {
    let is_own = vip.problem.as_ref().is_some_and(|problem| *problem != ResourceProblem::CarrierFailed);
    if let Some(why) = vip_problem(vip).filter(|_| is_own) {
        if troubled > if vip.state == VipState::Failed { RETRY_TIMEOUT } else { TROUBLE_TIMEOUT } {
            let (name, code) =
                (vip.name.as_str(), vip.problem.as_ref().map_or("none", ResourceProblem::as_str));
            let remedy = t!("start-remedy-vip", name = name, problem = code);
            return Some(Problem::local(
                "not-started",
                1,
                t!("start-failed", name = name, why = why),
                Some(remedy),
            ));
        }
    } else if let Some(failure) = failure(vip) {
        return Some(failure.into());
    }
    if waited <= ROUTING_TIMEOUT && troubled <= TROUBLE_TIMEOUT {
        return None;
    }
    let failure = Failure::new(ErrorCode::TimedOut).with("what", vip.via.title());
    let problem = Problem::from(failure.with("seconds", waited.as_secs()));
    Some(match failed_call(vip) {
        Some((node, error)) => because_of(problem, vip, node, error),
        None => problem,
    })
}

/// Adds the provider's message.
fn because_of(mut problem: Problem, vip: &VipStatus, node: &str, error: &CarrierError) -> Problem {
    let reason = Problem::from(error.failure(vip.via, node));
    problem.details.insert("carrier_error".to_owned(), error.to_text().into());
    Problem { message: format!("{} {}", problem.message, reason.message), next: reason.next, ..problem }
}

/// Explains a move that has found no node or has taken too long, if a provider is the cause.
pub async fn explain(global: &Global, problem: Problem, names: &BTreeSet<String>) -> Problem {
    let vips = status(global).await.map(|status| status.vips).unwrap_or_default();
    let wanted = problem.details.get("name").and_then(Value::as_str).map(str::to_owned);
    let found = vips.iter().filter(|vip| names.is_empty() || names.contains(&vip.name)).find_map(|vip| {
        let call = match wanted.as_deref() {
            Some(node) => (node, vip.carrier.get(node)?.error.as_ref()?),
            None => failed_call(vip).filter(|_| vip.state == VipState::Acquiring)?,
        };
        Some((vip, call))
    });
    match found {
        Some((vip, (node, error))) => because_of(problem, vip, node, error),
        None => problem,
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_wait_ends_with_its_reason() {
        for (state, problem, error, seconds, expected) in [
            ("acquiring", None, None, 300, None),
            ("acquiring", None, None, 311, Some(("timed-out", false))),
            ("acquiring", None, Some("locked"), 300, None),
            ("acquiring", None, Some("locked"), 311, Some(("timed-out", true))),
            ("acquiring", None, Some("unreachable"), 29, None),
            ("acquiring", None, Some("unreachable"), 31, Some(("timed-out", true))),
            ("acquiring", Some("address-refused"), None, 3, None),
            ("acquiring", Some("address-refused"), None, 31, Some(("not-started", false))),
            ("failed", Some("address-refused"), Some("denied"), 1, None),
            ("failed", Some("address-refused"), Some("denied"), 3, Some(("not-started", false))),
            ("failed", Some("carrier-failed"), Some("denied"), 0, Some(("carrier-failed", true))),
        ] {
            let report = json!({"error": error.map(|kind| json!({"kind": kind, "detail": "HTTP 599"}))});
            let vip = json!({
                "name": "web", "address": "203.0.113.7/32", "via": "ovh", "state": state, "target": "node2",
                "problem": problem, "carrier": {"node2": report},
            });
            let (vip, waited) = (serde_json::from_value(vip).unwrap(), Duration::from_secs(seconds));
            let end = reason_to_stop(&vip, waited, if has_trouble(&vip) { waited } else { Duration::ZERO });
            let end = end.as_ref().map(|end| (end.code.as_str(), end.message.contains("HTTP 599")));
            assert_eq!(end, expected, "{state} {problem:?} {error:?} {seconds}");
        }
    }
}
