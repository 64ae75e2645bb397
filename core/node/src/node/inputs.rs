//! Methods of [`Node`] that route each input to the part that handles it.

use alloc::string::ToString;
use alloc::vec::Vec;

use super::Node;
use super::admin::too_large;
use super::io::{Admin, NodeInput, NodeOutput};
use super::leader::expiry;
use super::outage::Outage;
use super::snapshots::Trigger;
use crate::base::id::{Index, NodeId, SessionId};
use crate::base::time::Span;
use crate::config::{FEATURE_LEVEL, Flaw, OLDEST_LEVEL, SHORT_REQUEST_BYTES};
use crate::raft::Effect;
use crate::raft::message::Message as RaftMessage;
use crate::service::command::{LogCommand, Origin};
use crate::wire;
use crate::wire::message::PeerMessage;

impl Node {
    pub(super) fn take(&mut self, input: NodeInput, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        match input {
            NodeInput::Peer { .. } if replica.barred == Some(Outage::OldCopy) => {}
            NodeInput::Peer { from, message } => self.receive(from, message, effects),
            NodeInput::PeerLost { peer } => {
                replica.raft.peer_lost(peer, effects);
                self.snapshots.peer_lost(peer);
                if replica.raft.leader() == Some(peer) {
                    self.clients.restart_stream();
                }
            }
            NodeInput::ClientOpened { conn, address } => self.clients.open(conn, address, replica),
            NodeInput::Client { conn, tag, request } => {
                self.clients.request(conn, tag, request, replica);
            }
            NodeInput::ClientIdentified { conn, identity } => {
                self.clients.identify(conn, identity, replica);
            }
            NodeInput::ReadyReply {
                conn,
                tag,
                reply,
                close,
            } => self.clients.ready_reply(conn, tag, reply, close, replica),
            NodeInput::Identified {
                question,
                replica: found,
            } => {
                self.clients.server_identified(question, found, replica);
            }
            NodeInput::Room { is_left } => self.clients.set_room(is_left),
            NodeInput::ClientGone { conn } => self.clients.gone(conn),
            NodeInput::Touched { conns } => self.clients.touched(&conns),
            NodeInput::Written(id) => {
                // A slow write extends no session: keepalives arrive while the disk is busy.
                if replica.config.has_planted_bug(Flaw::SlowDiskForgiven)
                    && let Some(since) = replica.raft.writing_since()
                    && replica.now.since(since) > Span::from_ms(500)
                {
                    expiry::extend_deadlines(replica.now.since(since), replica);
                }
                self.facts.priorities.time_write(replica);
                replica.raft.written(replica.now, id, effects);
            }
            NodeInput::Saved(id) => self.snapshots.saved(id, replica, effects),
            NodeInput::Admin { tag, wish: request } => self.take_admin(tag, request, effects),
            NodeInput::EndSession {
                tag,
                session,
                at_once,
            } => self.end_session(tag, session, at_once),
            NodeInput::CallerGone { tag } => {
                self.admin.caller_gone(tag, &mut self.clients, replica)
            }
            NodeInput::FoundingLevel(level) => {
                self.levels.founding = level.clamp(OLDEST_LEVEL, FEATURE_LEVEL);
            }
            NodeInput::RaiseLevel { tag, level } => self.levels.raise(tag, level, replica),
            NodeInput::WrongClocks(ahead) => replica.raft.set_wrong_clocks(ahead),
            NodeInput::ZooKeeperClient(conn) => self.clients.mark_zookeeper_client(conn, replica),
            NodeInput::Provisional(is_on) => {
                expiry::set_barred(Outage::Provisional, is_on, replica)
            }
            NodeInput::AskingPeers(is_on) => {
                expiry::set_barred(Outage::AskingPeers, is_on, replica)
            }
            NodeInput::MemoryBudget {
                tree_bytes,
                log_bytes,
            } => {
                self.clients.limit_tree(tree_bytes);
                self.snapshots.budget = log_bytes;
            }
            NodeInput::DiskSpace(space) => self.take_disk_space(space),
            NodeInput::MemoryShare(share) => self.take_memory_share(share),
            NodeInput::Damage(damage) => self.take_damage(damage),
            NodeInput::PeerReports(peers) => self.take_peer_reports(peers, effects),
            NodeInput::RateLimit(limit) => replica.config.requests_per_second = limit,
            NodeInput::LeaderPriority(priority) => self.facts.priorities.own = priority,
            NodeInput::Candidacy { from, candidacy } => {
                self.facts.priorities.hear(from, candidacy, replica);
            }
            NodeInput::RewriteSnapshot => self.snapshots.repair(Index(0)),
            NodeInput::SaveFailed(id) => self.snapshots.save_failed(id, replica),
            NodeInput::OldCopy => {
                replica.barred = Some(Outage::OldCopy);
                replica.raft.give_up_vote(effects);
            }
            NodeInput::Yield => replica.barred = Some(Outage::Yielded),
            NodeInput::PeerPromise { peer, length } => {
                replica.raft.set_peer_promise(replica.now, peer, length)
            }
            NodeInput::EarlierPromise(length) => {
                replica.raft.keep_earlier_promise(replica.now + length)
            }
            NodeInput::ProbeLeader => self.clients.probe_leader(replica),
            NodeInput::Plant(flaw) => {
                replica.config.planted_later = Some(flaw);
                replica.raft.plant(flaw);
                replica.machine.tree.flaw = Some(flaw);
            }
            NodeInput::DeferRepliesFrom(bytes) => self.clients.defer_from(bytes),
            // A request that will be refused for its length stalls nobody.
            NodeInput::LongRequest if replica.config.request_bytes <= SHORT_REQUEST_BYTES => {}
            NodeInput::LongRequest => {
                let members = replica.raft.audience().into_iter();
                for member in members.chain([replica.config.id]) {
                    self.send(member, PeerMessage::LongRequest, effects);
                }
            }
        }
    }

