//! Faults during a leadership handover.

use alloc::string::String;
use alloc::vec::Vec;

use super::fault::{Fault, MemberFault, slow_down};
use super::{Cluster, Operation, Stage, is_in_flight, is_syncing, settings, shows, try_faults};
use crate::base::id::{NodeId, Term};
use crate::base::time::Span;
use crate::raft::message::Message;
use crate::raft::note::Role;
use crate::sim::{Sim, SimAction};

struct Handover {
    leader: NodeId,
    successor: NodeId,
    voter: NodeId,
    /// The old leader's term.
    term: Term,
    /// The fault that makes the leader hand over, if no operator does.
    cause: Option<MemberFault>,
}

const STAGES: [Stage<Handover>; 8] = [
    ("the successor catches up", |handover, sim| {
        shows(sim, handover.leader, |leader| {
            leader.transfer().is_some() && !leader.refuses_for_transfer()
        })
    }),
    ("the last entries are stored", |handover, sim| {
        shows(sim, handover.leader, |leader| leader.refuses_for_transfer())
            && lacks_entries(sim, handover.leader, handover.successor)
    }),
    ("the successor is asked to campaign", |handover, sim| {
        is_in_flight(sim, handover.leader, handover.successor, |message| {
            matches!(message, Message::TimeoutNow { .. })
        })
    }),
    ("the successor syncs its vote", |handover, sim| {
        handover.syncs_vote(sim, handover.successor)
    }),
    ("the votes are requested", |handover, sim| {
        is_in_flight(sim, handover.successor, handover.leader, |message| {
            matches!(message, Message::Vote { transfer: true, .. })
        })
    }),
    ("the old leader syncs its vote", |handover, sim| {
        handover.syncs_vote(sim, handover.leader)
    }),
    ("a vote is in flight", |handover, sim| {
        sim.nodes().any(|voter| {
            is_in_flight(sim, voter, handover.successor, |message| {
                matches!(message, Message::VoteReply { granted: true, .. })
            })
        })
    }),
    ("the successor has won", |handover, sim| {
        shows(sim, handover.successor, |successor| {
            successor.role() == Role::Leader && successor.commit() < successor.last().index
        })
    }),
];

/// Whether a leader waits for a peer to acknowledge its last entry.
fn lacks_entries(sim: &Sim, leader: NodeId, id: NodeId) -> bool {
    shows(sim, leader, |leader| {
        let mut peers = leader.peers().into_iter();
        peers.any(|peer| peer.id == id && peer.matched < leader.last().index)
    })
}

impl Handover {
    /// The handover that the leader has just started.
    fn in_progress(cluster: &Cluster, cause: Option<MemberFault>) -> Self {
        let (leader, others) = cluster.roles();
        let view = cluster.sim.node(leader).expect("the leader is up");
        let (successor, _) = view.transfer().expect("the leader hands over");
        let voter = others.into_iter().find(|id| *id != successor);
        Self {
            leader,
            successor,
            voter: voter.expect("there are three voters"),
            term: view.term(),
            cause,
        }
    }

    fn syncs_vote(&self, sim: &Sim, id: NodeId) -> bool {
        shows(sim, id, |view| view.voted_for() == Some(self.successor))
            && sim.disk(id).is_some_and(|disk| disk.vote.term == self.term)
            && is_syncing(sim, id)
    }
}

impl Operation for Handover {
    fn members(&self) -> Vec<(&'static str, NodeId)> {
        Vec::from([
            ("leader", self.leader),
            ("successor", self.successor),
            ("other voter", self.voter),
        ])
    }

    fn faulty_member(&self) -> Option<NodeId> {
        self.cause.map(|_| self.leader)
    }

    fn is_finished(&self, sim: &Sim, fault: Fault) -> bool {
        let Some(leader) = sim.leader_view() else {
            return false;
        };
        // The successor has a majority without the other voter. But that voter may become its rival
        // if its timer fires early, or if it cannot hear the successor.
        let may_campaign = matches!(fault, Fault::Member(MemberFault::WrongClock, _))
            || fault.cuts(self.successor, self.voter);
        if fault.affects(self.voter) && !may_campaign {
            let has_failed = shows(sim, self.leader, |old| old.failed_transfer().is_some());
            return (leader.id(), leader.term()) == (self.successor, self.term.next())
                && !has_failed;
        }
        // A leader with a fault of its own must find another successor.
        self.cause.is_none() || leader.id() != self.leader
    }
}

/// A busy cluster whose followers need so long for a sync that a successor must first catch up.
fn with_slow_followers(voters: u8, seed: u64) -> Cluster {
    let mut cluster = Cluster::busy(settings(voters), seed);
    for id in cluster.roles().1 {
        slow_down(&mut cluster.sim, id, Span::from_ms(150));
    }
    cluster.run_for(Span::from_ms(1_000));
    cluster
}

fn start_on_request(mut cluster: Cluster) -> Result<(Cluster, Handover), String> {
    let (from, others) = cluster.roles();
    let to = others[0];
    cluster.reach("a write in progress", |sim| lacks_entries(sim, from, to))?;
    let to = Some(to);
    cluster.sim.intervene(&SimAction::Transfer { from, to });
    let handover = Handover::in_progress(&cluster, None);
    Ok((cluster, handover))
}

/// The cause is a fault too, so the cluster has five voters.
fn start_after(cause: MemberFault, seed: u64) -> Result<(Cluster, Handover), String> {
    let mut cluster = with_slow_followers(5, seed);
    let (leader, _) = cluster.roles();
    cause.start(&mut cluster.sim, leader);
    cluster.reach("a handover", |sim| {
        shows(sim, leader, |view| view.transfer().is_some())
    })?;
    let handover = Handover::in_progress(&cluster, Some(cause));
    Ok((cluster, handover))
}

#[test]
fn an_operators_handover_survives_every_fault() {
    // A fast successor never has to catch up first.
    try_faults(&STAGES[1..], |seed| {
        start_on_request(Cluster::busy(settings(3), seed))
    });
}

#[test]
fn a_handover_to_a_slow_member_survives_every_fault() {
    try_faults(&STAGES, |seed| {
        start_on_request(with_slow_followers(3, seed))
    });
}

#[test]
fn the_handover_of_a_leader_with_a_full_disk_survives_every_fault() {
    try_faults(&STAGES, |seed| start_after(MemberFault::FullDisk, seed));
}

#[test]
fn the_handover_of_a_leader_with_a_hung_disk_survives_every_fault() {
    // This leader cannot wait for its successor to catch up.
    try_faults(&STAGES[1..], |seed| {
        start_after(MemberFault::HungDisk, seed)
    });
}
