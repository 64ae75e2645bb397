//! The file of `export`: lines of JSON. The first line describes the file. Each further one has a
//! znode, parents before their children, or the quota of a subtree. The last line has the counts
//! and a checksum, so that a file that was truncated is not mistaken for a complete one.
//!
//! Format 1 has neither quotas nor a last line, and shows no single moment. `import` reads both.

pub mod writer;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Acl, CreateMode, Stat};
use otterkeeper_node::service::quota::Limits;
use serde::{Deserialize, Serialize};

/// Version of the format.
pub const FORMAT: u32 = 2;
/// The format of the first release.
pub const FORMAT_1: u32 = 1;

/// The first line.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Head {
    pub otterkeeper_export: u32,
    /// Path of the exported root. The paths of the znodes are relative to it.
    pub root: String,
    /// The last change that the file includes. A file of format 1 may include later ones too.
    pub(crate) zxid: String,
}

/// A line after the first.
pub enum Line {
    Znode(Box<ZnodeLine>),
    Quota(QuotaLine),
    End(End),
}

/// The line of a znode. Zxids and times are there for information: `import` cannot restore them.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ZnodeLine {
    /// Path relative to the root; empty for the root itself.
    pub path: String,
    /// Data that is valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Other data, in base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
    pub acl: Vec<Acl>,
    pub kind: Kind,
    /// Time to live in milliseconds, for a TTL znode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
    /// Number of children ever created, which sequence numbers continue.
    #[serde(default)]
    pub children_made: u32,
    /// Version of the data.
    pub version: i32,
    /// Version of the ACL.
    #[serde(default)]
    pub acl_version: i32,
    pub(crate) czxid: String,
    pub(crate) mzxid: String,
    pub(crate) ctime_ms: u64,
    pub(crate) mtime_ms: u64,
}

/// The kinds of znodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Persistent,
    Ephemeral,
    Container,
    Ttl,
}

/// The line of a quota.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QuotaLine {
    /// Path of the subtree, relative to the root.
    pub quota: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    count: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bytes: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    hard_count: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    hard_bytes: Option<i64>,
}

/// The last line.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct End {
    /// Number of lines with a znode.
    pub znodes: u64,
    /// How many of these are ephemeral.
    pub ephemeral: u64,
    /// How many of these have an ACL without its password hashes, which the exporting client may
    /// not read.
    pub hidden_hashes: u64,
    /// Number of lines with a quota.
    pub quotas: u64,
    /// CRC-32C of all lines before this one, as 8 hexadecimal digits. Each line counts with one
    /// line feed after it, whatever ends it in the file.
    pub crc32c: String,
}

/// The checksum of lines.
#[derive(Clone, Copy, Default)]
pub struct Checksum(u32);

impl Checksum {
    pub fn add(&mut self, line: &[u8]) {
        self.0 = crc32c::crc32c_append(crc32c::crc32c_append(self.0, line), b"\n");
    }

    pub fn text(self) -> String {
        format!("{:08x}", self.0)
    }
}

impl Line {
    /// Parses a line after the first.
    pub fn parse(line: &str) -> Result<Self, String> {
        let znode = match serde_json::from_str(line) {
            Ok(znode) => return Ok(Self::Znode(znode)),
            Err(error) => error,
        };
        let quota = serde_json::from_str(line).map(Self::Quota);
        let other = quota.or_else(|_| serde_json::from_str(line).map(Self::End));
        other.map_err(|_| znode.to_string())
    }
}

impl ZnodeLine {
    pub fn new(
        path: &str,
        data: Option<&[u8]>,
        acl: Vec<Acl>,
        mode: CreateMode,
        stat: &Stat,
    ) -> Self {
        let text = data.map(core::str::from_utf8);
        Self {
            path: path.to_owned(),
            text: text.and_then(Result::ok).map(str::to_owned),
            base64: match (data, text) {
                (Some(data), Some(Err(_))) => Some(BASE64.encode(data)),
                _ => None,
            },
            acl,
            kind: match mode {
                CreateMode::Persistent | CreateMode::PersistentSequential => Kind::Persistent,
                CreateMode::Ephemeral | CreateMode::EphemeralSequential => Kind::Ephemeral,
                CreateMode::Container | CreateMode::ContainerSequential => Kind::Container,
                CreateMode::Ttl { .. } | CreateMode::TtlSequential { .. } => Kind::Ttl,
            },
            ttl_ms: match mode {
                CreateMode::Ttl { ms } | CreateMode::TtlSequential { ms } => Some(ms),
                _ => None,
            },
            children_made: children_created(stat),
            version: stat.version,
            acl_version: stat.aversion,
            czxid: stat.czxid.0.to_string(),
            mzxid: stat.mzxid.0.to_string(),
            ctime_ms: stat.ctime_ms,
            mtime_ms: stat.mtime_ms,
        }
    }

