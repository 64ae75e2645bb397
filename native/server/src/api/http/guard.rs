//! Applies the access table to HTTP requests, before their handlers run. An administrator has the
//! token, or a certificate that the settings name, or credentials to which `/zookeeper/config`
//! grants write permission.

use core::net::IpAddr;
use core::time::Duration;

use axum::extract::{Extension, MatchedPath, Query, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use otterkeeper_api::CLUSTER_HEADER;
use otterkeeper_node::node::View;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::arrival::Arrival;
use super::input::{Caller, credentials, has_token};
use super::refusal::Refusal;
use super::site::{SiteHandle, may_enter, running, text_of};
use super::{admission, config_acl};
use crate::security::access_table::{Access, Reach};
use crate::security::{ClientCertificates, Security};
use crate::telemetry::audit::AdminRequest;

/// How long the lookup of a member's host name may take.
const LOOKUP_LIMIT: Duration = Duration::from_secs(1);

/// Runs the handler of a request only if the access table and the settings permit it.
pub(super) async fn check(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    request: Request,
    next: Next,
) -> Response {
    let route = request.extensions().get().map_or("", MatchedPath::as_str);
    let access = Access::of_route(request.method().as_str(), route, &flags(&request));
    if let Err(why) = admit(&site.security, &arrival, access) {
        return (StatusCode::BAD_REQUEST, format!("{why}\n")).into_response();
    }
    let Some(access) = access else {
        return if Access::has_route(route) {
            wrong_method(request).await.into_response()
        } else {
            undeclared(route).into_response()
        };
    };
    let is_audited = matches!(access, Access::Administration | Access::Everything);
    let audit = is_audited.then(|| AdminRequest {
        users: users(&site, &arrival, request.headers()),
        ip: arrival.address.ip().to_string(),
        operation: format!("{} {}", request.method(), request.uri()),
    });
    let record = |result| audit.iter().for_each(|audit| audit.record(result));
    let (reach, headers) = (access.reach(request.method().as_str()), request.headers());
    let permitted = async {
        check_origin(access, &site, headers).await?;
        check_reach(reach, &site, &arrival, headers).await?;
        permit(access, &site, &arrival, headers).await?;
        check_cluster(&site, headers).await?;
        is_exempt(access, &site, &arrival, headers).await
    };
    let admitted = match permitted.await {
        Ok(is_exempt) => admission::admit((access, is_exempt), &site, &arrival, request).await,
        Err(refusal) => Err(refusal),
    };
    let request = match admitted {
        Ok(request) => request,
        Err(refusal) => {
            record("failure");
            return refusal.into_response();
        }
    };
    // A change can outlast its client or this server, and then this line is its only record.
    record("invoked");
    let response = next.run(request).await;
    match response.status() {
        status if status.is_success() => record("success"),
        // The leader logs the outcome.
        status if status.is_redirection() => {}
        _ => record("failure"),
    }
    response
}

/// The names of a request's parameters, except those that are turned off.
fn flags(request: &Request) -> Vec<String> {
    let query = Query::<Vec<(String, String)>>::try_from_uri(request.uri());
    let parameters = query.map(|query| query.0).unwrap_or_default().into_iter();
    let set = parameters.filter(|(_, value)| value != "false");
    set.map(|(name, _)| name).collect()
}

/// The response to a method that a path does not support. The `Allow` header lists those that it
/// does.
pub async fn wrong_method(request: Request) -> Refusal {
    let why = format!(
        "{} does not support {}: see the Allow header",
        request.uri().path(),
        request.method()
    );
    Refusal::new(StatusCode::METHOD_NOT_ALLOWED, "WRONG_METHOD", why)
}

fn undeclared(route: &str) -> Refusal {
    let why = format!("the route {route:?} has no row in the access table");
    Refusal::forbidden(why)
}

/// Whether a request with this access may come over such a connection.
fn admit(
    security: &Security,
    arrival: &Arrival,
    access: Option<Access>,
) -> Result<(), &'static str> {
    let proof = &arrival.proof;
    if security.certificate.is_none() {
        return Ok(());
    }
    let allows_plain = match access {
        Some(Access::Peer) => security.is_member_tls_optional(),
        Some(Access::Health) => true,
        _ => security.allows_plain_clients,
    };
    if proof.binding.is_none() && !allows_plain {
        return Err(
            "this port requires TLS: use https:// or wss://, or pass --tls-ca on the command line",
        );
    }
    let needs = security.client_certificates == ClientCertificates::Need
        && proof.binding.is_some()
        && !matches!(access, Some(Access::Peer | Access::Health));
    if needs && proof.subject.is_none() && !proof.is_member {
        Err("this port requires a client certificate: pass --tls-cert on the command line")
    } else {
        Ok(())
    }
}

