//! Output for people: colours if the stream shows them, no panic on a closed pipe.

use std::io::{self, IsTerminal, Write};

use crate::text::escape::harmless;
use crate::text::words::{self, Sentence, Tone};

/// What a stream can show.
#[derive(Debug, Clone, Copy)]
pub struct Paint {
    pub colour: bool,
    /// Marks and lines outside ASCII.
    pub utf8: bool,
}

impl Paint {
    pub fn stdout() -> Self {
        Self { colour: coloured(&io::stdout()), utf8: utf8() }
    }

    pub fn stderr() -> Self {
        Self { colour: coloured(&io::stderr()), utf8: utf8() }
    }

    pub fn tone(self, tone: Tone, text: &str) -> String {
        match tone {
            Tone::Good => self.code("32", text),
            Tone::Plain => text.to_owned(),
            Tone::Dim => self.code("2", text),
            Tone::Warn => self.code("33", text),
            Tone::Bad => self.code("31", text),
        }
    }

    pub fn bold(self, text: &str) -> String {
        self.code("1", text)
    }

    /// The mark of `tone`, coloured.
    pub fn mark(self, tone: Tone) -> String {
        self.tone(tone, words::mark(tone, self.utf8))
    }

    /// One line for each. A plain one has no mark.
    pub fn lines(self, sentences: &[Sentence]) -> String {
        let line = |(tone, text): &Sentence| match tone {
            Tone::Plain => format!("{text}\n"),
            _ => format!("{} {text}\n", self.mark(*tone)),
        };
        sentences.iter().map(line).collect()
    }

    fn code(self, code: &str, text: &str) -> String {
        if self.colour && !text.is_empty() { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }
}

fn coloured(stream: &impl IsTerminal) -> bool {
    let set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    stream.is_terminal() && !set("NO_COLOR") && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
}

/// Whether the locale's character set is UTF-8.
pub fn utf8() -> bool {
    ["LC_ALL", "LC_CTYPE", "LANG"]
        .iter()
        .find_map(|name| std::env::var(name).ok().filter(|value| !value.is_empty()))
        .is_some_and(|value| {
            let value = value.to_ascii_lowercase();
            value.ends_with("utf-8") || value.ends_with("utf8")
        })
}

/// Writes to standard output. A closed pipe is not an error.
pub fn out(text: &str) {
    let mut stdout = io::stdout().lock();
    let written = stdout.write_all(harmless(text).as_bytes()).and_then(|()| stdout.flush());
    if let Err(error) = written {
        let quiet = error.kind() == io::ErrorKind::BrokenPipe;
        std::process::exit(i32::from(!quiet));
    }
}

/// Writes a line to standard error.
pub fn err(text: &str) {
    let mut stderr = io::stderr().lock();
    let _ = writeln!(stderr, "{}", harmless(text));
}
