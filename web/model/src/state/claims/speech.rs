//! What otters say. Words such as "Vote for me" stay beside their sender while the message travels,
//! because anywhere else they would read as another otter's.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::message::Message as Raft;
use otterkeeper_sim::sim::{End, Packet, PacketBody};
use otterkeeper_sim::wire::message::PeerMessage;

use crate::layout::geometry::{Point, along, at};
use crate::layout::space::{Space, beside, pill};
use crate::message::shape;
use crate::state::{Model, Vote};

/// The distance of a label from the middle of its otter, which keeps it clear of the ring.
const RADIUS: f64 = 62.0;
/// The height at which a label points to its otter.
const MOUTH: f64 = -30.0;

#[derive(Clone, PartialEq, Debug)]
pub struct Speech {
    pub node: NodeId,
    pub text: String,
    /// The CSS classes of its message.
    pub class: &'static str,
    pub spot: Point,
    /// The SVG path around `spot`.
    pub outline: String,
}

struct Remark {
    node: NodeId,
    text: String,
    class: &'static str,
}

impl Model {
    /// At most one label for each otter.
    pub fn speech(&self) -> Vec<Speech> {
        self.place_speech(&mut self.space_on_raft())
    }

    pub(super) fn place_speech(&self, space: &mut Space) -> Vec<Speech> {
        let layout = self.layout();
        let growth = self.stage.text_growth(layout.size);
        for vote in self.votes_cast() {
            let arrow = layout.arrow(vote.voter, vote.candidate);
            for step in 0..=12 {
                space.reserve(along(arrow, f64::from(step) / 12.0), at(14.0, 14.0));
            }
        }
        let place = |Remark { node, text, class }| {
            let (own, size) = (layout.node(node), pill(&text, growth));
            let is_closest = |spot: &Point| {
                let mut otters = layout.nodes.iter();
                otters.all(|(id, other)| {
                    *id == node || spot.distance(own) + 8.0 < spot.distance(*other)
                })
            };
            let spot = space.claim(beside(own, RADIUS, size).filter(is_closest), size)?;
            Some(Speech {
                node,
                text,
                class,
                spot,
                outline: shape::spoken(size, at(own.x - spot.x, own.y + MOUTH - spot.y)),
            })
        };
        self.remarks().into_iter().filter_map(place).collect()
    }

    fn remarks(&self) -> Vec<Remark> {
        let votes = self.votes_cast();
        if !votes.is_empty() {
            // A phone has no room for the candidate's number.
            let key = if self.layout().aspect.is_phone() {
                "says-granted"
            } else {
                "says-voted"
            };
            let remark = |vote: &Vote| Remark {
                node: vote.voter,
                text: self.words.with(key, &args![node = vote.candidate]),
                class: "vote reply",
            };
            return votes.iter().map(remark).collect();
        }
        if self.playback.playing && self.is_fast() {
            return Vec::new();
        }
        let cluster = self.cluster();
        // A message can outlive its sender, so only running nodes speak.
        let running = cluster
            .members()
            .into_iter()
            .filter(|id| cluster.member(*id).is_some());
        let latest = |node| {
            let sent = cluster
                .packets()
                .filter(|flight| flight.from == End::Node(node));
            let spoken = sent.filter_map(|flight| {
                let (from, to, message) = between_nodes(flight)?;
                Some((flight.id, self.words_of(from, to, message)?, message))
            });
            let (_, key, message) = spoken.max_by_key(|(id, ..)| *id)?;
            let (text, class) = (self.words.get(key), shape::of_raft(message).class);
            Some(Remark { node, text, class })
        };
        running.filter_map(latest).collect()
    }

