//! Requests of jobs, which wait for their answer apart from the console's connection.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::{mpsc, oneshot};

use super::World;
use crate::client::ClientError;
use crate::client::link::{LinkEvent, Request};

/// The console counts its own tags from 1.
const TAG: u64 = 0;

/// Rounds of agreement within which the cores answer; a move takes many.
const MAX_ROUNDS: usize = 500;

pub struct Call {
    pub request: Request,
    reply: oneshot::Sender<Result<Value, ClientError>>,
}

/// Stands for the daemon's socket.
#[derive(Clone)]
pub struct Caller(pub mpsc::Sender<Call>);

impl Caller {
    pub async fn call<T: DeserializeOwned>(
        &self,
        method: &'static str,
        params: &impl Serialize,
    ) -> Result<T, ClientError> {
        let (reply, answer) = oneshot::channel();
        let request = Request { tag: TAG, method, params: serde_json::to_value(params).unwrap_or_default() };
        self.0.send(Call { request, reply }).await.map_err(|_| ClientError::Lost)?;
        serde_json::from_value(answer.await.map_err(|_| ClientError::Lost)??).map_err(|_| ClientError::Lost)
    }
}

impl World {
    pub fn serve(&mut self, call: Call) {
        self.take(call.request);
        for _ in 0..MAX_ROUNDS {
            let mut answer = None;
            for event in self.messages(false) {
                match event {
                    LinkEvent::Answer { tag: TAG, outcome } => answer = Some(outcome),
                    other => self.send(other),
                }
            }
            if let Some(answer) = answer {
                // Fails if the job has ended.
                let _ = call.reply.send(answer);
                return;
            }
            self.agree();
        }
    }
}
