//! One turn and one message for many resources.

use std::collections::VecDeque;

use sfha_core::{Event, GroupMessage};
use tokio::sync::mpsc;

/// A channel whose events are taken in [batches](Event::batched).
pub(super) struct Inbox<T> {
    arriving: mpsc::UnboundedReceiver<T>,
    waiting: VecDeque<Event>,
}

impl<T> Inbox<T> {
    pub fn new(arriving: mpsc::UnboundedReceiver<T>) -> Self {
        Self { arriving, waiting: VecDeque::new() }
    }

    /// `None` once the senders are dropped. Loses nothing if it is cancelled.
    pub async fn recv(&mut self, mut translate: impl FnMut(T) -> Option<Event>) -> Option<Event> {
        while self.waiting.is_empty() {
            let event = translate(self.arriving.recv().await?);
            self.add(event);
        }
        Some(self.waiting.pop_front()?.batched(|fits| {
            while self.waiting.is_empty() {
                let event = translate(self.arriving.try_recv().ok()?);
                self.add(event);
            }
            self.waiting.front().is_some_and(fits).then(|| self.waiting.pop_front())?
        }))
    }

    fn add(&mut self, event: Option<Event>) {
        match event {
            Some(Event::Batch { events }) => self.waiting.extend(events),
            event => self.waiting.extend(event),
        }
    }
}

/// The payloads for the messages of one turn, in their order: each a message, or a list of them.
pub(super) fn encode(
    messages: &[GroupMessage],
    may_batch: bool,
) -> impl Iterator<Item = serde_json::Result<Vec<u8>>> {
    let batches = messages.chunk_by(move |one, next| may_batch && one.is_batchable() && next.is_batchable());
    batches.map(|batch| match batch {
        [message] => serde_json::to_vec(message),
        _ => serde_json::to_vec(batch),
    })
}

pub(super) fn decode(payload: &[u8]) -> serde_json::Result<Vec<GroupMessage>> {
    if payload.starts_with(b"[") {
        serde_json::from_slice(payload)
    } else {
        Ok(vec![serde_json::from_slice(payload)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_keep_their_order_and_are_sent_singly_during_a_round() {
        let take = |name: &str| GroupMessage::Take { name: name.to_owned() };
        let messages = [take("a"), take("b"), GroupMessage::Leaving, take("c")];
        let payloads = |may_batch| encode(&messages, may_batch).map(Result::unwrap);
        let batches: Vec<_> = payloads(true).map(|payload| decode(&payload).unwrap()).collect();
        assert_eq!(batches, [&messages[..2], &messages[2..3], &messages[3..]]);
        let single: Vec<GroupMessage> =
            payloads(false).map(|payload| serde_json::from_slice(&payload).unwrap()).collect();
        assert_eq!(single, messages);
    }

    #[tokio::test]
    async fn the_loss_of_corosync_gets_a_turn_of_its_own_between_two_batches() {
        let lapsed = |count| Event::Batch { events: vec![Event::Vanished { name: "web".to_owned() }; count] };
        let (sender, arriving) = mpsc::unbounded_channel();
        for event in [lapsed(1), lapsed(2), Event::Disconnected, lapsed(300)] {
            sender.send(event).unwrap();
        }
        drop(sender);
        let mut inbox = Inbox::new(arriving);
        for turn in [lapsed(3), Event::Disconnected, lapsed(256), lapsed(44)] {
            assert_eq!(inbox.recv(Some).await, Some(turn));
        }
    }
}
