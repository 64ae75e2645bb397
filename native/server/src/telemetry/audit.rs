//! The audit log: which client changed what, and what administrators did. Its lines are those of
//! ZooKeeper's, so that programs which read them keep working.

use core::cell::Cell;
use core::fmt::Write as _;
use core::sync::atomic::{AtomicU64, Ordering};
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::OnceLock;
use std::time::SystemTime;

use otterkeeper_node::node::Author;
use otterkeeper_node::request::{
    CreateMode, Error, Identity, NodeRequest, Op, Reply, Request, Response,
};
use otterkeeper_node::service::acl;

use super::logging::LineWriter;

/// The most bytes that wait to be written. The largest transaction has about half as many.
const WAITING_BYTES: u64 = 32 << 20;
/// ZooKeeper's word for an operation whose outcome the line does not know.
const UNKNOWN: &str = "invoked";

static LOG: OnceLock<LineWriter> = OnceLock::new();
/// How often reopening the file has been requested.
static REOPENED: AtomicU64 = AtomicU64::new(0);

/// Starts the audit log in this file.
///
/// # Errors
/// If the file cannot be opened.
pub(crate) fn start(path: &Path) -> io::Result<()> {
    let file = Reopening {
        path: path.to_owned(),
        file: open(path)?,
        reopened: REOPENED.load(Ordering::Relaxed),
    };
    let writer = LineWriter::with_limit(file, WAITING_BYTES)?;
    // There is one audit log in a process, so this is the first call.
    let _ = LOG.set(writer);
    Ok(())
}

pub(crate) fn is_on() -> bool {
    LOG.get().is_some()
}

/// Call it before the process ends.
pub(crate) fn wait_for_last_lines() {
    LOG.get().map(LineWriter::wait_for_last_lines);
}

/// Opens the file again before the next line, because another program has moved it away.
pub(crate) fn reopen() {
    REOPENED.fetch_add(1, Ordering::Relaxed);
}

/// Lines that could not be written since the start of the process.
pub(crate) fn lost_lines() -> u64 {
    LOG.get().map_or(0, LineWriter::lost)
}

/// A write that the audit log must show. If it is dropped without a reply, its lines say `invoked`.
pub(crate) struct Audited {
    /// By their index in the request. A check in a multi is `None`.
    changes: Vec<Option<Changed>>,
    /// Present from when the node has received the request, until its lines are written.
    author: Cell<Option<Author>>,
}

struct Changed {
    operation: &'static str,
    path: String,
    /// The field that ZooKeeper's lines have after the path.
    detail: Option<(&'static str, String)>,
}

impl Changed {
    fn of(op: &Op) -> Option<Self> {
        let (operation, detail) = match op {
            Op::Create { mode, .. } => ("create", Some(("znode_type", type_of(*mode).into()))),
            Op::Delete { .. } => ("delete", None),
            Op::SetData { .. } => ("setData", None),
            Op::SetAcl { acl, .. } => ("setAcl", Some(("acl", acl::text(&acl::masked(acl))))),
            Op::CreateIfNotExists { mode, .. } => (
                "createIfNotExists",
                Some(("znode_type", type_of(*mode).into())),
            ),
            Op::RemoveRecursive { .. } => ("removeRecursive", None),
            Op::RaiseCounter { .. } => ("raiseCounter", None),
            Op::Check { .. } | Op::Require { .. } | Op::CheckNotExists { .. } | Op::Invalid => {
                return None;
            }
        };
        Some(Self {
            operation,
            path: op.path().to_owned(),
            detail,
        })
    }
}

impl Audited {
    /// The changes of a request; `None` if it has none, or nothing is audited.
    pub(crate) fn of(request: &NodeRequest) -> Option<Rc<Self>> {
        LOG.get()?;
        let (NodeRequest::Standard(request) | NodeRequest::Sessionless { request, .. }) = request
        else {
            return None;
        };
        let all = |ops: &[Op]| ops.iter().map(Changed::of).collect();
        let changes = match request {
            Request::Write(op) => vec![Changed::of(op)],
            Request::Multi(ops) => all(ops),
            Request::Once(once) => all(once.change.ops()),
            Request::Reconfig(_) => vec![Some(Changed {
                operation: "reconfig",
                path: "/zookeeper/config".into(),
                detail: None,
            })],
            _ => return None,
        };
        let author = Cell::new(None);
        Some(Rc::new(Self { changes, author }))
    }

