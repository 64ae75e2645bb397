//! Settings and directories of services under the same faults as the other recipes.

use super::client_faults::{ClientFaults, inject_fault};
use super::*;

use otterkeeper_core::recipe::group::MemberEvent;
use otterkeeper_core::recipe::service::DirectoryEvent;
use otterkeeper_core::recipe::settings::{Settings, SettingsEvent, Written};

const PATH: &str = "/config/app";

/// Every update gives two keys the same value, and every other update sets a third key too: a
/// reader that sees anything else has seen half of an update.
fn check_whole(settings: &Settings, who: &str) {
    if settings.version == 0 {
        assert!(settings.values.is_empty(), "{who}: {settings:?}");
        return;
    }
    let text = |key: &str| {
        let value = settings.values.get(key)?;
        Some(String::from_utf8_lossy(value).into_owned())
    };
    let (left, right) = (text("left"), text("right"));
    assert!(left.is_some() && left == right, "{who}: {settings:?}");
    let number: u64 = left.and_then(|left| left.parse().ok()).expect("a number");
    let odd = (number % 2 == 1).then(|| number.to_string());
    assert_eq!(text("odd"), odd, "{who}: {settings:?}");
}

fn change(number: u64, version: Option<i32>) -> RecipeCommand {
    let value = Some(number.to_string());
    let odd = value.clone().filter(|_| number % 2 == 1);
    RecipeCommand::Change {
        path: PATH.into(),
        version,
        values: [("left", value.clone()), ("right", value), ("odd", odd)]
            .map(|(key, value)| (key.into(), value))
            .into(),
    }
}

/// Readers see an update whole or not at all, and of two updates for one version only one is made.
/// A confirmed update was made once, and once the faults have ended all readers see the last one.
/// Clients pause, die and lose their connections.
#[test]
fn updates_are_seen_whole_or_not_at_all() {
    let (mut outdated, mut unknown) = (0, 0);
    for seed in 1..=seeds() {
        let mut world = World::new(seed, Some(rough()));
        let read = || RecipeCommand::Read { path: PATH.into() };
        let mut number = 0;
        let mut next = |version| {
            number += 1;
            change(number, version)
        };
        for client in world.clients() {
            world.command(client, read());
            world.command(client, next(None));
        }
        let mut seen: BTreeMap<ClientId, Settings> = BTreeMap::new();
        // Versions that were confirmed to their writer.
        let mut versions: BTreeSet<i32> = BTreeSet::new();
        let mut lost = 0;
        // A restarted process would draw the same random IDs as before, so it only reads.
        let mut mute: BTreeSet<ClientId> = BTreeSet::new();
        let mut faults = ClientFaults::new(&world, Span::from_ms(30_000), Span::from_ms(15_000));
        while faults.advance(&mut world) {
            if faults.is_due(&mut world) {
                let dies = mute.is_empty() && !faults.is_rough_for(&world, Span::from_ms(15_000));
                if let Some(dead) = inject_fault(&mut world, Span(TIMEOUT.0 * 2), dies) {
                    mute.insert(dead);
                    seen.remove(&dead);
                    world.command(dead, read());
                }
            }
            world.step();
            for (client, event) in world.events() {
                let who = format!("seed {seed}: {client:?}");
                match event {
                    RecipeEvent::Read { event, .. } => {
                        let SettingsEvent::Now(settings) = event else {
                            panic!("{who}: {event:?}")
                        };
                        check_whole(&settings, &who);
                        let before = seen.insert(client, settings.clone());
                        let before = before.map_or(Index(0), |before| before.zxid);
                        assert!(before <= settings.zxid, "{who}: back to {settings:?}");
                        continue;
                    }
                    RecipeEvent::Changed { event, .. } => match event {
                        Written::Done { version } => {
                            assert!(versions.insert(version), "{who}: {version} twice");
                        }
                        Written::Outdated { .. } => outdated += 1,
                        Written::Unknown => lost += 1,
                        Written::Failed(error) => panic!("{who}: {error}"),
                    },
                    other => panic!("{who}: {other:?}"),
                }
                if !faults.is_calm && !mute.contains(&client) {
                    // Conditional on the last version seen, or unconditional.
                    let version = seen.get(&client).map(|settings| settings.version);
                    let version = version.filter(|_| world.rng.chance(500));
                    world.command(client, next(version));
                }
            }
        }
        let last = seen.get(&ClientId(1)).expect("it was told").clone();
        for client in world.clients() {
            assert_eq!(seen.get(&client), Some(&last), "seed {seed}: {client:?}");
        }
        let made = versions.len();
        // A client that died never learned the outcome of its last update.
        let most = made + lost + mute.len();
        let version = usize::try_from(last.version).expect("it counts");
        assert!(
            (made..=most).contains(&version) && 20 < made,
            "seed {seed}: version {version} after {made} updates, {lost} unknown"
        );
        unknown += lost;
    }
    println!("* {outdated} updates were outdated, {unknown} have no known outcome");
    assert!(
        0 < outdated,
        "nobody was ever too late: the test shows nothing"
    );
}

