//! What the engine tells JavaScript. `engine.d.ts` declares the same shapes.

use bytes::Bytes;
use otterkeeper_protocol::base::id::{Index, SessionId};
use otterkeeper_protocol::client::Outcome;
use otterkeeper_protocol::request::{Error, Response, WatchEvent};
use serde::Serialize;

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
    Watch { event: WatchEvent },
    Missed { path: String },
    Done { id: f64, response: Response },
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
    },
    Lost,
    Stored {
        name: String,
    },
    Members {
        members: Vec<(String, Bytes, Index)>,
    },
    Config {
        version: i32,
        values: Vec<(String, Bytes)>,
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
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self {
            code: error.name(),
            message: error.to_string(),
            index: None,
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

impl Report {
    pub(crate) fn of_call(id: f64, outcome: Outcome) -> Self {
        let error = match outcome {
            Outcome::Answered(reply) => match reply.result {
                Ok(Response::Multi(results)) if let Some(error) = first_failure(&results) => error,
                Ok(response) => return Self::Done { id, response },
                Err(error) => error.into(),
            },
            Outcome::Unknown => Failure {
                message: "the session ended before the reply; a write may have been applied".into(),
                ..Error::OutcomeUnknown.into()
            },
            Outcome::Unsent => Error::SessionExpired.into(),
        };
        Self::Failed { id, error }
    }
}

fn first_failure(results: &[Result<Response, Error>]) -> Option<Failure> {
    results
        .iter()
        .zip(0..)
        .find_map(|(result, index)| match *result {
            Ok(_) | Err(Error::Ok | Error::RuntimeInconsistency) => None,
            Err(error) => Some(Failure {
                index: Some(index),
                ..error.into()
            }),
        })
}