    pub(crate) fn set_author(&self, author: Option<Author>) {
        self.author.set(author);
    }

    /// Writes a line for each change.
    pub(crate) fn record(&self, reply: &Reply) {
        let results = match &reply.result {
            Ok(Response::Multi(results)) => results,
            result => core::slice::from_ref(result),
        };
        let result = match reply.result {
            Err(Error::OutcomeUnknown) => UNKNOWN,
            _ if results.iter().all(Result::is_ok) => "success",
            _ => "failure",
        };
        self.write(results, result);
    }

    fn write(&self, results: &[Result<Response, Error>], result: &str) {
        let Some(author) = self.author.take() else {
            return;
        };
        let (session, ids) = (format!("{:#x}", author.session.0), author.identities());
        let ip = ids.iter().find(|id| id.scheme == "ip");
        let ip = ip.map_or("", |id| &id.id);
        let users = Vec::from_iter(ids.iter().map(name_of)).join(",");
        for (place, changed) in self.changes.iter().enumerate() {
            let Some(changed) = changed else { continue };
            // Only the reply has the number of a sequential znode.
            let path = match results.get(place) {
                Some(Ok(Response::Created { path, .. })) => path,
                _ => &changed.path,
            };
            let mut fields = vec![
                ("session", &*session),
                ("user", &users),
                ("ip", ip),
                ("operation", changed.operation),
                ("znode", path),
            ];
            fields.extend(changed.detail.iter().map(|(key, value)| (*key, &**value)));
            fields.push(("result", result));
            write_line(&fields);
        }
    }
}

impl Drop for Audited {
    fn drop(&mut self) {
        self.write(&[], UNKNOWN);
    }
}

fn name_of(id: &Identity) -> &str {
    if id.scheme == acl::SUPER {
        // Anyone can choose a digest user's name, but not one with a colon.
        "super:"
    } else {
        acl::user(id)
    }
}

/// What an administrator asks for over HTTP.
pub(crate) struct AdminRequest {
    pub(crate) users: Vec<String>,
    pub(crate) ip: String,
    pub(crate) operation: String,
}

impl AdminRequest {
    /// Writes a line with this result.
    pub(crate) fn record(&self, result: &str) {
        // As in the lines of clients, the address is the first identity.
        let users = [core::slice::from_ref(&self.ip), &self.users].concat();
        write_line(&[
            ("user", &users.join(",")),
            ("ip", &self.ip),
            ("operation", &self.operation),
            ("result", result),
        ]);
    }
}

fn write_line(fields: &[(&str, &str)]) {
    let Some(mut log) = LOG.get().cloned() else {
        return;
    };
    let mut line = humantime::format_rfc3339_millis(SystemTime::now()).to_string();
    for (place, (key, value)) in fields.iter().enumerate() {
        let separator = if place == 0 { ' ' } else { '\t' };
        let _ = write!(line, "{separator}{key}=");
        // A client's text must not start another field or line. Some readers end lines at Unicode's
        // separators too.
        for letter in value.chars() {
            if letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}') {
                line.extend(letter.escape_unicode())
            } else {
                line.push(letter)
            }
        }
    }
    line.push('\n');
    // A line that is lost is counted.
    let _ = log.write_all(line.as_bytes());
}

/// A file that is opened again when it was moved away.
struct Reopening {
    path: PathBuf,
    file: File,
    reopened: u64,
}

impl Write for Reopening {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let reopened = REOPENED.load(Ordering::Relaxed);
        if self.reopened != reopened {
            self.file = open(&self.path)?;
            self.reopened = reopened;
        }
        self.file.write(line)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

fn open(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    options.append(true).create(true).mode(0o600).open(path)
}

/// ZooKeeper's name of a kind of znode.
fn type_of(mode: CreateMode) -> &'static str {
    match mode {
        CreateMode::Persistent => "persistent",
        CreateMode::Ephemeral => "ephemeral",
        CreateMode::PersistentSequential => "persistent_sequential",
        CreateMode::EphemeralSequential => "ephemeral_sequential",
        CreateMode::Container | CreateMode::ContainerSequential => "container",
        CreateMode::Ttl { .. } => "persistent_with_ttl",
        CreateMode::TtlSequential { .. } => "persistent_sequential_with_ttl",
    }
}
