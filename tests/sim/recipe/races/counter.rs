//! Each addition to a counter is applied once, to the value that the counter has at that moment.

use otterkeeper_core::recipe::Recipe;
use otterkeeper_core::recipe::RecipeStatus;
use otterkeeper_core::recipe::counter::{Counter, CounterEvent};

use super::client::{AnyClient, Client, any};
use super::explorer::{Scenario, Step, explore};
use super::operator::create;
use super::tree::Tree;

const PATH: &str = "/counter";

#[derive(Clone, Debug)]
struct Adders {
    clients: Vec<Client<Counter>>,
    /// The additions that each client has yet to report.
    additions: Vec<Vec<i64>>,
}

impl Adders {
    fn new(additions: &[&[i64]]) -> Self {
        let clients = (0..).zip(additions).map(|(client, numbers)| {
            Client::new(Counter::new(PATH), |counter, out| {
                counter.identify(client);
                numbers.iter().for_each(|number| counter.add(*number, out));
            })
        });
        Self {
            clients: clients.collect(),
            additions: additions.iter().map(|numbers| numbers.to_vec()).collect(),
        }
    }
}

fn value(tree: &Tree) -> i64 {
    let data = tree.get(PATH).map(|znode| &znode.data);
    let data = data.filter(|data| !data.is_empty());
    data.map_or(0, |data| data.parse().unwrap())
}

impl Scenario for Adders {
    const FAULTY_CLIENTS: usize = 0;
    const PATHS: &[&str] = &[PATH];

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    fn check(&mut self, step: &Step) {
        let Some(sender) = step.sender else {
            return;
        };
        let mut expected = value(step.before);
        for event in &self.clients[sender].events {
            let value = value(step.after);
            assert_eq!(*event, CounterEvent::Added { value });
            expected += self.additions[sender].remove(0);
        }
        assert_eq!(value(step.after), expected, "a change is lost");
    }

    fn check_end(&self, step: &Step) {
        let mut children = step.after.children(PATH);
        if children.any(|znode| znode.is_persistent() && znode.name().contains("__turn__")) {
            // The operator has made a client's turn permanent, and the others wait for it.
            return;
        }
        for (client, additions) in self.clients.iter().zip(&self.additions) {
            assert_eq!((client.status(), additions.len()), (RecipeStatus::Idle, 0));
            assert_eq!(step.after.owned_by(client.session).count(), 0);
        }
    }
}

#[test]
fn no_addition_and_no_edit_is_lost() {
    explore(Adders::new(&[&[1], &[10]]), &[], 1, &["BadVersion"]);
    explore(
        Adders::new(&[&[1, 2]]),
        &[create(PATH, "5")],
        2,
        &["BadVersion"],
    );
}

#[test]
fn clients_that_collide_take_turns() {
    let setup = [create(PATH, "5")];
    explore(Adders::new(&[&[1, 2], &[10, 20]]), &setup, 0, &["NoNode"]);
}
