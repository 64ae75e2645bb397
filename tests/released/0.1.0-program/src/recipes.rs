//! A client without sockets, and recipes on it: everything that it says goes to a node in the same process.

use std::collections::VecDeque;

use bytes::Bytes;
use otterkeeper_core::client::{Client, Event, Input, Output};
use otterkeeper_core::config::ClientConfig;
use otterkeeper_core::id::ConnId;
use otterkeeper_core::node;
use otterkeeper_core::recipe::barrier::{self, Barrier, DoubleBarrier};
use otterkeeper_core::recipe::counter::{self, Counter};
use otterkeeper_core::recipe::election::{self, Election};
use otterkeeper_core::recipe::fence::Fence;
use otterkeeper_core::recipe::group::{Called, Member, Membership, Roll};
use otterkeeper_core::recipe::lock::{self, Kind, Lock};
use otterkeeper_core::recipe::queue::{Consumer, Producer, Put, Take};
use otterkeeper_core::recipe::service::{Directory, Seen};
use otterkeeper_core::recipe::settings::{Reader, Shown, Update, Writer, Written};
use otterkeeper_core::recipe::{Out, Recipe, Standing};

use crate::node::Driven;

/// A client and the only server that it knows.
struct World {
    server: Driven,
    client: Client,
    calls: u64,
}

impl World {
    fn new() -> Self {
        let server = Driven::new();
        let client = Client::new(ClientConfig { shuffle: false, ..ClientConfig::new(1) }, 1, server.now);
        let mut world = Self { server, client, calls: 0 };
        let events = world.carry(vec![Input::Wake]);
        assert!(matches!(events[..], [Event::Connecting { server: 0 }, Event::Connected { resumed: false, .. }]));
        world
    }

    /// Carries everything between the two until neither has more to say.
    fn carry(&mut self, inputs: Vec<Input>) -> Vec<Event> {
        let (mut inputs, mut events) = (VecDeque::from(inputs), Vec::new());
        while let Some(input) = inputs.pop_front() {
            let mut out = Vec::new();
            self.client.handle(self.server.now, input, &mut out);
            for output in out {
                let said = match output {
                    Output::Open { link, .. } => {
                        let address = "127.0.0.1:5000".into();
                        self.server.step(vec![node::Input::ClientOpened { conn: ConnId(link), address }])
                    }
                    Output::Send { link, tag, request, .. } => {
                        self.server.step(vec![node::Input::Client { conn: ConnId(link), tag, request }])
                    }
                    Output::Close { link } => self.server.step(vec![node::Input::ClientGone { conn: ConnId(link) }]),
                    Output::Event(event) => {
                        events.push(event);
                        continue;
                    }
                };
                inputs.extend(said.into_iter().filter_map(|output| match output {
                    node::Output::Reply { conn, tag, reply } => Some(Input::Reply { link: conn.0, tag, reply }),
                    node::Output::Notify { conn, event } => Some(Input::Watch { link: conn.0, event }),
                    node::Output::Hangup { conn, reason } => Some(Input::Ended { link: conn.0, reason: Some(reason) }),
                    _ => None,
                }));
            }
        }
        events
    }

    /// Has something done with a recipe, and everything that follows from it.
    fn run<R: Recipe>(&mut self, recipe: &mut R, act: impl FnOnce(&mut R, &mut Out<R::Told>)) -> Vec<R::Told> {
        let mut out = Out::default();
        act(recipe, &mut out);
        while !out.requests.is_empty() {
            let calls = out.requests.drain(..).map(|request| {
                self.calls += 1;
                Input::Call { id: self.calls, request }
            });
            let calls = calls.collect();
            for event in self.carry(calls) {
                recipe.handle(&event, &mut out);
            }
        }
        out.told
    }
}

pub fn run() {
    let mut world = World::new();
    let name = || Bytes::from_static(b"me");

    let mut ours = Lock::new("/locks/a", Kind::Exclusive, 1, name());
    let mut theirs = Lock::new("/locks/a", Kind::Exclusive, 2, name());
    let told = world.run(&mut ours, Lock::acquire);
    let [lock::Told::Acquired { token }] = told[..] else { panic!("{told:?}") };
    assert!(world.run(&mut theirs, Lock::acquire).is_empty());
    assert_eq!((ours.standing(), theirs.standing()), (Standing::Holding { token: Some(token) }, Standing::Waiting));
    assert_eq!((ours.token(), ours.path(), ours.is_idle()), (Some(token), "/locks/a", false));
    assert_eq!(world.run(&mut ours, Lock::release), [lock::Told::Released]);
    let mut fence = Fence::default();
    assert_eq!((fence.admit(token), fence.greatest()), (Ok(()), token));

    let mut election = Election::new("/election", 3, "me".into());
    let told = world.run(&mut election, Election::stand);
    assert!(matches!(told[..], [election::Told::Elected { .. }]), "{told:?}");
    assert!(election.token().is_some() && election.path() == "/election");

    let mut producer = Producer::new("/queue");
    let told = world.run(&mut producer, |producer, out| producer.put(100, Bytes::from_static(b"work"), out));
    assert!(matches!(told[..], [Put::Stored { .. }]), "{told:?}");
    let mut consumer = Consumer::new("/queue", "me");
    let told = world.run(&mut consumer, Consumer::take);
    assert!(matches!(&told[..], [Take::Taken { value, .. }] if value == "work"), "{told:?}");
    let told = world.run(&mut consumer, Consumer::finish);
    assert!(matches!(told[..], [Take::Finished]), "{told:?}");

    let mut member = Member::new("/group", 4, name());
    let told = world.run(&mut member, Member::join);
    assert!(matches!(told[..], [Membership::Joined { .. }]), "{told:?}");
    let mut roll = Roll::new("/group");
    let told = world.run(&mut roll, Roll::call);
    assert!(matches!(&told[..], [Called::Present(seats)] if seats.len() == 1), "{told:?}");
    let mut directory = Directory::new("/group");
    let told = world.run(&mut directory, Directory::look);
    assert!(matches!(&told[..], [Seen::All(seats)] if seats[0].data == "me"), "{told:?}");

    let mut counter = Counter::new("/counter");
    assert_eq!(world.run(&mut counter, |counter, out| counter.add(7, out)), [counter::Told::Added { value: 7 }]);

    let mut writer = Writer::new("/settings", 5);
    let values = [("limit".to_owned(), Some(Bytes::from_static(b"20")))].into();
    let update = Update { version: None, values };
    assert_eq!(world.run(&mut writer, |writer, out| writer.update(update, out)), [Written::Done { version: 1 }]);
    let mut reader = Reader::new("/settings");
    let told = world.run(&mut reader, Reader::read);
    assert!(matches!(&told[..], [Shown::Now(settings)] if settings.values["limit"] == "20"), "{told:?}");

    let mut barrier = Barrier::new("/barrier");
    assert_eq!(world.run(&mut barrier, Barrier::wait), [barrier::Passed::Open]);
    let mut double = DoubleBarrier::new("/both", 1, 6, name());
    assert_eq!(world.run(&mut double, DoubleBarrier::enter), [barrier::Told::Entered]);
    assert_eq!(world.run(&mut double, DoubleBarrier::leave), [barrier::Told::Left]);
}
