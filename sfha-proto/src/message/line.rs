//! The lines that the daemon sends.

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::code::codes;
use crate::error::Failure;

/// First line from the daemon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Greeting {
    /// Version of the daemon.
    pub sfha: String,
    /// [`crate::PROTOCOL`] of the daemon.
    pub protocol: u32,
    /// What the user of this connection may do; absent for root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub right: Option<Right>,
}

/// What a user may do. Each right includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Right {
    /// See the cluster.
    Read,
    /// Move resources, and switch standby and maintenance.
    Operate,
    /// Change it.
    Write,
    /// Also choose programs that run as root, and where credentials are sent.
    Root,
}

/// The response to one request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Response {
    /// Id of the request; `null` if the line was not a valid request.
    pub id: Option<u64>,
    /// `result` or `error`.
    #[serde(flatten)]
    pub outcome: Outcome,
}

/// Outcome of a request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The result, `{}` if there is nothing to report.
    Result(Value),
    /// Why the request was refused or failed.
    Error(Failure),
}

/// `{"event":"status","seq":12,"data":…}`
///
/// | event | data |
/// |---|---|
/// | `status` | [`ClusterStatus`](crate::status::ClusterStatus) with `mesh_detail`; a slow client gets only the newest |
/// | `progress` | [`Progress`](super::Progress) |
/// | `log` | [`LogLine`](super::LogLine) |
/// | `history` | [`HistoryEvent`](crate::history::HistoryEvent); a slow client gets every event that is still stored |
#[derive(Debug, Clone, Serialize)]
pub struct Notification {
    pub event: NotificationKind,
    /// Number of this notification in its subscription.
    pub seq: u64,
    /// Raw JSON, because a status can be long.
    pub data: Box<RawValue>,
}

codes! {
    /// What a [`Notification`] carries.
    NotificationKind {
        Status = "status",
        Progress = "progress",
        Log = "log",
        History = "history",
    }
}

impl Notification {
    /// Decodes the data.
    ///
    /// # Errors
    /// The data is not a `T`.
    pub fn read<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_str(self.data.get())
    }
}

/// Any line after the greeting.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum ServerLine {
    /// Sent to subscribers, and as progress of a request.
    Notification(Notification),
    /// The response to a request.
    Response(Response),
}

impl<'de> Deserialize<'de> for ServerLine {
    /// Written by hand because serde's untagged enums copy the whole content twice.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        struct Line {
            event: Option<NotificationKind>,
            seq: Option<u64>,
            data: Option<Box<RawValue>>,
            id: Option<u64>,
            #[serde(default, deserialize_with = "present")]
            result: Option<Value>,
            error: Option<Failure>,
        }
        let response = |id, outcome| Ok(Self::Response(Response { id, outcome }));
        match Line::deserialize(deserializer)? {
            Line { event: Some(event), seq: Some(seq), data: Some(data), .. } => {
                Ok(Self::Notification(Notification { event, seq, data }))
            }
            Line { id, result: Some(result), .. } => response(id, Outcome::Result(result)),
            Line { id, error: Some(error), .. } => response(id, Outcome::Error(error)),
            _ => Err(D::Error::custom("neither a notification nor a response")),
        }
    }
}

/// `null` is a valid result, unlike an absent field.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorCode;

    #[test]
    fn responses_have_the_shape_of_the_contract() {
        let done = Response { id: Some(1), outcome: Outcome::Result(serde_json::json!({})) };
        assert_eq!(serde_json::to_string(&done).unwrap(), r#"{"id":1,"result":{}}"#);
        let refused = Response {
            id: Some(2),
            outcome: Outcome::Error(Failure::new(ErrorCode::NoQuorum).with("needed", 2)),
        };
        assert_eq!(
            serde_json::to_string(&refused).unwrap(),
            r#"{"id":2,"error":{"code":"no-quorum","details":{"needed":2}}}"#
        );
    }

    #[test]
    fn the_fields_distinguish_notifications_and_responses() {
        let note: ServerLine = serde_json::from_str(r#"{"event":"status","seq":1,"data":{}}"#).unwrap();
        assert!(matches!(note, ServerLine::Notification(_)));
        let answer: ServerLine = serde_json::from_str(r#"{"id":1,"error":{"code":"no-quorum"}}"#).unwrap();
        assert!(matches!(answer, ServerLine::Response(Response { outcome: Outcome::Error(_), .. })));
        let nothing: ServerLine = serde_json::from_str(r#"{"id":1,"result":null}"#).unwrap();
        assert!(matches!(nothing, ServerLine::Response(Response { outcome: Outcome::Result(_), .. })));
        assert!(serde_json::from_str::<ServerLine>(r#"{"id":1}"#).is_err());
    }
}
