//! What the engine tells JavaScript. `engine.d.ts` declares the same shapes.

use bytes::Bytes;
use otterkeeper_protocol::base::id::{Index, SessionId};
use otterkeeper_protocol::client::Outcome;
use otterkeeper_protocol::internal::no_room_for_claims;
use otterkeeper_protocol::request::first_failure;
use otterkeeper_protocol::request::{Error, Response, Stat, WatchEvent};
use serde::Serialize;

use crate::calls::ScriptResponse;

/// IDs are doubles, because they become plain numbers in JavaScript and never wrap.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(crate) enum Report {
    Open { server: u32 },
    Send { frame: Bytes },
    Close,
    Connected { server: u32, session: SessionId },
    Disconnected { reason: Option<String> },
    Expired,
    Fatal { reason: &'static str },
    Done { id: f64, response: ScriptResponse },
    Failed { id: f64, error: Failure },
    Recipe { id: f64, update: Update },
}

/// News of a recipe.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(crate) enum Update {
    Held {
        token: Index,
        data: Bytes,
        /// The name of a queue's entry, or the path of a lock's znode.
        name: String,
    },
    /// News of one worker of a queue, which is reported under that worker's ID.
    #[serde(skip)]
    Worker {
        id: u64,
        update: Box<Self>,
    },
    Done,
    Lost,
    Stored {
        name: String,
    },
    Members {
        members: Vec<(String, Bytes, u64)>,
    },
    Config {
        version: i32,
        values: Vec<(String, Bytes)>,
    },
    Watch {
        event: WatchEvent,
    },
    Overflow,
    /// Znodes of a cache that were added or changed: all of them at first, and then each by itself.
    Znodes {
        znodes: Vec<(String, Bytes, Stat)>,
    },
    Removed {
        path: String,
    },
    Written {
        version: i32,
    },
    Failed {
        error: Failure,
    },
    /// The recipe has nothing more to do, and is dropped.
    Ended,
}

#[derive(Serialize)]
pub(crate) struct Failure {
    code: &'static str,
    pub(crate) message: String,
    /// The operation that made a transaction fail.
    index: Option<u32>,
    /// The znode that was refused, if it is not the one that the call named.
    path: Option<String>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self {
            code: error.name(),
            message: error.to_string(),
            index: None,
            path: None,
        }
    }
}

impl From<Error> for Update {
    fn from(error: Error) -> Self {
        Self::Failed {
            error: error.into(),
        }
    }
}

impl Update {
    pub(crate) fn failed_at(error: Error, path: String) -> Self {
        let advice = no_room_for_claims(&path).filter(|_| error == Error::QuotaExceeded);
        let error = Failure {
            message: advice.unwrap_or_else(|| error.to_string()),
            path: Some(path),
            ..error.into()
        };
        Self::Failed { error }
    }
}

impl Report {
    pub(crate) fn of_call(id: f64, outcome: Outcome) -> Self {
        let error = match outcome {
            Outcome::Answered(reply) => match reply.result {
                Ok(Response::Multi(results))
                    if let Some((index, error)) = first_failure(&results) =>
                {
                    Failure {
                        index: Some(index as u32),
                        ..error.into()
                    }
                }
                Ok(response) => {
                    let response = response.into();
                    return Self::Done { id, response };
                }
                Err(error) => error.into(),
            },
            Outcome::Unknown => Failure {
                message: "the reply was lost; a write may have been applied".into(),
                ..Error::OutcomeUnknown.into()
            },
            Outcome::Unsent => Error::SessionExpired.into(),
        };
        Self::Failed { id, error }
    }
}
