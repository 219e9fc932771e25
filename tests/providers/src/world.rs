//! The account behind every stand-in: servers, addresses, and the tasks that move them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;

use crate::Fault;

type Hook = Box<dyn Fn(IpAddr, Option<&str>) + Send + Sync>;

#[derive(Clone)]
pub struct Address {
    pub id: usize,
    pub ip: IpAddr,
    pub server: Option<String>,
    /// The target in the second route table of AWS.
    pub second_route: Option<String>,
    /// As an Elastic IP, it goes to the second private address of its server.
    pub is_on_second: bool,
}

impl Address {
    /// Providers hand out IPv6 addresses by the /64.
    pub fn network(&self) -> IpNet {
        IpNet::new_assert(self.ip, if self.ip.is_ipv4() { 32 } else { 64 }).trunc()
    }

    pub fn is_at(&self, server: &str) -> bool {
        self.server.as_deref() == Some(server)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Status {
    Running,
    Done,
    Failed,
}

pub struct Task {
    ip: IpAddr,
    pub server: Option<String>,
    status: Status,
}

#[derive(Default)]
pub struct World {
    pub servers: BTreeSet<String>,
    pub callers: BTreeMap<IpAddr, String>,
    pub addresses: Vec<Address>,
    pub tasks: Vec<Task>,
    pub hooks: Vec<Hook>,
    pub fault: Option<Fault>,
    pub require_detach: bool,
    pub requests: usize,
    pub change_requests: usize,
}

impl World {
    pub fn add_address(&mut self, ip: IpAddr) {
        if self.find(|address| address.ip == ip).is_none() {
            let id = 9001 + self.addresses.len();
            self.addresses.push(Address { id, ip, server: None, second_route: None, is_on_second: false });
        }
    }

    pub fn find(&self, wanted: impl Fn(&Address) -> bool) -> Option<Address> {
        self.addresses.iter().find(|address| wanted(address)).cloned()
    }

    pub fn address(&self, ip: &str) -> Option<Address> {
        self.find(|address| ip.parse() == Ok(address.ip))
    }

    pub fn server(&self, id: &str) -> Option<String> {
        self.servers.get(id).cloned()
    }

    pub fn entry(&mut self, ip: IpAddr) -> &mut Address {
        self.addresses.iter_mut().find(|address| address.ip == ip).expect("an address that was added")
    }

    pub fn route(&mut self, ip: IpAddr, server: Option<&str>) {
        self.entry(ip).server = server.map(str::to_owned);
        self.hooks.iter().for_each(|hook| hook(ip, server));
    }

    pub fn is_stuck(&self) -> bool {
        self.fault == Some(Fault::NotDone)
    }

    /// Accepts a move, or a detachment. Returns the id of its task.
    pub fn accept(&mut self, ip: IpAddr, server: Option<&str>) -> usize {
        let status = if self.is_stuck() { Status::Running } else { Status::Done };
        if status == Status::Done {
            self.route(ip, server);
        }
        self.tasks.push(Task { ip, server: server.map(str::to_owned), status });
        self.tasks.len()
    }

    pub fn task(&self, id: &str) -> Option<(usize, Status)> {
        let id: usize = id.parse().ok().filter(|_| self.fault != Some(Fault::LateTask))?;
        Some((id, self.tasks.get(id.checked_sub(1)?)?.status))
    }

    /// The ids of all tasks for an address.
    pub fn tasks_of(&self, address: &Address) -> Vec<usize> {
        let tasks = (1..).zip(&self.tasks).filter(|(_, task)| task.ip == address.ip);
        tasks.map(|(id, _)| id).collect()
    }

    pub fn is_ready(&self) -> bool {
        self.fault != Some(Fault::NotReady)
    }

    pub fn is_busy(&self, address: &Address) -> bool {
        self.tasks.iter().any(|task| task.ip == address.ip && task.status == Status::Running)
    }

    pub fn set_fault(&mut self, fault: Option<Fault>) {
        self.fault = fault;
        if !self.is_stuck() {
            for task in self.tasks.iter_mut().filter(|task| task.status == Status::Running) {
                task.status = Status::Failed;
            }
        }
    }
}
