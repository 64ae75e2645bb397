//! Requests that members send each other on behalf of operators, outside their nodes' messages:
//! what a member is doing, and which clients it has. They are text frames on the existing
//! connections, so only members can send them. `cluster_report` defines their meaning.

use core::cell::{Cell, RefCell};
use core::pin::Pin;
use std::collections::BTreeMap;
use std::time::Instant;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::node::{Candidacy, NodeInput};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::oneshot;
use tokio::task::spawn_local;
use tokio_tungstenite::tungstenite::protocol::frame::coding::Data;

use super::wire::lane::LaneKind;
use super::{Peer, Peers};

/// The maximum number of unanswered questions to one peer, and from it.
const OPEN_QUESTIONS: usize = 64;
/// Longer messages use the bulk connection, so that they do not delay heartbeats.
const SHORT: usize = 64 << 10;
/// The maximum size of a question. Its filters come from a URL, which has at most 64 KiB.
const QUESTION_BYTES: usize = 128 << 10;

/// A text message between two members.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum TextMessage<V = Value> {
    Question { number: u64, asks: V },
    Answer { number: u64, says: V },
    Suspicion(Suspicion),
    Candidacy(Candidacy),
}

impl TextMessage {
    /// Parses a text message. A `Value` is many times larger, so it is null in a question that is
    /// too long, and in an answer that is not awaited.
    pub(super) fn parse(text: &str, is_awaited: impl Fn(u64) -> bool) -> serde_json::Result<Self> {
        match serde_json::from_str::<TextMessage<IgnoredAny>>(text)? {
            TextMessage::Question { number, .. } if text.len() > QUESTION_BYTES => {
                Ok(Self::Question {
                    number,
                    asks: Value::Null,
                })
            }
            TextMessage::Answer { number, .. } if !is_awaited(number) => Ok(Self::Answer {
                number,
                says: Value::Null,
            }),
            _ => serde_json::from_str(text),
        }
    }
}

/// A report of bad data. A member repeats it every second while it has anything to report, and
/// expects no answer.
#[derive(Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Suspicion {
    /// Whether the sender's own state does not match its digest.
    pub(crate) is_corrupt: bool,
    /// The index of the receiver's snapshot that the sender has rejected.
    pub(crate) rejected: Option<u64>,
}

impl Suspicion {
    pub(super) fn send(self, peers: &Peers, peer: &Peer) {
        if self != Self::default() {
            peers.say(peer, &TextMessage::Suspicion(self));
        }
    }
}

/// The handler that answers a question.
pub(crate) type Answerer = Box<dyn Fn(Peers, Value) -> Pin<Box<dyn Future<Output = Value>>>>;

/// The questions to one peer.
#[derive(Default)]
pub(super) struct Questions {
    /// How many of the peer's questions this member is working on.
    answering: Cell<usize>,
    last: Cell<u64>,
    open: RefCell<BTreeMap<u64, oneshot::Sender<Value>>>,
}

impl Questions {
    /// Abandons all questions, because their answers may be lost with a connection.
    pub(super) fn drop_all(&self) {
        self.open.borrow_mut().clear();
    }
}

/// Why a peer is not asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum NotAsked {
    /// There is no connection to it.
    Away,
    /// Too many questions wait for their answers.
    Busy,
}

impl Peers {
    /// Sets the handler that answers questions. Later calls have no effect.
    pub(crate) fn answer_with(&self, answerer: Answerer) {
        // The HTTP port of the process calls this once.
        let _ = self.0.answerer.set(answerer);
    }

    /// Asks a member, which may be this one. The answer comes later, or the channel closes if the
    /// connection ends.
    pub(crate) fn ask(
        &self,
        to: NodeId,
        asks: Value,
    ) -> Result<oneshot::Receiver<Value>, NotAsked> {
        let (sender, answer) = oneshot::channel();
        if to == self.own_id() {
            self.answer(asks, move |says| drop(sender.send(says)));
            return Ok(answer);
        }
        let peer = self.peer(to).filter(|peer| peer.is_up());
        let peer = peer.ok_or(NotAsked::Away)?;
        let questions = &peer.questions;
        let mut open = questions.open.borrow_mut();
        open.retain(|_, answer| !answer.is_closed());
        if OPEN_QUESTIONS <= open.len() {
            return Err(NotAsked::Busy);
        }
        let number = questions.last.get() + 1;
        questions.last.set(number);
        open.insert(number, sender);
        let is_sent = self.say(&peer, &TextMessage::Question { number, asks });
        is_sent.then_some(answer).ok_or(NotAsked::Busy)
    }

    /// Computes this member's answer, and passes it on.
    fn answer(&self, asks: Value, pass_on: impl FnOnce(Value) + 'static) {
        let answer = self.0.answerer.get();
        let answer = answer.map(|answer| answer(self.clone(), asks));
        spawn_local(async move {
            pass_on(match answer {
                Some(answer) => answer.await,
                None => Value::Null,
            });
        });
    }

    /// Handles a text message from a peer. Messages that this version does not know are ignored.
    pub(super) fn hear(&self, from: NodeId, text: &str) {
        let Some(peer) = self.peer(from) else { return };
        let is_awaited = |number| peer.questions.open.borrow().contains_key(&number);
        match TextMessage::parse(text, is_awaited) {
            // If a question or its answer is dropped because of a limit, the peer reports the
            // missing answer.
            Ok(TextMessage::Question { .. })
                if peer.questions.answering.get() >= OPEN_QUESTIONS => {}
            Ok(TextMessage::Question { number, asks }) => {
                peer.questions.answering.update(|count| count + 1);
                let peers = self.clone();
                self.answer(asks, move |says| {
                    peer.questions.answering.update(|count| count - 1);
                    peers.say(&peer, &TextMessage::Answer { number, says });
                });
            }
            Ok(TextMessage::Answer { number, says }) => {
                peer.traffic.hear();
                let asked = peer.questions.open.borrow_mut().remove(&number);
                if let Some(asked) = asked {
                    // The question may have been abandoned.
                    let _ = asked.send(says);
                }
            }
            Ok(TextMessage::Suspicion(it)) => peer.suspicion.set(Some((it, Instant::now()))),
            Ok(TextMessage::Candidacy(candidacy)) => {
                if let Some(node) = self.lifecycle().node() {
                    node.hear(NodeInput::Candidacy { from, candidacy });
                }
            }
            Err(error) => tracing::debug!(peer = %from, "cannot parse a text message: {error}"),
        }
    }

    /// Sends a text message. Returns false if the queue is full.
    pub(super) fn say(&self, peer: &Peer, words: &TextMessage) -> bool {
        let Ok(text) = serde_json::to_vec(words) else {
            return false;
        };
        let lane = peer.lane(if text.len() <= SHORT {
            LaneKind::Control
        } else {
            LaneKind::Bulk
        });
        let is_queued = lane.up.get() && lane.push(Data::Text, text.into(), self.queue_share());
        lane.flush();
        is_queued
    }
}
