//! A request to a node's daemon over its socket, from outside the node.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;
use sfha_proto::Failure;
use sfha_proto::message::{Outcome, RequestLine, Response};

use crate::lab::{Node, stretched};

/// A daemon that takes longer counts as not running.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Calls a method without parameters.
pub(crate) fn call(node: &Node, method: &str) -> Result<Value> {
    Ok(request(node, method, Value::Null, ANSWER_TIMEOUT)??)
}

/// The result of a method, or the daemon's refusal.
pub fn request(node: &Node, method: &str, params: Value, limit: Duration) -> Result<Result<Value, Failure>> {
    let mut stream = UnixStream::connect(node.daemon_socket()?).context("the daemon does not listen")?;
    let limit = stretched(limit);
    stream.set_read_timeout(Some(limit))?;
    stream.set_write_timeout(Some(limit))?;
    let request = RequestLine { id: 1, method: method.to_owned(), params };
    stream.write_all(&sfha_proto::codec::encode(&request)?)?;
    let mut lines = BufReader::new(stream).lines();
    let _greeting = lines.next().context("no greeting")??;
    let answer: Response = serde_json::from_str(&lines.next().context("no answer")??)?;
    match answer.outcome {
        Outcome::Result(value) => Ok(Ok(value)),
        Outcome::Error(failure) => Ok(Err(failure)),
    }
}
