//! `sfha drill`

use sfha_proto::documents::{sorted, versioned};
use sfha_proto::drill::DrillParams;

use super::{ask, note, session, show};
use crate::cli::Global;
use crate::jobs::drill;
use crate::text::problem::Problem;
use crate::text::{t, words};

pub async fn run(global: &Global, names: Vec<String>, dry_run: bool) -> Result<(), Problem> {
    let (session, params) = (&session(global), DrillParams { names: names.into_iter().collect(), dry_run });
    let (plan, lines) = drill::plan(session, &params).await?;
    if dry_run {
        return show(global, &versioned(plan), |_, paint| paint.lines(&lines));
    }
    lines.into_iter().filter(|_| !global.json || ask::asks(global)).for_each(note);
    ask::confirm(global, &t!("ask-drill"))?;
    let (report, problem) = drill::run(session, &params).await?;
    let (lines, document) = (words::drill::report(&report.trials), versioned(report));
    if problem.is_none() || !global.json {
        show(global, &document, |_, paint| paint.lines(&lines))?;
    }
    problem.map_or(Ok(()), |it| Err(it.beside(sorted(&document))))
}
