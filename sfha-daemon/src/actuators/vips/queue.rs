//! The order of requests: renewals neither pile up nor wait behind new VIPs.

use std::collections::VecDeque;

use tokio::sync::mpsc;

use super::VipRequest;

pub(super) struct Queue {
    arriving: mpsc::UnboundedReceiver<VipRequest>,
    waiting: VecDeque<VipRequest>,
}

impl Queue {
    pub fn new(arriving: mpsc::UnboundedReceiver<VipRequest>) -> Self {
        Self { arriving, waiting: VecDeque::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.arriving.is_empty()
    }

    /// `None` once the senders are dropped. Loses nothing if it is cancelled.
    pub async fn recv(&mut self) -> Option<VipRequest> {
        if self.waiting.is_empty() {
            let first = self.arriving.recv().await?;
            self.add(first);
        }
        while let Ok(request) = self.arriving.try_recv() {
            self.add(request);
        }
        self.waiting.pop_front()
    }

    /// A renewal never overtakes a release: this node may have lost the right to that VIP.
    fn add(&mut self, request: VipRequest) {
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

    /// `a` announces, `x` releases, and a digit renews.
    fn request(letter: char) -> VipRequest {
        let (name, vip) = (String::new(), serde_json::from_str(r#"{"address":"10.0.0.9/24"}"#).unwrap());
        match letter {
            'a' => VipRequest::Announce { name },
            'x' => VipRequest::Release { id: ActionId(1), name, vip },
            _ => VipRequest::Renew { in_ring_at: None, grace: Duration::from_secs(letter.into()) },
        }
    }

    #[tokio::test]
    async fn the_newest_renewal_overtakes_all_but_releases() {
        for (sent, expected) in [("aa1", "1aa"), ("1a2a3", "3aa"), ("axa1", "ax1a"), ("1xa", "1xa")] {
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
            assert!(queue.is_empty());
        }
    }
}
