//! How far an operation is, and why it has failed.

use sfha_proto::history::EventKind;
use sfha_proto::operation::{OperationStatus, Transfer};

use crate::text::escape::visible;
use crate::text::problem::Problem;
use crate::text::{format, t};

fn title(kind: &str, name: &str) -> String {
    t!("operation", kind = visible(kind), name = name)
}

pub fn progress(operation: &OperationStatus) -> String {
    let step =
        t!("operation-step", step = visible(operation.step.as_str()), nodes = operation.nodes.join(", "));
    let percent = operation.percent.map_or_else(|| "no-value".to_owned(), |it| it.to_string());
    t!(
        "operation-progress",
        title = title(operation.kind.as_str(), &operation.name),
        step = step,
        percent = percent
    ) + &transfer(operation.transfer.unwrap_or_default())
}

/// Describes the progress of a transfer, as a sentence to append to another. The text is empty until a rate is known.
pub fn transfer(Transfer { bytes, total_bytes, elapsed_ms }: Transfer) -> String {
    let Some(rate @ 1..) = bytes.saturating_mul(1000).checked_div(elapsed_ms) else { return String::new() };
    let time = format::span(total_bytes.saturating_sub(bytes) / rate + 1);
    let (bytes, total) = (format::size(bytes), format::size(total_bytes));
    format!(
        " {}",
        t!("transfer", bytes = bytes, total = total, rate = format::rate(rate as f64), time = time)
    )
}

/// Says why an operation has failed; `None` if it has not.
pub fn failure(operation: &OperationStatus) -> Option<String> {
    let text = failed(
        operation.kind.as_str(),
        &operation.name,
        operation.problem.as_ref()?.as_str(),
        &operation.nodes.join(", "),
    );
    Some(
        operation
            .error
            .iter()
            .fold(text, |text, error| format!("{text} {}", Problem::from(error.clone()).message)),
    )
}

pub fn event(event: EventKind, name: &str, detail: &str) -> String {
    let mut words = detail.split(' ');
    let (kind, next) = (words.next().unwrap_or_default(), words.next().unwrap_or("no-value"));
    match event {
        EventKind::OperationBegun => t!("event-operation-begun", title = title(kind, name), snapshot = next),
        EventKind::OperationDone => t!("event-operation-done", title = title(kind, name)),
        _ => failed(kind, name, next, &Vec::from_iter(words).join(", ")),
    }
}

fn failed(kind: &str, name: &str, problem: &str, nodes: &str) -> String {
    t!("operation-failed", title = title(kind, name), problem = visible(problem), nodes = nodes)
}
