//! Adds a service together with its VIP.

use sfha_proto::message::{NameParams, ServiceAddParams, VipAddParams, method};
use sfha_proto::settings::VipSettings;

use super::edit::Edit;
use super::{Session, checks, new_service, start};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone};

#[derive(Debug, Clone, PartialEq)]
pub struct Protection {
    /// Its `with` does not name the new VIP yet.
    pub service: ServiceAddParams,
    pub new_vip: Option<VipAddParams>,
}

impl Protection {
    pub async fn plan(&self, session: &Session) -> Result<Vec<Sentence>, Problem> {
        let mut lines = new_service::plan(session, &self.service).await?;
        lines.extend(checks::try_once(session, checks::of_new_service(&self.service)).await);
        Ok(lines)
    }

    /// Returns once the cluster has both. If either is refused, neither stays, so that the operator can try again.
    pub async fn carry_out(mut self, session: &Session) -> Result<Vec<Sentence>, Problem> {
        let done =
            t!("done-service-added", name = self.service.name.as_str(), unit = self.service.unit.as_str());
        let Some(vip) = self.new_vip.take() else {
            return new_service::add(session, &self.service).await.map(|()| vec![(Tone::Plain, done)]);
        };
        session.change(method::VIP_ADD, &vip).await?;
        if let Err(problem) = self.add_beside(session, &vip.name).await {
            // After a timeout, the service may be there all the same.
            let is_absent = session
                .status()
                .await
                .is_ok_and(|it| it.services.iter().all(|it| it.name != self.service.name));
            let is_removed = is_absent
                && session.change(method::VIP_REMOVE, &NameParams { name: vip.name.clone() }).await.is_ok();
            let left =
                if is_removed { t!("protect-undone") } else { t!("protect-vip-left", name = vip.name) };
            return Err(Problem {
                next: Some(Vec::from_iter(problem.next.iter().cloned().chain([left])).join("\n")),
                ..problem
            });
        }
        Ok(vec![(Tone::Plain, done)])
    }

    async fn add_beside(&mut self, session: &Session, vip: &str) -> Result<(), Problem> {
        if self.service.settings.prefer.is_some() {
            let settings =
                VipSettings { prefer: self.service.settings.prefer.clone(), ..VipSettings::default() };
            let (method, params) = Edit::Vip(vip.to_owned(), settings).request(false);
            session.change(method, &params).await?;
        }
        // The service would stop, and wait for an address that may never come.
        let (_, line) =
            start::wait(session, vip).await.map_err(|problem| Problem { next: None, ..problem })?;
        match line.ok_or_else(Problem::connection_lost)? {
            (Tone::Good, text) => session.progress(Tone::Good, text),
            (_, text) => return Err(Problem::local("not-started", 1, text, None)),
        }
        self.service.settings.with.get_or_insert_default().push(vip.to_owned());
        new_service::add(session, &self.service).await
    }
}
