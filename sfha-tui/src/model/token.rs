//! Finds a join token in pasted text, even if a terminal wrapped it or a window frame surrounds it.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::de::IgnoredAny;

pub const PREFIX: &str = "sfha-join://";

/// The token in a text; `None` if there is no complete one.
///
/// Lines copied from the screen have the frame of a window, and what stands beside it.
pub fn find(text: &str) -> Option<String> {
    let (_, rest) = text.split_once(PREFIX)?;
    let letter = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    let mut found = PREFIX.to_owned();
    for line in rest.split(['\r', '\n']) {
        // Without Unicode, frames are drawn with dashes.
        let parts = line.split(|c| !letter(c)).filter(|part| part.contains(|c| c != '-'));
        found.push_str(parts.max_by_key(|part| part.len()).unwrap_or_default());
        if is_whole(&found[PREFIX.len()..]) {
            return Some(found);
        }
    }
    None
}

/// A token encodes a JSON object, so it cannot begin like this.
fn is_whole(text: &str) -> bool {
    URL_SAFE_NO_PAD.decode(text).is_ok_and(|json| serde_json::from_slice::<IgnoredAny>(&json).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: &str = "sfha-join://eyJjbHVzdGVyIjoicHJvZCIsImluaXRpYXRvciI6Im5vZGUxIn0";

    #[test]
    fn a_token_is_found_in_what_a_terminal_shows_of_it() {
        let (one, rest) = TOKEN.split_at(30);
        let (two, three) = rest.split_at(30);
        for shown in [
            TOKEN.to_owned(),
            format!("  {TOKEN}\r\n"),
            format!("sfha join '{TOKEN}'"),
            format!("{one}\n{two}\n{three}\n"),
            format!("▸●│ {one} │\r──│ {two} │──\r 2│ {three}   │ 22:59\r──│ Copié │──"),
            format!("| {one} |--\n--| {two} |--\n2 | {three}  |"),
        ] {
            assert_eq!(find(&shown).as_deref(), Some(TOKEN), "{shown}");
        }
        for nothing in ["", "prod", "sfha-join://", one, &format!("{one}{three}"), &format!("{one}\n{two}")] {
            assert_eq!(find(nothing), None, "{nothing}");
        }
    }
}
