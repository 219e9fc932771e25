//! Adds a service together with its VIP.

use jiff::Timestamp;
use sfha_proto::message::{AdditionParams, ServiceAddParams, VipAddParams, method};
use sfha_proto::status::ClusterStatus;

use super::{Session, checks, new_service, operation};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::start::Start;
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
        // The checks and the warnings come first, because a small screen only shows the first lines.
        lines.splice(..0, checks::try_once(session, checks::of_new_service(&self.service)).await);
        lines.sort_by_key(|(tone, _)| *tone < Tone::Warn);
        Ok(lines)
    }

    /// Returns once the cluster has both. If either is refused, neither stays, so that the operator can try again.
    pub async fn carry_out(self, session: &Session) -> Result<Vec<Sentence>, Problem> {
        let Self { service, new_vip } = self;
        let done = vec![(
            Tone::Plain,
            t!("done-service-added", name = service.name.as_str(), unit = service.unit.as_str()),
        )];
        let Some(vip) = new_vip else { return new_service::add(session, &service).await.map(|()| done) };
        let (name, params, mut obstacle) =
            (vip.name.clone(), AdditionParams { service, vip: Some(vip) }, None);
        // Remember why the VIP does not start: the reason leaves the status when the VIP is removed again.
        let watch = |status: &ClusterStatus| match Start::of(status, &name, Timestamp::now()) {
            Some(Start::Failed { why, .. } | Start::Waiting(why)) => obstacle = Some(why),
            Some(Start::Active(_)) => obstacle = None,
            _ => {}
        };
        let Err(mut problem) =
            operation::run(session, method::OPERATION_ADD, &params.service.name, &params, watch).await
        else {
            return Ok(done);
        };
        if session.status().await.is_ok_and(|it| it.vips.iter().all(|it| it.name != name)) {
            let next = obstacle.into_iter().chain(problem.next).chain([t!("protect-undone")]);
            problem.next = Some(Vec::from_iter(next).join("\n"));
        }
        Err(problem)
    }
}
