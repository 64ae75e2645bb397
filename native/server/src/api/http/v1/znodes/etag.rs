//! ETags, and the conditions that name them. An ETag is the data's version and the `czxid`, as in
//! `"3.1024"`. That of a list adds the `pzxid`, and with data also the children's latest `mzxid`.

use axum::http::{HeaderMap, header};
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Expected, Response, Stat};

use crate::api::http::refusal::Refusal;

/// The ETag of a znode that does not exist, with which a long poll waits for its creation.
pub(super) const MISSING: &str = "\"none\"";

pub(super) fn of(response: &Response) -> String {
    let of_data = |stat: &Stat| match stat.version {
        // The version of `/zookeeper/config` never changes.
        -1 => format!("-1.{}", stat.mzxid.0),
        version => format!("{version}.{}", stat.czxid.0),
    };
    match response {
        Response::Stat(stat) | Response::Data { stat, .. } => format!("\"{}\"", of_data(stat)),
        Response::Children { stat, .. } => format!("\"{}.{}\"", of_data(stat), stat.pzxid.0),
        Response::Page { znodes, stat, .. } => {
            let latest = znodes.iter().map(|child| child.stat.mzxid.0).max();
            format!(
                "\"{}.{}.{}\"",
                of_data(stat),
                stat.pzxid.0,
                latest.unwrap_or(0)
            )
        }
        _ => MISSING.into(),
    }
}

/// What `If-Match` and `If-None-Match` demand of a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Condition {
    None,
    /// The znode does not exist.
    Absent,
    /// The znode exists with this version, or any for -1.
    Present(i32, Option<Expected>),
}

impl Condition {
    pub(super) fn of(headers: &HeaderMap) -> Result<Self, Refusal> {
        let (wanted, unwanted) = (header::IF_MATCH, header::IF_NONE_MATCH);
        let condition = match (headers.get(wanted), headers.get(unwanted)) {
            (None, None) => Some(Self::None),
            (None, Some(value)) if value == "*" => Some(Self::Absent),
            (Some(value), None) if value == "*" => Some(Self::Present(-1, None)),
            (Some(value), None) => value.to_str().ok().and_then(Self::matching),
            _ => None,
        };
        condition.ok_or_else(|| {
            Refusal::bad_request(
                "If-Match accepts the ETag of a znode's data or of its children's names, a version \
                 such as \"3\", or *; If-None-Match accepts only *",
            )
        })
    }

    fn matching(tag: &str) -> Option<Self> {
        let mut parts = tag.trim_matches('"').split('.');
        let version: i32 = parts.next()?.parse().ok()?;
        let zxids: Option<Vec<Index>> = parts.map(|part| part.parse().ok().map(Index)).collect();
        let (czxid, pzxid) = match zxids?[..] {
            [] => return (version >= 0).then_some(Self::Present(version, None)),
            [czxid] => (czxid, None),
            [czxid, pzxid] => (czxid, Some(pzxid)),
            _ => return None,
        };
        Some(Self::Present(version, Some(Expected { czxid, pzxid })))
    }
}
