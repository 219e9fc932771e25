//! The requests of the socket: one table of methods, their parameters and results.

use std::marker::PhantomData;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::{
    AdditionParams, AutoRemoveParams, EndpointParams, FailoverParams, ForceParams, HostsParams, InitParams,
    JoinParams, MaintenanceParams, MtuParams, NameParams, NodeParams, NodeRemoveParams, PeerAddParams,
    QdeviceParams, ResourceMaintenanceParams, RotateParams, ServiceAddParams, SiteParams, SubscribeParams,
    TokenParams, VipAddParams, VipAnnounceParams, WitnessParams,
};
use crate::alert::{AlertAddParams, AlertTestParams};
use crate::carrier::VipAddViaParams;
use crate::config::{ApplyParams, ReloadParams};
use crate::drill::DrillParams;
use crate::fencing::{
    ConfirmParams, FenceParams, FencedNodeParams, FencingHistoryParams, FencingSettingsParams,
    FencingTestParams,
};
use crate::history::HistoryParams;
use crate::inspect::LogParams;
use crate::protect::ProtectParams;
use crate::replication::CopyParams;
use crate::settings::{CheckSettings, CheckTestParams, ServiceSettings, SetParams, VipSettings};
use crate::simulate::SimulateParams;
use crate::volume::{GrowParams, SnapshotParams};

/// A request as it is sent: `{"id":1,"method":"status","params":{}}`
///
/// The daemon reads `params` as [`RawValue`]: a [`Value`] can take ninety times as much memory as its text.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RequestLine<P = Value> {
    /// Chosen by the client and repeated in the response.
    pub id: u64,
    /// One of [`method`].
    pub method: String,
    /// An object; its fields depend on the method.
    #[serde(default)]
    pub params: P,
}

/// Parameters that are not decoded yet: missing rights and a missing cluster are reported before a wrong parameter.
pub struct Params<T> {
    json: Box<RawValue>,
    decoded: PhantomData<fn() -> T>,
}

impl<T: DeserializeOwned> Params<T> {
    fn new(json: Box<RawValue>) -> Self {
        Self { json, decoded: PhantomData }
    }

    /// Absent parameters are read as `{}`.
    ///
    /// # Errors
    /// A field is missing or has the wrong type.
    pub fn decode(self) -> serde_json::Result<T> {
        let text = self.json.get();
        serde_json::from_str(if text == RawValue::NULL.get() { "{}" } else { text })
    }
}

