//! `sfha service set` and `sfha vip set`

use serde::Serialize;
use sfha_proto::config::Applied;
use sfha_proto::message::method;
use sfha_proto::settings::{ServiceSettings, SetParams, VipSettings};

use super::{ask, call, session, show, status};
use crate::cli::set_args::{ResourceOptions, millis};
use crate::cli::{Global, ServiceSetArgs, SetArgs, VipSetArgs};
use crate::jobs::{SURVEY_TIMEOUT, checks, volumes};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Tone, changes, copies};

pub async fn service(global: &Global, args: ServiceSetArgs) -> Result<(), Problem> {
    let (SetArgs { no_check, dry_run }, check) = (args.common, args.options.resource.check.clone());
    let settings = ServiceSettings {
        folders: args.replicate,
        size_bytes: args.size,
        max_lag_ms: args.max_lag.map(millis),
        check: check.clone().or(no_check.then(String::new)),
        ..args.options.into()
    };
    set(global, method::SERVICE_SET, SetParams { name: args.name, settings, dry_run }, check).await
}

pub async fn vip(global: &Global, args: VipSetArgs) -> Result<(), Problem> {
    let VipSetArgs {
        name,
        address,
        interface,
        options: ResourceOptions { check: target, prefer, only },
        common: SetArgs { no_check, dry_run },
    } = args;
    let check = target.clone().or(no_check.then(String::new));
    let settings = VipSettings { address, interface, prefer, only, check };
    set(global, method::VIP_SET, SetParams { name, settings, dry_run }, target).await
}

async fn set<T: Serialize + Default + PartialEq>(
    global: &Global,
    method: &'static str,
    params: SetParams<T>,
    target: Option<String>,
) -> Result<(), Problem> {
    let (name, command) = (params.name.as_str(), method.replace('.', " "));
    if params.settings == T::default() {
        return Err(Problem::local(
            "usage",
            2,
            t!("set-no-option"),
            Some(t!("set-no-option-next", command = command)),
        ));
    }
    let trial = SetParams { name: name.to_owned(), settings: &params.settings, dry_run: true };
    let mut applied: Applied = call(global, method, &trial, SURVEY_TIMEOUT).await?;
    let is_failing = match target.filter(|_| applied.changed) {
        Some(target) => warn_if_failing(global, name, target).await?,
        None => false,
    };
    if applied.changed && !params.dry_run {
        if is_failing {
            ask::destructive(global, &t!("ask-set-failing"))?;
        }
        if let Some(effect) = changes::interruption(&applied.done.changes) {
            ask::confirm(
                global,
                &format!("{}{effect}\n{}", listed(&applied, Paint::stderr()), t!("ask-set", name = name)),
            )?;
        }
        applied = call(global, method, &params, SURVEY_TIMEOUT).await?;
        let folders = |it: &Option<serde_json::Value>| it.as_ref()?.pointer("/replicas/folders").cloned();
        if applied.done.changes.iter().any(|it| folders(&it.from) != folders(&it.to)) {
            volumes::wait_precopy_begun(&session(global), name).await?;
        }
    }
    applied.done.dry_run = params.dry_run;
    show(global, &applied, |applied, paint| {
        let (tone, head) = match (applied.changed, params.dry_run) {
            (false, _) => (Tone::Good, t!("set-nothing", name = name)),
            (true, true) => (Tone::Plain, t!("set-would", name = name)),
            (true, false) => (Tone::Good, t!("set-done", name = name)),
        };
        let effect = changes::interruption(&applied.done.changes)
            .map(|text| format!("{} {text}\n", paint.mark(Tone::Warn)));
        format!("{} {head}\n{}{}", paint.mark(tone), listed(applied, paint), effect.unwrap_or_default())
    })
}

/// Whether the target fails although the resource runs.
async fn warn_if_failing(global: &Global, name: &str, target: String) -> Result<bool, Problem> {
    let status = status(global).await?;
    let is_held = status.services.iter().any(|it| it.name == name && it.holder.is_some())
        || status.vips.iter().any(|it| it.name == name && it.holder.is_some());
    let warn = |text: String| paint::err(&format!("{} {text}", Paint::stderr().mark(Tone::Warn)));
    if !is_held {
        warn(t!("set-check-untried", name = name));
        return Ok(false);
    }
    let tried = checks::try_once(&session(global), checks::of_resource(name, target)).await;
    Ok(tried.filter(|(tone, _)| *tone != Tone::Good).map(|(_, text)| warn(text)).is_some())
}

fn listed(applied: &Applied, paint: Paint) -> String {
    let lines =
        [changes::lines(&applied.done.changes), copies::folder_users(&applied.done.folder_users)].concat();
    let text: String = lines.iter().map(|(tone, text)| format!("  {}\n", paint.tone(*tone, text))).collect();
    if paint.utf8 { text } else { text.replace('→', "->") }
}
