//! `sfha service`

use std::time::Duration;

use serde_json::Value;
use sfha_core::config::replicas::Driver;
use sfha_core::config::{ServiceKind, compose};
use sfha_proto::ErrorCode;
use sfha_proto::compat::Feature;
use sfha_proto::documents::{self, Services, versioned};
use sfha_proto::message::{NameParams, ServiceAddParams, ServiceChecked, method};
use sfha_proto::replication::CopyParams;
use sfha_proto::status::ServiceStatus;
use sfha_proto::volume::Replicate;

use super::{
    CHANGE_TIMEOUT, ask, call, change, check_only, check_version, copies, rolling, show, start, status,
    volumes,
};
use crate::cli::{Global, ServiceTask, spelling};
use crate::client::Connection;
use crate::text::escape::visible;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Tone};

pub async fn run(global: &Global, task: ServiceTask) -> Result<(), Problem> {
    match task {
        ServiceTask::Set(args) => super::set::service(global, args).await,
        ServiceTask::Logs(args) => super::service_logs::run(global, args).await,
        ServiceTask::List => {
            let status = status(global).await?;
            show(global, &versioned(Services { services: &status.services }), |_, paint| {
                show::services(&status, paint)
            })
        }
        ServiceTask::Add {
            name,
            unit,
            standby_unit,
            prefer,
            only,
            with,
            critical,
            restarts,
            start_timeout,
            stop_timeout,
            cut_off_timeout,
            async_nodes,
            local_data,
            volume,
            parameters,
            check,
        } => {
            let (name, unit) = spelling::service(name, unit);
            check_only(global, &only).await?;
            let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
            // A daemon of that version ignores `with`, and would run the service anywhere.
            if !with.is_empty()
                && !Feature::ExtendedSettings.is_in(&Connection::open(&global.socket).await?.greeting.sfha)
            {
                let (text, next) = (t!("daemon-outdated", option = "--with"), t!("daemon-restart"));
                return Err(Problem::local("daemon-outdated", 1, text, Some(next)));
            }
            let (start_timeout_ms, stop_timeout_ms) = (start_timeout.map(millis), stop_timeout.map(millis));
            let driver = Driver::with_unit(&unit).map(|(driver, _)| driver);
            let params = ServiceAddParams {
                name,
                unit,
                prefer,
                only,
                with,
                critical,
                restarts,
                start_timeout_ms,
                stop_timeout_ms,
                cut_off_timeout_ms: cut_off_timeout.map(millis),
                parameters: parameters.into_iter().collect(),
                standby_unit,
                replace_copies: driver.is_some(),
                async_nodes,
                local_data,
                check,
                replicate: volume.replicate.map(|folders| Replicate {
                    folders,
                    size_bytes: volume.size,
                    max_lag_ms: volume.max_lag.map(millis),
                }),
            };
            add(global, &params, driver).await
        }
        ServiceTask::Remove { name } => {
            ask::confirm(global, &t!("ask-service-remove", name = name.as_str()))?;
            let params = NameParams { name };
            let has_volume = copies::find(global, &params.name).await.is_ok_and(|it| !it.folders.is_empty());
            let _: Value = call(global, method::SERVICE_REMOVE, &params, CHANGE_TIMEOUT).await?;
            let more = copies::wait_released(global, &params.name, has_volume).await?;
            show(global, &documents::done(), |_, _| {
                format!("{}\n{more}", t!("done-service-removed", name = params.name.as_str()))
            })
        }
        ServiceTask::Rebuild { name, node } => copies::rebuild(global, CopyParams { name, node }).await,
        ServiceTask::Stop { name } => {
            ask::confirm(global, &t!("ask-service-stop", name = name.as_str()))?;
            let params = NameParams { name };
            let _: Value = call(global, method::SERVICE_STOP, &params, CHANGE_TIMEOUT).await?;
            start::wait_stopped(global, &params.name).await?;
            let more = volumes::wait_editable(global, &params.name).await.unwrap_or_default();
            show(global, &documents::done(), |_, _| {
                t!("done-service-stopped", name = params.name.as_str()) + "\n" + &more
            })
        }
        ServiceTask::Start { name } => start_by(global, method::SERVICE_START, name).await,
        ServiceTask::Restart { name, all_copies: true } => Box::pin(rolling::restart(global, &name)).await,
        ServiceTask::Restart { name, all_copies: false } => {
            start_by(global, method::SERVICE_RESTART, name).await
        }
        ServiceTask::Cleanup { name } => {
            let done = t!("done-service-cleaned", name = name.as_str());
            change(global, method::SERVICE_CLEANUP, &NameParams { name }, done).await
        }
    }
}

