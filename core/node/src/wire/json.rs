//! Text frames between a client and a server over a WebSocket: requests and replies as JSON.
//!
//! ```json
//! {"id": 1, "op": "connect", "timeout_ms": 10000}
//! {"id": 2, "op": "create", "path": "/a", "data": {"text": "hi"}, "mode": "ephemeral_sequential"}
//! {"id": 3, "op": "get", "path": "/a", "watch": true}
//! {"id": 5, "op": "auth", "scheme": "digest", "data": {"text": "user:password"}}
//! {"id": 6, "op": "set_acl", "path": "/a", "acl": [{"perms": 31, "scheme": "auth", "id": ""}], "version": 0}
//! {"id": 4, "op": "multi", "ops": [{"op": "check", "path": "/a", "version": 0}, {"op": "delete", "path": "/a"}]}
//! ```
//!
//! Operations: `connect create delete set get exists children list count ephemerals get_acl set_acl
//! multi multi_read sync add_watch set_watches check_watches remove_watches auth whoami explain
//! reconfig ping close`, and `check` inside a multi. Permissions are bits: read 1, write 2, create
//! 4, delete 8, admin 16. Data is `{"text": ".."}` or `{"base64": ".."}` or null; zxids and
//! sessions are decimal strings, because JavaScript's numbers are too short for them. Answers are
//! `{"id": 2, "ok": {"type": "created", ..}, "zxid": "12"}` or `{"id": 2, "error": "NODE_EXISTS",
//! "message": ".."}`, events `{"event": "node_created", "path": "/a", "zxid":
//! "13"}`, and before the server closes the connection it says `{"bye": "moved"}`.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use serde::{Deserialize, Serialize};

pub(crate) use self::long_reply::encoded_length;
use self::shape::Cursor;
use super::client::ServerFrame;
use crate::base::id::{Index, SessionId};
use crate::request::{
    Acl, Change, CloseReason, Condition, Connect, CreateMode, Error, List, Once, Op, Read,
    ReadKind, Reconfig, Reply, Request, Response, SetWatches, Subject, WatchCursor, WatchEvent,
    WatchKind, WatchMode,
};

mod answer;
mod explain;
mod long_reply;
mod ops;
// `flatten` makes serde name floats, which no frame has.
#[allow(clippy::disallowed_types)]
mod shape;

use answer::{outcome, read_outcome};
use shape::{
    Bye, Consistency, Data, Decimal, EventName, Fields, Kind, Mode, OpName, Ops, Outcome, Replaced,
    Secret, ServerText, WatchPaths,
};

/// The session timeout of a client that does not name one.
const DEFAULT_TIMEOUT_MS: u32 = 30_000;
/// The length of a page for a client that does not name one.
const DEFAULT_PAGE: u32 = 100;
/// How many bytes to keep at each end of a long error message, which quotes the request.
const QUOTED_BYTES: usize = 1 << 10;

/// The error of a text that is not a valid request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JsonError {
    /// The id of the request, if it is readable.
    pub id: Option<u64>,
    /// What is wrong, for the author of the request.
    pub message: String,
}

impl fmt::Display for JsonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl core::error::Error for JsonError {}

/// Reads a request and its id.
///
/// # Errors
/// If the text is not a valid request. `encode_refusal` makes the reply.
pub fn decode_request(text: &str) -> Result<(u64, Request), JsonError> {
    match decode_resuming(text)? {
        (id, request, None) => Ok((id, request)),
        (id, ..) => Err(JsonError {
            id: Some(id),
            message: "since must be a zxid here".into(),
        }),
    }
}

/// Like [`decode_request`], but `since` may be a cursor inside a transaction. The third value is
/// then its [`WatchCursor::seen`].
#[doc(hidden)]
pub fn decode_resuming(text: &str) -> Result<(u64, Request, Option<u32>), JsonError> {
    let fields: Fields = serde_json::from_str(text).map_err(|error| JsonError {
        id: id_of(text),
        message: shorten(error.to_string()),
    })?;
    let id = fields.id;
    let refuse = |message| JsonError { id, message };
    let number =
        id.ok_or_else(|| refuse("a request needs an id, which the reply echoes".into()))?;
    let seen = fields.since.and_then(|since| since.0.seen());
    Ok((number, request(fields).map_err(refuse)?, seen))
}

