//! Methods of [`Clients`] for connections without a session, such as those of HTTP requests. Their
//! reads write nothing to the log, and a write is one entry.
// See docs/design-rules.md#sessions-through-the-log.

use alloc::boxed::Box;

use super::Clients;
use super::commands::CommandOrigin;
use super::conn::ConnState;
use super::read_only::why_no_writes;
use super::reply_queue::PendingReply;
use super::write::check_command;
use crate::base::id::{ConnId, SessionId};
use crate::node::access::Identities;
use crate::node::cause::Failure;
use crate::node::replica::Replica;
use crate::request::{Error, Expected, Op, Request, Response};
use crate::service::command::{LogCommand, Origin, WriteRequest};
use crate::wire;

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
            return self.close(conn, why_no_writes(self.outage(replica), replica), replica);
        }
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
            Request::Write(op)
                if replica.machine.accepts_sessionless_writes() && !op.is_extension() =>
            {
                let write = WriteRequest::Op(op.clone());
                let is_certain = !write.inherits()
                    || client.replies.is_empty()
                        && client.can_inherit_now(&write, replica.machine.tree());
                let confirmation = if is_certain {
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
        ids: &Identities,
        (op, expected): (Op, Option<Expected>),
        replica: &Replica,
    ) -> Result<(), Failure> {
        let mut request = WriteRequest::Op(op);
        if request.creates_ephemeral() {
            return Err(Error::BadArguments.into());
        }
        let is_locked_out = request.inherits() && request.inherit(ids, replica);
        self.check_write(conn, SessionId(0), &request, replica)?;
        let origin = self.next_origin(replica);
        let command = wire::encode_log_command(&LogCommand::SessionlessWrite {
            origin,
            ids: ids.all().to_vec(),
            op: request.operations()[0].clone(),
            expected,
        });
        check_command(&request, &command, ids, self.pending_bytes(), replica)?;
        let number = origin.ticket;
        let client = self.conns.get_mut(&conn).ok_or(Error::SessionMoved)?;
        client.locked_out.extend(is_locked_out.then_some(number));
        client.replies.put_back(tag, PendingReply::Write(number));
        self.attaching.insert(number, conn);
        self.commands
            .push(CommandOrigin::Write { conn, number }, command);
        self.has_released = true;
        Ok(())
    }

    /// A write without a session was applied. If its client is here, the write is answered.
    pub(in crate::node) fn wrote_sessionless(
        &mut self,
        origin: &Origin,
        result: Result<Response, Error>,
        replica: &mut Replica,
    ) {
        if self.is_own(origin, replica)
            && let Some(conn) = self.attaching.remove(&origin.ticket)
        {
            self.answer_write(conn, origin.ticket, result, replica);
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