/// Checks that the request is meant for this cluster, because an address can point to another
/// server by the time a client sends its change.
async fn check_cluster(site: &SiteHandle, headers: &HeaderMap) -> Result<(), Refusal> {
    let Some(meant) = headers.get(CLUSTER_HEADER) else {
        return Ok(());
    };
    match site.get(|site| site.peers.lifecycle().cluster()).await? {
        Some(own) if *meant == own => Ok(()),
        _ => Err(Refusal::conflict(
            "this request is meant for another cluster",
        )),
    }
}

/// Applies the rules for browsers to a request with an `Origin`.
async fn check_origin(
    access: Access,
    site: &SiteHandle,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    // The page's files hold no data, and browsers send an `Origin` for its scripts too.
    let Some(origin) = headers
        .get(header::ORIGIN)
        .filter(|_| !matches!(access, Access::Page))
    else {
        return Ok(());
    };
    let origin = String::from_utf8_lossy(origin.as_bytes());
    let host = text_of(headers, header::HOST);
    let names = site.get(|site| site.host_names.clone()).await?;
    may_enter(
        host.as_deref(),
        Some(&origin),
        &names,
        &site.security.allowed_origins,
    )
}

/// Applies `local-clients-only`. Credentials that ZooKeeper's client port accepts, such as a super
/// user's, are not exempt.
pub(super) async fn check_reach(
    reach: Reach,
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    let is_exempt = !site.security.local_clients_only
        || arrival.is_local
        || arrival.is_for_administrators
        || arrival.proof.is_member
        || has_token(&site.security, headers);
    let why = match reach {
        _ if is_exempt => return Ok(()),
        Reach::Anywhere => return Ok(()),
        Reach::Members if is_member_host(site, arrival.address.ip()).await? => return Ok(()),
        Reach::Members => "the members' machines",
        Reach::Local => "its own machine",
    };
    let why = format!(
        "this server accepts this request only from {why} (--local-clients-only): send it from there, or pass --admin-token"
    );
    Err(Refusal::forbidden(why))
}

/// Whether another member has this address. A name that cannot be resolved matches nothing.
async fn is_member_host(site: &SiteHandle, ip: IpAddr) -> Result<bool, Refusal> {
    let members = site.get(|site| site.peers.addresses()).await?;
    let lookups = members
        .into_iter()
        .map(|(_, address)| timeout(LOOKUP_LIMIT, lookup_host(address)));
    let mut found = join_all(lookups)
        .await
        .into_iter()
        .flatten()
        .flatten()
        .flatten();
    Ok(found.any(|address| address.ip().to_canonical() == ip.to_canonical()))
}

/// Checks that the sender of a request has this access.
pub(super) async fn permit(
    access: Access,
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    let is_closed = |part| site.security.closed.contains(&part);
    match access {
        Access::Administration | Access::Everything => may_administer(site, arrival, headers).await,
        Access::Page | Access::Metrics | Access::Status if access.part().is_some_and(is_closed) => {
            may_administer(site, arrival, headers).await
        }
        Access::Clients(word) => may_see_clients(word, site, arrival, headers).await,
        Access::Page | Access::Metrics | Access::Status => Ok(()),
        Access::Health | Access::Description => Ok(()),
        // The handler checks again, with the access level of the command.
        Access::Command => Ok(()),
        // The node checks these, as it does on the ZooKeeper port.
        Access::Connect | Access::Session | Access::Read | Access::Write | Access::Reconfig => {
            Ok(())
        }
        Access::Peer => Ok(()),
    }
}

