//! Parses a request's query, JSON and credentials. Unknown or invalid input is refused.

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
pub(super) use otterkeeper_api::flag;
use otterkeeper_node::node::View;
use otterkeeper_node::request::{Error, Identity};
use otterkeeper_node::service::acl::SUPER;
use otterkeeper_node::service::path;
use serde::de::DeserializeOwned;

use super::arrival::Arrival;
use super::refusal::Refusal;
use super::site::SiteHandle;
use crate::security::Security;

/// The query of a request.
pub(super) struct Params<T>(pub(super) T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequestParts<S> for Params<T> {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Refusal> {
        match Query::try_from_uri(&parts.uri) {
            Ok(Query(query)) => Ok(Self(query)),
            Err(rejection) => Err(Refusal::bad_request(rejection.body_text())),
        }
    }
}

/// The JSON of a request. No body is the same as an empty object.
pub fn from_json<T: DeserializeOwned>(body: &Bytes) -> Result<T, Refusal> {
    let text: &[u8] = if body.is_empty() { b"{}" } else { body };
    serde_json::from_slice(text).map_err(|error| {
        Refusal::bad_request(format!(
            "the body is not valid JSON for this request: {error}"
        ))
    })
}

/// Refuses a path that no znode can have.
pub(super) fn check_path(path: &str) -> Result<(), Refusal> {
    path::check(path).map_err(|why| {
        let why = format!("{path:?} is not a valid path: {why}");
        Refusal::new(StatusCode::BAD_REQUEST, Error::BadArguments.name(), why)
    })
}

/// The client that sends a request, as the node knows clients.
#[derive(Clone)]
pub(super) struct Caller {
    pub(super) address: String,
    /// Identities that TLS has proved.
    pub(super) verified: Vec<Identity>,
    /// Credentials, each with its scheme.
    pub(super) proofs: Vec<(String, String)>,
}

impl Caller {
    pub(super) fn new(
        site: &SiteHandle,
        arrival: &Arrival,
        headers: &HeaderMap,
    ) -> Result<Self, Refusal> {
        let mut verified = site.security.identities(arrival.proof.subject.as_deref());
        let mut proofs = credentials(headers)?;
        for (scheme, proof) in &mut proofs {
            // The node refuses the name of another ensemble.
            let settled = site
                .security
                .logins
                .schemes
                .settle(scheme, proof.as_bytes());
            verified.extend(settled.unwrap_or_default());
        }
        let mut caller = Self {
            address: arrival.address.to_string(),
            verified,
            proofs,
        };
        if arrival.takes_token(&site.security) && has_token(&site.security, headers) {
            caller.make_administrator();
        }
        Ok(caller)
    }

    /// Lets this client pass every ACL, and `enforce-auth`.
    pub(super) fn make_administrator(&mut self) {
        self.verified.push(Identity {
            scheme: SUPER.into(),
            id: String::new(),
        });
    }

    /// All identities of this client, or the error with which the node would refuse its
    /// credentials.
    pub(super) fn identities(&self, view: View<'_>) -> Result<Vec<Identity>, Error> {
        view.identities(&self.address, &self.verified, &self.proofs)
    }
}

/// The credentials of a request, each with its scheme: `Authorization: Basic` as of `curl --user`,
/// or a scheme of ZooKeeper, such as `Authorization: digest USER:PASSWORD`. A client may send
/// several.
pub(super) fn credentials(headers: &HeaderMap) -> Result<Vec<(String, String)>, Refusal> {
    const UNREADABLE: &str = "the Authorization header must be `digest USER:PASSWORD` or Basic, as sent by `curl --user USER:PASSWORD`";
    let read = |value: &header::HeaderValue| {
        let (scheme, proof) = value.to_str().ok()?.split_once(' ')?;
        if !scheme.eq_ignore_ascii_case("basic") {
            return Some((scheme.to_owned(), proof.to_owned()));
        }
        let proof = String::from_utf8(BASE64.decode(proof.trim()).ok()?).ok()?;
        Some(("digest".to_owned(), proof))
    };
    // The server checks a token, not the node.
    let is_token = |value: &&header::HeaderValue| {
        let scheme = value.as_bytes().get(..7);
        scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case(b"bearer "))
    };
    let all = headers.get_all(header::AUTHORIZATION).iter();
    let all = all.filter(|value| !is_token(value)).map(read);
    all.collect::<Option<_>>().ok_or_else(|| {
        Refusal::new(
            StatusCode::BAD_REQUEST,
            Error::AuthFailed.name(),
            UNREADABLE,
        )
    })
}

/// Whether a request has the token of the administrators.
pub(super) fn has_token(security: &Security, headers: &HeaderMap) -> bool {
    headers.get_all(header::AUTHORIZATION).iter().any(|value| {
        let given = value.to_str().ok().and_then(|value| value.split_once(' '));
        given.is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer") && security.is_admin_token(token.as_bytes())
        })
    })
}
