//! States and problems in the status.

use crate::code::codes;

codes! {
    /// State of a service.
    ServiceState {
        Active = "active",
        Stopped = "stopped",
        Starting = "starting",
        Stopping = "stopping",
        Failed = "failed",
        /// Unknown to this node.
        Unknown = "unknown",
    }
}

codes! {
    /// State of the standby unit of a service on one node.
    StandbyUnitState {
        Active = "active",
        Failed = "failed",
    }
}

codes! {
    /// Why a VIP or a service does not run.
    ResourceProblem {
        /// No interface fits the VIP.
        NoInterface = "no-interface",
        /// The kernel refuses the address.
        AddressRefused = "address-refused",
        /// The node has the address already, and sfha did not add it.
        OwnAddress = "own-address",
        /// Another host uses the address.
        DuplicateAddress = "duplicate-address",
        /// A request to the kernel has failed.
        Netlink = "netlink",
        /// The provider does not route the address to the node.
        CarrierFailed = "carrier-failed",
        StartFailed = "start-failed",
        StartTimedOut = "start-timed-out",
        NoSuchUnit = "no-such-unit",
        UnitMasked = "unit-masked",
        StopFailed = "stop-failed",
        /// The unit has ended by itself.
        UnitFailed = "unit-failed",
        /// The check of the service fails, or no node passes the check of the VIP.
        Unhealthy = "unhealthy",
        /// The cluster could not record where the service runs.
        NotRecorded = "not-recorded",
        /// The standby unit cannot be stopped.
        StandbyUnitRuns = "standby-unit-runs",
        /// The primary runs, and acknowledges no write because copies are missing.
        WritesWait = "writes-wait",
        /// The disk with the primary's data has stalled or failed.
        DiskFailed = "disk-failed",
    }
}

codes! {
    /// Why nodes do not have the vote of the quorum device.
    DeviceProblem {
        /// corosync-qdevice is not installed.
        NoProgram = "no-program",
        NoCertificate = "no-certificate",
        /// The certificate is refused.
        Certificate = "certificate",
        Refused = "refused",
        Unreachable = "unreachable",
        /// It accepts connections, but answers too late.
        TimedOut = "timed-out",
        StartFailed = "start-failed",
        NoVote = "no-vote",
        /// A node still uses the previous device.
        Changing = "changing",
        /// This node has the vote, but others do not.
        Elsewhere = "elsewhere",
    }
}

codes! {
    /// What is wrong with the disk of a node.
    DiskFault {
        /// A write of the state has failed.
        WriteFailed = "write-failed",
        /// The disk has not answered for a second.
        Stalled = "stalled",
        /// The state still fits into its reserve.
        Full = "full",
        ReadOnly = "read-only",
    }
}

codes! {
    /// What a resource waits for.
    WaitCause {
        /// A lost node that is not fenced, or a member that has yet to stop it.
        NodeMayStillRunIt = "node-may-still-run-it",
        /// A lost node has to be off.
        Fencing = "fencing",
        /// Another resource has to be active.
        Dependency = "dependency",
        /// One of the named nodes, which have all writes; without names, an operator has to choose a copy.
        CurrentCopy = "current-copy",
        /// The copy that could be promoted has less than that of the named node, which cannot take over.
        CopyAhead = "copy-ahead",
        /// The copies of the named nodes have less than they once had on disk.
        BelowFloor = "below-floor",
        /// The promotion has to be on the disks of most nodes.
        Record = "record",
        /// The named nodes were restored from a backup, and too few other nodes are here to know which copies are in sync.
        IntactDisks = "intact-disks",
        Maintenance = "maintenance",
        /// The named node has yet to report whether the service runs there.
        Probe = "probe",
        /// The named node has yet to hear back from the other members.
        Agreement = "agreement",
        /// The return of the named node, or its watchdog, has to be on the disks of most nodes.
        NodeRecord = "node-record",
        /// The provider has yet to accept to route the address.
        Provider = "provider",
        /// The standby unit has to stop on the named node.
        StandbyUnit = "standby-unit",
        /// The copies are being compared, or the promotion is being recorded.
        Promotion = "promotion",
        /// The service has failed too often on the named node.
        FailureExpiry = "failure-expiry",
    }
}

codes! {
    /// Why the wait for a lost node is not shorter.
    LongerWait {
        /// No guard there was known to cover the service.
        NotCovered = "not-covered",
        /// A member runs a version without guards.
        OldVersion = "old-version",
    }
}

codes! {
    /// What a node lacks to serve a VIP.
    LackCode {
        NoInterface = "no-interface",
        NoLink = "no-link",
        NoGateway = "no-gateway",
        CheckFailed = "check-failed",
        /// Its check has no result yet.
        Unchecked = "unchecked",
        /// Nothing any more, but only for a short time.
        Recovering = "recovering",
    }
}

codes! {
    /// Type of a health check.
    CheckKind {
        Http = "http",
        Tcp = "tcp",
        Systemd = "systemd",
        Program = "program",
        Ocf = "ocf",
    }
}

codes! {
    /// Why a health check fails. Three more codes carry a value: `status-N` (of HTTP), `exit-N` and `unit-STATE`.
    CheckError {
        TimedOut = "timed-out",
        Refused = "refused",
        Unreachable = "unreachable",
        /// The host name cannot be resolved.
        Name = "name",
        /// The target is not `HOST:PORT`.
        Target = "target",
        Url = "url",
        /// The answer cannot be read.
        Answer = "answer",
        Certificate = "certificate",
        CaFile = "ca-file",
        /// The body lacks the expected text.
        Body = "body",
        Killed = "killed",
        /// The program cannot be run.
        Program = "program",
        User = "user",
        /// systemd does not answer.
        Systemd = "systemd",
    }
}
