//! `sfha history` and `sfha events`

use std::collections::BTreeSet;
use std::io::BufRead as _;
use std::time::Duration;

use sfha_proto::documents::{Description, versioned};
use sfha_proto::history::{History, HistoryEvent, HistoryParams};
use sfha_proto::message::{NotificationKind, Outcome, ServerLine, SubscribeParams, Topic, method};
use sfha_proto::{ErrorCode, Failure};

use super::{READ_TIMEOUT, call, show};
use crate::cli::Global;
use crate::client::{ClientError, Connection};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;
use crate::text::{format, happened};

/// Pause between two attempts to reach a daemon that has stopped.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

pub async fn history(global: &Global, params: HistoryParams) -> Result<(), Problem> {
    let history: History = call(global, method::HISTORY, &params, READ_TIMEOUT).await?;
    show(global, &history, text)
}

fn text(history: &History, paint: Paint) -> String {
    let zone = format::zone();
    let shown: BTreeSet<u64> = history.events.iter().map(|event| event.id).collect();
    let follows = |event: &HistoryEvent| event.cause.is_some_and(|cause| shown.contains(&cause));
    let mut text: String = in_order(&history.events)
        .into_iter()
        .map(|event| happened::line(event, follows(event), &zone, paint))
        .collect();
    if text.is_empty() {
        text = format!("{}\n", t!("no-history"));
    }
    if history.dropped > 0 {
        text.push_str(&format!(
            "{} {}\n",
            paint.mark(Tone::Warn),
            t!("history-dropped", count = history.dropped)
        ));
    }
    text
}

/// Puts fetched events where they belong by their time. The others keep their order: the time of day may have been set.
fn in_order(events: &[HistoryEvent]) -> Vec<&HistoryEvent> {
    let mut ordered: Vec<&HistoryEvent> = Vec::new();
    for event in events {
        // All times have the same format, and are in UTC.
        let before = ordered.iter().rposition(|other| !event.fetched || other.time <= event.time);
        ordered.insert(before.map_or(0, |at| at + 1), event);
    }
    ordered
}

/// Reads events, one JSON object a line, as hooks get them, and prints a sentence for each.
pub fn describe(global: &Global) -> Result<(), Problem> {
    for line in std::io::stdin().lock().lines() {
        let line = line.map_err(|error| unreadable(&error.to_string()))?;
        if line.trim().is_empty() {
            continue;
        }
        let event: HistoryEvent =
            serde_json::from_str(&line).map_err(|error| unreadable(&error.to_string()))?;
        let sentence = happened::sentence(&event);
        let lasted = happened::lasted(&event).map(|text| format!(" ({text})")).unwrap_or_default();
        show(global, &versioned(Description { text: &format!("{sentence}{lasted}") }), |_, _| {
            format!("{sentence}{lasted}\n")
        })?;
    }
    Ok(())
}

pub fn unreadable(cause: &str) -> Problem {
    Failure::new(ErrorCode::FileInvalid).with("path", "/dev/stdin").with("reason", cause).into()
}

/// Prints events until it is stopped. If the daemon restarts, it reconnects and prints what it missed.
pub async fn events(global: &Global, filter: HistoryParams) -> Result<(), Problem> {
    let mut after = None;
    let mut error = follow(global, &filter, &mut after).await;
    // Reconnects only if there was a connection.
    let mut reported = false;
    loop {
        let gone = matches!(error, ClientError::Lost) || error.is_no_daemon();
        if !gone || after.is_none() {
            return Err(error.into());
        }
        if !reported {
            paint::err(&t!("events-lost"));
            reported = true;
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
        let before = after;
        error = follow(global, &filter, &mut after).await;
        reported &= after == before;
    }
}

/// Follows one connection to its end. `after` is set once the subscription is accepted.
async fn follow(global: &Global, filter: &HistoryParams, after: &mut Option<u64>) -> ClientError {
    match try_follow(global, filter, after).await {
        Err(error) => error,
        Ok(never) => match never {},
    }
}

async fn try_follow(
    global: &Global,
    filter: &HistoryParams,
    after: &mut Option<u64>,
) -> Result<std::convert::Infallible, ClientError> {
    let mut connection = Connection::open(&global.socket).await?;
    if after.is_none() {
        // Events after this one are printed, even if the connection is lost.
        let newest = HistoryParams { limit: Some(1), ..HistoryParams::default() };
        let history: History = connection.call(method::HISTORY, &newest, READ_TIMEOUT, drop).await?;
        *after = Some(history.events.last().map_or(0, |event| event.id));
    }
    let params = SubscribeParams { topics: Some(vec![Topic::History]), after: *after };
    let params = serde_json::to_value(params).map_err(|error| {
        Failure::new(ErrorCode::Internal).with("what", "json").with("cause", error.to_string())
    })?;
    connection.outgoing.send(method::SUBSCRIBE, params).await?;
    let (zone, paint) = (format::zone(), Paint::stdout());
    loop {
        match connection.incoming.line().await? {
            ServerLine::Response(response) => {
                if let Outcome::Error(failure) = response.outcome {
                    return Err(failure.into());
                }
            }
            ServerLine::Notification(reported) if reported.event == NotificationKind::History => {
                let Ok(event) = reported.read::<HistoryEvent>() else { continue };
                *after = Some(event.id);
                if !filter.wants(&event) {
                    continue;
                }
                if global.json {
                    // The event as received, with fields that this program does not know.
                    paint::out(&format!("{}\n", reported.data));
                } else {
                    paint::out(&happened::line(&event, event.cause.is_some(), &zone, paint));
                }
            }
            ServerLine::Notification(_) => {}
        }
    }
}
