//! Dedicated types for the JSON frames, so that the names in JSON do not depend on the names in the
//! program.

use alloc::string::String;
use alloc::vec::Vec;
use core::{fmt, str};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use serde::de::{self, DeserializeSeed, Error as _, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::request::{
    Acl, ChangeKind, CloseReason, CreateMode, EventKind, Identity, Op, Read, Stat, WatchCursor,
    WatchKind,
};

/// A condition that is `null` must not count as none.
fn not_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Decimal>, D::Error> {
    Decimal::deserialize(deserializer).map(Some)
}

/// A request. The operation decides which other fields are allowed.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Fields {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) id: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) op: Option<OpName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) number: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) answered: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) data: Option<Data>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) version: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "not_null")]
    pub(super) czxid: Option<Decimal>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "not_null")]
    pub(super) mzxid: Option<Decimal>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "not_null")]
    pub(super) pzxid: Option<Decimal>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) may_delete_children: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) mode: Option<Mode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ttl_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) acl: Option<Vec<Acl>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) scheme: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) joining: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) leaving: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) members: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) members_version: Option<Decimal>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) stat: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) watch: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) read: Option<Consistency>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) session: Option<Decimal>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) password: Option<Secret>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) replaces: Option<Replaced>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) read_only: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) timeout_ms: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) last_zxid: Option<Decimal>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ops: Option<Ops>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) after: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) prefix: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) limit: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) with_data: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) recursive: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) kind: Option<Kind>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) watches: Option<WatchPaths>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) since: Option<Cursor>,
}

/// The operations of a request. Its `op` field may come after them, so they are parsed both as
/// writes and as reads. The first operation rules out at least one of the two.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Ops {
    /// The operations of a multi, or why they are invalid in one.
    pub(super) writes: Result<Vec<Op>, String>,
    /// The same for a multi-read.
    pub(super) reads: Result<Vec<Read>, String>,
}

/// A cursor or a zxid, as a string.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Cursor(pub(super) WatchCursor);

impl Serialize for Cursor {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Cursor {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let cursor = String::deserialize(from)?.parse().map(Self);
        cursor.map_err(|_| D::Error::custom("expected a cursor, or a decimal number in quotes"))
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde wants it so")]
const fn is_false(value: &bool) -> bool {
    !*value
}

/// The session that a new session replaces.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Replaced {
    pub(super) session: Decimal,
    pub(super) password: Secret,
}

/// The paths of an earlier connection's watches.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct WatchPaths {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) data: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) exists: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) children: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) persistent: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) recursive: Vec<String>,
}

/// A child on a page.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Child {
    pub(super) name: String,
    pub(super) stat: Facts,
    pub(super) data: Option<Data>,
}

/// The kind of a watch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Kind(#[serde(with = "WatchKinds")] pub(super) WatchKind);

