//! Asks the neighbours about VIPs before they are added: one query for all VIPs that are added together. Twenty queries
//! take longer to send, and their answers arrive one after the other.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use sfha_core::ActionId;
use sfha_core::probing::silence::Lost;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use crate::io::announce::Mac;
use crate::io::conflict::{self, Questions};

/// What to find out from the neighbours before a VIP is added.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ask {
    /// Whether another host has the address.
    pub probe: bool,
    /// Whether the lost node that held the VIP still has it.
    pub lost: Option<Lost<Instant>>,
}

/// Index and Ethernet address of an interface that has neighbours.
pub(super) type Ethernet = (u32, Mac);

/// A VIP to be added: the action, its name and its address.
pub(super) type Candidate = (ActionId, String, IpAddr);

/// Answers that arrived together. The Ethernet address is that of another host that has the VIP.
pub(super) type Answers = Vec<(ActionId, String, Option<Mac>)>;

/// A query in progress. It ends when the last clone is dropped.
#[derive(Debug, Clone)]
pub(super) struct Query {
    /// For a query about lost nodes.
    candidates: Option<mpsc::UnboundedSender<(Candidate, Lost<Instant>)>>,
    _task: Arc<AbortOnDropHandle<()>>,
}

impl Query {
    /// Starts to ask the neighbours, if there are any, for VIPs of lost nodes, all of one address family. Answers are
    /// sent only for VIPs that are [added](Self::add) to the query, which may happen later.
    pub fn lost(
        ethernet: Option<Ethernet>,
        addresses: BTreeSet<IpAddr>,
        answers: mpsc::UnboundedSender<Answers>,
    ) -> Self {
        let (candidates, added) = mpsc::unbounded_channel();
        let task = tokio::spawn(ask_for_lost(ethernet, addresses, added, answers));
        Self { candidates: Some(candidates), _task: Arc::new(AbortOnDropHandle::new(task)) }
    }

    /// Asks whether other hosts have these VIPs, all of one address family. If the query fails, the VIPs count as free.
    pub fn probe(
        (index, mac): Ethernet,
        candidates: Vec<Candidate>,
        answers: mpsc::UnboundedSender<Answers>,
    ) -> Self {
        let task = tokio::spawn(async move {
            let addresses = candidates.iter().map(|(_, _, address)| *address).collect();
            let taken = conflict::probe(index, mac, None, &addresses).await.unwrap_or_else(|error| {
                warn!(?addresses, %error, "cannot check for duplicate addresses");
                BTreeMap::new()
            });
            let answer = |(id, name, address)| (id, name, taken.get(&address).copied());
            // Fails once the task that keeps VIPs has ended.
            let _ = answers.send(candidates.into_iter().map(answer).collect());
        });
        Self { candidates: None, _task: Arc::new(AbortOnDropHandle::new(task)) }
    }

    /// Requests an answer for a VIP of a query about lost nodes.
    pub fn add(&self, candidate: Candidate, lost: Lost<Instant>) {
        if let Some(candidates) = &self.candidates {
            // The task runs as long as this query exists.
            let _ = candidates.send((candidate, lost));
        }
    }
}

/// Answers for each VIP [as soon as it is free](Lost::free_at).
async fn ask_for_lost(
    ethernet: Option<Ethernet>,
    addresses: BTreeSet<IpAddr>,
    mut added: mpsc::UnboundedReceiver<(Candidate, Lost<Instant>)>,
    answers: mpsc::UnboundedSender<Answers>,
) {
    let failed = |error: std::io::Error| {
        warn!(?addresses, %error, "cannot ask whether the lost node still has the address");
    };
    let begun = ethernet.map(|(index, mac)| Questions::about_lost(index, mac, &addresses));
    let mut questions = begun.and_then(|begun| begun.map_err(failed).ok());
    let mut candidates: Vec<(Candidate, Lost<Instant>)> = Vec::new();
    loop {
        let silence = questions.as_ref().map(Questions::silence);
        let now = Instant::now();
        let answered = |address: &IpAddr| silence.is_some_and(|silence| silence.is_broken(*address));
        let free_at = |(candidate, lost): &(Candidate, Lost<Instant>)| {
            lost.free_at(silence.map(|silence| silence.since(candidate.2, now)))
        };
        let free: Vec<_> = candidates.extract_if(.., |candidate| free_at(candidate) <= now).collect();
        for ((_, vip, address), _) in free.iter().filter(|(_, lost)| lost.answers_until() <= now) {
            if answered(address) {
                warn!(vip, "another host answers for the address, and it cannot be the lost node");
            }
        }
        if !free.is_empty() {
            // Fails once the task that keeps VIPs has ended.
            let _ = answers.send(free.into_iter().map(|((id, name, _), _)| (id, name, None)).collect());
        }
        let next = candidates.iter().map(free_at).min();
        tokio::select! {
            biased;
            // First: an answer that has arrived counts, even if the time is over.
            error = follow(&mut questions) => {
                failed(error);
                questions = None;
            }
            // All at once: those that are free already are answered together.
            1.. = added.recv_many(&mut candidates, usize::MAX) => {}
            () = sleep_until(next.unwrap_or(now)), if next.is_some() => {}
        }
    }
}

async fn follow(questions: &mut Option<Questions>) -> std::io::Error {
    match questions {
        Some(questions) => questions.follow().await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn vips_of_one_query_are_answered_together_and_a_dropped_query_answers_nothing() {
        let candidate = |nr: u8| (ActionId(u64::from(nr)), format!("web{nr}"), IpAddr::from([192, 0, 2, nr]));
        let (since, free) = (Instant::now(), |nr: u8| (candidate(nr).0, candidate(nr).1, None));
        // In the past already, as may happen on a slow machine.
        let lost = Lost { since, until: since };
        let (answered, mut answers) = mpsc::unbounded_channel();
        let query = Query::lost(None, [1, 2].map(|nr| candidate(nr).2).into(), answered);
        query.add(candidate(1), lost);
        query.add(candidate(2), lost);
        assert_eq!(answers.recv().await, Some(vec![free(1), free(2)]));
        drop(query);
        assert_eq!(answers.recv().await, None);
    }
}
