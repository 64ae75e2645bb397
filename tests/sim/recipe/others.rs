//! Queue, group, double barrier, counter and election under the same faults as the lock.

use super::client_faults::{ClientFaults, inject_fault, wake};
use super::*;

use otterkeeper_core::recipe::barrier::DoubleBarrierEvent;
use otterkeeper_core::recipe::counter::CounterEvent;
use otterkeeper_core::recipe::election::ElectionEvent;
use otterkeeper_core::recipe::group::{GroupEvent, MemberEvent};
use otterkeeper_core::recipe::queue::{ConsumerEvent, ProducerEvent};

/// Client 1 puts entries; the others take them, work for a while and finish. Every stored entry is
/// worked on to the end, whatever happens to the workers, and some more than once.
#[test]
fn nothing_that_was_put_is_lost() {
    const ITEMS: u64 = 40;
    let (mut twice, mut lost) = (0, 0);
    for seed in 1..=seeds() {
        let mut world = World::new(seed, Some(rough()));
        let path = || "/queue".to_owned();
        let take = || RecipeCommand::Take { path: path() };
        let workers: Vec<ClientId> = world.clients().skip(1).collect();
        for number in 0..ITEMS {
            let value = number.to_string();
            let priority = (number % 3) as u16 * 100;
            let path = path();
            world.command(
                ClientId(1),
                RecipeCommand::Put {
                    path,
                    priority,
                    value,
                },
            );
        }
        for worker in &workers {
            world.command(*worker, take());
        }
        let (mut answered, mut stored) = (0, BTreeSet::new());
        let mut work: BTreeMap<ClientId, (Time, String)> = BTreeMap::new();
        let mut entries = BTreeMap::new();
        let mut done: BTreeMap<String, usize> = BTreeMap::new();
        let mut faults = ClientFaults::new(&world, Span::from_ms(40_000), Span::from_ms(40_000));
        while faults.advance(&mut world) {
            let now = world.sim.now();
            for worker in &workers {
                let ready = work.get(worker).is_some_and(|(ends, _)| *ends <= now);
                if ready && !world.paused.contains_key(worker) {
                    let (_, value) = work.remove(worker).expect("it is there");
                    *done.entry(value).or_default() += 1;
                    world.command(*worker, RecipeCommand::Finish { path: path() });
                }
            }
            if faults.is_due(&mut world) {
                // The producer stays alive, so that the test knows what was stored.
                let client = inject_fault(&mut world, Span(TIMEOUT.0 * 2), false);
                assert_eq!(client, None);
            }
            world.step();
            for (client, event) in world.events() {
                match event {
                    RecipeEvent::Put { event, .. } => {
                        match event {
                            ProducerEvent::Stored { .. } => {
                                stored.insert(answered.to_string());
                            }
                            ProducerEvent::Failed(error) => {
                                assert_eq!(error.name(), "OUTCOME_UNKNOWN")
                            }
                        }
                        answered += 1;
                    }
                    RecipeEvent::Take { event, .. } => match event {
                        ConsumerEvent::Taken { name, value, .. } => {
                            let first = entries.entry(value.clone()).or_insert(name.clone());
                            assert_eq!(*first, name, "seed {seed}: a value was stored twice");
                            let value = String::from_utf8(value.to_vec()).expect("a number");
                            let span = Span::from_ms(world.rng.between(50, 500));
                            work.insert(client, (now + span, value));
                        }
                        ConsumerEvent::Finished | ConsumerEvent::GivenBack => {
                            world.command(client, take())
                        }
                        ConsumerEvent::Lost => {
                            lost += 1;
                            work.remove(&client);
                            world.command(client, take());
                        }
                        ConsumerEvent::Suspended | ConsumerEvent::Resumed => {}
                        ConsumerEvent::Failed(error) => panic!("seed {seed}: {error}"),
                    },
                    other => panic!("seed {seed}: {other:?}"),
                }
            }
            assert!(
                !world.is_broken(),
                "seed {seed}: {:?}",
                world.sim.counterexamples()
            );
        }
        assert_eq!(answered, ITEMS, "seed {seed}: not all puts have ended");
        let worked: BTreeSet<String> = done.keys().cloned().collect();
        assert!(
            worked.is_superset(&stored),
            "seed {seed}: something was lost"
        );
        twice += done.values().filter(|times| 1 < **times).count();
    }
    println!(
        "* of {} entries {twice} were worked on twice or more, {lost} claims lost",
        seeds() * ITEMS
    );
    assert!(
        0 < lost,
        "no worker ever lost its claim: the test shows nothing"
    );
}

