//! Messages between the daemons. The CPG group delivers them to all members in the same order.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sfha_proto::carrier::CarrierReport;
use sfha_proto::compat::Release;
use sfha_proto::history::Author;
use sfha_proto::status::{Remains, ResourceProblem};

use crate::agreement::condition::{Condition, Weakness};
use crate::agreement::impairments::Impairment;
use crate::agreement::leases::UnitLeases;
use crate::agreement::ledger::{CheckVerdict, Ledger, ResourceKey};
use crate::agreement::replication::CopyReport;
use crate::agreement::vouching::{LeaseMessage, LeaseReport};
use crate::ids::{Member, NodeId, Ring, Round};
use crate::state::command::Command;
use crate::state::{Age, ClusterState};

/// One message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GroupMessage {
    /// A round starts: every member answers with [`GroupMessage::Hello`].
    SyncStart {
        /// The round.
        round: Round,
    },
    /// What a member has at the start of the round.
    Hello(Box<Hello>),
    /// These members have sent nothing in the round for longer than a daemon can hang: it continues without them.
    Mute {
        /// The round.
        round: Round,
        /// The members.
        members: BTreeSet<Member>,
    },
    /// The sender, which has the lowest id, has quorum in that ring: resources may be given out.
    Quorate {
        /// The ring.
        ring: Ring,
    },
    /// The newest state, for members that lack it.
    Snapshot {
        /// The round it ends.
        round: Round,
        /// The state.
        state: Box<ClusterState>,
    },
    /// The sender proposes a change of the state.
    Command {
        /// Counts the commands of its sender.
        seq: u64,
        /// The change.
        command: Command,
    },
    /// A change of the state. Only the member with the lowest id sends it. So what two nodes have applied in an epoch
    /// is always the beginning of the same list.
    Apply {
        /// The member that proposed it.
        of: Member,
        /// Which of its commands.
        seq: u64,
        /// The change.
        command: Command,
    },
    /// The sender has written a command's result to disk, or could not.
    Ack {
        /// The member that proposed the command.
        of: Member,
        /// Which of its commands.
        seq: u64,
        /// Whether it could be written.
        written: bool,
        /// Why not, unless the write failed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<Unwritten>,
    },
    /// The sender has released a resource.
    Released {
        /// Name of the resource.
        name: String,
        /// The next holder, regardless of the plan: that node was notified directly and may have taken it already.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<NodeId>,
    },
    /// The sender takes a resource of a lost node, after the required wait.
    Take {
        /// Name of the resource.
        name: String,
    },
    /// The state of a resource on the sender, its holder.
    Report {
        /// Name of the resource.
        name: String,
        /// The state.
        outcome: Outcome,
    },
    /// VIPs that no node could take may be tried again.
    Retry,
    /// An operator moves resources to a node.
    Move {
        /// Their names.
        names: BTreeSet<String>,
        /// The node.
        to: NodeId,
    },
    /// An operator has the failures of a service forgotten on all nodes.
    CleanUp {
        /// Name of the service.
        name: String,
    },
    /// An operator has a service restarted on its node.
    Restart { name: String },
    /// An operator wants VIPs announced again by their holders.
    Announce {
        /// Their names.
        names: BTreeSet<String>,
        /// Only without names. It has no message of its own because an older version skips unknown fields, but reports
        /// unknown messages as faults.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        note: Option<Box<Note>>,
    },
    /// The verdict of a health check on the sender's node.
    Checked {
        /// Name of the check.
        name: String,
        /// The verdict; `None`: the check no longer runs there.
        verdict: Option<CheckVerdict>,
    },
    /// The failures of a service that the sender counts for its own node.
    Failures {
        /// Name of the service.
        name: String,
        /// The failures.
        failures: Failures,
    },
    /// A service's unit runs on the sender's node and should not, or does not. Also the result of a probe.
    Stray {
        /// Name of the service.
        name: String,
        /// It runs.
        runs: bool,
        /// What a failed stop has left there, also on its holder. Only for the status.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        remains: Option<Remains>,
    },
    /// Another host on the network uses the address of a VIP.
    Conflict {
        /// Name of the VIP.
        name: String,
        /// Its Ethernet address; `None`: no longer.
        by: Option<String>,
    },
    /// What the sender's node lacks to serve a VIP.
    #[serde(rename = "lacks")]
    Impaired {
        /// Name of the VIP.
        name: String,
        /// `None`: nothing.
        #[serde(rename = "lack")]
        impairment: Option<Impairment>,
    },
    /// The guard of the sender's node covers a service that runs there.
    Guarded {
        /// Name of the service.
        name: String,
        /// Time from the last renewal of its lease to its end; `None`: no longer covered.
        lease_ms: Option<u64>,
    },
    /// The standby unit of a service on the sender's node.
    StandbyUnit {
        /// Name of the service.
        name: String,
        /// `None`: it does not run there and need not.
        state: Option<StandbyUnit>,
    },
    /// The sender runs a service with two roles. Sent after each round.
    Followers {
        /// Name of the service.
        name: String,
        /// The nodes whose standby unit has been active beside it for long enough.
        nodes: BTreeSet<NodeId>,
    },
    /// The copy of a replicated service on the sender's node.
    Copy { name: String, report: Box<CopyReport> },
    /// What the sender has learned from the provider of a VIP. Sent again after each round.
    Carrier {
        /// Name of the VIP.
        name: String,
        report: Box<CarrierReport>,
    },
    /// An operator wants every member to test its access to the provider of a VIP.
    TestCarrier {
        /// Name of the VIP.
        name: String,
        /// Comes back as [`CarrierReport::test`].
        number: u32,
    },
    /// The condition of the sender's node. Sent again after each round.
    Condition(Box<Condition>),
    /// About the leases of holders.
    Lease(LeaseMessage),
    /// The sender is about to stop: it takes nothing and releases everything.
    Leaving,
}