/// Once the faults have ended, the events of a directory add up to the services that run, although
/// members, sessions and processes came and went.
#[test]
fn a_directory_agrees_with_those_who_serve() {
    let (mut went, mut deaths) = (0, 0);
    for seed in 1..=seeds() {
        let mut world = World::new(seed, Some(rough()));
        let path = || "/services/mail".to_owned();
        for client in world.clients() {
            world.command(client, RecipeCommand::Join { path: path() });
            world.command(client, RecipeCommand::Look { path: path() });
        }
        let mut seen: BTreeMap<ClientId, BTreeMap<String, (String, Index)>> = BTreeMap::new();
        let mut tokens: BTreeMap<ClientId, Index> = BTreeMap::new();
        // A restarted client only watches.
        let mut dead: Option<ClientId> = None;
        let mut faults = ClientFaults::new(&world, Span::from_ms(30_000), Span::from_ms(20_000));
        while faults.advance(&mut world) {
            if faults.is_due(&mut world) {
                let dies = dead.is_none() && !faults.is_rough_for(&world, Span::from_ms(15_000));
                if let Some(client) = inject_fault(&mut world, Span(TIMEOUT.0 * 2), dies) {
                    dead = Some(client);
                    deaths += 1;
                    tokens.remove(&client);
                    seen.remove(&client);
                    world.command(client, RecipeCommand::Look { path: path() });
                }
            }
            world.step();
            for (client, event) in world.events() {
                let who = format!("seed {seed}: {client:?}");
                match event {
                    RecipeEvent::Member { event, .. } => match event {
                        MemberEvent::Joined { token } => drop(tokens.insert(client, token)),
                        MemberEvent::Failed(error) => panic!("{who}: {error}"),
                        _ => {}
                    },
                    RecipeEvent::Directory { event, .. } => {
                        let seat = |seat: otterkeeper_core::recipe::group::GroupMember| {
                            let address = String::from_utf8_lossy(&seat.data).into_owned();
                            (seat.name, (address, Index(seat.token)))
                        };
                        match event {
                            DirectoryEvent::All(seats) => {
                                let all = seats.into_iter().map(seat).collect();
                                assert_eq!(seen.insert(client, all), None, "{who}");
                            }
                            DirectoryEvent::Came(one) => {
                                let (name, one) = seat(one);
                                let known = seen.get_mut(&client).expect("All was said");
                                assert_eq!(known.insert(name, one), None, "{who}");
                            }
                            DirectoryEvent::Changed(one) => panic!("{who}: nobody changes {one:?}"),
                            DirectoryEvent::Went(one) => {
                                went += 1;
                                let (name, one) = seat(one);
                                let known = seen.get_mut(&client).expect("All was said");
                                assert_eq!(known.remove(&name), Some(one), "{who}");
                            }
                            DirectoryEvent::Failed(error) => panic!("{who}: {error}"),
                        }
                    }
                    other => panic!("{who}: {other:?}"),
                }
            }
        }
        let there: BTreeMap<String, Index> = tokens
            .iter()
            .map(|(client, token)| (format!("client {}", client.0), *token))
            .collect();
        assert_eq!(there.len(), CLIENTS as usize - usize::from(dead.is_some()));
        for client in world.clients() {
            let seen = seen.get(&client).expect("it was told");
            let seen: BTreeMap<String, Index> = seen.values().cloned().collect();
            assert_eq!(seen, there, "seed {seed}: as {client:?} sees it");
        }
    }
    println!("* {went} times somebody was seen to go, {deaths} processes died");
    assert!(0 < went && 0 < deaths, "the test shows nothing");
}
