//! The lock: it can have two holders for a moment, and the fencing token makes that harmless; no
//! client wakes in vain; a lost reply leaves no orphaned znode.

use super::*;

const PATH: &str = "/locks/counter";

fn lock(kind: Kind) -> RecipeCommand {
    let path = PATH.into();
    RecipeCommand::Lock { path, kind }
}

fn unlock(kind: Kind) -> RecipeCommand {
    let path = PATH.into();
    RecipeCommand::Unlock { path, kind }
}

/// A number outside the cluster. Each holder of the lock reads it and replaces it by the next.
#[derive(Default)]
struct Resource {
    /// Whether the resource checks fencing tokens.
    checks: bool,
    newest: Index,
    value: u64,
    /// Replacements that it accepted.
    accepted: u64,
    /// Replacements that it refused because of their tokens.
    refused: u64,
}

impl Resource {
    fn admits(&mut self, token: Index) -> bool {
        let admitted = !self.checks || self.newest <= token;
        self.newest = self.newest.max(token);
        self.refused += u64::from(!admitted);
        admitted
    }

    fn read(&mut self, token: Index) -> Option<u64> {
        self.admits(token).then_some(self.value)
    }

    fn replace(&mut self, token: Index, value: u64) {
        if self.admits(token) {
            self.value = value;
            self.accepted += 1;
        }
    }
}

/// A holder's plan: at this time it replaces the value by this one.
#[derive(Clone, Copy)]
struct Section {
    token: Index,
    value: u64,
    ends: Time,
}

/// The result of clients that take turns at counting during faults.
struct Outcome {
    resource: Resource,
    grants: usize,
    lost: usize,
    /// Clients that held the lock in the fault-free period at the end.
    at_the_end: BTreeSet<ClientId>,
}

fn count(seed: u64, checks: bool) -> Outcome {
    let mut world = World::new(seed, Some(rough()));
    let mut resource = Resource {
        checks,
        ..Resource::default()
    };
    let mut sections: BTreeMap<ClientId, Section> = BTreeMap::new();
    let mut tokens = BTreeSet::new();
    let (mut grants, mut lost) = (0, 0);
    let mut at_the_end = BTreeSet::new();
    for client in world.clients() {
        world.command(client, lock(Kind::Exclusive));
    }
    let calm = world.sim.now() + Span::from_ms(60_000);
    let end = calm + Span::from_ms(30_000);
    let mut mishap = world.sim.now();
    let mut is_calm = false;
    while world.sim.now() < end {
        let now = world.sim.now();
        // A process that resumes is in the middle of its work, and learns of events only
        // afterwards.
        let due = |until: &Time| *until <= now;
        let awake: Vec<ClientId> = world
            .paused
            .iter()
            .filter(|(_, until)| due(until))
            .map(|(client, _)| *client)
            .collect();
        for client in &awake {
            world.paused.remove(client);
        }
        let ready = sections
            .iter()
            .filter(|(client, section)| section.ends <= now && !world.paused.contains_key(client));
        for client in ready.map(|(client, _)| *client).collect::<Vec<_>>() {
            if let Some(section) = sections.remove(&client) {
                resource.replace(section.token, section.value);
                world.command(client, unlock(Kind::Exclusive));
            }
        }
        for client in awake {
            world.sim.intervene(&SimAction::ResumeClient(client));
        }
        world.let_in_again();
        if !is_calm && calm <= now {
            is_calm = true;
            for client in core::mem::take(&mut world.paused).into_keys() {
                world.sim.intervene(&SimAction::ResumeClient(client));
            }
            world.sim.intervene(&SimAction::Faults(false));
            heal(&mut world);
        }
        if !is_calm && mishap <= now {
            mishap = now + Span::from_ms(world.rng.between(500, 3_000));
            inject_fault(&mut world, &mut sections);
        }
        world.step();
        for (client, event) in world.events() {
            let RecipeEvent::Lock { event, .. } = event else {
                panic!("{event:?}")
            };
            match event {
                LockEvent::Acquired { token } => {
                    assert!(
                        tokens.insert(token),
                        "seed {seed}: {token} was granted twice"
                    );
                    grants += 1;
                    if is_calm {
                        at_the_end.insert(client);
                    }
                    let ends = now + Span::from_ms(world.rng.between(20, 300));
                    match resource.read(token) {
                        Some(value) => {
                            let value = value + 1;
                            sections.insert(client, Section { token, value, ends });
                        }
                        None => world.command(client, unlock(Kind::Exclusive)),
                    }
                }
                LockEvent::Lost => {
                    lost += 1;
                    sections.remove(&client);
                    world.command(client, lock(Kind::Exclusive));
                }
                LockEvent::Released => world.command(client, lock(Kind::Exclusive)),
                LockEvent::Failed(error) => panic!("seed {seed}: {error}"),
                // A careful holder would stop here; this one relies on its token.
                LockEvent::Suspended | LockEvent::Resumed => {}
            }
        }
        assert!(
            !world.is_broken(),
            "seed {seed}: {:?}",
            world.sim.counterexamples()
        );
    }
    Outcome {
        resource,
        grants,
        lost,
        at_the_end,
    }
}

