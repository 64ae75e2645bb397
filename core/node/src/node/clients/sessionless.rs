//! Methods of [`Clients`] for connections without a session, such as those of HTTP requests. Their
//! reads write nothing to the log, and a write is one entry.
// See docs/design-rules.md#writes-without-a-session.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};

use super::Clients;
use super::commands::CommandOrigin;
use super::conn::ConnState;
use super::read_only::why_no_writes;
use super::reply_queue::PendingReply;
use super::write::check_command;
use crate::base::id::{ConnId, SessionId};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::access::Identities;
use crate::node::cause::{CloseCause, Failure};
use crate::node::outage::Outage;
use crate::node::replica::Replica;
use crate::request::{Error, Expected, Op, Request, Response};
use crate::service::command::{LogCommand, Origin, WriteRequest};
use crate::wire;

/// How long a write without a session may take.
pub const WRITE_LIMIT: Span = Span::from_ms(10_000);

/// The next unanswered write of each connection without a session.
#[derive(Clone, Default)]
pub(super) struct SessionlessWrites {
    /// When each times out, and its ticket once it is a command.
    by_conn: BTreeMap<ConnId, (Time, Option<u64>)>,
    by_time: BTreeSet<(Time, ConnId)>,
    /// The connections that wait for the result of a command.
    by_ticket: BTreeMap<u64, ConnId>,
}

impl SessionlessWrites {
    pub(super) fn len(&self) -> usize {
        self.by_ticket.len()
    }

    pub(super) fn deadline(&self) -> Time {
        self.by_time.first().map_or(Time::NEVER, |(time, _)| *time)
    }

    /// Starts the time of a connection's next write, unless it is running.
    fn begin(&mut self, conn: ConnId, now: Time) -> &mut (Time, Option<u64>) {
        let write = self
            .by_conn
            .entry(conn)
            .or_insert((now + WRITE_LIMIT, None));
        self.by_time.insert((write.0, conn));
        write
    }

    /// Forgets a connection's write. Returns whether it was a command.
    pub(super) fn end(&mut self, conn: ConnId) -> bool {
        let Some((time, ticket)) = self.by_conn.remove(&conn) else {
            return false;
        };
        self.by_time.remove(&(time, conn));
        ticket
            .map(|ticket| self.by_ticket.remove(&ticket))
            .is_some()
    }
}

impl Clients {
    pub(super) fn sessionless_request(
        &mut self,
        conn: ConnId,
        tag: u64,
        request: Request,
        expected: Option<Expected>,
        replica: &mut Replica,
    ) {
        if self.takes_no_writes(replica) {
            self.close(conn, why_no_writes(self.outage(replica), replica), replica);
        }
        // It stays open while an earlier write is on its way, and this request then waits too.
        let Some(client) = self.conns.get_mut(&conn) else {
            return;
        };
        client.state = ConnState::Sessionless;
        let ids = client.ids.clone();
        let pending = match request {
            Request::Auth { scheme, proof } => {
                return self.prove(conn, tag, &scheme, &proof, replica);
            }
            _ if !replica.accepts(&ids) => return self.refuse_unproved(conn, tag, replica),
            Request::Sync { path } => PendingReply::Sync(self.confirm(conn, replica), path),
            Request::AddWatch { .. } => PendingReply::Local(ids, request, None),
            Request::Write(op) if !op.is_extension() && !op.needs_level_7() => {
                self.sessionless.begin(conn, replica.now);
                // Below level 7, a confirmation shows that the link works and the tree is current.
                let confirmation = if replica.machine.has_conditions() {
                    0
                } else {
                    self.confirm(conn, replica)
                };
                PendingReply::Unproposed(confirmation, ids, Box::new((op, expected)))
            }
            _ => PendingReply::Known(Err(Error::Unimplemented.into())),
        };
        self.wait(conn, tag, pending, replica);
    }

    /// Queues the command of a write that has reached the front of its queue. It gets its ticket
    /// only now, because the state machine drops a command that a higher ticket has overtaken.
    pub(super) fn propose_sessionless(
        &mut self,
        (conn, tag): (ConnId, u64),
        ids: Identities,
        write: (Op, Option<Expected>),
        replica: &mut Replica,
    ) -> Result<(), Failure> {
        let queued = self.queue_sessionless(conn, &ids, write, replica);
        let pending = PendingReply::Write(queued.inspect_err(|_| _ = self.sessionless.end(conn))?);
        let client = self.conns.get_mut(&conn).ok_or(Error::SessionMoved)?;
        client.replies.put_back(tag, pending);
        self.has_released = true;
        Ok(())
    }

