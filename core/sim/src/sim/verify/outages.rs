//! Checks that a short outage disconnects no ZooKeeper client. The check keeps its own record of
//! each process, with the times that its clock showed.
// See docs/design-rules.md#outages.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;

use crate::base::id::{ConnId, Index, WriteId};
use crate::base::time::{Span, Time};
use crate::config::NodeConfig;
use crate::node::{CloseCause, NodeInput, NodeOutput, Outage, View};
use crate::raft::message::Message;
use crate::raft::note::Role;
use crate::request::Response;
use crate::wire::message::PeerMessage;

#[derive(Clone, Default)]
pub(super) struct Outages {
    conns: BTreeMap<ConnId, Conn>,
    /// The last step after which the member knew a leader, and the last after which it was ready.
    led_at: Time,
    ready_at: Time,
    /// The number of the last report to a leader, and when it was first sent. The time is unknown
    /// if the member may have sent it to itself.
    report: Option<(u64, Option<Time>)>,
    /// The writes that the disk has not reported, and when each was issued.
    writes: VecDeque<(WriteId, Time)>,
    /// The commit indexes that the member has heard of but not applied, and when it heard of each.
    commits: VecDeque<(Index, Time)>,
}

#[derive(Clone, Copy, Default)]
struct Conn {
    is_zookeeper: bool,
    /// The timeout that the client was granted, or zero.
    timeout: Span,
}

impl Conn {
    fn has_session(&self) -> bool {
        self.timeout > Span(0)
    }
}

impl Outages {
    /// Records an input of the step that starts when the member's clock shows `now`.
    pub(super) fn receive(&mut self, now: Time, view: View<'_>, input: &NodeInput) {
        match input {
            NodeInput::ZooKeeperClient(conn) => {
                self.conns.entry(*conn).or_default().is_zookeeper = true;
            }
            NodeInput::ClientGone { conn } => drop(self.conns.remove(conn)),
            NodeInput::Written(written) => self.writes.retain(|(id, _)| id > written),
            NodeInput::Peer {
                message:
                    PeerMessage::Raft(Message::Append { commit, .. })
                    | PeerMessage::Renewed { commit, .. },
                ..
            } => {
                let known = self.commits.back().map(|(index, _)| *index);
                if *commit > known.unwrap_or(view.applied()) {
                    self.commits.push_back((*commit, now));
                }
            }
            _ => {}
        }
    }

    /// Checks the step that has just ended.
    pub(super) fn check_step(&mut self, view: View<'_>, out: &[NodeOutput]) -> Result<(), String> {
        let now = view.now();
        for output in out {
            match output {
                NodeOutput::Write { id, .. } => self.writes.push_back((*id, now)),
                NodeOutput::Send {
                    message: PeerMessage::Renew { number, .. },
                    ..
                } => self.record_report(*number, now),
                NodeOutput::Reply { conn, reply, .. } => {
                    if let Ok(Response::Connected {
                        timeout_ms,
                        read_only: false,
                        ..
                    }) = reply.result
                    {
                        let timeout = Span::from_ms(timeout_ms.into());
                        self.conns.entry(*conn).or_default().timeout = timeout;
                    }
                }
                NodeOutput::Hangup { conn, reason } => {
                    // A new client may be refused before a later input of the step ends the outage.
                    let has_session = self.conns.get(conn).is_some_and(Conn::has_session);
                    if has_session && let CloseCause::Outage(outage) = reason {
                        self.check_hangup(*conn, *outage, view)?;
                    }
                    self.conns.remove(conn);
                }
                _ => {}
            }
        }
        self.commits.retain(|(index, _)| *index > view.applied());
        if view.leader().is_some() {
            self.led_at = now;
        }
        if view.outage().is_none() {
            self.ready_at = now;
        }
        if view.role() == Role::Leader {
            self.report = None;
        }
        Ok(())
    }

    /// For how long a short outage must not close a connection.
    pub(super) fn grace(&self, conn: ConnId, config: &NodeConfig) -> Span {
        match self.conns.get(&conn) {
            Some(conn) if conn.is_zookeeper => Span(conn.timeout.0 / 3).min(config.outage_grace),
            _ => Span(0),
        }
    }

    fn record_report(&mut self, number: u64, now: Time) {
        match self.report {
            None => self.report = Some((number, None)),
            Some((last, _)) if last != number => self.report = Some((number, Some(now))),
            Some(_) => {}
        }
    }

    fn check_hangup(&self, conn: ConnId, outage: Outage, view: View<'_>) -> Result<(), String> {
        let (config, now) = (view.settings(), view.now());
        let (since, limit) = match outage {
            Outage::NoLeader => (self.led_at, config.leaderless_limit),
            Outage::Unconfirmed => {
                let limit = config.leaderless_limit + config.election_max();
                let sent_at = self.report.and_then(|(_, sent_at)| sent_at);
                // If the send time is unknown, use a lower bound: while the member was ready, its
                // unconfirmed report was younger than the limit.
                (sent_at.unwrap_or(self.ready_at - limit), limit)
            }
            Outage::DiskStalled => {
                let oldest = self.writes.front().map_or(now, |(_, at)| *at);
                (oldest, config.stall_limit_max())
            }
            Outage::Behind => {
                let oldest = self.commits.front().map_or(now, |(_, at)| *at);
                (oldest, config.stall_limit_max())
            }
            _ => return Ok(()),
        };
        let limit = limit.max(self.grace(conn, config));
        if now.since(since) >= limit {
            return Ok(());
        }
        Err(format!(
            "closed connection {} because {outage}, after {} ms instead of {} ms",
            conn.0,
            now.since(since).as_ms(),
            limit.as_ms()
        ))
    }
}
