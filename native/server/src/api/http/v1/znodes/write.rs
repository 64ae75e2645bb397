//! `PUT` and `DELETE /api/v1/znodes/app`.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::sync::Arc;

use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use otterkeeper_api::znodes::{DeleteQuery, PutQuery};
use otterkeeper_node::recipe::Parents;
use otterkeeper_node::request::{
    Acl, CreateMode, Error, Expected, MAX_TTL_MS, Op, Reply, Response as Answer, Stat,
};
use otterkeeper_node::service::path;

use super::etag::{Condition, Format, NO_ZNODE};
use super::{duration, in_json, written_znode};
use crate::api::http::arrival::Arrival;
use crate::api::http::input::{Caller, Params};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node};
use crate::api::http::v1::visit::{Visit, abandoned_write};

struct Put {
    path: String,
    data: Bytes,
    condition: Condition,
    parents: bool,
    ttl: Option<CreateMode>,
}

/// Stores the body as the data of a znode, which is created if it does not exist.
pub(in crate::api::http) async fn put(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    path: Option<Path<String>>,
    Params(query): Params<PutQuery>,
    headers: HeaderMap,
    data: Bytes,
) -> Result<Response, Refusal> {
    let (path, condition) = (written_znode(path)?, Condition::of(&headers)?);
    let longest = Duration::from_millis(MAX_TTL_MS);
    let ttl = query.ttl.map(|text| duration("ttl", &text, longest));
    let put = Put {
        path: path.clone(),
        data,
        condition: condition.clone(),
        parents: query.parents,
        ttl: ttl.transpose()?.map(|time| CreateMode::Ttl {
            ms: time.as_millis() as u64,
        }),
    };
    let work = async move |visit: &mut Visit| put.store(visit).await;
    let (reply, format) = writing(&site, &arrival, &headers, work).await?;
    match reply.result {
        Ok(Answer::Created { stat, .. }) => {
            let stat = Answer::Stat(stat.unwrap_or_default());
            let mut response = in_json(&path, reply.zxid, stat, format);
            *response.status_mut() = StatusCode::CREATED;
            Ok(response)
        }
        Ok(answer) => Ok(in_json(&path, reply.zxid, answer, format)),
        Err(error @ Error::NoNode) if !matches!(condition, Condition::Matches(_)) => {
            let why = format!(
                "{} does not exist: create it first, or add ?parents",
                path::parent(&path)
            );
            Err(Refusal::new(StatusCode::NOT_FOUND, error.name(), why))
        }
        Err(error) => Err(refused(error, &path, &condition)),
    }
}

/// Deletes a znode without children.
pub(in crate::api::http) async fn delete(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    path: Option<Path<String>>,
    Params(DeleteQuery {}): Params<DeleteQuery>,
    headers: HeaderMap,
) -> Result<StatusCode, Refusal> {
    let (path, condition) = (written_znode(path)?, Condition::of(&headers)?);
    if condition == Condition::Absent {
        let why = "If-None-Match is not supported when deleting a znode";
        return Err(Refusal::bad_request(why));
    }
    let (target, demanded) = (path.clone(), condition.clone());
    let work = async move |visit: &mut Visit| {
        let (version, expected) = demanded.demands(visit, &target).await?;
        let was_missing = is_known_missing(visit, &target, expected);
        let reply = visit.write(Op::delete(target, version), expected).await?;
        Ok(as_found(reply, was_missing))
    };
    let (reply, _) = writing(&site, &arrival, &headers, work).await?;
    match reply.result {
        Ok(_) => Ok(StatusCode::NO_CONTENT),
        Err(error) => Err(refused(error, &path, &condition)),
    }
}

impl Put {
    /// Tries the operation that fits this member's tree, so that the data is usually logged once.
    /// After a write's reply, that tree is up to date.
    async fn store(&self, visit: &mut Visit) -> Result<Reply, Refusal> {
        let is_unconditional = self.condition == Condition::None;
        let must_create = self.condition.demands_absence(visit, &self.path).await?;
        loop {
            let is_missing = visit.look(&self.path).is_none();
            let (reply, has_missed) = if must_create || is_unconditional && is_missing {
                let reply = self.create(visit).await?;
                let has_missed = match reply.result {
                    Ok(_) => false,
                    Err(Error::NoNode) => self.parents,
                    Err(Error::NodeExists) => is_unconditional,
                    Err(_) => is_unconditional && visit.look(&self.path).is_some(),
                };
                (reply, has_missed)
            } else {
                self.replace(visit).await?
            };
            if !has_missed {
                return Ok(reply);
            }
        }
    }

    async fn create(&self, visit: &mut Visit) -> Result<Reply, Refusal> {
        let parent = path::parent(&self.path);
        if self.parents && visit.look(parent).is_none() {
            // The parents would stay after the znode itself is refused.
            if path::depth(&self.path) > visit.max_depth() {
                return Err(Refusal::of(Error::BadArguments, &self.path));
            }
            create_parents(visit, parent).await?;
        }
        let mode = self.ttl.unwrap_or(CreateMode::Persistent);
        visit
            .write(creation(&self.path, self.data.clone(), mode), None)
            .await
    }

