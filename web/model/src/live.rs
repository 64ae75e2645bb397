//! What the model knows of the real cluster whose server gives this page: what its members report, what the visitor looks
//! at, and what is to be done to it. The page's `live` module talks to the server.

pub(crate) mod json;
mod listing;
mod metrics;
mod operation;
mod report;
mod znodes;

use core::cell::Cell;

use otterkeeper_api::top::Order;

pub use self::json::{ApiError, Reply};
pub use self::listing::{Listing, UNKNOWN};
pub use self::metrics::{Chart, Metric, Metrics};
pub use self::operation::Operation;
pub use self::report::{Change, Member, Report, Reported, Settings, Waits};
pub use self::znodes::Znodes;
pub use self::znodes::ask::{Ask, Purpose, lineage};
pub use self::znodes::deletion::Deletion;
pub use self::znodes::dialog::Dialog;
pub use self::znodes::editor::{Editor, View};
pub use self::znodes::highlight::{changed_lines, tokens};
pub use self::znodes::link::{BROWSER, address};
pub use self::znodes::tree::{Node, Row, Tree};
pub use self::znodes::value::{HEX_LINE, Notation};
pub use self::znodes::watchers::Watchers;

/// What the side of the page shows of the real cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Side {
    /// The changes of leader, which a wide page shows all the time.
    Story,
    /// The table of all members, which a wide page shows all the time.
    Table,
    Members,
    Sessions,
    Watches,
    Metrics,
}

impl Side {
    pub const ALL: [Self; 6] = [
        Self::Story,
        Self::Table,
        Self::Members,
        Self::Sessions,
        Self::Watches,
        Self::Metrics,
    ];

    /// The key of its name, which is also its test id.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Story => "live-story",
            Self::Table => "live-table",
            Self::Members => "live-members",
            Self::Sessions => "live-sessions",
            Self::Watches => "live-watches",
            Self::Metrics => "live-figures",
        }
    }

    pub const fn is_narrow(self) -> bool {
        matches!(self, Self::Story | Self::Table)
    }

    /// What a narrow page shows in its sheet, as the style sheet names it.
    pub const fn sheet(self) -> &'static str {
        match self {
            Self::Story => "story",
            Self::Table => "logs",
            _ => "inspect",
        }
    }

    /// Where the server has the list that this side shows.
    pub const fn route(self) -> Option<&'static str> {
        match self {
            Self::Story | Self::Table | Self::Members | Self::Metrics => None,
            Self::Sessions => Some("sessions"),
            Self::Watches => Some("watches"),
        }
    }
}

pub struct Live {
    /// Whether the real cluster is shown, and not the playground.
    pub shown: bool,
    pub cluster: Reported,
    /// Whether the server has stopped to report.
    pub is_lost: bool,
    pub side: Side,
    /// The server's replies for this side, page by page.
    pub pages: Vec<Reply<Listing>>,
    pub metrics: Metrics,
    /// What sessions and watches are filtered by: a path, a session or an address.
    pub filter: String,
    /// The rate by which sessions are sorted; `None` sorts them by ID.
    pub order: Option<Order>,
    pub znodes: Znodes,
    pub is_unlocked: bool,
    /// The token of the servers' administrators, if they have one.
    pub token: String,
    /// What the visitor is about to do, and has not confirmed yet.
    pub planned: Option<Operation>,
    /// How the last change went.
    pub outcome: Option<Reply<()>>,
    /// The address of what was drawn last.
    place: Cell<String>,
}

impl Default for Live {
    fn default() -> Self {
        Self {
            shown: true,
            cluster: Reported::default(),
            is_lost: false,
            side: Side::Members,
            pages: Vec::new(),
            metrics: Metrics::default(),
            filter: String::new(),
            order: None,
            znodes: Znodes::default(),
            is_unlocked: false,
            token: String::new(),
            planned: None,
            outcome: None,
            place: Cell::default(),
        }
    }
}

impl Live {
    /// Whether the real cluster is drawn again at the same address. Its reports come at any moment, and must not write that
    /// address over one that the visitor has just gone to and whose `hashchange` is still to come.
    pub fn stays_at(&self, place: String) -> bool {
        self.place.replace(place.clone()) == place
    }
}
