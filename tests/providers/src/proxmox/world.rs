//! Hosts, guests and tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use super::faults::Fault;
use super::lock;

/// Kinds of guests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A virtual machine.
    Qemu,
    /// A container.
    Lxc,
}

impl Kind {
    /// As in paths.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Qemu => "qemu",
            Self::Lxc => "lxc",
        }
    }

    /// The prefix of its tasks' types.
    const fn tool(self) -> &'static str {
        match self {
            Self::Qemu => "qm",
            Self::Lxc => "vz",
        }
    }
}

/// A guest.
#[derive(Debug, Clone)]
pub struct Guest {
    /// Its kind.
    pub kind: Kind,
    /// The host that it is on.
    pub host: String,
    /// It runs.
    pub running: bool,
    /// The operation that has locked it.
    pub lock: Option<String>,
    /// The time that the HA manager takes to switch it, if it manages the guest.
    pub managed: Option<Duration>,
}

/// The condition of a host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Condition {
    /// It answers.
    #[default]
    Up,
    /// It is unreachable. Its own address closes connections at once, since a listener cannot drop packets.
    Dead,
    /// It accepts connections and never answers.
    Hangs,
}

#[derive(Debug, Clone)]
pub(super) struct Task {
    pub kind: String,
    pub id: String,
    pub user: String,
    /// `None` while it runs.
    pub exit: Option<String>,
}

type Hook = Arc<dyn Fn(bool) -> Result<(), String> + Send + Sync>;

pub(super) struct World {
    pub hosts: Vec<String>,
    pub conditions: BTreeMap<String, Condition>,
    pub guests: BTreeMap<u32, Guest>,
    pub hooks: BTreeMap<u32, Hook>,
    pub tasks: BTreeMap<String, Task>,
    pub task_time: Duration,
    pub privileges: BTreeSet<String>,
    pub faults: Vec<Fault>,
    pub requests: Vec<String>,
}

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("World")
            .field("hosts", &self.hosts)
            .field("guests", &self.guests)
            .finish_non_exhaustive()
    }
}

impl World {
    pub fn new(hosts: &[&str]) -> Self {
        Self {
            hosts: hosts.iter().map(|host| (*host).to_owned()).collect(),
            conditions: BTreeMap::new(),
            guests: BTreeMap::new(),
            hooks: BTreeMap::new(),
            tasks: BTreeMap::new(),
            task_time: Duration::from_millis(50),
            privileges: ["VM.PowerMgmt", "VM.Audit"].map(str::to_owned).into(),
            faults: Vec::new(),
            requests: Vec::new(),
        }
    }

    pub fn add(&mut self, kind: Kind, vmid: u32, host: &str) {
        let guest = Guest { kind, host: host.to_owned(), running: true, lock: None, managed: None };
        self.guests.insert(vmid, guest);
    }

    pub fn condition(&self, host: &str) -> Condition {
        self.conditions.get(host).copied().unwrap_or_default()
    }

    /// Starts a task that switches a guest, and returns its UPID.
    pub fn begin(
        world: &Arc<Mutex<Self>>,
        vmid: u32,
        action: &str,
        user: &str,
        fails: Option<String>,
    ) -> String {
        let mut here = lock(world);
        let guest = here.guests[&vmid].clone();
        let number = here.tasks.len();
        let tool = if guest.managed.is_some() { "ha" } else { guest.kind.tool() };
        let kind = format!("{tool}{action}");
        let upid =
            format!("UPID:{}:{:08X}:{number:08X}:65A00000:{kind}:{vmid}:{user}:", guest.host, 4000 + number);
        here.tasks
            .insert(upid.clone(), Task { kind, id: vmid.to_string(), user: user.to_owned(), exit: None });
        let time = here.task_time;
        drop(here);
        let (world, task, action) = (Arc::clone(world), upid.clone(), action.to_owned());
        thread::spawn(move || {
            thread::sleep(time);
            let outcome = match fails {
                Some(why) => Err(why),
                // The task only leaves a request.
                None if guest.managed.is_some() => Ok(()),
                None => Self::switch(&world, vmid, &action),
            };
            let exit = outcome.err().unwrap_or_else(|| "OK".to_owned());
            if let Some(task) = lock(&world).tasks.get_mut(&task) {
                task.exit = Some(exit);
            }
            if let Some(delay) = guest.managed {
                thread::sleep(delay);
                let _ = Self::switch(&world, vmid, &action);
            }
        });
        upid
    }

    fn switch(world: &Arc<Mutex<Self>>, vmid: u32, action: &str) -> Result<(), String> {
        let (hook, running, locked) = {
            let here = lock(world);
            let guest = here.guests.get(&vmid);
            let locked = guest.and_then(|guest| Some((guest.kind, guest.lock.clone()?)));
            (here.hooks.get(&vmid).cloned(), guest.is_some_and(|guest| guest.running), locked)
        };
        if let Some((kind, by)) = locked {
            let word = if kind == Kind::Qemu { "VM" } else { "CT" };
            return Err(format!("{word} is locked ({by})"));
        }
        let steps: &[bool] = match (action, running) {
            ("start", true) => return Err(format!("VM {vmid} already running")),
            ("reset", false) => return Err(format!("VM {vmid} not running")),
            ("reset" | "reboot", _) => &[false, true],
            ("start", false) => &[true],
            // Stopping what is stopped is done at once.
            (_, false) => &[],
            (_, true) => &[false],
        };
        for on in steps {
            if let Some(hook) = &hook {
                hook(*on)?;
            }
            if let Some(guest) = lock(world).guests.get_mut(&vmid) {
                guest.running = *on;
            }
        }
        Ok(())
    }
}
