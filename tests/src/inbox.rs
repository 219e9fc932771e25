//! A receiver of HTTP requests on the lab's client. It stands in for the targets of alerts.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Result;
use serde_json::Value;

use crate::cluster::MAX_WAIT;
use crate::lab::{Lab, wait_for};

/// The address at which the nodes reach the inbox.
pub const INBOX: &str = "10.77.0.250:8025";

/// An HTTP server that listens until the test ends.
#[derive(Clone, Default)]
pub struct Inbox(Arc<Mutex<Received>>);

#[derive(Default)]
struct Received {
    /// The path and the body of each accepted request.
    requests: Vec<(String, String)>,
    refusal: Option<&'static str>,
    delay: Duration,
}

impl Inbox {
    /// Starts an inbox that accepts all requests.
    pub fn open(lab: &Lab) -> Result<Self> {
        let (inbox, listener) =
            (Self::default(), lab.client().within_network(|| Ok(TcpListener::bind(INBOX)?))?);
        let served = inbox.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let served = served.clone();
                std::thread::spawn(move || drop(served.answer(&stream)));
            }
        });
        Ok(inbox)
    }

    fn received(&self) -> MutexGuard<'_, Received> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn answer(&self, mut stream: &TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(MAX_WAIT / 10))?;
        let mut reader = BufReader::new(stream);
        let head =
            Vec::from_iter(reader.by_ref().lines().map_while(Result::ok).take_while(|it| !it.is_empty()));
        let length = head.iter().find_map(|it| it.strip_prefix("content-length: ")?.parse().ok());
        let body = io::read_to_string(reader.take(length.unwrap_or(0)))?;
        let (path, mut received) =
            (head.first().and_then(|it| it.split(' ').nth(1)).unwrap_or_default(), self.received());
        if received.refusal.is_none() {
            received.requests.push((path.to_owned(), body));
        }
        let (status, delay) = (received.refusal.unwrap_or("200 OK"), received.delay);
        drop(received);
        std::thread::sleep(delay);
        write!(stream, "HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n")
    }

    /// Makes the inbox answer this long after it has accepted a request.
    pub fn answer_after(&self, delay: Duration) {
        self.received().delay = delay;
    }

    /// Makes the inbox refuse requests with `status`, which may be followed by headers.
    /// With `None`, it accepts them again.
    pub fn refuse(&self, status: Option<&'static str>) {
        self.received().refusal = status;
    }

    /// Removes the requests whose path begins with `path`, and returns their bodies.
    pub fn take(&self, path: &str) -> Vec<String> {
        self.received().requests.extract_if(.., |it| it.0.starts_with(path)).map(|it| it.1).collect()
    }

    /// Waits for the next message to `/json`, and returns its title and its text.
    pub fn next_message(&self) -> Result<String> {
        let next = || self.received().requests.extract_if(.., |it| it.0.starts_with("/json")).next();
        let body: Value = wait_for("an alert", 6 * MAX_WAIT, next)?.1.parse()?;
        let message = ["title", "text"].map(|key| body[key].as_str().unwrap_or_default()).join("\n");
        println!("alert of {}: {message}", body["node"]);
        Ok(message)
    }
}
