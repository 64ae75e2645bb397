//! What the model knows of the real cluster whose server serves this page: what its members report,
//! what the visitor looks at, and which operations are pending. The page's `live` module talks to
//! the server.

pub(crate) mod json;
mod listing;
mod login;
mod metrics;
mod operation;
mod report;
mod znodes;

use core::cell::Cell;

use otterkeeper_api::doctor::Finding;
use otterkeeper_api::top::Order;
use strum::VariantArray;

pub use self::json::{ApiError, Reply};
pub use self::listing::{Listing, UNKNOWN, filter_parameter};
pub use self::login::{Credentials, Login, SignIn};
pub use self::metrics::{Chart, Metric, Metrics};
pub use self::operation::{Operation, Task};
pub use self::report::{Change, Member, Report, Reported, Settings, Waits};
pub use self::znodes::Znodes;
pub use self::znodes::ask::{Ask, Purpose, lineage};
pub use self::znodes::chosen::Contender;
pub use self::znodes::deletion::Deletion;
pub use self::znodes::dialog::Dialog;
pub use self::znodes::editor::{Editor, View};
pub use self::znodes::highlight::{changed_lines, tokens};
pub use self::znodes::link::{BROWSER, address};
pub use self::znodes::refusal::Refusal;
pub use self::znodes::tree::{Node, Row, Tree};
pub use self::znodes::value::{HEX_LINE, Notation};
pub use self::znodes::watchers::Watchers;

/// What the side of the page shows of the real cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, VariantArray)]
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
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The translation key of its name, which is also its test ID.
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

    /// The API route of the list that this side panel shows.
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
    /// Why the server's reports have stopped.
    pub silence: Option<ApiError>,
    /// When the last report came, by the visitor's clock.
    pub heard_ms: Option<u64>,
    /// What `doctor` finds.
    pub findings: Option<Reply<Vec<Finding>>>,
    /// The number of reports until the findings are next requested; `None` while that request is in
    /// flight.
    pub findings_due: Option<u32>,
    pub side: Side,
    /// The server's replies for this side, page by page.
    pub pages: Vec<Reply<Listing>>,
    /// When the first page arrived, by the visitor's clock.
    pub listed_ms: u64,
    pub metrics: Metrics,
    /// What sessions and watches are filtered by: a path, a session or an address.
    pub filter: String,
    /// The rate by which sessions are sorted; `None` sorts them by ID.
    pub order: Option<Order>,
    pub znodes: Znodes,
    pub login: Login,
    /// What the visitor is about to do, and has not confirmed yet.
    pub planned: Option<Operation>,
    /// The translation key of the add-member form's validation error.
    pub form_error: Option<&'static str>,
    /// The operations that are running, and the results that are still shown.
    pub tasks: Vec<Task>,
    /// The address of what was drawn last.
    place: Cell<String>,
}

impl Default for Live {
    fn default() -> Self {
        Self {
            shown: true,
            cluster: Reported::default(),
            silence: None,
            heard_ms: None,
            findings: None,
            findings_due: Some(0),
            listed_ms: 0,
            side: Side::Members,
            pages: Vec::new(),
            metrics: Metrics::default(),
            filter: String::new(),
            order: None,
            znodes: Znodes::default(),
            login: Login::default(),
            planned: None,
            form_error: None,
            tasks: Vec::new(),
            place: Cell::default(),
        }
    }
}

impl Live {
    /// Asks the visitor to confirm an operation.
    pub fn plan(&mut self, operation: Operation) {
        self.forget_successes();
        self.planned = Some(operation);
    }

    pub fn forget_results(&mut self) {
        self.form_error = None;
        self.tasks.retain(|task| task.result.is_none());
    }

    /// Drops the results of successful operations. A recording's result stays, because it lists
    /// what is missing.
    pub fn forget_successes(&mut self) {
        self.form_error = None;
        self.tasks.retain(|task| {
            !matches!(task.result, Some(Ok(_))) || task.operation == Operation::SaveRecording
        });
    }

    /// Notes that an operation has started. False if the same one is still running.
    pub fn start(&mut self, operation: &Operation) -> bool {
        let name = (operation.key(), operation.subject());
        self.tasks.retain(|task| {
            task.result.is_none() || (task.operation.key(), task.operation.subject()) != name
        });
        let is_new = self.tasks.iter().all(|task| task.operation != *operation);
        if is_new {
            let (operation, result) = (operation.clone(), None);
            self.tasks.push(Task { operation, result });
        }
        is_new
    }

    pub fn finish(&mut self, operation: &Operation, result: Reply<String>) {
        let mut tasks = self.tasks.iter_mut();
        if let Some(task) = tasks.find(|task| task.operation == *operation) {
            task.result = Some(result);
        }
    }

    /// Whether to request the findings now. Called with each report of the cluster.
    pub fn wants_findings(&mut self) -> bool {
        let due = self.findings_due;
        self.findings_due = due.and_then(|reports| reports.checked_sub(1));
        due == Some(0)
    }

    /// Records the address being drawn, and returns whether it is unchanged. Reports can trigger a
    /// redraw at any moment, which must not overwrite an address that the visitor has just
    /// navigated to and whose `hashchange` event is still pending.
    pub fn stays_at(&self, place: String) -> bool {
        self.place.replace(place.clone()) == place
    }
}
