//! A member that was given up may return after `recover` has replaced its cluster. So at each
//! start, it asks the other members before it serves, and yields if one now belongs to a successor.
//!
//! A cluster that has served since only raises the alarm, so a recovered clone cannot stop it.
// See docs/design-rules.md#superseded-clusters.

use alloc::vec::Vec;

use super::record::{State, Uid};
use super::{Lifecycle, Output};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::{NodeInput, View};

/// How long a starting member waits for members that neither answer nor refuse.
const ASK_FOR: Span = Span::from_ms(2_000);

/// What the other members' addresses have answered.
#[derive(Default)]
struct Answers {
    /// Whether a member of this cluster has served clients since its own start.
    is_alive: bool,
    is_complete: bool,
    successor: Option<Uid>,
    /// The servers that are known not to serve for this cluster.
    idle: Vec<NodeId>,
}

impl Lifecycle {
    /// Begins to ask, unless this member serves nothing anyway.
    pub(super) fn begin_asking(&mut self) {
        let would_serve = matches!(self.record.state, State::Member(_))
            && !self.is_old_copy()
            && !self.is_provisional();
        if would_serve && !self.has_planted_bug(Flaw::SupersededServes) {
            self.asking = Asking::Wanted;
        }
    }

    pub(super) fn hear_answers(&mut self, node: View<'_>) {
        let Asking::Since(since) = self.asking else {
            return;
        };
        let answers = self.answers(node);
        let others = node.voters().iter();
        let unknown = others.filter(|id| !answers.idle.contains(id)).count();
        let could_serve = 2 * unknown > node.voters().len();
        match answers.successor {
            _ if answers.is_alive || self.is_old_copy() || self.is_removed(node) => {
                self.stop_asking()
            }
            Some(successor) if !could_serve => self.yield_to(successor),
            // A later round of greetings decides.
            Some(_) => {}
            None if answers.is_complete || self.now >= since + ASK_FOR => self.stop_asking(),
            None => {}
        }
    }

    fn answers(&self, node: View<'_>) -> Answers {
        let (own, cluster) = (self.settings.id, self.cluster());
        let mut answers = Answers {
            is_complete: true,
            idle: Vec::from([own]),
            ..Answers::default()
        };
        let members = node.configuration().members().iter();
        for member in members.filter(|member| member.id != own && !member.address.is_empty()) {
            let address = self.replacement(member.id, &member.address);
            let outcome = self.outcome_at(member.id, address.unwrap_or(&member.address));
            answers.is_complete &= outcome.is_some();
            let Some(Ok(peer)) = outcome else { continue };
            answers.idle.push(member.id);
            let is_established = peer.awaited.is_empty() && peer.yielded_to.is_none();
            if peer.belongs_to() == cluster {
                answers.is_alive |= peer.serves || peer.has_served && is_established;
            } else if is_established && cluster.is_some_and(|id| peer.supersedes.contains(&id)) {
                answers.successor = peer.belongs_to();
            }
        }
        answers
    }

    fn stop_asking(&mut self) {
        self.asking = Asking::No;
        self.emit(Output::Tell(NodeInput::AskingPeers(false)));
    }
}

/// Whether a member still asks its peers if its cluster has a successor.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Asking {
    No,
    /// It will ask once its node has started.
    Wanted,
    Since(Time),
}