/// Declares [`Request`] and [`method`] from one table: constant, name, request with parameters, result.
macro_rules! requests {
    ($($(#[$note:meta])* $constant:ident $name:literal $request:ident $(($params:ty))? -> $result:literal)*) => {
        /// A request to the daemon with its parameters.
        pub enum Request {
            $($(#[$note])* #[doc = concat!("Result: `", $result, "`.")] $request $((Params<$params>))?,)*
            /// A method that this version does not have.
            Unknown(String),
        }

        impl Request {
            /// Finds the request of a method.
            #[must_use]
            pub fn new(method: &str, params: Box<RawValue>) -> Self {
                match method {
                    $($name => Self::$request $((Params::<$params>::new(params)))?,)*
                    unknown => Self::Unknown(unknown.to_owned()),
                }
            }
        }

        /// Names of the methods.
        pub mod method {
            $(#[doc = concat!("See `Request::", stringify!($request), "`.")] pub const $constant: &str = $name;)*

            pub const ALL: &[&str] = &[$($name),*];
        }

        /// All methods, each with a function that decodes its parameters and encodes them again.
        #[cfg(test)]
        const METHODS: &[(&str, fn(Box<RawValue>) -> Box<RawValue>)] = &[$(($name, |json| {
            $(let json = tests::to_sorted(&Params::<$params>::new(json).decode().unwrap());)?
            json
        })),*];
    };
}

requests! {
    STATUS "status" Status -> "ClusterStatus"
    /// Followed by notifications.
    SUBSCRIBE "subscribe" Subscribe(SubscribeParams) -> "{}"
    HISTORY "history" History(HistoryParams) -> "History"
    /// Changes nothing.
    SIMULATE "simulate" Simulate(SimulateParams) -> "Simulation"
    /// Sends `progress`.
    INIT "init" Init(InitParams) -> "Initialised"
    /// Sends `progress`.
    JOIN "join" Join(JoinParams) -> "Joined"
    /// Responds once this node has no cluster. `force`: without the other nodes' consent.
    LEAVE "leave" Leave(ForceParams) -> "{}"
    /// A running node first hands its services over. Responds once every member has written the removal and Corosync
    /// has the new list.
    NODE_REMOVE "node.remove" NodeRemove(NodeRemoveParams) -> "{}"
    NODE_SET_SITE "node.set-site" NodeSetSite(SiteParams) -> "{}"
    /// Makes a node a witness, or a full node again.
    NODE_SET_WITNESS "node.set-witness" NodeSetWitness(WitnessParams) -> "{}"
    RELOAD "reload" Reload(ReloadParams) -> "Reloaded"
    APPLY "apply" Apply(ApplyParams) -> "Applied"
    /// The shared sections, as `apply` takes them.
    CONFIG_EXPORT "config.export" ConfigExport -> "Exported"
    SETTINGS "settings" Settings -> "Settings"
    SERVICE_SET "service.set" ServiceSet(SetParams<ServiceSettings>) -> "Applied"
    VIP_SET "vip.set" VipSet(SetParams<VipSettings>) -> "Applied"
    /// Adds the check if there is none of that name.
    CHECK_SET "check.set" CheckSet(SetParams<CheckSettings>) -> "Applied"
    CHECK_REMOVE "check.remove" CheckRemove(NameParams) -> "{}"
    /// Asks a target once. Changes nothing.
    CHECK_TEST "check.test" CheckTest(CheckTestParams) -> "CheckTested"
    PROPAGATE "propagate" Propagate -> "Propagated"
    /// `name` is that of the profile.
    PROFILE "profile" Profile(NameParams) -> "{}"
    MESH_STATUS "mesh.status" MeshStatus -> "MeshStatus"
    MESH_TOKEN "mesh.token" MeshToken(TokenParams) -> "TokenMade"
    MESH_TOKENS "mesh.tokens" MeshTokens -> "[TokenListed]"
    /// `name` is the id of the token.
    MESH_REVOKE "mesh.revoke" MeshRevoke(NameParams) -> "{}"
    /// Sends `progress`.
    MESH_ROTATE_KEYS "mesh.rotate-keys" MeshRotateKeys(RotateParams) -> "RotateDone"
    MESH_ADD_PEER "mesh.add-peer" MeshAddPeer(PeerAddParams) -> "{}"
    /// With the name of a node the same as `node.remove`.
    MESH_REMOVE_PEER "mesh.remove-peer" MeshRemovePeer(NameParams) -> "{}"
    MESH_AUTO_REMOVE "mesh.auto-remove" MeshAutoRemove(AutoRemoveParams) -> "{}"
    MESH_SET_MTU "mesh.set-mtu" MeshSetMtu(MtuParams) -> "{}"
    MESH_SET_ENDPOINT "mesh.set-endpoint" MeshSetEndpoint(EndpointParams) -> "{}"
    MESH_HOSTS "mesh.hosts" MeshHosts(HostsParams) -> "{}"
    ROTATE_SECRETS "rotate-secrets" RotateSecrets -> "SecretsRotated"
    MESH_UP "mesh.up" MeshUp -> "{}"
    /// `force`: even if this node loses quorum.
    MESH_DOWN "mesh.down" MeshDown(ForceParams) -> "{}"
    /// Makes a key for the quorum device, unless one waits for its certificate.
    QDEVICE_REQUEST "qdevice.request" QdeviceRequest -> "QdeviceRequest"
    /// Responds once no node uses the previous device. The status shows when the new one votes.
    QDEVICE_SET "qdevice.set" QdeviceSet(QdeviceParams) -> "{}"
    QDEVICE_REMOVE "qdevice.remove" QdeviceRemove -> "{}"
    VIP_ADD "vip.add" VipAdd(VipAddParams) -> "{}"
    /// A method of its own, because the first release would ignore `via` and add the VIP to the LAN.
    VIP_ADD_VIA "vip.add-via" VipAddVia(VipAddViaParams) -> "{}"
    /// Every node tests its access to the provider. Nothing moves.
    VIP_TEST "vip.test" VipTest(NameParams) -> "VipTested"
    VIP_REMOVE "vip.remove" VipRemove(NameParams) -> "{}"
    VIP_ANNOUNCE "vip.announce" VipAnnounce(VipAnnounceParams) -> "VipsAnnounced"
    SERVICE_ADD "service.add" ServiceAdd(ServiceAddParams) -> "{}"
    SERVICE_REMOVE "service.remove" ServiceRemove(NameParams) -> "{}"
    /// Examines on this node what `service.add` would add. Changes nothing.
    SERVICE_CHECK "service.check" ServiceCheck(ServiceAddParams) -> "ServiceChecked"
    /// What runs on this node and could be added.
    SERVICE_FIND "service.find" ServiceFind -> "Found"
    SERVICE_LOGS "service.logs" ServiceLogs(LogParams) -> "ServiceLog"
    SERVICE_INSPECT "service.inspect" ServiceInspect(NameParams) -> "Inspected"
    /// Forgets the failures of a service, which is then tried again.
    SERVICE_CLEANUP "service.cleanup" ServiceCleanup(NameParams) -> "{}"
    /// Responds once the cluster has stored it. The status shows when the service has stopped.
    SERVICE_STOP "service.stop" ServiceStop(NameParams) -> "{}"
    SERVICE_START "service.start" ServiceStart(NameParams) -> "{}"
    /// Responds once the restart has begun.
    SERVICE_RESTART "service.restart" ServiceRestart(NameParams) -> "{}"
    /// Lets a node move its data aside and copy that of the primary. The status shows the progress.
    SERVICE_REBUILD "service.rebuild" ServiceRebuild(CopyParams) -> "{}"
    /// Has a replica restarted. The status shows the progress.
    SERVICE_RESTART_COPY "service.restart_copy" ServiceRestartCopy(CopyParams) -> "{}"
    /// Makes the copy of a node the only one in sync. The status shows its promotion.
    SERVICE_ACCEPT_LOSS "service.accept_loss" ServiceAcceptLoss(CopyParams) -> "{}"
    /// Responds once the cluster has stored it. The status shows the new size.
    VOLUME_GROW "volume.grow" VolumeGrow(GrowParams) -> "{}"
    /// Returns a stopped service to a snapshot of its last primary, and keeps the present.
    VOLUME_RESTORE "volume.restore" VolumeRestore(SnapshotParams) -> "{}"
    /// Deletes a kept snapshot.
    VOLUME_FORGET "volume.forget" VolumeForget(SnapshotParams) -> "{}"
    /// Reports how far each node is with turning the volume of a removed service into plain folders.
    VOLUME_RELEASES "volume.releases" VolumeReleases(NameParams) -> "Releases"
    /// Adds a target of alerts, or changes the URL of an existing target.
    ALERT_ADD "alert.add" AlertAdd(AlertAddParams) -> "Applied"
    /// Removes a target of alerts, and drops the messages that were waiting for it.
    ALERT_REMOVE "alert.remove" AlertRemove(NameParams) -> "Applied"
    /// Has each node send a test message.
    ALERT_TEST "alert.test" AlertTest(AlertTestParams) -> "AlertsTested"
    /// Adds a service, and optionally a VIP that goes with it: either both are added, or neither. Unlike with
    /// `service.add`, the application keeps running while its files are copied. Each `operation.*` method responds once
    /// the cluster has recorded the operation, and the status then shows its steps.
    OPERATION_ADD "operation.add" OperationAdd(AdditionParams) -> "Begun"
    /// Adds the Compose projects of this node as services, one after the other, along with the folders that they share.
    OPERATION_PROTECT "operation.protect" OperationProtect(ProtectParams) -> "ProtectPlan"
    /// Runs a drill: moves each group of resources to each other node that may hold it, and back.
    OPERATION_DRILL "operation.drill" OperationDrill(DrillParams) -> "DrillReport"
    /// Removes a service. Unlike with `service.remove`, the application keeps running while its files are copied. Both
    /// methods cancel an addition of the service that is still under way.
    OPERATION_REMOVE "operation.remove" OperationRemove(NameParams) -> "Begun"
    /// Stops a service, returns its volume to a snapshot, and starts it again.
    OPERATION_RESTORE "operation.restore" OperationRestore(SnapshotParams) -> "Begun"
    OPERATION_RESTART_COPIES "operation.restart_copies" OperationRestartCopies(NameParams) -> "Begun"
    /// A method of its own, because earlier versions would ignore the name and suspend the whole cluster.
    RESOURCE_MAINTENANCE "resource.maintenance" ResourceMaintenance(ResourceMaintenanceParams) -> "{}"
    STANDBY "standby" Standby(NodeParams) -> "{}"
    UNSTANDBY "unstandby" Unstandby(NodeParams) -> "{}"
    MAINTENANCE "maintenance" Maintenance(MaintenanceParams) -> "{}"
    /// Responds once the new node serves the resources.
    FAILOVER "failover" Failover(FailoverParams) -> "FailoverDone"
    STONITH_STATUS "stonith.status" StonithStatus -> "FencingStatus"
    STONITH_FENCE "stonith.fence" StonithFence(FenceParams) -> "FencingPlan"
    /// Switches the node on.
    STONITH_UNFENCE "stonith.unfence" StonithUnfence(FencedNodeParams) -> "{}"
    /// An operator confirms that the node is off.
    STONITH_CONFIRM "stonith.confirm" StonithConfirm(ConfirmParams) -> "{}"
    STONITH_HISTORY "stonith.history" StonithHistory(FencingHistoryParams) -> "FencingHistory"
    STONITH_TEST "stonith.test" StonithTest(FencingTestParams) -> "FencingTested"
    /// Tests settings without saving them.
    STONITH_CHECK "stonith.check" StonithCheck(FencingSettingsParams) -> "FencingTested"
    STONITH_CONFIGURE "stonith.configure" StonithConfigure(FencingSettingsParams) -> "{}"
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fields in alphabetical order.
    pub(super) fn to_sorted(params: &impl Serialize) -> Box<RawValue> {
        serde_json::value::to_raw_value(&serde_json::to_value(params).unwrap()).unwrap()
    }

    #[test]
    fn every_method_keeps_its_wire_form() {
        // One request for each method, as sent by version 0.2.0 of the console, or the first that has it.
        let lines = include_str!("requests.jsonl").lines();
        let mut untested: Vec<&str> = METHODS.iter().map(|(name, _)| *name).collect();
        for expected in lines {
            let mut line: RequestLine<Box<RawValue>> = serde_json::from_str(expected).unwrap();
            let (name, reencode) = METHODS.iter().find(|(name, _)| *name == line.method).unwrap();
            line.params = reencode(line.params);
            let mut expected: serde_json::Value = serde_json::from_str(expected).unwrap();
            // Every release treats an absent setting like `null`.
            if [method::SERVICE_ADD, method::SERVICE_CHECK].contains(name) {
                expected["params"].as_object_mut().unwrap().retain(|_, value| !value.is_null());
            }
            assert_eq!(serde_json::to_value(&line).unwrap(), expected);
            untested.retain(|untested| untested != name);
        }
        assert_eq!(untested, [""; 0]);
    }

    #[test]
    fn absent_parameters_are_an_empty_object() {
        let Request::Leave(params) = Request::new(method::LEAVE, Box::default()) else {
            panic!("another request")
        };
        assert!(!params.decode().unwrap().force);
        assert!(
            matches!(Request::new("no.such", Box::default()), Request::Unknown(name) if name == "no.such")
        );
    }
}
