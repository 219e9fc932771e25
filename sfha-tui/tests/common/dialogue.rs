//! A command on a terminal whose questions are answered.

use std::io::{Read, Write};
use std::process::Child;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// Time limit of every step; longer than the commands wait by themselves, so that a test shows what they say then.
const TIMEOUT: Duration = Duration::from_secs(90);

pub struct Dialogue<K> {
    child: Child,
    keyboard: K,
    output: Receiver<Vec<u8>>,
    all: String,
    /// How much of the output was checked.
    read: usize,
}

pub fn heard(mut screen: impl Read + Send + 'static) -> Receiver<Vec<u8>> {
    let (sender, output) = channel();
    std::thread::spawn(move || {
        let mut chunk = [0; 4096];
        while let Ok(count @ 1..) = screen.read(&mut chunk) {
            if sender.send(chunk[..count].to_vec()).is_err() {
                break;
            }
        }
    });
    output
}

impl<K: Write> Dialogue<K> {
    pub fn new(child: Child, keyboard: K, screen: impl Read + Send + 'static) -> Self {
        Self { child, keyboard, output: heard(screen), all: String::new(), read: 0 }
    }

    /// Reads until `text` was written.
    pub fn expect(&mut self, text: &str) {
        let end = Instant::now() + TIMEOUT;
        loop {
            if let Some(at) = self.all[self.read..].find(text) {
                self.read += at + text.len();
                return;
            }
            match self.output.recv_timeout(end.saturating_duration_since(Instant::now())) {
                Ok(bytes) => self.all.push_str(&String::from_utf8_lossy(&bytes)),
                Err(_) => panic!("{text:?} was not written after this:\n{}", &self.all[self.read..]),
            }
        }
    }

    /// Waits for the question, and types the answer.
    pub fn answer(&mut self, question: &str, answer: &str) {
        self.expect(question);
        self.keyboard.write_all(format!("{answer}\r").as_bytes()).unwrap();
        self.keyboard.flush().unwrap();
    }

    /// The exit status, and everything that was on the terminal.
    pub fn end(mut self) -> (i32, String) {
        loop {
            match self.output.recv_timeout(TIMEOUT) {
                Ok(bytes) => self.all.push_str(&String::from_utf8_lossy(&bytes)),
                Err(RecvTimeoutError::Disconnected) => break,
                Err(RecvTimeoutError::Timeout) => panic!("it does not end:\n{}", self.all),
            }
        }
        (self.child.wait().unwrap().code().unwrap(), std::mem::take(&mut self.all))
    }
}

impl<K> Drop for Dialogue<K> {
    /// Ends the command if a test fails.
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