/// Writes a request, as a client sends it.
#[must_use]
pub fn encode_request(id: u64, request: &Request) -> String {
    let fields = match request {
        Request::Connect(connect) => Fields {
            session: (connect.session != SessionId(0)).then_some(Decimal(connect.session.0)),
            password: (connect.session != SessionId(0)).then_some(Secret(connect.password)),
            timeout_ms: Some(connect.timeout_ms),
            last_zxid: (connect.last_zxid != Index(0)).then_some(Decimal(connect.last_zxid.0)),
            read_only: connect.read_only.then_some(true),
            replaces: connect.replaces.map(|(session, password)| Replaced {
                session: Decimal(session.0),
                password: Secret(password),
            }),
            ..fields_of(OpName::Connect)
        },
        Request::Write(op) => op_fields(op),
        Request::Multi(ops) => multi_fields(ops),
        Request::Read(read) => read_fields(read),
        Request::Latest(read) => Fields {
            read: Some(Consistency::Linearizable),
            ..read_fields(read)
        },
        Request::MultiRead(reads) => Fields {
            ops: Some(Ops::new(Vec::new(), reads.clone())),
            ..fields_of(OpName::MultiRead)
        },
        Request::List(list) => Fields {
            after: (!list.after.is_empty()).then(|| list.after.clone()),
            prefix: (!list.prefix.is_empty()).then(|| list.prefix.clone()),
            limit: Some(list.limit),
            with_data: list.data.then_some(true),
            read: list.latest.then_some(Consistency::Linearizable),
            ..fields_at(OpName::List, &list.path)
        },
        Request::AddWatch { path, mode, since } => Fields {
            since: since.map(|zxid| Cursor(zxid.into())),
            recursive: (*mode == WatchMode::Recursive).then_some(true),
            ..fields_at(OpName::AddWatch, path)
        },
        Request::SetWatches(had) => Fields {
            since: Some(Cursor(had.zxid.into())),
            watches: Some(WatchPaths {
                data: had.data.clone(),
                exists: had.exist.clone(),
                children: had.child.clone(),
                persistent: had.persistent.clone(),
                recursive: had.recursive.clone(),
            }),
            ..fields_of(OpName::SetWatches)
        },
        Request::CheckWatches { path, kind } => Fields {
            kind: Some(Kind(*kind)),
            ..fields_at(OpName::CheckWatches, path)
        },
        Request::RemoveWatches { path, kind } => Fields {
            kind: Some(Kind(*kind)),
            ..fields_at(OpName::RemoveWatches, path)
        },
        Request::Once(Once {
            number,
            answered,
            change,
        }) => Fields {
            number: Some(*number),
            answered: (*answered != 0).then_some(*answered),
            ..change_fields(change)
        },
        Request::Sync { path } => fields_at(OpName::Sync, path),
        Request::Auth { scheme, proof } => Fields {
            scheme: Some(scheme.clone()),
            data: Some(Data(proof.clone())),
            ..fields_of(OpName::Auth)
        },
        Request::Reconfig(Reconfig {
            joining,
            leaving,
            members,
            version,
            // The server determines the replica IDs.
            met: _,
        }) => {
            let non_empty = |text: &String| (!text.is_empty()).then(|| text.clone());
            Fields {
                joining: non_empty(joining),
                leaving: non_empty(leaving),
                members: non_empty(members),
                members_version: version.map(|version| Decimal(version.0)),
                ..fields_of(OpName::Reconfig)
            }
        }
        Request::Explain(Subject::Znode(path)) => fields_at(OpName::Explain, path),
        Request::Explain(Subject::Session(session)) => Fields {
            session: Some(Decimal(session.0)),
            ..fields_of(OpName::Explain)
        },
        Request::WhoAmI => fields_of(OpName::Whoami),
        Request::Ping => fields_of(OpName::Ping),
        Request::Close => fields_of(OpName::Close),
    };
    write(&Fields {
        id: Some(id),
        ..fields
    })
}

/// Writes the reply to a request.
#[must_use]
pub fn encode_reply(id: u64, reply: &Reply) -> String {
    write_reply(id, reply.zxid, outcome(&reply.result))
}

