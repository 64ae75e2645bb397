//! A producer stores each value once and in order, although its queue may be deleted at any time.

use otterkeeper_core::recipe::RecipeStatus;
use otterkeeper_core::recipe::queue::{Producer, ProducerEvent};

use super::client::{AnyClient, Client, any};
use super::explorer::{Scenario, Step, explore};

const ENTRIES: &str = "/q/entries";

#[derive(Clone, Debug)]
struct Producers {
    clients: [Client<Producer>; 2],
    /// The values that each client has yet to store.
    values: [Vec<&'static str>; 2],
}

impl Scenario for Producers {
    const FAULTY_CLIENTS: usize = 0;
    const CHILD: &str = "entry-100-";
    const PATHS: &[&str] = &["/q", ENTRIES];

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    fn check(&mut self, step: &Step) {
        let Some(sender) = step.sender else {
            return;
        };
        assert_eq!(step.deleted().count(), 0);
        let mut stored = Vec::new();
        for entry in step.created().filter(|znode| znode.parent() == ENTRIES) {
            assert_eq!(entry.data, self.values[sender].remove(0));
            let name = entry.name().into();
            stored.push(ProducerEvent::Stored { name });
        }
        assert_eq!(self.clients[sender].events, stored);
    }

    fn check_end(&self, _step: &Step) {
        for (client, values) in self.clients.iter().zip(&self.values) {
            assert_eq!((client.status(), values.len()), (RecipeStatus::Idle, 0));
        }
    }
}

#[test]
fn each_value_is_stored_once_and_in_order() {
    let values = [vec!["a", "b"], vec!["c", "d"]];
    let singly = Client::new(Producer::new("/q"), |producer, out| {
        for value in &values[0] {
            producer.put(100, (*value).into(), out);
        }
    });
    let together = Client::new(Producer::new("/q"), |producer, out| {
        producer.put_all(values[1].iter().map(|value| (100, (*value).into())), out);
    });
    let clients = [singly, together];
    explore(Producers { clients, values }, &[], 1, &["NodeExists"]);
}
