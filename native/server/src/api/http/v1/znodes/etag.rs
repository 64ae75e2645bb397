//! ETags, and the conditions that name them. An ETag is the data's `mzxid`, as in `"m1024"`. That
//! of a list adds the `pzxid`, and with data also a hash of the children's names and data, which a
//! renewal leaves as it is.

use axum::http::{HeaderMap, HeaderName, header};
use headers::{ETag, Header, IfNoneMatch};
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

    fn of_data(self, stat: &Stat) -> String {
        match (self, stat.version) {
            (Self::Mzxid, _) => format!("m{}", stat.mzxid.0),
            // The version of `/zookeeper/config` never changes.
            (Self::Version, -1) => format!("-1.{}", stat.mzxid.0),
            (Self::Version, version) => format!("{version}.{}", stat.czxid.0),
        }
    }

    fn of_names(self, stat: &Stat) -> String {
        format!("{}.{}", self.of_data(stat), stat.pzxid.0)
    }

    pub(super) fn etag(self, path: &str, response: &Response) -> String {
        let tag = match response {
            // A quota's usage changes without its Stat.
            Response::Data {
                data: Some(data), ..
            } if quota::of_stats(path).is_some() => format!("u{:x}", hash::of_bytes(data)),
            Response::Stat(stat) | Response::Data { stat, .. } => self.of_data(stat),
            Response::Children { stat, .. } => self.of_names(stat),
            Response::Page { znodes, stat, .. } => {
                let content = znodes.iter().flat_map(|child| {
                    [
                        child.name.as_bytes(),
                        child.data.as_deref().unwrap_or_default(),
                    ]
                });
                let hashes = content.flat_map(|bytes| hash::of_bytes(bytes).to_le_bytes());
                let hash = hash::of_bytes(&Vec::from_iter(hashes));
                format!("{}.h{hash:x}", self.of_names(stat))
            }
            _ => return MISSING.into(),
        };
        format!("\"{tag}\"")
    }
}

/// The ETags that a header lists.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Tags {
    /// `*`, which stands for any znode that exists.
    Any,
    /// This type compares weakly. A proxy that compresses marks an ETag as weak, although it still
    /// names the same state of the znode.
    Listed { tags: IfNoneMatch, count: usize },
}

impl Tags {
    /// Returns `None` if the request lacks this header.
    pub(super) fn of(headers: &HeaderMap, name: &HeaderName) -> Result<Option<Self>, Refusal> {
        let values = headers.get_all(name);
        let invalid = || {
            Refusal::bad_request(format!(
                "{name} must be *, or ETags with their double quotes, such as \"m1024\""
            ))
        };
        match headers.get(name) {
            None => return Ok(None),
            Some(value) if value == "*" => return Ok(Some(Self::Any)),
            Some(_) => {}
        }
        // The library skips invalid tags, and such a condition would never hold.
        let mut count = 0;
        for value in &values {
            let tags = value
                .to_str()
                .map_err(|_| invalid())?
                .split(',')
                .map(str::trim);
            for tag in tags.filter(|tag| !tag.is_empty()) {
                tag.parse::<ETag>().map_err(|_| invalid())?;
                count += 1;
            }
        }
        let tags = IfNoneMatch::decode(&mut values.iter()).map_err(|_| invalid())?;
        Ok(Some(Self::Listed { tags, count }))
    }

    /// Whether they include this one, with or without its quotes.
    pub(super) fn contains(&self, tag: &str) -> bool {
        let Self::Listed { tags, .. } = self else {
            return tag != MISSING;
        };
        // Apache appends the name of its compression.
        ["", "-gzip", "-br"].into_iter().any(|suffix| {
            let tag = format!("\"{}{suffix}\"", tag.trim_matches('"')).parse();
            tag.is_ok_and(|tag| !tags.precondition_passes(&tag))
        })
    }
}

/// What `If-Match` and `If-None-Match` demand of a write.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Condition {
    None,
    /// The znode does not exist.
    Absent,
    /// It has one of these ETags or versions.
    Matches(Tags),
}

impl Condition {
    pub(super) fn of(headers: &HeaderMap) -> Result<Self, Refusal> {
        let wanted = Tags::of(headers, &header::IF_MATCH)?;
        match (wanted, Tags::of(headers, &header::IF_NONE_MATCH)?) {
            (None, None) => Ok(Self::None),
            (None, Some(Tags::Any)) => Ok(Self::Absent),
            (Some(tags), None) => Ok(Self::Matches(tags)),
            _ => Err(Refusal::bad_request(
                "a write accepts If-None-Match only with *, and without If-Match",
            )),
        }
    }

    /// Whether the write may only create the znode. `If-Match` asks for that with a 404's ETag.
    pub(super) async fn demands_absence(
        &self,
        visit: &mut Visit,
        path: &str,
    ) -> Result<bool, Refusal> {
        match self {
            Self::Matches(tags) if tags.contains(MISSING) => {
                visit.sync().await?;
                Ok(visit.look(path).is_none())
            }
            _ => Ok(*self == Self::Absent),
        }
    }

    /// The version and the znode that a write must find when it is applied.
    pub(super) async fn demands(
        &self,
        visit: &mut Visit,
        path: &str,
    ) -> Result<(i32, Option<Expected>), Refusal> {
        let Self::Matches(tags @ Tags::Listed { count, .. }) = self else {
            return Ok((-1, None));
        };
        // An ETag stands for one version of one znode, however old the tree that shows it.
        let find = |visit: &Visit| {
            let (_, stat) = visit.look(path)?;
            let (format, czxid) = (Format::new(visit.has_conditions()), stat.czxid);
            let names = [
                (format.of_data(&stat), Some(Expected { czxid, pzxid: None })),
                (
                    format.of_names(&stat),
                    Some(Expected {
                        czxid,
                        pzxid: Some(stat.pzxid),
                    }),
                ),
                (stat.version.to_string(), None),
            ];
            let (_, expected) = names.into_iter().find(|(tag, _)| tags.contains(tag))?;
            Some((stat.version, expected))
        };
        // With several tags, the znode may have gone from one to another.
        if *count > 1 || find(visit).is_none() {
            visit.sync().await?;
        }
        Ok(find(visit).unwrap_or((-1, Some(NO_ZNODE))))
    }
}
