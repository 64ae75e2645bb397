//! Judges the page's claims. It reads them from the model, and every fact from the simulator.

use otterkeeper_sim::base::id::{Index, LogId, NodeId};
use otterkeeper_sim::config::Flaw;
use otterkeeper_sim::node::View;
use otterkeeper_sim::raft::message::{Entry, Payload};
use otterkeeper_sim::recipe::{RecipeKind, RecipeStatus};
use otterkeeper_sim::request::{Error, Op, Request};
use otterkeeper_sim::scenario::holds;
use otterkeeper_sim::sim::{Call, CallEnd, Sim, SimAction};

use crate::state::{Cell, Column, EntryStatus, LogRow, Model, Outcome, Tie};

pub(super) struct Truth<'a> {
    pub(super) model: &'a Model,
    pub(super) sim: &'a Sim,
    /// The same cluster with its dead nodes restarted, so that their logs can be read.
    pub(super) revived: Sim,
    found: Vec<(String, String)>,
}

impl<'a> Truth<'a> {
    pub(super) fn of(model: &'a Model) -> Self {
        let (sim, mut revived) = (model.sim(), model.sim().clone());
        for id in sim.nodes().filter(|id| sim.node(*id).is_none()) {
            revived.intervene(&SimAction::Restart(id));
        }
        Self {
            model,
            sim,
            revived,
            found: Vec::new(),
        }
    }

    /// The kind and the words of each claim that does not hold.
    pub(super) fn false_claims(mut self) -> Vec<(String, String)> {
        let (model, planted) = (self.model, self.sim.settings().planted);
        let lesson = model.course.lesson.as_ref();
        let is_classic = model.run.lesson.is_none() && planted == Some(Flaw::NoPreVote);
        let is_plain_raft =
            is_classic || lesson.is_some_and(|progress| progress.lesson.name == "roles");
        self.check(
            is_plain_raft || model.planted() == planted,
            "a planted bug is concealed",
            "",
        );
        if !model.course.learning {
            self.check_headline();
        }
        self.check_islands();
        // With a planted bug there may be no single committed log to compare with.
        if planted.is_none() || is_plain_raft {
            let table = model.log_table();
            for row in &table.rows {
                self.check_row(row);
                self.check_columns(row, &table.columns);
            }
            self.check_calls();
        }
        if model.shows_tree() {
            self.check_tree();
        }
        self.found
    }

    pub(super) fn check(&mut self, is_true: bool, kind: &str, claim: impl core::fmt::Debug) {
        if !is_true {
            self.found.push((kind.to_owned(), format!("{claim:?}")));
        }
    }

    /// Evaluates a condition in the core's script language.
    pub(super) fn holds(&self, condition: &str) -> bool {
        holds(self.sim, &Vec::from_iter(condition.split(' '))).unwrap_or(false)
    }

    fn votes(&self, id: NodeId) -> bool {
        !self.sim.is_paused(id)
            && self
                .sim
                .node(id)
                .is_some_and(|node| node.is_voter() && !node.is_halted())
    }

    /// How many voters exchange messages with a node, itself included.
    pub(super) fn reach(&self, id: NodeId) -> usize {
        let talks =
            |other| id == other || self.sim.link(id, other).up && self.sim.link(other, id).up;
        self.sim
            .nodes()
            .filter(|other| self.votes(id) && self.votes(*other) && talks(*other))
            .count()
    }

    pub(super) fn has_majority(&self, id: NodeId) -> bool {
        2 * self.reach(id) > self.sim.nodes().count()
    }

