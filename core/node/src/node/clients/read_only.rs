//! Methods of [`Clients`] for read-only mode: a server that has an outage, or whose cluster mirrors
//! a ZooKeeper, serves reads to clients that accept read-only mode. Only this node knows their
//! sessions, which end as soon as the server can do more.

use super::Clients;
use super::conn::ConnState;
use super::reply_queue::PendingReply;
use crate::base::id::{ConnId, SessionId};
use crate::node::cause::{CloseCause, RefusalCause, reply_at};
use crate::node::outage::Outage;
use crate::node::replica::Replica;
use crate::request::{Error, NodeRequest, Request, Response};

/// Session ids of read-only mode begin here. Indexes of the log never get so high, but imported
/// sessions may.
const FIRST: u64 = 1 << 62;

impl Clients {
    /// Opens a session that only this node knows.
    pub(super) fn open_read_only(
        &mut self,
        conn: ConnId,
        tag: u64,
        timeout_ms: u32,
        replica: &mut Replica,
    ) {
        let session = loop {
            let origin = self.next_origin(replica);
            // Each run of this node uses a different range of IDs.
            let id = SessionId(FIRST | ((origin.incarnation << 32 | origin.ticket) % FIRST));
            if replica.machine.session(id).is_none() {
                break id;
            }
        };
        let Some(client) = self.conns.get_mut(&conn) else {
            return;
        };
        client.state = ConnState::ReadOnly { session };
        self.read_only.insert(conn);
        let response = Response::Connected {
            session,
            password: [0; 16],
            timeout_ms,
            read_only: true,
        };
        replica.reply(conn, tag, Ok(response));
    }

    /// Handles a request of a client that is served reads only.
    pub(super) fn read_only_request(
        &mut self,
        conn: ConnId,
        tag: u64,
        request: NodeRequest,
        replica: &mut Replica,
    ) {
        let Some(client) = self.conns.get(&conn) else {
            return;
        };
        let enough = replica.accepts(&client.ids);
        let ids = client.ids.clone();
        let zxid = replica.zxid();
        let answered = |result| {
            let (reply, cause) = reply_at(zxid, result);
            PendingReply::Answered(reply, cause)
        };
        let refusal = if replica.machine.is_mirror() {
            RefusalCause::Mirror.into()
        } else {
            Error::NotReadOnly.into()
        };
        let request = match request {
            NodeRequest::Standard(Request::Auth { scheme, proof }) => {
                return self.prove(conn, tag, &scheme, &proof, replica);
            }
            _ if !enough => return self.refuse_unproved(conn, tag, replica),
            NodeRequest::Standard(request) => request,
            NodeRequest::Sessionless { .. } => {
                return self.close(conn, CloseCause::Refused, replica);
            }
            NodeRequest::Resume { request, seen } => {
                return self.wait(
                    conn,
                    tag,
                    PendingReply::Local(ids, request, Some(seen)),
                    replica,
                );
            }
            NodeRequest::Read(queries) => {
                return self.wait(conn, tag, PendingReply::Queries(ids, queries), replica);
            }
        };
        let pending = match request {
            Request::WhoAmI => PendingReply::Known(Ok(ids.named())),
            Request::Read(read) => PendingReply::Read(ids, read),
            Request::Ping => PendingReply::Ping,
            Request::Close => {
                self.wait(conn, tag, answered(Ok(Response::Closed)), replica);
                return self.close(conn, CloseCause::Closed, replica);
            }
            Request::Connect(_) => return self.close(conn, CloseCause::Refused, replica),
            Request::Write(_)
            | Request::Multi(_)
            | Request::Once(_)
            | Request::Reconfig(_)
            | Request::Sync { .. }
            | Request::Latest(_) => answered(Err(refusal)),
            Request::List(list) if list.latest => answered(Err(refusal)),
            local => PendingReply::Local(ids, local, None),
        };
        self.wait(conn, tag, pending, replica);
    }

    /// Closes the connections that are served reads only, because with a leader their clients can
    /// get full sessions.
    pub(super) fn end_read_only(&mut self, replica: &mut Replica) {
        while let Some(conn) = self.read_only.first().copied() {
            self.close(conn, CloseCause::ReadOnlyOver, replica);
        }
    }

