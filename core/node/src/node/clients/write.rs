//! Methods of [`Clients`] for writes. Each write gets the next number of its attachment, becomes a
//! command, and is answered once that has been applied.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::Clients;
use super::commands::CommandOrigin;
use super::conn::ConnState;
use super::reply_queue::PendingReply;
use crate::base::id::{ConnId, Index, NodeId, ReplicaId, SessionId};
use crate::config::SHORT_REQUEST_BYTES;
use crate::node::access::Identities;
use crate::node::cause::{CloseCause, Failure, RefusalCause};
use crate::node::io::NodeOutput;
use crate::node::replica::Replica;
use crate::request::{Error, Reconfig, Reply, Response};
use crate::service::acl;
use crate::service::command::WriteRequest;

/// The bytes of a command in addition to the request and the identities.
const BESIDE_REQUEST: usize = 256;
/// The maximum size to which the `auth` entries of one write may expand. Each expands to all of the
/// client's identities, so a short request could otherwise fill the memory of every member.
const EXPANDED_ACL_BYTES: usize = 4 << 20;
/// The maximum number of servers that one request can ask to identify.
const NEW_MEMBERS: usize = 8;

/// Whether a request of this length exceeds a limit. Only data may make it long: a million
/// operations would hold up every member for a second, and snapshot parts repeat paths.
fn is_too_long(request: &WriteRequest, length: usize, replica: &Replica) -> bool {
    let beside_data = || length.saturating_sub(request.data_len());
    let short = SHORT_REQUEST_BYTES as usize;
    (replica.config.request_limit() as usize) < length || short < length && short < beside_data()
}

/// Checks the limits on the length of a write's command, given `pending` bytes of other commands.
pub(super) fn check_command(
    request: &WriteRequest,
    command: &Bytes,
    ids: &Identities,
    pending: u64,
    replica: &Replica,
) -> Result<(), Failure> {
    let beside = ids.encoded().len() + BESIDE_REQUEST;
    // ZooKeeper's clients could not read what they cannot write.
    if is_too_long(request, command.len().saturating_sub(beside), replica) {
        return Err(Error::MarshallingError.into());
    }
    // The end of a session frees memory, so it is always taken.
    let bytes = pending + command.len() as u64;
    if bytes > replica.config.pending_bytes && pending > 0 && !request.closes_session() {
        return Err(RefusalCause::Busy.into());
    }
    Ok(())
}

impl Clients {
    pub(super) fn write(
        &mut self,
        conn: ConnId,
        attachment: (SessionId, Index),
        tag: u64,
        mut request: WriteRequest,
        replica: &mut Replica,
    ) {
        let Some(client) = self.conns.get(&conn) else {
            return;
        };
        // On ZooKeeper's protocol, the client always names the ACL.
        let (is_native, after) = (!client.is_zookeeper, client.acl_changed_by);
        let has_inherited_acl = is_native && request.inherits();
        let (inherits, is_heir, may_change_acl) = if replica.machine.has_conditions() {
            (is_native && request.leave_acls_to_log(), false, false)
        } else {
            let tree = replica.machine.tree();
            (
                false,
                has_inherited_acl,
                is_native && request.may_change_acl(tree),
            )
        };
        let accepted = self.accept_write(conn, attachment, tag, (&request, inherits), replica);
        let (number, command) = match accepted {
            Ok(write) => write,
            Err(error) => return self.refuse(conn, tag, request.once(), error, replica),
        };
        if (has_inherited_acl || may_change_acl)
            && let Some(client) = self.conns.get_mut(&conn)
        {
            client
                .inheriting
                .extend(has_inherited_acl.then_some(number));
            client.acl_changed_by = if may_change_acl { number } else { after };
        }
        if is_heir {
            let heir = self.heir(conn, request, after, replica);
            self.held.hold(conn, number, command, 0, heir);
        } else if self.held.holds(conn) {
            self.held.hold(conn, number, command, 0, None);
        } else {
            let origin = CommandOrigin::Write { conn, number };
            self.commands.push(origin, command);
        }
    }

