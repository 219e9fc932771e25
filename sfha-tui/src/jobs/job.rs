//! The jobs of the wizards as values, so that the console's state can ask for one without running it.

use std::path::PathBuf;
use std::process::Stdio;

use sfha_proto::Secret;
use sfha_proto::drill::DrillParams;
use sfha_proto::protect::ProtectParams;
use sfha_proto::volume::SnapshotParams;

use super::edit::{self, Edit};
use super::protect::Protection;
use super::{
    Session, alerts, archives, copies, doctor, drill, firewall, leave, qdevice, removal, secrets, server,
    volumes,
};
use crate::demo;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

#[derive(Debug, Clone, PartialEq)]
pub enum Job {
    PlanProtection(Box<Protection>),
    Protect(Box<Protection>),
    /// Protects all projects of this server. A dry run returns the plan.
    ProtectServer(ProtectParams),
    /// Runs a drill. A dry run returns the plan.
    Drill(DrillParams),
    /// Adds a target of alerts, and tests it.
    AddAlert {
        name: String,
        url: Secret<String>,
    },
    TestAlerts(Option<String>),
    PlanEdit(Box<Edit>),
    Reload,
    /// Of this service.
    RestartCopies(String),
    RemoveService(String),
    PlanRestore(SnapshotParams),
    Restore(SnapshotParams),
    SetUpDevice(qdevice::Device),
    RenewSecrets,
    Leave,
    Doctor,
    Firewall {
        change: Option<firewall::Change>,
        database_port: Option<u16>,
    },
    Backup(PathBuf),
    Report(PathBuf),
}

impl Job {
    /// It needs no confirmation, and may be abandoned.
    pub fn is_read_only(&self) -> bool {
        matches!(
            self,
            Self::PlanProtection(_)
                | Self::ProtectServer(ProtectParams { dry_run: true, .. })
                | Self::Drill(DrillParams { dry_run: true, .. })
                | Self::PlanEdit(_)
                | Self::PlanRestore(_)
                | Self::Doctor
                | Self::Firewall { change: None, .. }
        )
    }

    /// May block its thread.
    pub async fn run(self, session: &Session) -> Result<Vec<Sentence>, Problem> {
        match self {
            Self::PlanProtection(protection) => protection.plan(session).await,
            Self::Protect(protection) => protection.carry_out(session).await,
            Self::ProtectServer(params) => {
                let plan = server::request(session, &params).await?;
                match plan.refusal() {
                    Some(refusal) => Err(refusal.clone().into()),
                    None if plan.operation.is_none() => Ok(words::server::plan(&plan)),
                    None => server::follow(session, &plan).await,
                }
            }
            Self::Drill(params) if params.dry_run => Ok(drill::plan(session, &params).await?.1),
            Self::Drill(params) => {
                let (report, problem) = drill::run(session, &params).await?;
                let verdict =
                    problem.map_or_else(|| (Tone::Good, t!("drill-worked")), |it| (Tone::Bad, it.message));
                Ok([vec![verdict], words::drill::report(&report.trials)].concat())
            }
            Self::AddAlert { name, url } => {
                alerts::add(session, name.clone(), url).await?;
                Box::pin(Self::TestAlerts(Some(name)).run(session)).await
            }
            Self::TestAlerts(name) => {
                Ok(alerts::test(session, name).await?.results.iter().map(words::alerts::tested).collect())
            }
            Self::PlanEdit(edit) => edit.plan(session).await,
            Self::Reload => edit::reload(session).await,
            Self::RestartCopies(name) => copies::restart_all(session, &name).await,
            Self::RemoveService(name) => removal::run(session, &name).await,
            Self::PlanRestore(params) => {
                Ok(vec![(Tone::Warn, volumes::plan_restore(session, &params).await?)])
            }
            Self::Restore(params) => volumes::restore(session, &params).await,
            Self::SetUpDevice(device) => Ok(qdevice::set_up(session, device).await?.1),
            Self::RenewSecrets => Ok(secrets::renew(session).await?.1),
            Self::Leave => leave::run(session, false).await,
            // The rest runs on this machine, which the demo leaves alone.
            Self::Doctor if session.is_demo() => Ok(doctor::lines(&demo::machine::diagnosis())),
            Self::Firewall { change, .. } if session.is_demo() => {
                Ok(firewall::lines(&demo::machine::firewall(), change))
            }
            _ if session.is_demo() => Err(Problem::not_in_demo()),
            Self::Doctor => Ok(doctor::lines(&doctor::diagnose(Stdio::null())?)),
            Self::Firewall { change, database_port } => {
                Ok(firewall::lines(&firewall::run(change, database_port.as_slice())?, change))
            }
            Self::Backup(file) => Ok(archives::backup(&file)?.lines()),
            Self::Report(file) => {
                Ok(vec![(Tone::Plain, t!("done-report", path = archives::report(&file)?.0))])
            }
        }
    }
}
