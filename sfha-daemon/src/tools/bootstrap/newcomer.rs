//! A host without a cluster: answers the others until it gets a token, or may create the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use sfha_core::state::MAX_NODES;
use sfha_proto::bootstrap::NextStep;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

use super::asking::Asker;
use super::exchange::{self, Answer, Answered, MAX_DATAGRAM, Offer};
use super::{ASK_INTERVAL, Plan, open_socket};

/// How long an answer counts. After that its host may have got a cluster in another way.
const ANSWER_LIFETIME: Duration = Duration::from_secs(3);

/// How long the member that was asked for a token may be silent before another one is asked.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(5);

/// The position of the host that creates the cluster.
const FIRST: usize = 0;

pub async fn run(plan: &Plan, name: String) -> Result<NextStep, Failure> {
    plan.check_expiry()?;
    let (socket, mut asker) = (open_socket(plan.port)?, Asker::new(plan)?);
    let mut newcomer = Newcomer::new(plan, name);
    let all: Vec<usize> = (0..plan.hosts.len()).collect();
    let mut rounds = interval(ASK_INTERVAL);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut buffer = [0; MAX_DATAGRAM];
    loop {
        tokio::select! {
            () = sleep_until(plan.deadline) => return Err(newcomer.timed_out(Instant::now())),
            _ = rounds.tick() => {
                plan.check_expiry()?;
                asker.ask(&all, false).await;
            }
            reply = asker.reply() => newcomer.answered(reply.host, Instant::now()),
            Ok((length, from)) = socket.recv_from(&mut buffer) => {
                if let Some(step) = newcomer.read_offer(&buffer[..length])? {
                    return Ok(step);
                }
                if let Some(answer) = newcomer.answer(&buffer[..length], from, Instant::now()) {
                    // The question is repeated.
                    drop(socket.send_to(&answer, from).await);
                }
            }
        }
        if newcomer.may_create(Instant::now()) {
            return Ok(NextStep::Init { endpoint: plan.hosts[FIRST].clone() });
        }
    }
}

pub(super) struct Newcomer<'a> {
    plan: &'a Plan,
    name: String,
    /// This host's position, from the first question that reached it.
    own: Option<usize>,
    /// When each host last reported that it has no cluster.
    answers: BTreeMap<usize, Instant>,
    /// The member that is asked for a token, and its last question.
    member: Option<(SocketAddr, Instant, Answered)>,
    /// Senders of questions that do not decrypt.
    strangers: BTreeSet<IpAddr>,
}

impl<'a> Newcomer<'a> {
    pub(super) fn new(plan: &'a Plan, name: String) -> Self {
        Self { plan, name, own: None, answers: BTreeMap::new(), member: None, strangers: BTreeSet::new() }
    }

    pub(super) fn answered(&mut self, host: usize, now: Instant) {
        self.answers.insert(host, now);
    }

    pub(super) fn answer(&mut self, datagram: &[u8], from: SocketAddr, now: Instant) -> Option<Vec<u8>> {
        let Some((heard, question)) = exchange::hear(&self.plan.key, datagram) else {
            if exchange::is_question(datagram) && self.strangers.len() < MAX_NODES {
                self.strangers.insert(from.ip().to_canonical());
            }
            return None;
        };
        // One machine never answers for two hosts: the other one may be a member.
        if question.to >= self.plan.hosts.len() || *self.own.get_or_insert(question.to) != question.to {
            return None;
        }
        let is_free =
            |(member, last, _): &(SocketAddr, Instant, _)| *member == from || now > *last + MEMBER_TIMEOUT;
        let wants_offer = question.from_member && self.member.as_ref().is_none_or(is_free);
        let (answered, datagram) = heard.answer(&Answer { name: self.name.clone(), wants_offer })?;
        if wants_offer {
            self.member = Some((from, now, answered));
        }
        Some(datagram)
    }

    pub(super) fn read_offer(&mut self, datagram: &[u8]) -> Result<Option<NextStep>, Failure> {
        let offer = self.member.as_mut().and_then(|(.., answered)| answered.read(datagram));
        match offer.zip(self.own) {
            Some((Offer::Token(token), own)) => {
                let endpoint = self.plan.hosts[own].clone();
                Ok(Some(NextStep::Join {
                    witness: self.plan.witness.as_ref() == Some(&endpoint),
                    endpoint,
                    token,
                }))
            }
            Some((Offer::Known(name), _)) => Err(Failure::new(ErrorCode::KnownHost).with("name", name)),
            None => Ok(None),
        }
    }

    pub(super) fn may_create(&self, now: Instant) -> bool {
        self.own == Some(FIRST) && self.member.is_none() && self.silent(now).is_empty()
    }

    fn silent(&self, now: Instant) -> Vec<usize> {
        let is_silent = |host: &usize| self.answers.get(host).is_none_or(|at| now > *at + ANSWER_LIFETIME);
        (0..self.plan.hosts.len()).filter(|host| Some(*host) != self.own).filter(is_silent).collect()
    }

    pub(super) fn timed_out(&self, now: Instant) -> Failure {
        let silent = self.silent(now);
        // A host that has answered and then run out of time itself is not the cause.
        let never: Vec<usize> =
            silent.iter().copied().filter(|host| !self.answers.contains_key(host)).collect();
        let mut failure = match (self.own, never.is_empty(), silent.is_empty()) {
            (None, ..) => self.plan.missing([]).with("kind", "unlisted"),
            (_, false, _) => self.plan.missing(never),
            (.., false) => self.plan.missing(silent),
            (.., true) => self.plan.missing([FIRST]).with("kind", "not-admitted"),
        };
        if !self.strangers.is_empty() {
            let addresses: Vec<String> = self.strangers.iter().map(ToString::to_string).collect();
            failure = failure.with("other", addresses.join(", "));
        }
        failure
    }
}