    /// Handles a membership change. New servers are identified first, if the client may change the
    /// members. As in ZooKeeper, a server that will not vote may become a member before it runs.
    pub(super) fn reconfig(
        &mut self,
        conn: ConnId,
        attachment: (SessionId, Index),
        tag: u64,
        request: Reconfig,
        replica: &mut Replica,
    ) {
        if self.is_forbidden(conn, &request, replica) {
            return self.refuse(conn, tag, None, Error::NoAuth.into(), replica);
        }
        let members = replica.machine.members();
        let request = members.with_named_clients(request);
        let learners = members.new_learners(&request);
        let mut unknown = self.new_members(conn, &request, replica);
        unknown.retain(|(id, _)| request.met.iter().all(|(met, _)| met != id));
        unknown.truncate(NEW_MEMBERS);
        let request = WriteRequest::Reconfig(request);
        let accepted = self.accept_write(conn, attachment, tag, (&request, false), replica);
        let (number, command) = match accepted {
            Ok(write) => write,
            Err(error) => return self.refuse(conn, tag, None, error, replica),
        };
        let origin = CommandOrigin::Write { conn, number };
        self.commands.bind(origin, replica);
        let is_held = self.held.holds(conn);
        self.held.await_change(conn, number);
        if unknown.is_empty() && !is_held {
            return self.commands.push(origin, command);
        }
        self.held.hold(conn, number, command, unknown.len(), None);
        for (id, address) in unknown {
            let absent = learners.contains(&id).then_some(ReplicaId::NOT_STARTED);
            let question = self.held.ask(conn, number, (id, absent), replica.now);
            replica.out.push(NodeOutput::Identify {
                question,
                id,
                address,
            });
        }
    }

    /// Whether a client may not change the members, whatever its request says. The state machine
    /// decides about a request with an outdated version, which ZooKeeper reports first, and about
    /// one after other requests, which may change the permission.
    fn is_forbidden(&self, conn: ConnId, request: &Reconfig, replica: &Replica) -> bool {
        let current = replica.machine.members().version();
        request.version.is_none_or(|version| version == current)
            && self.conns.get(&conn).is_some_and(|client| {
                client.replies.is_empty() && !replica.machine.may_reconfigure(client.ids.all())
            })
    }

    /// The servers that a request would make members for the first time, with their addresses.
    /// Empty if the client may not change the members: it must not make this server connect to an
    /// address.
    pub(in crate::node) fn new_members(
        &self,
        conn: ConnId,
        request: &Reconfig,
        replica: &Replica,
    ) -> Vec<(NodeId, String)> {
        let may = self.conns.get(&conn).is_some_and(|client| {
            replica.config.reconfig
                && matches!(client.state, ConnState::Attached { .. })
                && replica.accepts(&client.ids)
                && replica.machine.may_reconfigure(client.ids.all())
        });
        if may {
            replica.machine.members().new_members(request)
        } else {
            Vec::new()
        }
    }

    /// The driver has identified a server, or has failed to. Writes that waited for this continue.
    pub(in crate::node) fn server_identified(
        &mut self,
        question: u64,
        found: Option<ReplicaId>,
        replica: &Replica,
    ) {
        if let Some(conn) = self.held.answer(question, found) {
            self.release_writes(conn, replica);
        }
    }

    pub(super) fn release_writes(&mut self, conn: ConnId, replica: &Replica) {
        if !self.held.holds(conn) {
            return;
        }
        let (Some(client), passed) = (self.conns.get(&conn), self.confirmations.passed()) else {
            return;
        };
        while let Some((number, command)) = self.held.release(conn, |heir, number| {
            heir.command((client, number), (passed, self.commands.bytes()), replica)
        }) {
            self.has_released = true;
            let origin = CommandOrigin::Write { conn, number };
            self.commands.push(origin, command);
        }
    }

    /// Gives a write the next number of its attachment and a place in the reply queue. Returns the
    /// number and the command.
    fn accept_write(
        &mut self,
        conn: ConnId,
        (session, epoch): (SessionId, Index),
        tag: u64,
        (request, inherits): (&WriteRequest, bool),
        replica: &Replica,
    ) -> Result<(u64, Bytes), Failure> {
        request.check_encoding(inherits)?;
        self.check_write(conn, session, request, replica)?;
        let pending = self.pending_bytes();
        let client = self.conns.get_mut(&conn).ok_or(Error::SessionMoved)?;
        let number = client.numbered + 1;
        let id = (session, epoch, number);
        let command = request.encode(id, &client.ids, inherits, &mut self.room);
        check_command(request, &command, &client.ids, pending, replica)?;
        client.numbered = number;
        client.replies.push(tag, PendingReply::Write(number));
        Ok((number, command))
    }

