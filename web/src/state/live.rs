//! What the model knows of the real cluster whose server gives this page: what its members report, what the visitor looks
//! at, and what is to be done to it. `crate::live` talks to the server.

mod ask;
mod chosen;
mod dialog;
mod doomed;
mod editor;
mod figures;
mod highlight;
pub(crate) mod json;
mod link;
mod listing;
mod operation;
mod quota;
mod report;
mod search;
mod tree;
mod value;
mod watchers;
mod znodes;

use core::cell::Cell;

use gloo_timers::callback::Timeout;
use js_sys::Function;
use litemap::LiteMap;
use otterkeeper_core::client::Client;

pub(crate) use self::ask::{Ask, Purpose, lineage};
pub(crate) use self::dialog::Dialog;
pub(crate) use self::doomed::Doomed;
pub(crate) use self::editor::{Editor, View};
pub(crate) use self::figures::{Chart, Figure, Figures};
pub(crate) use self::highlight::{changed_lines, tokens};
use self::json::Reply;
pub(crate) use self::link::{BROWSER, address};
pub(crate) use self::listing::Listing;
pub(crate) use self::operation::Operation;
pub(crate) use self::report::{Change, Member, Report, Reported, Settings};
pub(crate) use self::tree::{Node, Row, Tree};
pub(crate) use self::value::{HEX_LINE, Notation};
pub(crate) use self::watchers::Watchers;
pub(crate) use self::znodes::Znodes;

/// What the side of the page shows of the real cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Side {
    /// The changes of leader, which a wide page shows all the time.
    Story,
    /// The table of all members, which a wide page shows all the time.
    Table,
    Members,
    Sessions,
    Watches,
    Figures,
}

impl Side {
    pub(crate) const ALL: [Self; 6] = [
        Self::Story,
        Self::Table,
        Self::Members,
        Self::Sessions,
        Self::Watches,
        Self::Figures,
    ];

    /// The key of its name, which is also its test id.
    pub(crate) const fn key(self) -> &'static str {
        match self {
            Self::Story => "live-story",
            Self::Table => "live-table",
            Self::Members => "live-members",
            Self::Sessions => "live-sessions",
            Self::Watches => "live-watches",
            Self::Figures => "live-figures",
        }
    }

    pub(crate) const fn is_narrow(self) -> bool {
        matches!(self, Self::Story | Self::Table)
    }

    /// What a narrow page shows in its sheet, as the style sheet names it.
    pub(crate) const fn sheet(self) -> &'static str {
        match self {
            Self::Story => "story",
            Self::Table => "logs",
            _ => "inspect",
        }
    }

    /// Where the server has the list that this side shows.
    pub(crate) const fn route(self) -> Option<&'static str> {
        match self {
            Self::Story | Self::Table | Self::Members | Self::Figures => None,
            Self::Sessions => Some("sessions"),
            Self::Watches => Some("watches"),
        }
    }
}

pub(crate) struct Live {
    /// Whether the real cluster is shown, and not the playground.
    pub(crate) shown: bool,
    pub(crate) cluster: Reported,
    /// Whether the server has stopped to report.
    pub(crate) is_lost: bool,
    pub(crate) side: Side,
    /// What the server has told for this side, page by page.
    pub(crate) told: Vec<Reply<Listing>>,
    pub(crate) figures: Figures,
    /// What sessions and watches are filtered by: a path, a session or an address.
    pub(crate) filter: String,
    pub(crate) znodes: Znodes,
    pub(crate) session: Option<Session>,
    /// Whether the visitor has allowed changes.
    pub(crate) is_unlocked: bool,
    /// The token of the servers' administrators, if they have one.
    pub(crate) token: String,
    /// What the visitor is about to do, and has not confirmed yet.
    pub(crate) planned: Option<Operation>,
    /// How the last change went, and whether it failed.
    pub(crate) outcome: Option<(String, bool)>,
    /// The address of what was drawn last.
    place: Cell<String>,
}

impl Live {
    pub(crate) fn new() -> Self {
        Self {
            shown: true,
            cluster: Reported::default(),
            is_lost: false,
            side: Side::Members,
            told: Vec::new(),
            figures: Figures::default(),
            filter: String::new(),
            znodes: Znodes::default(),
            session: None,
            is_unlocked: false,
            token: String::new(),
            planned: None,
            outcome: None,
            place: Cell::default(),
        }
    }

    /// Whether the real cluster is drawn again at the same address. Its reports come at any moment, and must not write that
    /// address over one that the visitor has just gone to and whose `hashchange` is still to come.
    pub(crate) fn stays_at(&self, place: String) -> bool {
        self.place.replace(place.clone()) == place
    }
}

/// A session, which begins when it is needed first.
pub(crate) struct Session {
    pub(crate) client: Client,
    /// Sends bytes on the present connection, and closes it without any.
    pub(crate) send: Option<Function>,
    pub(crate) calls: LiteMap<u64, Purpose>,
    pub(crate) last_call: u64,
    /// Rings at the client's deadline.
    pub(crate) alarm: Option<Timeout>,
}
