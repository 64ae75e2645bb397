//! `/api/v1/sessions`, `/api/v1/watches` and `/api/v1/top`: the clients of the whole cluster, what
//! they watch, and which are the busiest. They show paths and addresses, so the access table
//! restricts them.

use core::net::{IpAddr, SocketAddr};
use core::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use otterkeeper_api::clients::{
    EndQuery, LONGEST_LIST, Sessions, SessionsQuery, Watches, WatchesQuery,
};
use otterkeeper_api::top::{LONGEST_TOP, Top, TopQuery};
use otterkeeper_node::base::id::{NodeId, SessionId};
use otterkeeper_node::internal::is_outcome_unknown;
use otterkeeper_node::request::Error;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;

use crate::api::cluster_report::{self, SessionFilter, WatchFilter, WatchListCursor};
use crate::api::http::input::{Params, check_path};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, may_read, on_node, while_caller_waits};

/// How long the cluster may take to commit the end of a session.
const END_LIMIT: Duration = Duration::from_secs(10);

/// Limits the number of concurrent searches.
static SEARCHES: Semaphore = Semaphore::const_new(8);

/// `GET /api/v1/sessions?limit=100&after=ID&address=IP&member=2&plain`.
pub(in crate::api::http) async fn sessions(
    State(site): State<SiteHandle>,
    Params(query): Params<SessionsQuery>,
    headers: HeaderMap,
) -> Result<Json<Sessions>, Refusal> {
    let (after, only) = (session_of(query.after)?, session_of(query.session)?);
    let limit = checked(query.limit, LONGEST_LIST)?;
    let filter = SessionFilter {
        after: after.max(only.map(|id| id.saturating_sub(1))).unwrap_or(0),
        limit: if only.is_some() { 1 } else { limit },
        address: address_of(query.address)?,
    };
    let (member, plain) = (query.member.map(NodeId::of_server), query.plain);
    let _search = admit(&site, &headers).await?;
    let found = on_node(&site, async move |site, node| {
        let is_member = |id| node.with_view(|view| view.configuration().member(id).is_some());
        if let Some(id) = member
            && !is_member(id)
        {
            return Err(Refusal::no_member(id));
        }
        Ok(cluster_report::sessions(&site.peers, filter, member, plain).await)
    });
    let mut found = found.await?;
    if let Some(id) = only {
        found.sessions.retain(|session| session.id.0 == id);
        (found.more, found.next) = (false, None);
    }
    Ok(Json(found))
}

/// `DELETE /api/v1/sessions/3` disconnects a session and stops renewing it.
pub(in crate::api::http) async fn end_session(
    State(site): State<SiteHandle>,
    Path(id): Path<String>,
    Params(EndQuery { now }): Params<EndQuery>,
) -> Result<StatusCode, Refusal> {
    let session = SessionId(session_of(Some(id))?.unwrap_or(0));
    if now && !site.security.is_for_tests {
        let why = "only `otterkeeper dev` expires a session at once: a lock could get two holders";
        return Err(Refusal::bad_request(why));
    }
    while_caller_waits(&site, async move |_, node| {
        if let Some(outage) = node.with_view(|view| view.outage()) {
            return Err(Refusal::unavailable(outage.to_string()));
        }
        match timeout(END_LIMIT, node.end_session(session, now)).await {
            Ok(Ok(())) => Ok(StatusCode::NO_CONTENT),
            Ok(Err(why)) if is_outcome_unknown(&why) => Err(Refusal::of_change(why)),
            Ok(Err(_)) if node.with_view(|view| view.machine().session(session).is_none()) => {
                let why = format!("there is no session {:#x}", session.0);
                Err(Refusal::new(
                    StatusCode::NOT_FOUND,
                    Error::SessionExpired.name(),
                    why,
                ))
            }
            Ok(Err(why)) => Err(Refusal::of_change(why)),
            Err(_) => Err(Refusal::unavailable(
                "the cluster did not respond in time: the session may or may not have been ended",
            )),
        }
    })
    .await
}

