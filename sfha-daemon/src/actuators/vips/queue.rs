//! The order of requests: renewals neither pile up nor wait behind new VIPs.

use std::collections::VecDeque;

use tokio::sync::mpsc;

use super::VipRequest;
use super::query::Answers;

pub(super) struct Queue {
    arriving: mpsc::UnboundedReceiver<VipRequest>,
    waiting: VecDeque<VipRequest>,
}

impl Queue {
    pub fn new(arriving: mpsc::UnboundedReceiver<VipRequest>) -> Self {
        Self { arriving, waiting: VecDeque::new() }
    }

    /// Whether anything but a renewal waits.
    pub fn poll_changes(&mut self) -> bool {
        self.take_arrived();
        self.waiting.iter().any(|it| !matches!(it, VipRequest::Renew { .. }))
    }

    /// Behind the releases that have arrived.
    pub fn add_answers(&mut self, answers: Answers) {
        self.take_arrived();
        self.waiting.extend(answers.into_iter().map(|(id, name, taken_by)| VipRequest::Answered {
            id,
            name,
            taken_by,
        }));
    }

    fn take_arrived(&mut self) {
        while let Ok(request) = self.arriving.try_recv() {
            self.add(request);
        }
    }

    /// `None` once the senders are dropped. Loses nothing if it is cancelled.
    pub async fn recv(&mut self) -> Option<VipRequest> {
        if self.waiting.is_empty() {
            let first = self.arriving.recv().await?;
            self.add(first);
        }
        self.take_arrived();
        self.waiting.pop_front()
    }

    /// A renewal never overtakes a release: this node may have lost the right to that VIP. Nor is it added any more.
    fn add(&mut self, request: VipRequest) {
        if let VipRequest::Release { name: released, .. } = &request {
            self.waiting.retain(|it| !matches!(it, VipRequest::Answered { name, .. } if name == released));
        }
        if !matches!(request, VipRequest::Renew { .. }) {
            return self.waiting.push_back(request);
        }
        self.waiting.retain(|it| !matches!(it, VipRequest::Renew { .. }));
        let release = self.waiting.iter().rposition(|it| matches!(it, VipRequest::Release { .. }));
        self.waiting.insert(release.map_or(0, |place| place + 1), request);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use sfha_core::ActionId;

    use super::*;

    /// `a` announces, `f` is found free, `x` releases, and a digit renews.
    fn request(letter: char) -> VipRequest {
        let (name, vip) = (String::new(), serde_json::from_str(r#"{"address":"10.0.0.9/24"}"#).unwrap());
        match letter {
            'a' => VipRequest::Announce { name },
            'f' => VipRequest::Answered { id: ActionId(2), name, taken_by: None },
            'x' => VipRequest::Release { id: ActionId(1), name, vip },
            _ => VipRequest::Renew { in_ring_at: None, grace: Duration::from_secs(letter.into()) },
        }
    }

    #[tokio::test]
    async fn the_newest_renewal_overtakes_all_but_releases() {
        for (sent, expected) in
            [("aa1", "1aa"), ("1a2a3", "3aa"), ("axa1", "ax1a"), ("1xa", "1xa"), ("f1", "1f"), ("fx", "x")]
        {
            let (sender, arriving) = mpsc::unbounded_channel();
            sent.chars().for_each(|letter| sender.send(request(letter)).unwrap());
            let mut queue = Queue::new(arriving);
            for letter in expected.chars() {
                assert_eq!(
                    format!("{:?}", queue.recv().await.unwrap()),
                    format!("{:?}", request(letter)),
                    "{sent}"
                );
            }
            assert!(queue.waiting.is_empty());
        }
    }
}
