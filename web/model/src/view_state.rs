//! The view state of a run: the open tab, the selection, and what a link stores of them.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::sim::{ClientId, FlightId};
use strum::VariantArray;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Selection {
    Node(NodeId),
    Message(FlightId),
    /// One direction of a link: from, to.
    Link(NodeId, NodeId),
}

/// The tabs of the right-hand panel, or of the sheet on a narrow screen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, VariantArray)]
pub enum Tab {
    Lesson,
    Story,
    #[default]
    Inspect,
    Znodes,
    Clients,
    History,
    Logs,
    Runs,
    Network,
}

impl Tab {
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The tab's key without the `tab-` prefix.
    pub fn name(self) -> &'static str {
        self.key().trim_start_matches("tab-")
    }

    /// The translation key of the tab's name, which is also the ID of its button.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Lesson => "tab-lesson",
            Self::Story => "tab-story",
            Self::Inspect => "tab-inspect",
            Self::Znodes => "tab-znodes",
            Self::Clients => "tab-clients",
            Self::History => "tab-history",
            Self::Logs => "tab-logs",
            Self::Runs => "tab-runs",
            Self::Network => "tab-network",
        }
    }

    pub fn called(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|tab| tab.name() == name)
    }

    /// Whether it is a tab on a narrow screen only; a wide one shows it all the time.
    pub const fn is_narrow(self) -> bool {
        matches!(
            self,
            Self::Lesson | Self::Story | Self::Logs | Self::Network
        )
    }
}

/// What is shown of a run. `None` leaves the page as it is.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct ViewState {
    pub tab: Option<Tab>,
    pub selection: Option<Selection>,
    /// The node whose data tree is shown.
    pub at: Option<NodeId>,
    pub client: Option<ClientId>,
    pub diagram: Option<bool>,
    /// Whether the stage shows the tree, and not the raft.
    pub is_tree: bool,
    pub branch: Option<String>,
}
