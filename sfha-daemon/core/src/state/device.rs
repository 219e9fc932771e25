//! The change from one quorum device to another.
//!
//! While some nodes use the old device and others the new one, both sides of a split could get a vote. So each node
//! stops corosync-qdevice(8), which reads its settings only when it starts, and reports that
//! ([`Command::LeaveOldDevice`](crate::Command::LeaveOldDevice)). None starts it again before all have reported
//! ([`Program::step`]). This costs no node its quorum: while the ring needs the device's vote for quorum, the program
//! keeps running with the old settings.

use sfha_proto::Failure;
use sfha_proto::status::QuorumStatus;

use crate::config::qdevice::Qdevice;
use crate::config::resources::Configured;
use crate::ids::NodeId;
use crate::refusal::already;
use crate::state::ClusterState;

impl ClusterState {
    pub(crate) fn set_device(&mut self, configured: &Configured) -> Result<(), Failure> {
        if !self.changes_device(configured) {
            return Ok(());
        }
        configured.qdevice.as_ref().map_or(Ok(()), Qdevice::check)?;
        let replaces = self.replaces_device(configured);
        let corosync = &mut self.corosync;
        corosync.old_device = self.nodes.keys().filter(|_| replaces).copied().collect();
        corosync.qdevice.clone_from(&configured.qdevice);
        if configured.certificate.is_some() || corosync.qdevice.is_none() {
            corosync.certificate.clone_from(&configured.certificate);
            self.secrets.device_mask.clear();
        }
        corosync.config_version += 1;
        Ok(())
    }

    fn changes_device(&self, configured: &Configured) -> bool {
        self.corosync.qdevice != configured.qdevice || configured.certificate.is_some()
    }

    /// Whether the nodes have to change from one quorum device to another.
    #[must_use]
    pub fn replaces_device(&self, configured: &Configured) -> bool {
        self.changes_device(configured) && self.corosync.qdevice.is_some() && configured.qdevice.is_some()
    }

    pub(crate) fn leave_old_device(&mut self, node: NodeId, config_version: u64) -> Result<(), Failure> {
        let corosync = &mut self.corosync;
        if corosync.config_version != config_version || !corosync.old_device.remove(&node) {
            return Err(already("old-device"));
        }
        Ok(())
    }
}

/// State of corosync-qdevice(8) on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    Stopped,
    /// It runs, with the present settings as far as is known.
    Current,
    /// It runs with old settings.
    Outdated,
}

/// What to do with corosync-qdevice(8).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Nothing: it is as it should be.
    Done,
    /// Wait for other nodes.
    Wait,
    Stop,
    /// Report that this node no longer uses the old device.
    Report,
    Start,
}

