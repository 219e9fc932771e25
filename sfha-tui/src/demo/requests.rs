//! Answers the requests of the console, as the daemon does: most become commands for the cores.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use sfha_core::action::Answered;
use sfha_core::config::fencing_settings::{FencingSettings, Trust};
use sfha_core::config::resources::Configured;
use sfha_core::fencing::{Cause, FencingCommand};
use sfha_core::refusal::{invalid, not_found};
use sfha_core::simulate::{SimEvent, simulate};
use sfha_core::{Command, Event, NodeId, Time};
use sfha_proto::fencing::{FenceParams, FencingPower, FencingSettingsParams, FencingTest, FencingTested};
use sfha_proto::message::{
    FailoverDone, FailoverParams, NodeParams, Params, PeerAddParams, Request as Asked, VipsAnnounced,
};
use sfha_proto::simulate::{SimulateParams, Simulation};
use sfha_proto::{ErrorCode, Failure, SCHEMA};

use super::start::timed;
use super::world::World;
use crate::client::link::{LinkEvent, Request};

/// Fingerprint of the certificate that the made-up Proxmox shows.
const FINGERPRINT: &str = "3F:0A:91:5C:77:E2:14:B8:60:D3:2E:4B:95:7A:CC:01:\
                           88:1D:F6:39:AE:52:0B:C4:6F:E7:13:9D:20:B5:7C:E8";
/// The only guest that the made-up Proxmox does not have.
const UNKNOWN_GUEST: u32 = 999;
const OPERATOR: &str = "root@node1";

/// A request that the cores have yet to answer.
pub struct Pending {
    tag: u64,
    begun: Time,
    /// What is answered on success, if it does not follow from the cores' answer.
    result: Answer,
}

pub enum Answer {
    Done,
    /// The id of a new token.
    Token(String),
    Given(Value),
}

/// How a request continues.
pub enum Next {
    /// It is answered.
    Now(Value),
    /// A core answers this event, which contains the number of the request.
    Ask(Box<dyn FnOnce(u64) -> Event>, Answer),
    /// Its steps take time.
    Later,
}

impl Next {
    pub fn propose(command: Command, result: Answer) -> Self {
        Self::Ask(Box::new(|request| Event::Propose { request, command }), result)
    }
}

impl World {
    pub fn take(&mut self, request: Request) {
        let Request { tag, method, params } = request;
        let params = to_raw_value(&params).unwrap_or_default();
        match self.begin(tag, Asked::new(method, params)) {
            Ok(Next::Now(value)) => self.answer(tag, Ok(value)),
            Ok(Next::Later) => {}
            Ok(Next::Ask(event, result)) => {
                let number = self.ask(event);
                self.pending.insert(number, Pending { tag, begun: self.group.now(), result });
                self.agree();
            }
            Err(failure) => self.answer::<Value>(tag, Err(failure)),
        }
    }

