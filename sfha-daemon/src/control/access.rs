//! Access to the socket. Root may do everything, and every user who can open the socket may read, unless `access:` in
//! `config.yml` sets other rules.
//!
//! The caller's user and group ids come from the kernel, which stored them when the caller connected (unix(7),
//! `SO_PEERCRED` and `SO_PEERGROUPS`): they cannot be forged, and no names are resolved during a request.

use std::collections::BTreeSet;
use std::os::fd::{AsFd, AsRawFd as _};

use sfha_config::local::{Access, Principal};
use sfha_proto::message::Request;
pub use sfha_proto::message::Right;
use sfha_proto::{ErrorCode, Failure};
use tracing::warn;

/// Supplementary groups of a process (`NGROUPS_MAX`).
const MAX_GROUPS: usize = 65_536;

/// Initial size of the buffer for groups.
const INITIAL_GROUPS: usize = 64;

/// asm-generic/socket.h
const SO_PEERGROUPS: libc::c_int = 59;

pub fn required_right(request: &Request) -> Right {
    use Request::*;
    match request {
        Status | Subscribe(_) | MeshStatus | History(_) | StonithStatus | StonithHistory(_) | Simulate(_) => {
            Right::Read
        }
        Init(_) | Join(_) | Leave(_) | NodeRemove(_) | Reload(_) | Propagate => Right::Write,
        MeshToken(_) | MeshTokens | MeshRevoke(_) | MeshRotateKeys(_) | MeshAddPeer(_) => Right::Write,
        MeshRemovePeer(_) | MeshAutoRemove(_) | MeshSetMtu(_) | MeshUp | MeshDown(_) => Right::Write,
        NodeSetSite(_) | NodeSetWitness(_) | MeshHosts(_) | RotateSecrets => Right::Write,
        QdeviceRequest | QdeviceSet(_) | QdeviceRemove => Right::Write,
        VipAdd(_) | VipRemove(_) | VipAnnounce(_) | VipTest(_) | Profile(_) => Right::Write,
        // A provider's options decide where a token is sent, and which program runs as root.
        VipAddVia(_) => Right::Root,
        // The file has the same options, and only root may edit `config.yml`.
        Apply(_) | ConfigExport => Right::Root,
        Settings | ServiceSet(_) | VipSet(_) | CheckSet(_) | CheckRemove(_) | CheckTest(_) => Right::Write,
        ServiceFind | OperationProtect(_) => Right::Write,
        AlertAdd(_) | AlertRemove(_) => Right::Write,
        AlertTest(_) | OperationDrill(_) => Right::Operate,
        // An application's log has its users' data.
        ServiceLogs(_) | ServiceInspect(_) => Right::Operate,
        MeshSetEndpoint(_) | ServiceAdd(_) | ServiceCheck(_) | ServiceRemove(_) => Right::Write,
        ServiceRebuild(_) | ServiceRestartCopy(_) | ServiceAcceptLoss(_) => Right::Write,
        VolumeGrow(_) | VolumeRestore(_) | VolumeForget(_) | VolumeReleases(_) => Right::Write,
        OperationAdd(_) | OperationRemove(_) | OperationRestore(_) | OperationRestartCopies(_) => {
            Right::Write
        }
        Standby(_) | Unstandby(_) | Maintenance(_) | Failover(_) | ServiceCleanup(_) => Right::Operate,
        ServiceStop(_) | ServiceStart(_) | ServiceRestart(_) | ResourceMaintenance(_) => Right::Operate,
        StonithFence(_) | StonithUnfence(_) | StonithConfirm(_) | StonithTest(_) => Right::Write,
        StonithCheck(_) | StonithConfigure(_) | Unknown(_) => Right::Write,
    }
}

/// The rules of `access:`, with names resolved to ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rules {
    /// `None`: every user who can open the socket.
    read: Option<Ids>,
    operate: Ids,
    write: Ids,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Ids {
    users: BTreeSet<u32>,
    groups: BTreeSet<u32>,
}

