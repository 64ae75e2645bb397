//! Why a request to `/api/v1` is refused: a status code, and JSON in the WebSocket API's format.

use axum::Json;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use otterkeeper_api::ErrorReply;
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::internal::is_outcome_unknown;
use otterkeeper_node::node::Outage;
use otterkeeper_node::request::Error;

/// Why a request is not carried out.
#[derive(Debug)]
pub struct Refusal {
    pub(super) code: StatusCode,
    error: &'static str,
    pub message: String,
    admins_only: bool,
    closes: bool,
}

impl Refusal {
    pub fn new(code: StatusCode, error: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self {
            code,
            error,
            message,
            admins_only: false,
            closes: false,
        }
    }

    /// Marks a refusal that an administrator would not get, so that the page can ask for the admin
    /// token.
    pub(super) const fn admins_only(mut self) -> Self {
        self.admins_only = true;
        self
    }

    /// Ends the connection after this refusal.
    pub(super) const fn closing(mut self) -> Self {
        self.closes = true;
        self
    }

    /// Not 429, so that this error has the same status as a throttled write.
    pub(super) fn throttled(why: String) -> Self {
        Self::new(
            StatusCode::SERVICE_UNAVAILABLE,
            Error::ThrottledOp.name(),
            why,
        )
    }

    /// The server's error about the znode at `path`.
    pub(super) fn of(error: Error, path: &str) -> Self {
        let code = match error {
            Error::NoNode => StatusCode::NOT_FOUND,
            Error::AuthFailed | Error::SessionClosedRequireSaslAuth => StatusCode::UNAUTHORIZED,
            Error::BadArguments | Error::InvalidAcl => StatusCode::BAD_REQUEST,
            Error::BadVersion => StatusCode::PRECONDITION_FAILED,
            Error::NodeExists | Error::NotEmpty | Error::NoChildrenForEphemerals => {
                StatusCode::CONFLICT
            }
            Error::MarshallingError => StatusCode::PAYLOAD_TOO_LARGE,
            Error::QuotaExceeded => StatusCode::INSUFFICIENT_STORAGE,
            Error::ThrottledOp | Error::NotReadOnly | Error::OutcomeUnknown => {
                StatusCode::SERVICE_UNAVAILABLE
            }
            Error::NoAuth => StatusCode::FORBIDDEN,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        let message = match error {
            Error::MarshallingError => {
                format!("{path}: the data is longer than the servers' --request-bytes permits")
            }
            Error::SessionClosedRequireSaslAuth => {
                format!("{error}: log in with a scheme that its --enforce-auth names")
            }
            _ => format!("{path}: {error}"),
        };
        Self::new(code, error.name(), message)
    }

    /// The error with which the node has ended a membership change, or the end of a session.
    pub(super) fn of_change(why: String) -> Self {
        if is_outcome_unknown(&why) {
            let name = Error::OutcomeUnknown.name();
            Self::new(StatusCode::SERVICE_UNAVAILABLE, name, why)
        } else if why == Outage::NoLeader.to_string() {
            Self::unavailable(why)
        } else {
            Self::conflict(why)
        }
    }

    pub(super) fn no_member(id: NodeId) -> Self {
        let why = format!("{id} is not a member");
        Self::new(StatusCode::NOT_FOUND, "NO_MEMBER", why)
    }

    pub(super) fn forbidden(why: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, "REFUSED", why)
    }

    pub fn bad_request(why: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "BAD_REQUEST", why)
    }

    pub fn conflict(why: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, "CONFLICT", why)
    }

    pub fn unavailable(why: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", why)
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let body = ErrorReply {
            error: self.error.to_owned(),
            message: self.message,
            admins_only: self.admins_only,
        };
        let is_over_limit =
            self.code == StatusCode::TOO_MANY_REQUESTS || self.error == Error::ThrottledOp.name();
        let retry = is_over_limit.then_some([(header::RETRY_AFTER, "1")]);
        let close = self.closes.then_some([(header::CONNECTION, "close")]);
        (self.code, retry, close, Json(body)).into_response()
    }
}
