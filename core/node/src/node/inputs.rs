//! Methods of [`Node`] that route each input to the part that handles it.

use alloc::vec::Vec;

use super::admin::too_large;
use super::io::notice::{self, Notice};
use super::io::{Admin, Input, Output};
use super::leader::expiry;
use super::{Node, planted};
use crate::base::id::NodeId;
use crate::config::{FEATURE_LEVEL, SHORT_REQUEST_BYTES};
use crate::raft::Effect;
use crate::raft::message::Message as RaftMessage;
use crate::request::Extended;
use crate::service::command::{Command, Origin};
use crate::wire;
use crate::wire::message::{Message, Signal};

impl Node {
    pub(super) fn take(&mut self, input: Input, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        match input {
            Input::Peer { from, message } if from == notice::DRIVER => {
                if let Some(notice) = message.unsealed() {
                    self.take_notice(notice);
                }
            }
            Input::Peer { from, message } => self.receive(from, message, effects),
            Input::PeerLost { peer } => {
                replica.raft.peer_lost(peer, effects);
                self.snapshots.peer_lost(peer);
                if replica.raft.leader() == Some(peer) {
                    self.clients.restart_stream();
                }
            }
            Input::ClientOpened { conn, address } => self.clients.open(conn, address, replica),
            Input::Client { conn, tag, request } => {
                self.clients.request(conn, tag, request, &[], replica);
            }
            Input::ClientIdentified { conn, identity } => {
                self.clients.identify(conn, identity, replica);
            }
            Input::ReadyReply {
                conn,
                tag,
                reply,
                close,
            } => self.clients.ready_reply(conn, tag, reply, close, replica),
            Input::Identified { question, replica } => {
                self.clients.server_identified(question, replica);
            }
            Input::Room { is_left } => self.clients.set_room(is_left),
            Input::ClientGone { conn } => self.clients.gone(conn),
            Input::Touched { conns } => self.clients.touched(&conns, replica),
            Input::Written(id) => {
                if let Some(stall) = planted::forgiven_for_write(replica.now, &replica.raft) {
                    expiry::extend_deadlines(stall, replica);
                }
                replica.raft.written(replica.now, id, effects);
            }
            Input::Saved(id) => self.snapshots.saved(id, replica, effects),
            Input::Admin { tag, wish } => self.take_admin(tag, wish, effects),
        }
    }

    fn take_notice(&mut self, notice: Notice) {
        let replica = &mut self.replica;
        match notice {
            Notice::FoundingLevel(level) => self.levels.founding = level.clamp(1, FEATURE_LEVEL),
            Notice::RaiseLevel { tag, level } => self.levels.raise(tag, level, replica),
            Notice::WrongClocks(ahead) => replica.raft.set_wrong_clocks(ahead),
            Notice::ZooKeeperClient(conn) => self.clients.replay_nothing(conn, replica),
            Notice::Provisional(is) => expiry::set_provisional(is, replica),
            Notice::ExtendedRequest {
                conn,
                tag,
                extended:
                    Extended {
                        request,
                        extensions,
                    },
            } => {
                self.clients
                    .request(conn, tag, request, &extensions, replica);
            }
            Notice::ProbeLeader => self.clients.probe_leader(replica),
            Notice::Plant(flaw) => {
                replica.raft.plant(flaw);
                replica.machine.tree.flaw = Some(flaw);
            }
            Notice::DeferRepliesFrom(bytes) => self.clients.defer_from(bytes),
            // Members below the feature level of long requests may not know the signal.
            Notice::LongRequest if replica.request_bytes() <= SHORT_REQUEST_BYTES => {}
            Notice::LongRequest => {
                let members = replica.raft.audience().into_iter();
                for member in members.chain([replica.config.id]) {
                    self.signal(member, Signal::LongRequest);
                }
            }
        }
    }

    /// Sends a signal to a member, which may be this one.
    pub(super) fn signal(&mut self, to: NodeId, signal: Signal) {
        match to == self.replica.config.id {
            true => self.take_signal(to, signal),
            false => self.replica.send(to, signal.into()),
        }
    }

    fn take_signal(&mut self, from: NodeId, signal: Signal) {
        let replica = &mut self.replica;
        match signal {
            Signal::AskLevel { number } => {
                let level = FEATURE_LEVEL;
                replica.send(from, Signal::Level { number, level }.into());
            }
            Signal::Level { number, level } => self.levels.answered(from, number, level),
            Signal::LongRequest => replica.raft.expect_long_entry(replica.now),
            Signal::Gap { stream, taken } => self.clients.fill_gap(stream, taken),
            Signal::Renew { number, sessions } => {
                self.renewals.take(from, number, sessions, replica);
            }
            Signal::Renewed {
                number,
                refused,
                commit,
            } => {
                replica.lag.committed(commit, replica.now);
                replica.lag.applied(replica.applied.index);
                self.clients.renewed(number, &refused, replica);
            }
        }
    }

    /// Asks the leader to renew the leases of the sessions that were heard.
    pub(super) fn renew_leases(&mut self) {
        if let Some((leader, request)) = self.clients.next_renewal(&self.replica) {
            self.signal(leader, request);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        match message {
            Message::Raft(message) => {
                if let RaftMessage::Append { commit, .. } = message {
                    replica.lag.committed(commit, replica.now);
                }
                replica.raft.receive(replica.now, from, message, effects);
            }
            _ if message.is_signal() => {
                if let Some(signal) = message.signal() {
                    self.take_signal(from, signal);
                }
            }
            Message::Forward {
                stream,
                at,
                commands,
            } => self.forwarded.take(from, stream, at, commands, replica),
            Message::Digest { index, digest } => {
                self.consistency_check.receive(from, index, digest, replica);
            }
            Message::Touch { sessions } => {
                if replica.raft.is_leader() {
                    sessions
                        .into_iter()
                        .for_each(|session| replica.touch(session));
                }
            }
        }
    }

    /// Takes an operator's request. Some end here, others in a later step.
    fn take_admin(&mut self, tag: u64, request: Admin, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        let result = match request {
            Admin::TakeSnapshot => {
                self.snapshots.take(true, replica);
                Ok(())
            }
            Admin::Campaign => {
                replica.raft.campaign(replica.now, effects);
                Ok(())
            }
            Admin::Transfer { to } => match replica.raft.transfer(replica.now, to, effects) {
                Ok(_) => {
                    self.admin.transfer = Some(tag);
                    return;
                }
                Err(why) => Err(why),
            },
            Admin::Reconfigure(request) => {
                return self.queue_admin(tag, |origin| Command::Reconfigure { origin, request });
            }
            Admin::Mirror(_) if !replica.machine.is_mirror() => {
                Err("this cluster is not mirroring a ZooKeeper ensemble".into())
            }
            Admin::Mirror(request) => match too_large(&request, replica.machine.features()) {
                Some(why) => Err(why),
                None => return self.queue_admin(tag, |origin| Command::Mirror { origin, request }),
            },
            Admin::CancelTransfer => match replica.raft.cancel_transfer(effects) {
                true => Ok(()),
                false => Err("no transfer is in progress".into()),
            },
        };
        replica.out.push(Output::Done { tag, result });
    }

    /// Queues the command of an operator's request, which ends when the command is applied.
    fn queue_admin(&mut self, tag: u64, command: impl FnOnce(Origin) -> Command) {
        let origin = self.clients.next_origin(&self.replica);
        self.admin.changes.insert(origin.ticket, tag);
        let command = wire::encode_command(&command(origin));
        self.clients.queue_admin(origin.ticket, command);
    }
}