impl Ids {
    fn resolve(names: &[Principal]) -> Self {
        let mut ids = Self::default();
        for who in names {
            let (name, id) = match who {
                Principal::User(name) => {
                    let user = nix::unistd::User::from_name(name).ok().flatten();
                    (name, user.map(|user| ids.users.insert(user.uid.as_raw())))
                }
                Principal::Group(name) => {
                    let group = nix::unistd::Group::from_name(name).ok().flatten();
                    (name, group.map(|group| ids.groups.insert(group.gid.as_raw())))
                }
            };
            if id.is_none() {
                warn!(name, "access: unknown user or group");
            }
        }
        ids
    }

    fn contains(&self, caller: &Caller) -> bool {
        self.users.contains(&caller.uid) || caller.groups.iter().any(|group| self.groups.contains(group))
    }
}

impl Rules {
    /// Only root has access.
    pub fn closed() -> Self {
        Self { read: Some(Ids::default()), operate: Ids::default(), write: Ids::default() }
    }

    /// Resolves the names, which can block for long.
    pub fn resolve(access: &Access) -> Self {
        Self {
            read: access.read.as_deref().map(Ids::resolve),
            operate: Ids::resolve(&access.operate),
            write: Ids::resolve(&access.write),
        }
    }

    /// What the caller may do, if anything.
    pub fn right_of(&self, caller: &Caller) -> Option<Right> {
        if caller.uid == 0 {
            return Some(Right::Root);
        }
        if self.write.contains(caller) {
            return Some(Right::Write);
        }
        if self.operate.contains(caller) {
            return Some(Right::Operate);
        }
        self.read.as_ref().is_none_or(|read| read.contains(caller)).then_some(Right::Read)
    }

    /// Fails with `not-permitted` if the caller may not send this request.
    pub fn check(&self, caller: &Caller, request: &Request) -> Result<(), Failure> {
        let wanted = required_right(request);
        if self.right_of(caller) >= Some(wanted) { Ok(()) } else { Err(not_permitted(caller, wanted)) }
    }
}

/// With the caller's name, or its id if the name is not in `/etc/passwd`.
pub fn not_permitted(caller: &Caller, wanted: Right) -> Failure {
    Failure::new(ErrorCode::NotPermitted)
        .with("user", user_name(caller.uid))
        .with("wanted", if wanted == Right::Read { "read" } else { "write" })
}

/// Reads only `/etc/passwd`, because other name services can block for long.
pub fn user_name(uid: u32) -> String {
    let text = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let named = text.lines().find_map(|line| {
        let mut fields = line.split(':');
        let (name, number) = (fields.next()?, fields.nth(1)?);
        (number.parse() == Ok(uid)).then(|| name.to_owned())
    });
    named.unwrap_or_else(|| uid.to_string())
}

/// The process at the other end of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    pub uid: u32,
    /// Ids of its primary and supplementary groups.
    pub groups: Vec<u32>,
}

impl Caller {
    pub fn of(stream: &tokio::net::UnixStream) -> std::io::Result<Self> {
        let credentials = stream.peer_cred()?;
        let mut groups = vec![credentials.gid()];
        match peer_groups(stream) {
            Ok(others) => groups.extend(others),
            // Linux before 4.13 has no SO_PEERGROUPS.
            Err(error) => warn!(%error, "cannot read the supplementary groups of a caller"),
        }
        Ok(Self { uid: credentials.uid(), groups })
    }
}

