//! `sfha node` and `sfha leave`

use std::time::Duration;

use serde_json::Value;
use sfha_proto::ErrorCode;
use sfha_proto::documents;
use sfha_proto::message::{NameParams, SiteParams, method};

use super::{CHANGE_TIMEOUT, ask, call, change, note, session, show, show_done};
use crate::cli::Global;
use crate::jobs::leave;
use crate::text::problem::Problem;
use crate::text::words::Tone;
use crate::text::{paint, t};

/// Quorum may be gone for a moment while the next node joins.
const SITE_RETRIES: u32 = 20;
const SITE_RETRY_INTERVAL: Duration = Duration::from_millis(500);

pub async fn set_node(global: &Global, node: String, site: Option<String>) -> Result<(), Problem> {
    let done = match &site {
        Some(site) => t!("done-site", node = node.as_str(), site = site.as_str()),
        None => t!("done-no-site", node = node.as_str()),
    };
    set_site(global, &SiteParams { node, site }).await?;
    show(global, &documents::done(), |_, _| format!("{done}\n"))
}

/// Applies `--site` once this node is a member. Returns whether its site has changed.
pub async fn set_own_site(global: &Global, node: &str, site: Option<&str>) -> Result<bool, Problem> {
    let Some(site) = site else { return Ok(false) };
    let params = SiteParams { node: node.to_owned(), site: Some(site.to_owned()) };
    let mut outcome = set_site(global, &params).await;
    for _ in 0..SITE_RETRIES {
        if !outcome.as_ref().is_err_and(|it| it.is(ErrorCode::NoQuorum) || it.is(ErrorCode::Synchronising)) {
            break;
        }
        tokio::time::sleep(SITE_RETRY_INTERVAL).await;
        outcome = set_site(global, &params).await;
    }
    outcome.inspect_err(|_| paint::err(&t!("site-not-set", node = node, site = site)))
}

async fn set_site(global: &Global, params: &SiteParams) -> Result<bool, Problem> {
    match call(global, method::NODE_SET_SITE, params, CHANGE_TIMEOUT).await {
        Err(problem) if problem.is(ErrorCode::AlreadySo) => Ok(false),
        outcome => outcome.map(|_: Value| true),
    }
}

pub async fn remove_node(global: &Global, name: String) -> Result<(), Problem> {
    warn_of_fewer_nodes(global).await;
    ask::destructive(global, &t!("ask-node-remove", node = name.as_str()))?;
    let done = format!("{}\n{}", t!("done-node-removed", node = name.as_str()), t!("node-removed-secrets"));
    change(global, method::NODE_REMOVE, &NameParams { name }, done).await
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
    let mut lines = leave::run(&session(global), force).await?;
    // Scripts get the warnings, too, on the error output.
    lines.extract_if(.., |(tone, _)| *tone == Tone::Warn).for_each(note);
    show_done(global, &lines)
}