async fn add(global: &Global, params: &ServiceAddParams, driver: Option<Driver>) -> Result<(), Problem> {
    if !params.async_nodes.is_empty() {
        check_version(global, "--async", Feature::AsyncCopies).await?;
    }
    if params.replicate.is_some() {
        return Box::pin(volumes::add(global, params)).await;
    }
    if let Some(driver) = &driver {
        copies::confirm_takeover(global, params, driver).await?;
    } else if params.unit.starts_with(compose::PREFIX) || params.local_data {
        warn(global, params).await?;
    }
    let _: Value = call(global, method::SERVICE_ADD, params, CHANGE_TIMEOUT).await?;
    let (status, first) = start::wait(global, &params.name).await?;
    let service = status.iter().flat_map(|it| &it.services).find(|it| it.name == params.name);
    let more = match driver {
        Some(_) => copies::wait(global, &params.name, None, words::copies::keeps_up).await?,
        None => service.map(|it| notes(it, Paint::stdout())).unwrap_or_default(),
    };
    let done = t!("done-service-added", name = params.name.as_str(), unit = params.unit.as_str());
    show(global, &documents::done(), |_, _| format!("{done}\n{first}{more}"))
}

/// Names the data that the service would lose or leave behind. Scripts get it, too, on the error output.
pub async fn warn(global: &Global, params: &ServiceAddParams) -> Result<(), Problem> {
    let found: ServiceChecked = match call(global, method::SERVICE_CHECK, params, CHANGE_TIMEOUT).await {
        Err(problem) if problem.is(ErrorCode::UnknownMethod) && params.local_data => {
            let (text, next) = (t!("daemon-outdated", option = "--local-data"), t!("daemon-restart"));
            return Err(Problem::local("daemon-outdated", 1, text, Some(next)));
        }
        Err(problem) if problem.is(ErrorCode::UnknownMethod) => return Ok(()),
        found => found?,
    };
    print_warnings(found, params);
    Ok(())
}

pub fn print_warnings(found: ServiceChecked, params: &ServiceAddParams) {
    let listed = |names: &[String]| (!names.is_empty()).then(|| visible(&names.join(", ")));
    let warnings = [
        listed(&found.unlogged_tables).map(|names| t!("plan-unlogged", names = names)),
        listed(&found.local_data).map(|names| match params.local_data {
            true => t!("plan-local-data-meant", names = names),
            false => t!("plan-local-data", names = names),
        }),
        found.writable_by_others.map(|path| t!("plan-writable", path = visible(&path))),
    ];
    for text in warnings.into_iter().flatten() {
        paint::err(&format!("{} {text}", Paint::stderr().mark(Tone::Warn)));
    }
}

async fn start_by(global: &Global, method: &'static str, name: String) -> Result<(), Problem> {
    let params = NameParams { name };
    let _: Value = call(global, method, &params, CHANGE_TIMEOUT).await?;
    let (_, line) = start::wait(global, &params.name).await?;
    show(global, &documents::done(), |_, _| line.clone())
}

/// What an operator should know about a new service. Units of OCF agents and of Compose never start at boot.
fn notes(service: &ServiceStatus, paint: Paint) -> String {
    let (name, mut lines) = (service.name.as_str(), Vec::new());
    if ServiceKind::of(&service.unit) == ServiceKind::Systemd {
        lines.push((Tone::Dim, t!("service-at-boot", unit = service.unit.as_str())));
    }
    lines.push((Tone::Dim, t!("service-cut-off", name = name)));
    lines.extend(words::standby_units(service));
    lines.extend(words::service_advice(service));
    lines.into_iter().map(|(tone, text)| format!("{} {text}\n", paint.mark(tone))).collect()
}