impl GroupMessage {
    /// It only changes what the ledger says of one resource. A member that joins may miss it: the round reports the result.
    #[must_use]
    pub fn is_batchable(&self) -> bool {
        matches!(
            self,
            Self::Take { .. }
                | Self::Released { .. }
                | Self::Report { .. }
                | Self::Guarded { .. }
                | Self::Impaired { .. }
        )
    }
}

/// Names the author of what the sender does next. It is only for the history, and decides nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    pub by: Author,
    pub asked: Asked,
}

/// What an operator has asked for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "do")]
pub enum Asked {
    /// The sender's command with this number.
    Command {
        seq: u64,
    },
    /// `to`: name of the node.
    Move {
        names: BTreeSet<String>,
        to: String,
    },
    CleanUp {
        name: String,
    },
    Restart {
        name: String,
    },
    MeshDown,
    /// A request of a newer version.
    #[serde(other)]
    Other,
}

/// The state of a resource on its holder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The address is on the interface, or the unit runs.
    Active,
    /// It is not active and stays with the holder: it waits for another resource, or has failed with this code.
    Idle(Option<ResourceProblem>),
    /// The holder could not take or keep it, and gives it back.
    Failed(ResourceProblem),
    /// The holder cannot release it, so no other node may take it.
    Stuck(ResourceProblem),
}

/// State of a service's standby unit on a node where it should run, or cannot be stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StandbyUnit {
    Active,
    Failed(ResourceProblem),
}

/// Failures of a service on a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failures {
    /// Number of failures that have not expired.
    pub count: u32,
    /// The node gave the service back because of them, and does not get it again before they expire.
    pub unable: bool,
}

impl Failures {
    /// The node does not have the service's unit, or has it masked.
    pub const NO_UNIT: Self = Self { count: 0, unable: true };
}

