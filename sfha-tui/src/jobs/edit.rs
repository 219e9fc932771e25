//! A change of settings, and what it would do.

use serde_json::{Value, json};
use sfha_proto::config::Reloaded;
use sfha_proto::message::method;
use sfha_proto::settings::{CheckSettings, CheckTestParams, ServiceSettings, SetParams, VipSettings};

use super::{SURVEY_TIMEOUT, Session, checks, removal};
use crate::text::problem::Problem;
use crate::text::words::{Sentence, Tone, changes, copies};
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

    /// The trial of the new health check, if there is one.
    fn trial(&self) -> Option<CheckTestParams> {
        Some(match self.clone() {
            Self::Service(name, settings) => checks::of_resource(&name, settings.check?),
            Self::Vip(name, settings) => checks::of_resource(&name, settings.check?),
            Self::Check(name, CheckSettings { target, resource, timeout_ms, .. }) => {
                CheckTestParams { target: target?, resource, check: Some(name), timeout_ms }
            }
            Self::File => return None,
        })
    }

    pub async fn plan(&self, session: &Session) -> Result<Vec<Sentence>, Problem> {
        let (method, params) = self.request(true);
        let found: Reloaded = session.call(method, &params, SURVEY_TIMEOUT).await?;
        let mut lines = changes::lines(&found.changes);
        if lines.is_empty() {
            lines.push((Tone::Plain, t!("plan-no-change")));
        }
        lines.extend(changes::interruption(&found.changes).map(|text| (Tone::Warn, text)));
        lines.extend(changes::removals(&found.changes).map(|text| (Tone::Bad, text)));
        lines.extend(copies::folder_users(&found.folder_users));
        lines.extend(found.warnings.iter().map(|it| (Tone::Warn, finding::explained(it).message)));
        if let Some(trial) = self.trial() {
            lines.extend(checks::try_once(session, trial).await);
        }
        Ok(lines)
    }
}

/// Applies this node's `config.yml`.
pub async fn reload(session: &Session) -> Result<Vec<Sentence>, Problem> {
    let (method, params) = Edit::File.request(false);
    let request = session.call::<Reloaded>(method, &params, SURVEY_TIMEOUT);
    let (_, released) = removal::by_file(session, request, |done| done).await?;
    Ok([(Tone::Good, t!("done-settings"))].into_iter().chain(released).collect())
}
