//! Competing retries of a queue's set-aside entries, under the same faults as the other recipes.

use otterkeeper_client::internal::{Retry, RetryEvent};
use otterkeeper_core::client::{Event, Outcome};
use otterkeeper_core::recipe::{Out, Recipe};
use otterkeeper_core::request::{CreateMode, Error, List, Op};

use super::client_faults::{ClientFaults, inject_fault};
use super::*;

const JOBS: usize = 200;

/// A retry, and its request in flight. The request has a tag once it has been sent.
struct Pass {
    retry: Retry,
    request: Option<Request>,
    tag: Option<u64>,
}

impl Pass {
    fn start(world: &mut World, client: ClientId) -> Self {
        let mut pass = Self {
            retry: Retry::new("/q", world.rng.next_u64().into()),
            request: None,
            tag: None,
        };
        pass.drive(world, client, Retry::start);
        pass
    }

    fn drive(
        &mut self,
        world: &mut World,
        client: ClientId,
        step: impl FnOnce(&mut Retry, &mut Out<RetryEvent>),
    ) -> Vec<RetryEvent> {
        let mut out = Out::default();
        step(&mut self.retry, &mut out);
        (self.request, self.tag) = (out.requests.pop(), None);
        if let Some(request) = self.request.clone() {
            world.sim.intervene(&SimAction::Client { client, request });
        }
        out.events
    }

    fn hear(&mut self, world: &mut World, client: ClientId, event: ClientEvent) -> Vec<RetryEvent> {
        let outcome = match event {
            ClientEvent::Called { tag, request } if self.request.as_ref() == Some(&request) => {
                self.tag = Some(tag);
                return Vec::new();
            }
            ClientEvent::Returned { tag, reply } if self.tag == Some(tag) => {
                Outcome::Answered(reply)
            }
            ClientEvent::Unknown { tag } if self.tag == Some(tag) => Outcome::Unknown,
            ClientEvent::Expired { .. } if self.request.is_some() => Outcome::Unsent,
            _ => return Vec::new(),
        };
        self.drive(world, client, |retry, out| {
            retry.handle(&Event::Done { id: 0, outcome }, out)
        })
    }
}

/// Makes a call while there are no faults.
fn call(world: &mut World, request: Request) -> Response {
    let client = ClientId(1);
    world.heard.clear();
    world.sim.intervene(&SimAction::Client { client, request });
    world.run(Span::from_ms(2_000));
    let reply = world.heard.drain(..).find_map(|(_, event)| match event {
        ClientEvent::Returned { reply, .. } => reply.result.ok(),
        _ => None,
    });
    reply.expect("the call succeeds")
}

/// Each entry's name without its sequence number, and its data.
fn jobs(world: &mut World, path: &str) -> Vec<(String, Vec<u8>)> {
    let list = List {
        path: path.into(),
        limit: u32::MAX,
        data: true,
        ..List::default()
    };
    let Response::Page { znodes, .. } = call(world, Request::List(list)) else {
        panic!("{path} was not listed");
    };
    let znodes = znodes.into_iter();
    let jobs = znodes.map(|znode| (znode.name[..10].to_owned(), znode.data.unwrap().to_vec()));
    let mut jobs = Vec::from_iter(jobs);
    jobs.sort();
    jobs
}

#[test]
fn each_entry_goes_back_once_with_its_priority() {
    let mut interruptions = 0;
    for seed in 1..=seeds() {
        let mut world = World::new(seed, Some(rough()));
        world.sim.intervene(&SimAction::Faults(false));
        heal(&mut world);
        let parents = ["/q", "/q/failed", "/q/failed/entries"];
        let parents = parents.map(|path| Op::create(path, None, CreateMode::Persistent));
        let entries = (0..JOBS).map(|job| {
            let path = format!("/q/failed/entries/entry-{:03}-", job % 7);
            Op::create(
                path,
                Some(job.to_string().into()),
                CreateMode::PersistentSequential,
            )
        });
        call(
            &mut world,
            Request::Multi(parents.into_iter().chain(entries).collect()),
        );
        let before = jobs(&mut world, "/q/failed/entries");
        assert_eq!(before.len(), JOBS);

        world.sim.intervene(&SimAction::Faults(true));
        let mut passes = BTreeMap::new();
        for client in world.clients() {
            passes.insert(client, Pass::start(&mut world, client));
        }
        let mut faults = ClientFaults::new(&world, Span::from_ms(15_000), Span::from_ms(20_000));
        while faults.advance(&mut world) {
            if faults.is_due(&mut world) {
                inject_fault(&mut world, Span(TIMEOUT.0 * 2), false);
            }
            world.step();
            for (client, event) in core::mem::take(&mut world.heard) {
                let pass = passes.get_mut(&client).expect("every client has one");
                if let Some(RetryEvent::Failed(error, _)) =
                    pass.hear(&mut world, client, event).pop()
                {
                    // A new session lacks the marker.
                    let expected = [Error::OutcomeUnknown, Error::SessionExpired, Error::NoNode];
                    assert!(expected.contains(&error), "seed {seed}: {error}");
                    interruptions += 1;
                    *pass = Pass::start(&mut world, client);
                }
            }
        }
        assert_eq!(jobs(&mut world, "/q/entries"), before, "seed {seed}");
        assert_eq!(jobs(&mut world, "/q/failed/entries"), [], "seed {seed}");
        assert!(!world.is_broken(), "seed {seed}");
    }
    assert!(interruptions > 0);
}
