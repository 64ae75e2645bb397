//! Methods of [`Clients`] that open and attach sessions. Both are commands like a write: the
//! connection waits until its command has been applied or refused, so that a session is served by
//! one connection only.

use super::Clients;
use super::commands::CommandOrigin;
use super::conn::ConnState;
use super::read_only::{serves_readers, why_no_writes};
use crate::base::id::{ConnId, Index, SessionId};
use crate::base::time::Span;
use crate::node::cause::CloseCause;
use crate::node::outage::Outage;
use crate::node::replica::Replica;
use crate::request::{Connect, Response};
use crate::service::command::{LogCommand, Origin};
use crate::wire;

impl Clients {
    /// Handles the first request of a connection.
    pub(super) fn connect(
        &mut self,
        conn: ConnId,
        tag: u64,
        connect: &Connect,
        replica: &mut Replica,
    ) {
        let only_reads = self.takes_no_writes(replica);
        if only_reads && !may_read_only(connect, replica) {
            return self.close(conn, why_no_writes(self.outage(replica), replica), replica);
        }
        if connect.last_zxid > replica.zxid() {
            return self.close(conn, CloseCause::Behind, replica);
        }
        let (shortest, longest) = (replica.config.session_min, replica.config.session_max);
        let timeout_ms = u64::from(connect.timeout_ms).clamp(shortest.as_ms(), longest.as_ms());
        let timeout_ms = timeout_ms as u32;
        if only_reads {
            return self.open_read_only(conn, tag, timeout_ms, replica);
        }
        let origin = self.next_origin(replica);
        let ticket = origin.ticket;
        let command = if connect.session == SessionId(0) {
            LogCommand::Open {
                origin,
                timeout_ms,
                replaces: connect.replaces,
            }
        } else {
            // On slow disks the attachment can take longer than the session has left.
            if replica
                .machine
                .is_password(connect.session, &connect.password)
            {
                self.keepalive.touch(connect.session);
            }
            LogCommand::Attach {
                origin,
                session: connect.session,
                password: connect.password,
                timeout_ms,
            }
        };
        if let Some(client) = self.conns.get_mut(&conn) {
            client.state = ConnState::Attaching { tag };
            client.asked_at = replica.now;
        }
        self.attaching.insert(ticket, conn);
        let command = wire::encode_log_command(&command);
        self.commands
            .push(CommandOrigin::Attach { ticket, conn }, command);
    }

    /// A session was opened or attached in this epoch. The connection that had it before is closed.
    pub(in crate::node) fn attached(
        &mut self,
        origin: &Origin,
        session: SessionId,
        epoch: Index,
        response: Response,
        replica: &mut Replica,
    ) {
        let here = self.take_attaching(origin, replica);
        if let Some(old) = self.serving.remove(&session) {
            self.close(old, CloseCause::Moved, replica);
        }
        // The client connected before this member knew the feature level.
        if let Some(conn) = here
            && replica.predates_leases()
        {
            return self.close(conn, CloseCause::Outage(Outage::OldLevel), replica);
        }
        if let Some(conn) = here
            && let Some(client) = self.conns.get_mut(&conn)
            && let ConnState::Attaching { tag } = client.state
        {
            client.state = ConnState::Attached { session, epoch };
            self.serving.insert(session, conn);
            if let Response::Connected { timeout_ms, .. } = response {
                // The leader starts the session's timeout when it applies the attachment.
                client
                    .lease
                    .begin(client.asked_at, timeout_ms, &replica.config);
                // The client counts its next ping from this reply, which may have taken long.
                if client.asked_at + Span::from_ms(u64::from(timeout_ms) / 8) < replica.now {
                    self.keepalive.touch(session);
                    self.keepalive.hurry();
                }
            }
            self.grant_grace(conn, replica);
            replica.reply(conn, tag, Ok(response));
        }
    }

    /// An attachment was refused when it was applied, because the session has ended or never
    /// existed.
    pub(in crate::node) fn attach_refused(&mut self, origin: &Origin, replica: &mut Replica) {
        let Some(conn) = self.take_attaching(origin, replica) else {
            return;
        };
        let Some(client) = self.conns.get(&conn) else {
            return;
        };
        if let ConnState::Attaching { tag } = client.state {
            replica.reply(conn, tag, Ok(Response::Expired));
        }
        self.close(conn, CloseCause::Expired, replica);
    }

    /// The connection that waits for this command, if it is one of this node.
    fn take_attaching(&mut self, origin: &Origin, replica: &Replica) -> Option<ConnId> {
        if !self.is_own(origin, replica) {
            return None;
        }
        let ticket = origin.ticket;
        let conn = self.attaching.remove(&ticket)?;
        let origin = CommandOrigin::Attach { ticket, conn };
        self.commands.settle(origin, replica);
        Some(conn)
    }

    /// A session has ended without a request of its client.
    pub(in crate::node) fn expired(&mut self, session: SessionId, replica: &mut Replica) {
        if let Some(&conn) = self.serving.get(&session) {
            self.close(conn, CloseCause::Expired, replica);
        }
    }
}

/// Whether a client is served reads although this node can do no more. A client with a session is
/// not, because this node cannot know whether the session still lives.
fn may_read_only(connect: &Connect, replica: &Replica) -> bool {
    serves_readers(replica) && connect.read_only && connect.session == SessionId(0)
}
