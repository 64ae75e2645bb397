//! Clients that use the whole API on a cluster with faults: watches across reconnects, ACLs with
//! single permissions, ClickHouse Keeper's extensions, `reconfig`, read-only sessions, and requests
//! without a session.
//!
//! The workload's oracle can only look for contradictions between replies. Here, a reference model
//! that shares no code with the state machine executes the committed log, so every reply and every
//! event has exactly one right value.

mod check;
mod client;
mod inheritance;
mod late_write;
mod members;
mod model;
mod requests;
mod tree;
mod user;
mod watches;

use alloc::format;
use alloc::vec::Vec;

use self::client::{Client, Habit, Library, World};
use self::model::Model;
use self::user::User;
use super::phase::SeedRun;
use super::{Failure, SeedOptions, first_violation, plan_seed, recover};
use crate::base::id::Index;
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::sim::verify::oracle::{Complaint, Verdict, broken};
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{Faults, Property, Sim, SimSettings};

/// Long enough for a session to expire.
const DURATION: Span = Span::from_ms(9_000);

const CLIENTS: [(User, Library, Habit); 10] = [
    (User::SUPER, Library::Java, Habit::Reconnects),
    (User::ALICE, Library::Java, Habit::Reconnects),
    (User::BOB, Library::Java, Habit::Reconnects),
    (User::ALICE, Library::Native, Habit::Reconnects),
    (User::ANONYMOUS, Library::Java, Habit::AcceptsReadOnly),
    (User::ALICE, Library::Native, Habit::AcceptsReadOnly),
    (User::BOB, Library::Native, Habit::ReturnsAtExpiry),
    (User::BOB, Library::Native, Habit::Sessionless),
    (User::ALICE, Library::Native, Habit::Sessionless),
    (User::ANONYMOUS, Library::Native, Habit::Sessionless),
];

pub(super) fn run(seed_run: &mut SeedRun) -> Option<Failure> {
    let seed = seed_run.seed;
    seed_run.plan += ", then the whole API";
    let mut rng = Rng::stream(seed, 108);
    let mut settings = draw_cluster(&mut rng);
    settings.planted = seed_run.planted;
    let mut sim = Sim::launch(settings, seed);
    let mut world = World {
        sim: &mut sim,
        model: Model::new(),
        rng,
        hard_paths: &mut seed_run.hard_paths,
        newest: Index(0),
    };
    let failure = judge(&mut world, run_clients);
    seed_run.sent.add(world.sim.sent);
    let failure = failure.or_else(|| recover(world.sim));
    failure.or_else(|| judge(&mut world, late_write::run))
}

fn judge(world: &mut World<'_>, phase: fn(&mut World<'_>) -> Verdict) -> Option<Failure> {
    if let Err(Complaint(property, text)) = phase(world) {
        world.sim.breach(property, text);
    }
    first_violation(world.sim)
}

/// Three voters and a spare or two, with the faults and the snapshots of some other seed.
fn draw_cluster(rng: &mut Rng) -> SimSettings {
    let (other, _) = plan_seed(rng.next_u64(), &SeedOptions::default());
    let mut settings = SimSettings::as_shipped(rng.between(4, 5) as u8);
    (settings.voters, settings.log) = (Some(3), false);
    (settings.link, settings.disk) = (other.link, other.disk);
    settings.shares = Vec::from([AMPLE_SHARE]);
    // Each election postpones all expiries, so some runs have no faults. Only clients change the
    // membership, so that the model knows what it should be.
    let faults = other.faults.filter(|_| rng.chance(750));
    settings.faults = faults.map(|faults| Faults {
        members: 0,
        wipe: 0,
        ..faults
    });
    let node = &mut settings.node;
    node.compact_entries = other.node.compact_entries;
    node.keep_entries = other.node.keep_entries;
    node.reconfig = true;
    node.read_only_mode = true;
    node.super_digest = Some(User::SUPER.digest());
    if rng.chance(300) {
        node.watch_history_bytes = rng.between(500, 5_000);
        node.explain_bytes = rng.between(500, 20_000);
    }
    settings
}

fn run_clients(world: &mut World<'_>) -> Verdict {
    let start = world.sim.now();
    let end = start + DURATION;
    let mut clients =
        CLIENTS.map(|(user, library, habit)| Client::new(user, library, habit, start));
    let blame = |number: usize| {
        move |Complaint(property, text)| Complaint(property, format!("client {number}: {text}"))
    };
    while world.sim.now() < end && !world.sim.has_failed() {
        let deadlines = clients.iter().map(Client::deadline);
        let (due, number) = deadlines.zip(0..).min().unwrap_or((end, 0));
        // One event at a time, so that no entry is compacted before the model has seen it.
        if world.sim.run_until(due, 1) == 0 {
            clients[number].wake(world);
        }
        follow_log(world)?;
        for packet in world.sim.take_guest_packets() {
            if let Some(number) = clients.iter().position(|client| client.receives(&packet)) {
                let verdict = clients[number].receive(world, packet);
                verdict.map_err(blame(number))?;
                follow_log(world)?;
            }
        }
    }
    Ok(())
}

/// Has the model execute the entries that were committed since the last call.
fn follow_log(world: &mut World<'_>) -> Verdict {
    while world.model.zxid() < world.sim.committed() {
        let index = world.model.zxid().next();
        let mut views = world.sim.views().filter(|view| view.commit() >= index);
        let Some(entry) = views.find_map(|view| view.entry(index)) else {
            let text = format!("no member has the committed entry {index}");
            return broken(Property::LeaderCompleteness, text);
        };
        world.model.execute(entry, world.hard_paths)?;
    }
    Ok(())
}
