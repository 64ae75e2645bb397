//! The nodes and clients that a lesson's texts can name. Which node leads, or which client holds a
//! lock, differs from run to run.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::scenario::{Order, Step};
use otterkeeper_sim::sim::{EventDetail, SimAction, SimEvent};

use crate::state::Model;
use crate::state::weight;
use crate::wording::client_name;

/// The arguments that stand for a node, and those that stand for a client.
const NODE_NAMES: [&str; 6] = [
    "leader",
    "follower",
    "behind",
    "candidate",
    "node",
    "target",
];
const CLIENT_NAMES: [&str; 5] = ["holder", "waiter", "idler", "awake", "asleep"];
/// The placeholder for a node or client that does not exist because the visitor has left the
/// lesson's path.
pub(super) const NOBODY: &str = "\u{2026}";

impl Model {
    /// The arguments of a step's texts at this moment. Roles mean what they mean in a script, so a
    /// button names the very node or client that it acts on.
    pub(super) fn names(&self, step: &Step) -> Vec<(&'static str, String)> {
        let path = step.actions.iter().find_map(|order| match order {
            Order::Do(line) => line.split(' ').find(|word| word.starts_with('/')),
            _ => None,
        });
        let client = |role: &str| match self.meant(&format!("{role} {} kill", path?))[..] {
            [SimAction::KillClient(client)] => Some(client_name(client)),
            _ => None,
        };
        let nodes = NODE_NAMES.map(|name| (name, self.named(name).map(|id| id.to_string())));
        let clients = CLIENT_NAMES.map(|name| (name, client(name)));
        let all = nodes.into_iter().chain(clients);
        all.map(|(name, who)| (name, who.unwrap_or_else(|| NOBODY.into())))
            .collect()
    }

    /// `node` did the last notable thing, and `target` is the last node that something was done to.
    fn named(&self, name: &str) -> Option<NodeId> {
        let mut events = self.run.journal().iter().rev();
        let mut done = self.run.interventions().iter().rev();
        let is_candidate = |id: &NodeId| {
            let node = self.sim().node(*id);
            node.is_some_and(|node| node.role() == Role::Candidate)
        };
        match name {
            "candidate" => self.sim().nodes().find(is_candidate),
            "node" => events.find_map(|event| actor(event)),
            "target" => done.find_map(|one| target(&one.intervention)),
            role => self.meant(&format!("kill {role}")).first().and_then(target),
        }
    }
}

fn actor(event: &SimEvent) -> Option<NodeId> {
    match event.what {
        EventDetail::Note { node, .. } if weight(&event.what) > 0 => Some(node),
        _ => None,
    }
}

/// The node that an intervention takes out of service.
pub(super) const fn target(intervention: &SimAction) -> Option<NodeId> {
    match intervention {
        SimAction::Kill(id)
        | SimAction::Pause(id)
        | SimAction::Isolate(id)
        | SimAction::Wipe(id) => Some(*id),
        _ => None,
    }
}
