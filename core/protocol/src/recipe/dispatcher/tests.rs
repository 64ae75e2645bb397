//! What workers get, and what their verdicts touch.

mod world;

use self::world::World;
use super::JobEvent::{Done, Lost};
use super::*;

const A: usize = 0;
const B: usize = 1;
const NONE: [&str; 0] = [];
const VERDICTS: [Verdict; 3] = [Verdict::Finish, Verdict::GiveBack, Verdict::SetAside];

fn entry(number: i32) -> String {
    format!("entry-100-{number:010}")
}

/// The names of the entries that a client's workers have just got.
fn taken(world: &mut World, client: usize) -> Vec<String> {
    let name = |event| match event {
        JobEvent::Taken { name, .. } => name,
        other => panic!("{other:?} is no job"),
    };
    world.events(client).into_iter().map(name).collect()
}

/// A world in which worker 1 of client A has the only entry.
fn with_job() -> World {
    let mut world = World::new();
    world.put(&entry(0), "old");
    world.take(A, 1);
    assert_eq!(taken(&mut world, A), [entry(0)]);
    world
}

/// The order in which a single worker gets all entries.
fn drain(world: &mut World) -> Vec<String> {
    let mut names = Vec::new();
    while !world.children("/q/entries").is_empty() {
        world.take(A, 1);
        names.extend(taken(world, A));
        world.release(A, 1, Verdict::Finish);
        assert_eq!(world.events(A), [Done]);
    }
    names
}

#[test]
fn each_verdict_leaves_nothing_under_taken() {
    for (verdict, expected) in VERDICTS.into_iter().zip([(0, 0), (1, 0), (0, 1)]) {
        for loses_reply in [false, true] {
            let mut world = with_job();
            world.clients[A].loses_reply = loses_reply;
            world.release(A, 1, verdict);
            assert_eq!(world.events(A), [Done]);
            let count = |parent| world.children(parent).len();
            assert_eq!((count("/q/entries"), count("/q/failed/entries")), expected);
            assert_eq!(world.children("/q/taken"), NONE);
            assert!(world.clients[A].dispatcher.is_done());
        }
    }
}

#[test]
fn an_entry_goes_to_one_worker_even_if_a_reply_is_lost() {
    let mut world = World::new();
    for client in [A, B] {
        world.take(client, 1);
        world.clients[client].loses_reply = true;
    }
    world.put(&entry(0), "job");
    assert_eq!(taken(&mut world, A), [entry(0)]);
    assert_eq!(world.events(B), []);
    world.release(A, 1, Verdict::GiveBack);
    assert_eq!(taken(&mut world, B), [entry(0)]);
}

#[test]
fn a_late_verdict_spares_the_next_worker() {
    let operations: [fn(&mut World); 2] = [
        |world| world.delete(|path| path == "/q/taken/entry-100-0000000000"),
        |world| {
            world.delete(|_| true);
            world.put(&entry(0), "new");
        },
    ];
    for (verdict, event) in VERDICTS.into_iter().zip([Lost, Done, Lost]) {
        for operate in operations {
            let mut world = with_job();
            world.clients[A].is_offline = true;
            world.release(A, 1, verdict);
            operate(&mut world);
            world.take(B, 1);
            assert_eq!(taken(&mut world, B), [entry(0)]);

            world.clients[A].is_offline = false;
            world.run();
            assert_eq!(world.events(A).pop().as_ref(), Some(&event), "{verdict:?}");
            assert_eq!(world.events(B), []);
            assert_eq!(world.children("/q/entries"), [entry(0)]);
            world.release(B, 1, Verdict::Finish);
            assert_eq!(world.events(B), [Done]);
            assert_eq!(world.children("/q/taken"), NONE);
        }
    }
}

#[test]
fn a_late_verdict_spares_the_claim_of_another_library() {
    for (verdict, event) in VERDICTS.into_iter().zip([Lost, Done, Lost]) {
        let mut world = with_job();
        world.clients[A].is_offline = true;
        world.release(A, 1, verdict);
        world.delete(|path| path == "/q/taken/entry-100-0000000000");
        world.claim_without_receipt(&entry(0));
        world.clients[A].is_offline = false;
        world.run();
        assert_eq!(world.events(A).pop().as_ref(), Some(&event), "{verdict:?}");
        assert_eq!(world.children("/q/entries"), [entry(0)]);
        assert_eq!(world.children("/q/taken"), [entry(0)]);
    }
}

#[test]
fn workers_need_no_permission_to_write() {
    let mut world = World::new();
    world.allows_writing = false;
    world.put(&entry(0), "job");
    assert_eq!(drain(&mut world), [entry(0)]);
}

#[test]
fn a_late_verdict_spares_a_worker_whose_claim_was_delayed() {
    for verdict in VERDICTS {
        // B sends its claim while the entry is free, so the claim names no receipt to delete.
        let mut world = World::new();
        world.take(B, 1);
        world.clients[B].is_offline = true;
        world.put(&entry(0), "job");
        world.clients[B].is_offline = false;
        world.step(B);
        world.clients[B].is_offline = true;
        world.clients[B].dispatcher.refresh();

        world.take(A, 1);
        assert_eq!(taken(&mut world, A), [entry(0)]);
        world.clients[A].is_offline = true;
        world.release(A, 1, verdict);
        world.delete(|path| path == "/q/taken/entry-100-0000000000");
        world.clients[B].is_offline = false;
        world.run();
        assert_eq!(taken(&mut world, B), [entry(0)]);

        world.clients[A].is_offline = false;
        world.run();
        assert_eq!(world.events(B), [], "{verdict:?}");
        world.release(B, 1, Verdict::Finish);
        assert_eq!(world.events(B), [Done]);
        assert_eq!(world.children("/q/taken"), NONE);
    }
}