    fn begin(&mut self, tag: u64, request: Asked) -> Result<Next, Failure> {
        let command = match request {
            Asked::Standby(params) => self.standby(decode(params)?, true)?,
            Asked::Unstandby(params) => self.standby(decode(params)?, false)?,
            Asked::Maintenance(params) => {
                let params = decode(params)?;
                Command::SetMaintenance { on: params.on, until: params.until }
            }
            Asked::VipAddVia(params) => {
                let configured = sfha_config::carried::add(self.state().configured(), &decode(params)?)?;
                Command::Configure { revision: self.state().revision, configured: Box::new(configured) }
            }
            Asked::VipAdd(params) => self.add_vip(decode(params)?)?,
            Asked::VipRemove(params) => Command::RemoveVip { name: decode(params)?.name },

            Asked::ServiceRemove(params) | Asked::OperationRemove(params) => {
                Command::RemoveService { name: decode(params)?.name }
            }
            Asked::ServiceCleanup(params) => {
                let name = decode(params)?.name;
                return Ok(Next::Ask(Box::new(|request| Event::CleanUp { request, name }), Answer::Done));
            }
            Asked::ServiceStop(params) => Command::SetStopped { name: decode(params)?.name, stopped: true },
            Asked::ServiceStart(params) => Command::SetStopped { name: decode(params)?.name, stopped: false },
            Asked::ServiceRestart(params) => {
                let name = decode(params)?.name;
                return Ok(Next::Ask(Box::new(|request| Event::Restart { request, name }), Answer::Done));
            }
            Asked::ResourceMaintenance(params) => {
                let params = decode(params)?;
                Command::SetMaintained { name: params.name, on: params.on }
            }
            Asked::MeshAddPeer(params) => add_peer(decode(params)?)?,
            Asked::NodeRemove(params) => Command::RemoveNode { node: self.node(&decode(params)?.name)? },
            Asked::MeshRemovePeer(params) => {
                let name = decode(params)?.name;
                match self.state().node_id(&name) {
                    Some(node) => Command::RemoveNode { node },
                    None => Command::RemovePeer { name },
                }
            }
            Asked::MeshToken(params) => {
                let (command, id) = self.make_token(&decode(params)?)?;
                return Ok(Next::propose(command, Answer::Token(id)));
            }
            Asked::ServiceLogs(params) => return now(self.service_log(decode(params)?)?),
            Asked::ServiceInspect(params) => return now(self.inspect(&decode(params)?.name)?),
            Asked::MeshTokens => return now(self.tokens()),
            Asked::MeshRotateKeys(params) => {
                return self.begin_rotation(tag, &decode(params)?).map(|()| Next::Later);
            }
            Asked::StonithCheck(params) => return now(self.test_fencing(&settings(decode(params)?)?)),
            Asked::StonithConfigure(params) => {
                let stonith = timed(settings(decode(params)?)?);
                let configured = Box::new(Configured { stonith, ..self.state().configured() });
                Command::Configure { revision: self.state().revision, configured }
            }
            Asked::StonithFence(params) => return self.fence(&decode(params)?),
            Asked::StonithUnfence(params) => {
                let node = self.node(&decode(params)?.node)?;
                fencing(FencingCommand::SwitchOn { node, by: OPERATOR.to_owned(), at: self.now.as_second() })
            }
            Asked::StonithConfirm(params) => {
                let params = decode(params)?;
                let (node, by, at) = (self.node(&params.node)?, OPERATOR.to_owned(), self.now.as_second());
                fencing(FencingCommand::Confirm { node, by, why: params.why, at })
            }
            Asked::Simulate(params) => return now(self.simulate(decode(params)?)?),
            Asked::VipAnnounce(params) => {
                let names = decode(params)?.names;
                let event = |request| Event::Announce { request, names };
                return Ok(Next::Ask(Box::new(event), Answer::Done));
            }
            Asked::Failover(params) => {
                let FailoverParams { from, to, names } = decode(params)?;
                let node = |name: Option<String>| name.map(|name| self.node(&name)).transpose();
                let (from, to) = (node(from)?, node(to)?);
                let event = move |request| match from {
                    Some(from) => Event::MoveFrom { request, from, to, names },
                    None => Event::Move { request, to, names },
                };
                return Ok(Next::Ask(Box::new(event), Answer::Done));
            }
            other => return self.begin_setting(other),
        };
        Ok(Next::propose(command, Answer::Done))
    }

    /// Passes on what the cores have answered.
    pub fn answer_requests(&mut self) {
        for (number, outcome) in self.group.take_answers() {
            let Some(Pending { tag, begun, result }) = self.pending.remove(&number) else { continue };
            let answered = match outcome {
                Ok(answered) => answered,
                Err(failure) => {
                    self.answer::<Value>(tag, Err(failure));
                    continue;
                }
            };
            match (answered, result) {
                (Answered::Applied(_), Answer::Done) | (Answered::Delivered, _) => {
                    self.answer(tag, Ok(json!({})));
                }
                (Answered::Applied(_), Answer::Given(plan)) => self.answer(tag, Ok(plan)),
                (Answered::Applied(_), Answer::Token(id)) => {
                    let made = self.token_made(&id);
                    self.answer(tag, made);
                }
                (Answered::Announced { vips }, _) => {
                    self.answer(tag, Ok(VipsAnnounced { schema: SCHEMA, announced: vips }));
                }
                (Answered::Moved { moves }, _) => {
                    let elapsed = self.group.now().since(begun).as_millis();
                    let elapsed_ms = u64::try_from(elapsed).unwrap_or(u64::MAX);
                    let moved = moves.iter().map(|moved| moved.name.clone()).collect();
                    let to = moves.first().map(|moved| moved.to.clone()).unwrap_or_default();
                    self.answer(tag, Ok(FailoverDone { schema: SCHEMA, moved, to, elapsed_ms, moves }));
                }
            }
        }
    }