fn peer_groups(socket: impl AsFd) -> std::io::Result<Vec<u32>> {
    let fd = socket.as_fd().as_raw_fd();
    let mut groups: Vec<libc::gid_t> = vec![0; INITIAL_GROUPS];
    loop {
        let room = std::mem::size_of_val(groups.as_slice());
        let mut length = libc::socklen_t::try_from(room).unwrap_or(libc::socklen_t::MAX);
        // SAFETY: the kernel writes at most `length` bytes to memory that is that long, and numbers have no
        // invalid values.
        let done = unsafe {
            libc::getsockopt(fd, libc::SOL_SOCKET, SO_PEERGROUPS, groups.as_mut_ptr().cast(), &raw mut length)
        };
        let found = length as usize / size_of::<libc::gid_t>();
        if done == 0 {
            groups.truncate(found);
            return Ok(groups);
        }
        let error = std::io::Error::last_os_error();
        // On ERANGE the kernel returns the required size.
        if error.raw_os_error() != Some(libc::ERANGE) || found <= groups.len() || found > MAX_GROUPS {
            return Err(error);
        }
        groups.resize(found, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn caller(uid: u32, groups: &[u32]) -> Caller {
        Caller { uid, groups: groups.to_vec() }
    }

    fn ids(users: &[u32], groups: &[u32]) -> Ids {
        Ids { users: users.iter().copied().collect(), groups: groups.iter().copied().collect() }
    }

    fn may(rules: &Rules, caller: &Caller) -> (bool, bool) {
        (rules.check(caller, &Request::Status).is_ok(), rules.check(caller, &Request::MeshUp).is_ok())
    }

    #[test]
    fn by_default_root_may_write_and_all_users_may_read() {
        let rules = Rules::resolve(&Access::default());
        assert_eq!(may(&rules, &caller(0, &[0])), (true, true));
        assert_eq!(may(&rules, &caller(1000, &[1000])), (true, false));
        assert_eq!(may(&Rules::closed(), &caller(1000, &[1000])), (false, false));
        assert_eq!(may(&Rules::closed(), &caller(0, &[])), (true, true));
    }

    #[test]
    fn rules_apply_to_users_and_groups_and_write_includes_read() {
        let rules = Rules { read: Some(ids(&[1000], &[50])), write: ids(&[1001], &[60]), ..Rules::closed() };
        assert_eq!(may(&rules, &caller(1000, &[1])), (true, false));
        assert_eq!(may(&rules, &caller(7, &[1, 50])), (true, false));
        assert_eq!(may(&rules, &caller(1001, &[1])), (true, true));
        assert_eq!(may(&rules, &caller(7, &[1, 60])), (true, true));
        assert_eq!(may(&rules, &caller(7, &[1, 51])), (false, false));
        let refused = rules.check(&caller(4_000_000, &[]), &Request::MeshUp).unwrap_err();
        assert_eq!(refused.code, ErrorCode::NotPermitted);
        assert_eq!(refused.details["user"], "4000000");
        assert_eq!(refused.details["wanted"], "write");
        let unknown = Request::Unknown("from.the.future".into());
        assert!(
            rules.check(&caller(1000, &[]), &unknown).is_err(),
            "unknown methods need the right to write"
        );
    }

    #[test]
    fn people_on_call_may_move_resources_and_configure_nothing() {
        let rules = Rules { operate: ids(&[], &[70]), ..Rules::closed() };
        let may = |method| rules.check(&caller(1000, &[70]), &Request::new(method, Box::default())).is_ok();
        for method in ["status", "failover", "standby", "unstandby", "maintenance", "service.cleanup"] {
            assert!(may(method), "{method}");
        }
        for method in
            ["reload", "service.add", "vip.add", "mesh.token", "stonith.test", "stonith.confirm", "leave"]
        {
            assert!(!may(method), "{method}");
        }
    }

    #[test]
    fn only_root_may_set_up_a_provider() {
        let rules = Rules { read: None, write: ids(&[1001], &[]), ..Rules::closed() };
        let request = Request::new("vip.add-via", Box::default());
        assert_eq!([0, 1001].map(|uid| rules.check(&caller(uid, &[]), &request).is_ok()), [true, false]);
    }

    #[test]
    fn names_are_resolved_and_unknown_names_grant_nothing() {
        let access = Access {
            read: Some(vec![Principal::Group("root".into()), Principal::User("no-such-user".into())]),
            operate: Vec::new(),
            write: vec![Principal::User("root".into())],
        };
        assert_eq!(
            Rules::resolve(&access),
            Rules { read: Some(ids(&[], &[0])), write: ids(&[0], &[]), ..Rules::closed() }
        );
        assert_eq!(user_name(0), "root");
    }

    #[tokio::test]
    async fn the_kernel_reports_the_caller() {
        let (one, _other) = tokio::net::UnixStream::pair().unwrap();
        let caller = Caller::of(&one).unwrap();
        assert_eq!(caller.uid, nix::unistd::geteuid().as_raw());
        let own: BTreeSet<u32> =
            nix::unistd::getgroups().unwrap().iter().map(|group| group.as_raw()).collect();
        let seen: BTreeSet<u32> = caller.groups.iter().copied().collect();
        assert!(seen.contains(&nix::unistd::getegid().as_raw()));
        assert!(own.is_subset(&seen), "{own:?} {seen:?}");
    }
}
