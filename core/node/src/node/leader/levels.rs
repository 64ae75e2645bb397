//! Raises the cluster's feature level. Old data rises to [`OLDEST_LEVEL`] by itself. For a later
//! level, which an operator requests, the leader asks every member afresh, because any of them may
//! have been downgraded since it last said what it supports.
// See docs/design-rules.md#feature-levels.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::base::id::{NodeId, ReplicaId, Term};
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, Flaw, OLDEST_LEVEL};
use crate::members::Member;
use crate::node::io::NodeOutput;
use crate::node::replica::Replica;
use crate::raft::message::Payload;
use crate::service::command::LogCommand;
use crate::wire;
use crate::wire::message::PeerMessage;

/// How long members have to answer, and a pending membership change has to finish.
const ASK_LIMIT: Span = Span::from_ms(3_000);
/// How long the entry has to be committed.
const COMMIT_LIMIT: Span = Span::from_ms(10_000);

#[derive(Clone)]
pub(in crate::node) struct Levels {
    /// The level of a cluster whose first leader is this node.
    pub(in crate::node) founding: u32,
    /// The term in which this node has proposed [`OLDEST_LEVEL`].
    proposed_oldest_in: Option<Term>,
    raising: Option<Raising>,
    /// The number of the last query. It starts at a random value, so that no answer from before a
    /// restart matches.
    asked: u64,
}

#[derive(Clone)]
struct Raising {
    tag: u64,
    level: u32,
    /// The peers that have confirmed. One that replaces them has another replica ID.
    supporters: Vec<(NodeId, ReplicaId)>,
    /// When to ask the other members again; never once the entry is proposed.
    ask_at: Time,
    until: Time,
}

impl Levels {
    pub(in crate::node) const fn new(incarnation: u64) -> Self {
        Self {
            founding: OLDEST_LEVEL,
            proposed_oldest_in: None,
            raising: None,
            asked: incarnation,
        }
    }

    /// Handles an operator's request.
    pub(in crate::node) fn raise(&mut self, tag: u64, level: u32, replica: &mut Replica) {
        let refusal = if FEATURE_LEVEL < level {
            format!("this version supports feature levels up to {FEATURE_LEVEL}")
        } else if self.raising.is_some() {
            "the feature level is already being raised".into()
        } else {
            self.asked = self.asked.wrapping_add(1);
            self.raising = Some(Raising {
                tag,
                level,
                supporters: Vec::new(),
                ask_at: replica.now,
                until: replica.now + ASK_LIMIT,
            });
            return;
        };
        let result = Err(refusal);
        replica.out.push(NodeOutput::Done { tag, result });
    }

    /// A member has said which level it supports.
    pub(in crate::node) fn answered(&mut self, from: &Member, number: u64, level: u32) {
        if let Some(raising) = &mut self.raising
            && number == self.asked
            && raising.level <= level
            && !raising.supporters.contains(&(from.id, from.replica))
        {
            raising.supporters.push((from.id, from.replica));
        }
    }

    pub(in crate::node) fn step(&mut self, replica: &mut Replica) {
        self.raise_old_data(replica);
        if let Some(raising) = &mut self.raising
            && let Some(result) = raising.advance(self.asked, replica)
        {
            let tag = raising.tag;
            replica.out.push(NodeOutput::Done { tag, result });
            self.raising = None;
        }
    }

    /// Asks nobody and ignores pending changes, or one dead member would keep the cluster from
    /// serving for ever. The handshake has already refused every peer that lacks this level.
    fn raise_old_data(&mut self, replica: &mut Replica) {
        let term = replica.raft.term();
        if replica.awaits_oldest_level()
            && replica.serves_as_leader()
            // An earlier leader's entry may raise it.
            && replica.applied.term == term
            && self.proposed_oldest_in != Some(term)
            && replica.propose(&LogCommand::RaiseLevel { level: OLDEST_LEVEL })
        {
            self.proposed_oldest_in = Some(term);
        }
    }

    pub(in crate::node) fn deadline(&self) -> Time {
        let due = |raising: &Raising| raising.ask_at.min(raising.until);
        self.raising.as_ref().map_or(Time::NEVER, due)
    }
}

impl Raising {
    /// Takes the next step. Returns the result once there is one.
    fn advance(&mut self, number: u64, replica: &mut Replica) -> Option<Result<(), String>> {
        let (level, is_late) = (self.level, self.until <= replica.now);
        if level <= replica.machine.features() {
            return Some(Ok(()));
        }
        if self.ask_at == Time::NEVER {
            let unknown =
                "the new feature level was proposed but is not committed yet: check it again";
            return is_late.then(|| Err(unknown.into()));
        }
        if !replica.raft.is_leader() {
            return Some(Err("only the leader can raise the feature level".into()));
        }
        // Members update their addresses after restarts, so a change is often over in a moment.
        let is_changing = replica.machine.members().pending().is_some();
        let missing = self.missing(replica);
        let entry = Payload::Command(wire::encode_log_command(&LogCommand::RaiseLevel { level }));
        if missing.is_empty()
            && !is_changing
            && replica.serves_as_leader()
            && replica.raft.propose(replica.now, entry).is_ok()
        {
            (self.ask_at, self.until) = (Time::NEVER, replica.now + COMMIT_LIMIT);
        } else if is_late {
            return Some(Err(refusal(&missing, is_changing, level)));
        } else if self.ask_at <= replica.now {
            self.ask_at = replica.now + replica.config.retry;
            for to in missing {
                replica.send(to, PeerMessage::AskLevel { number });
            }
        }
        None
    }

    /// The members, learners included, that have not confirmed the level.
    fn missing(&self, replica: &Replica) -> Vec<NodeId> {
        if replica.config.has_planted_bug(Flaw::RaisesLevelUnasked) {
            return Vec::new();
        }
        let members = replica.raft.configuration().members().iter();
        let peers = members.filter(|member| member.id != replica.config.id);
        let silent = peers.filter(|member| !self.supporters.contains(&(member.id, member.replica)));
        silent.map(|member| member.id).collect()
    }
}

fn refusal(missing: &[NodeId], is_changing: bool, level: u32) -> String {
    let mut reasons = Vec::new();
    if is_changing {
        reasons.push("a membership change is in progress".into());
    }
    if !missing.is_empty() {
        let missing: Vec<String> = missing.iter().map(ToString::to_string).collect();
        reasons.push(format!(
            "member {} did not confirm feature level {level}: every member must be running and upgraded",
            missing.join(" and member ")
        ));
    }
    if reasons.is_empty() {
        return "the leader is too busy to raise the feature level: try again".into();
    }
    reasons.join(", and ")
}
