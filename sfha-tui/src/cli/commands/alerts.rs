//! `sfha alert`

use std::io::{self, IsTerminal as _, Read as _};

use sfha_config::secret_names::secret_of_url;
use sfha_proto::alert::{AlertList, Language, Notice};
use sfha_proto::documents::{sorted, versioned};
use sfha_proto::message::{NameParams, method};

use super::history::unreadable;
use super::{ask, change, session, show, status};
use crate::cli::Global;
use crate::cli::tasks::AlertTask;
use crate::jobs::alerts;
use crate::model::notice;
use crate::text::i18n::{self, Lang};
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{paint, t};

const MAX_INPUT_BYTES: u64 = 8192;

pub async fn run(global: &Global, task: AlertTask) -> Result<(), Problem> {
    match task {
        AlertTask::Add { name, .. } if secret_of_url(&name).is_some() => {
            Err(Problem::local("usage", 2, t!("alert-name-missing"), Some(t!("alert-name-missing-next"))))
        }
        AlertTask::Add { name, url } => {
            let url = url.filter(|it| it != "-").map_or_else(read_url, Ok)?;
            let applied = alerts::add(&session(global), name.clone(), url.trim().into()).await?;
            show(global, &applied, |_, _| t!("done-alert-added", name = name) + "\n")
        }
        AlertTask::List => {
            let alerts = status(global).await?.alerts;
            let mut lines = Vec::from_iter(alerts.iter().map(words::alerts::target));
            lines.extend(alerts.is_empty().then(|| (Tone::Plain, t!("no-alerts"))));
            show(global, &versioned(AlertList { alerts }), |_, paint| paint.lines(&lines))
        }
        AlertTask::Test { name } => test(global, name).await,
        AlertTask::Remove { name } => {
            let done = t!("done-alert-removed", name = name.as_str());
            change(global, method::ALERT_REMOVE, &NameParams { name }, done).await
        }
    }
}

/// Reads the target's URL from the terminal or the standard input. Other users could see it in an argument.
fn read_url() -> Result<String, Problem> {
    if io::stdin().is_terminal() {
        return ask::secret(&t!("ask-alert-url"));
    }
    let text = io::read_to_string(io::stdin().take(MAX_INPUT_BYTES))
        .map_err(|error| unreadable(&error.to_string()))?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

async fn test(global: &Global, name: Option<String>) -> Result<(), Problem> {
    let tested = alerts::test(&session(global), name).await?;
    let lines = Vec::from_iter(tested.results.iter().map(words::alerts::tested));
    let (has_failed, document) = (lines.iter().any(|(tone, _)| *tone != Tone::Good), versioned(tested));
    if !has_failed || !global.json {
        show(global, &document, |_, paint| paint.lines(&lines))?;
    }
    match has_failed {
        true => Err(Problem::local("test-failed", 1, t!("alert-test-failed"), Some(t!("alert-test-next")))
            .beside(sorted(&document))),
        false => Ok(()),
    }
}

/// `sfha describe --alert`, which only the daemon runs.
pub fn describe() -> Result<(), Problem> {
    let text = io::read_to_string(io::stdin()).map_err(|error| unreadable(&error.to_string()))?;
    let notice: Notice = serde_json::from_str(&text).map_err(|error| unreadable(&error.to_string()))?;
    i18n::set(if notice.language == Language::French { Lang::French } else { Lang::English });
    paint::out(&notice::write(&notice));
    Ok(())
}
