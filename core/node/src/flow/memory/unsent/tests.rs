use super::*;

const MIB: usize = 1 << 20;
const SLOW: Action = Action::Evict(Eviction::SlowReader);

/// With an allowance of 8 MiB.
fn unsent() -> Unsent {
    Unsent::new(&Limits::default().within(Some(32 << 20)))
}

fn at(ms: u64) -> Time {
    Time(0) + Span::from_ms(ms)
}

fn replies(replies: usize, taken: usize) -> Output {
    Output {
        replies,
        taken,
        ..Output::default()
    }
}

fn events(mib: usize, taken: usize) -> Output {
    Output {
        events: mib * MIB,
        taken,
        ..Output::default()
    }
}

fn may_build(unsent: &mut Unsent, id: u64, bytes: usize, own: usize) -> bool {
    unsent.is_negligible(bytes, own) || unsent.may_build(AccountId(id), bytes, own, || at(0))
}

fn evictions(unsent: &mut Unsent, now: Time) -> Vec<(u64, Action)> {
    let mut actions = Vec::new();
    unsent.enforce(now, &mut |id, action| actions.push((id.0, action)));
    actions.retain(|(_, action)| *action != Action::Wake);
    actions
}

/// Readers 1 to 7 hold 1 MiB each, and 8 waits. Between two checks, each takes `speed(id)` bytes.
/// Returns the first evictions and their time.
fn first_evictions(speed: impl Fn(u64) -> usize) -> Option<(u64, Vec<(u64, Action)>)> {
    let mut unsent = unsent();
    assert!((1..=7).all(|id| may_build(&mut unsent, id, MIB, 0)));
    assert!(!may_build(&mut unsent, 8, MIB, 0));
    (0..60_000).step_by(200).find_map(|ms| {
        let evictions = evictions(&mut unsent, at(ms));
        for id in 1..=7 {
            unsent.report(AccountId(id), replies(MIB, speed(id)), at(ms));
        }
        (!evictions.is_empty()).then_some((ms, evictions))
    })
}

#[test]
fn nobody_who_reads_is_closed_on_a_full_link() {
    // 350 kB per second in all, and one reader gets next to nothing.
    assert_eq!(first_evictions(|id| if id == 1 { 1 } else { 11_700 }), None);
}

#[test]
fn beside_an_idle_link_the_slowest_reader_makes_room() {
    let speed = |id| if id == 4 { 100 } else { 200 };
    assert_eq!(first_evictions(speed), Some((3_000, [(4, SLOW)].into())));
}

#[test]
fn a_reader_that_takes_nothing_is_closed_even_on_a_full_link() {
    let speed = |id| if id == 4 { 0 } else { MIB };
    let stalled = (4, Action::Evict(Eviction::StalledReader));
    assert_eq!(first_evictions(speed), Some((10_200, [stalled].into())));
}

#[test]
fn a_stalled_reader_times_out_without_a_budget_unless_it_waits_for_the_server() {
    let mut unsent = Unsent::new(&Limits::default());
    let unleased = Output {
        awaits_server: true,
        ..replies(MIB, 0)
    };
    unsent.report(AccountId(1), replies(MIB, 0), at(0));
    unsent.report(AccountId(2), unleased, at(0));
    assert_eq!(evictions(&mut unsent, at(30_000)), []);
    let stalled = (1, Action::Evict(Eviction::StalledReader));
    assert_eq!(evictions(&mut unsent, at(32_000)), [stalled]);
}

#[test]
fn a_waiter_gets_the_room_that_a_reader_frees() {
    let mut unsent = unsent();
    assert!((1..=7).all(|id| may_build(&mut unsent, id, MIB, 0)));
    assert!(!may_build(&mut unsent, 8, MIB, 0));
    assert!(may_build(&mut unsent, 9, 60_000, 0), "its socket takes it");
    unsent.report(AccountId(1), Output::default(), at(0));
    assert!(!may_build(&mut unsent, 10, MIB, 0), "another was first");
    let mut woken = Vec::new();
    unsent.enforce(at(0), &mut |id, _| woken.push(id.0));
    assert_eq!(woken, [8]);
    assert!(may_build(&mut unsent, 8, MIB, 0));
    (1..=10).for_each(|id| unsent.forget(AccountId(id)));
    assert!(unsent.readers.is_empty() && unsent.line.is_empty());
    assert_eq!(unsent.replies + unsent.called, 0);
}

