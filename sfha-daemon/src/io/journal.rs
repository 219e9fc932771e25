//! Writes log events to the journal by its native protocol (<https://systemd.io/JOURNAL_NATIVE_PROTOCOL>).
//!
//! `MESSAGE` contains the text and all fields, for plain `journalctl`; each field is also a journal field of its own
//! (`SFHA_VIP=web`), for scripts that filter.
//!
//! `tracing-journald`, which `sfha-wg` uses, does not fit the daemon: it leaves the fields out of `MESSAGE`, prefixes
//! `MESSAGE_ID` like any other field, and blocks if the journal does not read.

use std::fmt::Write as _;
use std::io;
use std::os::unix::net::UnixDatagram;

use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

const SOCKET: &str = "/run/systemd/journal/socket";

/// The event field that is written as the journal's `MESSAGE_ID`.
const MESSAGE_ID: &str = "message_id";

/// Maximum length of a field: the datagram has to fit into the socket's buffer.
const MAX_FIELD_BYTES: usize = 16 * 1024;

/// A tracing layer that writes to the journal.
#[derive(Debug)]
pub struct Journal {
    socket: UnixDatagram,
    identifier: &'static str,
}

impl Journal {
    /// Connects to the journal. Writes never block; lines are lost if the journal does not read.
    pub fn connect(identifier: &'static str) -> io::Result<Self> {
        let socket = UnixDatagram::unbound()?;
        socket.set_nonblocking(true)?;
        super::packet::enlarge_buffers(&socket);
        socket.connect(SOCKET)?;
        Ok(Self { socket, identifier })
    }
}

impl<S: Subscriber> Layer<S> for Journal {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let fields = Fields::of(event);
        let meta = event.metadata();
        // A lost line is better than a blocked daemon.
        let _ = self.socket.send(&fields.datagram(self.identifier, *meta.level(), meta.target()));
    }
}

/// The message and fields of an event.
#[derive(Debug, Default)]
pub(crate) struct Fields {
    message: String,
    fields: Vec<(&'static str, String)>,
}

impl Fields {
    pub(crate) fn of(event: &Event<'_>) -> Self {
        let mut fields = Self::default();
        event.record(&mut fields);
        fields
    }

    /// The event as one line of text.
    pub(crate) fn text(&self) -> String {
        let mut text = self.message.clone();
        for (name, value) in self.fields.iter().filter(|(name, _)| *name != MESSAGE_ID) {
            let _ = write!(text, " {name}={value}");
        }
        text
    }

    fn datagram(&self, identifier: &str, level: Level, target: &str) -> Vec<u8> {
        let mut datagram = Vec::new();
        put(&mut datagram, "MESSAGE", &self.text());
        put(&mut datagram, "PRIORITY", priority(level));
        put(&mut datagram, "SYSLOG_IDENTIFIER", identifier);
        put(&mut datagram, "SFHA_TARGET", target);
        for (name, value) in &self.fields {
            // A standard field (systemd.journal-fields(7)), so it has no prefix.
            let name = if *name == MESSAGE_ID { "MESSAGE_ID".to_owned() } else { journal_name(name) };
            put(&mut datagram, &name, value);
        }
        datagram
    }
}

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        if field.name() == "message" {
            value.clone_into(&mut self.message);
        } else {
            self.fields.push((field.name(), value.to_owned()));
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn std::fmt::Debug) {
        let text = format!("{value:?}");
        // An `Option` field is recorded only if it is `Some`.
        self.record_str(field, &text);
    }
}

/// Syslog priorities (syslog(3)).
fn priority(level: Level) -> &'static str {
    match level {
        Level::ERROR => "3",
        Level::WARN => "4",
        Level::INFO => "6",
        _ => "7",
    }
}

/// Converts a name to the characters that the journal accepts: capital letters, digits, underscores.
fn journal_name(name: &str) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' };
    format!("SFHA_{}", name.chars().map(plain).collect::<String>())
}

/// Appends `NAME=value`, or the form with an explicit length if the value contains a line break.
fn put(datagram: &mut Vec<u8>, name: &str, value: &str) {
    let end =
        (0..=value.len().min(MAX_FIELD_BYTES)).rev().find(|at| value.is_char_boundary(*at)).unwrap_or(0);
    let value = &value.as_bytes()[..end];
    datagram.extend_from_slice(name.as_bytes());
    if value.contains(&b'\n') {
        datagram.push(b'\n');
        datagram.extend_from_slice(&(value.len() as u64).to_le_bytes());
    } else {
        datagram.push(b'=');
    }
    datagram.extend_from_slice(value);
    datagram.push(b'\n');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_contains_all_fields_and_each_is_also_a_journal_field() {
        let fields =
            Fields { message: "vip".into(), fields: vec![("holder", "node2".into()), ("a.b", "x".into())] };
        let text = String::from_utf8(fields.datagram("sfhad", Level::WARN, "t")).unwrap();
        assert_eq!(
            text,
            "MESSAGE=vip holder=node2 a.b=x\nPRIORITY=4\nSYSLOG_IDENTIFIER=sfhad\nSFHA_TARGET=t\n\
             SFHA_HOLDER=node2\nSFHA_A_B=x\n"
        );
    }

    #[test]
    fn message_id_is_a_standard_field_and_not_part_of_the_text() {
        let fields =
            Fields { message: "x".into(), fields: vec![("message_id", "8d".into()), ("vip", "w".into())] };
        let text = String::from_utf8(fields.datagram("sfhad", Level::INFO, "t")).unwrap();
        assert!(text.starts_with("MESSAGE=x vip=w\n") && text.contains("\nMESSAGE_ID=8d\n"), "{text}");
    }

    #[test]
    fn a_line_break_cannot_inject_a_field() {
        let mut datagram = Vec::new();
        put(&mut datagram, "SFHA_X", "a\nPRIORITY=0");
        assert_eq!(datagram, b"SFHA_X\n\x0c\0\0\0\0\0\0\0a\nPRIORITY=0\n");
    }
}
