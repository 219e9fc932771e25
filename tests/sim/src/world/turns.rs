//! The turns of a core: the events that its daemon reads, and its deadlines.

use sfha_core::record::Turn;
use sfha_core::{Action, Event, GroupMessage, NodeId};

use super::{OVERLOOKED_INTERVAL, Scheduled, World};
use crate::machine::Machine;
use crate::versions::Version;

impl World {
    pub(crate) fn push(&mut self, node: NodeId, stream: usize, lag: u64, event: Event) {
        self.count += 1;
        let (now, count, interval) = (self.now, self.count, self.scenario.busy.unwrap_or(1));
        let Some(daemon) = self.daemon_mut(node) else { return };
        let held_back = if stream == 0 { daemon.deaf_until } else { 0 };
        let ready = (now + lag).max(daemon.newest[stream]).max(held_back).next_multiple_of(interval);
        daemon.newest[stream] = ready;
        daemon.inbox.insert((ready, count), event);
        let pid = daemon.pid;
        self.after(ready - now, Scheduled::Wake(node, pid));
    }

    pub(super) fn wake(&mut self, node: NodeId, pid: u32) {
        if self.stands_still(node) {
            return;
        }
        let (now, batches) =
            (self.now, self.scenario.busy.is_some() && self.version(node) == Version::default());
        while let Some(daemon) = self.process(node, pid) {
            let Some(entry) = daemon.inbox.first_entry().filter(|entry| entry.key().0 <= now) else { return };
            let event = entry.remove().batched(|fits| {
                let next = daemon.inbox.first_entry().filter(|_| batches)?;
                (next.key().0 <= now && fits(next.get())).then(|| next.remove())
            });
            self.observer.batches += u64::from(matches!(event, Event::Batch { .. }));
            self.feed(node, event);
        }
    }

    pub(crate) fn stands_still(&self, node: NodeId) -> bool {
        self.machines.get(&node).is_some_and(Machine::stands_still)
    }

    pub(super) fn tick(&mut self, node: NodeId, pid: u32, at: u64) {
        if self.stands_still(node) {
            return;
        }
        if self.process(node, pid).is_some_and(|daemon| daemon.tick == Some(at)) {
            if let Some(daemon) = self.daemon_mut(node) {
                daemon.tick = None;
            }
            self.feed(node, Event::Tick);
        }
    }

    /// Feeds one event, carries out every action, and schedules the next deadline.
    pub(crate) fn feed(&mut self, node: NodeId, event: Event) {
        let Some(event) = self.version(node).read(event) else { return };
        self.attend_keeper(node);
        let now = self.now;
        self.log(|| format!("node {node} <- {}", brief(&event)));
        let Some(daemon) = self.daemon_mut(node) else { return };
        let record = daemon.log.is_some().then(|| event.clone());
        let clock = daemon.clock(now);
        let is_confirmed = matches!(event, Event::Delivered { message: GroupMessage::Quorate { .. }, .. });
        let was_checking = !daemon.core.may_renew();
        daemon.core.handle_event(event, clock);
        let has_just_passed = was_checking && daemon.core.may_renew();
        let actions: Vec<_> = std::iter::from_fn(|| daemon.core.poll_action()).collect();
        if let (Some(event), Some(log)) = (record, &mut daemon.log) {
            log.turns.push(Turn::new(clock, event, &actions));
        }
        let deadline = daemon.core.poll_timeout().map(|(at, why)| (daemon.when(at), why));
        let pid = daemon.pid;
        let (core, state) = (&daemon.core, daemon.core.state());
        let things = state.vips.len() + core.held().len() + 3 * state.services.len() + state.checks.len();
        let many = 12 + 4 * things;
        // Commands that have waited for a disk or an agreement go on together, with one message each.
        let is_for_a_command = |action: &&Action| {
            matches!(
                action,
                Action::Multicast(
                    GroupMessage::Command { .. } | GroupMessage::Apply { .. } | GroupMessage::Ack { .. }
                )
            )
        };
        let count = actions.iter().filter(|action| !is_for_a_command(action)).count();
        if count > many {
            self.violate(|| format!("node {node} requests {count} actions in one turn"));
        }
        self.observer.fingerprint.add(now, node, &actions);
        for action in actions {
            self.act(node, action);
        }
        if has_just_passed {
            self.renew_leases_at_once(node);
        }
        if let Some((at, why)) = deadline {
            if at <= now {
                self.violate(|| format!("node {node} has a deadline ({why}) that is over after its turn"));
            }
            if let Some(daemon) = self.process(node, pid)
                && daemon.tick != Some(at)
            {
                daemon.tick = Some(at);
                self.after(at.saturating_sub(now), Scheduled::Tick(node, pid, at));
            }
        } else if let Some(daemon) = self.process(node, pid) {
            daemon.tick = None;
        }
        self.turns += 1;
        if self.turns.is_multiple_of(OVERLOOKED_INTERVAL) {
            let daemon = self.daemon(node);
            if let Some(why) = daemon.and_then(|daemon| daemon.core.overlooked(daemon.clock(now))) {
                self.violate(|| format!("node {node} overlooked something: {why}"));
            }
        }
        self.forget_released(node, is_confirmed);
        self.check_delay_is_reported(node);
        self.check_turn(node);
    }
}

fn brief(event: &Event) -> String {
    let text = format!("{event:?}");
    let short: String = text.chars().take(400).collect();
    if short.len() < text.len() { format!("{short}…") } else { text }
}
