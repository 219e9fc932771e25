//! « de web », but « d’intranet ». The catalogue has `de { $name }`; the word gets its ending when the name is known.

use fluent_bundle::{FluentArgs, FluentValue};

pub const FUNCTION: &str = "ELISION";

/// The words that lose their e, without it.
const STEMS: [&str; 6] = ["d", "D", "qu", "Qu", "lorsqu", "puisqu"];

/// The catalogue, with a call of the function in place of each such ending before a variable.
pub fn prepared(catalogue: &str) -> String {
    let mut parts = catalogue.split("e { $");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let stem = text.rsplit(|c: char| !c.is_alphabetic()).next().unwrap_or_default();
        match part.split_once(' ') {
            Some((variable, rest)) if STEMS.contains(&stem) && rest.starts_with('}') => {
                text.extend(["{ ", FUNCTION, "($", variable, ") }"]);
            }
            _ => text.push_str("e "),
        }
        text.extend(["{ $", part]);
    }
    text
}

/// Neither an h, which may be aspirated, nor a single letter, nor « oui » causes an elision.
pub fn ending<'a>(values: &[FluentValue<'a>], _: &FluentArgs<'_>) -> FluentValue<'a> {
    let is_vowel = |c| "aeiouAEIOUéÉ".contains(c);
    match values {
        [FluentValue::String(word)] if word == "oui" => "e ".into(),
        [FluentValue::String(name)] if name.strip_prefix(is_vowel).is_some_and(|rest| !rest.is_empty()) => {
            "’".into()
        }
        _ => "e ".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::t;

    #[test]
    fn only_a_whole_word_before_a_vowel_is_elided() {
        let seen = ["intranet", "web", "haproxy", "a", "x de a"].map(|node| t!("seen-from", node = node));
        assert_eq!(seen, ["vu d’intranet", "vu de web", "vu de haproxy", "vu de a", "vu de x de a"]);
        let others = "la commande { $name } de { $count ->";
        assert_eq!(prepared(others), others);
    }
}