/// A fault for one client, most often for a holder of the lock in the middle of its work: its
/// process pauses for longer than its session timeout, or dies and restarts, or the member that
/// serves it is cut off.
fn inject_fault(world: &mut World, sections: &mut BTreeMap<ClientId, Section>) {
    let awake = |client: &ClientId| !world.paused.contains_key(client);
    let holders: Vec<ClientId> = sections.keys().copied().filter(awake).collect();
    let anybody = ClientId(world.rng.between(1, u64::from(CLIENTS)) as u32);
    let pick = world.rng.below(holders.len().max(1) as u64) as usize;
    let aimed = holders.get(pick).filter(|_| world.rng.chance(800));
    let client = aimed.copied().unwrap_or(anybody);
    if world.paused.contains_key(&client) {
        return;
    }
    match world.rng.below(10) {
        0..5 => {
            let shortest = match aimed {
                Some(_) => TIMEOUT.0,
                None => TIMEOUT.0 / 2,
            };
            let span = Span(world.rng.between(shortest, TIMEOUT.0 * 2));
            world.paused.insert(client, world.sim.now() + span);
            world.sim.intervene(&SimAction::PauseClient(client));
        }
        5..7 => {
            world.sim.intervene(&SimAction::KillClient(client));
            sections.remove(&client);
            world.open(client);
            world.command(client, lock(Kind::Exclusive));
        }
        _ => {
            let mut clients = world.sim.clients();
            let Some(node) = clients
                .find(|view| view.id == client)
                .and_then(|view| view.node)
            else {
                return;
            };
            drop(clients);
            let span = Span(world.rng.between(TIMEOUT.0 / 4, TIMEOUT.0 * 3 / 2));
            world.cut_off.insert(node, world.sim.now() + span);
            world.sim.intervene(&SimAction::Isolate(node));
        }
    }
}

#[test]
fn no_update_is_lost_where_the_token_is_checked() {
    let (mut grants, mut lost, mut refused) = (0, 0, 0);
    for seed in 1..=seeds() {
        let outcome = count(seed, true);
        let resource = outcome.resource;
        assert_eq!(
            resource.value, resource.accepted,
            "seed {seed} lost updates"
        );
        let all: BTreeSet<ClientId> = (1..=CLIENTS).map(ClientId).collect();
        assert_eq!(
            outcome.at_the_end, all,
            "seed {seed}: somebody waits for ever"
        );
        grants += outcome.grants;
        lost += outcome.lost;
        refused += resource.refused;
    }
    println!(
        "* {grants} grants, {lost} of them lost with their session, {refused} late accesses refused"
    );
    assert!(
        0 < refused,
        "no holder was ever late: the test shows nothing"
    );
}

#[test]
fn updates_are_lost_where_the_token_is_not_checked() {
    let is_lost = |seed: &u64| {
        let resource = count(*seed, false).resource;
        resource.value < resource.accepted
    };
    let seed = (1..=seeds()).find(is_lost);
    println!("* seed {seed:?} loses an update");
    assert!(seed.is_some(), "two holders never met");
}