#[test]
fn a_worker_whose_claim_or_entry_is_deleted_leaves_nothing_behind() {
    for parent in ["/q/taken", "/q/entries"] {
        let mut world = with_job();
        world.delete(|path| path == join(parent, &entry(0)));
        assert_eq!(world.events(A), [Lost]);
        assert_eq!(world.children("/q/taken"), NONE);
    }
}

#[test]
fn a_new_entry_under_an_old_claim_is_not_the_workers_job() {
    let mut world = with_job();
    world.clients[A].is_offline = true;
    world.delete(|path| path.starts_with("/q/entries"));
    world.put(&entry(0), "new");
    world.clients[A].is_offline = false;
    world.run();
    assert_eq!(world.events(A), [Lost]);
    assert_eq!(drain(&mut world), [entry(0)]);
}

#[test]
fn a_worker_without_its_receipt_only_gives_up_its_claim() {
    let mut world = with_job();
    world.delete(is_receipt);
    world.release(A, 1, Verdict::Finish);
    assert_eq!(world.events(A), [Lost]);
    assert_eq!(world.children("/q/entries"), [entry(0)]);
    assert_eq!(world.children("/q/taken"), NONE);
}

#[test]
fn a_worker_whose_entry_is_deleted_before_it_gets_it_waits_for_another() {
    let mut world = World::new();
    world.put(&entry(0), "job");
    world.clients[A].dispatcher.take(1, "worker");
    while world.children("/q/taken").is_empty() {
        world.step(A);
    }
    world.delete(|path| path.starts_with("/q/entries"));
    assert_eq!(world.children("/q/taken"), NONE);
    world.put(&entry(1), "job");
    assert_eq!(taken(&mut world, A), [entry(1)]);
}

#[test]
fn workers_without_room_wait_for_another_claim_to_end() {
    let mut world = with_job();
    world.room = 2;
    for number in 1..=20 {
        world.put(&entry(number), "job");
        world.take(B, number as u64);
    }
    assert_eq!(world.events(B), []);
    world.release(A, 1, Verdict::Finish);
    let before = world.clients[B].requests;
    for number in 1..=20 {
        assert_eq!(taken(&mut world, B), [entry(number)]);
        world.release(B, number as u64, Verdict::Finish);
        assert_eq!(world.clients[B].out.events.remove(0), (number as u64, Done));
    }
    // One freed claim must not make all workers try to claim.
    assert!(world.clients[B].requests - before < 20 * 5);
}

#[test]
fn a_worker_fails_if_no_claim_will_free_any_room() {
    let mut world = World::new();
    world.room = 0;
    world.put(&entry(0), "job");
    world.take(A, 1);
    assert_eq!(
        world.events(A),
        [JobEvent::Failed(Error::QuotaExceeded, "/q/taken".into())]
    );
    assert!(no_room_for_claims("/q/taken").is_some_and(|reason| reason.contains("to /q/entries")));
}

#[test]
fn entries_keep_their_order_when_the_counter_wraps() {
    // The numbers cross the overflow, a change of their width, and zero, on more than one page.
    for first in [i32::MAX - 2, -1_000_000_003, -3] {
        for is_listening in [false, true] {
            let mut world = World::new();
            if is_listening {
                world.take(A, 9);
                world.release(A, 9, Verdict::GiveBack);
                world.events(A);
            }
            let mut names =
                Vec::from_iter((0..300).map(|offset| entry(first.wrapping_add(offset))));
            names.iter().for_each(|name| world.put(name, "job"));
            names.insert(0, format!("entry-007-{:010}", first.wrapping_add(300)));
            world.put(&names[0], "urgent");
            assert_eq!(drain(&mut world), names);
        }
    }
}

#[test]
fn an_entry_with_a_negative_number_is_set_aside_under_its_priority() {
    let mut world = World::new();
    world.put(&entry(i32::MIN), "job");
    world.take(A, 1);
    world.release(A, 1, Verdict::SetAside);
    // This tree appends no sequence numbers.
    assert_eq!(world.children("/q/failed/entries"), ["entry-100-"]);
}

#[test]
fn a_listing_forgets_the_tail_of_a_backlog_and_fetches_it_again() {
    let mut listing = Listing::new(&[entry(0)]);
    listing.add_page([].into_iter(), false);
    (0..3_000).for_each(|number| listing.set_entry(&entry(number), true));
    listing.trim();
    assert_eq!(
        (listing.free().count(), listing.horizon()),
        (2_048, Some(&entry(2_048)))
    );
    listing.set_entry(&entry(3_000), true);
    listing.add_page([&*entry(2_049)].into_iter(), true);
    assert_eq!(listing.free().last(), Some(&*entry(2_049)));
}
