//! Folds repeated sentences.
//! One failure gives each service of a server the same sentence, and the status only shows the first one.

use std::collections::BTreeMap;

use super::groups::MIN_SERVICES;
use crate::text::t;
use crate::text::words::Tone;

/// A sentence, and the service that it is about.
pub type Line<'a> = (Option<&'a str>, Tone, String);

/// Replaces many sentences that are alike with the first one and a count. Sentences are alike if they only differ in
/// the name of their service and in figures.
pub fn folded<'a>(lines: impl Iterator<Item = Line<'a>>) -> Vec<(Tone, String)> {
    let lines =
        Vec::from_iter(lines.map(|(service, tone, text)| (service.map(|it| shape(&text, it)), tone, text)));
    let mut places = BTreeMap::<_, Vec<usize>>::new();
    lines.iter().enumerate().for_each(|(place, (shape, ..))| places.entry(shape).or_default().push(place));
    let shown = lines.iter().enumerate().filter_map(|(place, (shape, tone, text))| match &places[shape] {
        same if shape.is_none() || same.len() < MIN_SERVICES => Some((*tone, text.clone())),
        same => (same[0] == place)
            .then(|| (*tone, t!("same-for-others", text = text.as_str(), count = (same.len() - 1)))),
    });
    shown.collect()
}

fn shape(text: &str, service: &str) -> String {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c));
    words.filter(|it| *it != service && !it.starts_with(char::is_numeric)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_sentence_is_never_hidden_behind_the_repeated_ones() {
        let copies = [("a", 1, 5), ("b", 1, 70), ("c", 2, 5), ("d", 1, 5), ("e", 1, 5)];
        let lines = copies
            .map(|(name, node, lag)| (Some(name), Tone::Warn, format!("{name} on node{node}: {lag} s late")));
        let shown = Vec::from_iter(folded(lines.into_iter()).into_iter().map(|(_, text)| text));
        assert_eq!(
            shown,
            [&t!("same-for-others", text = "a on node1: 5 s late", count = 3), "c on node2: 5 s late"]
        );
    }
}
