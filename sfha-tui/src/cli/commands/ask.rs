//! Questions to the operator.

use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::os::fd::AsFd as _;

use crossterm::terminal::{disable_raw_mode, enable_raw_mode};
use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::termios::{FlushArg, tcflush};

use crate::cli::Global;
use crate::model::token;
use crate::text::problem::Problem;
use crate::text::t;

/// Whether [`confirm`] asks: on a terminal, unless `--yes` is given.
pub fn asks(global: &Global) -> bool {
    !global.yes && io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks for confirmation on a terminal, unless `--yes` is given. Without a terminal, the command goes on.
pub fn confirm(global: &Global, question: &str) -> Result<(), Problem> {
    if !asks(global) {
        return Ok(());
    }
    prompt(&format!("{question} {} ", t!("ask-yes-no")));
    if is_yes(&line().unwrap_or_default()) { Ok(()) } else { Err(cancelled()) }
}

/// The same for what cannot be undone, or costs a node its quorum. Without a terminal, it requires `--yes`.
pub fn destructive(global: &Global, question: &str) -> Result<(), Problem> {
    if !global.yes && (!io::stdin().is_terminal() || !io::stderr().is_terminal()) {
        return Err(Problem::local("needs-yes", 2, t!("needs-yes"), Some(t!("needs-yes-next"))));
    }
    confirm(global, question)
}

/// The same for what only the operator can know: on a terminal, the name has to be typed.
pub fn typed(global: &Global, warning: &str, name: &str) -> Result<(), Problem> {
    if global.yes {
        return Ok(());
    }
    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return Err(Problem::local("needs-yes", 2, t!("needs-yes"), Some(t!("needs-yes-next"))));
    }
    prompt(&format!("{warning}\n{} ", t!("ask-typed", name = name)));
    if line().unwrap_or_default() == name { Ok(()) } else { Err(cancelled()) }
}

/// Asks until the answer is valid; `None` at the end of the input.
pub fn answer(question: &str, accept: impl Fn(&str) -> bool) -> Option<String> {
    loop {
        prompt(&format!("{question} "));
        let mut text = String::new();
        if io::stdin().lock().read_line(&mut text).ok()? == 0 {
            return None;
        }
        let text = text.trim();
        if accept(text) {
            return Some(text.to_owned());
        }
        prompt(&format!("{}\n", t!("ask-again")));
    }
}

/// Asks for a fact; the default is no.
pub fn yes(question: &str) -> bool {
    prompt(&format!("{question} {} ", t!("ask-yes-no")));
    is_yes(&line().unwrap_or_default())
}

fn cancelled() -> Problem {
    Problem::local("cancelled", 1, t!("cancelled"), None)
}

/// Asks for a secret, which is not echoed.
///
/// Echo is off before the question appears; otherwise a secret that is pasted early would be visible.
///
/// # Errors
/// `cancelled` if the operator cancels, or the terminal is gone.
pub fn secret(question: &str) -> Result<String, Problem> {
    let raw = Raw::enter().map_err(|_| cancelled())?;
    prompt(&format!("{question} "));
    let text = hidden_line();
    drop(raw);
    prompt("\n");
    text.ok_or_else(cancelled)
}

/// A line from a terminal in raw mode; `None` if the operator cancels, or the terminal is gone.
fn hidden_line() -> Option<String> {
    let mut text = Vec::new();
    for byte in io::stdin().lock().bytes() {
        match byte.ok()? {
            // Text typed before the terminal was raw ends with a line feed.
            b'\r' | b'\n' => return String::from_utf8(text).ok().map(|text| text.trim().to_owned()),
            CTRL_C | CTRL_D | ESCAPE => return None,
            BACKSPACE | DELETE => {
                // Removes all bytes of the last character.
                while text.pop().is_some_and(|byte| byte & 0xC0 == 0x80) {}
            }
            byte => text.push(byte),
        }
    }
    None
}

const CTRL_C: u8 = 0x03;
const CTRL_D: u8 = 0x04;
const BACKSPACE: u8 = 0x08;
const ESCAPE: u8 = 0x1B;
const DELETE: u8 = 0x7F;

/// Switches echo off until it is dropped.
struct Raw;

impl Raw {
    fn enter() -> io::Result<Self> {
        enable_raw_mode().map(|()| Self)
    }
}

impl Drop for Raw {
    fn drop(&mut self) {
        let _ = disable_raw_mode();
    }
}

/// Both languages are accepted in both.
fn is_yes(answer: &str) -> bool {
    ["o", "oui", "y", "yes"].contains(&answer.trim().to_lowercase().as_str())
}

/// Longest pause between the lines of a pasted text, in milliseconds.
const PASTE_PAUSE_MS: u16 = 500;

/// Reads a token from standard input, with a prompt on a terminal. The token may be wrapped to several lines.
pub fn token() -> io::Result<String> {
    let (stdin, mut text) = (io::stdin(), Vec::new());
    if stdin.is_terminal() {
        prompt(&t!("ask-token"));
    }
    let mut chunk = [0; 4096];
    loop {
        match nix::unistd::read(&stdin, &mut chunk)? {
            0 => break,
            count => text.extend_from_slice(&chunk[..count]),
        }
        let mut more = [PollFd::new(stdin.as_fd(), PollFlags::POLLIN)];
        if token::find(&String::from_utf8_lossy(&text)).is_some()
            || text.len() > MAX_TOKEN_INPUT_BYTES
            || poll(&mut more, PASTE_PAUSE_MS)? == 0
        {
            break;
        }
    }
    // Discards the rest of the pasted text, which the shell would run otherwise.
    if stdin.is_terminal() {
        let _ = tcflush(&stdin, FlushArg::TCIFLUSH);
    }
    Ok(String::from_utf8_lossy(&text).into_owned())
}

/// Longest input for a token, in bytes.
const MAX_TOKEN_INPUT_BYTES: usize = 64 * 1024;

fn prompt(text: &str) {
    let mut stderr = io::stderr().lock();
    let _ = stderr.write_all(text.as_bytes()).and_then(|()| stderr.flush());
}

fn line() -> io::Result<String> {
    let mut line = String::new();
    io::stdin().lock().read_line(&mut line)?;
    Ok(line.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::is_yes;

    #[test]
    fn only_a_clear_yes_is_a_yes() {
        assert!(is_yes("Oui\n") && is_yes(" y "));
        assert!(!is_yes("") && !is_yes("n") && !is_yes("okay"));
    }
}