/// Sessions outlive every fault here, so the recipes' events can be relied on.
#[test]
fn two_never_hold_what_excludes_them_while_sessions_live() {
    for seed in 1..=seeds() {
        let mut world = World::new(seed, None);
        let mut shared = 0;
        let mut held: BTreeMap<ClientId, Kind> = BTreeMap::new();
        let mut kinds: BTreeMap<ClientId, Kind> = BTreeMap::new();
        let mut due: Vec<(Time, ClientId)> = Vec::new();
        for client in world.clients() {
            kinds.insert(client, Kind::Write);
            world.command(client, lock(Kind::Write));
        }
        let mut mishap = world.sim.now();
        let end = world.sim.now() + Span::from_ms(30_000);
        while world.sim.now() < end {
            let now = world.sim.now();
            if mishap <= now {
                mishap = now + Span::from_ms(world.rng.between(300, 1_500));
                let client = ClientId(world.rng.between(1, u64::from(CLIENTS)) as u32);
                world.sim.intervene(&SimAction::DropClient(client));
            }
            for place in (0..due.len()).rev() {
                let (at, client) = due[place];
                if at <= now {
                    due.swap_remove(place);
                    held.remove(&client);
                    world.command(client, unlock(kinds[&client]));
                }
            }
            world.step();
            for (client, event) in world.events() {
                let RecipeEvent::Lock { event, .. } = event else {
                    panic!("{event:?}")
                };
                match event {
                    LockEvent::Acquired { .. } => {
                        held.insert(client, kinds[&client]);
                        let span = world.rng.between(20, 200);
                        due.push((now + Span::from_ms(span), client));
                    }
                    LockEvent::Released => {
                        let reads = world.rng.chance(600);
                        let kind = if reads { Kind::Read } else { Kind::Write };
                        kinds.insert(client, kind);
                        world.command(client, lock(kind));
                    }
                    other => panic!("seed {seed}: {other:?}"),
                }
            }
            let writers = held.values().filter(|kind| **kind == Kind::Write).count();
            assert!(
                writers == 0 || held.len() == 1,
                "seed {seed}: {held:?} at once"
            );
            shared += usize::from(1 < held.len());
        }
        assert!(0 < shared, "seed {seed}: readers never shared the lock");
    }
}

#[test]
fn one_watch_fires_for_each_release() {
    let mut world = World::new(5, None);
    for client in world.clients() {
        world.command(client, lock(Kind::Exclusive));
        world.run(Span::from_ms(300));
    }
    for holder in world.clients() {
        let holds = |world: &World, client| world.sim.tokens(client).count() == 1;
        assert!(holds(&world, holder), "in the order of their asking");
        world.heard.clear();
        world.command(holder, unlock(Kind::Exclusive));
        world.run(Span::from_ms(500));
        let watches = world.heard.iter();
        // The holder watches its own znode too.
        let watches = watches
            .filter(|(client, event)| *client != holder && matches!(event, ClientEvent::Watch(_)));
        let expected = usize::from(holder.0 < CLIENTS);
        assert_eq!(watches.count(), expected, "after {holder:?}");
    }
}

/// The names below the lock in the leader's tree.
fn contenders(world: &mut World) -> usize {
    let client = ClientId(900);
    let node = world.sim.leader().expect("there is a leader");
    world.sim.intervene(&SimAction::OpenClient { client, node });
    let request = Request::Read(otterkeeper_core::request::Read {
        kind: otterkeeper_core::request::ReadKind::Children,
        path: PATH.into(),
        watch: false,
    });
    world.sim.intervene(&SimAction::Client { client, request });
    world.run(Span::from_ms(1_000));
    let is_listed = |(who, event): &(ClientId, ClientEvent)| match event {
        ClientEvent::Returned { reply, .. } if *who == client => match &reply.result {
            Ok(Response::Children { names, .. }) => Some(names.len()),
            _ => None,
        },
        _ => None,
    };
    world.heard.iter().find_map(is_listed).expect("an answer")
}

#[test]
fn a_lost_answer_leaves_no_orphan() {
    let first = ClientId(1);
    for release_meanwhile in [false, true] {
        let mut world = World::new(9, None);
        world.run(Span::from_ms(500));
        world.command(first, lock(Kind::Exclusive));
        let reply = world.flight(|flight| {
            flight.to == End::Client(first)
                && matches!(&flight.body, PacketBody::Reply { reply, .. }
                    if matches!(reply.result.clone().and_then(Response::into_last),
                        Ok(Response::Created { path, .. }) if path.contains("__lock__")))
        });
        world.sim.intervene(&SimAction::DropFlight(reply));
        if release_meanwhile {
            world.command(first, unlock(Kind::Exclusive));
            world.await_told(first, |event| {
                matches!(
                    event,
                    RecipeEvent::Lock {
                        event: LockEvent::Released,
                        ..
                    }
                )
            });
            assert_eq!(contenders(&mut world), 0, "an orphan");
        } else {
            world.await_told(first, |event| {
                matches!(
                    event,
                    RecipeEvent::Lock {
                        event: LockEvent::Acquired { .. },
                        ..
                    }
                )
            });
            assert_eq!(contenders(&mut world), 1, "an orphan besides ours");
        }
    }
}
