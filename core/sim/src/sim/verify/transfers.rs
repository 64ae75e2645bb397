//! Checks that a leader refuses writes for a transfer no longer than its successor's disk explains,
//! and that an unfit leader pauses after a failed attempt.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;

use litemap::LiteMap;

use crate::base::id::{Index, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::node::{Admin, NodeInput, NodeOutput, View};
use crate::raft::message::Message;
use crate::raft::note::Role;
use crate::wire::message::PeerMessage;

const LONGEST_REFUSAL: Span = Span::from_ms(6_000);
/// The acknowledgements that count as recent. A leader may remember fewer.
const RECENT: usize = 8;

/// The record of one leadership of a member.
#[derive(Clone, Default)]
pub(crate) struct Transfers {
    term: Term,
    peers: LiteMap<NodeId, Acknowledgements>,
    /// Since when the leader has refused writes, and for how long it may.
    refusal: Option<(Time, Span)>,
    /// When a transfer was last seen in progress, and whether it still is.
    transferred_at: Option<Time>,
    is_transferring: bool,
}

#[derive(Clone, Default)]
struct Acknowledgements {
    matched: Index,
    /// The last entry of each append that the peer has not acknowledged, and when it was sent.
    sent: VecDeque<(Index, Time)>,
    took: VecDeque<Span>,
}

impl Acknowledgements {
    fn receive(&mut self, matched: Index, now: Time) {
        if matched <= self.matched {
            return;
        }
        self.matched = matched;
        let oldest = self.sent.front().map_or(now, |(_, sent)| *sent);
        self.took.push_front(now.since(oldest));
        self.took.truncate(RECENT);
        self.sent.retain(|(last, _)| *last > matched);
    }
}

impl Transfers {
    /// Records an input of the step that starts when the member's clock shows `now`.
    pub(crate) fn receive(&mut self, now: Time, input: &NodeInput) {
        match input {
            NodeInput::Peer {
                from,
                message: PeerMessage::Raft(Message::Appended { term, matched }),
            } if *term == self.term => {
                if let Some(peer) = self.peers.get_mut(from) {
                    peer.receive(*matched, now);
                }
            }
            // Another transfer may start in the same step.
            NodeInput::Admin {
                wish: Admin::CancelTransfer,
                ..
            } => self.refusal = None,
            _ => {}
        }
    }

    /// Checks the step that has just ended.
    pub(crate) fn check_step(&mut self, view: View<'_>, out: &[NodeOutput]) -> Result<(), String> {
        if view.role() != Role::Leader {
            return Ok(());
        }
        if self.term != view.term() {
            *self = Self::default();
            self.term = view.term();
        }
        for output in out {
            if let NodeOutput::Send {
                to,
                message: PeerMessage::Raft(Message::Append { entries, .. }),
            } = output
                && let Some(last) = entries.last()
            {
                let peer = self.peers.entry(*to).or_default();
                peer.sent.push_back((last.id.index, view.now()));
            }
        }
        self.check_pause(view)?;
        self.check_refusal(view)
    }

    fn check_refusal(&mut self, view: View<'_>) -> Result<(), String> {
        let Some((to, _)) = view.transfer().filter(|_| view.refuses_for_transfer()) else {
            self.refusal = None;
            return Ok(());
        };
        let floor = view.settings().election_max();
        let (since, limit) = self.refusal.get_or_insert((view.now(), floor));
        for took in self.peers.get(&to).iter().flat_map(|peer| &peer.took) {
            *limit = took.times(2).max(*limit);
        }
        let (refused, limit) = (view.now().since(*since), LONGEST_REFUSAL.min(*limit));
        if refused <= limit {
            return Ok(());
        }
        Err(format!(
            "has refused writes for {} ms to hand over to member {to}, and the limit is {} ms",
            refused.as_ms(),
            limit.as_ms()
        ))
    }

    fn check_pause(&mut self, view: View<'_>) -> Result<(), String> {
        let before = self.transferred_at;
        let was_transferring = self.is_transferring;
        self.is_transferring = view.transfer().is_some();
        if self.is_transferring {
            self.transferred_at = Some(view.now());
        }
        let handover = view.verdicts().handover.filter(|new| new.at == view.now());
        let pause = match before {
            Some(before) if handover.is_some() && !was_transferring => view.now().since(before),
            _ => return Ok(()),
        };
        if pause >= view.settings().election_max().times(4) {
            return Ok(());
        }
        Err(format!(
            "tries to hand over again {} ms after a failure",
            pause.as_ms()
        ))
    }
}
