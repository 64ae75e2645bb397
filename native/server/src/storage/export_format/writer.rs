//! Writes a subtree of one state as the lines of an export.

use otterkeeper_node::base::id::{Index, SessionId};
use otterkeeper_node::request::{Acl, Error, Identity, Read, ReadKind, Response as Reply};
use otterkeeper_node::service::acl::SUPER;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::service::path;
use otterkeeper_node::service::tree::{Tree, Znode};
use serde::Serialize;

use super::{Checksum, End, FORMAT, Head, Kind, QuotaLine, ZnodeLine};

/// The number of bytes sent at once.
const PART_BYTES: usize = 256 << 10;

/// The state of one moment, and what a reader may see of it.
pub struct Frozen {
    pub machine: Machine,
    pub zxid: Index,
    pub ids: Vec<Identity>,
    pub root: String,
}

impl Frozen {
    /// Ignores ACLs, for a reader who has the files that hold the whole state.
    pub fn unrestricted(machine: Machine, zxid: Index, root: &str) -> Self {
        let ids = vec![Identity {
            scheme: SUPER.into(),
            id: String::new(),
        }];
        let root = root.into();
        Self {
            machine,
            zxid,
            ids,
            root,
        }
    }

    /// Whether the root exists, and the client may read all of the subtree.
    pub(crate) fn check(&self) -> Result<(), (Error, String)> {
        if self.machine.tree().get(&self.root).is_none() {
            return Err((Error::NoNode, self.root.clone()));
        }
        for (path, _) in self.znodes() {
            self.read(ReadKind::Exists, &path)
                .map_err(|error| (error, path))?;
        }
        Ok(())
    }

    fn read(&self, kind: ReadKind, path: &str) -> Result<Reply, Error> {
        let read = Read::new(kind, path);
        self.machine.read(SessionId(0), &read, &self.ids)
    }

    /// The exported znodes. The system znodes are left out because they belong to this cluster, and
    /// quotas have their own lines.
    fn znodes(&self) -> impl Iterator<Item = (String, Znode<'_>)> {
        let quotas = path::prefix(path::QUOTA);
        let is_own = move |path: &str| path::is_system(path) || path.starts_with(&*quotas);
        let all = subtree(self.machine.tree(), &self.root);
        all.map(|znode| (znode.to_path(), znode))
            .filter(move |(path, _)| self.root != "/" || path == "/" || !is_own(path))
    }

    /// Passes all lines to `send`, in parts. `check` must have succeeded.
    pub fn write<E>(&self, send: impl FnMut(Vec<u8>) -> Result<(), E>) -> Result<(), E> {
        let mut out = Lines::new(send);
        out.line(&Head {
            otterkeeper_export: FORMAT,
            root: self.root.clone(),
            zxid: self.zxid.0.to_string(),
        })?;
        let mut end = End::default();
        for (path, znode) in self.znodes() {
            let Ok(Reply::Acl { acl, .. }) = self.read(ReadKind::Acl, &path) else {
                // Without its last line, no reader accepts the file.
                return Ok(());
            };
            let path = relative(&self.root, &path).unwrap_or_default();
            end.hidden_hashes += u64::from(acl.iter().any(is_hidden));
            let line = ZnodeLine::new(path, znode.data(), acl, znode.mode(), &znode.stat());
            end.znodes += 1;
            end.ephemeral += u64::from(line.kind == Kind::Ephemeral);
            out.line(&line)?;
        }
        for (subtree, limits, _) in self.machine.tree().quotas() {
            if let Some(path) = relative(&self.root, subtree) {
                end.quotas += 1;
                out.line(&QuotaLine::new(path, &limits))?;
            }
        }
        end.crc32c = out.sum.text();
        out.line(&end)?;
        out.send()
    }
}

/// A path relative to `root`; `None` for one outside that subtree.
pub fn relative<'a>(root: &str, path: &'a str) -> Option<&'a str> {
    match path.strip_prefix(&*path::prefix(root)) {
        Some(below) => Some(below),
        None => (path == root).then_some(""),
    }
}

/// Whether an entry looks as if its password hash had been masked, as it is for clients that may
/// not change the ACL.
#[must_use]
pub fn is_hidden(entry: &Acl) -> bool {
    entry.scheme == "digest" && entry.id.ends_with(":x")
}

/// The znode at `root` and all below it, parents before children and siblings in order.
fn subtree<'a>(tree: &'a Tree, root: &str) -> impl Iterator<Item = Znode<'a>> + use<'a> {
    let mut levels = vec![tree.children(root)];
    let below = core::iter::from_fn(move || {
        loop {
            let Some(znode) = levels.last_mut()?.next() else {
                levels.pop();
                continue;
            };
            if 0 < znode.stat().num_children {
                levels.push(tree.children(&znode.to_path()));
            }
            return Some(znode);
        }
    });
    tree.get(root).into_iter().chain(below)
}

/// A buffer of lines that are yet to be sent.
struct Lines<S> {
    part: Vec<u8>,
    sum: Checksum,
    send: S,
}

impl<E, S: FnMut(Vec<u8>) -> Result<(), E>> Lines<S> {
    fn new(send: S) -> Self {
        let part = Vec::with_capacity(PART_BYTES);
        let sum = Checksum::default();
        Self { part, sum, send }
    }

    fn line(&mut self, line: &impl Serialize) -> Result<(), E> {
        let start = self.part.len();
        serde_json::to_writer(&mut self.part, line).expect("a line has only string keys");
        self.sum.add(&self.part[start..]);
        self.part.push(b'\n');
        if self.part.len() < PART_BYTES {
            Ok(())
        } else {
            self.send()
        }
    }

    fn send(&mut self) -> Result<(), E> {
        let part = core::mem::replace(&mut self.part, Vec::with_capacity(PART_BYTES));
        (self.send)(part)
    }
}
