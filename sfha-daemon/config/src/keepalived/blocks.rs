//! Parses the syntax of a `keepalived.conf`: words, and blocks in braces.

use std::str::Chars;

use super::lines::{Line, Place};
use super::{LeftOut, Reason};

/// Maximum nesting depth; keepalived itself uses four levels.
const MAX_DEPTH: usize = 16;

/// Blocks that are never inside another.
const OUTERMOST: &[&str] = &[
    "global_defs",
    "vrrp_instance",
    "vrrp_script",
    "vrrp_sync_group",
    "vrrp_track_process",
    "virtual_server",
];

/// Some words and the block that follows them.
#[derive(Debug, Clone)]
pub struct Statement {
    pub place: Place,
    /// Without quotes.
    pub words: Vec<String>,
    /// The statements in its braces.
    pub body: Vec<Statement>,
}

impl Statement {
    pub fn keyword(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    pub fn argument(&self) -> &str {
        self.words.get(1).map_or("", String::as_str)
    }

    /// The last statement in its braces with this keyword, which is the one that counts.
    pub fn part(&self, keyword: &str) -> Option<&Self> {
        self.body.iter().rfind(|part| part.keyword() == keyword)
    }

    /// The word after this one.
    pub fn option(&self, name: &str) -> Option<&str> {
        self.words.iter().skip_while(|word| *word != name).nth(1).map(String::as_str)
    }

    pub fn loss(&self, reason: Reason) -> LeftOut {
        let is_unfilled =
            |word: &String| word.contains('$') || ["{{", "{%", "<%"].iter().any(|mark| word.contains(mark));
        match reason {
            Reason::Invalid | Reason::Unknown if self.words.iter().any(is_unfilled) => {
                self.loss(Reason::Variable)
            }
            _ if self.words.is_empty() => self.place.loss("{ }", reason),
            // The keyword may be a misspelt `auth_pass`.
            Reason::Unknown => self.place.loss(self.keyword(), reason),
            _ => self.place.loss(&self.words.join(" "), reason),
        }
    }
}

/// Parses the lines. Unbalanced braces are reported, and as much as possible is read.
pub fn statements(lines: &[Line], left_out: &mut Vec<LeftOut>) -> Vec<Statement> {
    let lines: Vec<_> = lines.iter().map(|line| (&line.place, tokens(&line.text))).collect();
    let count =
        |brace: Token| lines.iter().flat_map(|(_, tokens)| tokens).filter(|token| **token == brace).count();
    let missing = count(Token::Open).saturating_sub(count(Token::Close));
    let mut tree = Tree { top: Vec::new(), open: Vec::new(), missing, left_out };
    for (place, tokens) in lines {
        let mut words = Vec::new();
        for token in tokens {
            match token {
                Token::Word(word) => words.push(word),
                Token::Open => {
                    tree.add(&mut words, place);
                    tree.begin(place);
                }
                Token::Close => {
                    tree.add(&mut words, place);
                    match tree.open.pop() {
                        Some(block) => tree.current().push(block),
                        None => tree.left_out.push(place.loss("}", Reason::ExtraBrace)),
                    }
                }
            }
        }
        tree.add(&mut words, place);
    }
    tree.close_to(0);
    tree.top
}

struct Tree<'a> {
    top: Vec<Statement>,
    open: Vec<Statement>,
    /// Number of closing braces that the file lacks.
    missing: usize,
    left_out: &'a mut Vec<LeftOut>,
}

