//! Requests and replies of the HTTP API.

use serde::Serialize;

use crate::i18n::Words;

/// A reply, or why there is none.
pub type Reply<T> = Result<T, ApiError>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApiError {
    /// The request needs an administrator's credentials.
    AdminsOnly,
    /// The server has not replied.
    NoReply,
    /// Any other failure, with the server's message.
    Other(String),
}

impl ApiError {
    /// The localised error message.
    pub fn text(&self, words: &Words) -> String {
        match self {
            Self::AdminsOnly => words.get("live-admins-only"),
            Self::NoReply => words.get("live-no-reply"),
            Self::Other(message) => message.clone(),
        }
    }
}

pub(crate) fn body(request: &impl Serialize) -> String {
    serde_json::to_string(request).unwrap_or_default()
}
