//! Quotas as ZooKeeper stores them: the paths of their znodes, their text formats, and whether a
//! change fits.

#[doc(hidden)]
pub mod lookup;

use alloc::format;
use alloc::string::String;
use core::fmt;

use crate::request::Error;
use crate::service::path::QUOTA;

/// The last element of the znode that holds a quota, below `/zookeeper/quota` and the path of the
/// subtree.
const LIMITS: &str = "/zookeeper_limits";
/// The last element of the znode that holds the usage, a sibling of the quota's znode.
const STATS: &str = "/zookeeper_stats";

/// The contents of a subtree, its root included.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Usage {
    /// The number of znodes.
    pub count: i64,
    /// The bytes of their data.
    pub bytes: i64,
}

/// The limits of a subtree; `None` for no limit. Exceeding a soft limit is only reported.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Limits {
    /// Soft limits on the number of znodes and on the bytes.
    pub soft: (Option<i64>, Option<i64>),
    /// Hard limits on the number of znodes and on the bytes.
    pub hard: (Option<i64>, Option<i64>),
}

/// The path of the znode that holds the limits of the subtree at `path`.
#[must_use]
pub fn limits_path(path: &str) -> String {
    below(path, LIMITS)
}

/// The path of the znode that holds the usage of the subtree at `path`.
#[must_use]
pub fn stats_path(path: &str) -> String {
    below(path, STATS)
}

/// The subtree whose usage the znode at `path` holds, if it is a quota's usage znode.
#[must_use]
pub fn of_stats(path: &str) -> Option<&str> {
    of(path, STATS)
}

/// The subtree whose limits the znode at `path` holds, if it is a quota's limits znode.
#[must_use]
pub fn of_limits(path: &str) -> Option<&str> {
    of(path, LIMITS)
}

fn of<'a>(path: &'a str, name: &str) -> Option<&'a str> {
    let subtree = path.strip_prefix(QUOTA)?.strip_suffix(name)?;
    Some(if subtree.is_empty() { "/" } else { subtree })
}

fn below(path: &str, name: &str) -> String {
    let path = if path == "/" { "" } else { path };
    format!("{QUOTA}{path}{name}")
}

impl Usage {
    /// Reads the text of a usage; unreadable numbers count as zero.
    #[must_use]
    pub fn parse(text: &[u8]) -> Self {
        let field = |name| field(text, name).unwrap_or(0);
        Self {
            count: field("count"),
            bytes: field("bytes"),
        }
    }

    /// The sum of both.
    #[must_use]
    pub const fn plus(self, more: Self) -> Self {
        Self {
            count: self.count.saturating_add(more.count),
            bytes: self.bytes.saturating_add(more.bytes),
        }
    }
}

/// Writes the text that ZooKeeper stores.
impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "count={},bytes={}", self.count, self.bytes)
    }
}

/// ZooKeeper's text. ZooKeeper also reads another spelling of the soft limits.
impl fmt::Display for Limits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = |limit: Option<i64>| limit.unwrap_or(-1);
        let (soft, hard) = (self.soft, self.hard);
        write!(f, "count={},bytes={}", number(soft.0), number(soft.1))?;
        match hard {
            (None, None) => Ok(()),
            (count, bytes) => write!(
                f,
                "=;byteHardLimit={};countHardLimit={}",
                number(bytes),
                number(count)
            ),
        }
    }
}

impl Limits {
    /// Reads a text such as `count=10,bytes=1000=;byteHardLimit=2000;countHardLimit=20`. A number
    /// that is unreadable or -1 sets no limit.
    #[must_use]
    pub fn parse(text: &[u8]) -> Self {
        let field = |name| field(text, name).filter(|limit| 0 <= *limit);
        Self {
            soft: (field("count"), field("bytes")),
            hard: (field("countHardLimit"), field("byteHardLimit")),
        }
    }

    /// Checks a change that adds `more` to the usage.
    ///
    /// As in ZooKeeper, replacing data by less data fails while the subtree stays over its quota;
    /// deleting znodes always succeeds.
    ///
    /// # Errors
    /// `QuotaExceeded` if a hard limit would be exceeded.
    pub fn admit(&self, used: Usage, more: Usage) -> Result<(), Error> {
        let after = used.plus(more);
        let beyond =
            |limit: Option<i64>, more, after| more != 0 && limit.is_some_and(|limit| limit < after);
        if beyond(self.hard.0, more.count, after.count)
            || beyond(self.hard.1, more.bytes, after.bytes)
        {
            return Err(Error::QuotaExceeded);
        }
        Ok(())
    }