/// Each fencing token belongs to one leader, and in the fault-free period at the end there is one
/// leader.
#[test]
fn one_leads_for_each_number() {
    let mut deposed = 0;
    for seed in 1..=seeds() {
        let mut world = World::new(seed, Some(rough()));
        let stand = || RecipeCommand::Stand {
            path: "/leader".into(),
        };
        for client in world.clients() {
            world.command(client, stand());
        }
        let mut reigns = BTreeSet::new();
        let mut leader = None;
        let mut faults = ClientFaults::new(&world, Span::from_ms(40_000), Span::from_ms(15_000));
        while faults.advance(&mut world) {
            let now = world.sim.now();
            if faults.is_due(&mut world) {
                // The client that was elected last is paused until its session has expired.
                if let Some(client) = leader.take() {
                    let span = world.rng.between(TIMEOUT.0, TIMEOUT.0 * 2);
                    world.paused.insert(client, now + Span(span));
                    world.sim.intervene(&SimAction::PauseClient(client));
                } else if let Some(client) = inject_fault(&mut world, Span(TIMEOUT.0 * 2), true) {
                    world.command(client, stand());
                }
            }
            world.step();
            for (client, event) in world.events() {
                match event {
                    RecipeEvent::Election { event, .. } => match event {
                        ElectionEvent::Elected { token } => {
                            assert!(reigns.insert(token), "seed {seed}: two reigns {token}");
                            leader = Some(client);
                        }
                        ElectionEvent::Deposed => {
                            deposed += 1;
                            world.command(client, stand());
                        }
                        ElectionEvent::Failed(error) => panic!("seed {seed}: {error}"),
                        _ => {}
                    },
                    other => panic!("seed {seed}: {other:?}"),
                }
            }
        }
        let leaders = world
            .clients()
            .filter(|client| world.sim.tokens(*client).count() == 1);
        assert_eq!(leaders.count(), 1, "seed {seed}: leaders in the calm");
        assert!(1 < reigns.len(), "seed {seed}: {} reigns", reigns.len());
    }
    println!("* {deposed} leaders learned late that they were deposed");
    assert!(
        0 < deposed,
        "no leader ever lost its session: the test shows nothing"
    );
}

/// Once the faults have ended, the watcher's list equals the group, although members and sessions
/// came and went.
#[test]
fn the_roll_agrees_with_the_members() {
    for seed in 1..=seeds() {
        let mut world = World::new(seed, Some(rough()));
        let path = || "/services/mail".to_owned();
        for client in world.clients() {
            world.command(client, RecipeCommand::Join { path: path() });
            world.command(client, RecipeCommand::Call { path: path() });
        }
        let mut seen: BTreeMap<ClientId, BTreeMap<String, Index>> = BTreeMap::new();
        let mut tokens: BTreeMap<ClientId, Index> = BTreeMap::new();
        let mut faults = ClientFaults::new(&world, Span::from_ms(30_000), Span::from_ms(15_000));
        while faults.advance(&mut world) {
            if faults.is_due(&mut world) {
                // A restarted process would draw the same names as before; the lock's test covers
                // that.
                inject_fault(&mut world, Span(TIMEOUT.0 * 2), false);
            }
            world.step();
            for (client, event) in world.events() {
                match event {
                    RecipeEvent::Member { event, .. } => match event {
                        MemberEvent::Joined { token } => drop(tokens.insert(client, token)),
                        MemberEvent::Failed(error) => panic!("seed {seed}: {error}"),
                        _ => {}
                    },
                    RecipeEvent::Group {
                        event: GroupEvent::Present(seats),
                        ..
                    } => {
                        let name = |data: &[u8]| String::from_utf8_lossy(data).into_owned();
                        let seats = seats
                            .into_iter()
                            .map(|seat| (name(&seat.data), Index(seat.token)));
                        seen.insert(client, seats.collect());
                    }
                    other => panic!("seed {seed}: {other:?}"),
                }
            }
        }
        let there: BTreeMap<String, Index> = tokens
            .iter()
            .map(|(client, token)| (format!("client {}", client.0), *token))
            .collect();
        assert_eq!(there.len(), CLIENTS as usize, "seed {seed}");
        for client in world.clients() {
            assert_eq!(
                seen.get(&client),
                Some(&there),
                "seed {seed}: as {client:?} sees it"
            );
        }
    }
}

