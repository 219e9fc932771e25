//! `sfha service logs`

use std::time::Duration;

use jiff::Timestamp;
use sfha_proto::ErrorCode;
use sfha_proto::documents::versioned;
use sfha_proto::inspect::{LogParams, ServiceLog, ServiceLogLine};
use sfha_proto::message::method;

use super::{CHANGE_TIMEOUT, call, show};
use crate::cli::{Global, ServiceLogsArgs};
use crate::text::escape::visible;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);

pub async fn run(global: &Global, args: ServiceLogsArgs) -> Result<(), Problem> {
    let params = LogParams { name: args.name, node: args.node, lines: args.lines, after: None };
    let log = fetch(global, &params).await?;
    if log.lines.is_empty() && params.lines != Some(0) && !args.follow && !global.json {
        paint::err(&t!("service-logs-empty", name = params.name.as_str(), node = log.node.as_str()));
    }
    print(global, &log)?;
    let mut warning = Warning::default();
    warning.set(words::unread_log(&log));
    if args.follow {
        // After a failover, `-n` would cut off the start on the next node.
        follow(global, LogParams { after: Some(log.cursor), lines: None, ..params }, warning).await
    } else {
        Ok(())
    }
}

/// What is wrong with the log. It is printed when it changes.
#[derive(Default)]
struct Warning(Option<String>);

impl Warning {
    fn set(&mut self, text: Option<String>) {
        if let Some(new) = text.as_ref().filter(|_| text != self.0) {
            paint::err(&format!("{} {new}", Paint::stderr().mark(Tone::Warn)));
        }
        self.0 = text;
    }
}

/// Goes on through a failover, until the service is removed or this node's daemon stops.
async fn follow(global: &Global, mut params: LogParams, mut warning: Warning) -> Result<(), Problem> {
    let mut is_behind = false;
    loop {
        if !std::mem::take(&mut is_behind) {
            tokio::time::sleep(FOLLOW_INTERVAL).await;
        }
        match fetch(global, &params).await {
            Ok(log) => {
                if !log.lines.is_empty() {
                    print(global, &log)?;
                }
                warning.set(words::unread_log(&log));
                (params.after, is_behind) = (Some(log.cursor), log.more);
            }
            Err(problem) if is_final(&problem) => return Err(problem),
            Err(problem) => warning.set(Some(problem.message)),
        }
    }
}

fn is_final(problem: &Problem) -> bool {
    use ErrorCode::{NoDaemon, NotConfigured, NotFound, NotPermitted};
    matches!(ErrorCode::named(&problem.code), NoDaemon | NotConfigured | NotFound | NotPermitted)
}

async fn fetch(global: &Global, params: &LogParams) -> Result<ServiceLog, Problem> {
    call(global, method::SERVICE_LOGS, params, CHANGE_TIMEOUT).await
}

fn print(global: &Global, log: &ServiceLog) -> Result<(), Problem> {
    show(global, &versioned(log), |_, paint| {
        let (now, zone) = (Timestamp::now(), format::zone());
        let line = |line: &ServiceLogLine| {
            let at = Timestamp::from_millisecond(line.time_ms).unwrap_or_default();
            let head =
                format!("{} {} {}", format::moment_to_the_second(at, now, &zone), log.node, line.source);
            format!(
                "{}  {}\n",
                paint.tone(Tone::Dim, &visible(&head)),
                visible(&line.text.replace('\t', "    "))
            )
        };
        log.lines.iter().map(line).collect()
    })
}
