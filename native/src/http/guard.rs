//! What a request must bring: TLS, a certificate, and for some requests the rights of an administrator. An administrator
//! has the token, or a certificate that the settings name, or may write `/zookeeper/config`, as ZooKeeper has it for its
//! `reconfig`.

use axum::extract::{Extension, FromRequestParts, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use sha2::{Digest, Sha256};

use super::input::Caller;
use super::port::Arrival;
use super::refusal::Refusal;
use super::site::{SiteHandle, running};
use crate::audit::record_request;
use crate::security::{ClientCertificates, Part, Security};

/// Refuses requests that the settings do not let in.
pub(super) async fn check(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    request: Request,
    next: Next,
) -> Response {
    let path = request.uri().path();
    if let Err(why) = admit(&site.security, &arrival, path) {
        return (StatusCode::BAD_REQUEST, format!("{why}\n")).into_response();
    }
    let is_closed = part_of(path).is_some_and(|part| site.security.closed.contains(&part));
    if is_closed && let Err(refusal) = is_administrator(&site, &arrival, request.headers()).await {
        return refusal.into_response();
    }
    next.run(request).await
}

/// Whether a request for this path may come over such a connection. `/peer` has its own rules, and the probes of a
/// container need neither TLS nor a certificate.
fn admit(security: &Security, arrival: &Arrival, path: &str) -> Result<(), &'static str> {
    let proof = &arrival.proof;
    if security.certificate.is_none() {
        return Ok(());
    }
    let allows_plain = match path {
        "/peer" => security.allows_plain_members,
        "/healthz" | "/readyz" => true,
        _ => security.allows_plain_clients,
    };
    if proof.binding.is_none() && !allows_plain {
        return Err(
            "this port takes TLS alone: write https:// or wss://, and see --tls-ca of the command line",
        );
    }
    let needs = security.client_certificates == ClientCertificates::Need
        && proof.binding.is_some()
        && !matches!(path, "/peer" | "/healthz" | "/readyz");
    match needs && proof.subject.is_none() {
        true => Err(
            "this port asks for the certificate of a client: see --tls-cert of the command line",
        ),
        false => Ok(()),
    }
}

/// The part of the port that a path belongs to, if it can be closed.
fn part_of(path: &str) -> Option<Part> {
    match path {
        "/metrics" => Some(Part::Metrics),
        "/api/status" | "/api/v1/status" | "/api/v1/cluster" | "/api/v1/figures" => {
            Some(Part::Status)
        }
        "/healthz" | "/readyz" | "/peer" | "/ws" => None,
        path if path.starts_with("/api/v1/members") || path.starts_with("/api/v1/leader") => {
            Some(Part::Status)
        }
        path if path.starts_with("/api") || path.starts_with("/commands") => None,
        _ => Some(Part::Page),
    }
}

/// The proof, in the arguments of a handler, that the sender of a request is an administrator.
pub(super) struct Administrator;

impl FromRequestParts<SiteHandle> for Administrator {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, site: &SiteHandle) -> Result<Self, Refusal> {
        let arrival = parts.extensions.get::<Arrival>().cloned();
        let arrival = arrival.ok_or_else(super::site::stopping)?;
        let outcome = is_administrator(site, &arrival, &parts.headers).await;
        let request = format!("{} {}", parts.method, parts.uri);
        let address = arrival.address.ip().to_string();
        record_request(&address, &request, outcome.is_ok());
        outcome.map(|()| Self)
    }
}

async fn is_administrator(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    let security = &site.security;
    if !security.guards_administration() {
        return Ok(());
    }
    if security.admin_listen.is_some() && !arrival.is_for_administrators {
        let why = "administration has an address of its own: see --admin-listen of the servers";
        return Err(Refusal::new(StatusCode::FORBIDDEN, "REFUSED", why));
    }
    let needs_no_proof = security.admin_token.is_none() && security.admin_certificates.is_empty();
    match needs_no_proof || proves_administration(site, arrival, headers).await? {
        true => Ok(()),
        false => Err(only_administrators()),
    }
}

pub(super) fn only_administrators() -> Refusal {
    let why = "only administrators may do that: give the servers' --admin-token, or the user of --super-digest";
    Refusal::new(StatusCode::UNAUTHORIZED, "AUTH_FAILED", why)
}

