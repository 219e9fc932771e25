//! Races and rules, each as a story on the simulated world. `mutations.txt` names the rules that they prove.

mod cold_start;
mod copies;
mod device;
mod far_copy;
mod fencing;
mod handover;
mod holders;
mod leases;
mod leaving;
mod old_nodes;
mod proof;
mod races;
mod recordings;
mod removal;
mod rings;
mod roles;
mod safety;
mod servers;
mod status;
mod strays;
mod twins;

use sfha_core::agreement::impairments::Impairment;
use sfha_core::{Cluster, Command, Event};
use sfha_proto::status::WaitCause;
use sfha_sim::script::{Delay, Run, Script, ms, secs};
use sfha_sim::{Drivers, Excuse, Fencing};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// What a node lacks to serve the VIP.
fn lacks(impairment: Option<Impairment>) -> Event {
    Event::Impaired { name: "vip".to_owned(), impairment }
}