    fn logs(&self) -> impl Iterator<Item = View<'_>> {
        self.revived.nodes().filter_map(|id| self.revived.node(id))
    }

    /// By Leader Completeness, the most up-to-date log has every committed entry.
    pub(super) fn is_committed(&self, id: LogId) -> bool {
        let best = self.logs().max_by_key(View::last).unwrap();
        id.index <= self.sim.committed() && best.entry(id.index).is_none_or(|entry| entry.id == id)
    }

    pub(super) fn copies(&self, id: LogId) -> u64 {
        let has = |log: &View<'_>| {
            log.entry(id.index)
                .map_or(self.is_committed(id), |entry| entry.id == id)
        };
        let is_stored = |log: &View<'_>| log.durable() >= id.index;
        self.logs().filter(is_stored).filter(has).count() as u64
    }

    /// The newest entry in a node's log that has this value in its bytes.
    pub(super) fn entry_with(&self, node: NodeId, value: &str) -> Option<&Entry> {
        self.entries_with(node, value).pop()
    }

    pub(super) fn entries_with(&self, node: NodeId, value: &str) -> Vec<&Entry> {
        let log = self.revived.node(node).into_iter();
        let entries = log.flat_map(|log| {
            (1..=log.last().index.0).filter_map(move |index| log.entry(Index(index)))
        });
        entries.filter(|entry| carries(entry, value)).collect()
    }

    /// The calls that write the otters' znode, with their values.
    pub(super) fn writes(&self) -> impl Iterator<Item = (&'a Call, &'a str)> + use<'a> {
        let sim = self.sim;
        let calls = sim.callers().flat_map(move |id| sim.history(id));
        calls.filter_map(|call| Some((call, value_of(call)?)))
    }

    fn check_islands(&mut self) {
        let islands = self.model.islands();
        for island in islands.iter().filter(|_| islands.len() > 1) {
            let mut others = self.sim.nodes().filter(|id| !island.contains(id));
            let is_apart = others.all(|to| island.iter().all(|from| !self.sim.link(*from, to).up));
            self.check(is_apart, "an island is connected", island);
            let label = self.model.island_label(island);
            let up = island.iter().filter(|id| self.votes(**id)).count();
            self.check(label.up == up, "an island is miscounted", island);
            let can_commit = island.iter().any(|id| self.has_majority(*id));
            let cheats = self.sim.settings().planted == Some(Flaw::CommitsAlone)
                && island
                    .iter()
                    .any(|id| self.votes(*id) && self.holds(&format!("role {id} leader")));
            let meaning = self.model.words.get(label.meaning);
            let is_true = match meaning.as_str() {
                "can elect a leader and commit" => can_commit,
                "too few to elect or commit" => !can_commit && !cheats,
                "commits anyway: the planted bug" => !can_commit && cheats,
                "but some of its links are cut" => island
                    .iter()
                    .any(|id| self.votes(*id) && self.reach(*id) < up),
                _ => false,
            };
            self.check(is_true, "an island is mislabelled", meaning);
        }
    }

    fn check_columns(&mut self, row: &LogRow, columns: &[Column]) {
        let mut next = 1;
        for (cell, column) in row.cells.iter().zip(columns) {
            self.check(column.first == next, "the log has a hole", columns);
            next = column.last + 1;
            if let Cell::Entry(id, ..) = cell {
                let is_within = (column.first..next).contains(&id.index.0);
                self.check(is_within, "an entry has another index", cell);
            }
        }
        let end = self.sim.node(row.node).map(|node| node.last().index.0);
        self.check(end < Some(next), "the log ends early", columns);
        let marked = row.edge.map(|place| match row.cells[place] {
            Cell::Entry(id, ..) => id.index,
            _ => Index(columns[place].first),
        });
        self.check(
            marked <= Some(self.sim.committed()),
            "the commit mark is ahead",
            marked,
        );
    }

    fn check_row(&mut self, row: &LogRow) {
        let node = self.sim.node(row.node);
        let znode = node.and_then(|node| node.machine().tree().get("/otter"));
        let held =
            znode.and_then(|znode| Some(String::from_utf8_lossy(znode.data()?).into_owned()));
        self.check(
            self.model.held_by(row.node) == held,
            "an otter holds another value",
            &held,
        );
        let changed = znode.map_or(Index(0), |znode| znode.stat().mzxid);
        for cell in &row.cells {
            let Cell::Entry(id, label, status) = cell else {
                continue;
            };
            let entry = self
                .revived
                .node(row.node)
                .and_then(|node| node.entry(id.index).cloned());
            let entry = entry.filter(|entry| entry.id == *id);
            let value = label.split_once("/otter ").map(|(_, value)| value);
            let is_there =
                entry.is_some_and(|entry| value.is_none_or(|value| carries(&entry, value)));
            self.check(
                is_there != (*status == EntryStatus::Discarded),
                "a log has another entry",
                cell,
            );
            match status {
                EntryStatus::Committed | EntryStatus::Failed => {
                    self.check(self.is_committed(*id), "an entry is not committed", cell);
                }
                EntryStatus::Open | EntryStatus::Unsynced => {
                    let is_open = node.is_none_or(|node| node.commit() < id.index);
                    self.check(is_open, "an entry is committed", cell);
                }
                EntryStatus::Discarded => continue,
            }
            // The otter holds the value of the last applied write that took effect.
            if value.is_some()
                && id.index >= changed
                && node.is_some_and(|node| node.applied() >= id.index)
            {
                let is_true = (*status == EntryStatus::Failed) == (id.index > changed);
                self.check(is_true, "a log contradicts its otter", (cell, &held));
            }
        }
        if let Some((copies, _)) = &row.caption {
            let facts = (self.copies(copies.id), self.is_committed(copies.id));
            self.check(
                (copies.count, copies.is_committed) == facts,
                "a caption is wrong",
                copies,
            );
        }
    }

    fn check_calls(&mut self) {
        for guest in self.model.guests() {
            let Some(report) = self.model.call_report(guest) else {
                continue;
            };
            let Some(value) = report
                .call
                .strip_prefix("set ")
                .filter(|value| !value.contains('/'))
            else {
                continue;
            };
            let shown = (&report.call, &report.verdict, &report.detail);
            let call = self
                .sim
                .history(guest.id)
                .filter(|call| value_of(call) == Some(value))
                .last();
            let is_true = match (&report.outcome, call.and_then(|call| call.end.as_ref())) {
                (Outcome::Accepted, Some(CallEnd::Returned { reply, .. })) => reply.result.is_ok(),
                (Outcome::Refused(_), Some(CallEnd::Returned { reply, .. })) => {
                    reply.result.is_err()
                }
                (Outcome::Unknown, Some(CallEnd::Unknown { .. })) => true,
                (Outcome::Unknown, _) => self.holds(&format!("gone client-{}", guest.id.0)),
                (Outcome::Waiting, _) => self.holds(&format!("unanswered client-{}", guest.id.0)),
                _ => false,
            };
            self.check(is_true, "a card has another outcome", shown);
            let is_own_fault = matches!(
                report.outcome,
                Outcome::Refused(Error::NodeExists | Error::NoNode)
            );
            let is_of_button = self.model.run.lesson.is_none() && value != "never";
            self.check(
                !(is_own_fault && is_of_button),
                "the Write button fails",
                shown,
            );
            if report.detail == "committed anyway" {
                let mut entries = self.sim.nodes().flat_map(|id| self.entries_with(id, value));
                let is_true = entries.any(|entry| self.is_committed(entry.id));
                self.check(is_true, "a card's write is not committed", shown);
            }
            if let Some(count) = numbers(&report.detail).first() {
                // A log can have the value twice, and then the reply tells which entry counts.
                let entry = match call.and_then(|call| call.end.as_ref()) {
                    Some(CallEnd::Returned { zxid, .. }) if report.outcome == Outcome::Accepted => {
                        self.revived
                            .node(guest.home)
                            .and_then(|node| node.entry(*zxid))
                    }
                    _ => self.entry_with(guest.home, value),
                };
                let copies = entry.map(|entry| self.copies(entry.id));
                self.check(copies == Some(*count), "a card miscounts the copies", shown);
            }
        }
    }

    fn check_tree(&mut self) {
        let (model, sim) = (self.model, self.sim);
        let Some(node) = sim
            .nodes()
            .filter_map(|id| sim.node(id))
            .max_by_key(View::applied)
        else {
            return;
        };
        let (layout, guests) = model.tree_layout();
        let client = |id| sim.clients().find(|client| client.id == id);
        for guest in &guests {
            let (card, view) = (model.card(*guest), client(guest.id));
            let shown = (&card.title, &card.doing, &card.session);
            let has = |wanted| {
                let mut all = sim.statuses(guest.id);
                all.any(|(kind, _, status)| {
                    kind == wanted && matches!(status, RecipeStatus::Holding { .. })
                })
            };
            self.check(
                guest.is_gone == view.is_none(),
                "a client is not killed",
                shown,
            );
            self.check(
                card.token.is_some() == (view.is_some() && has(RecipeKind::Lock)),
                "a padlock is wrong",
                shown,
            );
            self.check(
                card.is_master
                    || !(has(RecipeKind::Election) && view.is_some_and(|view| view.attached)),
                "a master is unmarked",
                shown,
            );
            let lives = view.is_some_and(|view| {
                node.machine().session(view.session).is_some() || node.applied().0 < view.session.0
            });
            self.check(
                !(card.has_expired && lives),
                "a session has not expired",
                shown,
            );
        }
        for thread in model.threads(&layout, &guests) {
            let owner = node
                .machine()
                .tree()
                .get(&thread.path)
                .map(|znode| znode.stat().ephemeral_owner);
            let is_true = match thread.tie {
                Tie::Owns => {
                    client(thread.client).is_none_or(|client| Some(client.session) == owner)
                }
                Tie::Snapped => owner.is_none(),
                Tie::Watches | Tie::Rings => {
                    client(thread.client).is_some()
                        && (sim
                            .watches(thread.client)
                            .any(|watch| watch.0 == thread.path)
                            || sim.statuses(thread.client).any(|status| {
                                matches!(
                                    status.0,
                                    RecipeKind::Reader | RecipeKind::Group | RecipeKind::Consumer
                                ) && status.1 == thread.path
                            }))
                }
                // The simulator keeps no notifications. The lessons' statements cover them.
                Tie::Notified => continue,
            };
            self.check(is_true, "a thread is wrong", (thread.tie, thread.path));
        }
    }
}

fn carries(entry: &Entry, value: &str) -> bool {
    let Payload::Command(bytes) = &entry.payload else {
        return false;
    };
    bytes
        .windows(value.len())
        .any(|window| window == value.as_bytes())
}

fn value_of(call: &Call) -> Option<&str> {
    let Request::Write(Op::Create { path, data, .. } | Op::SetData { path, data, .. }) =
        &call.request
    else {
        return None;
    };
    str::from_utf8(data.as_ref().filter(|_| path == "/otter")?).ok()
}

pub(super) fn numbers(text: &str) -> Vec<u64> {
    let words = text.split(|letter: char| !letter.is_ascii_digit());
    words.filter_map(|word| word.parse().ok()).collect()
}