/// Whether the sender of a request has proved to be an administrator.
pub(super) async fn proves_administration(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<bool, Refusal> {
    let security = &site.security;
    let subject = arrival.proof.subject.as_deref();
    if subject.is_some_and(|subject| security.is_admin_certificate(subject))
        || has_token(security, headers)
    {
        return Ok(true);
    }
    let caller = Caller::new(site, arrival, headers)?;
    if caller.proofs.is_empty() {
        return Ok(false);
    }
    site.get(move |site| {
        running(site)?.with_view(|view| {
            let ids = view.identities(&caller.address, &caller.verified, &caller.proofs);
            Ok(ids.is_ok_and(|ids| view.machine().may_reconfigure(&ids)))
        })
    })
    .await?
}

/// Whether the sender of a request may take a backup, and so may see everything.
pub(super) async fn may_back_up(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<bool, Refusal> {
    if is_administrator(site, arrival, headers).await.is_err() {
        return Ok(false);
    }
    if site.security.guards_administration() {
        return Ok(true);
    }
    site.get(|site| Ok(running(site)?.with_view(|view| view.machine().hides_nothing())))
        .await?
}

/// Whether a request has the token of the administrators.
fn has_token(security: &Security, headers: &HeaderMap) -> bool {
    let Some(wanted) = &security.admin_token else {
        return false;
    };
    // Comparing checksums takes no longer for a token that begins in the right way.
    let wanted = Sha256::digest(wanted.text());
    headers.get_all(header::AUTHORIZATION).iter().any(|value| {
        let given = value.to_str().ok().and_then(|value| value.split_once(' '));
        given.is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer") && Sha256::digest(token.trim()) == wanted
        })
    })
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::security::Secret;
    use crate::stream::Proof;

    fn arrival(is_encrypted: bool, subject: Option<&str>) -> Arrival {
        Arrival {
            address: "127.0.0.1:1".parse().unwrap(),
            may_stay: true,
            is_for_administrators: false,
            socket: -1,
            hang_up: Default::default(),
            proof: Proof {
                binding: is_encrypted.then_some([0; 32]),
                subject: subject.map(Into::into),
                is_member: false,
            },
        }
    }

    #[test]
    fn each_path_has_its_demands() {
        let file = || Some(PathBuf::new());
        let mut security = Security {
            certificate: file(),
            client_certificates: ClientCertificates::Need,
            ..Security::default()
        };
        let mut check = |plain_members, path, connection: (bool, Option<&str>), admitted| {
            security.allows_plain_members = plain_members;
            let arrival = arrival(connection.0, connection.1);
            let outcome = admit(&security, &arrival, path);
            assert_eq!(outcome.is_ok(), admitted, "{path} {connection:?}");
        };
        check(false, "/", (true, Some("CN=ann")), true);
        check(false, "/", (true, None), false);
        check(false, "/", (false, None), false);
        check(false, "/healthz", (true, None), true);
        check(false, "/healthz", (false, None), true);
        check(false, "/peer", (true, None), true);
        check(false, "/peer", (false, None), false);
        check(true, "/peer", (false, None), true);
        check(true, "/", (false, None), false);
    }

    #[test]
    fn a_token_is_compared_as_a_whole() {
        let security = Security {
            admin_token: Secret::read("otter").ok(),
            ..Security::default()
        };
        for (value, is_right) in [
            ("Bearer otter", true),
            ("bearer  otter ", true),
            ("Bearer otte", false),
            ("Basic otter", false),
            ("otter", false),
        ] {
            let headers = HeaderMap::from_iter([(header::AUTHORIZATION, value.parse().unwrap())]);
            assert_eq!(has_token(&security, &headers), is_right, "{value}");
        }
        assert!(!has_token(&security, &HeaderMap::new()));
    }

    #[test]
    fn every_path_belongs_somewhere() {
        assert_eq!(part_of("/"), Some(Part::Page));
        assert_eq!(part_of("/app.wasm"), Some(Part::Page));
        assert_eq!(part_of("/api/v1/members/4"), Some(Part::Status));
        assert_eq!(part_of("/api/v1/cluster"), Some(Part::Status));
        assert_eq!(part_of("/api/v1/znodes/app"), None);
        assert_eq!(part_of("/ws"), None);
    }
}
