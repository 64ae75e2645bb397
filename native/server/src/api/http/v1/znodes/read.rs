//! `GET /api/v1/znodes/app` shows the data or the children of a znode, at once or after a change.

use core::time::Duration;

use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use otterkeeper_api::znodes::GetQuery;
use otterkeeper_node::request::{Error, List, Read, ReadKind, Reply, Request, Response as Answer};
use tokio::time::{Instant, timeout_at};

use super::etag::{Format, Tags};
use super::{changes, duration, etag, in_json, znode};
use crate::api::elsewhere;
use crate::api::http::arrival::Arrival;
use crate::api::http::exchange::{begin_poll, reserve_reply};
use crate::api::http::input::{Caller, Params};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, may_read, stopping, text_of, while_caller_waits};
use crate::api::http::v1::visit::Visit;
use crate::driver::Reading;

/// The maximum data size and number of children that the node's thread turns into JSON.
const SHORT_BYTES: i32 = 256 << 10;
const SHORT_LIST: i32 = 4_096;
/// About the size of a page of children with their data.
const PAGE_BYTES: u64 = 1 << 20;
const LONGEST_WAIT: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Freshness {
    Local,
    /// Linearizable, except on a mirror.
    Default,
    Latest,
}

/// A request, which a long poll answers more than once.
struct Get {
    site: SiteHandle,
    caller: Caller,
    headers: HeaderMap,
    path: String,
    read: Request,
    is_raw: bool,
    /// The ETags in `If-None-Match`.
    known: Option<Tags>,
}

pub(in crate::api::http) async fn get(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    path: Option<Path<String>>,
    Params(query): Params<GetQuery>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let path = znode(path)?;
    let get = Get {
        caller: Caller::new(&site, &arrival, &headers)?,
        read: read_of(&query, &path)?,
        is_raw: query.raw,
        known: Tags::of(&headers, &header::IF_NONE_MATCH)?,
        site,
        headers,
        path,
    };
    let freshness = match (query.local, query.latest) {
        (false, false) => Freshness::Default,
        (false, true) => Freshness::Latest,
        (true, false) if query.wait.is_none() => Freshness::Local,
        // A member that lags would report its older state as a change.
        (true, _) => return Err(Refusal::bad_request("local excludes latest and wait")),
    };
    let response = match &query.wait {
        Some(wait) => get.poll(duration("wait", wait, LONGEST_WAIT)?).await?,
        None => get.answer(freshness).await?,
    };
    let tag = etag_of(&response);
    if response.status() == StatusCode::OK && get.known.is_some_and(|known| known.contains(&tag)) {
        return Ok((StatusCode::NOT_MODIFIED, [(header::ETAG, tag)]).into_response());
    }
    Ok(response)
}

fn etag_of(response: &Response) -> String {
    text_of(response.headers(), header::ETAG).unwrap_or_default()
}

fn read_of(query: &GetQuery, path: &str) -> Result<Request, Refusal> {
    if query.children && query.data {
        return Ok(Request::List(List {
            path: path.into(),
            after: query.after.clone().unwrap_or_default(),
            limit: u32::MAX,
            data: true,
            ..List::default()
        }));
    }
    if query.data || query.after.is_some() {
        return Err(Refusal::bad_request(
            "data needs children, and after needs both",
        ));
    }
    let kind = if query.children {
        ReadKind::Children
    } else {
        ReadKind::Data
    };
    Ok(Request::Read(Read::new(kind, path)))
}

impl Get {
    /// Responds once the ETag is not a known one, or else differs from the current one, or once the
    /// time has passed.
    async fn poll(&self, wait: Duration) -> Result<Response, Refusal> {
        let deadline = Instant::now() + wait;
        let (caller, headers) = (self.caller.clone(), self.headers.clone());
        let (path, read) = (self.path.clone(), self.read.clone());
        // The watch comes first, so that no change is missed.
        let mut changes = while_caller_waits(&self.site, async move |site, node| {
            may_read(&headers, &site.host_names)?;
            changes::watch(node, caller, path, read).await
        })
        .await?;
        let (mut first, mut freshness, mut is_over) = (None, Freshness::Latest, false);
        loop {
            let response = self.answer(freshness).await?;
            let tag = etag_of(&response);
            let is_known = match &self.known {
                Some(known) => known.contains(&tag),
                None => *first.get_or_insert_with(|| tag.clone()) == tag,
            };
            if is_over || !is_known {
                return Ok(response);
            }
            drop(response);
            begin_poll()?;
            is_over = timeout_at(deadline, changes.recv()).await != Ok(Some(()));
            freshness = Freshness::Local;
        }
    }

    async fn answer(&self, freshness: Freshness) -> Result<Response, Refusal> {
        reserve_reply(&self.read).await?;
        let (path, is_raw) = (self.path.clone(), self.is_raw);
        let (reading, format) = self.read(freshness).await?;
        let respond = move |reply| respond(&path, reply, is_raw, format);
        match reading {
            Reading::Done(reply) if !is_long(&reply, is_raw) => respond(reply),
            Reading::Done(reply) => elsewhere(move || respond(reply))
                .await
                .ok_or_else(stopping)?,
            // One job, so that only one list at a time exists as separate strings.
            Reading::Long(build) => elsewhere(move || respond(build()))
                .await
                .ok_or_else(stopping)?,
        }
    }

    async fn read(&self, freshness: Freshness) -> Result<(Reading, Format), Refusal> {
        let (caller, headers, read) =
            (self.caller.clone(), self.headers.clone(), self.read.clone());
        while_caller_waits(&self.site, async move |site, node| {
            may_read(&headers, &site.host_names)?;
            let (outage, is_mirror) =
                node.with_view(|view| (view.outage(), view.machine().is_mirror()));
            if let Some(outage) = outage.filter(|_| freshness != Freshness::Latest) {
                return Err(Refusal::unavailable(outage.to_string()));
            }
            let ids = node.with_view(|view| caller.identities(view));
            let ids = ids.map_err(|error| Refusal::of(error, "the Authorization header"))?;
            if freshness == Freshness::Latest || freshness == Freshness::Default && !is_mirror {
                Visit::open(node.clone(), caller.clone())
                    .await?
                    .sync()
                    .await?;
            }
            let reading = match read {
                Request::Read(read) => node.read(read, &caller.address, ids),
                Request::List(list) => node.list(list, PAGE_BYTES, &caller.address, ids),
                _ => unreachable!("`read_of` makes no other request"),
            };
            let has_conditions = node.with_view(|view| view.machine().has_conditions());
            Ok((reading, Format::new(has_conditions)))
        })
        .await
    }
}

fn is_long(reply: &Reply, is_raw: bool) -> bool {
    match &reply.result {
        Ok(Answer::Data { stat, .. }) => !is_raw && stat.data_length > SHORT_BYTES,
        Ok(Answer::Children { stat, .. }) => stat.num_children > SHORT_LIST,
        _ => false,
    }
}

fn respond(path: &str, reply: Reply, is_raw: bool, format: Format) -> Result<Response, Refusal> {
    match reply.result {
        Err(error @ Error::NoNode) => {
            Ok(([(header::ETAG, etag::MISSING)], Refusal::of(error, path)).into_response())
        }
        Err(error) => Err(Refusal::of(error, path)),
        Ok(ref answer @ Answer::Data { ref data, .. }) if is_raw => {
            let headers = [
                (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
                (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
                (header::ETAG, format.etag(path, answer)),
            ];
            Ok((headers, data.clone().unwrap_or_default()).into_response())
        }
        Ok(answer) => Ok(in_json(path, reply.zxid, answer, format)),
    }
}