/// `GET /api/v1/watches?limit=100&after=NEXT&path=/app&session=3&address=IP`.
pub(in crate::api::http) async fn watches(
    State(site): State<SiteHandle>,
    Params(query): Params<WatchesQuery>,
    headers: HeaderMap,
) -> Result<Json<Watches>, Refusal> {
    if let Some(path) = &query.path {
        check_path(path)?;
    }
    let after = query.after.map(|after| {
        let place = after.parse::<WatchListCursor>();
        place.map_err(|()| {
            Refusal::bad_request(format!(
                "{after:?} is not the `next` value of an earlier response"
            ))
        })
    });
    let filter = WatchFilter {
        after: after.transpose()?,
        limit: checked(query.limit, LONGEST_LIST)?,
        path: query.path,
        session: session_of(query.session)?,
        address: address_of(query.address)?,
    };
    let _search = admit(&site, &headers).await?;
    let found = on_node(&site, async move |site, _| {
        Ok(cluster_report::watches(&site.peers, filter).await)
    });
    found.await.map(Json)
}

/// `GET /api/v1/top?limit=10&by=bytes`.
pub(in crate::api::http) async fn top(
    State(site): State<SiteHandle>,
    Params(query): Params<TopQuery>,
    headers: HeaderMap,
) -> Result<Json<Top>, Refusal> {
    checked(query.limit, LONGEST_TOP)?;
    let _search = admit(&site, &headers).await?;
    let found = on_node(&site, async move |site, _| {
        Ok(cluster_report::top(&site.peers, query).await)
    });
    found.await.map(Json)
}

/// Checks the host name that a browser uses, and acquires a search permit.
pub(super) async fn admit(
    site: &SiteHandle,
    headers: &HeaderMap,
) -> Result<SemaphorePermit<'static>, Refusal> {
    let names = site.get(|site| site.host_names.clone()).await?;
    may_read(headers, &names)?;
    SEARCHES.try_acquire().map_err(|_| {
        let why = "too many searches are in progress on this server: try again later";
        Refusal::unavailable(why)
    })
}

fn checked(limit: usize, longest: usize) -> Result<usize, Refusal> {
    if (1..=longest).contains(&limit) {
        return Ok(limit);
    }
    let why = format!("the limit {limit} is not between 1 and {longest}");
    Err(Refusal::bad_request(why))
}

/// Parses a session ID in this API's format or in that of the logs.
fn session_of(text: Option<String>) -> Result<Option<u64>, Refusal> {
    let Some(text) = text else { return Ok(None) };
    let why = || format!("{text:?} is not a session ID, such as 3 or 0x3");
    let session: SessionId = text.parse().map_err(|_| Refusal::bad_request(why()))?;
    Ok(Some(session.0))
}

fn address_of(text: Option<String>) -> Result<Option<String>, Refusal> {
    let is_address =
        |text: &String| text.parse::<IpAddr>().is_ok() || text.parse::<SocketAddr>().is_ok();
    match text {
        Some(text) if !is_address(&text) => Err(Refusal::bad_request(format!(
            "{text:?} is neither an IP address nor IP:PORT"
        ))),
        text => Ok(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_asked_for_is_checked() {
        let session = |text: &str| session_of(Some(text.to_owned())).ok().flatten();
        assert_eq!([session("17"), session("0x11")], [Some(17); 2]);
        assert_eq!([session("x"), session("0x"), session("-1")], [None; 3]);
        let address = |text: &str| address_of(Some(text.to_owned())).is_ok();
        assert!(address("10.0.0.7") && address("10.0.0.7:80") && address("[::1]:80"));
        assert!(!address("keeper-1") && !address(""));
        let is_valid = |limit| checked(limit, LONGEST_LIST).is_ok();
        assert_eq!([0, 1_000, 1_001].map(is_valid), [false, true, false]);
    }
}
