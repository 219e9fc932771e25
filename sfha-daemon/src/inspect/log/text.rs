//! What an operator sees of an entry.

use sfha_proto::inspect::ServiceLogLine;

use super::Entry;
use crate::io::lines::KEPT_BYTES;
use crate::masking::{Forms, mask_credentials};

/// Less than is read, so that a secret at the cut is still found whole.
const MAX_TEXT_BYTES: usize = KEPT_BYTES / 2;

const MAX_PROGRAM_BYTES: usize = 64;

const MAX_LINES_OF_ENTRY: usize = 200;

pub fn lines(entry: &Entry, secrets: &Forms) -> Vec<ServiceLogLine> {
    let text = cut(mask_credentials(&secrets.hide(&without_sequences(&entry.text))), MAX_TEXT_BYTES);
    let source = cut(without_sequences(&entry.program), MAX_PROGRAM_BYTES);
    let line = |text: &str| ServiceLogLine {
        time_ms: entry.time.as_millisecond(),
        source: source.clone(),
        text: text.trim_end().replace('\n', " "),
    };
    // A progress bar ends its lines with a carriage return alone.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    text.trim_end().splitn(MAX_LINES_OF_ENTRY, '\n').map(line).collect()
}

fn cut(text: String, most: usize) -> String {
    if text.len() > most { format!("{}…", &text[..text.floor_char_boundary(most)]) } else { text }
}

/// Drops colours and the other escape sequences of ECMA-48.
fn without_sequences(text: &str) -> String {
    let mut pieces = text.split('\x1b');
    pieces.next().into_iter().chain(pieces.map(after_sequence)).collect()
}

fn after_sequence(text: &str) -> &str {
    let from_last_byte = match text.split_at_checked(1) {
        Some(("[", rest)) => rest.trim_start_matches(|c| matches!(c, ' '..='?')),
        // A title or a link ends with a bell, or with the next sequence.
        Some(("]", rest)) => return rest.split_once('\x07').map_or("", |(_, after)| after),
        _ => text.trim_start_matches(|c| matches!(c, ' '..='/')),
    };
    from_last_byte.strip_prefix(|c| matches!(c, '0'..='~')).unwrap_or(from_last_byte)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> Vec<String> {
        let mut secrets = Forms::default();
        secrets.add_password("SECRET-VALUE");
        lines(&Entry { text: text.into(), ..Entry::default() }, &secrets)
            .into_iter()
            .map(|it| it.text)
            .collect()
    }

    #[test]
    fn escape_sequences_are_dropped() {
        let text = "\x1b[1;31mred\x1b(B\x1b[m \x1b]0;title\x07a \x1b]8;;url\x1b\\link\r\n\x1bé\x1b[\n";
        assert_eq!(shown(text), ["red a link", "é"]);
    }

    #[test]
    fn each_state_of_a_progress_bar_is_a_line() {
        assert_eq!(shown("10%\r90%\r\ndone\r"), ["10%", "90%", "done"]);
    }

    #[test]
    fn neither_a_colour_nor_the_cut_reveals_a_secret() {
        assert_eq!(shown("SECRET\x1b[0m-VALUE \x1b[2mtoken\x1b[0m=abc"), ["(hidden) token=(hidden)"]);
        let start = "é".repeat(MAX_TEXT_BYTES / 2 - 2);
        assert_eq!(shown(&format!("{start}SECRET-VALUE")), [format!("{start}(hid…")]);
    }
}
