//! After a reconnect, a resent write gets its first reply, but a resent read runs again. It would
//! then see the writes that were sent after it.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::string::String;
use core::slice;

use super::Pending;
use crate::request::{Op, Read, ReadKind, Request};
use crate::service::path;

/// Marks the reads whose result a later one of these requests may have changed.
pub(super) fn mark(requests: &mut VecDeque<Pending>) {
    let mut written = Written::default();
    for pending in requests.iter_mut().rev() {
        pending.is_overtaken |= written.concerns(&pending.request);
        for op in pending.request.ops().unwrap_or_default() {
            written.add(op);
        }
    }
}

/// The paths of the znodes that later writes change.
#[derive(Default)]
struct Written(BTreeSet<String>);

impl Written {
    fn add(&mut self, op: &Op) {
        if let Op::Check { .. } | Op::Require { .. } = op {
            return;
        }
        self.0.insert(op.path().into());
        if let Op::Create { .. } | Op::Delete { .. } = op {
            self.0.insert(path::parent(op.path()).into());
        }
    }

    fn concerns(&self, request: &Request) -> bool {
        let reads = match request {
            Request::Read(read) | Request::Latest(read) => slice::from_ref(read),
            Request::MultiRead(reads) => reads,
            Request::List(list) => return self.has_prefix(&list.path),
            _ => &[],
        };
        reads.iter().any(|read| self.concerns_read(read))
    }

    fn concerns_read(&self, Read { kind, path, .. }: &Read) -> bool {
        match kind {
            ReadKind::Data | ReadKind::Exists | ReadKind::Children | ReadKind::Acl => {
                // A sequential create names its znode without the ten digits.
                let unnumbered = path.get(..path.len().saturating_sub(10));
                let is_numbered = path.ends_with(|last: char| last.is_ascii_digit());
                self.0.contains(path.as_str())
                    || is_numbered && unnumbered.is_some_and(|path| self.0.contains(path))
            }
            _ => self.has_prefix(path),
        }
    }

    fn has_prefix(&self, prefix: &str) -> bool {
        let next = self.0.range(String::from(prefix)..).next();
        next.is_some_and(|path| path.starts_with(prefix))
    }
}