    /// Also returns whether the write has failed only because another client has deleted the znode.
    async fn replace(&self, visit: &mut Visit) -> Result<(Reply, bool), Refusal> {
        let (version, named) = self.condition.demands(visit, &self.path).await?;
        let was_missing = is_known_missing(visit, &self.path, named);
        let found = match self.ttl {
            Some(ttl) => look_for_ttl(visit, &self.path, ttl, named.is_some()).await?,
            None => None,
        };
        // A write renews a time to live, but cannot give a znode one. So it must reach only a znode
        // that is known to have it. Any other write is still sent, so that the ACL comes first.
        let is_other = found.is_some_and(|(mode, _)| Some(mode) != self.ttl);
        let expected = match (self.ttl, found) {
            (None, _) => named,
            (_, Some((_, Stat { czxid, .. }))) if !is_other => {
                named.or(Some(Expected { czxid, pzxid: None }))
            }
            _ => Some(NO_ZNODE),
        };
        let set = Op::set_data(&self.path, Some(self.data.clone()), version);
        let reply = as_found(visit.write(set, expected).await?, was_missing);
        let has_missed = match reply.result {
            Err(Error::NoNode) => self.condition == Condition::None,
            Err(Error::BadVersion) if is_other => {
                let why = format!("{} exists without this ttl: delete it first", self.path);
                return Err(Refusal::conflict(why));
            }
            Err(Error::BadVersion) => version == -1 && named.is_none(),
            _ => false,
        };
        Ok((reply, has_missed))
    }
}

/// Whether a condition has just failed because the znode is missing.
fn is_known_missing(visit: &Visit, path: &str, demanded: Option<Expected>) -> bool {
    demanded == Some(NO_ZNODE) && visit.look(path).is_none()
}

/// A znode that was created after the condition had failed may well have the demanded version.
fn as_found(mut reply: Reply, was_missing: bool) -> Reply {
    if was_missing && reply.result == Err(Error::BadVersion) {
        reply.result = Err(Error::NoNode);
    }
    reply
}

/// A znode's kind and Stat. They are up to date, unless it has this TTL and the request no ETag.
async fn look_for_ttl(
    visit: &mut Visit,
    path: &str,
    ttl: CreateMode,
    has_etag: bool,
) -> Result<Option<(CreateMode, Stat)>, Refusal> {
    if has_etag || visit.look(path).is_none_or(|(mode, _)| mode != ttl) {
        visit.sync().await?;
    }
    Ok(visit.look(path))
}

async fn create_parents(visit: &mut Visit, parent: &str) -> Result<(), Refusal> {
    let mut parents = Parents::new(parent);
    loop {
        let create = creation(parents.path(), Bytes::new(), CreateMode::Persistent);
        let error = visit.write(create, None).await?.result.err();
        let advanced = parents.advance(error);
        if advanced.map_err(|error| Refusal::of(error, parents.path()))? {
            return Ok(());
        }
    }
}

fn creation(path: &str, data: Bytes, mode: CreateMode) -> Op {
    Op::Create {
        path: path.to_owned(),
        data: Some(data),
        acl: Acl::inherited(),
        mode,
        stat: true,
    }
}

/// Converts a write's error into a refusal. An error that the condition covers is reported as a
/// failed precondition.
fn refused(error: Error, path: &str, condition: &Condition) -> Refusal {
    let mut refusal = Refusal::of(error, path);
    if matches!(
        (condition, error),
        (Condition::Absent | Condition::Matches(_), Error::NodeExists)
            | (Condition::Matches(_), Error::NoNode)
    ) {
        refusal.code = StatusCode::PRECONDITION_FAILED;
    }
    if matches!(condition, Condition::Matches(_)) && error == Error::BadVersion {
        refusal.message = format!("{path} does not have this ETag or version: read it again");
    }
    refusal
}

/// Runs `work` on a connection that is closed afterwards.
async fn writing(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
    work: impl AsyncFnOnce(&mut Visit) -> Result<Reply, Refusal> + Send + 'static,
) -> Result<(Reply, Format), Refusal> {
    let caller = Caller::new(site, arrival, headers)?;
    let is_running = Arc::new(AtomicBool::new(false));
    let running = Arc::clone(&is_running);
    let outcome = on_node(site, async move |_, node| {
        let mut visit = Visit::open(node, caller).await?;
        running.store(true, Ordering::Release);
        let reply = work(&mut visit).await;
        running.store(false, Ordering::Release);
        Ok((reply?, Format::new(visit.has_conditions())))
    })
    .await;
    // A stopping server has dropped the work.
    if is_running.load(Ordering::Acquire) {
        return Err(abandoned_write().await);
    }
    outcome
}