/// Why a member has not written a command that it has applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unwritten {
    /// Its disk does not answer. Another `Ack` follows when it does.
    Stalled,
    /// It was applied to the provisional state, which no member writes.
    Provisional,
}

/// What a member reports in a round.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The round this answers.
    pub round: Round,
    /// Version of the program.
    pub program: String,
    /// The newest format of the state that it reads.
    #[serde(default)]
    pub format: u32,
    /// The format of its state; `None` from the previous release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_format: Option<u32>,
    /// Age of its state.
    pub age: Age,
    /// Hash of its state.
    pub hash: String,
    /// Resources that it has or may have, and services that are given to it and not started yet.
    pub holds: BTreeMap<String, ResourceKey>,
    /// Those of them that are active.
    pub active: BTreeSet<String>,
    /// The ledger it last agreed on; `None` for a daemon that has just started.
    pub ledger: Option<Ledger>,
    /// It has had quorum without interruption since it agreed on that ledger: no other node can have taken what the
    /// ledger calls free.
    pub unbroken: bool,
    /// It knows that it lost quorum since then. If false, it may not have noticed yet.
    pub broken: bool,
    /// Milliseconds until VIPs of a missing node may be taken; negative once they may. Services wait longer, counted
    /// from the same time.
    pub waits: BTreeMap<NodeId, i64>,
    /// Milliseconds for which a node that the ring lost may have VIPs that no member knows of; as [`Hello::waits`].
    #[serde(default)]
    pub strayed: Option<i64>,
    /// Milliseconds for which it has seen every change of its node's group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watched_ms: Option<i64>,
    /// The units that the guard covered when it last saw them run.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_leases: UnitLeases,
    /// With fencing on: nodes that were lost since it agreed on that ledger and are not known to be harmless. They may
    /// have taken with their last messages what the ledger calls free.
    #[serde(default)]
    pub gone: BTreeSet<NodeId>,
    /// With fencing on: all missing nodes that are not known to be harmless.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unfenced: BTreeSet<NodeId>,
    /// Failures of services on its node.
    #[serde(default)]
    pub failures: BTreeMap<String, Failures>,
    /// Verdicts of health checks on its node.
    #[serde(default)]
    pub verdicts: BTreeMap<String, CheckVerdict>,
    /// Services whose unit runs on its node and should not.
    #[serde(default)]
    pub strays: BTreeSet<String>,
    /// It is about to stop, or takes nothing for another reason.
    pub leaving: bool,
    /// Always true. Without it, the previous release would hand no VIP over directly.
    #[serde(default)]
    pub hands_over: bool,
    /// What its node lacks to serve VIPs.
    #[serde(default, rename = "lacks")]
    pub impairments: BTreeMap<String, Impairment>,
    /// Services that the guard of its node covers, with their leases in milliseconds.
    #[serde(default)]
    pub guarded: BTreeMap<String, u64>,
    /// Standby units on its node, by service.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub standby_units: BTreeMap<String, StandbyUnit>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weakness: Option<Weakness>,
    /// The copies of replicated services on its node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub copies: BTreeMap<String, CopyReport>,
    /// Its node was restored from a backup, and its disk does not count yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restored: bool,
    /// An operator has asked it to accept the loss of writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_loss: bool,
    /// Members that a round continued without and that have sent nothing since.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub mute: BTreeSet<Member>,
    /// `None` from a daemon that asks for no leases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lease: Option<LeaseReport>,
}

impl Hello {
    #[must_use]
    pub fn release(&self) -> Release {
        Release::of_format(self.format)
    }

