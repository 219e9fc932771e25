//! Joins at the same time wait for each other. A new node counts for quorum before it has started, so the next one is
//! only admitted after that.

use std::time::Duration;

use sfha_proto::status::{ClusterStatus, Phase};
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::timeout;

use crate::engine::event_loop::CoreHandle;

/// How long a request waits here. It takes one of the server's slots, so the joiner asks again after that.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a node that was admitted and does not start holds up the next.
const START_TIMEOUT: Duration = Duration::from_secs(15);

/// `kind` of the refusal that a joiner waits out.
const JOINING: &str = "joining";

static TURN: Mutex<()> = Mutex::const_new(());

/// The right to admit a node.
pub struct Turn(#[expect(dead_code, reason = "it is only held")] MutexGuard<'static, ()>);

/// # Errors
/// `synchronising` if another node is joining.
pub async fn take() -> Result<Turn, Failure> {
    timeout(QUEUE_TIMEOUT, TURN.lock()).await.map(Turn).map_err(|_| ErrorCode::Synchronising.into())
}

impl Turn {
    /// Gives it up once the node of that name runs.
    pub fn keep_until_started(self, core: &CoreHandle, name: String) {
        let mut status = core.watch_status();
        tokio::spawn(async move {
            let has_started = |status: &ClusterStatus| {
                status.phase == Phase::Operational
                    && status.nodes.iter().any(|node| node.name == name && node.daemon)
            };
            drop(timeout(START_TIMEOUT, status.wait_for(|status| has_started(status))).await);
            drop(self);
        });
    }
}

/// Adds the nodes whose absence prevents a join, and whether they are only joining themselves.
pub fn explain(core: &CoreHandle, failure: Failure) -> Failure {
    if failure.code != ErrorCode::NoQuorum {
        return failure;
    }
    let (state, status) = (core.state(), core.watch_status().borrow().clone());
    let open = state.invites.values().filter(|invite| !invite.closed);
    let joining: Vec<_> = open.filter_map(|invite| Some(invite.redeemed.as_ref()?.node)).collect();
    let away: Vec<_> = status.nodes.iter().filter(|node| !node.daemon).collect();
    let kind = match away.iter().all(|node| joining.contains(&node.id)) {
        true => JOINING,
        false if status.quorum.quorate => "join",
        false => return failure,
    };
    let names: Vec<&str> = away.iter().map(|node| node.name.as_str()).collect();
    failure.with("kind", kind).with("nodes", names.join(", "))
}

/// Whether a joiner should ask again.
pub fn will_pass(failure: &Failure) -> bool {
    failure.code == ErrorCode::Synchronising
        || failure.details.get("kind").is_some_and(|kind| kind == JOINING)
}
