//! `sfha node` and `sfha leave`

use std::time::Duration;

use serde::Serialize;
use serde_json::Value;
use sfha_proto::ErrorCode;
use sfha_proto::documents;
use sfha_proto::message::{NodeRemoveParams, SiteParams, WitnessParams, method};

use super::{CHANGE_TIMEOUT, ask, call, end_or_explain, note, session, show, show_done};
use crate::cli::Global;
use crate::jobs::{MOVE_TIMEOUT, leave};
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{paint, t};

/// Quorum may be gone for a moment while the next node joins.
const RETRIES: u32 = 20;
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

const EXPLANATION_DELAY: Duration = Duration::from_secs(10);

/// Changes the site of a node, and whether it is a witness. A setting that is `None` stays as it is.
pub async fn set_node(
    global: &Global,
    node: String,
    site: Option<Option<String>>,
    witness: Option<bool>,
) -> Result<(), Problem> {
    let mut done = Vec::new();
    if let Some(witness) = witness {
        set(global, method::NODE_SET_WITNESS, &WitnessParams { node: node.clone(), witness }).await?;
        done.push(words::witness(&node, witness));
    }
    if let Some(site) = site {
        done.push(match &site {
            Some(site) => t!("done-site", node = node.as_str(), site = site.as_str()),
            None => t!("done-no-site", node = node.as_str()),
        });
        set(global, method::NODE_SET_SITE, &SiteParams { node, site }).await?;
    }
    show(global, &documents::done(), |_, _| done.join("\n") + "\n")
}

/// Applies `--site` once this node is a member. Returns whether its site has changed.
pub async fn set_own_site(global: &Global, node: &str, site: Option<&str>) -> Result<bool, Problem> {
    let Some(site) = site else { return Ok(false) };
    let params = SiteParams { node: node.to_owned(), site: Some(site.to_owned()) };
    let outcome = set_after_join(global, method::NODE_SET_SITE, &params).await;
    outcome.inspect_err(|_| paint::err(&t!("site-not-set", node = node, site = site)))
}

/// Makes this node a witness, also if it was a member before.
pub async fn become_witness(global: &Global, node: &str) -> Result<(), Problem> {
    let params = WitnessParams { node: node.to_owned(), witness: true };
    let outcome = set_after_join(global, method::NODE_SET_WITNESS, &params).await;
    outcome.map(drop).inspect_err(|_| paint::err(&t!("witness-not-set", node = node)))
}

async fn set_after_join(
    global: &Global,
    method: &'static str,
    params: &impl Serialize,
) -> Result<bool, Problem> {
    for _ in 0..RETRIES {
        match set(global, method, params).await {
            Err(it) if it.is(ErrorCode::NoQuorum) || it.is(ErrorCode::Synchronising) => {}
            outcome => return outcome,
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
    set(global, method, params).await
}

/// Sends a request that changes a setting, and returns whether the setting has changed.
async fn set(global: &Global, method: &'static str, params: &impl Serialize) -> Result<bool, Problem> {
    match call(global, method, params, CHANGE_TIMEOUT).await {
        Err(problem) if problem.is(ErrorCode::AlreadySo) => Ok(false),
        outcome => outcome.map(|_: Value| true),
    }
}

pub async fn remove_node(global: &Global, name: String, force: bool) -> Result<(), Problem> {
    warn_of_fewer_nodes(global).await;
    ask::destructive(global, &t!("ask-node-remove", node = name.as_str()))?;
    let done = format!("{}\n{}", t!("done-node-removed", node = name.as_str()), t!("node-removed-secrets"));
    remove(global, method::NODE_REMOVE, &NodeRemoveParams { name, force }, done).await
}

/// Sends a request that may remove a node, and waits while that node hands its services over.
pub async fn remove(
    global: &Global,
    method: &'static str,
    params: &impl Serialize,
    done: String,
) -> Result<(), Problem> {
    let _: Value = explained(global, call(global, method, params, MOVE_TIMEOUT)).await?;
    show(global, &documents::done(), |_, _| format!("{done}\n"))
}

/// Says what a removal waits for, if it takes longer than that of a node without services.
async fn explained<T>(global: &Global, removal: impl Future<Output = T>) -> T {
    let mut removal = std::pin::pin!(removal);
    match end_or_explain(global, removal.as_mut(), EXPLANATION_DELAY, &t!("handing-over")).await {
        Some(outcome) => outcome,
        None => removal.await,
    }
}

async fn warn_of_fewer_nodes(global: &Global) {
    if ask::asks(global)
        && let Ok(status) = session(global).status().await
    {
        leave::warnings(&status).into_iter().for_each(note);
    }
}

pub async fn leave(global: &Global, force: bool) -> Result<(), Problem> {
    warn_of_fewer_nodes(global).await;
    ask::destructive(global, &if force { t!("ask-leave-force") } else { t!("ask-leave") })?;
    let mut lines = explained(global, leave::run(&session(global), force)).await?;
    // Scripts get the warnings, too, on the error output.
    lines.extract_if(.., |(tone, _)| *tone == Tone::Warn).for_each(note);
    show_done(global, &lines)
}
