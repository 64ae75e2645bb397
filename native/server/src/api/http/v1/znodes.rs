//! Znodes over HTTP: `GET`, `PUT` and `DELETE /api/v1/znodes/app/x`. The ETag is the version of the data.

use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use otterkeeper_api::znodes::{DeleteQuery, GetQuery, PutQuery};
use otterkeeper_node::recipe::Parents;
use otterkeeper_node::request::{
    Acl, CreateMode, Error, Op, Read, ReadKind, Reply, Request, Response as Answer,
};
use otterkeeper_node::wire::json;
use serde::Serialize;
use serde_json::Value;

use super::request_session::Visit;
use crate::api::elsewhere;
use crate::api::http::arrival::Arrival;
use crate::api::http::exchange::reserve_reply;
use crate::api::http::input::{Caller, Params, check_path};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, may_read, on_node, running, stopping};
use crate::driver::Reading;

/// Limits on the data and the children that the node's thread turns into JSON.
const SHORT_BYTES: i32 = 256 << 10;
const SHORT_LIST: i32 = 4_096;

/// What `If-Match` and `If-None-Match` demand.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Condition {
    None,
    /// The znode does not exist.
    Absent,
    /// The znode exists.
    Present,
    /// The data has this version.
    Version(i32),
}

/// `GET /api/v1/znodes/app` shows the data or the children of a znode.
pub(in crate::api::http) async fn get(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    path: Option<Path<String>>,
    Params(shown): Params<GetQuery>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let path = znode(path)?;
    let read = Read {
        kind: match shown.children {
            true => ReadKind::Children,
            false => ReadKind::Data,
        },
        path: path.clone(),
        watch: false,
    };
    let caller = Caller::new(&site, &arrival, &headers)?;
    reserve_reply(&read).await?;
    let local = read.clone();
    let names = headers.clone();
    let checked = site.get(move |site| {
        may_read(&names, &site.host_names)?;
        let node = running(site)?;
        if shown.latest {
            return Ok(None);
        }
        let ids = node.with_view(|view| match view.outage() {
            Some(outage) => Err(Refusal::unavailable(outage.to_string())),
            None => caller
                .identities(view)
                .map_err(|error| Refusal::of(error, "the Authorization header")),
        })?;
        Ok(Some(node.read(local, &caller.address, ids)))
    });
    let reply = match checked.await?? {
        Some(Reading::Done(reply)) => reply,
        // One job, so that only one list at a time exists as separate strings.
        Some(Reading::Long(build)) => {
            let respond = move || respond(&path, build(), shown.raw);
            return elsewhere(respond).await.ok_or_else(stopping)?;
        }
        None => {
            let work = async move |visit: &mut Visit| visit.call(Request::Latest(read)).await;
            in_session(&site, &arrival, &headers, work).await?
        }
    };
    let is_long = match &reply.result {
        Ok(Answer::Data { stat, .. }) => !shown.raw && stat.data_length > SHORT_BYTES,
        Ok(Answer::Children { stat, .. }) => stat.num_children > SHORT_LIST,
        _ => false,
    };
    let respond = move || respond(&path, reply, shown.raw);
    if is_long {
        elsewhere(respond).await.ok_or_else(stopping)?
    } else {
        respond()
    }
}

