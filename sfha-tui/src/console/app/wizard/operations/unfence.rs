//! Switches a fenced node on again.

use super::*;
use crate::console::app::Topic;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-unfence"),
    about: |_| t!("about-unfence"),
    offered: |app| any_node(app, is_away),
    target: |app, selected| Ok(fitting(app, selected.and_then(Item::node).map(str::to_owned), is_away)),
    fields: |app, target| node_field(app, target, is_away),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-unfence", node = wizard.text(Name::Target)))],
    event: |_, wizard| wizard.event("unfence"),
    request: |_, wizard| call(method::STONITH_UNFENCE, FencedNodeParams { node: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-unfence-begun", node = wizard.text(Name::Target))],
    follow_up: Some(|app, wizard| {
        let node = wizard.text(Name::Target);
        let last =
            app.feed.events.all().rfind(|event| event.topic == Topic::Fencing && event.subject == node);
        let is_pending = app
            .feed
            .status
            .iter()
            .flat_map(|it| &it.fencing.nodes)
            .any(|it| it.name == node && it.switching_on);
        last.filter(|event| !is_pending && event.at >= app.wizards.review_since)
            .map(|event| (event.tone, event.text.clone()))
            .into_iter()
            .collect()
    }),
    ..Operation::DEFAULT
};