/// Like [`encode_reply`], but without a copy of a list's names.
#[doc(hidden)]
#[must_use]
pub fn encode_owned_reply(id: u64, reply: Reply) -> String {
    write_reply(id, reply.zxid, answer::owned_outcome(reply.result))
}

/// Writes the fields of a successful reply about a znode together with its path, as the HTTP API
/// does.
#[doc(hidden)]
#[must_use]
pub fn encode_znode(path: &str, zxid: Index, response: Response) -> String {
    let mut text = long_reply::write(ServerText {
        result: answer::owned_outcome(Ok(response)),
        ..ServerText::default()
    });
    // The fields follow `{"ok":{"type":"..",`. They are edited in place, because they can be long.
    let fields = text.find(',').map_or(text.len(), |comma| comma + 1);
    let head = format!(r#"{{"path":{},"zxid":"{}","#, write(&path), zxid.0);
    text.pop();
    text.reserve_exact(head.len());
    text.replace_range(..fields, &head);
    text
}

fn write_reply(id: u64, zxid: Index, result: Outcome) -> String {
    let zxid = result.ok.is_some().then_some(Decimal(zxid.0));
    long_reply::write(ServerText {
        id: Some(id),
        result,
        zxid,
        ..ServerText::default()
    })
}

/// Writes the reply to a text that is not a valid request.
#[must_use]
pub fn encode_refusal(error: &JsonError) -> String {
    refusal(error.id, "BAD_REQUEST", &error.message)
}

/// Writes an error with a message of its own.
#[must_use]
pub fn encode_error(id: u64, error: Error, message: &str) -> String {
    refusal(Some(id), error.name(), message)
}

fn refusal(id: Option<u64>, error: &str, message: &str) -> String {
    let result = Outcome {
        error: Some(error.into()),
        message: Some(message.into()),
        ..Outcome::default()
    };
    write(&ServerText {
        id,
        result,
        ..ServerText::default()
    })
}

/// Writes the notification that a watch fired.
#[must_use]
pub fn encode_event(event: &WatchEvent) -> String {
    write(&ServerText {
        event: Some(EventName(event.kind)),
        path: Some(event.path.clone()),
        zxid: Some(Decimal(event.zxid.0)),
        ..ServerText::default()
    })
}

/// Adds a cursor to an encoded event or reply.
#[doc(hidden)]
#[must_use]
pub fn with_cursor(text: &str, cursor: WatchCursor) -> String {
    let fields = text.strip_suffix('}').unwrap_or(text);
    format!(r#"{fields},"cursor":"{cursor}"}}"#)
}

/// Adds the cluster's feature level to an encoded reply.
#[doc(hidden)]
#[must_use]
pub fn with_level(text: &str, level: u32) -> String {
    let fields = text.strip_suffix('}').unwrap_or(text);
    format!(r#"{fields},"feature_level":{level}}}"#)
}

/// Writes the reason for which the server closes the connection.
#[must_use]
pub fn encode_bye(reason: CloseReason) -> String {
    write(&ServerText {
        bye: Some(Bye(reason)),
        ..ServerText::default()
    })
}

/// Reads a frame from a server. An error carries no zxid, so its reply has zxid 0. An expired
/// session reads as the error `SessionExpired`, and a refused text as `MarshallingError`.
///
/// # Errors
/// If the text is not a valid frame from a server.
pub fn decode_server(text: &str) -> Result<ServerFrame, JsonError> {
    let frame: ServerText = serde_json::from_str(text).map_err(|error| JsonError {
        id: id_of(text),
        message: error.to_string(),
    })?;
    let zxid = frame.zxid.map_or(Index(0), Index::from);
    let strange = || JsonError {
        id: frame.id,
        message: "this is not a server frame".into(),
    };
    match frame {
        ServerText {
            event: Some(EventName(kind)),
            path: Some(path),
            ..
        } => Ok(ServerFrame::Event(WatchEvent { kind, path, zxid })),
        ServerText { bye: Some(bye), .. } => Ok(ServerFrame::Bye(bye.0)),
        ServerText {
            id: Some(id),
            result,
            ..
        } => {
            let result = read_outcome(result).ok_or_else(strange)?;
            Ok(ServerFrame::Reply {
                id,
                reply: Reply { zxid, result },
            })
        }
        _ => Err(strange()),
    }
}

/// Serialisation to a string fails only for maps whose keys are not strings, and there are none
/// here.
fn write(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

/// The id of a request that is otherwise unreadable.
fn id_of(text: &str) -> Option<u64> {
    #[derive(Deserialize)]
    struct Only {
        id: u64,
    }
    serde_json::from_str(text).map(|Only { id }| id).ok()
}

/// The request that the fields describe. Each field is taken out when it is used, so that a field
/// which remains does not belong to the operation.
fn request(mut fields: Fields) -> Result<Request, String> {
    let op_name = fields.op.ok_or("a request needs an op")?;
    let request = match op_name {
        OpName::Connect => Request::Connect(Connect {
            session: fields.session.take().map_or(SessionId(0), SessionId::from),
            password: fields.password.take().map_or([0; 16], |secret| secret.0),
            timeout_ms: fields.timeout_ms.take().unwrap_or(DEFAULT_TIMEOUT_MS),
            last_zxid: fields.last_zxid.take().map_or(Index(0), Index::from),
            read_only: fields.read_only.take().unwrap_or(false),
            replaces: fields
                .replaces
                .take()
                .map(|old| (old.session.into(), old.password.0)),
        }),
        OpName::Create | OpName::Delete | OpName::Set | OpName::SetAcl => {
            let op = op(&mut fields)?;
            numbered(&mut fields, Change::One(op))
        }
        OpName::Check => return Err("check is allowed only inside a multi".into()),
        OpName::Multi => {
            let ops = fields.ops.take().ok_or("multi needs ops")?;
            numbered(&mut fields, Change::All(ops.writes?))
        }
        OpName::Get
        | OpName::Exists
        | OpName::GetAcl
        | OpName::Children
        | OpName::Count
        | OpName::Ephemerals => {
            let latest = fields.read.take() == Some(Consistency::Linearizable);
            let read = read(&mut fields)?;
            if latest {
                Request::Latest(read)
            } else {
                Request::Read(read)
            }
        }
        OpName::MultiRead => {
            let ops = fields.ops.take().ok_or("multi_read needs ops")?;
            Request::MultiRead(ops.reads?)
        }
        OpName::List => Request::List(List {
            path: path(&mut fields)?,
            after: fields.after.take().unwrap_or_default(),
            prefix: fields.prefix.take().unwrap_or_default(),
            limit: fields.limit.take().unwrap_or(DEFAULT_PAGE),
            data: fields.with_data.take().unwrap_or(false),
            latest: fields.read.take() == Some(Consistency::Linearizable),
        }),
        OpName::AddWatch => Request::AddWatch {
            path: path(&mut fields)?,
            since: fields.since.take().map(|since| since.0.zxid()),
            mode: match fields.recursive.take() {
                Some(true) => WatchMode::Recursive,
                _ => WatchMode::Persistent,
            },
        },
        OpName::SetWatches => {
            let had = fields.watches.take().ok_or("set_watches needs watches")?;
            Request::SetWatches(SetWatches {
                zxid: fields
                    .since
                    .take()
                    .ok_or("set_watches needs since")?
                    .0
                    .zxid(),
                data: had.data,
                exist: had.exists,
                child: had.children,
                persistent: had.persistent,
                recursive: had.recursive,
            })
        }
        OpName::CheckWatches => Request::CheckWatches {
            path: path(&mut fields)?,
            kind: kind(&mut fields),
        },
        OpName::RemoveWatches => Request::RemoveWatches {
            path: path(&mut fields)?,
            kind: kind(&mut fields),
        },
        OpName::Sync => Request::Sync {
            path: path(&mut fields)?,
        },
        OpName::Auth => Request::Auth {
            scheme: fields.scheme.take().ok_or("auth needs a scheme")?,
            proof: fields.data.take().ok_or("auth needs data")?.0,
        },
        OpName::Reconfig => Request::Reconfig(Reconfig {
            joining: fields.joining.take().unwrap_or_default(),
            leaving: fields.leaving.take().unwrap_or_default(),
            members: fields.members.take().unwrap_or_default(),
            version: fields.members_version.take().map(Index::from),
            met: Vec::new(),
        }),
        OpName::Explain => Request::Explain(match fields.session.take() {
            Some(session) => Subject::Session(session.into()),
            None => Subject::Znode(
                fields
                    .path
                    .take()
                    .ok_or("explain needs a path or a session")?,
            ),
        }),
        OpName::Whoami => Request::WhoAmI,
        OpName::Ping => Request::Ping,
        OpName::Close => Request::Close,
    };
    fields.id = None;
    nothing_left(&mut fields)?;
    Ok(request)
}

/// The change as a request: a numbered change if the fields hold a number.
fn numbered(fields: &mut Fields, change: Change) -> Request {
    match fields.number.take() {
        None => change.request(),
        Some(number) => Request::Once(Once {
            number,
            answered: fields.answered.take().unwrap_or(0),
            change,
        }),
    }
}

fn op(fields: &mut Fields) -> Result<Op, String> {
    Ok(match fields.op {
        Some(OpName::Create) => Op::Create {
            path: path(fields)?,
            data: fields.data.take().map(|data| data.0),
            acl: fields.acl.take().unwrap_or_else(Acl::inherited),
            mode: mode(fields)?,
            stat: fields.stat.take().unwrap_or(false),
        },
        Some(OpName::Delete) => Op::Delete {
            path: path(fields)?,
            version: version(fields),
        },
        Some(OpName::Set) => Op::SetData {
            path: path(fields)?,
            data: fields.data.take().map(|data| data.0),
            version: version(fields),
        },
        Some(OpName::SetAcl) => Op::SetAcl {
            path: path(fields)?,
            acl: fields.acl.take().ok_or("set_acl needs an acl")?,
            version: version(fields),
        },
        Some(OpName::Check) => check(fields)?,
        _ => return Err("a multi can contain only create, delete, set, set_acl and check".into()),
    })
}

fn check(fields: &mut Fields) -> Result<Op, String> {
    let path = path(fields)?;
    let may_delete = fields.may_delete_children.take_if(|is_wanted| *is_wanted);
    let conditions = [
        fields.czxid.take().map(Index::from).map(Condition::Czxid),
        fields.mzxid.take().map(Index::from).map(Condition::Mzxid),
        fields.pzxid.take().map(Index::from).map(Condition::Pzxid),
        may_delete.map(|_| Condition::MayDeleteChildren),
    ];
    let mut conditions = conditions.into_iter().flatten();
    match (conditions.next(), conditions.next(), version(fields)) {
        (None, _, version) => Ok(Op::Check { path, version }),
        (Some(condition), None, -1) => Ok(Op::Require { path, condition }),
        _ => Err(
            "a check takes one condition, such as a version or an mzxid: add a check for each"
                .into(),
        ),
    }
}

fn read(fields: &mut Fields) -> Result<Read, String> {
    let kind = match fields.op {
        Some(OpName::Get) => ReadKind::Data,
        Some(OpName::Exists) => ReadKind::Exists,
        Some(OpName::GetAcl) => ReadKind::Acl,
        Some(OpName::Children) => ReadKind::Children,
        Some(OpName::Count) => ReadKind::Descendants,
        Some(OpName::Ephemerals) => ReadKind::Ephemerals,
        _ => {
            return Err(
                "a multi_read can contain only get, exists, children, count and ephemerals".into(),
            );
        }
    };
    let leaves_watch = matches!(kind, ReadKind::Data | ReadKind::Exists | ReadKind::Children);
    Ok(Read {
        kind,
        watch: leaves_watch && fields.watch.take().unwrap_or(false),
        path: match kind {
            ReadKind::Ephemerals => fields.path.take().unwrap_or_default(),
            _ => path(fields)?,
        },
    })
}

fn kind(fields: &mut Fields) -> WatchKind {
    fields.kind.take().map_or(WatchKind::Any, |kind| kind.0)
}

fn path(fields: &mut Fields) -> Result<String, String> {
    fields
        .path
        .take()
        .ok_or_else(|| "this op needs a path".into())
}

fn mode(fields: &mut Fields) -> Result<CreateMode, &'static str> {
    let mode = fields.mode.take().unwrap_or(Mode::Persistent);
    mode.read(&mut fields.ttl_ms)
        .ok_or("this mode needs ttl_ms")
}

fn version(fields: &mut Fields) -> i32 {
    fields.version.take().unwrap_or(-1)
}

fn nothing_left(fields: &mut Fields) -> Result<(), String> {
    let op = fields.op.take();
    let left = (*fields != Fields::default()).then(|| write(fields));
    fields.op = op;
    match left {
        Some(left) => Err(format!("this op does not take {}", shorten(left))),
        None => Ok(()),
    }
}

/// Cuts the middle out of a long string.
fn shorten(text: String) -> String {
    if text.len() <= 3 * QUOTED_BYTES {
        return text;
    }
    let head = text.floor_char_boundary(QUOTED_BYTES);
    let tail = text.floor_char_boundary(text.len() - QUOTED_BYTES);
    format!("{}...{}", &text[..head], &text[tail..])
}

fn fields_of(op_name: OpName) -> Fields {
    Fields {
        op: Some(op_name),
        ..Fields::default()
    }
}

fn fields_at(op_name: OpName, path: &str) -> Fields {
    Fields {
        path: Some(path.into()),
        ..fields_of(op_name)
    }
}

fn change_fields(change: &Change) -> Fields {
    match change {
        Change::One(op) => op_fields(op),
        Change::All(ops) => multi_fields(ops),
    }
}

fn multi_fields(ops: &[Op]) -> Fields {
    Fields {
        ops: Some(Ops::new(ops.to_vec(), Vec::new())),
        ..fields_of(OpName::Multi)
    }
}

fn op_fields(op: &Op) -> Fields {
    let any = |version: i32| (version != -1).then_some(version);
    match op {
        Op::Create {
            path,
            data,
            acl,
            mode,
            stat,
        } => {
            let (mode, ttl_ms) = Mode::of(*mode);
            Fields {
                data: data.clone().map(Data),
                acl: (*acl != Acl::inherited()).then(|| acl.clone()),
                mode: (mode != Mode::Persistent).then_some(mode),
                ttl_ms,
                stat: stat.then_some(true),
                ..fields_at(OpName::Create, path)
            }
        }
        Op::Delete { path, version } => Fields {
            version: any(*version),
            ..fields_at(OpName::Delete, path)
        },
        Op::SetData {
            path,
            data,
            version,
        } => Fields {
            data: data.clone().map(Data),
            version: any(*version),
            ..fields_at(OpName::Set, path)
        },
        Op::SetAcl { path, acl, version } => Fields {
            acl: Some(acl.clone()),
            version: any(*version),
            ..fields_at(OpName::SetAcl, path)
        },
        Op::Check { path, version } => Fields {
            version: any(*version),
            ..fields_at(OpName::Check, path)
        },
        Op::Require { path, condition } => {
            let mut fields = fields_at(OpName::Check, path);
            match *condition {
                Condition::Czxid(zxid) => fields.czxid = Some(Decimal(zxid.0)),
                Condition::Mzxid(zxid) => fields.mzxid = Some(Decimal(zxid.0)),
                Condition::Pzxid(zxid) => fields.pzxid = Some(Decimal(zxid.0)),
                Condition::MayDeleteChildren => fields.may_delete_children = Some(true),
            }
            fields
        }
        // Frames have no name for these, so a server would refuse the request.
        Op::RaiseCounter { .. }
        | Op::CreateIfNotExists { .. }
        | Op::CheckNotExists { .. }
        | Op::RemoveRecursive { .. }
        | Op::Invalid => Fields::default(),
    }
}

fn read_fields(read: &Read) -> Fields {
    let op_name = match read.kind {
        ReadKind::Exists => OpName::Exists,
        ReadKind::Data => OpName::Get,
        ReadKind::Acl => OpName::GetAcl,
        ReadKind::Children => OpName::Children,
        ReadKind::Descendants => OpName::Count,
        ReadKind::Ephemerals => OpName::Ephemerals,
    };
    Fields {
        watch: read.watch.then_some(true),
        ..fields_at(op_name, &read.path)
    }
}

#[cfg(test)]
mod tests;
