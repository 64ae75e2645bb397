//! Writes that wait until servers are identified, a membership change has been answered, or the ACL
//! that they inherit is certain.
//!
//! A client's membership change names new servers by their addresses, but the log holds replica
//! ids. So the driver asks each new server first. Until all have answered, the change and the later
//! writes of its connection are held back, because the writes of a connection are applied in order.
//!
//! The change takes effect only some entries after its own, so the later writes also wait for its
//! reply. Otherwise, a read that was sent between the two would see a later write.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use bytes::Bytes;

use super::heirs::Heir;
use crate::base::id::{ConnId, NodeId, ReplicaId};
use crate::base::time::{Span, Time};
use crate::service::command::{LogCommand, WriteRequest};
use crate::wire;

/// A server that has not been identified after this time counts as unknown.
const TIMEOUT: Span = Span::from_ms(15_000);

/// The held writes of all connections, and the servers to be identified.
#[derive(Clone, Default)]
pub(super) struct HeldWrites {
    conns: BTreeMap<ConnId, VecDeque<HeldWrite>>,
    questions: BTreeMap<u64, Question>,
    /// The unanswered membership changes, each by its connection and its number as a write.
    changes: BTreeSet<(ConnId, u64)>,
    /// The number of the last identification request.
    asked: u64,
    /// Bytes of the held commands.
    bytes: u64,
}

#[derive(Clone)]
struct HeldWrite {
    number: u64,
    command: Bytes,
    /// New members that this write names and that are not identified yet.
    unknown: usize,
    identified: Vec<(NodeId, ReplicaId)>,
    heir: Option<Heir>,
}

/// A pending request for the replica ID of `member`, which write `number` of this connection adds.
#[derive(Clone)]
struct Question {
    conn: ConnId,
    number: u64,
    member: NodeId,
    /// The replica ID to use if the server does not answer; `None` if it then cannot become a
    /// member.
    absent: Option<ReplicaId>,
    until: Time,
}

impl HeldWrites {
    /// Whether the next write of this connection must be held.
    pub(super) fn holds(&self, conn: ConnId) -> bool {
        !self.conns.is_empty() && self.conns.contains_key(&conn)
            || self.first_change(conn).is_some()
    }

    fn first_change(&self, conn: ConnId) -> Option<u64> {
        if self.changes.is_empty() {
            return None;
        }
        let mut changes = self.changes.range((conn, 0)..=(conn, u64::MAX));
        changes.next().map(|(_, number)| *number)
    }

    /// Holds all writes after this one, which is a membership change, until it is answered.
    pub(super) fn await_change(&mut self, conn: ConnId, number: u64) {
        self.changes.insert((conn, number));
    }

    pub(super) fn answered(&mut self, conn: ConnId, number: u64) {
        self.changes.remove(&(conn, number));
    }

    /// Bytes of the held commands.
    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Holds a write until `unknown` questions about it are answered, and all writes before it are
    /// released.
    pub(super) fn hold(
        &mut self,
        conn: ConnId,
        number: u64,
        command: Bytes,
        unknown: usize,
        heir: Option<Heir>,
    ) {
        self.bytes += command.len() as u64;
        self.conns.entry(conn).or_default().push_back(HeldWrite {
            number,
            command,
            unknown,
            identified: Vec::new(),
            heir,
        });
    }

    /// Registers an identification request for a new member of a held write, and returns its
    /// number. `absent` is the replica ID to use if the server does not answer.
    pub(super) fn ask(
        &mut self,
        conn: ConnId,
        number: u64,
        (member, absent): (NodeId, Option<ReplicaId>),
        now: Time,
    ) -> u64 {
        self.asked += 1;
        let question = Question {
            conn,
            number,
            member,
            absent,
            until: now + TIMEOUT,
        };
        self.questions.insert(self.asked, question);
        self.asked
    }

    /// Handles the answer to an identification request. Returns the connection whose writes may
    /// continue.
    pub(super) fn answer(&mut self, question: u64, replica: Option<ReplicaId>) -> Option<ConnId> {
        let Question {
            conn,
            number,
            member,
            absent,
            ..
        } = self.questions.remove(&question)?;
        let writes = self.conns.get_mut(&conn)?;
        let write = writes.iter_mut().find(|write| write.number == number)?;
        write.unknown -= 1;
        write
            .identified
            .extend(replica.or(absent).map(|replica| (member, replica)));
        Some(conn)
    }

    /// The oldest question, if it has waited too long.
    pub(super) fn overdue(&self, now: Time) -> Option<u64> {
        let (number, question) = self.questions.first_key_value()?;
        (question.until <= now).then_some(*number)
    }

