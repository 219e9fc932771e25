//! The copies of a replicated service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;
use crate::volume::VolumeStatus;

/// The data of a replicated service on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CopyStatus {
    pub node: String,
    pub state: CopyState,
    /// How far it is, in the driver's unit: bytes of log for PostgreSQL and Redis.
    pub position: Option<u64>,
    /// For how long it has lacked something that the primary has, in milliseconds.
    pub lag_ms: Option<u64>,
    /// For how long a replica has had something that it has not replayed, in milliseconds.
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub replay_lag_ms: Option<u64>,
    /// It has every acknowledged write, and is left out of `in_sync` until it has replayed them.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub replay_late: bool,
    /// What an operator has asked for, until it is done.
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub pending: Option<CopyTask>,
    /// `replicas.async` names its node. Such a copy has no `stale_since`.
    #[serde(default, rename = "async")]
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub is_async: bool,
    /// It is not in sync, and may lack the writes since this Unix time in seconds: what `--accept-loss` would lose.
    pub stale_since: Option<i64>,
    /// Progress of its rebuild.
    pub percent: Option<u8>,
    /// Why the last call of the driver failed, or what it warns of.
    pub problem: Option<DriverProblem>,
    /// The paths on that node under which rebuilds have kept earlier data: the last eight, the oldest first. `null` until
    /// its daemon has read the copy.
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub kept: Option<Vec<String>>,
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub warnings: Vec<CopyWarning>,
    /// This copy of a volume is left out of `in_sync`, but is younger than `max_lag` and would take over.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub behind: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<VolumeStatus>,
}

/// What an operator should know about a copy that works.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CopyWarning {
    pub code: CopyWarningCode,
    /// What it is about, as text to show.
    pub names: String,
}

impl CopyWarning {
    /// Reads `CODE NAMES`.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let (code, names) = text.split_once(' ').unwrap_or((text, ""));
        Self { code: code.into(), names: names.trim().to_owned() }
    }
}

codes! {
    /// What an operator can ask of a replica. It is out of sync meanwhile.
    CopyTask {
        Restart = "restart",
        Rebuild = "rebuild",
    }
}

codes! {
    /// What a copy does.
    CopyState {
        Primary = "primary",
        Following = "following",
        /// It runs read-only, and receives nothing.
        Waiting = "waiting",
        Starting = "starting",
        Stopped = "stopped",
        /// It cannot follow the primary before a rebuild.
        Outdated = "outdated",
        Rebuilding = "rebuilding",
        /// The node has other data, which only an operator may have moved aside.
        Foreign = "foreign",
        Failed = "failed",
        /// Its daemon is not in the group.
        Unknown = "unknown",
    }
}

codes! {
    /// Why a call of a driver has failed. Any other text is in the words of the driver or the database.
    DriverProblem {
        NotInstalled = "not-installed",
        NotRunning = "not-running",
        TimedOut = "timed-out",
        Killed = "killed",
        StopFailed = "stop-failed",
        /// The output of `position` is not `IDENTITY NUMBER`.
        BadPosition = "bad-position",
        /// It has no connection to the primary.
        NotConnected = "not-connected",
        /// It is still receiving or loading the data of the primary.
        Receiving = "receiving",
        /// It has not saved the data yet that its rebuild will keep.
        Saving = "saving",
        /// A rebuild has not ended.
        Incomplete = "incomplete",
        NoSpace = "no-space",
        OtherData = "other-data",
        /// The server is a replica of one that sfha does not manage.
        IsReplica = "is-replica",
        /// PostgreSQL has tablespaces, or a `pg_wal` or data directory that cannot be moved aside.
        Layout = "layout",
        /// PostgreSQL does not read `conf.d`, or settings that come later override those of sfha.
        Overridden = "overridden",
        /// PostgreSQL runs without `fsync`, `full_page_writes`, `synchronous_commit` or replication.
        UnsafeSettings = "unsafe-settings",
        /// Redis does not accept connections from other nodes.
        LocalOnly = "local-only",
        /// The server accepts writes, but refuses the driver's connection. sfha does not stop it for that.
        PrimaryRefusesLogin = "primary-refuses-login",
        /// The same of a server that is read-only.
        ReplicaRefusesLogin = "replica-refuses-login",
        /// The server runs, and has not answered for several seconds.
        Hung = "hung",
        /// The server replays its log after a start.
        Recovering = "recovering",
        /// dpkg is replacing the server's package.
        Upgrading = "upgrading",
        /// An operator has paused the replay, so it cannot follow a new primary.
        ReplayPaused = "replay-paused",
        /// During its promotion, the copy could not replay all of the log that it had received.
        DamagedLog = "damaged-log",
        /// The kernel is too old for volumes.
        OldKernel = "old-kernel",
        NoBtrfs = "no-btrfs",
        NoBtrfsProgs = "no-btrfs-progs",
        /// The node cannot mount a file, as in a container.
        NoLoopDevices = "no-loop-devices",
        /// A folder has a mount on or below it, or a symbolic link in its path.
        BadFolder = "bad-folder",
        /// The disk has no room for the volume.
        DiskFull = "disk-full",
        VolumeFull = "volume-full",
        /// The volume has no room to receive all of the primary's data beside the old data. The old data is only
        /// dropped at an operator's request.
        NoRoomForCopy = "no-room-for-copy",
        /// The disk of a volume has stopped answering.
        DiskStalled = "disk-stalled",
        /// btrfs has made the volume read-only after an error of its disk.
        DiskError = "disk-error",
        /// The primary cannot read the snapshot that it has to send. The code is followed by a colon and the error.
        PrimaryUnreadable = "primary-unreadable",
        /// Compose or Docker cannot tell what is to be imported.
        NoProject = "no-project",
        /// The snapshot has been deleted since it was listed.
        Expired = "expired",
        /// The primary has to stop so that a new folder can be imported into its volume.
        NewFolder = "new-folder",
        /// This copy has not received a newly added folder yet. The code is followed by a colon and the folder.
        LacksFolder = "lacks-folder",
        /// A folder that is to be imported does not exist. The code is followed by a colon and the folder.
        NoFolder = "no-folder",
        /// This node had a copy of the volume, but its image file is gone. The code is followed by a colon and the name
        /// of the volume.
        NoImage = "no-image",
        /// A folder is on a disk of `/etc/fstab` that is not mounted. The code is followed by a colon and its mount point.
        NoDisk = "no-disk",
        /// Other programs could keep writing to a folder that sfha has to replace. The code is followed by a colon and
        /// the names of these programs.
        FolderInUse = "folder-in-use",
        /// Another program wrote to an anonymous Docker volume at the end of its import. The code is followed by a colon
        /// and the folder of that volume.
        FolderChanged = "folder-changed",
        /// A parent of a replicated folder would let in users whom the original's parent keeps out, so this node does not
        /// show the files. The code is followed by a colon, that parent and the rights that it needs, as in
        /// `open-parent: /srv/anna (anna:anna 700)`.
        OpenParent = "open-parent",
        /// A disk has no room to turn the files of a volume into plain folders. The code is followed by a colon, the
        /// folder and the missing space, as in `no-room: /srv/wiki (+120M)`.
        NoRoom = "no-room",
        /// The node lacks locales that a database uses. The code is followed by a colon and the names of these locales.
        NoLocale = "no-locale",
    }
}

