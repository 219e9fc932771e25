//! Changes of the configuration as the protocol reports them: with the keys of the file, and without secrets.

use serde_json::{Value, json};
use sfha_core::config::fencing_settings::FencingSettings;
use sfha_core::config::resources::Constraint;
use sfha_proto::Secret;
use sfha_proto::config::{Change as ReportedChange, EntryKind};

use crate::render::{self, Written};
use crate::secret_names::is_secret;
use crate::shared::{Change, Entry, Key};
use crate::{masks, schema};

/// Replaces possible secrets where settings are displayed.
pub const HIDDEN: &str = "…";

/// A URL without its credentials and its query.
pub fn public_url(url: &str) -> String {
    let url = url.split_once('?').map_or_else(|| url.to_owned(), |(start, _)| format!("{start}?{HIDDEN}"));
    url.rsplit_once('@').map_or_else(|| url.clone(), |(_, end)| format!("{HIDDEN}@{end}"))
}

impl Change {
    /// The change as reported by the protocol.
    #[must_use]
    pub fn report(&self) -> ReportedChange {
        let (kind, name) = match &self.key {
            Key::Failback => (EntryKind::Failback, String::new()),
            Key::Stonith => (EntryKind::Stonith, String::new()),
            Key::Providers => (EntryKind::Providers, String::new()),
            Key::Alerts => (EntryKind::Alerts, String::new()),
            Key::Qdevice => (EntryKind::Qdevice, String::new()),
            Key::Vip(name) => (EntryKind::Vip, name.clone()),
            Key::Service(name) => (EntryKind::Service, name.clone()),
            Key::Check(name) => (EntryKind::HealthCheck, name.clone()),
            Key::Constraint(Constraint::Colocation { resource, with }) => {
                (EntryKind::Constraint, format!("{resource} + {with}"))
            }
            Key::Constraint(Constraint::Order { first, then }) => {
                (EntryKind::Constraint, format!("{first} → {then}"))
            }
            Key::Constraint(Constraint::Group { resources, ordered }) => {
                (EntryKind::Constraint, resources.join(if *ordered { " → " } else { " + " }))
            }
            Key::Constraint(Constraint::Apart { resources, .. }) => {
                (EntryKind::Constraint, resources.join(" / "))
            }
        };
        let (from, to) = (self.from.as_ref().map(Entry::value), self.to.as_ref().map(Entry::value));
        ReportedChange { kind, name, from, to }
    }
}

impl Entry {
    /// The entry as JSON, with the keys of the file.
    fn value(&self) -> Value {
        match self {
            Self::Failback(failback) => json!(failback),
            Self::Stonith(settings) => render::value(&schema::stonith::fields(&without_secrets(settings))),
            other => {
                let mut fields = schema::fields("", other);
                masks::for_each_secret(&mut fields, "", &mut |path, value| match value {
                    Written::Text(url) if path.ends_with(".url") && !matches!(other, Self::Alerts(_)) => {
                        *url = public_url(url)
                    }
                    Written::Texts(words) => drop(words.splice(1.., [HIDDEN.to_owned()])),
                    _ => *value = Written::text(HIDDEN),
                });
                render::value(&fields)
            }
        }
    }
}

fn without_secrets(settings: &FencingSettings) -> FencingSettings {
    let mut settings = settings.clone();
    if let Some(webhook) = &mut settings.webhook {
        let hide = |secret: &mut Secret<String>| *secret = HIDDEN.into();
        hide(&mut webhook.fence_url);
        webhook.unfence_url.iter_mut().for_each(hide);
        webhook.status_url.iter_mut().for_each(hide);
        webhook.body_template.iter_mut().for_each(hide);
        webhook.headers.values_mut().for_each(hide);
    }
    let agents = settings.agents.values_mut().map(|agent| &mut agent.parameters);
    let nodes = settings.nodes.values_mut();
    let nodes = nodes.flat_map(|node| std::iter::once(&mut node.parameters).chain(node.agents.values_mut()));
    let parameters = agents.chain(nodes).flatten();
    for (_, value) in parameters.filter(|(name, _)| is_secret(name)) {
        HIDDEN.clone_into(value);
    }
    settings
}