    /// When the oldest question has waited too long.
    pub(super) fn deadline(&self) -> Time {
        let oldest = self.questions.first_key_value();
        oldest.map_or(Time::NEVER, |(_, question)| question.until)
    }

    /// Takes the first write of a connection that need not be held any longer, with its number.
    /// `inherit` builds the command of a write that inherits its ACLs, if those are certain by now.
    pub(super) fn release(
        &mut self,
        conn: ConnId,
        inherit: impl FnOnce(&mut Heir, u64) -> Option<Bytes>,
    ) -> Option<(u64, Bytes)> {
        let last = self.first_change(conn).unwrap_or(u64::MAX);
        let writes = self.conns.get_mut(&conn)?;
        let is_free = |write: &&mut HeldWrite| write.unknown == 0 && write.number <= last;
        let first = writes.front_mut().filter(is_free)?;
        let command = match &mut first.heir {
            Some(heir) => inherit(heir, first.number)?,
            None if first.identified.is_empty() => first.command.clone(),
            None => with_identities(first.command.clone(), first.identified.clone()),
        };
        let write = writes.pop_front()?;
        if writes.is_empty() {
            self.conns.remove(&conn);
        }
        self.bytes -= write.command.len() as u64;
        Some((write.number, command))
    }

    /// Drops the writes of a connection that is gone.
    pub(super) fn forget(&mut self, conn: ConnId) {
        for write in self.conns.remove(&conn).into_iter().flatten() {
            self.bytes -= write.command.len() as u64;
        }
        self.questions.retain(|_, question| question.conn != conn);
        self.changes.retain(|(other, _)| *other != conn);
    }
}

/// The same command, with the replica ids of the new members.
fn with_identities(command: Bytes, identified: Vec<(NodeId, ReplicaId)>) -> Bytes {
    let Ok(mut write) = wire::decode_log_command(&command) else {
        return command;
    };
    if let LogCommand::Write { request, .. } = &mut write
        && let WriteRequest::Reconfig(request) = request
    {
        request.met.extend(identified);
        return wire::encode_log_command(&write);
    }
    command
}

#[cfg(test)]
mod tests {
    use alloc::string::String;
    use alloc::vec;

    use super::*;
    use crate::base::id::Index;
    use crate::node::NodeInput;
    use crate::node::tests::{Alone, Heard, read, write};
    use crate::request::{Error, ReadKind, Reconfig, Request, Response};

    const SERVER_2: &str = "server.2=10.0.0.2:2888:3888;2181";
    const SERVERS_2_3: &str = "server.2=10.0.0.2:2888:3888;2181,server.3=10.0.0.3:2888:3888;2181";

    fn joining(text: &str) -> Request {
        Request::Reconfig(Reconfig {
            joining: text.into(),
            leaving: String::new(),
            members: String::new(),
            version: None,
            met: vec![],
        })
    }

    /// A leader, and a client that may change the members.
    fn cluster() -> (Alone, ConnId) {
        let mut alone = Alone::with(|config| {
            config.reconfig = true;
            config.super_digest = Some("super:D/InIHSb7yEEbrWz8b9l71RjZJU=".into());
        });
        let (conn, ..) = alone.open();
        let (scheme, proof) = ("digest".into(), Bytes::from_static(b"super:test"));
        let proved = alone.ask(conn, Request::Auth { scheme, proof });
        assert_eq!(proved, Ok(Response::Authenticated));
        (alone, conn)
    }

    fn identified(alone: &mut Alone, question: u64, replica: Option<u128>) {
        let replica = replica.map(ReplicaId);
        alone.step(vec![NodeInput::Identified { question, replica }]);
    }

    fn has(alone: &Alone, path: &str) -> bool {
        alone.node().view().machine().tree().get(path).is_some()
    }

    #[test]
    fn a_change_waits_until_its_servers_are_identified() {
        let (mut alone, conn) = cluster();
        alone.send(conn, joining(SERVERS_2_3));
        alone.send(conn, write("create /a"));
        let asked = core::mem::take(&mut alone.asked);
        let servers: Vec<_> = asked.iter().map(|(_, id, at)| (id.0, &**at)).collect();
        assert_eq!(servers, [(2, "10.0.0.2:2888"), (3, "10.0.0.3:2888")]);
        identified(&mut alone, asked[1].0, Some(33));
        assert!(alone.node().view().machine().members().pending().is_none());
        identified(&mut alone, asked[0].0, Some(22));
        assert!(!has(&alone, "/a") && alone.heard.is_empty());
        let members = alone.node().view().machine().members();
        let target = &members.pending().expect("the change is pending").target;
        let replica = |id| target.member(NodeId(id)).map(|member| member.replica);
        assert_eq!(
            (replica(2), replica(3)),
            (Some(ReplicaId(22)), Some(ReplicaId(33)))
        );
    }

