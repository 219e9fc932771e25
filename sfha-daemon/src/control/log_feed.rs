//! A tracing layer that broadcasts the daemon's log lines to subscribers.

use sfha_proto::message::LogLine;
use tokio::sync::broadcast;
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use crate::io::journal::Fields;

/// Lines buffered for slow subscribers; older ones are dropped.
const BUFFERED_LINES: usize = 256;

/// Longest message, in bytes.
const MAX_MESSAGE_BYTES: usize = 4096;

/// Implements [`Layer`]; clones share their subscribers.
#[derive(Debug, Clone)]
pub struct LogFeed {
    lines: broadcast::Sender<LogLine>,
}

impl Default for LogFeed {
    fn default() -> Self {
        Self { lines: broadcast::channel(BUFFERED_LINES).0 }
    }
}

impl LogFeed {
    /// Receives all lines logged from now on.
    #[must_use]
    pub fn subscribe(&self) -> broadcast::Receiver<LogLine> {
        self.lines.subscribe()
    }
}

impl<S: Subscriber> Layer<S> for LogFeed {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if self.lines.receiver_count() == 0 {
            return;
        }
        // Control characters could manipulate the terminal of the console.
        let mut message = Fields::of(event).text().replace(char::is_control, " ");
        message.truncate(message.floor_char_boundary(MAX_MESSAGE_BYTES));
        let line = LogLine {
            time: jiff::Timestamp::now().to_string(),
            level: event.metadata().level().as_str().into(),
            target: event.metadata().target().to_owned(),
            message,
        };
        // Fails without subscribers.
        let _ = self.lines.send(line);
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn a_line_has_the_text_of_the_journal_without_control_characters() {
        let feed = LogFeed::default();
        let mut lines = feed.subscribe();
        tracing::subscriber::with_default(tracing_subscriber::registry().with(feed), || {
            tracing::info!(message_id = "8d1c", vip = "web", by = "a\x1b[2J", "moved");
        });
        assert_eq!(lines.try_recv().unwrap().message, "moved vip=web by=a [2J");
    }
}
