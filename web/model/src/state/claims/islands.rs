//! What each side of a split can do.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::config::Flaw;
use otterkeeper_sim::raft::note::Role;

use crate::state::observed::majority::reached_by;
use crate::state::{Model, votes};

pub struct IslandLabel {
    /// The keys of its name, and of the line below.
    pub name: &'static str,
    pub meaning: &'static str,
    /// The island's voters that run, and all voters.
    pub up: usize,
    pub all: usize,
}

impl Model {
    pub fn island_label(&self, island: &[NodeId]) -> IslandLabel {
        let (cluster, all) = (self.cluster(), self.voters().len());
        let voters = || island.iter().copied().filter(|id| votes(cluster, *id));
        let up = voters().count();
        // With links cut inside, the only node that reaches a majority may be unable to win.
        let is_intact = voters().all(|id| reached_by(cluster, id).len() == up);
        let is_led = voters().any(|id| self.leader() == Some(id) && self.reaches_majority(id));
        let (name, meaning) = if 2 * up > all {
            let meaning = if is_intact || is_led {
                "island-majority-can"
            } else {
                "island-majority-torn"
            };
            ("island-majority", meaning)
        } else if island.iter().any(|id| self.commits_alone(*id)) {
            ("island-minority", "island-minority-cheats")
        } else {
            ("island-minority", "island-minority-cannot")
        };
        IslandLabel {
            name,
            meaning,
            up,
            all,
        }
    }

    /// Whether a node leads without a majority, and the planted bug lets it commit nonetheless.
    pub fn commits_alone(&self, id: NodeId) -> bool {
        self.planted() == Some(Flaw::CommitsAlone)
            && self
                .cluster()
                .member(id)
                .is_some_and(|member| member.role == Role::Leader)
            && !self.cluster().is_paused(id)
            && !self.reaches_majority(id)
    }
}
