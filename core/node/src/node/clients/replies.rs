//! Methods of [`Clients`] that answer requests, either in request order or between steps.

use alloc::vec::Vec;
use core::slice;

use super::Clients;
use super::conn::{Conn, ConnState};
use super::reply_queue::PendingReply;
use crate::base::id::{ConnId, Index, SessionId};
use crate::base::time::Time;
use crate::node::cause::{CloseCause, Failure};
use crate::node::io::{DataNow, NodeOutput, Note, ReadNow};
use crate::node::listing::Listing;
use crate::node::replica::Replica;
use crate::raft::message::Payload;
use crate::request::{
    Acl, Batch, Identity, Query, Read, ReadKind, Reply, Request, Response, WatchKind,
};
use crate::wire;

/// The work of a step after which further replies wait for the next. One confirmation or write can
/// release the reads of all connections at once.
const STEP_COST: u64 = 24_000;

/// The next thing to do on a connection.
enum Due {
    Reply(SessionId, u64, PendingReply),
    Close(CloseCause),
}

impl Clients {
    /// Answers a request at once, if it changes nothing and all earlier requests of its connection
    /// are answered.
    pub(in crate::node) fn read_now(
        &self,
        now: Time,
        conn: ConnId,
        request: &Request,
        replica: &Replica,
    ) -> ReadNow {
        // The request is looked at first, so that a write costs no search for its connection.
        let can_be_now = match request {
            Request::Read(read) => self.needs_no_step(read, replica),
            Request::MultiRead(reads) => !self.is_long(reads, replica),
            Request::List(list) => !list.latest && !replica.machine.has_costly_acl(&list.path),
            Request::Explain(_) => !replica.machine.has_long_acls(),
            Request::Ping => true,
            _ => false,
        };
        if !can_be_now {
            return ReadNow::Later;
        }
        let Some((session, ids)) = self.reader(now, conn, replica) else {
            return ReadNow::Later;
        };
        let result = match request {
            Request::Read(read) => replica.read(session, read, ids),
            Request::MultiRead(reads) => match replica.multi_read(session, reads, ids) {
                Ok(response) => Ok(response),
                // Only a step can report the cause.
                Err(_) => return ReadNow::Later,
            },
            Request::List(list) => replica.list(list, ids),
            Request::Explain(subject) => replica.explain(subject, ids),
            _ => Ok(Response::Pong),
        };
        let zxid = replica.zxid();
        ReadNow::Now(Reply { zxid, result })
    }

    fn needs_no_step(&self, read: &Read, replica: &Replica) -> bool {
        !read.watch && !self.is_long(slice::from_ref(read), replica)
    }

