//! Prints the steps of a long command on standard error, one line each, with its duration.

use std::cell::RefCell;
use std::io::{self, IsTerminal, Write};

use sfha_proto::message::Step;
use tokio::time::Instant;
use unicode_width::UnicodeWidthStr;

use crate::text::format;
use crate::text::paint::Paint;
use crate::text::words::{self, Tone};

const NAME_COLUMNS: usize = 48;

pub struct Steps {
    paint: Paint,
    /// Whether lines can be rewritten.
    live: bool,
    sink: RefCell<Box<dyn Write>>,
    current: RefCell<Option<(String, Instant)>>,
}

impl Steps {
    pub fn stderr() -> Self {
        Self::new(Paint::stderr(), io::stderr().is_terminal(), Box::new(io::stderr()))
    }

    pub fn new(paint: Paint, live: bool, sink: Box<dyn Write>) -> Self {
        Self { paint, live, sink: RefCell::new(sink), current: RefCell::new(None) }
    }

    /// Prints a step of the protocol.
    pub fn begin(&self, step: Step) {
        self.note(&words::step(step));
    }

    /// Prints a step. The one before is done.
    pub fn note(&self, name: &str) {
        if self.current.borrow().as_ref().is_some_and(|(current, _)| current == name) {
            return;
        }
        self.finish(Tone::Good);
        if self.live {
            self.write(&format!("{} {name} ", self.paint.mark(Tone::Dim)));
        }
        *self.current.borrow_mut() = Some((name.to_owned(), Instant::now()));
    }

    /// Ends the last step.
    pub fn end(&self, well: bool) {
        self.finish(if well { Tone::Good } else { Tone::Bad });
    }

    fn finish(&self, tone: Tone) {
        let Some((name, since)) = self.current.borrow_mut().take() else { return };
        let took = format::millis(u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX));
        let pad = " ".repeat(NAME_COLUMNS.saturating_sub(name.width()).max(1));
        let took = format!("{took:>8}");
        let back = if self.live { "\r" } else { "" };
        self.write(&format!(
            "{back}{} {name}{pad}{}\n",
            self.paint.mark(tone),
            self.paint.tone(Tone::Dim, &took)
        ));
    }

    fn write(&self, text: &str) {
        let mut sink = self.sink.borrow_mut();
        let _ = sink.write_all(text.as_bytes()).and_then(|()| sink.flush());
    }
}