impl Program {
    /// The next step on the node `me`, if `online` nodes are in the ring.
    #[must_use]
    pub fn step(self, state: &ClusterState, me: NodeId, quorum: &QuorumStatus, online: usize) -> Step {
        // A single node needs no device.
        let wanted = state.corosync.qdevice.is_some() && state.nodes.len() > 1;
        let leaves = state.corosync.old_device.contains(&me);
        let enough =
            quorum.needed.is_some_and(|needed| u32::try_from(online).is_ok_and(|votes| votes >= needed));
        match self {
            Self::Stopped if leaves => Step::Report,
            Self::Stopped if !wanted => Step::Done,
            Self::Stopped if !state.corosync.old_device.is_empty() => Step::Wait,
            Self::Stopped => Step::Start,
            Self::Current | Self::Outdated if !wanted => Step::Stop,
            Self::Current if !leaves => Step::Done,
            Self::Current | Self::Outdated if enough || !quorum.quorate => Step::Stop,
            Self::Current | Self::Outdated => Step::Wait,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use crate::config::qdevice::{Algorithm, DeviceCertificate, QDEVICE_PORT, Tls};
    use crate::state::Node;

    fn device(host: &str) -> Qdevice {
        Qdevice { host: host.to_owned(), port: QDEVICE_PORT, algorithm: Algorithm::Ffsplit, tls: Tls::Off }
    }

    /// Two nodes and a device; `old` have not left the previous one.
    fn cluster(old: &[NodeId]) -> ClusterState {
        let node = |id: u8| Node::new(format!("node{id}"), [10, 0, 0, id].into());
        let mut state = ClusterState::new("prod", "lan", None, node(1));
        state.nodes.insert(2, node(2));
        state.corosync.qdevice = Some(device("10.0.0.9"));
        state.corosync.old_device = old.iter().copied().collect();
        state
    }

    #[test]
    fn a_node_uses_another_device_only_after_all_nodes_have_left_the_old_one() {
        // Two nodes and the device: three votes, of which two are needed.
        let quorum = |quorate| QuorumStatus {
            quorate,
            votes: None,
            expected: Some(3),
            needed: Some(2),
            device: None,
            holds_by: None,
        };
        let table: [(&[NodeId], Program, bool, usize, Step); 11] = [
            (&[], Program::Stopped, false, 1, Step::Start),
            (&[], Program::Current, true, 2, Step::Done),
            (&[], Program::Outdated, true, 2, Step::Stop),
            (&[1, 2], Program::Current, true, 2, Step::Stop),
            // Quorate only with the old device's vote.
            (&[1, 2], Program::Current, true, 1, Step::Wait),
            (&[1, 2], Program::Outdated, true, 1, Step::Wait),
            (&[1, 2], Program::Outdated, false, 1, Step::Stop),
            (&[1, 2], Program::Stopped, true, 2, Step::Report),
            // Restarted, and cut off from the other node.
            (&[1, 2], Program::Stopped, false, 1, Step::Report),
            (&[2], Program::Stopped, true, 2, Step::Wait),
            (&[2], Program::Stopped, false, 1, Step::Wait),
        ];
        for (old, program, quorate, online, step) in table {
            let found = program.step(&cluster(old), 1, &quorum(quorate), online);
            assert_eq!(found, step, "{old:?}, {program:?}, {quorate}, {online} online");
        }
        let unknown = QuorumStatus { needed: None, ..quorum(true) };
        assert_eq!(Program::Outdated.step(&cluster(&[]), 1, &unknown, 2), Step::Wait);
        let mut without = cluster(&[]);
        without.corosync.qdevice = None;
        assert_eq!(Program::Current.step(&without, 1, &quorum(true), 1), Step::Stop);
        assert_eq!(Program::Stopped.step(&without, 1, &quorum(true), 2), Step::Done);
    }
    fn configure(
        state: &mut ClusterState,
        host: Option<&str>,
        certificate: Option<&DeviceCertificate>,
    ) -> Result<(), Failure> {
        let (qdevice, certificate) = (host.map(device), certificate.cloned());
        let configured = Box::new(Configured { qdevice, certificate, ..state.configured() });
        state.apply(&Command::Configure { revision: state.revision, configured })
    }

    #[test]
    fn only_the_change_from_one_device_to_another_waits_for_all_nodes() {
        let mut state = cluster(&[]);
        configure(&mut state, None, None).unwrap();
        configure(&mut state, Some("10.0.0.8"), None).unwrap();
        assert!(state.corosync.old_device.is_empty());
        configure(&mut state, Some("10.0.0.9"), None).unwrap();
        assert_eq!(state.corosync.old_device, [1, 2].into());

        let version = state.corosync.config_version;
        let leave = |node, config_version| Command::LeaveOldDevice { node, config_version };
        assert!(state.apply(&leave(1, version - 1)).is_err(), "a report about an earlier change");
        state.apply(&leave(1, version)).unwrap();
        assert!(state.apply(&leave(1, version)).is_err(), "twice");
        state.apply(&Command::RemoveNode { node: 2 }).unwrap();
        assert!(state.corosync.old_device.is_empty(), "a removed node reports nothing");
    }

    #[test]
    fn a_certificate_stays_as_long_as_there_is_a_device() {
        let certificate = |key: &str| DeviceCertificate { authority: "a".into(), private_key: key.into() };
        let mut state = cluster(&[]);
        configure(&mut state, Some("10.0.0.9"), Some(&certificate("1"))).unwrap();
        assert_eq!(state.corosync.old_device, [1, 2].into(), "the programs have to read it");
        configure(&mut state, Some("10.0.0.8"), None).unwrap();
        assert_eq!(state.corosync.certificate, Some(certificate("1")), "config.yml has none");
        assert_ne!(certificate("1").id(), certificate("2").id());
        configure(&mut state, None, None).unwrap();
        assert_eq!(state.corosync.certificate, None);
    }
}