impl DriverProblem {
    /// Returns this problem with the names of what it concerns appended, as `CODE: NAMES`.
    #[must_use]
    pub fn about(&self, names: &str) -> Self {
        Self::Other(format!("{self}: {names}"))
    }

    /// Splits the problem into its code and its names, which may be empty. This is the reverse of [`Self::about`].
    #[must_use]
    pub fn parts(&self) -> (Self, &str) {
        match self.as_str().split_once(": ").map(|(code, names)| (code.into(), names)) {
            Some((Self::Other(_), _)) | None => (self.clone(), ""),
            Some(parts) => parts,
        }
    }
}

codes! {
    /// What a driver warns of, although the copy works. Each comes with the names of what it is about.
    CopyWarningCode {
        /// These settings only take effect with a restart.
        RestartPending = "restart-pending",
        /// The same, and the primary has to restart first, on its node.
        LoweringPending = "lowering-pending",
        /// This program was replaced on disk since it started.
        OldProgram = "old-program",
        /// These settings are not the same as on the primary.
        OtherSettings = "other-settings",
        /// The server cannot read these lines of its configuration, and would not start.
        BadLines = "bad-lines",
        /// sfha has turned these lines into comments: they kept its own settings from taking effect.
        DisabledLines = "disabled-lines",
        /// The node lacks these files, which the settings name or the primary has.
        MissingFiles = "missing-files",
        /// The commits of these databases and roles do not wait for the copies.
        UnsafeCommits = "unsafe-commits",
        /// No copy can be rebuilt while these tablespaces exist.
        Tablespaces = "tablespaces",
        /// These replication slots are lost when the primary changes.
        Slots = "slots",
        /// The disk of this folder is almost full.
        LowSpace = "low-space",
        /// The settings have this port, which is not that of the service.
        OtherPort = "other-port",
        /// The log is not archived, from this file on.
        ArchiveFails = "archive-fails",
        /// A stop may end the server before it has saved its data. This `stop_timeout` would be enough.
        SlowSave = "slow-save",
        /// Redis was promoted with an old dump, and has lost all later writes. `names` is the time of the dump. The
        /// warning is shown for an hour.
        OldDump = "old-dump",
        /// At least this percentage of a volume is in use.
        VolumeFilling = "volume-filling",
        /// The application has created subvolumes in this folder. They are not replicated.
        Subvolumes = "subvolumes",
        /// These users own the folders on the primary, and have another number on this node.
        OtherOwners = "other-owners",
        /// This snapshot was not the same as the primary's.
        Differs = "differs",
        /// Its upkeep fails with this problem.
        VolumeFails = "volume-fails",
        /// The folders in `names`, which are parents of replicated folders, keep other users out on the primary. On
        /// this node, every user can enter them.
        OpenParents = "open-parents",
        /// The containers and programs in `names` still see files that the volume has replaced.
        OldFiles = "old-files",
        /// The indexes of the databases in `names` were built with a version of glibc or ICU that differs from this
        /// node's.
        OtherCollation = "other-collation",
    }
}

/// Parameters of `service.rebuild`, `service.restart_copy` and `service.accept_loss`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyParams {
    /// Name of the service.
    pub name: String,
    pub node: String,
}