    /// Sends a message to a member, which may be this one.
    pub(super) fn send(&mut self, to: NodeId, message: PeerMessage, effects: &mut Vec<Effect>) {
        if to == self.replica.config.id {
            self.receive(to, message, effects);
        } else {
            self.replica.send(to, message);
        }
    }

    fn receive(&mut self, from: NodeId, message: PeerMessage, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        match message {
            PeerMessage::Raft(message) => {
                if let RaftMessage::Heartbeat { term, round, .. } = message {
                    self.clients.note_heartbeat(term, round, replica.now);
                }
                if let RaftMessage::Append { commit, .. } = message {
                    replica.lag.committed(commit, replica.now);
                    if replica.raft.is_log_full {
                        // The leader repeats it, as it would a lost message.
                        return;
                    }
                }
                replica.raft.receive(replica.now, from, message, effects);
            }
            PeerMessage::Forward {
                stream,
                at,
                commands,
            } => self.forwarded.take(from, stream, at, commands, replica),
            PeerMessage::Digest { index, digest } => {
                self.consistency_check.receive(from, index, digest, replica);
            }
            PeerMessage::Touch { .. } => {}
            PeerMessage::AskLevel { number } => {
                let level = FEATURE_LEVEL;
                replica.send(from, PeerMessage::Level { number, level });
            }
            PeerMessage::Level { number, level } => {
                if let Some(member) = replica.raft.configuration().member(from) {
                    self.levels.answered(member, number, level);
                }
            }
            PeerMessage::Renew { number, sessions } => {
                self.renewals.take(from, number, sessions, replica);
            }
            PeerMessage::Renewed {
                number,
                refused,
                commit,
            } => {
                replica.lag.committed(commit, replica.now);
                replica.lag.applied(replica.applied.index);
                self.clients.renewed(number, &refused, replica);
            }
            PeerMessage::Gap { stream, taken } => self.clients.fill_gap(stream, taken),
            PeerMessage::LongRequest => replica.raft.expect_long_entry(replica.now),
            PeerMessage::Unknown(_) => {}
        }
    }

    /// Handles an operator's request. Some complete here, others in a later step.
    fn take_admin(&mut self, tag: u64, request: Admin, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        let result = match request {
            Admin::TakeSnapshot => {
                self.snapshots.take(Some(Trigger::Requested), replica);
                Ok(())
            }
            Admin::Campaign => {
                replica.raft.campaign(replica.now, effects);
                Ok(())
            }
            Admin::Transfer { to } => match replica.raft.transfer(replica.now, to, effects) {
                Ok(_) => {
                    self.transfers.tag = Some(tag);
                    return;
                }
                Err(why) => Err(why),
            },
            Admin::Reconfigure(request) => {
                return self
                    .queue_for_leader(tag, |origin| LogCommand::Reconfigure { origin, request });
            }
            Admin::Mirror(_) if !replica.machine.is_mirror() => {
                Err("this cluster is not mirroring a ZooKeeper ensemble".into())
            }
            Admin::Mirror(request) => match too_large(&request) {
                Some(why) => Err(why),
                None => {
                    self.queue_admin(tag, |origin| LogCommand::Mirror { origin, request });
                    return;
                }
            },
            Admin::CancelTransfer => {
                if replica.raft.cancel_transfer(effects) {
                    Ok(())
                } else {
                    Err("no transfer is in progress".into())
                }
            }
        };
        replica.out.push(NodeOutput::Done { tag, result });
    }

    fn end_session(&mut self, tag: u64, session: SessionId, at_once: bool) {
        self.queue_for_leader(tag, |origin| LogCommand::EndSession {
            origin,
            session,
            at_once,
        });
    }

    /// Queues a command that only the current leader may receive. Under a later leader, the checks
    /// that the request has passed may no longer hold.
    fn queue_for_leader(&mut self, tag: u64, command: impl FnOnce(Origin) -> LogCommand) {
        if self.replica.raft.leader().is_none() {
            let result = Err(Outage::NoLeader.to_string());
            return self.replica.out.push(NodeOutput::Done { tag, result });
        }
        let ticket = self.queue_admin(tag, command);
        self.clients.bind_admin(ticket, &self.replica);
    }

    /// Queues the command of an operator's request, which ends when the command is applied.
    /// Returns its ticket.
    fn queue_admin(&mut self, tag: u64, command: impl FnOnce(Origin) -> LogCommand) -> u64 {
        let origin = self.clients.next_origin(&self.replica);
        self.admin.changes.insert(origin.ticket, tag);
        let command = command(origin);
        if let LogCommand::Reconfigure { request, .. } = &command {
            self.admin
                .requested_changes
                .insert(origin.ticket, request.change.clone());
        }
        let command = wire::encode_log_command(&command);
        self.clients.queue_admin(origin.ticket, command);
        origin.ticket
    }
}