/// The response to a read.
fn respond(path: &str, reply: Reply, is_raw: bool) -> Result<Response, Refusal> {
    match &reply.result {
        Err(error) => Err(Refusal::of(*error, path)),
        Ok(Answer::Data { data, stat }) if is_raw => {
            let headers = [
                (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
                (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
                (header::ETAG, etag(stat.version)),
            ];
            Ok((headers, data.clone().unwrap_or_default()).into_response())
        }
        Ok(_) => Ok(shown_in_json(path, reply)),
    }
}

/// `PUT /api/v1/znodes/app` stores the body as the data of a znode, which is created if it does not exist.
pub(in crate::api::http) async fn put(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    path: Option<Path<String>>,
    Params(stored): Params<PutQuery>,
    headers: HeaderMap,
    data: Bytes,
) -> Result<Response, Refusal> {
    let path = znode(path)?;
    let condition = condition(&headers)?;
    let at = path.clone();
    let (reply, is_new) = in_session(&site, &arrival, &headers, async move |visit: &mut Visit| {
        if stored.parents {
            create_parents(visit, &at).await?;
        }
        store(visit, &at, data, condition).await
    })
    .await?;
    if let Err(error) = reply.result {
        return Err(refused(error, &path, condition));
    }
    let mut response = shown_in_json(&path, reply);
    if is_new {
        *response.status_mut() = StatusCode::CREATED;
    }
    Ok(response)
}

/// `DELETE /api/v1/znodes/app` deletes a znode without children.
pub(in crate::api::http) async fn delete(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    path: Option<Path<String>>,
    Params(DeleteQuery {}): Params<DeleteQuery>,
    headers: HeaderMap,
) -> Result<StatusCode, Refusal> {
    let path = znode(path)?;
    let condition = condition(&headers)?;
    let version = match condition {
        Condition::Version(version) => version,
        Condition::None | Condition::Present => -1,
        Condition::Absent => {
            let why = "If-None-Match is not supported when deleting a znode";
            return Err(Refusal::bad_request(why));
        }
    };
    let delete = Op::delete(path.clone(), version);
    let work = async move |visit: &mut Visit| visit.call(Request::Write(delete)).await;
    let reply = in_session(&site, &arrival, &headers, work).await?;
    match reply.result {
        Ok(_) => Ok(StatusCode::NO_CONTENT),
        Err(error) => Err(refused(error, &path, condition)),
    }
}

/// The path of a request. The root has none after `/api/v1/znodes`.
fn znode(path: Option<Path<String>>) -> Result<String, Refusal> {
    let path = path.map_or_else(String::new, |Path(path)| path);
    let path = format!("/{}", path.strip_suffix('/').unwrap_or(&path));
    check_path(&path)?;
    Ok(path)
}

fn etag(version: i32) -> String {
    format!("\"{version}\"")
}

fn condition(headers: &HeaderMap) -> Result<Condition, Refusal> {
    let unclear = || {
        Refusal::bad_request(
            "If-Match accepts the ETag of an earlier response, such as \"3\", or *; If-None-Match accepts only *",
        )
    };
    let (wanted, unwanted) = (header::IF_MATCH, header::IF_NONE_MATCH);
    match (headers.get(wanted), headers.get(unwanted)) {
        (None, None) => Ok(Condition::None),
        (None, Some(value)) if value == "*" => Ok(Condition::Absent),
        (Some(value), None) if value == "*" => Ok(Condition::Present),
        (Some(value), None) => {
            let tag = value.to_str().ok();
            let version = tag.and_then(|tag| tag.trim_matches('"').parse().ok());
            let version = version.filter(|version| 0 <= *version);
            version.map(Condition::Version).ok_or_else(unclear)
        }
        _ => Err(unclear()),
    }
}

/// An error of a write. One that the condition foresees is a failed condition.
fn refused(error: Error, path: &str, condition: Condition) -> Refusal {
    let mut refusal = Refusal::of(error, path);
    if matches!(
        (condition, error),
        (Condition::Absent, Error::NodeExists)
            | (Condition::Present | Condition::Version(_), Error::NoNode)
    ) {
        refusal.code = StatusCode::PRECONDITION_FAILED;
    }
    refusal
}

/// Creates the missing parents of a znode.
async fn create_parents(visit: &mut Visit, path: &str) -> Result<(), Refusal> {
    // The parents would stay after the znode itself is refused.
    if otterkeeper_node::service::path::depth(path) > visit.max_depth() {
        return Err(Refusal::of(Error::BadArguments, path));
    }
    let parent = otterkeeper_node::service::path::parent(path);
    let found = visit
        .call(Request::Read(Read::new(ReadKind::Exists, parent)))
        .await?;
    let mut exists = found.result != Err(Error::NoNode);
    let mut parents = Parents::new(parent);
    while !exists {
        let reply = visit.call(create(parents.path(), Bytes::new())).await?;
        exists = parents
            .advance(reply.result.err())
            .map_err(|error| Refusal::of(error, parents.path()))?;
    }
    Ok(())
}

/// Stores data under the condition. Returns the reply, and whether the znode is new.
async fn store(
    visit: &mut Visit,
    path: &str,
    data: Bytes,
    condition: Condition,
) -> Result<(Reply, bool), Refusal> {
    loop {
        if matches!(condition, Condition::None | Condition::Absent) {
            let reply = visit.call(create(path, data.clone())).await?;
            if condition == Condition::Absent || reply.result != Err(Error::NodeExists) {
                return Ok((reply, true));
            }
        }
        let version = match condition {
            Condition::Version(version) => version,
            _ => -1,
        };
        let set = Op::set_data(path, Some(data.clone()), version);
        let reply = visit.call(Request::Write(set)).await?;
        // Another client may have deleted the znode in between.
        if condition != Condition::None || reply.result != Err(Error::NoNode) {
            return Ok((reply, false));
        }
    }
}

fn create(path: &str, data: Bytes) -> Request {
    Request::Write(Op::Create {
        path: path.to_owned(),
        data: Some(data),
        acl: Acl::inherited(),
        mode: CreateMode::Persistent,
        stat: true,
    })
}

/// Works in a session that lasts as long as the work.
async fn in_session<T: Send + 'static>(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
    work: impl AsyncFnOnce(&mut Visit) -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    let caller = Caller::new(site, arrival, headers)?;
    on_node(site, async move |_, node| {
        let mut visit = Visit::open(node, caller).await?;
        let outcome = work(&mut visit).await;
        visit.leave();
        outcome
    })
    .await
}

/// A successful reply in the words of the WebSocket, with the path.
fn shown_in_json(path: &str, mut reply: Reply) -> Response {
    #[derive(Serialize)]
    struct Shown {
        #[serde(skip_serializing_if = "Option::is_none")]
        names: Option<Vec<String>>,
        #[serde(flatten)]
        others: Value,
    }

    // The names are written directly, because a `Value` of them is several times their size.
    let names = match &mut reply.result {
        Ok(Answer::Children { names, .. }) => Some(core::mem::take(names)),
        _ => None,
    };
    let text = json::encode_reply(0, &reply);
    let mut all: Value = serde_json::from_str(&text).unwrap_or_default();
    let mut shown = all["ok"].take();
    if let Some(fields) = shown.as_object_mut() {
        fields.remove("type");
        fields.remove("names");
        fields.insert("path".into(), path.into());
        fields.insert("zxid".into(), all["zxid"].take());
    }
    let version = shown["stat"]["version"].as_i64();
    let tag = etag(
        version
            .and_then(|version| version.try_into().ok())
            .unwrap_or(-1),
    );
    // A growing buffer would need up to three times the memory. Paths have no control characters,
    // so only quotes and backslashes are escaped.
    let length = |name: &String| 3 + name.len() + name.matches(['"', '\\']).count();
    let names_bytes: usize = names.iter().flatten().map(length).sum();
    let mut body = Vec::with_capacity(names_bytes + text.len() + 2 * path.len() + 64);
    let shown = Shown {
        names,
        others: shown,
    };
    // Writing strings and a `Value` to a vector cannot fail.
    let _ = serde_json::to_writer(&mut body, &shown);
    drop(shown);
    let headers = [
        (header::CONTENT_TYPE, "application/json".to_owned()),
        (header::ETAG, tag),
    ];
    (headers, body).into_response()
}
