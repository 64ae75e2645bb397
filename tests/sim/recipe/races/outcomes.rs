//! Whatever happens to its reply or its session, a change is made at most once, and its recipe
//! reports the truth or that it does not know.

use core::fmt::Debug;

use otterkeeper_core::recipe::Recipe;
use otterkeeper_core::recipe::counter::{Counter, CounterEvent};
use otterkeeper_core::recipe::queue::{Producer, ProducerEvent};
use otterkeeper_core::recipe::settings::{Update, Writer, Written};
use otterkeeper_core::request::Error;

use super::client::{AnyClient, Client, any};
use super::explorer::{Scenario, Step, explore};
use super::operator::create;

const PATH: &str = "/target";

/// A recipe that makes one change.
trait Change: Recipe<Event: Clone + Debug> + Clone + Debug {
    fn is_made(step: &Step) -> bool {
        step.has_changed(PATH)
    }

    /// Whether the event says that the change was made, unless that is unknown.
    fn claim(event: &Self::Event) -> Option<bool>;
}

#[derive(Clone, Debug)]
struct Rivals<R: Change> {
    clients: [Client<R>; 2],
    is_made: [bool; 2],
    claims: [Option<Option<bool>>; 2],
}

impl<R: Change> Scenario for Rivals<R> {
    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    fn check(&mut self, step: &Step) {
        if let Some(sender) = step.sender.filter(|_| R::is_made(step)) {
            assert!(!self.is_made[sender], "the change is made twice");
            self.is_made[sender] = true;
        }
        for (index, client) in self.clients.iter().enumerate() {
            for event in &client.events {
                assert_eq!(self.claims[index].replace(R::claim(event)), None);
            }
            match self.claims[index] {
                Some(Some(claim)) => assert_eq!(claim, self.is_made[index]),
                Some(None) => assert!(step.has_fault),
                None => {}
            }
        }
    }

    fn check_end(&self, _step: &Step) {
        for (client, claim) in self.clients.iter().zip(self.claims) {
            assert!(
                client.is_closed || claim.is_some(),
                "a recipe never reports"
            );
        }
    }
}

fn run<R: Change>(client: impl Fn(u128) -> Client<R>, expected: &[&'static str]) {
    let rivals = Rivals {
        clients: [1, 2].map(client),
        is_made: [false; 2],
        claims: [None; 2],
    };
    let setup = [PATH, "/target/entries"].map(|path| create(path, ""));
    explore(rivals, &setup, 0, expected);
}

impl Change for Counter {
    fn claim(event: &CounterEvent) -> Option<bool> {
        (*event != CounterEvent::Unknown).then_some(matches!(event, CounterEvent::Added { .. }))
    }
}

impl Change for Writer {
    fn claim(event: &Written) -> Option<bool> {
        (*event != Written::Unknown).then_some(matches!(event, Written::Done { .. }))
    }
}

impl Change for Producer {
    fn is_made(step: &Step) -> bool {
        step.created()
            .any(|znode| znode.name().starts_with("entry-"))
    }

    fn claim(event: &ProducerEvent) -> Option<bool> {
        (*event != ProducerEvent::Failed(Error::OutcomeUnknown))
            .then_some(matches!(event, ProducerEvent::Stored { .. }))
    }
}

#[test]
fn an_addition() {
    let client = |id| {
        Client::new(Counter::new(PATH), |counter, out| {
            counter.identify(id);
            counter.add(1, out);
        })
    };
    run(client, &["emits Unknown", "Expiry", "Close"]);
}

#[test]
fn an_update_of_settings() {
    let client = |id| {
        let values = [("key".into(), Some("value".into()))].into();
        let version = None;
        Client::new(Writer::new(PATH, id << 8), |writer, out| {
            writer.update(Update { version, values }, out);
        })
    };
    run(client, &["emits Unknown", "NodeExists"]);
}

#[test]
fn a_put() {
    let client = |_| {
        Client::new(Producer::new(PATH), |producer, out| {
            producer.put(100, "job".into(), out)
        })
    };
    run(client, &["OutcomeUnknown", "Stored"]);
}
