//! Short forms that stand for many things: the wildcards of `include`, and loops.

#![expect(
    clippy::single_range_in_vec_init,
    reason = "a class of characters is a list of ranges, often of one"
)]

use std::ops::RangeInclusive;

use super::TooLarge;

/// Longest pattern for one name, in bytes: four times the longest name. Longer ones would be slow to match.
const MAX_PART: usize = 1024;

/// The classes of glob(7) that names of files are chosen by.
const CLASSES: [(&str, &[RangeInclusive<char>]); 5] = [
    ("[:digit:]", &['0'..='9']),
    ("[:lower:]", &['a'..='z']),
    ("[:upper:]", &['A'..='Z']),
    ("[:alpha:]", &['a'..='z', 'A'..='Z']),
    ("[:alnum:]", &['0'..='9', 'a'..='z', 'A'..='Z']),
];

/// The paths for an absolute pattern with `*`, `?` and `[…]`, sorted. `list` returns the names in a folder.
pub fn paths(
    pattern: &str,
    mut list: impl FnMut(&str) -> Result<Vec<String>, TooLarge>,
) -> Result<Vec<String>, TooLarge> {
    let mut paths = vec![String::new()];
    for part in pattern.split('/').filter(|part| !["", "."].contains(part)) {
        if !part.contains(['*', '?', '[', '\\']) {
            paths.iter_mut().for_each(|path| path.extend(["/", part]));
            continue;
        }
        if part.len() > MAX_PART {
            return Err(TooLarge);
        }
        let signs = signs(part);
        for folder in std::mem::take(&mut paths) {
            let mut names = list(&format!("{folder}/"))?;
            names.retain(|name| (part.starts_with('.') || !name.starts_with('.')) && matches(&signs, name));
            names.sort();
            paths.extend(names.iter().map(|name| format!("{folder}/{name}")));
        }
    }
    Ok(paths)
}

/// The patterns that the first `{a,b}` stands for, in their order. They may have braces again.
pub fn alternatives(pattern: &str) -> Option<impl Iterator<Item = String>> {
    let (mut depth, mut cuts) = (0, Vec::new());
    let mut signs = pattern.char_indices();
    while let Some((at, sign)) = signs.next() {
        match (sign, depth) {
            ('\\', _) => drop(signs.next()),
            ('{', 0) | (',', 1) => {
                depth = 1;
                cuts.push(at);
            }
            ('}', 1) => {
                let (before, after) = (&pattern[..cuts[0]], &pattern[at + 1..]);
                cuts.push(at);
                let all = (1..cuts.len()).map(move |nth| &pattern[cuts[nth - 1] + 1..cuts[nth]]);
                return Some(all.map(move |one| [before, one, after].concat()));
            }
            ('{', _) => depth += 1,
            ('}', 2..) => depth -= 1,
            _ => {}
        }
    }
    None
}

/// One element of a pattern.
enum Sign {
    /// `*`
    Any,
    /// One character that is in these ranges, or that is not.
    One { ranges: Vec<RangeInclusive<char>>, is_inside: bool },
}

fn signs(mut pattern: &str) -> Vec<Sign> {
    let mut signs = Vec::new();
    let literal = |c| Sign::One { ranges: vec![c..=c], is_inside: true };
    while let Some(first) = take(&mut pattern) {
        signs.push(match first {
            '*' => Sign::Any,
            '?' => Sign::One { ranges: Vec::new(), is_inside: false },
            '[' => set(&mut pattern).unwrap_or_else(|| literal('[')),
            '\\' => literal(take(&mut pattern).unwrap_or(first)),
            _ => literal(first),
        });
    }
    signs
}

fn take(text: &mut &str) -> Option<char> {
    let first = text.chars().next()?;
    *text = &text[first.len_utf8()..];
    Some(first)
}

/// Takes what follows a `[`, up to its `]`. Without one it takes nothing.
fn set(pattern: &mut &str) -> Option<Sign> {
    let negated = pattern.strip_prefix(['!', '^']);
    let (mut rest, mut ranges) = (negated.unwrap_or(pattern), Vec::new());
    // A `]` in first place is a member.
    while ranges.is_empty() || !rest.starts_with(']') {
        if let Some((name, members)) = CLASSES.iter().find(|(name, _)| rest.starts_with(name)) {
            ranges.extend_from_slice(members);
            rest = &rest[name.len()..];
            continue;
        }
        let first = take(&mut rest)?;
        let mut last = first;
        if let Some(end) = rest.strip_prefix('-').filter(|end| !end.starts_with(']')) {
            rest = end;
            last = take(&mut rest)?;
        }
        ranges.push(first..=last);
    }
    *pattern = &rest[1..];
    Some(Sign::One { ranges, is_inside: negated.is_none() })
}

fn matches(signs: &[Sign], name: &str) -> bool {
    let name: Vec<char> = name.chars().collect();
    // The lengths of the name's beginnings that fit the pattern so far.
    let mut ends = vec![0];
    for sign in signs {
        let Some(&shortest) = ends.first() else { return false };
        ends = match sign {
            Sign::Any => (shortest..=name.len()).collect(),
            Sign::One { ranges, is_inside } => {
                let fits = |c: &char| ranges.iter().any(|range| range.contains(c)) == *is_inside;
                ends.into_iter().filter(|end| name.get(*end).is_some_and(fits)).map(|end| end + 1).collect()
            }
        };
    }
    ends.contains(&name.len())
}

/// The values of a loop's variables in each round.
type Rounds = Box<dyn Iterator<Item = Vec<String>>>;

/// Variables and rounds of `SEQ(…`, `SEQx(…` or `LST(…`.
pub fn rounds(head: &str) -> Option<(Vec<String>, Rounds)> {
    let (kind, inside) = head.split_once('(')?;
    let items = |text: &str| -> Vec<String> { text.split(',').map(|item| item.trim().to_owned()).collect() };
    if kind == "LST" && inside.contains('{') {
        let rows = inside.split('{').skip(1).map(|row| Some(items(row.split_once('}')?.0)));
        let mut rows = rows.collect::<Option<Vec<_>>>()?.into_iter();
        return Some((rows.next()?, Box::new(rows)));
    }
    let (name, values) = inside.split_once(',')?;
    let rounds: Rounds = match kind {
        "LST" => Box::new(items(values).into_iter().map(|value| vec![value])),
        "SEQ" => Box::new(sequence(values)?.map(|number| vec![number.to_string()])),
        "SEQx" => Box::new(sequence(values)?.map(|number| vec![format!("{number:x}")])),
        _ => return None,
    };
    Some((items(name), rounds))
}

/// `[START, [STEP,]] END`
fn sequence(text: &str) -> Option<impl Iterator<Item = i64> + use<>> {
    let number = |text: &str| {
        text.strip_prefix("0x").map_or_else(|| text.parse(), |hex| i64::from_str_radix(hex, 16)).ok()
    };
    let direction = |start, end| if end < start { -1 } else { 1 };
    let (start, step, end) = match text.split(',').map(str::trim).map(number).collect::<Option<Vec<_>>>()?[..]
    {
        [end] => (direction(0, end), direction(0, end), end),
        [start, end] => (start, direction(start, end), end),
        [start, step, end] if step != 0 => (start, step, end),
        _ => return None,
    };
    let all = std::iter::successors(Some(start), move |number| number.checked_add(step));
    Some(all.take_while(move |number| if step > 0 { *number <= end } else { *number >= end }))
}
