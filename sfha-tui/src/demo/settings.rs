//! Answers the requests that add a service, or change a setting.

use std::net::IpAddr;

use serde_json::json;
use sfha_config::{Shared, settings};
use sfha_core::config::compose;
use sfha_core::config::replicas::Driver;
use sfha_core::config::resources::{Configured, Service};
use sfha_core::refusal::invalid;
use sfha_core::{Command, unit};
use sfha_proto::config::{Applied, Reloaded};
use sfha_proto::drill::{DrillParams, DrillReport};
use sfha_proto::message::{AdditionParams, Request as Asked, SecretsRotated, ServiceAddParams, VipAddParams};
use sfha_proto::settings::SetParams;
use sfha_proto::{ErrorCode, Failure, SCHEMA};

use super::machine;
use super::requests::{Answer, Next, decode, now};
use super::start::quick;
use super::world::{HERE, World};

type Setter<T> = fn(&mut Configured, &str, &T) -> Result<(), Failure>;

impl World {
    pub fn begin_setting(&self, request: Asked) -> Result<Next, Failure> {
        let propose = |command| Ok(Next::propose(command, Answer::Done));
        match request {
            Asked::Status => now(self.status()),
            Asked::Settings => now(settings::read(&self.state().configured())),
            Asked::ServiceFind => now(machine::found(self.state())),
            Asked::ServiceCheck(params) => now(machine::examine(self.state(), decode(params)?)),
            Asked::CheckTest(params) => {
                now(machine::try_check(self.state().node_name(HERE), &decode(params)?.target))
            }
            Asked::ServiceAdd(params) => self.configure(false, |it| add_service(it, decode(params)?)),
            Asked::OperationAdd(_) if self.state().maintenance => Err(ErrorCode::Maintenance.into()),
            Asked::OperationAdd(params) => self.configure(false, |it| {
                let AdditionParams { mut service, vip } = decode(params)?;
                if let Some(vip) = vip {
                    *it = self.state().after(&self.add_vip(vip.clone())?)?.configured();
                    service.settings.with.get_or_insert_default().push(vip.name);
                }
                add_service(it, service)
            }),
            Asked::ServiceSet(params) => self.set(decode(params)?, settings::set_service),
            Asked::VipSet(params) => self.set(decode(params)?, settings::set_vip),
            Asked::CheckSet(params) => self.set(decode(params)?, settings::set_check),
            Asked::CheckRemove(params) => {
                self.configure(false, |it| settings::remove_check(it, &decode(params)?.name))
            }
            Asked::AlertAdd(params) => {
                self.configure(false, |it| sfha_config::alerts::add(&mut it.alerts, &decode(params)?))
            }
            // The demo only shows the plan.
            Asked::OperationDrill(params) => match decode(params)? {
                DrillParams { names, dry_run: true } => {
                    let trials =
                        sfha_core::operation::plan_drill(self.state(), &self.status(), &names)?.trials;
                    now(DrillReport { trials, ..DrillReport::default() })
                }
                _ => Err(sfha_proto::ErrorCode::UnknownMethod.into()),
            },
            Asked::Reload(params) => self.configure(decode(params)?.dry_run, |_| Ok(())),
            Asked::NodeSetSite(params) => {
                let params = decode(params)?;
                propose(Command::SetSite { node: self.node(&params.node)?, site: params.site })
            }
            Asked::NodeSetWitness(params) => {
                let params = decode(params)?;
                propose(Command::SetWitness { node: self.node(&params.node)?, witness: params.witness })
            }
            Asked::Profile(params) => propose(Command::SetProfile { profile: decode(params)?.name }),
            Asked::MeshRevoke(params) => propose(Command::RevokeInvite { id: decode(params)?.name }),
            Asked::RotateSecrets => {
                now(SecretsRotated { schema: SCHEMA, away: Vec::new(), not_renewed: Vec::new() })
            }
            // The copies are made up, and stay as they are.
            Asked::ServiceRebuild(_)
            | Asked::VolumeRestore(_)
            | Asked::OperationRestore(_)
            | Asked::OperationRestartCopies(_) => now(json!({})),
            _ => Err(ErrorCode::UnknownMethod.into()),
        }
    }

    pub fn add_vip(
        &self,
        VipAddParams { name, address, interface, only }: VipAddParams,
    ) -> Result<Command, Failure> {
        // An address without a prefix length is its own network.
        let parsed = address.parse().or_else(|_| address.parse::<IpAddr>().map(Into::into));
        let parsed = parsed.map_err(|_| invalid("address", &address, "cidr"))?;
        self.state().with_only(Command::AddVip { name, address: parsed, interface }, only)
    }

    fn set<T>(&self, params: SetParams<T>, set: Setter<T>) -> Result<Next, Failure> {
        self.configure(params.dry_run, |it| set(it, &params.name, &params.settings))
    }

    fn configure(
        &self,
        dry_run: bool,
        edit: impl FnOnce(&mut Configured) -> Result<(), Failure>,
    ) -> Result<Next, Failure> {
        let mut configured = Box::new(self.state().configured());
        let before = Shared::from(&*configured);
        edit(&mut configured)?;
        let changes =
            Vec::from_iter(before.changes_to(&Shared::from(&*configured)).iter().map(|it| it.report()));
        let applied: Applied = Applied {
            changed: !changes.is_empty(),
            done: Reloaded {
                schema: SCHEMA,
                dry_run,
                changes,
                warnings: Vec::new(),
                folder_users: Vec::new(),
            },
        };
        if dry_run || !applied.changed {
            return now(applied);
        }
        Ok(Next::propose(
            Command::Configure { revision: self.state().revision, configured },
            Answer::Given(json!(applied)),
        ))
    }
}

fn add_service(configured: &mut Configured, params: ServiceAddParams) -> Result<(), Failure> {
    let unit = match (params.unit.strip_prefix(compose::PREFIX), Driver::with_unit(&params.unit)) {
        (Some(folder), _) => compose::unit(folder),
        (_, Some((_, unit))) => Some(unit),
        _ => unit::whole_name(&params.unit),
    };
    let unit = unit.ok_or_else(|| invalid("unit", &params.unit, "unit"))?;
    configured.services.insert(params.name.clone(), quick(Service::restarted_then_moved(&unit)));
    settings::set_service(configured, &params.name, &params.settings)
}
