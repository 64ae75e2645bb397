//! Where the run comes from: the start of the visit, or a link.

use core::cell::Cell;

use otterkeeper_sim::request::{CreateMode, Op, Request};
use otterkeeper_sim::sim::{ClientId, Sim, SimAction};

use super::clients::writes::word;
use super::{Model, Run};
use crate::command::OTTER;

/// The client that writes the first value. It has the last letter, and leaves A to the visitor.
const WRITER: ClientId = ClientId(26);
/// The number of interventions that writing the first value takes.
pub(super) const OPENING: usize = 3;

thread_local! {
    static NEXT_ID: Cell<u64> = const { Cell::new(1) };
}

#[derive(Clone)]
pub struct Origin {
    /// Distinguishes the runs of one visit.
    pub id: u64,
    /// Whether the run belongs to a lesson or a challenge.
    pub(super) is_borrowed: bool,
    /// Whether this is the run that every visit begins with.
    pub is_first_run: bool,
    /// Whether the visitor has come back to it from the run that the address still names.
    pub has_returned: bool,
    /// The number of nodes and the seed of that run.
    pub(super) first_run: (u8, u64),
    /// What the sender of the link has written for its reader.
    pub note: Option<String>,
    /// The number of interventions in the link that this run was opened from.
    pub opened_with: Option<usize>,
    /// The address of a published page with the core that made the opened link.
    pub matching_page: Option<String>,
}

impl Origin {
    /// The run that every visit begins with.
    pub(super) const fn first(nodes: u8, seed: u64) -> Self {
        Self {
            id: 0,
            is_borrowed: false,
            is_first_run: true,
            has_returned: false,
            first_run: (nodes, seed),
            note: None,
            opened_with: None,
            matching_page: None,
        }
    }

    /// Forgets what belongs to the old run.
    pub(super) fn reset(&mut self) {
        (self.is_first_run, self.note, self.opened_with) = (false, None, None);
        (self.id, self.is_borrowed) = (NEXT_ID.replace(NEXT_ID.get() + 1), false);
    }
}

impl Model {
    /// Starts the run that every visit begins with. With all panels open, it shows the servers'
    /// Raft configuration during its first election. The first screen has a leader and a value
    /// instead.
    pub fn begin(&mut self) {
        let (nodes, seed) = self.origin.first_run;
        if self.ui.more && !self.ui.embedded {
            self.reset(Run::new(nodes, seed));
            self.run_to_first_election();
        } else {
            self.reset(Run::classic(nodes, seed));
            self.write_first_value();
        }
        self.origin.is_first_run = true;
        self.playback.start();
        self.after_change();
    }

    fn write_first_value(&mut self) {
        self.run_to_first(|sim| sim.leader().is_some());
        let Some(node) = self.leader() else { return };
        let client = WRITER;
        let value = Some(word(0).into_bytes().into());
        let request = Request::Write(Op::create(OTTER, value, CreateMode::Persistent));
        self.run.act(SimAction::OpenClient { client, node });
        self.run.act(SimAction::Client { client, request });
        self.run_to_first(|sim| sim.clients().all(|client| client.pending == 0));
        self.run.act(SimAction::CloseClient(client));
        let is_settled = |sim: &Sim| {
            let last = sim.node(node).map(|view| view.last().index);
            let has_all = |id| sim.node(id).map(|view| view.applied()) == last;
            sim.clients().next().is_none() && sim.nodes().all(has_all)
        };
        self.run_to_first(is_settled);
        self.run.take_lost();
    }
}