/// Whether the sender could download a backup, and so may see any path.
pub(super) async fn may_see_paths(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> bool {
    check_reach(Access::Everything.reach("POST"), site, arrival, headers)
        .await
        .is_ok()
        && may_administer(site, arrival, headers).await.is_ok()
}

async fn may_administer(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    let security = &site.security;
    if security.admin_listen.is_some() && !arrival.is_for_administrators {
        let why =
            "administration is served on a separate port: use the server's --admin-listen address";
        return Err(Refusal::forbidden(why));
    }
    if is_administrator(site, arrival, headers).await? {
        return Ok(());
    }
    let why = match security.lack_of_administrator() {
        Some(advice) => return Err(Refusal::forbidden(advice).admins_only()),
        None if security.accepts_local_token => {
            "only administrators may do that: run `otterkeeper` as the server's user and without \
             a proxy, send that user's local token (by default in \
             ~/.local/state/otterkeeper/local-token), or give the servers an --admin-token"
        }
        None => {
            "only administrators may do that: pass the servers' --admin-token, or authenticate as \
             the --super-digest user"
        }
    };
    Err(Refusal::new(StatusCode::UNAUTHORIZED, "AUTH_FAILED", why).admins_only())
}

/// Whether the sender of a request has proved to be an administrator.
pub(super) async fn is_administrator(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<bool, Refusal> {
    let security = &site.security;
    let subject = arrival.proof.subject.as_deref();
    if subject.is_some_and(|subject| security.is_admin_certificate(subject))
        || has_token(security, headers)
        || arrival.proof.is_member && !security.has_admin_credentials()
    {
        return Ok(true);
    }
    let caller = Caller::new(site, arrival, headers)?;
    if caller.proofs.is_empty() {
        return Ok(false);
    }
    site.get(move |site| {
        running(site)?.with_view(|view| {
            let ids = caller.identities(view);
            Ok(ids.is_ok_and(|ids| config_acl::names_administrator(view.machine(), &ids)))
        })
    })
    .await?
}

/// Whether the sender satisfies `enforce-auth`, and no ACL hides anything from it.
async fn may_read_all_data(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<bool, Refusal> {
    let caller = Caller::new(site, arrival, headers)?;
    site.get(move |site| {
        let may_read =
            |view: View<'_>| caller.identities(view).is_ok() && view.machine().hides_nothing();
        Ok(running(site)?.with_view(may_read))
    })
    .await?
}

async fn may_see_clients(
    word: &'static str,
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    // Reading these lists is not administration, so by default only the data's ACLs decide.
    if site.call(move |_, monitor| monitor.allows(word)).await?
        || is_administrator(site, arrival, headers).await?
        || !site.security.guards_administration()
            && may_read_all_data(site, arrival, headers).await?
    {
        return Ok(());
    }
    let why = format!(
        "only administrators may see this: pass the servers' --admin-token, or add {word} to --four-letter-words"
    );
    Err(Refusal::forbidden(why).admins_only())
}

/// The names under which the audit log lists the sender of a request.
fn users(site: &SiteHandle, arrival: &Arrival, headers: &HeaderMap) -> Vec<String> {
    let token = has_token(&site.security, headers).then_some("admin-token");
    let proofs = credentials(headers).unwrap_or_default();
    // A proof without a colon may be a password alone.
    let digests = proofs.iter().filter(|(scheme, _)| scheme == "digest");
    let digests = digests.filter_map(|(_, proof)| Some(proof.split_once(':')?.0));
    let names = arrival.proof.subject.as_deref().into_iter();
    let names = names.chain(token).chain(digests);
    names.map(str::to_owned).collect()
}

/// Whether a request comes from an administrator or a member, who are exempt from the client
/// limits.
async fn is_exempt(
    access: Access,
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<bool, Refusal> {
    Ok(match access {
        Access::Read | Access::Write => {
            arrival.proof.is_member || is_administrator(site, arrival, headers).await?
        }
        Access::Administration | Access::Everything => true,
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use axum::Router;
    use axum::body::Body;
    use axum::middleware::from_fn_with_state;
    use axum::routing::get;
    use hyper::service::Service;
    use hyper_util::service::TowerToHyperService;

    use super::*;
    use crate::net::stream::Proof;
    use crate::security::Secret;

    fn arrival(is_encrypted: bool, subject: Option<&str>) -> Arrival {
        Arrival::local(Proof {
            binding: is_encrypted.then_some([0; 32]),
            subject: subject.map(Into::into),
            is_member: false,
        })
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
            let outcome = admit(&security, &arrival, Access::of_route("GET", path, &[]));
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
        let security = Security::default();
        security.secrets.write().admin_token = Secret::read("otter").ok();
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
    fn a_handler_without_a_row_never_runs() {
        let (site, _) = SiteHandle::new(Default::default());
        let router = Router::new()
            .route("/healthz", get(async || "").post(async || ""))
            .route("/forgotten", get(async || ""))
            .layer(from_fn_with_state(site, check))
            .layer(Extension(arrival(false, None)));
        let service = TowerToHyperService::new(router);
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        for (method, path, status) in [
            ("GET", "/healthz", 200),
            ("POST", "/healthz", 405),
            ("GET", "/forgotten", 403),
        ] {
            let request = Request::builder().method(method).uri(path);
            let reply = service.call(request.body(Body::empty()).unwrap());
            assert_eq!(runtime.block_on(reply).unwrap().status(), status, "{path}");
        }
    }
}
