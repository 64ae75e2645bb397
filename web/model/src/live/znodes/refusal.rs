//! Why a change to the tree has failed.

use otterkeeper_sim::request::Error;
use otterkeeper_sim::service::path::InvalidPath;
use otterkeeper_sim::service::quota::Usage;
use otterkeeper_sim::service::quota::lookup::Quota;

use crate::i18n::Words;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Refusal {
    Error(Error),
    /// The server's message for an error that has several causes.
    Cause(String),
    Path(InvalidPath),
    /// A hard limit of the quota of this subtree: the key of its text, the usage and the limit.
    Quota(String, &'static str, [i64; 2]),
    /// A subtree has changed between counting and deleting.
    Recounted,
}

impl Refusal {
    /// The limit of a quota that leaves no room for `more`, if there is one.
    pub(super) fn of_quota(quota: &Quota, more: Usage) -> Option<Self> {
        let Quota { limits, used, .. } = *quota;
        limits.admit(used, more).err()?;
        let (key, used, limit) = if limits.admit(used, Usage { bytes: 0, ..more }).is_err() {
            ("browser-over-count", used.count, limits.hard.0)
        } else {
            ("browser-over-bytes", used.bytes, limits.hard.1)
        };
        Some(Self::Quota(quota.subtree.clone(), key, [used, limit?]))
    }

    pub fn text(&self, words: &Words) -> String {
        let refused = |cause: String| words.with("browser-refused", &args![cause]);
        let key = match self {
            Self::Error(Error::NoAuth) => "browser-no-auth",
            Self::Error(Error::BadVersion) => "browser-bad-version",
            Self::Error(Error::NoNode) => "browser-no-node",
            Self::Error(Error::NodeExists) => "browser-node-exists",
            Self::Error(Error::InvalidAcl) => "browser-invalid-acl",
            Self::Error(Error::OutcomeUnknown) => "browser-unknown",
            Self::Error(Error::SessionClosedRequireSaslAuth) => "browser-needs-user",
            Self::Error(error) => return refused(error.to_string()),
            Self::Cause(cause) => return refused(cause.replace('`', "")),
            Self::Path(InvalidPath::Relative) => "browser-path-relative",
            Self::Path(InvalidPath::EndsWithSlash) => "browser-path-no-name",
            Self::Path(InvalidPath::EmptyElement | InvalidPath::Dots(_)) => "browser-path-element",
            Self::Path(InvalidPath::Character { place, .. }) => {
                return words.with("browser-path-character", &args![place = *place as u64]);
            }
            Self::Quota(subtree, key, numbers) => {
                let [used, limit] = numbers.map(|number| number.to_string());
                return words.with(key, &args![path = subtree.as_str(), used, limit]);
            }
            Self::Recounted => "browser-recounted",
        };
        words.get(key)
    }
}
