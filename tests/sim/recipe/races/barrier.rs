//! A barrier opens only while its znode is missing. Nobody passes a double barrier before all
//! parties have reached it, and everybody passes afterwards.

use otterkeeper_core::recipe::RecipeStatus;
use otterkeeper_core::recipe::barrier::{Barrier, BarrierEvent, DoubleBarrier, DoubleBarrierEvent};

use super::client::{AnyClient, Client, any, is_holding};
use super::explorer::{Scenario, Step, explore};
use super::operator::{Action, create};

const PATH: &str = "/barrier";

#[derive(Clone, Debug)]
struct Waiter(Client<Barrier>);

impl Scenario for Waiter {
    const PATHS: &[&str] = &[PATH];

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        vec![&mut self.0]
    }

    fn check(&mut self, step: &Step) {
        for event in &self.0.events {
            assert_eq!(*event, BarrierEvent::Open);
            assert!(step.after.get(PATH).is_none());
        }
    }

    fn check_end(&self, step: &Step) {
        let is_raised = step.after.get(PATH).is_some();
        let status = self.0.status();
        assert!(
            self.0.is_closed
                || status == RecipeStatus::Idle
                || is_raised && status == RecipeStatus::Waiting
        );
    }
}

#[test]
fn a_barrier_opens_when_its_znode_is_gone() {
    let waiter = Waiter(Client::new(Barrier::new(PATH), Barrier::wait));
    explore(waiter, &[create(PATH, "")], 3, &["Open"]);
}

#[derive(Clone, Debug)]
struct Parties {
    clients: Vec<Client<DoubleBarrier>>,
    /// Whether each party has created its znode.
    has_arrived: Vec<bool>,
    left: usize,
    /// The children that the operator has added, which count as parties.
    added: usize,
    /// Whether an edit has changed who takes part, so that some parties may wait for ever.
    is_disrupted: bool,
}

impl Parties {
    fn new(parties: usize) -> Self {
        let party = |client| {
            let barrier = DoubleBarrier::new(PATH, parties, client as u128, "".into());
            Client::new(barrier, DoubleBarrier::enter).then(is_holding, DoubleBarrier::leave)
        };
        Self {
            clients: (0..parties).map(party).collect(),
            has_arrived: vec![false; parties],
            left: 0,
            added: 0,
            is_disrupted: false,
        }
    }
}

impl Scenario for Parties {
    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    fn check(&mut self, step: &Step) {
        if let Some(edit) = step.edit {
            self.added += usize::from(edit.action == Action::AddChild && edit.path == PATH);
            self.is_disrupted |= edit.action != Action::Set;
        }
        self.is_disrupted |= step.has_fault;
        let has_znode = |client: &Client<_>| step.after.owned_by(client.session).count() > 0;
        for (client, has_arrived) in self.clients.iter().zip(&mut self.has_arrived) {
            *has_arrived |= has_znode(client);
        }
        for event in self.clients.iter().flat_map(|client| &client.events) {
            match event {
                DoubleBarrierEvent::Entered => {
                    let missing = self.has_arrived.iter().filter(|has_arrived| !**has_arrived);
                    assert!(missing.count() <= self.added, "a party enters too early");
                }
                DoubleBarrierEvent::Left => {
                    // The others do not wait for a party whose znode was deleted or has expired.
                    let is_inside = |client: &Client<_>| {
                        !client.has_expired && has_znode(client) && is_holding(client.recipe())
                    };
                    assert!(!self.clients.iter().any(is_inside), "it leaves too early");
                    self.left += 1;
                }
                _ => assert!(step.is_edited, "{event:?} has no cause"),
            }
        }
    }

    fn check_end(&self, step: &Step) {
        if !self.is_disrupted {
            assert_eq!(self.left, self.clients.len(), "a party is stuck");
            assert_eq!(step.after.children(PATH).count(), 0);
        }
        for client in self.clients.iter().filter(|client| !client.is_closed) {
            assert_ne!(client.status(), RecipeStatus::Busy);
        }
    }
}

#[test]
fn two_parties_enter_and_leave_together() {
    explore(Parties::new(2), &[], 0, &["Left", "NodeExists"]);
    explore(Parties::new(2), &[create(PATH, "")], 1, &["Left", "Failed"]);
}

#[test]
fn three_parties_enter_and_leave_together() {
    explore(Parties::new(3), &[create(PATH, "")], 0, &["Left"]);
}