    /// Whether the usage has reached a hard limit, or exceeds a soft one that has no hard one.
    #[must_use]
    pub fn is_exceeded(&self, used: Usage) -> bool {
        let is_beyond = |hard: Option<i64>, soft: Option<i64>, used| match hard {
            Some(hard) => hard <= used,
            None => soft.is_some_and(|soft| soft < used),
        };
        let (soft, hard) = (self.soft, self.hard);
        is_beyond(hard.0, soft.0, used.count) || is_beyond(hard.1, soft.1, used.bytes)
    }
}

/// The number with this name in a text of `key=number` pairs, separated by commas or semicolons.
/// Old clients wrote another `=` after the number. The last pair with the name counts.
fn field(text: &[u8], name: &str) -> Option<i64> {
    let text = core::str::from_utf8(text).ok()?;
    let mut fields = text.split([',', ';']).rev().filter_map(|field| {
        let (key, rest) = field.split_once('=')?;
        (key.trim() == name).then(|| rest.trim_end_matches('=').trim())
    });
    fields.next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_again() {
        let all = [None, Some(0), Some(7)];
        for soft in all.iter().zip(&all) {
            for hard in all.iter().zip(all.iter().rev()) {
                let limits = Limits {
                    soft: (*soft.0, *soft.1),
                    hard: (*hard.0, *hard.1),
                };
                assert_eq!(Limits::parse(format!("{limits}").as_bytes()), limits);
            }
        }
    }

    #[test]
    fn texts_are_zookeepers() {
        let full = "count=10,bytes=1000=;byteHardLimit=2000;countHardLimit=20";
        let check = |text: &str, soft, hard| {
            assert_eq!(
                Limits::parse(text.as_bytes()),
                Limits { soft, hard },
                "{text}"
            );
        };
        check(full, (Some(10), Some(1000)), (Some(20), Some(2000)));
        check(
            "count=-1,bytes=-1=;countHardLimit=0",
            (None, None),
            (Some(0), None),
        );
        check("bytes=5", (None, Some(5)), (None, None));
        check("", (None, None), (None, None));
        check("count=x;=;bytes", (None, None), (None, None));
        let used = Usage {
            count: 3,
            bytes: 40,
        };
        assert_eq!(format!("{used}"), "count=3,bytes=40");
        assert_eq!(Usage::parse(b"count=3,bytes=40=;countHardLimit=9"), used);
        assert_eq!(Usage::parse(&[0xFF]), Usage::default());
    }

    #[test]
    fn quotas_lie_below_their_own_root() {
        assert_eq!(limits_path("/a/b"), "/zookeeper/quota/a/b/zookeeper_limits");
        assert_eq!(stats_path("/"), "/zookeeper/quota/zookeeper_stats");
        assert_eq!(of_stats(&stats_path("/a/b")), Some("/a/b"));
        assert_eq!(of_stats(&stats_path("/")), Some("/"));
        assert_eq!(of_limits(&limits_path("/a")), Some("/a"));
        assert_eq!(of_stats(&limits_path("/a")), None);
        assert_eq!(of_stats("/a/zookeeper_stats"), None);
    }

    #[test]
    fn writes_above_a_hard_limit_are_refused() {
        let limits = Limits::parse(b"count=1;countHardLimit=5;byteHardLimit=100");
        let check = |used: (i64, i64), more: (i64, i64), fits: bool| {
            let usage = |(count, bytes)| Usage { count, bytes };
            assert_eq!(
                limits.admit(usage(used), usage(more)).is_ok(),
                fits,
                "{used:?} {more:?}"
            );
        };
        check((4, 0), (1, 100), true);
        check((5, 0), (1, 0), false);
        check((4, 1), (1, 100), false);
        check((9, 999), (0, -1), false);
        check((9, 101), (0, -1), true);
        check((9, 10), (0, 5), true);
        check((i64::MAX, 0), (1, 0), false);
        assert!(limits.is_exceeded(Usage { count: 5, bytes: 0 }));
        assert!(
            !limits.is_exceeded(Usage {
                count: 2,
                bytes: 99
            }),
            "the hard limit is the limit"
        );
    }
}
