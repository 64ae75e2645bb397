//! Which nodes reach each other.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::cluster_view::{ClusterView, MemberView, leader};
use otterkeeper_sim::raft::note::Role;

use crate::state::Model;

/// Whether one direction of a link is up, as far as the cluster's source knows.
pub fn is_up(cluster: &dyn ClusterView, from: NodeId, to: NodeId) -> bool {
    cluster.link(from, to).is_none_or(|link| link.up)
}

/// The groups of nodes between which no message passes in either direction, the largest first.
pub(crate) fn islands(cluster: &dyn ClusterView) -> Vec<Vec<NodeId>> {
    let mut islands: Vec<Vec<NodeId>> = Vec::new();
    for id in cluster.members() {
        let touches = |other: &NodeId| is_up(cluster, id, *other) || is_up(cluster, *other, id);
        let joined = islands.extract_if(.., |island| island.iter().any(touches));
        let mut island: Vec<NodeId> = joined.flatten().chain([id]).collect();
        island.sort_unstable();
        islands.push(island);
    }
    islands.sort_by_key(|island| (usize::MAX - island.len(), island[0]));
    islands
}

/// Whether a node runs and may vote.
pub fn votes(cluster: &dyn ClusterView, id: NodeId) -> bool {
    // A follower without an election timer has lost its disk, and may not vote until it is added
    // again.
    let may_vote = |member: MemberView| {
        !member.halted && (member.role == Role::Leader || member.election_timer.1 != Time::NEVER)
    };
    cluster.member(id).is_some_and(may_vote) && !cluster.is_paused(id)
}

/// The voters that count as connected: those that a working leader reaches, or else the most that
/// any voter does. Without a majority among them there can be no leader.
pub fn together(cluster: &dyn ClusterView) -> Vec<NodeId> {
    let members = cluster.members();
    if let Some(leader) = working_leader(cluster, members.len()) {
        return reached_by(cluster, leader);
    }
    let voters = members.into_iter().filter(|id| votes(cluster, *id));
    let groups = voters.map(|id| reached_by(cluster, id));
    groups.max_by_key(Vec::len).unwrap_or_default()
}

/// The newest leader, if it runs and reaches a majority of `all` voters.
pub(crate) fn working_leader(cluster: &dyn ClusterView, all: usize) -> Option<NodeId> {
    leader(cluster).filter(|id| !cluster.is_paused(*id) && 2 * reached_by(cluster, *id).len() > all)
}

/// The voters that a node reaches in both directions, itself included.
pub(crate) fn reached_by(cluster: &dyn ClusterView, id: NodeId) -> Vec<NodeId> {
    let mut voters = cluster.members();
    voters.retain(|&other| {
        let talks = passes(cluster, id, other) && passes(cluster, other, id);
        (other == id || talks) && votes(cluster, other)
    });
    voters
}

/// Whether messages get through in this direction.
pub(crate) fn passes(cluster: &dyn ClusterView, from: NodeId, to: NodeId) -> bool {
    let link = cluster.link(from, to);
    link.is_none_or(|link| link.up && !link.clogged)
}

impl Model {
    /// The nodes that count towards a majority, by the newest log. Removed nodes stay on the stage.
    pub fn voters(&self) -> Vec<NodeId> {
        let sim = self.sim();
        let newest = sim
            .nodes()
            .filter_map(|id| sim.node(id))
            .max_by_key(|node| node.last());
        match newest.map(|node| node.voters()) {
            Some(voters) if self.is_simulated() && !voters.is_empty() => voters.to_vec(),
            _ => self.cluster().members(),
        }
    }

    pub(crate) fn working_leader(&self) -> Option<NodeId> {
        working_leader(self.cluster(), self.voters().len())
    }

    pub(crate) fn reaches_majority(&self, id: NodeId) -> bool {
        2 * reached_by(self.cluster(), id).len() > self.voters().len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use crate::state::Intervene;

    #[test]
    fn only_voters_that_reach_each_other_are_a_majority() {
        let mut model = Model::new(5, 1, Lang::En);
        let mut count = |line: &str| {
            model.update(Intervene::Script(line.into()));
            (0..20).for_each(|_| {
                model.frame(100.0);
            });
            together(model.cluster()).len()
        };
        assert_eq!(count("run 1ms"), 5);
        assert_eq!(count("isolate 1"), 4);
        assert_eq!(count("split 1,2 3,4,5"), 3);
        assert_eq!(count("heal"), 5);
        assert_eq!(count("kill 2"), 4);
    }

    #[test]
    fn nodes_that_cannot_hear_the_leader_do_not_count_as_connected() {
        let mut model = Model::first_screen(5, 42);
        assert_eq!(model.leader(), Some(NodeId(3)));
        model.update(Intervene::Script("cut 3->4;cut 3->5".into()));
        assert_eq!(together(model.cluster()), [1, 2, 3].map(NodeId));
    }

    #[test]
    fn only_a_cut_in_both_directions_of_all_links_makes_islands() {
        let after = |lines: &str| {
            let mut model = Model::new(5, 1, Lang::En);
            model.update(Intervene::Script(lines.into()));
            let islands = islands(model.cluster()).into_iter();
            let names = islands.map(|island| island.iter().map(NodeId::to_string).collect());
            names.collect::<Vec<String>>().join("|")
        };
        assert_eq!(after("kill 2"), "12345");
        assert_eq!(after("split 1,4 2,3,5"), "235|14");
        assert_eq!(after("split 1,4 2,3,5;isolate 3"), "14|25|3");
        assert_eq!(after("split 1,2 4,5"), "12345", "3 is a bridge");
        assert_eq!(after("cut 1->2;cut 1->3;cut 1->4;cut 1->5"), "12345");
    }
}