#[derive(Serialize, Deserialize)]
#[serde(remote = "WatchKind", rename_all = "snake_case")]
enum WatchKinds {
    Children,
    Data,
    Any,
    Persistent,
    Recursive,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum OpName {
    Connect,
    Create,
    Delete,
    Set,
    Get,
    Exists,
    GetAcl,
    SetAcl,
    Children,
    Check,
    Multi,
    MultiRead,
    Count,
    Ephemerals,
    List,
    AddWatch,
    SetWatches,
    CheckWatches,
    RemoveWatches,
    Sync,
    Auth,
    Reconfig,
    Explain,
    Whoami,
    Ping,
    Close,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Mode {
    Persistent,
    Ephemeral,
    PersistentSequential,
    EphemeralSequential,
    Container,
    Ttl,
    TtlSequential,
    ContainerSequential,
}

impl Mode {
    /// The name of a mode, and its `ttl_ms`.
    pub(super) const fn of(mode: CreateMode) -> (Self, Option<u64>) {
        match mode {
            CreateMode::Persistent => (Self::Persistent, None),
            CreateMode::Ephemeral => (Self::Ephemeral, None),
            CreateMode::PersistentSequential => (Self::PersistentSequential, None),
            CreateMode::EphemeralSequential => (Self::EphemeralSequential, None),
            CreateMode::Container => (Self::Container, None),
            CreateMode::Ttl { ms } => (Self::Ttl, Some(ms)),
            CreateMode::TtlSequential { ms } => (Self::TtlSequential, Some(ms)),
            CreateMode::ContainerSequential => (Self::ContainerSequential, None),
        }
    }

    /// The inverse of `of`. Only a mode with a time to live takes `ttl_ms`, and is `None` without
    /// it.
    pub(super) fn read(self, ttl_ms: &mut Option<u64>) -> Option<CreateMode> {
        Some(match self {
            Self::Persistent => CreateMode::Persistent,
            Self::Ephemeral => CreateMode::Ephemeral,
            Self::PersistentSequential => CreateMode::PersistentSequential,
            Self::EphemeralSequential => CreateMode::EphemeralSequential,
            Self::Container => CreateMode::Container,
            Self::Ttl => CreateMode::Ttl { ms: ttl_ms.take()? },
            Self::TtlSequential => CreateMode::TtlSequential { ms: ttl_ms.take()? },
            Self::ContainerSequential => CreateMode::ContainerSequential,
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Consistency {
    Local,
    Linearizable,
}

/// A frame from the server: a reply, an event, or the reason for closing the connection.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ServerText {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) id: Option<u64>,
    #[serde(flatten)]
    pub(super) result: Outcome,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) event: Option<EventName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bye: Option<Bye>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) zxid: Option<Decimal>,
}

/// The result of a request: exactly one of `ok` and `error`.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Outcome {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ok: Option<Success>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) message: Option<String>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Success {
    Connected {
        session: Decimal,
        password: Secret,
        timeout_ms: u32,
        #[serde(default, skip_serializing_if = "is_false")]
        read_only: bool,
    },
    Created {
        path: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        stat: Option<Facts>,
    },
    Deleted,
    Stat {
        stat: Facts,
    },
    Checked,
    Data {
        data: Option<Data>,
        stat: Facts,
    },
    Acl {
        acl: Vec<Acl>,
        stat: Facts,
    },
    Children {
        names: Vec<String>,
        stat: Facts,
    },
    Multi {
        results: Vec<Outcome>,
    },
    Count {
        count: u32,
    },
    Paths {
        paths: Vec<String>,
    },
    Page {
        znodes: Vec<Child>,
        stat: Facts,
        more: bool,
    },
    Watching {
        #[serde(default, skip_serializing_if = "is_false")]
        overflow: bool,
    },
    WatchesSet {
        #[serde(default, skip_serializing_if = "is_false")]
        overflow: bool,
    },
    WatchesFound,
    WatchesRemoved,
    Synced {
        path: String,
    },
    Authenticated,
    Identities {
        ids: Vec<Identity>,
    },
    Pong,
    Closed,
    ZnodeExplained {
        mode: Option<Mode>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ttl_ms: Option<u64>,
        last: Option<LastChange>,
        since: Decimal,
    },
    SessionExplained {
        status: Status,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        zxid: Option<Decimal>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at_ms: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        by: Option<Decimal>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        member: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        leader: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        timeout_ms: Option<u32>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ephemerals: Option<u32>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        silent_ms: Option<u64>,
        since: Decimal,
    },
}

/// The last change of a znode.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LastChange {
    #[serde(with = "ChangeKinds")]
    pub(super) what: ChangeKind,
    pub(super) zxid: Decimal,
    pub(super) at_ms: u64,
    pub(super) session: Decimal,
    pub(super) ids: Vec<Identity>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "ChangeKind", rename_all = "snake_case")]
enum ChangeKinds {
    Created,
    DataSet,
    AclSet,
    Deleted,
    #[serde(rename = "session_ended")]
    Ended,
    Cleaned,
}

/// The status of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Status {
    Alive,
    Closed,
    Replaced,
    Expired,
    Unknown,
}

/// The kind of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct EventName(#[serde(with = "EventKinds")] pub(super) EventKind);

#[derive(Serialize, Deserialize)]
#[serde(remote = "EventKind", rename_all = "snake_case")]
#[allow(clippy::enum_variant_names, reason = "they are those of `EventKind`")]
enum EventKinds {
    NodeCreated,
    NodeDeleted,
    NodeDataChanged,
    NodeChildrenChanged,
}

/// The reason for closing a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Bye(#[serde(with = "CloseReasons")] pub(super) CloseReason);

#[derive(Serialize, Deserialize)]
#[serde(remote = "CloseReason", rename_all = "snake_case")]
enum CloseReasons {
    Closed,
    Expired,
    Moved,
    Behind,
    Leaderless,
    SnapshotInstalled,
    AuthFailed,
    ReadOnlyOver,
    Refused,
}

/// A Stat.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Facts {
    czxid: Decimal,
    mzxid: Decimal,
    pzxid: Decimal,
    ctime_ms: u64,
    mtime_ms: u64,
    version: i32,
    cversion: i32,
    aversion: i32,
    ephemeral_owner: Decimal,
    data_length: i32,
    num_children: i32,
}