/// No client is inside before all have arrived, and none is out before all have begun to leave,
/// although connections break and processes pause for less than their session timeout.
#[test]
fn all_enter_before_one_leaves() {
    for seed in 1..=seeds() {
        let mut world = World::new(seed, None);
        let path = || "/barrier".to_owned();
        let parties = CLIENTS;
        for round in 0..5 {
            let mut asked = BTreeSet::new();
            let mut inside = BTreeSet::new();
            let mut leaving = BTreeSet::new();
            let mut left = BTreeSet::new();
            let clients: Vec<ClientId> = world.clients().collect();
            let mut next = world.sim.now();
            let limit = next + Span::from_ms(60_000);
            while left.len() < clients.len() {
                let now = world.sim.now();
                assert!(
                    now < limit,
                    "seed {seed} round {round}: {inside:?} {leaving:?} {left:?}"
                );
                wake(&mut world);
                if next <= now {
                    next = now + Span::from_ms(world.rng.between(50, 400));
                    match clients.iter().find(|client| !asked.contains(*client)) {
                        Some(client) => {
                            asked.insert(*client);
                            let path = path();
                            world.command(*client, RecipeCommand::Enter { path, parties });
                        }
                        None => {
                            inject_fault(&mut world, Span(TIMEOUT.0 / 4), false);
                        }
                    }
                }
                world.step();
                for (client, event) in world.events() {
                    let RecipeEvent::Barrier { event, .. } = event else {
                        panic!("{event:?}")
                    };
                    match event {
                        DoubleBarrierEvent::Entered => {
                            assert_eq!(
                                asked.len(),
                                clients.len(),
                                "seed {seed}: {client:?} is early"
                            );
                            inside.insert(client);
                            if leaving.insert(client) {
                                world.command(client, RecipeCommand::Exit { path: path() });
                            }
                        }
                        DoubleBarrierEvent::Left => {
                            assert_eq!(
                                leaving.len(),
                                clients.len(),
                                "seed {seed}: {client:?} has left early"
                            );
                            left.insert(client);
                        }
                        other => panic!("seed {seed}: {other:?}"),
                    }
                }
            }
        }
    }
}

/// Each confirmed addition was made once; one with an unknown outcome may have been made.
#[test]
fn a_counter_counts_what_it_says() {
    for seed in 1..=seeds() {
        let mut world = World::new(seed, Some(rough()));
        let add = |number| RecipeCommand::Add {
            path: "/count".into(),
            number,
        };
        let (mut made, mut unknown, mut last) = (0, 0, 0);
        for client in world.clients() {
            world.command(client, add(1));
        }
        let mut faults = ClientFaults::new(&world, Span::from_ms(30_000), Span::from_ms(15_000));
        let mut is_read = false;
        while faults.advance(&mut world) {
            if !is_read && faults.is_calm_for(&world, Span::from_ms(12_000)) {
                is_read = true;
                world.command(ClientId(1), add(0));
            }
            if faults.is_due(&mut world) {
                inject_fault(&mut world, Span(TIMEOUT.0 * 2), false);
            }
            world.step();
            for (client, event) in world.events() {
                let RecipeEvent::Counter { event, .. } = event else {
                    panic!("{event:?}")
                };
                match event {
                    CounterEvent::Added { value } if is_read => last = value,
                    CounterEvent::Added { .. } => made += 1,
                    CounterEvent::Unknown => unknown += 1,
                    other => panic!("seed {seed}: {other:?}"),
                }
                if !faults.is_calm {
                    world.command(client, add(1));
                }
            }
        }
        assert!(
            made <= last && last <= made + unknown,
            "seed {seed}: {made} made, {unknown} unknown, and it says {last}"
        );
        assert!(20 < made, "seed {seed}: {made} made");
    }
}
