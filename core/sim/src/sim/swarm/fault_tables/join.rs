//! Faults while a server joins: first as a learner, and then through a joint configuration.

use alloc::vec::Vec;

use super::fault::Fault;
use super::{Cluster, Operation, Stage, is_syncing, settings, shows, try_faults};
use crate::base::id::{Index, NodeId};
use crate::node::View;
use crate::sim::{Sim, SimAction};

const JOINER: NodeId = NodeId(4);

struct Join {
    leader: NodeId,
    voter: NodeId,
    /// The voters after the change, in ascending order.
    wanted: Vec<NodeId>,
}

const STAGES: [Stage<Join>; 7] = [
    ("the request is not committed", |join, sim| {
        shows(sim, join.leader, |leader| {
            leader.machine().members().pending().is_none() && leader.commit() < leader.last().index
        })
    }),
    ("the learner is being added", |join, sim| {
        shows(sim, join.leader, |leader| {
            has_learner(leader) && !is_committed(leader)
        })
    }),
    ("the learner stores the log", |join, sim| {
        shows(sim, join.leader, has_learner)
            && shows(sim, JOINER, |joiner| joiner.last().index > Index(0))
            && is_syncing(sim, JOINER)
    }),
    ("the leader is in the joint phase", |join, sim| {
        shows(sim, join.leader, is_joint) && !shows(sim, join.voter, is_joint)
    }),
    ("the joiner is in the joint phase", |join, sim| {
        shows(sim, JOINER, is_joint) && shows(sim, join.leader, is_joint)
    }),
    ("the leader has left the joint phase", |join, sim| {
        shows(sim, join.leader, |leader| {
            join.is_in_force(leader) && !is_committed(leader)
        })
    }),
    ("only the leader knows of the commit", |join, sim| {
        let is_done = |view: View<'_>| join.is_in_force(view) && is_committed(view);
        shows(sim, join.leader, is_done) && !shows(sim, JOINER, is_done)
    }),
];

fn has_learner(view: View<'_>) -> bool {
    view.configuration().learners().eq([JOINER])
}

fn is_joint(view: View<'_>) -> bool {
    view.configuration().is_joint()
}

/// Whether the configuration in force is committed.
fn is_committed(view: View<'_>) -> bool {
    view.commit() >= view.configuration_index()
}

impl Join {
    fn is_in_force(&self, view: View<'_>) -> bool {
        view.voters() == self.wanted && !is_joint(view)
    }

    fn request(&self, sim: &mut Sim, node: NodeId) {
        sim.intervene(&SimAction::Members {
            node,
            voters: self.wanted.clone(),
            learners: Vec::new(),
        });
    }
}

impl Operation for Join {
    fn members(&self) -> Vec<(&'static str, NodeId)> {
        Vec::from([
            ("leader", self.leader),
            ("joiner", JOINER),
            ("other voter", self.voter),
        ])
    }

    /// Repeats a request that was lost with its leader.
    fn pursue(&self, sim: &mut Sim) {
        let has_no_request = |leader: &View<'_>| {
            leader.applied() == leader.last().index
                && leader.machine().members().pending().is_none()
                && !self.is_in_force(*leader)
        };
        if let Some(leader) = sim.leader_view().filter(has_no_request) {
            self.request(sim, leader.id());
        }
    }

    fn is_finished(&self, sim: &Sim, fault: Fault) -> bool {
        sim.leader_view().is_some_and(|leader| {
            let may_wait = fault.affects(JOINER) && !is_joint(leader);
            is_committed(leader) && (self.is_in_force(leader) || may_wait)
        })
    }
}

/// Adds a fourth voter. `leaves` picks the one that it replaces, given the leader and a follower.
fn start(seed: u64, leaves: fn(NodeId, NodeId) -> Option<NodeId>) -> (Cluster, Join) {
    let mut settings = settings(4);
    settings.voters = Some(3);
    let mut cluster = Cluster::busy(settings, seed);
    let (leader, others) = cluster.roles();
    let leaver = leaves(leader, others[1]);
    let wanted = cluster.sim.nodes().filter(|id| Some(*id) != leaver);
    let join = Join {
        leader,
        voter: others[0],
        wanted: wanted.collect(),
    };
    join.request(&mut cluster.sim, leader);
    (cluster, join)
}

#[test]
fn adding_a_voter_survives_every_fault() {
    try_faults(&STAGES, |seed| Ok(start(seed, |_, _| None)));
}

#[test]
fn replacing_a_follower_survives_every_fault() {
    try_faults(&STAGES, |seed| {
        Ok(start(seed, |_, follower| Some(follower)))
    });
}

#[test]
fn replacing_the_leader_survives_every_fault() {
    try_faults(&STAGES, |seed| Ok(start(seed, |leader, _| Some(leader))));
}
