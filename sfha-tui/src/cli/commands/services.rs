//! `sfha service`

use sfha_core::config::ServiceKind;
use sfha_core::config::replicas::Driver;
use sfha_proto::documents::{Services, versioned};
use sfha_proto::message::{NameParams, ServiceAddParams, method};
use sfha_proto::replication::{CopyParams, CopyState};
use sfha_proto::status::ServiceStatus;
use sfha_proto::volume::Replicate;

use super::copies::rebuild;
use super::{ask, change, note, session, show, show_done, status};
use crate::cli::set_args::millis;
use crate::cli::{Global, ServiceTask, spelling};
use crate::jobs::{checks, copies, new_service, removal, start, volumes};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

pub async fn run(global: &Global, task: ServiceTask) -> Result<(), Problem> {
    let session = &session(global);
    match task {
        ServiceTask::Set(args) => super::set::service(global, args).await,
        ServiceTask::Logs(args) => super::service_logs::run(global, args).await,
        ServiceTask::List => {
            let status = status(global).await?;
            show(global, &versioned(Services { services: &status.services }), |_, paint| {
                show::services(&status, paint)
            })
        }
        ServiceTask::Add { name, unit, options, volume } => {
            let (name, unit) = spelling::service(name, unit);
            let params = ServiceAddParams {
                name,
                replace_copies: Driver::with_unit(&unit).is_some(),
                unit,
                settings: options.into(),
                replicate: volume.replicate.map(|folders| Replicate {
                    folders,
                    size_bytes: volume.size,
                    max_lag_ms: volume.max_lag.map(millis),
                }),
            };
            add(global, &params).await
        }
        ServiceTask::Remove { name } => {
            ask::confirm(global, &t!("ask-service-remove", name = name.as_str()))?;
            show_done(global, &removal::run(session, &name).await?)
        }
        ServiceTask::Rebuild { name, node } => rebuild(global, CopyParams { name, node }).await,
        ServiceTask::Stop { name } => {
            ask::confirm(global, &t!("ask-service-stop", name = name.as_str()))?;
            let params = NameParams { name };
            session.change(method::SERVICE_STOP, &params).await?;
            start::wait_stopped(session, &params.name).await?;
            let mut lines = vec![(Tone::Plain, t!("done-service-stopped", name = params.name.as_str()))];
            lines.extend(volumes::wait_editable(session, &params.name).await.map(|text| (Tone::Plain, text)));
            show_done(global, &lines)
        }
        ServiceTask::Start { name } => start_by(global, method::SERVICE_START, name).await,
        ServiceTask::Restart { name, all_copies: true } => {
            show_done(global, &copies::restart_all(session, &name).await?)
        }
        ServiceTask::Restart { name, all_copies: false } => {
            start_by(global, method::SERVICE_RESTART, name).await
        }
        ServiceTask::Cleanup { name } => {
            let done = t!("done-service-cleaned", name = name.as_str());
            change(global, method::SERVICE_CLEANUP, &NameParams { name }, done).await
        }
    }
}

async fn add(global: &Global, params: &ServiceAddParams) -> Result<(), Problem> {
    let (session, name) = (&session(global), params.name.as_str());
    confirm(global, params).await?;
    new_service::add(session, params).await?;
    if params.replicate.is_some() {
        volumes::wait_imported(session, name).await?;
    }
    // A project gets no volume of its own if all its folders are in the volumes of other services.
    let has_volume = params.replicate.is_some() && copies::find(session, name).await.is_ok();
    let (status, first) = start::wait(session, name).await?;
    let mut lines = vec![(Tone::Plain, t!("done-service-added", name = name, unit = params.unit.as_str()))];
    lines.extend(first);
    if has_volume {
        let ready = copies::wait(session, name, None, |service, copy| {
            copy.state == CopyState::Unknown || service.keeps_up(copy)
        });
        lines.extend(ready.await?);
        lines.push((Tone::Plain, t!("volume-cd")));
    } else if params.replace_copies {
        lines.extend(copies::wait(session, name, None, ServiceStatus::keeps_up).await?);
    } else {
        lines.extend(status.iter().flat_map(|it| &it.services).filter(|it| it.name == name).flat_map(notes));
    }
    show_done(global, &lines)
}

/// Scripts get the warnings, too, on the error output.
async fn confirm(global: &Global, params: &ServiceAddParams) -> Result<(), Problem> {
    let session = &session(global);
    let mut plan = new_service::plan(session, params).await?;
    // The service need not be running yet.
    let tried = checks::try_once(session, checks::of_new_service(params)).await;
    plan.extend(tried.map(|(tone, text)| (tone.min(Tone::Warn), text)));
    plan.into_iter().filter(|(tone, _)| !global.json || *tone >= Tone::Warn).for_each(note);
    if params.replicate.is_some() {
        ask::confirm(global, &t!("ask-volume"))
    } else if params.replace_copies {
        ask::destructive(global, &t!("ask-database"))
    } else {
        Ok(())
    }
}

async fn start_by(global: &Global, method: &'static str, name: String) -> Result<(), Problem> {
    let (session, params) = (&session(global), NameParams { name });
    session.change(method, &params).await?;
    show_done(global, start::wait(session, &params.name).await?.1.as_slice())
}

/// What an operator should know about a new service. Units of OCF agents and of Compose never start at boot.
fn notes(service: &ServiceStatus) -> Vec<Sentence> {
    let (name, mut lines) = (service.name.as_str(), Vec::new());
    if ServiceKind::of(&service.unit) == ServiceKind::Systemd {
        lines.push((Tone::Dim, t!("service-at-boot", unit = service.unit.as_str())));
    }
    lines.push((Tone::Dim, t!("service-cut-off", name = name)));
    lines.extend(words::standby_units(service));
    lines.extend(words::service_advice(service));
    lines
}
