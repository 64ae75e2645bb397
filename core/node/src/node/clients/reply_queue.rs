//! The order of replies on a connection. Each request is queued until all earlier ones are
//! answered: a write until it is applied, a linearizable read until its read index is confirmed,
//! and all others until they are first.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;

use bytes::Bytes;

use crate::node::access::Identities;
use crate::node::cause::{Failure, RefusalCause};
use crate::request::{Batch, Expected, List, Op, Query, Read, Reply, Request, Response};

/// The requests of a connection that have no reply yet, oldest first.
#[derive(Clone)]
pub(super) struct ReplyQueue(VecDeque<(u64, PendingReply)>);

/// A request without a reply, as far as it matters for the reply.
#[derive(Clone)]
pub(super) enum PendingReply {
    /// The write with this number.
    Write(u64),
    /// A write without a session, which is proposed in its turn and after this confirmation.
    Unproposed(u64, Identities, Box<(Op, Option<Expected>)>),
    Read(Identities, Read),
    /// A linearizable read, with the number of its confirmation.
    Latest(u64, Identities, Read),
    /// A `sync`, with the number of its confirmation.
    Sync(u64, String),
    /// A linearizable list, with the number of its confirmation.
    LatestList(u64, Identities, List),
    /// A request that this node answers from its state and its watches.
    /// If it resumes a watch inside a transaction, it has the number of changes to skip.
    Local(Identities, Request, Option<u32>),
    /// One or several reads with filters.
    Queries(Identities, Batch<Query>),
    Ping,
    /// The result is known, and the reply shows the state at the time when it is sent.
    Known(Result<Response, Failure>),
    /// The reply is complete. This is also how a write waits that was applied while a membership
    /// change before it was pending.
    Answered(Reply, Option<RefusalCause>),
    /// The driver has made the reply.
    Ready(Bytes),
}

impl PendingReply {
    /// Whether the request can be answered once it is first. Confirmations up to `passed` have
    /// arrived.
    const fn is_ready(&self, passed: u64) -> bool {
        match self {
            Self::Write(_) => false,
            Self::Read(..)
            | Self::Local(..)
            | Self::Queries(..)
            | Self::Ping
            | Self::Known(_)
            | Self::Answered(..)
            | Self::Ready(_) => true,
            Self::Latest(number, ..)
            | Self::LatestList(number, ..)
            | Self::Sync(number, _)
            | Self::Unproposed(number, ..) => *number <= passed,
        }
    }
}

impl ReplyQueue {
    pub(super) const fn new() -> Self {
        Self(VecDeque::new())
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Puts the request with this tag after all others.
    pub(super) fn push(&mut self, tag: u64, pending: PendingReply) {
        self.0.push_back((tag, pending));
    }

    /// Puts a request back at the front of the queue.
    pub(super) fn put_back(&mut self, tag: u64, pending: PendingReply) {
        self.0.push_front((tag, pending));
    }

    /// Takes the first request with its tag, if it can be answered. Confirmations up to `passed`
    /// have arrived.
    pub(super) fn next(&mut self, passed: u64) -> Option<(u64, PendingReply)> {
        self.0.pop_front_if(|(_, pending)| pending.is_ready(passed))
    }

    /// Counts the linearizable reads before the write with this number as confirmed.
    pub(super) fn confirm_reads_before(&mut self, number: u64) {
        let is_it = |(_, pending): &(u64, PendingReply)| matches!(pending, PendingReply::Write(n) if *n == number);
        let place = self.0.iter().position(is_it).unwrap_or(0);
        for (_, pending) in self.0.range_mut(..place) {
            if let PendingReply::Latest(confirmation, ..)
            | PendingReply::LatestList(confirmation, ..)
            | PendingReply::Sync(confirmation, _) = pending
            {
                *confirmation = 0;
            }
        }
    }

    /// Takes the write with this number if it is first, and returns its tag.
    pub(super) fn take_write(&mut self, number: u64) -> Option<u64> {
        let is_it = |(_, pending): &mut (u64, PendingReply)| matches!(pending, PendingReply::Write(n) if *n == number);
        self.0.pop_front_if(is_it).map(|(tag, _)| tag)
    }

    /// Whether the first request is a write that has not been applied.
    pub(super) fn waits_for_write(&self) -> bool {
        matches!(self.0.front(), Some((_, PendingReply::Write(_))))
    }

    /// The write with this number has been applied. Its reply waits for all earlier ones.
    pub(super) fn answer_write(&mut self, number: u64, reply: Reply, cause: Option<RefusalCause>) {
        let is_it = |(_, pending): &&mut (u64, PendingReply)| matches!(pending, PendingReply::Write(n) if *n == number);
        if let Some((_, pending)) = self.0.iter_mut().find(is_it) {
            *pending = PendingReply::Answered(reply, cause);
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;
    use alloc::vec::Vec;

    use bytes::Bytes;

    use crate::base::id::ConnId;
    use crate::node::tests::{Alone, Heard, read, write};
    use crate::node::{CloseReason, NodeInput};
    use crate::request::{ReadKind, Request};

    fn client(conn: ConnId, tag: u64, request: Request) -> NodeInput {
        NodeInput::client(conn, tag, request)
    }

    fn ready(conn: ConnId, tag: u64, close: Option<CloseReason>) -> NodeInput {
        let reply = Bytes::from_static(b"made by the driver");
        NodeInput::ReadyReply {
            conn,
            tag,
            reply,
            close: close.map(Into::into),
        }
    }

    /// The tags of the replies on a connection, in order, and whether it was closed after them.
    fn order(alone: &mut Alone) -> (Vec<u64>, Option<CloseReason>) {
        let (mut tags, mut closed) = (Vec::new(), None);
        for heard in alone.heard.drain(..) {
            assert_eq!(closed, None, "the end comes last");
            match heard {
                Heard::Answer(_, tag, _) | Heard::Ready(_, tag) => tags.push(tag),
                Heard::Bye(_, reason) => closed = Some(reason),
                Heard::Event(..) => panic!("there is no watch"),
            }
        }
        (tags, closed)
    }

    #[test]
    fn a_ready_reply_waits_for_its_turn() {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        alone.step(vec![
            client(conn, 100, write("create /a")),
            ready(conn, 101, None),
            client(conn, 102, read(ReadKind::Data, "/a", false)),
            ready(conn, 103, None),
        ]);
        assert_eq!(order(&mut alone), (vec![100, 101, 102, 103], None));
    }

    #[test]
    fn a_connection_is_closed_behind_its_last_ready_reply() {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        let close = Some(CloseReason::Refused);
        alone.step(vec![
            client(conn, 100, write("create /a")),
            ready(conn, 101, close),
            client(conn, 102, write("create /b")),
        ]);
        assert_eq!(order(&mut alone), (vec![100, 101], close));
        assert!(alone.node().view().machine().tree().get("/a").is_some());
        assert!(alone.node().view().machine().tree().get("/b").is_none());
    }
}
