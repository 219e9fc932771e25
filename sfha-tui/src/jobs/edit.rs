//! A change of settings, and what it would do.

use serde_json::{Value, json};
use sfha_proto::config::Reloaded;
use sfha_proto::message::method;
use sfha_proto::settings::{CheckSettings, ServiceSettings, SetParams, VipSettings};

use super::{SURVEY_TIMEOUT, Session, checks};
use crate::text::problem::Problem;
use crate::text::words::{Sentence, Tone, changes};
use crate::text::{finding, t};

/// The first field is the name of the entry.
#[derive(Debug, Clone, PartialEq)]
pub enum Edit {
    Service(String, Box<ServiceSettings>),
    Vip(String, VipSettings),
    Check(String, CheckSettings),
    /// What was edited in this node's `config.yml`.
    File,
}

impl Edit {
    /// The method and its parameters.
    pub fn request(&self, dry_run: bool) -> (&'static str, Value) {
        match self.clone() {
            Self::Service(name, settings) => {
                (method::SERVICE_SET, json!(SetParams { name, settings, dry_run }))
            }
            Self::Vip(name, settings) => (method::VIP_SET, json!(SetParams { name, settings, dry_run })),
            Self::Check(name, settings) => (method::CHECK_SET, json!(SetParams { name, settings, dry_run })),
            Self::File => (method::RELOAD, json!(sfha_proto::config::ReloadParams { dry_run })),
        }
    }

    /// Tries the new health check, if there is one.
    async fn try_check(&self, session: &Session) -> Option<Sentence> {
        let (name, target, resource) = match self {
            Self::Service(name, settings) => (name, &settings.check, Some(name)),
            Self::Vip(name, settings) => (name, &settings.check, Some(name)),
            Self::Check(name, settings) => (name, &settings.target, settings.resource.as_ref()),
            Self::File => return None,
        };
        checks::try_once(session, target.as_deref(), resource.map(String::as_str), Some(name)).await
    }

    pub async fn plan(&self, session: &Session) -> Result<Vec<Sentence>, Problem> {
        let (method, params) = self.request(true);
        let found: Reloaded = session.call(method, &params, SURVEY_TIMEOUT).await?;
        let mut lines = changes::lines(&found.changes);
        if lines.is_empty() {
            lines.push((Tone::Plain, t!("plan-no-change")));
        }
        lines.extend(changes::interruption(&found.changes).map(|text| (Tone::Warn, text)));
        lines.extend(found.warnings.iter().map(|it| (Tone::Warn, finding::explained(it).message)));
        lines.extend(self.try_check(session).await);
        Ok(lines)
    }
}