#[test]
fn pipelines_use_only_half_of_the_allowance() {
    let mut unsent = unsent();
    let mut depth = |id| (0..).find(|count| !may_build(&mut unsent, id, MIB, count * MIB));
    assert_eq!([1, 2, 3].map(&mut depth), [Some(3), Some(1), Some(1)]);
    assert!(unsent.line.is_empty(), "each waits for its own client");
}

#[test]
fn beyond_the_allowance_only_small_reads_pass() {
    let mut unsent = unsent();
    (0..200).for_each(|id| unsent.report(AccountId(id), replies(60_000, 0), at(0)));
    assert!(may_build(&mut unsent, 200, 4_000, 0));
    assert!(!may_build(&mut unsent, 201, 5_000, 0));
}

#[test]
fn the_watcher_furthest_behind_is_closed_and_no_other() {
    let mut unsent = unsent();
    unsent.report(AccountId(1), replies(3 * MIB, 0), at(0));
    unsent.report(AccountId(2), events(3, 0), at(0));
    unsent.report(AccountId(3), events(5, 0), at(0));
    assert_eq!(evictions(&mut unsent, at(9_000)), []);
    // The largest backlog belongs to a client that reads.
    unsent.report(AccountId(3), events(6, MIB), at(9_000));
    let behind = (2, Action::Evict(Eviction::TooManyEvents));
    assert_eq!(evictions(&mut unsent, at(9_000)), [behind]);
}

#[test]
fn a_greater_excess_of_events_leaves_less_time_to_read() {
    for (mib, ms) in [(10, 640), (16, 250), (80, 10)] {
        let mut unsent = unsent();
        unsent.report(AccountId(1), events(mib, 0), at(0));
        assert_eq!(evictions(&mut unsent, at(ms - 1)), []);
        assert_eq!(unsent.deadline(), at(ms));
        assert_eq!(evictions(&mut unsent, at(ms)).len(), 1);
    }
}

#[test]
fn events_that_wait_for_a_lease_count_until_they_are_released() {
    let mut unsent = unsent();
    unsent.count_held(at(0), || {
        [(AccountId(1), 6 * MIB), (AccountId(2), 7 * MIB)].into()
    });
    let behind = (2, Action::Evict(Eviction::TooManyEvents));
    assert_eq!(evictions(&mut unsent, at(1_000)), [behind]);
    assert_eq!(unsent.bytes(), 6 * MIB);
    unsent.count_held(at(1_000), BTreeMap::new);
    assert!(unsent.readers.is_empty());
}

#[test]
fn a_download_counts_and_may_pause_for_a_minute() {
    let mut unsent = unsent();
    let download = Output {
        download: 20 * MIB,
        ..Output::default()
    };
    unsent.report(AccountId(1), download, at(0));
    assert_eq!(unsent.bytes(), 20 * MIB);
    // It takes a quarter of the allowance, so that a read waits meanwhile.
    assert!((2..=6).all(|id| may_build(&mut unsent, id, MIB, 0)));
    assert!(!may_build(&mut unsent, 7, MIB, 0));
    let first = (0..90_000).step_by(200).find_map(|ms| {
        let evictions = evictions(&mut unsent, at(ms));
        (!evictions.is_empty()).then_some((ms, evictions))
    });
    let stalled = Vec::from([(1, Action::Evict(Eviction::StalledReader))]);
    assert_eq!(first, Some((60_200, stalled)));
}

#[test]
fn prompt_and_impatient_clients_pass_slow_readers() {
    let mut unsent = unsent();
    let (prompt, impatient) = (AccountId(20), AccountId(21));
    assert!(may_build(&mut unsent, prompt.0, MIB, 0));
    unsent.report(prompt, replies(0, MIB), at(0));
    for id in 1..=prompt.0 {
        unsent.set_timeout(AccountId(id), Span::from_ms(40_000));
    }
    unsent.set_timeout(impatient, Span::from_ms(6_000));
    for id in 1..=7 {
        assert!(may_build(&mut unsent, id, MIB, 0));
        unsent.report(AccountId(id), replies(MIB, 1), at(0));
    }
    assert!((8..=impatient.0).all(|id| !may_build(&mut unsent, id, MIB, 0)));
    for id in [prompt, impatient] {
        let mut woken = Vec::new();
        unsent.enforce(at(1), &mut |id, _| woken.push(id));
        assert_eq!(woken, [id]);
        assert!(may_build(&mut unsent, id.0, MIB, 0));
        assert!(!unsent.is_exceeded());
        unsent.report(id, replies(0, MIB), at(1));
    }
    unsent.enforce(at(2), &mut |id, _| panic!("{id:?} must wait"));
}