impl Tree<'_> {
    fn current(&mut self) -> &mut Vec<Statement> {
        self.open.last_mut().map_or(&mut self.top, |block| &mut block.body)
    }

    fn add(&mut self, words: &mut Vec<String>, place: &Place) {
        if !words.is_empty() {
            let words = std::mem::take(words);
            self.current().push(Statement { place: place.clone(), words, body: Vec::new() });
        }
    }

    /// Opens the block of the last statement, which may be on the line above.
    fn begin(&mut self, place: &Place) {
        let last = self.current().pop_if(|last| last.body.is_empty());
        let block =
            last.unwrap_or_else(|| Statement { place: place.clone(), words: Vec::new(), body: Vec::new() });
        let has_two_levels = self.open.first().is_some_and(|outer| outer.keyword().starts_with("vrrp_"));
        if self.missing > 0 && OUTERMOST.contains(&block.keyword()) {
            self.close_to(0);
        } else {
            self.close_to(if has_two_levels { 1 } else { MAX_DEPTH });
        }
        self.open.push(block);
    }

    /// Closes blocks that lack their brace.
    fn close_to(&mut self, depth: usize) {
        while self.open.len() > depth
            && let Some(block) = self.open.pop()
        {
            self.left_out.push(block.loss(Reason::MissingBrace));
            self.missing = self.missing.saturating_sub(1);
            self.current().push(block);
        }
    }
}

/// Splits the value of `script` into the program and its arguments. keepalived processes quotes twice: those around
/// the value, then those in it.
pub fn arguments(value: &str) -> Vec<String> {
    let (mut words, mut word) = (Vec::new(), None);
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        if c.is_whitespace() {
            words.extend(word.take());
        } else {
            read(c, &mut chars, word.get_or_insert_default());
        }
    }
    words.extend(word);
    words
}

/// Adds the next character of a script's value to a word; after a quote, everything up to the next one of the same
/// kind.
fn read(c: char, rest: &mut Chars<'_>, word: &mut String) {
    match c {
        '\\' => word.extend(escaped(rest)),
        '"' | '\'' => {
            while let Some(next) = rest.next().filter(|next| *next != c) {
                if next == '\\' {
                    word.extend(escaped(rest));
                } else {
                    word.push(next);
                }
            }
        }
        c => word.push(c),
    }
}

/// Reads what follows a backslash.
fn escaped(rest: &mut Chars<'_>) -> Option<char> {
    let text = rest.as_str();
    let (digits, radix, most) = text.strip_prefix('x').map_or((text, 8, 3), |hex| (hex, 16, 2));
    let (number, after) =
        digits.split_at(digits.chars().take(most).take_while(|c| c.is_digit(radix)).count());
    if let Ok(code) = u8::from_str_radix(number, radix) {
        *rest = after.chars();
        return Some(code.into());
    }
    Some(match rest.next()? {
        'a' => '\x07',
        'b' => '\x08',
        'E' => '\x1b',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        c => c,
    })
}

#[derive(PartialEq)]
enum Token {
    Word(String),
    Open,
    Close,
}

/// The words and braces of a line.
fn tokens(line: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    let mut word = String::new();
    let mut chars = line.chars();
    let flush = |word: &mut String, tokens: &mut Vec<Token>| {
        if !word.is_empty() {
            tokens.push(Token::Word(std::mem::take(word)));
        }
    };
    while let Some(c) = chars.next() {
        let script = matches!(tokens.last(), Some(Token::Word(keyword)) if keyword == "script");
        match c {
            // The braces of `${NAME}`, `{{ name }}` and `{% if %}` are no block.
            '{' if word.ends_with('$') || chars.as_str().starts_with(['{', '%']) => {
                let rest = chars.as_str();
                let close = if rest.starts_with('{') { "}}" } else { "}" };
                let (inside, after) = rest.split_once(close).unwrap_or((rest, ""));
                word.extend(["{", inside, close]);
                chars = after.chars();
            }
            '"' | '\'' | '\\' if script => read(c, &mut chars, &mut word),
            '"' => word.extend(chars.by_ref().take_while(|c| *c != '"')),
            '{' | '}' => {
                flush(&mut word, &mut tokens);
                tokens.push(if c == '{' { Token::Open } else { Token::Close });
            }
            c if c.is_whitespace() => flush(&mut word, &mut tokens),
            c => word.push(c),
        }
    }
    flush(&mut word, &mut tokens);
    tokens
}
