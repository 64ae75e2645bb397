//! What the panels on the right show: which calls, which values, which part of the tree. None of it
//! is part of the run.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;

use otterkeeper_sim::raft::note::Note as RaftNote;
use otterkeeper_sim::service::tree::Tree;
use otterkeeper_sim::sim::ClientId;

use crate::derived::rows;
use crate::state::{Model, Panel, raft_note};

/// The tree of a node as it was at a moment. A clone of a tree shares what has not changed.
pub struct HeldTree {
    pub tree: Tree,
    pub node: NodeId,
    pub applied: u64,
    pub at: Span,
    branch: usize,
    event: u64,
}

#[derive(Default)]
pub struct Panels {
    /// How many seconds of the call history are shown; 0 for all.
    pub window: u32,
    pub callers_hidden: Vec<ClientId>,
    /// Bit mask of the hidden kinds of calls.
    pub kinds_hidden: u8,
    /// Bit mask of the values in the node table whose visibility differs from the default.
    pub values_turned: u32,
    /// The value below each node on the stage, counted from 1; 0 for none.
    pub value_on_stage: usize,
    pub znode: String,
    /// The text that shown paths contain.
    pub path_search: String,
    /// The first row of the tree that is shown.
    pub tree_from: usize,
    pub held: Option<HeldTree>,
    /// The znode whose deletion waits for a confirmation.
    pub delete_asked: Option<String>,
}

impl Panels {
    /// Prepares for another run. Choices about the tree and the clients of the old one mean nothing
    /// there.
    pub(crate) fn renew(&mut self) {
        *self = Self {
            window: self.window,
            kinds_hidden: self.kinds_hidden,
            values_turned: self.values_turned,
            value_on_stage: self.value_on_stage,
            znode: "/".to_owned(),
            ..Self::default()
        };
    }
}

impl Model {
    pub(crate) fn update_panel(&mut self, action: Panel) {
        let panels = &mut self.panels;
        match action {
            Panel::Window(seconds) => panels.window = seconds,
            Panel::ToggleCaller(client) => {
                let hidden = &mut panels.callers_hidden;
                let before = hidden.len();
                hidden.retain(|one| *one != client);
                if hidden.len() == before {
                    hidden.push(client);
                }
            }
            Panel::ToggleKind(place) => panels.kinds_hidden ^= 1 << (place & 7),
            Panel::ToggleValue(place) => panels.values_turned ^= 1 << (place & 31),
            Panel::ValueOnStage(place) => panels.value_on_stage = place,
            Panel::Znode(path) => panels.znode = path,
            Panel::FindPath(text) => (panels.path_search, panels.tree_from) = (text, 0),
            Panel::TreeFrom(row) => panels.tree_from = row,
            Panel::ToggleHold => {
                let held = self.held().is_none().then(|| self.hold());
                self.panels.held = held.flatten();
            }
            Panel::AskDelete(path) => panels.delete_asked = path,
            Panel::Reveal(path) => self.reveal(path),
        }
    }

    fn hold(&self) -> Option<HeldTree> {
        let view = self.sim().node(self.console.at)?;
        Some(HeldTree {
            tree: view.machine().tree().clone(),
            node: self.console.at,
            applied: view.applied().0,
            at: self.run.now(),
            branch: self.run.branch,
            event: self.sim().events(),
        })
    }

    /// The held tree, if its node is shown and the present moment comes after that of the tree.
    pub fn held(&self) -> Option<&HeldTree> {
        let held = self.panels.held.as_ref()?;
        let mut branch = self.run.branch;
        while branch != held.branch {
            let fork = self.run.branches[branch].fork?;
            branch = fork.branch;
            if fork.event < held.event {
                return None;
            }
        }
        (held.node == self.console.at && held.event <= self.sim().events()).then_some(held)
    }

    /// The commit index that a node had reported so long ago.
    pub fn committed_before(&self, node: NodeId, ago: Span) -> u64 {
        let edge = self.sim().now().0.saturating_sub(ago.0);
        let events = self.run.journal().iter().rev();
        let mut before = events.skip_while(|event| edge < event.time.0);
        let found = before.find_map(|event| match raft_note(&event.what)? {
            (of, RaftNote::Committed { index }) if of == node => Some(index.0),
            _ => None,
        });
        found.unwrap_or(0)
    }

    /// Shows the page of the present tree with a znode, or with the closest parent that is left.
    fn reveal(&mut self, mut path: String) {
        self.panels.held = None;
        let Some(view) = self.sim().node(self.console.at) else {
            return;
        };
        let tree = view.machine().tree();
        while tree.get(&path).is_none() && path.len() > 1 {
            path.truncate(path.rfind('/').unwrap_or(0).max(1));
        }
        let row = rows::place(tree, &path) / rows::SHOWN * rows::SHOWN;
        let panels = &mut self.panels;
        (panels.path_search, panels.tree_from) = (String::new(), row);
        panels.znode = path;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use crate::state::{Client, Intervene, Timeline, Travel};

    #[test]
    fn a_held_tree_rests_before_its_moment_and_at_other_nodes() {
        let mut model = Model::new(3, 42, Lang::En);
        model.seek(Span::from_ms(1_500));
        model.console.at = NodeId(1);
        model.type_in("create /held 1");
        model.seek(Span::from_ms(2_500));
        model.update(Panel::ToggleHold);
        let changes = |model: &Model| -> Option<Vec<String>> {
            let view = model.sim().node(NodeId(1))?;
            Some(rows::changed(&model.held()?.tree, view.machine().tree()))
        };
        assert_eq!(changes(&model), Some(Vec::new()));
        model.type_in("set /held 2");
        model.seek(Span::from_ms(4_500));
        assert_eq!(changes(&model), Some(vec!["/held".to_owned()]));
        assert!(model.committed_before(NodeId(1), Span::from_ms(1_000)) > 0);
        model.seek(Span::from_ms(2_000));
        assert!(model.held().is_none(), "there it is not held yet");
        // A branch that forks before the held moment does not show the held tree, one that forks
        // after it does.
        model.update(Intervene::Loss(1));
        model.seek(Span::from_ms(4_500));
        assert!(model.held().is_none());
        model.update(Timeline::Switch(0));
        model.update(Travel::To(Span::from_ms(3_000)));
        assert!(model.held().is_some());
        model.update(Intervene::Loss(1));
        assert!(model.run.branch > 1 && model.held().is_some());
        model.update(Client::At(NodeId(2)));
        assert!(model.held().is_none());
        model.update(Client::At(NodeId(1)));
        assert!(model.held().is_some());
        // A deleted znode is revealed at its closest parent.
        model.update(Panel::Reveal("/held/none/below".to_owned()));
        assert!(model.held().is_none());
        assert_eq!(model.panels.znode, "/held");
    }
}
