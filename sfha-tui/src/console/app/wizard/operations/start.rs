//! Starts the daemon of a node that is a member already.

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-start"),
    about: |_| t!("about-start"),
    starts_daemon: true,
    closes_when_done: true,
    offered: |app| app.feed.stopped(),
    plan: |_, _| vec![(Tone::Plain, t!("plan-start"))],
    // Any answer means that the daemon has started.
    request: |_, _| call(method::STATUS, json!({})),
    outcome: |_, _| vec![t!("done-start")],
    ..Operation::DEFAULT
};
