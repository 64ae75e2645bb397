//! Captures the view state for a link, and restores it when the link is opened. Links are
//! untrusted, so anything that does not exist in the run is ignored.

use otterkeeper_sim::base::id::NodeId;

use crate::state::Model;
use crate::view_state::{Selection, Tab, ViewState};

impl Model {
    /// What the page shows at this moment.
    pub fn view_state(&self) -> ViewState {
        ViewState {
            // A shared run has no lesson.
            tab: Some(self.ui.tab).filter(|tab| self.ui.more && *tab != Tab::Lesson),
            selection: self.focus.selection,
            at: Some(self.console.at),
            client: self.console.client,
            diagram: Some(self.diagram.open),
            is_tree: self.shows_tree(),
            branch: self.run.current().name.clone(),
        }
    }

    /// Restores a link's view state, as far as it exists in the run.
    pub(crate) fn show_as(&mut self, state: &ViewState) {
        let nodes = 1..=u64::from(self.run.nodes);
        let node = |id: &NodeId| nodes.contains(&id.0);
        let exists = |selection: &Selection| match selection {
            Selection::Node(id) => node(id),
            // The causes and effects of a message are shown after its end too.
            Selection::Message(id) => {
                self.cluster().packet(*id).is_some() || self.trace_of(*id).is_some()
            }
            Selection::Link(from, to) => from != to && node(from) && node(to),
        };
        self.focus.selection = state.selection.filter(exists);
        let client = state.client;
        let client = client.and_then(|id| self.sim().clients().find(|view| view.id == id));
        if let Some(client) = client {
            (self.console.client, self.console.repeat) = (Some(client.id), client.repeat);
        }
        self.console.at = state.at.filter(node).unwrap_or(self.console.at);
        let tab = state.tab.filter(|tab| *tab != Tab::Lesson);
        self.ui.more |= tab.is_some();
        self.ui.tab = tab.unwrap_or(self.ui.tab);
        self.diagram.open = state.diagram.unwrap_or(self.diagram.open);
        if let Some(name) = &state.branch {
            self.name_branch(self.run.branch, name);
        }
    }
}
