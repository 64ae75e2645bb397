//! Replies that the driver builds from a frozen state: long ones while the node keeps running, and
//! shorter lists at once, without a copy of each name.
// See docs/design-rules.md#flow-control.

use alloc::vec::Vec;
use core::slice;

use super::Clients;
use super::reply_queue::PendingReply;
use crate::base::id::{ConnId, Index, SessionId};
use crate::node::access::Identities;
use crate::node::cause::{Failure, RefusalCause, reply_at};
use crate::node::io::NodeOutput;
use crate::node::listing::Listing;
use crate::node::read_size::{NAME_BYTES, read_bytes};
use crate::node::replica::Replica;
use crate::node::replica::reply_limit::ReplyLimit;
use crate::request::{Batch, Query, Read, ReadKind, Reply, Request, Response};
use crate::service::machine::Machine;

/// Copying a list of this size costs about as much as one write to a frozen tree.
const BYTES_PER_FROZEN_WRITE: usize = 64 * NAME_BYTES;

/// A read, and the state that it must be answered from.
#[derive(Clone)]
pub struct Deferred {
    machine: Machine,
    zxid: Index,
    session: SessionId,
    ids: Identities,
    reads: Vec<Read>,
    /// The queries that narrow down the results of `reads`, if any.
    queries: Vec<Query>,
    is_multi: bool,
    is_long: bool,
    limit: ReplyLimit,
}

impl Deferred {
    /// Whether the reply takes so long to build that other clients should not wait for it.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_long(&self) -> bool {
        self.is_long
    }

    /// Says whether the reply is sent as JSON, in which it needs more memory.
    #[doc(hidden)]
    pub const fn set_json(&mut self, is_json: bool) {
        self.limit.is_json = is_json;
    }

    /// Builds the reply. This can take long, and may run on any thread.
    #[must_use]
    pub fn reply(self) -> Reply {
        self.reply_with_cause().0
    }

    /// Like [`Self::reply`], with the cause of a refusal.
    #[must_use]
    pub fn reply_with_cause(self) -> (Reply, Option<RefusalCause>) {
        reply_at(self.zxid, self.result())
    }

    /// The reply without a copy of each name, if it is a plain list of children.
    #[doc(hidden)]
    #[must_use]
    pub fn listing(&self) -> Option<Listing<'_>> {
        match &*self.reads {
            [only] if !self.is_multi && self.queries.is_empty() => {
                Listing::of((&self.machine, self.zxid), only, self.ids.all())
            }
            _ => None,
        }
    }

    /// About how much memory only this copy of the tree keeps, now that the tree has changed.
    fn retained_bytes(&self, replica: &Replica) -> usize {
        let (frozen, current) = (self.machine.tree(), replica.machine.tree());
        let writes = replica.zxid().0.saturating_sub(self.zxid.0);
        let changed = current.hashed_bytes().saturating_sub(frozen.hashed_bytes())
            + writes * BYTES_PER_FROZEN_WRITE as u64;
        usize::try_from(changed.min(frozen.counted_bytes())).unwrap_or(usize::MAX)
    }

    fn result(&self) -> Result<Response, Failure> {
        let ids = self.ids.all();
        let read = |read: &Read| self.machine.read(self.session, read, ids);
        let response = match &*self.reads {
            [only] if !self.is_multi => self.limit.single(read(only)?)?,
            reads => self.limit.multi_read(reads, read)?,
        };
        Ok(self.machine.filter(&self.queries, ids, response)?)
    }
}

impl Clients {
    pub(in crate::node) const fn defer_from(&mut self, bytes: u32) {
        self.defers_from = Some(bytes as usize);
    }

    /// Whether the driver builds the reply to these reads on another thread.
    pub(super) fn is_long(&self, reads: &[Read], replica: &Replica) -> bool {
        let bytes = |read| read_bytes(read, replica.machine.tree());
        self.defers_from.is_some_and(|from| {
            replica.machine.are_costly(reads) || from <= reads.iter().map(bytes).sum()
        })
    }

    /// Whether freezing the tree for this list is cheaper than copying its names. The entries that
    /// this step still applies would copy what they change.
    fn is_cheaper_frozen(&self, conn: ConnId, read: &Read, replica: &Replica) -> bool {
        let backlog = replica
            .raft
            .applicable()
            .0
            .saturating_sub(replica.applied.index.0);
        let worthwhile = (backlog + 1).saturating_mul(BYTES_PER_FROZEN_WRITE as u64);
        self.defers_from.is_some()
            && read.kind == ReadKind::Children
            && read_bytes(read, replica.machine.tree()) as u64 >= worthwhile
            // Without a lease, the reply would hold on to the copy until the next renewal.
            && self.conns.get(&conn).is_some_and(|client| client.lease.allows(replica.now))
    }

    /// Lets the driver build a reply if that is worthwhile, and returns whether it is.
    pub(super) fn defer(
        &mut self,
        (conn, session): (ConnId, SessionId),
        tag: u64,
        pending: &PendingReply,
        replica: &mut Replica,
    ) -> bool {
        let unfiltered: Vec<Read>;
        let (ids, reads, queries, is_multi) = match pending {
            PendingReply::Read(ids, read) | PendingReply::Latest(_, ids, read) => {
                (ids, slice::from_ref(read), &[][..], false)
            }
            PendingReply::Local(ids, Request::MultiRead(reads), _) => {
                (ids, &**reads, &[][..], true)
            }
            PendingReply::Queries(ids, queries) => {
                unfiltered = queries.parts().iter().map(Query::unfiltered).collect();
                (
                    ids,
                    &*unfiltered,
                    queries.parts(),
                    matches!(queries, Batch::Multi(_)),
                )
            }
            _ => return false,
        };
        let is_long = self.is_long(reads, replica);
        let is_plain = !is_multi && queries.is_empty();
        if !(is_long || is_plain && self.is_cheaper_frozen(conn, &reads[0], replica))
            || !is_multi && !self.watch_unread(conn, &reads[0], ids.all(), replica)
        {
            return false;
        }
        let deferred = Deferred {
            machine: replica.machine.clone(),
            zxid: replica.zxid(),
            session,
            ids: ids.clone(),
            reads: reads.to_vec(),
            queries: queries.to_vec(),
            is_multi,
            is_long,
            limit: replica.reply_limit,
        };
        self.deferred.push_back((conn, deferred));
        replica.out.push(NodeOutput::DeferredReply { conn, tag });
        true
    }

    pub(in crate::node) fn frozen_bytes(
        &self,
        replica: &Replica,
    ) -> impl Iterator<Item = (ConnId, usize)> {
        let waiting = self.deferred.iter();
        waiting.map(|(conn, deferred)| (*conn, deferred.retained_bytes(replica)))
    }

    pub(in crate::node) fn take_deferred(&mut self, conn: ConnId) -> Option<Deferred> {
        let place = self.deferred.iter().position(|(of, _)| *of == conn)?;
        Some(self.deferred.remove(place)?.1)
    }
}