    /// Returns the ticket.
    fn queue_sessionless(
        &mut self,
        conn: ConnId,
        ids: &Identities,
        (op, expected): (Op, Option<Expected>),
        replica: &Replica,
    ) -> Result<u64, Failure> {
        if !replica.machine.accepts_sessionless_writes() {
            return Err(Error::Unimplemented.into());
        }
        let mut request = WriteRequest::Op(op);
        if request.creates_ephemeral() {
            return Err(Error::BadArguments.into());
        }
        let has_inherited_acl = request.inherits();
        let inherits = request.inherit(ids, self.pending_bytes(), replica);
        self.check_write(conn, SessionId(0), &request, replica)?;
        let origin = self.next_origin(replica);
        let command = wire::encode_log_command(&LogCommand::SessionlessWrite {
            origin,
            ids: ids.all().to_vec(),
            op: request.operations()[0].clone(),
            expected,
            inherits,
        });
        check_command(&request, &command, ids, self.pending_bytes(), replica)?;
        let number = origin.ticket;
        let client = self.conns.get_mut(&conn).ok_or(Error::SessionMoved)?;
        client
            .inheriting
            .extend(has_inherited_acl.then_some(number));
        let (deadline, ticket) = self.sessionless.begin(conn, replica.now);
        *ticket = Some(number);
        let origin = CommandOrigin::Write { conn, number };
        self.commands.push_until(origin, command, *deadline);
        self.sessionless.by_ticket.insert(number, conn);
        Ok(number)
    }

    /// A write without a session was applied. If its client is here, the write is answered.
    pub(in crate::node) fn wrote_sessionless(
        &mut self,
        origin: &Origin,
        result: Result<Response, Error>,
        replica: &mut Replica,
    ) {
        let is_mistaken = replica.config.has_planted_bug(Flaw::EarlierProcessAnswers)
            && origin.node == replica.config.id;
        if (self.is_own(origin, replica) || is_mistaken)
            && let Some(&conn) = self.sessionless.by_ticket.get(&origin.ticket)
        {
            self.sessionless.end(conn);
            self.answer_write(conn, origin.ticket, result, replica);
        }
    }

    /// Whether a connection must stay open despite this reason to close it, because its write may
    /// be on its way to the leader. The client could otherwise retry, and be overwritten later.
    pub(super) fn awaits_write(&mut self, conn: ConnId, reason: CloseCause) -> bool {
        let Some(&(_, Some(ticket))) = self.sessionless.by_conn.get(&conn) else {
            return false;
        };
        // The result may still come when a link recovers. Otherwise, only the time has to pass.
        use Outage::{Behind, NoLeader, Unconfirmed};
        if !matches!(reason, CloseCause::Outage(Behind | NoLeader | Unconfirmed))
            && self.sessionless.by_ticket.remove(&ticket).is_some()
        {
            self.commands.forget(conn);
        }
        true
    }

    /// Closes the connections whose writes have timed out.
    pub(super) fn time_out_writes(&mut self, replica: &mut Replica) {
        while let Some(&(deadline, conn)) = self.sessionless.by_time.first()
            && deadline <= replica.now
        {
            let cause = if self.sessionless.end(conn) {
                CloseCause::WriteTimedOut
            } else {
                CloseCause::Outage(Outage::Unconfirmed)
            };
            self.close(conn, cause, replica);
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::base::id::Index;
    use crate::node::NodeInput;
    use crate::node::tests::{Alone, Heard, op};
    use crate::request::{CreateMode, NodeRequest};

    /// The result of a request on a new connection, and how many entries it has added to the log.
    fn ask(
        alone: &mut Alone,
        request: Request,
        expected: Option<Expected>,
    ) -> (Result<Response, Error>, u64) {
        let (conn, before) = (alone.dial(), alone.node().view().applied());
        let request = NodeRequest::Sessionless { request, expected };
        alone.step(vec![NodeInput::client(conn, 100, request)]);
        alone.pass(10);
        let Some(Heard::Answer(_, 100, reply)) = alone.heard.pop() else {
            panic!("there is no reply");
        };
        (reply.result, alone.node().view().applied().0 - before.0)
    }

    fn write(alone: &mut Alone, op: Op, expected: Option<Expected>) -> Result<(), Error> {
        let (result, entries) = ask(alone, Request::Write(op), expected);
        assert_eq!(entries, 1);
        result.map(drop)
    }

    fn started() -> Alone {
        let mut alone = Alone::new();
        alone.open();
        alone
    }

    #[test]
    fn a_sync_writes_nothing_and_an_ephemeral_needs_a_session() {
        let mut alone = started();
        let (synced, entries) = ask(&mut alone, Request::Sync { path: "/".into() }, None);
        assert_eq!((synced.is_ok(), entries), (true, 0));
        let create = Request::Write(Op::create("/a", None, CreateMode::Ephemeral));
        assert_eq!(ask(&mut alone, create, None), (Err(Error::BadArguments), 0));
    }

    #[test]
    fn only_the_expected_znode_is_changed() {
        let mut alone = started();
        let create = |alone: &mut Alone| {
            write(alone, op("create /a"), None).unwrap();
            alone.node().view().applied()
        };
        let expected = |czxid: Index, pzxid| Some(Expected { czxid, pzxid });
        let (set, delete) = (|| Op::set_data("/a", None, -1), || Op::delete("/a", 0));
        let first = create(&mut alone);
        write(&mut alone, delete(), expected(first, None)).unwrap();
        let second = create(&mut alone);
        for op in [set(), delete()] {
            assert_eq!(
                write(&mut alone, op, expected(first, None)),
                Err(Error::BadVersion)
            );
        }
        write(&mut alone, set(), expected(second, Some(second))).unwrap();
        write(&mut alone, op("create /a/b"), None).unwrap();
        let result = write(&mut alone, set(), expected(second, Some(second)));
        assert_eq!(result, Err(Error::BadVersion));
        write(&mut alone, set(), expected(second, None)).unwrap();
    }
}
