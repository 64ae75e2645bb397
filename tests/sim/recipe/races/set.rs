//! A set of recipes gives each outcome to the recipe that asked for it. Its consumer of a queue has
//! a job only while it has the claim, and reports what happened to the entry.

use otterkeeper_core::client::Event;
use otterkeeper_core::recipe::counter::CounterEvent;
use otterkeeper_core::recipe::queue::ConsumerEvent;
use otterkeeper_core::recipe::{
    Out, Recipe, RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet, RecipeStatus,
};

use super::client::{AnyClient, Client, always, any, is_holding};
use super::explorer::{Scenario, Step, explore};
use super::operator::{Edit, create};

const ENTRY: &str = "/q/entries/entry-100-0000000000";
const CLAIM: &str = "/q/taken/entry-100-0000000000";

/// A set as one recipe, whose status is that of its consumer.
#[derive(Clone, Debug)]
struct Set {
    recipes: RecipeSet,
    unique: u128,
    last_call: u64,
}

impl Set {
    fn client(client: u128) -> Client<Self> {
        let set = Self {
            recipes: RecipeSet::default(),
            unique: client << 8,
            last_call: 0,
        };
        Client::new(set, Self::take)
    }

    fn take(&mut self, out: &mut Out<RecipeEvent>) {
        self.send(&RecipeCommand::Take { path: "/q".into() }, out);
    }

    fn give_back(&mut self, out: &mut Out<RecipeEvent>) {
        self.send(&RecipeCommand::GiveBack { path: "/q".into() }, out);
    }

    fn finish(&mut self, out: &mut Out<RecipeEvent>) {
        self.send(&RecipeCommand::Finish { path: "/q".into() }, out);
    }

    fn count(&mut self, out: &mut Out<RecipeEvent>) {
        let (path, number) = ("/counter".into(), 1);
        self.send(&RecipeCommand::Add { path, number }, out);
    }

    fn send(&mut self, command: &RecipeCommand, out: &mut Out<RecipeEvent>) {
        let mut output = RecipeOutput::default();
        self.recipes.send(command, self.unique, "", &mut output);
        self.pass_on(output, out);
    }

    fn pass_on(&mut self, output: RecipeOutput, out: &mut Out<RecipeEvent>) {
        for (recipe, request) in output.requests {
            // The runner numbers its requests in the same way.
            self.last_call += 1;
            self.recipes.asked(recipe, self.last_call);
            out.requests.push(request);
        }
        out.events.extend(output.events);
    }
}

impl Recipe for Set {
    type Event = RecipeEvent;

    fn status(&self) -> RecipeStatus {
        let mut statuses = self.recipes.statuses();
        let consumer = statuses.find(|(kind, ..)| *kind == RecipeKind::Consumer);
        consumer.expect("it is started first").2
    }

    fn handle(&mut self, event: &Event, out: &mut Out<RecipeEvent>) {
        let mut output = RecipeOutput::default();
        self.recipes.handle(event, &mut output);
        self.pass_on(output, out);
    }
}

#[derive(Clone, Debug)]
struct Sets(Vec<Client<Set>>);

impl Scenario for Sets {
    const FAULTY_CLIENTS: usize = 1;

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.0)
    }

    fn includes(&self, edit: &Edit) -> bool {
        [ENTRY, CLAIM].contains(&&*edit.path)
    }

    fn check(&mut self, step: &Step) {
        let (mut finished, mut counted) = (false, false);
        for client in &self.0 {
            for event in &client.events {
                match event {
                    RecipeEvent::Take { event, .. } => {
                        finished |= *event == ConsumerEvent::Finished;
                    }
                    RecipeEvent::Counter { event, .. } if step.has_fault => {
                        counted |= *event == CounterEvent::Added { value: 1 };
                    }
                    RecipeEvent::Counter { event, .. } => {
                        assert_eq!(*event, CounterEvent::Added { value: 1 });
                        counted = true;
                    }
                    other => panic!("{other:?}"),
                }
            }
            if is_holding(client.recipe()) && !client.has_request() {
                let token = step.after.get(CLAIM).map(|claim| claim.stat.czxid);
                assert_eq!(client.status(), RecipeStatus::Holding { token });
            }
        }
        if step.has_fault {
            // After a lost reply, the recipe learns the outcome later, or never.
            assert!(!finished || step.after.get(ENTRY).is_none());
            assert!(!counted || step.after.get("/counter").unwrap().stat.version == 1);
        } else {
            assert_eq!(finished, step.sender.is_some() && step.has_changed(ENTRY));
            assert_eq!(counted, step.has_changed("/counter"));
        }
    }

    fn check_end(&self, step: &Step) {
        assert!(step.after.get(ENTRY).is_none() || step.is_edited);
        for client in self.0.iter().filter(|client| !client.is_closed) {
            for (kind, _, status) in client.recipe().recipes.statuses() {
                assert_ne!(status, RecipeStatus::Busy, "{kind:?}");
            }
            assert_eq!(step.after.owned_by(client.session).count(), 0);
        }
    }
}

fn run(clients: Vec<Client<Set>>, edits: usize, expected: &[&'static str]) {
    let setup = ["/counter", "/q", "/q/entries", "/q/taken", ENTRY].map(|path| create(path, ""));
    explore(Sets(clients), &setup, edits, expected);
}

fn hesitant() -> Client<Set> {
    Set::client(0)
        .then(always, Set::give_back)
        .then(always, Set::take)
        .then(is_holding, Set::finish)
}

#[test]
fn a_consumer_may_give_back_and_take_again_at_any_time() {
    run(vec![hesitant()], 1, &["GivenBack", "Finished", "Lost"]);
    let rival = Set::client(1).then(is_holding, Set::finish);
    run(vec![hesitant(), rival], 0, &["GivenBack", "NodeExists"]);
}

#[test]
fn recipes_that_share_a_client_get_their_own_outcomes() {
    let client = Set::client(0).then(always, Set::count);
    let client = client.then(is_holding, Set::finish);
    run(vec![client], 1, &["Added", "Finished", "Lost"]);
}
