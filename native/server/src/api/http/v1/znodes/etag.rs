//! ETags, and the conditions that name them. An ETag is the data's `mzxid`, as in `"m1024"`. That
//! of a list adds the `pzxid`, and with data also the children's latest `mzxid`.

use axum::http::{HeaderMap, header};
use otterkeeper_node::base::hash;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Expected, Response, Stat};
use otterkeeper_node::service::quota;

use crate::api::http::refusal::Refusal;
use crate::api::http::v1::visit::Visit;

/// The ETag of a znode that does not exist, with which a long poll waits for its creation.
pub(super) const MISSING: &str = "\"none\"";

/// Makes a write fail, after its permission has been checked.
pub(super) const NO_ZNODE: Expected = Expected {
    czxid: Index(u64::MAX),
    pzxid: None,
};

/// How an ETag names the data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Format {
    /// By its version and `czxid`, which a restore can repeat. Below feature level 7, some members
    /// may understand no other.
    Version,
    Mzxid,
}

impl Format {
    pub(super) const fn new(has_conditions: bool) -> Self {
        if has_conditions {
            Self::Mzxid
        } else {
            Self::Version
        }
    }

    pub(super) fn etag(self, path: &str, response: &Response) -> String {
        let of_data = |stat: &Stat| match (self, stat.version) {
            (Self::Mzxid, _) => format!("m{}", stat.mzxid.0),
            // The version of `/zookeeper/config` never changes.
            (Self::Version, -1) => format!("-1.{}", stat.mzxid.0),
            (Self::Version, version) => format!("{version}.{}", stat.czxid.0),
        };
        match response {
            // A quota's usage changes without its Stat.
            Response::Data {
                data: Some(data), ..
            } if quota::of_stats(path).is_some() => {
                format!("\"u{:x}\"", hash::of_bytes(data))
            }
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
}

/// What `If-Match` and `If-None-Match` demand of a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Condition {
    None,
    /// The znode does not exist.
    Absent,
    Present(Match),
}

/// What `If-Match` names. A list's ETag also has the `pzxid`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Match {
    /// A bare version, or -1 for any.
    Version(i32),
    VersionTag(i32, Expected),
    MzxidTag(Index, Option<Index>),
}

impl Condition {
    pub(super) fn of(headers: &HeaderMap) -> Result<Self, Refusal> {
        let (wanted, unwanted) = (header::IF_MATCH, header::IF_NONE_MATCH);
        let condition = match (headers.get(wanted), headers.get(unwanted)) {
            (None, None) => Some(Self::None),
            (None, Some(value)) if value == "*" => Some(Self::Absent),
            (Some(value), None) if value == "*" => Some(Self::Present(Match::Version(-1))),
            (Some(value), None) => value
                .to_str()
                .ok()
                .and_then(Match::parse)
                .map(Self::Present),
            _ => None,
        };
        condition.ok_or_else(|| {
            Refusal::bad_request(
                "If-Match accepts the ETag of a znode's data or of its children's names, a version \
                 such as \"3\", or *; If-None-Match accepts only *",
            )
        })
    }

    pub(super) const fn has_etag(self) -> bool {
        matches!(
            self,
            Self::Present(Match::VersionTag(..) | Match::MzxidTag(..))
        )
    }

    /// The version and the znode that a write must find when it is applied.
    pub(super) async fn demands(
        self,
        visit: &mut Visit,
        path: &str,
    ) -> Result<(i32, Option<Expected>), Refusal> {
        Ok(match self {
            Self::None | Self::Absent => (-1, None),
            Self::Present(Match::Version(version)) => (version, None),
            Self::Present(Match::VersionTag(..)) if visit.has_conditions() => (-1, Some(NO_ZNODE)),
            Self::Present(Match::VersionTag(version, expected)) => (version, Some(expected)),
            // An `mzxid` stands for one version of one znode, however old the tree that shows it.
            Self::Present(Match::MzxidTag(mzxid, pzxid)) => {
                let find = |visit: &Visit| visit.look(path).filter(|(_, stat)| stat.mzxid == mzxid);
                if find(visit).is_none() {
                    visit.sync().await?;
                }
                find(visit).map_or((-1, Some(NO_ZNODE)), |(_, Stat { version, czxid, .. })| {
                    (version, Some(Expected { czxid, pzxid }))
                })
            }
        })
    }
}

impl Match {
    fn parse(tag: &str) -> Option<Self> {
        let mut parts = tag.trim_matches('"').split('.');
        let first = parts.next()?;
        let zxids: Option<Vec<Index>> = parts.map(|part| part.parse().ok().map(Index)).collect();
        match (first.strip_prefix('m'), &zxids?[..]) {
            (Some(mzxid), pzxid @ ([] | [_])) => Some(Self::MzxidTag(
                Index(mzxid.parse().ok()?),
                pzxid.first().copied(),
            )),
            (None, []) => first
                .parse()
                .ok()
                .filter(|version| *version >= 0)
                .map(Self::Version),
            (None, &[czxid, ref pzxid @ ..]) if pzxid.len() <= 1 => {
                let pzxid = pzxid.first().copied();
                Some(Self::VersionTag(
                    first.parse().ok()?,
                    Expected { czxid, pzxid },
                ))
            }
            _ => None,
        }
    }
}
