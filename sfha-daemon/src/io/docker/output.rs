//! What a container has printed.

use std::io::{self, BufRead};

use jiff::Timestamp;
use reqwest::Method;
use sfha_carriers::client::http_client;
use tokio_util::io::SyncIoBridge;

use super::http::{reader, request_by, send};
use super::{Container, QUICK_TIMEOUT};
use crate::io::lines;

/// Docker sends a longer line in pieces.
const PIECE_BYTES: u64 = 16 << 10;

/// The lines of a container, each with its time.
struct Output<R> {
    stream: R,
    /// Without a terminal, each piece has a header.
    has_headers: bool,
    /// For standard output and standard error.
    is_inside_line: [bool; 2],
}

impl Container {
    /// Docker first takes the `last` lines, and of those the ones `since` a time. Without `last` it reads its whole file.
    pub async fn output(
        &self,
        last: Option<usize>,
        since: Timestamp,
        most: usize,
    ) -> io::Result<Vec<(Timestamp, String)>> {
        let tail = last.map_or_else(|| "all".to_owned(), |it| it.to_string());
        let since = format!("{}.{:09}", since.as_second(), since.subsec_nanosecond());
        let path =
            format!("/containers/{}/logs?stdout=1&stderr=1&timestamps=1&tail={tail}&since={since}", self.id);
        let answer = send(request_by(Method::GET, &path, http_client().read_timeout(QUICK_TIMEOUT))?).await?;
        let stream = SyncIoBridge::new(reader(answer.ok_or(io::ErrorKind::NotFound)?));
        let output = Output { stream, has_headers: !self.config.tty, is_inside_line: [false; 2] };
        Ok(tokio::task::spawn_blocking(move || output.take(most).collect()).await?)
    }
}

impl<R: BufRead> Output<R> {
    fn line(&mut self) -> Option<String> {
        if !self.has_headers {
            return Some(lines::next(&mut self.stream)?.0);
        }
        loop {
            let mut header = [0; 8];
            self.stream.read_exact(&mut header).ok()?;
            let [channel, _, _, _, length @ ..] = header;
            let length = u32::from_be_bytes(length).into();
            let (text, ends_line) = lines::sized(&mut self.stream, length)?;
            let goes_on = length >= PIECE_BYTES && !ends_line;
            if !std::mem::replace(&mut self.is_inside_line[usize::from(channel == 2)], goes_on) {
                return Some(text);
            }
        }
    }
}

impl<R: BufRead> Iterator for Output<R> {
    type Item = (Timestamp, String);

    fn next(&mut self) -> Option<Self::Item> {
        std::iter::from_fn(|| self.line()).find_map(|line| {
            let (time, text) = line.split_once(' ')?;
            Some((time.parse().ok()?, text.to_owned()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_piece_of_a_long_line_is_read() {
        let long = "x".repeat(16 << 10);
        let mut bytes = Vec::new();
        for (channel, text) in
            [(1, &*long), (2, "error\n"), (1, &long), (1, "rest\n"), (1, "exit"), (1, "start\n")]
        {
            let piece = format!("2026-01-01T00:00:00.000000001Z {text}");
            bytes.extend([channel, 0, 0, 0]);
            bytes.extend(u32::try_from(piece.len()).unwrap().to_be_bytes());
            bytes.extend(piece.bytes());
        }
        let output = Output { stream: &bytes[..], has_headers: true, is_inside_line: [false; 2] };
        let starts: Vec<String> = output.map(|(_, text)| text.chars().take(6).collect()).collect();
        assert_eq!(starts, ["xxxxxx", "error", "exit", "start"]);
    }
}
