//! `sfha protect`

use std::path::PathBuf;

use sfha_proto::documents::versioned;
use sfha_proto::protect::ProtectParams;

use super::{ask, note, session, show};
use crate::cli::Global;
use crate::cli::tasks::ProtectArgs;
use crate::jobs::server;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Tone};

pub async fn run(global: &Global, args: ProtectArgs) -> Result<(), Problem> {
    let (session, asks) = (&session(global), ask::asks(global));
    let mut params = ProtectParams {
        folders: absolute(args.folders),
        with: args.with,
        address: None,
        size_bytes: args.size,
        exclude: absolute(args.exclude),
        each: args.each,
        whole: args.whole,
        include: absolute(args.include),
        dry_run: args.dry_run || asks,
    };
    session.progress(Tone::Dim, t!("protect-looking"));
    let mut plan = server::request(session, &params).await?;
    if let Some(refusal) = plan.refusal().filter(|_| !(args.dry_run && global.json)) {
        return Err(refusal.clone().into());
    }
    let lines = words::server::plan(&plan);
    // The service `docker` may only have new libraries to exclude.
    if args.dry_run || (plan.services.is_empty() && plan.verdict.is_none()) {
        plan.dry_run = args.dry_run;
        return show(global, &versioned(plan), |_, paint| paint.lines(&lines));
    }
    // With `--json`, the warnings are still printed, on the standard error.
    lines.into_iter().filter(|(tone, _)| !global.json || *tone >= Tone::Warn).for_each(note);
    if asks {
        if !plan.services.is_empty() {
            let question = if plan.verdict.is_some() { t!("ask-protect-docker") } else { t!("ask-protect") };
            ask::confirm(global, &question)?;
        }
        // The operator has confirmed exactly these projects and this address, so the request names them.
        params.folders = plan.services.iter().filter_map(|it| it.project.clone()).collect();
        // The daemon refuses to exclude a folder that only a skipped project uses.
        let is_used = |folder: &String| plan.left_behind.iter().any(|it| it.name == *folder);
        params.exclude.retain(|it| plan.skipped.is_empty() || is_used(it));
        params.address = plan.vip.clone().filter(|it| it.new).map(|it| it.address);
        let begun = server::request(session, &ProtectParams { dry_run: false, ..params }).await?;
        (plan.dry_run, plan.operation, plan.services) = (false, begun.operation, begun.services);
    }
    let lines = server::follow(session, &plan).await?;
    show(global, &versioned(plan), |_, paint| paint.lines(&lines))
}

/// Makes paths absolute without resolving links, because Compose knows a project by the path from which it was started.
fn absolute(paths: Vec<PathBuf>) -> Vec<String> {
    let whole = |path: PathBuf| PathBuf::from_iter(std::path::absolute(&path).unwrap_or(path).components());
    paths.into_iter().map(|it| whole(it).display().to_string()).collect()
}
