//! Selecting a part of the stage, and what follows from it.

use std::collections::BTreeSet;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::sim::{ClientId, FlightId, Packet};

use crate::state::{Model, is_heartbeat};
use crate::view_state::{Selection, Tab};

#[derive(Default)]
pub struct Focus {
    pub selection: Option<Selection>,
    /// Nodes that are selected beside the first one.
    pub others: BTreeSet<NodeId>,
    pub menu: Option<NodeId>,
    pub client_menu: Option<ClientId>,
    /// The selected message, also after its end.
    pub message: Option<Packet>,
}

impl Focus {
    /// Selects one thing or nothing, and closes the menu.
    pub(crate) fn set(&mut self, selection: Option<Selection>) {
        self.selection = selection;
        self.close_menu();
        self.others.clear();
    }

    pub(crate) const fn close_menu(&mut self) {
        (self.menu, self.client_menu) = (None, None);
    }

    /// Whether a node is among the selected ones.
    pub fn is_selected(&self, node: NodeId) -> bool {
        self.target() == Some(node) || self.others.contains(&node)
    }

    /// The selected node, which buttons and keys act on.
    pub fn target(&self) -> Option<NodeId> {
        match self.selection {
            Some(Selection::Node(id)) => Some(id),
            _ => None,
        }
    }
}

impl Model {
    pub(crate) fn select(&mut self, selection: Option<Selection>) {
        self.focus.set(selection);
        let is_inspected = self.ui.more && !self.ui.narrow;
        match selection {
            Some(Selection::Node(id)) => {
                self.console.at = id;
                self.console.client = self.client_at(id).or(self.console.client);
                let shows_nodes = matches!(
                    self.ui.tab,
                    Tab::Znodes | Tab::Clients | Tab::History | Tab::Logs
                );
                if is_inspected && !shows_nodes {
                    self.ui.tab = Tab::Inspect;
                }
            }
            Some(_) if is_inspected => self.ui.tab = Tab::Inspect,
            _ => {}
        }
    }

    /// Adds a node to the selected ones, or takes it away.
    pub(crate) fn select_also(&mut self, node: NodeId) {
        match self.focus.target() {
            None => self.select(Some(Selection::Node(node))),
            Some(first) if first == node => {
                let mut others = core::mem::take(&mut self.focus.others);
                self.select(others.pop_first().map(Selection::Node));
                self.focus.others = others;
            }
            Some(_) => {
                if !self.focus.others.remove(&node) {
                    self.focus.others.insert(node);
                }
            }
        }
    }

    /// The selected message, while it is in flight.
    pub fn message(&self) -> Option<&Packet> {
        match self.focus.selection {
            Some(Selection::Message(id)) => self.cluster().packet(id),
            _ => None,
        }
    }

    /// The message that arrives after the selected one, or before it. Wraps around.
    pub(crate) fn next_message(&self, forward: bool) -> Option<FlightId> {
        let shown = |flight: &&Packet| !self.ui.heartbeats_hidden || !is_heartbeat(&flight.body);
        let flights = self.cluster().packets().filter(shown);
        let mut ids: Vec<_> = flights.map(|flight| (flight.arrives, flight.id)).collect();
        ids.sort_unstable();
        if !forward {
            ids.reverse();
        }
        let here = self.message().map(|flight| (flight.arrives, flight.id));
        let after = here.and_then(|here| ids.iter().skip_while(|id| **id != here).nth(1));
        after.or(ids.first()).map(|(_, id)| *id)
    }

    /// What a wide screen shows on the right while the chosen tab is one of narrow screens only.
    pub fn right_tab(&self) -> Tab {
        let of_lesson = self.course.lesson.as_ref().and_then(|progress| {
            let name = progress.lesson.look.as_deref()?;
            Tab::called(name)
        });
        of_lesson.unwrap_or(Tab::Inspect)
    }
}
