//! A simulated cluster that speaks the daemon's protocol. Its nodes run the core of the daemon, which takes all
//! decisions. Now and then a health check fails, or a node is lost, and returns.
//!
//! ```text
//!   requests ──▶ World ──events──▶ Group: a core for each node ──status──▶ World ──▶ status, history, log
//! ```
//!
//! Invented are the mesh, the load, and what a daemon does apart from its core: tokens, new keys, tests of fencing
//! devices, and the logs, containers and copies of services.

use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::mpsc::{Receiver, Sender};
use tokio::time::{MissedTickBehavior, interval};

use crate::client::link::{LinkEvent, Request};

mod calls;
mod joining;
mod log;
pub mod machine;
mod mesh;
mod requests;
mod rotation;
mod services;
mod settings;
mod start;
mod world;

pub use calls::{Call, Caller};
pub use start::Size;
pub use world::World;

const STEP_INTERVAL: Duration = Duration::from_millis(500);

/// Runs until the dashboard closes its end.
pub async fn run(
    size: Size,
    events: Sender<LinkEvent>,
    mut requests: Receiver<Request>,
    mut calls: Receiver<Call>,
) {
    let mut world = World::new(size, Timestamp::now());
    if events.send(LinkEvent::Connected { right: sfha_proto::message::Right::Root }).await.is_err() {
        return;
    }
    let mut steps = interval(STEP_INTERVAL);
    steps.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        let changed = tokio::select! {
            _ = steps.tick() => world.step(Timestamp::now()),
            Some(call) = calls.recv() => {
                world.serve(call);
                true
            }
            request = requests.recv() => match request {
                None => return,
                Some(request) => {
                    world.take(request);
                    true
                }
            },
        };
        for event in world.messages(changed) {
            if events.send(event).await.is_err() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests;