    /// Whether this node can serve reads only.
    pub(super) fn takes_no_writes(&self, replica: &Replica) -> bool {
        self.outage(replica).is_some() || replica.machine.is_mirror()
    }

    /// Whether this node serves only reads, to clients that accept read-only mode.
    pub(in crate::node) fn is_read_only(&self, replica: &Replica) -> bool {
        serves_readers(replica) && self.takes_no_writes(replica)
    }
}

/// Why a node that accepts no writes closes a connection.
pub(super) fn why_no_writes(outage: Option<Outage>, replica: &Replica) -> CloseCause {
    match outage {
        None => CloseCause::Mirror,
        // A mirror would refuse the client even with a leader.
        Some(Outage::NoLeader | Outage::Unconfirmed | Outage::NotMember)
            if replica.machine.is_mirror() =>
        {
            CloseCause::Mirror
        }
        Some(outage) => CloseCause::Outage(outage),
    }
}

/// Whether clients that accept read-only mode are served during an outage. On a mirror they always
/// are, so that its znodes can be compared with ZooKeeper's.
pub(super) fn serves_readers(replica: &Replica) -> bool {
    (replica.config.read_only_mode || replica.machine.is_mirror())
        && replica.barred.is_none()
        && !replica.is_corrupt
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use crate::base::id::{Index, NodeId, SessionId};
    use crate::node::CloseReason;
    use crate::node::tests::{Alone, Heard, hello, op, read, write};
    use crate::request::{Connect, Error, ReadKind, Request, Response};

    /// A node that led for a while, starts again, and finds no majority.
    fn cut_off(mode: bool) -> Alone {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        alone.ask(conn, write("create /a")).unwrap();
        alone.restart_among(vec![NodeId(1), NodeId(2), NodeId(3)], |config| {
            config.read_only_mode = mode;
        });
        alone.pass(3_000);
        alone
    }

    fn content_with_reads() -> Connect {
        Connect {
            read_only: true,
            ..hello()
        }
    }

    #[test]
    fn reads_work_and_all_else_is_refused() {
        let mut alone = cut_off(true);
        let conn = alone.dial();
        let Ok(Response::Connected {
            session, read_only, ..
        }) = alone.ask(conn, Request::Connect(content_with_reads()))
        else {
            panic!("refused")
        };
        assert!(read_only && session.0 >> 62 == 1);
        assert_eq!(alone.ask(conn, Request::Ping), Ok(Response::Pong));
        let get = read(ReadKind::Data, "/", true);
        assert!(matches!(alone.ask(conn, get), Ok(Response::Data { .. })));
        assert_eq!(alone.node().view().watches().len(), 1);
        for request in [
            write("create /b"),
            Request::Multi(vec![op("delete /a")]),
            Request::Sync { path: "/".into() },
        ] {
            assert_eq!(alone.ask(conn, request), Err(Error::NotReadOnly));
        }
        assert_eq!(alone.ask(conn, Request::Close), Ok(Response::Closed));
        assert_eq!(alone.heard, [Heard::Bye(conn, CloseReason::Closed)]);
    }

    #[test]
    fn only_clients_that_ask_for_it_and_have_no_session_are_served() {
        let mut alone = cut_off(true);
        for connect in [
            hello(),
            Connect {
                session: SessionId(9),
                ..content_with_reads()
            },
        ] {
            let conn = alone.dial();
            alone.send(conn, Request::Connect(connect));
            assert_eq!(alone.heard, [Heard::Bye(conn, CloseReason::Leaderless)]);
            alone.heard.clear();
        }
        let conn = alone.dial();
        let ahead = Connect {
            last_zxid: Index(1 << 40),
            ..content_with_reads()
        };
        alone.send(conn, Request::Connect(ahead));
        assert_eq!(alone.heard, [Heard::Bye(conn, CloseReason::Behind)]);
    }

    /// Clients find a better server by themselves.
    #[test]
    fn without_the_mode_a_server_without_a_leader_closes_its_connections() {
        let mut alone = cut_off(false);
        let conn = alone.dial();
        assert_eq!(alone.heard, [Heard::Bye(conn, CloseReason::Leaderless)]);
    }
}
