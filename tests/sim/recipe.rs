//! The recipes on the simulated cluster, with clients that pause, die and lose their connections,
//! and members that crash and are cut off. The test plays the program that uses a recipe: it knows
//! the recipe's events, acts on them after a while, and sees none while its process is paused.

use std::collections::{BTreeMap, BTreeSet};

use otterkeeper_core::base::id::{Index, NodeId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::recipe::lock::{Kind, LockEvent};
use otterkeeper_core::recipe::{RecipeCommand, RecipeEvent};
use otterkeeper_core::request::{Request, Response};
use otterkeeper_core::sim::{
    ClientEvent, ClientId, End, EventDetail, Faults, FlightId, Packet, PacketBody, Sim, SimAction,
    SimSettings,
};

mod client_faults;
mod lock;
mod others;
mod races;
mod retry;
mod settings;

/// The clients of a test.
const CLIENTS: u32 = 4;
/// The session timeout of all of them.
const TIMEOUT: Span = Span::from_ms(4_000);

/// A cluster with a leader and clients 1 to `CLIENTS`.
struct World {
    sim: Sim,
    rng: Rng,
    /// When each paused client resumes.
    paused: BTreeMap<ClientId, Time>,
    /// When each member that the test cut off is connected again.
    cut_off: BTreeMap<NodeId, Time>,
    /// Events of clients that the test has not handled yet.
    heard: Vec<(ClientId, ClientEvent)>,
}

impl World {
    fn new(seed: u64, faults: Option<Faults>) -> Self {
        let mut config = SimSettings::as_shipped(3);
        config.node.session_max = TIMEOUT;
        config.faults = faults;
        let mut sim = Sim::launch(config, seed);
        sim.run_until(sim.now() + Span::from_ms(2_000), u64::MAX);
        let mut world = Self {
            sim,
            rng: Rng::stream(seed, 77),
            paused: BTreeMap::new(),
            cut_off: BTreeMap::new(),
            heard: Vec::new(),
        };
        for client in world.clients() {
            world.open(client);
        }
        world
    }

    fn clients(&self) -> impl Iterator<Item = ClientId> + use<> {
        (1..=CLIENTS).map(ClientId)
    }

    /// Starts a process of this client.
    fn open(&mut self, client: ClientId) {
        let node = NodeId(self.rng.between(1, 3));
        self.sim.intervene(&SimAction::OpenClient { client, node });
    }

    fn command(&mut self, client: ClientId, command: RecipeCommand) {
        self.sim.intervene(&SimAction::Recipe { client, command });
    }

    /// Connects members again whose time has come.
    fn let_in_again(&mut self) {
        let now = self.sim.now();
        let due = self.cut_off.extract_if(.., |_, until| *until <= now);
        for (node, _) in due {
            self.sim.intervene(&SimAction::Rejoin(node));
        }
    }

    /// Runs one event, and collects what the clients were notified of.
    fn step(&mut self) {
        self.sim.step_event();
        self.listen();
    }

    fn listen(&mut self) {
        for event in self.sim.take_events() {
            if let EventDetail::Client { client, event } = event.what {
                self.heard.push((client, event));
            }
        }
    }

    /// Events of recipes since the last call.
    fn events(&mut self) -> Vec<(ClientId, RecipeEvent)> {
        let event = |(client, event)| match event {
            ClientEvent::Recipe(event) => Some((client, event)),
            _ => None,
        };
        core::mem::take(&mut self.heard)
            .into_iter()
            .filter_map(event)
            .collect()
    }

    /// Runs until a recipe of this client emits an event that satisfies `is`.
    fn await_told(&mut self, client: ClientId, is: impl Fn(&RecipeEvent) -> bool) -> RecipeEvent {
        let limit = self.sim.now() + Span::from_ms(60_000);
        loop {
            self.step();
            let output = |(who, event): &(ClientId, RecipeEvent)| *who == client && is(event);
            if let Some((_, event)) = self.events().into_iter().find(output) {
                return event;
            }
            assert!(self.sim.now() < limit, "nothing is said in a minute");
        }
    }

    fn run(&mut self, span: Span) {
        let until = self.sim.now() + span;
        while self.sim.next_event().is_some_and(|next| next <= until) {
            self.step();
        }
        self.sim.run_until(until, u64::MAX);
    }

    /// Runs until a message in flight satisfies `is`, and returns it.
    fn flight(&mut self, is: impl Fn(&Packet) -> bool) -> FlightId {
        for _ in 0..100_000 {
            if let Some(flight) = self.sim.packets().find(|flight| is(flight)) {
                return flight.id;
            }
            self.step();
        }
        panic!("there is no such message");
    }

    fn is_broken(&self) -> bool {
        !self.sim.counterexamples().is_empty()
    }
}

/// Members that crash, pause and are cut off: seldom enough that sessions can expire, because a new
/// leader gives each session its full timeout.
fn rough() -> Faults {
    Faults {
        every: Span::from_ms(9_000),
        repair: Span::from_ms(1_500),
        crash: 3,
        crash_all: 0,
        pause: 3,
        halves: 2,
        bridge: 0,
        blind: 0,
        flap: 0,
        clog: 0,
        detour: 0,
        drift: 0,
        jump: 0,
        one_way: 1,
        isolate_leader: 3,
        freeze: 1,
        slow: 1,
        drop_client: 6,
        snapshot: 1,
        campaign: 1,
        transfer: 1,
        members: 0,
        least_voters: 3,
        wipe: 0,
        bounce: 0,
    }
}

fn heal(world: &mut World) {
    for node in core::mem::take(&mut world.cut_off).into_keys() {
        world.sim.intervene(&SimAction::Rejoin(node));
    }
    world.sim.intervene(&SimAction::HealAll);
    for node in world.sim.nodes().collect::<Vec<_>>() {
        world.sim.intervene(&SimAction::ThawDisk(node));
        world.sim.intervene(&SimAction::Resume(node));
        if world.sim.node(node).is_none() {
            world.sim.intervene(&SimAction::Restart(node));
        }
    }
}

/// Enough seeds for every fault to meet every recipe.
fn seeds() -> u64 {
    let seeds = std::env::var("OTTERKEEPER_SEEDS").ok();
    let seeds: Option<u64> = seeds.and_then(|seeds| seeds.parse().ok());
    seeds.unwrap_or(0).max(10)
}