    #[test]
    fn requests_after_a_change_take_effect_in_order() {
        let (mut alone, conn) = cluster();
        for request in [
            joining("server.2=10.0.0.2:2888:3888:observer;2181"),
            read(ReadKind::Exists, "/a", false),
            write("create /a"),
            joining("server.2=10.0.0.3:2888:3888:observer;2181"),
            read(ReadKind::Exists, "/b", false),
            write("create /b"),
        ] {
            alone.send(conn, request);
        }
        for (question, ..) in core::mem::take(&mut alone.asked) {
            identified(&mut alone, question, Some(22));
        }
        alone.pass(1_000);
        let replies = Vec::from_iter(alone.heard.iter().map(|heard| match heard {
            Heard::Answer(_, _, reply) => reply,
            other => panic!("{other:?}"),
        }));
        let errors = replies.iter().map(|reply| reply.result.clone().err());
        let missing = Some(Error::NoNode);
        let expected = [None, missing, None, None, missing, None];
        assert_eq!(Vec::from_iter(errors), expected);
        assert!(replies.is_sorted_by_key(|reply| reply.zxid));
        assert_eq!(alone.node().view().pending_bytes(), 0);
    }

    #[test]
    fn only_servers_without_a_replica_id_are_identified() {
        let (mut alone, conn) = cluster();
        let Request::Reconfig(mut request) = joining(SERVERS_2_3) else {
            unreachable!()
        };
        request.met.push((NodeId(2), ReplicaId(22)));
        alone.send(conn, Request::Reconfig(request));
        assert!(matches!(alone.asked[..], [(_, NodeId(3), _)]));
    }

    #[test]
    fn a_server_that_is_not_identified_is_refused_in_turn() {
        let (mut alone, conn) = cluster();
        let change = alone.send(conn, joining(SERVER_2));
        let create = alone.send(conn, write("create /a"));
        for _ in 0..4 {
            alone.pass(4_000);
            alone.send(conn, Request::Ping);
        }
        let refused = Err(Error::NewConfigNoQuorum);
        assert!(
            matches!(&alone.heard[0], Heard::Answer(_, tag, reply) if *tag == change && reply.result == refused)
        );
        assert!(
            matches!(&alone.heard[1], Heard::Answer(_, tag, reply) if *tag == create && reply.result.is_ok())
        );
    }

    #[test]
    fn a_learner_becomes_a_member_before_it_runs() {
        let (mut alone, conn) = cluster();
        let added = alone.send(conn, joining("server.100=0.0.0.0:1:2:observer;0.0.0.0:3"));
        let question = alone.asked[0].0;
        identified(&mut alone, question, None);
        alone.pass(1_000);
        assert!(
            matches!(&alone.heard[0], Heard::Answer(_, tag, reply) if *tag == added && reply.result.is_ok())
        );
        let members = alone.node().view().machine().members().settled();
        let learner = members.member(NodeId(100)).expect("it is a member");
        assert_eq!(learner.replica, ReplicaId::NOT_STARTED);
        assert_eq!(learner.clients, "2@0.0.0.0:3");
    }

    #[test]
    fn a_client_that_may_not_change_the_members_hears_that_first() {
        let (mut alone, _) = cluster();
        let (other, ..) = alone.open();
        for text in [SERVER_2, "server.999=a:1:2:observer;3", "nonsense"] {
            assert_eq!(alone.ask(other, joining(text)), Err(Error::NoAuth));
        }
        let Request::Reconfig(request) = joining(SERVER_2) else {
            unreachable!()
        };
        let version = Some(Index(77));
        let outdated = Request::Reconfig(Reconfig { version, ..request });
        assert_eq!(alone.ask(other, outdated), Err(Error::BadVersion));
        assert!(alone.asked.is_empty());
    }

    #[test]
    fn what_is_held_goes_with_its_connection() {
        let (mut alone, conn) = cluster();
        alone.send(conn, joining(SERVER_2));
        assert!(alone.node().view().pending_bytes() > 0);
        let (question, ..) = alone.asked[0];
        alone.gone(conn);
        assert_eq!(alone.node().view().pending_bytes(), 0);
        identified(&mut alone, question, Some(22));
        assert!(alone.node().view().machine().members().pending().is_none());
    }
}