    pub fn answer<T: Serialize>(&mut self, tag: u64, outcome: Result<T, Failure>) {
        let outcome = outcome.map(|result| serde_json::to_value(result).unwrap_or_default());
        self.send(LinkEvent::Answer { tag, outcome: outcome.map_err(Into::into) });
    }

    pub fn node(&self, name: &str) -> Result<NodeId, Failure> {
        self.state().node_id(name).ok_or_else(|| not_found("node", name))
    }

    fn standby(&self, params: NodeParams, standby: bool) -> Result<Command, Failure> {
        let node = params.node.map_or(Ok(self.core().me()), |name| self.node(&name))?;
        Ok(Command::SetStandby { node, standby })
    }

    fn fence(&self, params: &FenceParams) -> Result<Next, Failure> {
        let node = self.node(&params.node)?;
        let plan = self.core().fencing().plan_summary(node, params.dry_run, self.group.now());
        let plan = serde_json::to_value(plan).unwrap_or_default();
        if params.dry_run {
            return Ok(Next::Now(plan));
        }
        let cause = Cause::Requested { by: OPERATOR.to_owned() };
        let command = fencing(FencingCommand::Suspect { node, cause, at: self.now.as_second() });
        Ok(Next::propose(command, Answer::Given(plan)))
    }

    fn simulate(&self, params: SimulateParams) -> Result<Simulation, Failure> {
        let parse = |text: String| SimEvent::read(&text, self.state()).map(|event| (text, event));
        let events = params.events.into_iter().map(parse).collect::<Result<Vec<_>, _>>()?;
        let simulation = simulate(self.core(), self.group.now(), &events, &|| true);
        simulation.ok_or_else(|| ErrorCode::TimedOut.into())
    }

    /// The certificate of the made-up Proxmox has an unknown issuer, and one guest does not exist.
    fn test_fencing(&self, settings: &FencingSettings) -> FencingTested {
        let level = settings.levels.first().map(|level| level.name().to_owned()).unwrap_or_default();
        let test = |(elapsed_ms, node): (u64, &sfha_core::state::Node)| {
            let proxmox = settings.proxmox.as_ref();
            let guest = settings.nodes.get(&node.name).and_then(|target| target.vmid);
            let error = if let Some(proxmox) = proxmox.filter(|proxmox| proxmox.trust == Trust::System) {
                let failure = Failure::new(ErrorCode::FenceCertificate).with("driver", "proxmox");
                let failure = failure.with("endpoint", proxmox.api_urls.first().cloned());
                Some(failure.with("reason", "issuer").with("fingerprint", FINGERPRINT))
            } else if guest == Some(UNKNOWN_GUEST) {
                let failure = Failure::new(ErrorCode::FenceTarget).with("driver", "proxmox");
                Some(failure.with("name", node.name.clone()).with("value", format!("qemu/{UNKNOWN_GUEST}")))
            } else {
                None
            };
            let power = error.is_none().then_some(FencingPower::On);
            FencingTest {
                node: node.name.clone(),
                level: level.clone(),
                power,
                error,
                elapsed_ms,
                endpoint: None,
                ha_name: None,
            }
        };
        let (here, nodes) = (self.core().me(), self.state().nodes.iter());
        let others = nodes.filter(|(id, _)| **id != here).map(|(_, node)| node);
        FencingTested {
            schema: SCHEMA,
            by: self.state().node_name(here),
            results: (40..).zip(others).map(test).collect(),
        }
    }
}

fn add_peer(params: PeerAddParams) -> Result<Command, Failure> {
    let PeerAddParams { name, ip, public_key, endpoint } = params;
    let address = ip.parse().map_err(|_| invalid("ip", &ip, "address"))?;
    Ok(Command::AddPeer { name, address, public_key, endpoint })
}

fn fencing(command: FencingCommand) -> Command {
    Command::Fencing { command: Box::new(command) }
}

fn settings(params: FencingSettingsParams) -> Result<FencingSettings, Failure> {
    serde_json::from_value(params.settings).map_err(|_| invalid("settings", "", "json"))
}

pub fn now(result: impl Serialize) -> Result<Next, Failure> {
    Ok(Next::Now(serde_json::to_value(result).unwrap_or_default()))
}

pub fn decode<T: DeserializeOwned>(params: Params<T>) -> Result<T, Failure> {
    params.decode().map_err(|error| invalid("params", "", &error.to_string()))
}