    fn words_of(&self, from: NodeId, to: NodeId, message: &Raft) -> Option<&'static str> {
        let (key, candidate) = match message {
            Raft::PreVote { .. } | Raft::PreVoteReply { .. } if !self.shows_pre_vote() => {
                return None;
            }
            Raft::PreVote { .. } => ("says-pre-vote", from),
            Raft::PreVoteReply { granted: true, .. } => ("says-could-win", to),
            Raft::Vote { .. } => ("says-vote", from),
            Raft::VoteReply { granted: true, .. } => ("says-granted", to),
            Raft::PreVoteReply { .. } | Raft::VoteReply { .. } => ("says-no", to),
            Raft::Rejected { .. } => return Some("says-mismatch"),
            Raft::TimeoutNow { .. } => return Some("says-take-over"),
            _ => return None,
        };
        self.is_campaigning(candidate).then_some(key)
    }
}

/// Whether a message asks for a vote or a pre-vote, or answers such a request.
pub(super) fn is_about_votes(flight: &Packet) -> bool {
    between_nodes(flight).is_some_and(|(.., message)| {
        matches!(
            message,
            Raft::PreVote { .. }
                | Raft::PreVoteReply { .. }
                | Raft::Vote { .. }
                | Raft::VoteReply { .. }
        )
    })
}

fn between_nodes(flight: &Packet) -> Option<(NodeId, NodeId, &Raft)> {
    if let (End::Node(from), End::Node(to)) = (flight.from, flight.to)
        && let PacketBody::Peer(message) = &flight.body
        && let PeerMessage::Raft(message) = &**message
    {
        return Some((from, to, message));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::Aspect;
    use crate::state::{Client, Intervene, Room};

    /// Whether a label reaches into an otter's body or face, as the stage draws them.
    fn covers(spot: Point, size: Point, otter: Point) -> bool {
        [(0.0, 48.0), (-53.0, 24.0)].into_iter().any(|(y, radius)| {
            let x = ((spot.x - otter.x).abs() - size.x / 2.0).max(0.0);
            x.hypot(((spot.y - otter.y - y).abs() - size.y / 2.0).max(0.0)) < radius
        })
    }

    #[test]
    fn words_stay_with_their_sender_and_no_label_covers_an_otter() {
        for (aspect, room) in [
            (Aspect::Wide, at(1_280.0, 420.0)),
            (Aspect::Tall, at(390.0, 300.0)),
        ] {
            let (mut spoken, mut carried) = (0, 0);
            for seed in 0..6 {
                let mut model = Model::first_screen(5, seed);
                model.stage.aspect = aspect;
                model.stage.room = Some(Room {
                    size: room,
                    is_narrow: aspect == Aspect::Tall,
                    least_text: 11.1,
                });
                model.update(Intervene::KillLeader);
                for frame in 0..300 {
                    if frame == 200 {
                        model.update(Client::Write(None));
                    }
                    model.frame(100.0);
                    let layout = model.layout();
                    let growth = model.stage.text_growth(layout.size);
                    let mut labels = Vec::new();
                    for speech in model.speech() {
                        let mut flights = model.sim().packets();
                        assert!(flights.any(|flight| flight.from == End::Node(speech.node)));
                        let distance =
                            |otter: &&(NodeId, Point)| otter.1.distance(speech.spot) as u64;
                        let closest = layout.nodes.iter().min_by_key(distance);
                        assert_eq!(closest.unwrap().0, speech.node, "{speech:?}");
                        labels.push((speech.spot, pill(&speech.text, growth)));
                        spoken += 1;
                    }
                    for parcel in model
                        .parcels()
                        .iter()
                        .filter(|parcel| !parcel.text.is_empty())
                    {
                        assert!(!parcel.text.contains("ote"), "{}", parcel.text);
                        labels.push((parcel.spot, pill(&parcel.text, growth)));
                        carried += 1;
                    }
                    for (spot, size) in labels {
                        let mut otters = layout.nodes.iter();
                        assert!(
                            !otters.any(|(_, otter)| covers(spot, size, *otter)),
                            "{seed}"
                        );
                    }
                }
            }
            assert!(
                spoken > 60 && carried > 30,
                "{aspect:?}: {spoken}, {carried}"
            );
        }
    }
}