    /// Checks the limits on what a write does.
    pub(super) fn check_write(
        &mut self,
        conn: ConnId,
        session: SessionId,
        request: &WriteRequest,
        replica: &Replica,
    ) -> Result<(), Failure> {
        if self.only_deletes && request.stores_data() {
            return Err(RefusalCause::DiskFull.into());
        }
        let limit = replica.config.ephemerals_per_session as usize;
        if limit != 0
            && request.creates_ephemeral()
            && limit <= replica.machine.tree().ephemeral_count_of(session)
        {
            return Err(RefusalCause::EphemeralLimit.into());
        }
        if let Some(reserve) = self.tree_limit.reserve(replica) {
            let growth = request.growth(replica.machine.tree());
            let unanswered = |id| match id {
                SessionId(0) => Some(self.sessionless.len()),
                _ => Some(self.conns.get(self.serving.get(&id)?)?.replies.len()),
            };
            if !reserve.admits(growth, session, unanswered, replica) {
                return Err(RefusalCause::MemoryFull.into());
            }
        }
        let client = self.conns.get(&conn).ok_or(Error::SessionMoved)?;
        if acl::expanded_bytes(request.acls(), client.ids.all()) > EXPANDED_ACL_BYTES {
            return Err(RefusalCause::AclTooLong.into());
        }
        if replica.machine.cost_of_write(request.operations()) > replica.config.write_cost() {
            return Err(RefusalCause::TooMuchWork.into());
        }
        Ok(())
    }

    /// Refuses a request because of a limit. If it repeats the numbered change `once`, which has
    /// taken effect already, the client gets the first result instead: a refusal would tell it that
    /// nothing happened.
    pub(super) fn refuse(
        &mut self,
        conn: ConnId,
        tag: u64,
        once: Option<u64>,
        error: Failure,
        replica: &mut Replica,
    ) {
        let session = self
            .conns
            .get(&conn)
            .and_then(|client| client.state.session());
        let earlier = |(session, number)| replica.machine.sessions.earlier_result(session, number);
        let result = session.zip(once).and_then(earlier);
        let result = result.map_or(Err(error), |earlier| Ok(earlier?));
        self.wait(conn, tag, PendingReply::Known(result), replica);
    }

    /// A write was applied. If its client is here, the write is answered.
    pub(in crate::node) fn wrote(
        &mut self,
        (session, epoch): (SessionId, Index),
        number: u64,
        result: Result<Response, Error>,
        replica: &mut Replica,
    ) {
        let Some(&conn) = self.serving.get(&session) else {
            return;
        };
        let client = self.conns.get(&conn);
        if client.is_some_and(|client| client.state.attachment() == Some((session, epoch))) {
            self.answer_write(conn, number, result, replica);
        }
    }

    /// Answers a connection's write, which has just been applied.
    pub(super) fn answer_write(
        &mut self,
        conn: ConnId,
        number: u64,
        result: Result<Response, Error>,
        replica: &mut Replica,
    ) {
        let Some(client) = self.conns.get_mut(&conn) else {
            return;
        };
        let closed = matches!(result, Ok(Response::Closed));
        let zxid = replica.zxid();
        client.applied = number;
        let inherited = client.inheriting.pop_front_if(|first| *first == number);
        let cause = match result {
            Err(Error::InvalidAcl) if inherited.is_some() => Some(RefusalCause::InheritedAcl),
            Err(error) => RefusalCause::of_machine(error),
            Ok(_) => None,
        };
        let reply = Reply { zxid, result };
        // The reply must follow the entry's events, unless it is the connection's last.
        let may_reply = closed || self.matching.is_none();
        match may_reply
            .then(|| client.replies.take_write(number))
            .flatten()
        {
            Some(tag) => replica.out.push(NodeOutput::Reply {
                conn,
                tag,
                reply,
                cause,
            }),
            None => client.replies.answer_write(number, reply, cause),
        }
        if !client.replies.waits_for_write() {
            self.serve(conn, replica);
        }
        let origin = CommandOrigin::Write { conn, number };
        self.commands.settle(origin, replica);
        self.held.answered(conn, number);
        self.release_writes(conn, replica);
        if closed {
            self.close(conn, CloseCause::Closed, replica);
        }
    }

    /// A write has been applied, and its reply comes later.
    pub(in crate::node) fn settle_write(
        &mut self,
        session: SessionId,
        number: u64,
        replica: &Replica,
    ) {
        if let Some(&conn) = self.serving.get(&session) {
            let origin = CommandOrigin::Write { conn, number };
            self.commands.settle(origin, replica);
        }
    }
}