impl From<&Stat> for Facts {
    fn from(stat: &Stat) -> Self {
        Self {
            czxid: Decimal(stat.czxid.0),
            mzxid: Decimal(stat.mzxid.0),
            pzxid: Decimal(stat.pzxid.0),
            ctime_ms: stat.ctime_ms,
            mtime_ms: stat.mtime_ms,
            version: stat.version,
            cversion: stat.cversion,
            aversion: stat.aversion,
            ephemeral_owner: Decimal(stat.ephemeral_owner.0),
            data_length: stat.data_length,
            num_children: stat.num_children,
        }
    }
}

impl From<Facts> for Stat {
    fn from(facts: Facts) -> Self {
        Self {
            czxid: facts.czxid.into(),
            mzxid: facts.mzxid.into(),
            pzxid: facts.pzxid.into(),
            ctime_ms: facts.ctime_ms,
            mtime_ms: facts.mtime_ms,
            version: facts.version,
            cversion: facts.cversion,
            aversion: facts.aversion,
            ephemeral_owner: facts.ephemeral_owner.into(),
            data_length: facts.data_length,
            num_children: facts.num_children,
        }
    }
}

/// A number as a string, because JavaScript's numbers are exact only up to 53 bits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Decimal(pub(super) u64);

impl From<Decimal> for crate::base::id::Index {
    fn from(number: Decimal) -> Self {
        Self(number.0)
    }
}

impl From<Decimal> for crate::base::id::SessionId {
    fn from(number: Decimal) -> Self {
        Self(number.0)
    }
}

impl Serialize for Decimal {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Decimal {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = String::deserialize(from)?;
        let number = text
            .parse()
            .map_err(|_| D::Error::custom("expected a decimal number in quotes"));
        number.map(Self)
    }
}

/// Bytes, written as text if they are UTF-8 and else in base64. Both forms are read, and so is a
/// plain string.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Data(pub(super) Bytes);

impl Serialize for Data {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match str::from_utf8(&self.0) {
            Ok(text) => to.collect_map([("text", text)]),
            Err(_) => to.collect_map([("base64", BASE64.encode(&self.0))]),
        }
    }
}

impl<'de> Deserialize<'de> for Data {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(DataForms { is_inner: false })
    }
}

/// Reads data, and refuses any other value at its first token. An untagged enum would buffer it.
struct DataForms {
    /// Whether this is the value of `text` or `base64`, which must be a string.
    is_inner: bool,
}

impl DataForms {
    fn refuse<E: de::Error>() -> Result<Data, E> {
        Err(E::custom(
            r#"data must be "..", {"text": ".."}, {"base64": ".."} or null"#,
        ))
    }
}

impl<'de> DeserializeSeed<'de> for DataForms {
    type Value = Data;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Data, D::Error> {
        from.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for DataForms {
    type Value = Data;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("data as a string")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Data, E> {
        Ok(Data(Bytes::copy_from_slice(text.as_bytes())))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Data, A::Error> {
        let form = match map.next_key::<String>()? {
            Some(form) if !self.is_inner && (form == "text" || form == "base64") => form,
            _ => return Self::refuse(),
        };
        let mut value = map.next_value_seed(Self { is_inner: true })?;
        // If the key is repeated, its last value counts.
        while let Some(key) = map.next_key::<String>()? {
            if key != form {
                return Self::refuse();
            }
            value = map.next_value_seed(Self { is_inner: true })?;
        }
        if form == "text" {
            return Ok(value);
        }
        match BASE64.decode(value.0) {
            Ok(bytes) => Ok(Data(bytes.into())),
            Err(_) => Err(A::Error::custom("data is not valid base64")),
        }
    }

    fn visit_seq<A: SeqAccess<'de>>(self, _: A) -> Result<Data, A::Error> {
        Self::refuse()
    }

    fn visit_unit<E: de::Error>(self) -> Result<Data, E> {
        Self::refuse()
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<Data, E> {
        Self::refuse()
    }

    fn visit_i64<E: de::Error>(self, _: i64) -> Result<Data, E> {
        Self::refuse()
    }

    fn visit_u64<E: de::Error>(self, _: u64) -> Result<Data, E> {
        Self::refuse()
    }
}

/// Sixteen bytes in base64.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Secret(pub(super) [u8; 16]);

impl Serialize for Secret {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&BASE64.encode(self.0))
    }
}

impl<'de> Deserialize<'de> for Secret {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let bytes = BASE64
            .decode(String::deserialize(from)?)
            .unwrap_or_default();
        let bytes = bytes.try_into();
        bytes
            .map(Self)
            .map_err(|_| D::Error::custom("a password must be 16 bytes in base64"))
    }
}