    /// The children that a client wants to list, if they can be listed at once.
    pub(in crate::node) fn listing_now<'a>(
        &self,
        now: Time,
        conn: ConnId,
        read: &'a Read,
        replica: &'a Replica,
    ) -> Option<Listing<'a>> {
        if read.kind != ReadKind::Children || !self.needs_no_step(read, replica) {
            return None;
        }
        let (_, ids) = self.reader(now, conn, replica)?;
        Listing::of((&replica.machine, replica.zxid()), read, ids)
    }

    /// Data and Stat of a znode that a client wants to read, if it can be read at once.
    pub(in crate::node) fn data_now<'a>(
        &self,
        now: Time,
        conn: ConnId,
        path: &str,
        replica: &'a Replica,
    ) -> Option<DataNow<'a>> {
        let (_, ids) = self.reader(now, conn, replica)?;
        if self.defers_from.is_some() && replica.machine.has_costly_acl(path) {
            return None;
        }
        let znode = replica.machine.open_znode(path, Acl::READ, ids);
        if let (Ok((_, Some(data))), Some(from)) = (&znode, self.defers_from)
            && from <= data.len()
        {
            return None;
        }
        Some(DataNow {
            zxid: replica.zxid(),
            result: znode.map(|(facts, data)| (data, facts.stat(data))),
        })
    }

    /// The session and the identities of a connection, if its next read can be answered at once.
    fn reader(
        &self,
        now: Time,
        conn: ConnId,
        replica: &Replica,
    ) -> Option<(SessionId, &[Identity])> {
        // With a rate limit, each request must go through a step to be counted.
        let is_counted = 0 < replica.config.requests_per_second;
        if is_counted || replica.halted || self.is_matching() {
            return None;
        }
        let client = self.conns.get(&conn)?;
        let (ConnState::Attached { session, .. } | ConnState::ReadOnly { session }) = client.state
        else {
            return None;
        };
        let is_served =
            client.replies.is_empty() && client.lease.allows(now) && replica.accepts(&client.ids);
        is_served.then(|| (session, client.ids.all()))
    }

    /// Queues a request, and answers all that are ready.
    pub(super) fn wait(
        &mut self,
        conn: ConnId,
        tag: u64,
        pending: PendingReply,
        replica: &mut Replica,
    ) {
        if let Some(client) = self.conns.get_mut(&conn) {
            client.replies.push(tag, pending);
            self.serve(conn, replica);
        }
    }

    /// Asks for the confirmation of a read index. Returns its number, which all requests of one
    /// step share.
    pub(super) fn confirm(&mut self, conn: ConnId, replica: &mut Replica) -> u64 {
        let number = replica.raft.begin_read(replica.now);
        self.confirmations.wait(number, conn);
        number
    }

    /// Reads up to this number may be answered once `index` has been applied.
    pub(in crate::node) fn confirmed(&mut self, number: u64, index: Index) {
        self.confirmations.confirmed(number, index);
    }

    /// Answers the linearizable reads whose read index has been applied.
    pub(in crate::node) fn serve_confirmed(&mut self, replica: &mut Replica) {
        // A new cluster has a leader just before the entry that sets its feature level.
        if !replica.machine.initialised() {
            return;
        }
        self.confirmations.applied(replica.zxid());
        while let Some(conn) = self.confirmations.next_passed() {
            self.serve(conn, replica);
            self.release_writes(conn, replica);
        }
    }

    /// If the next entry is a write from this node, answers the reads that its client sent before
    /// it, so that they do not see it. They need no other confirmation: the entry was appended
    /// after they arrived, and is committed.
    pub(in crate::node) fn before_entry(&mut self, entry: &Payload, replica: &mut Replica) {
        if !self.confirmations.is_idle()
            && 0 < self.pending_bytes()
            && let Payload::Command(bytes) = entry
            && let Ok(command) = wire::decode_log_command(bytes)
            && let Some((session, epoch, number)) = command.write_id()
            && let Some(&conn) = self.serving.get(&session)
            && let Some(client) = self.conns.get_mut(&conn)
            && client.state.attachment() == Some((session, epoch))
        {
            client.replies.confirm_reads_before(number);
            self.serve(conn, replica);
        }
    }

    /// Answers the first requests of a connection, up to one that must wait.
    pub(super) fn serve(&mut self, conn: ConnId, replica: &mut Replica) {
        if let Some(matching) = &mut self.matching {
            matching.waiting.insert(conn);
            return;
        }
        while let Some(due) = self.next_due(conn) {
            let (session, tag, mut pending) = match due {
                Due::Reply(session, tag, pending) => (session, tag, pending),
                Due::Close(reason) => return self.close(conn, reason, replica),
            };
            let must_pause = match &mut pending {
                _ if replica.work() >= self.work_before_step + STEP_COST => true,
                PendingReply::Local(_, Request::SetWatches(had), seen) => {
                    self.restore_slice(conn, had, *seen, replica)
                }
                _ => false,
            };
            if must_pause {
                if let Some(client) = self.conns.get_mut(&conn) {
                    client.replies.put_back(tag, pending);
                    self.matching.get_or_insert_default().waiting.insert(conn);
                }
                return;
            }
            if self.defer((conn, session), tag, &pending, replica) {
                continue;
            }
            let result = match pending {
                PendingReply::Answered(reply, cause) => {
                    replica.out.push(NodeOutput::Reply {
                        conn,
                        tag,
                        reply,
                        cause,
                    });
                    continue;
                }
                PendingReply::Ready(reply) => {
                    replica
                        .out
                        .push(NodeOutput::ReadyReply { conn, tag, reply });
                    continue;
                }
                PendingReply::Unproposed(_, ids, write) => {
                    match self.propose_sessionless((conn, tag), ids, *write, replica) {
                        Ok(()) => return,
                        Err(failure) => Err(failure),
                    }
                }
                PendingReply::Known(result) => result,
                PendingReply::Sync(_, path) => Ok(Response::Synced { path }),
                PendingReply::Read(ids, read) | PendingReply::Latest(_, ids, read) => {
                    let result = self.read_and_watch(conn, session, &read, ids.all(), replica);
                    let zxid = replica.zxid();
                    replica.usual_note(Note::ReadServed { conn, zxid });
                    result
                }
                PendingReply::LatestList(_, ids, list) => {
                    replica.list(&list, ids.all()).map_err(Failure::from)
                }
                PendingReply::Local(ids, request, seen) => {
                    self.answer_local(conn, session, request, seen, ids.all(), replica)
                }
                PendingReply::Queries(ids, queries) => {
                    self.query(conn, session, &queries, ids.all(), replica)
                }
                PendingReply::Ping | PendingReply::Write(_) => Ok(Response::Pong),
            };
            replica.reply(conn, tag, result);
        }
    }

    fn query(
        &mut self,
        conn: ConnId,
        session: SessionId,
        queries: &Batch<Query>,
        ids: &[Identity],
        replica: &Replica,
    ) -> Result<Response, Failure> {
        let mut new_watch = None;
        let response = match queries {
            Batch::One(query) => {
                let read = query.unfiltered();
                let is_new = read.watch && !self.watches.has(conn, WatchKind::Children, &read.path);
                let response = self.read_and_watch(conn, session, &read, ids, replica)?;
                new_watch = is_new.then_some(read.path);
                response
            }
            Batch::Multi(queries) => {
                let reads: Vec<_> = queries.iter().map(Query::unfiltered).collect();
                replica.multi_read(session, &reads, ids)?
            }
        };
        let filtered = replica.machine.filter(queries.parts(), ids, response);
        // The filter can still deny the list, and a client expects no watch from a failed read.
        if let (Err(_), Some(path)) = (&filtered, new_watch) {
            self.watches.remove(conn, WatchKind::Children, &path);
        }
        Ok(filtered?)
    }

    /// Takes the first request of a connection, if it can be answered. A closing connection ends
    /// after its last request.
    fn next_due(&mut self, conn: ConnId) -> Option<Due> {
        let passed = self.confirmations.passed();
        let Conn { state, replies, .. } = self.conns.get_mut(&conn)?;
        let session = state.session()?;
        match (replies.next(passed), *state) {
            (Some((tag, pending)), _) => Some(Due::Reply(session, tag, pending)),
            (None, ConnState::Parting { reason, .. }) if replies.is_empty() => {
                Some(Due::Close(reason))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::node::NodeInput;
    use crate::node::tests::{Alone, Heard, read, write};
    use crate::request::{Error, NodeRequest, Op};

    #[test]
    fn a_denied_filtered_list_leaves_the_watches_as_they_were() {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        alone.ask(conn, write("create /a")).unwrap();
        alone.ask(conn, write("create /a/b")).unwrap();
        let (path, perms) = ("/a/b".into(), Acl::WRITE);
        let (acl, version) = (
            vec![Acl {
                perms,
                ..Acl::open()
            }],
            -1,
        );
        let hide = Request::Write(Op::SetAcl { path, acl, version });
        alone.ask(conn, hide).unwrap();
        for watches in [0, 1] {
            let list = NodeRequest::Read(Batch::One(Query::FilteredList {
                path: "/a".into(),
                watch: true,
                ephemeral: false,
            }));
            alone.step(vec![NodeInput::client(conn, 100, list)]);
            let Some(Heard::Answer(_, 100, reply)) = alone.heard.pop() else {
                panic!("the list has no reply");
            };
            assert_eq!(reply.result, Err(Error::NoAuth));
            assert_eq!(alone.node().view().watches().len(), watches);
            alone
                .ask(conn, read(ReadKind::Children, "/a", true))
                .unwrap();
        }
    }
}