    /// The data; `None` for null.
    pub fn data(&self) -> Result<Option<Vec<u8>>, String> {
        match (&self.text, &self.base64) {
            (Some(text), _) => Ok(Some(text.clone().into_bytes())),
            (None, Some(text)) => match BASE64.decode(text) {
                Ok(bytes) => Ok(Some(bytes)),
                Err(error) => Err(format!("the data is not valid base64: {error}")),
            },
            (None, None) => Ok(None),
        }
    }

    /// Whether this is the Stat of the same znode, and whether its data has the same zxid too.
    pub fn matches(&self, stat: &Stat) -> (bool, bool) {
        let is = |text: &str, zxid: Index| text.parse() == Ok(zxid.0);
        (is(&self.czxid, stat.czxid), is(&self.mzxid, stat.mzxid))
    }

    /// The kind of znode to create.
    pub const fn mode(&self) -> CreateMode {
        match (self.kind, self.ttl_ms) {
            (Kind::Container, _) => CreateMode::Container,
            (Kind::Ttl, Some(ms)) => CreateMode::Ttl { ms },
            _ => CreateMode::Persistent,
        }
    }
}

impl QuotaLine {
    pub(crate) fn new(subtree: &str, limits: &Limits) -> Self {
        Self {
            quota: subtree.to_owned(),
            count: limits.soft.0,
            bytes: limits.soft.1,
            hard_count: limits.hard.0,
            hard_bytes: limits.hard.1,
        }
    }

    pub const fn limits(&self) -> Limits {
        Limits {
            soft: (self.count, self.bytes),
            hard: (self.hard_count, self.hard_bytes),
        }
    }
}

/// Number of children ever created. The cversion counts creations and deletions, so adding the
/// present children gives twice the number.
pub fn children_created(stat: &Stat) -> u32 {
    let twice = i64::from(stat.cversion) + i64::from(stat.num_children);
    u32::try_from(twice / 2).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_is_known_by_its_fields() {
        let limits = Limits {
            soft: (Some(5), None),
            hard: (None, Some(1000)),
        };
        let quota = serde_json::to_string(&QuotaLine::new("a", &limits)).unwrap();
        assert_eq!(quota, r#"{"quota":"a","count":5,"hard_bytes":1000}"#);
        assert!(matches!(Line::parse(&quota), Ok(Line::Quota(line)) if line.limits() == limits));
        let end = serde_json::to_string(&End::default()).unwrap();
        assert!(matches!(Line::parse(&end), Ok(Line::End(_))));
        let mode = CreateMode::Ttl { ms: 5 };
        let znode = ZnodeLine::new("b", Some(b"x"), vec![Acl::open()], mode, &Stat::default());
        let znode = serde_json::to_string(&znode).unwrap();
        assert!(matches!(Line::parse(&znode), Ok(Line::Znode(line)) if line.mode() == mode));
        let wrong = Line::parse(r#"{"path":"a","acl":[],"kind":"strange"}"#).err();
        assert!(wrong.is_some_and(|why| why.contains("strange")));
    }

    #[test]
    fn the_checksum_knows_the_ends_of_lines() {
        let of = |lines: &[&str]| {
            let mut sum = Checksum::default();
            lines.iter().for_each(|line| sum.add(line.as_bytes()));
            sum.text()
        };
        assert_ne!(of(&["ab", "c"]), of(&["a", "bc"]));
        // The check value of CRC-32C belongs to "123456789".
        assert_eq!(crc32c::crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(
            of(&["123456789"]),
            format!("{:08x}", crc32c::crc32c(b"123456789\n"))
        );
    }
}