    /// Adds what a member reports after its `Hello`.
    pub fn amend(&mut self, from: NodeId, message: &GroupMessage) {
        match message {
            GroupMessage::Released { name, .. } => {
                self.holds.remove(name);
                self.active.remove(name);
            }
            GroupMessage::Report { name, outcome } => self.amend_outcome(from, name, outcome),
            GroupMessage::Leaving => self.leaving = true,
            GroupMessage::Failures { name, failures } => {
                self.failures.insert(name.clone(), *failures);
            }
            GroupMessage::Checked { name, verdict } => match verdict {
                Some(verdict) => drop(self.verdicts.insert(name.clone(), verdict.clone())),
                None => drop(self.verdicts.remove(name)),
            },
            GroupMessage::Stray { name, runs: true, .. } => drop(self.strays.insert(name.clone())),
            GroupMessage::Stray { name, runs: false, .. } => drop(self.strays.remove(name)),
            GroupMessage::Impaired { name, impairment } => match impairment {
                Some(impairment) => drop(self.impairments.insert(name.clone(), impairment.clone())),
                None => drop(self.impairments.remove(name)),
            },
            GroupMessage::Guarded { name, lease_ms } => match lease_ms {
                Some(ms) => drop(self.guarded.insert(name.clone(), *ms)),
                None => drop(self.guarded.remove(name)),
            },
            GroupMessage::StandbyUnit { name, state } => match state {
                Some(state) => drop(self.standby_units.insert(name.clone(), state.clone())),
                None => drop(self.standby_units.remove(name)),
            },
            GroupMessage::Copy { name, report } => drop(self.copies.insert(name.clone(), (**report).clone())),
            GroupMessage::Condition(condition) => self.weakness = condition.weakness(),
            GroupMessage::SyncStart { .. }
            | GroupMessage::Hello(_)
            | GroupMessage::Mute { .. }
            | GroupMessage::Quorate { .. }
            | GroupMessage::Snapshot { .. }
            | GroupMessage::Command { .. }
            | GroupMessage::Apply { .. }
            | GroupMessage::Ack { .. }
            | GroupMessage::Take { .. }
            | GroupMessage::Lease(_)
            | GroupMessage::Retry
            | GroupMessage::Move { .. }
            | GroupMessage::CleanUp { .. }
            | GroupMessage::Restart { .. }
            | GroupMessage::Followers { .. }
            | GroupMessage::Carrier { .. }
            | GroupMessage::TestCarrier { .. }
            | GroupMessage::Announce { .. }
            | GroupMessage::Conflict { .. } => {}
        }
    }

    fn amend_outcome(&mut self, from: NodeId, name: &str, outcome: &Outcome) {
        self.active.remove(name);
        let name = name.to_owned();
        match outcome {
            Outcome::Active => drop(self.active.insert(name.clone())),
            Outcome::Failed(_) => drop(self.holds.remove(&name)),
            Outcome::Idle(_) | Outcome::Stuck(_) => {}
        }
        let Some(ledger) = &mut self.ledger else { return };
        match outcome {
            Outcome::Failed(code) => {
                ledger.unable.entry(name.clone()).or_default().insert(from);
                ledger.problems.insert(name, code.clone());
            }
            Outcome::Stuck(code) => {
                ledger.stuck.insert(name.clone(), from);
                ledger.problems.insert(name, code.clone());
            }
            Outcome::Idle(Some(code)) => drop(ledger.problems.insert(name, code.clone())),
            Outcome::Active | Outcome::Idle(None) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::Node;

    /// A tagged enum would read a map's numbers as strings and fail: the state has maps by node id.
    #[test]
    fn a_snapshot_can_be_encoded_and_decoded() {
        let node = Node::new("node1", "10.100.0.1".parse().unwrap());
        let state = ClusterState::new("prod", "lan", None, node);
        let round = Round { by: Member { node: 1, pid: 7 }, count: 1 };
        let message = GroupMessage::Snapshot { round, state: Box::new(state) };
        let wire = serde_json::to_vec(&message).unwrap();
        assert_eq!(serde_json::from_slice::<GroupMessage>(&wire).unwrap(), message);
        let event = crate::Event::Delivered { from: round.by, message };
        let record = serde_json::to_string(&event).unwrap();
        assert_eq!(serde_json::from_str::<crate::Event>(&record).unwrap(), event);
    }
}
