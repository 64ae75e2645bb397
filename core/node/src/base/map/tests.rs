//! Compares the map with the standard library's, and checks that clones never change.

use alloc::collections::BTreeMap;
use alloc::string::String;
use core::cell::Cell;

use proptest::prelude::*;

use super::*;

#[derive(Clone, PartialEq, Eq, Debug)]
struct Pair(u64, String, u32);

impl Item for Pair {
    fn key(&self) -> Key<'_> {
        Key {
            first: self.0,
            rest: self.1.as_bytes(),
        }
    }
}

type Model = BTreeMap<(u64, String), u32>;

/// Checks the invariants of every page, and compares the map with the model.
fn check(map: &Map<Pair>, model: &Model) {
    let pairs = |map: &Map<Pair>| map.iter().cloned().collect::<Vec<_>>();
    let expected = model
        .iter()
        .map(|((first, rest), value)| Pair(*first, rest.clone(), *value));
    assert_eq!(pairs(map), expected.collect::<Vec<_>>());
    assert_eq!(map.len(), model.len());
    for (rank, (first, rest)) in model.keys().enumerate() {
        let key = Pair(*first, rest.clone(), 0);
        assert_eq!(map.rank(key.key()), rank);
        let behind = Pair(*first, alloc::format!("{rest}\0"), 0);
        assert_eq!(map.rank(behind.key()), rank + 1);
    }
    // Shortened keys are mostly absent, and leave the tries at every depth.
    for (number, (first, rest)) in model.keys().enumerate() {
        let short = Pair(*first, rest[..number % (rest.len() + 1)].into(), 0);
        let expected = model.range(..=(short.0, short.1.clone())).next_back();
        let found = map.last(short.key(), Ordering::is_le);
        let key = found.map(|(_, pair)| (pair.0, pair.1.clone()));
        assert_eq!(key.as_ref(), expected.map(|(key, _)| key));
        let whole = Pair(*first, rest.clone(), 0);
        let guesses = map.guess_all(&[short.key(), whole.key()]);
        assert!(guesses[0].is_none() || guesses[0] == found);
        assert_eq!(guesses[1], map.find(whole.key()));
    }
    check_node(&map.root);
}

fn check_node(node: &Node<Pair>) {
    match node {
        Node::Leaf(page) => check_page(page),
        Node::Inner(page) => {
            assert!(!page.items.is_empty());
            check_page(page);
            for branch in &page.items {
                assert_eq!(branch.weight, branch.child.weight());
                check_node(&branch.child);
            }
        }
    }
}

fn check_page<I: Item>(page: &Page<I>) {
    assert!(page.items.len() < PAGE);
    assert!(
        page.items
            .windows(2)
            .all(|pair| pair[0].key() < pair[1].key())
    );
    // A trie depends only on its keys, not on the inserts and removals that led to it.
    let mut rebuilt = Page::new();
    rebuilt.append(page.items.clone());
    assert_eq!(page.trie, rebuilt.trie);
}

#[derive(Clone, Debug)]
enum Step {
    Insert(u64, String, u32),
    Remove(u64, String),
    Change(u64, String, u32),
    /// Removes up to this many items, from this key on.
    Drain(u64, String, usize),
    /// Inserts this many items in ascending order after this key.
    Fill(u64, String, u32),
    Clone,
}

fn step() -> impl Strategy<Value = Step> {
    let key = || {
        let first = prop_oneof![9 => 0..3_u64, 1 => any::<u64>()];
        (
            first,
            prop_oneof![
                "[ab]{0,12}",
                r"[\x00\x01\x7F]{0,3}",
                "(/[ab]-shared-part){0,4}"
            ],
        )
    };
    prop_oneof![
        6 => (key(), any::<u32>()).prop_map(|((a, b), c)| Step::Insert(a, b, c)),
        4 => key().prop_map(|(a, b)| Step::Remove(a, b)),
        2 => (key(), any::<u32>()).prop_map(|((a, b), c)| Step::Change(a, b, c)),
        1 => (key(), 0..500_usize).prop_map(|((a, b), c)| Step::Drain(a, b, c)),
        2 => (key(), 0..500_u32).prop_map(|((a, b), c)| Step::Fill(a, b, c)),
        1 => Just(Step::Clone),
    ]
}

fn run(step: Step, map: &mut Map<Pair>, model: &mut Model) {
    match step {
        Step::Insert(a, b, c) => {
            let old = map.insert(Pair(a, b.clone(), c)).map(|old| old.2);
            assert_eq!(old, model.insert((a, b), c));
        }
        Step::Remove(a, b) => {
            let old = map.remove(Pair(a, b.clone(), 0).key()).map(|old| old.2);
            assert_eq!(old, model.remove(&(a, b)));
        }
        Step::Change(a, b, c) => {
            let key = Pair(a, b.clone(), 0);
            let found = map
                .find(key.key())
                .map(|(place, pair)| (place, pair.clone()));
            if let Some((place, pair)) = &found {
                assert_eq!(map.at(*place), Some(pair));
                assert_eq!(map.update(*place, |item| item.clone()), *pair);
            }
            let there = map.get_mut(key.key());
            assert_eq!(found.map(|(_, pair)| pair).as_ref(), there.as_deref());
            let expected = model.get_mut(&(a, b));
            assert_eq!(
                there.as_ref().map(|pair| pair.2),
                expected.as_ref().map(|value| **value)
            );
            if let (Some(there), Some(expected)) = (there, expected) {
                (there.2, *expected) = (c, c);
            }
        }
        Step::Drain(a, b, count) => {
            let from = Pair(a, b.clone(), 0);
            let pairs: Vec<Pair> = map.range(from.key()).take(count).cloned().collect();
            let keys: Vec<_> = model
                .range((a, b)..)
                .take(count)
                .map(|(k, _)| k.clone())
                .collect();
            assert_eq!(pairs.len(), keys.len());
            for (pair, key) in pairs.iter().zip(keys) {
                assert_eq!((pair.0, &pair.1), (key.0, &key.1));
                assert_eq!(map.get(pair.key()), Some(pair));
                assert_eq!(map.remove(pair.key()).map(|old| old.2), model.remove(&key));
            }
        }
        Step::Fill(a, b, count) => {
            for number in 0..count {
                let key = alloc::format!("{b}{number:06}");
                run(Step::Insert(a, key, number), map, model);
            }
        }
        Step::Clone => {}
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]
    #[test]
    fn is_an_ordered_map_whose_clones_do_not_change(steps in prop::collection::vec(step(), 0..60)) {
        let (mut map, mut model) = (Map::new(), Model::new());
        let mut clones = Vec::new();
        for step in steps {
            if let Step::Clone = step {
                clones.push((map.clone(), model.clone()));
            }
            run(step, &mut map, &mut model);
        }
        check(&map, &model);
        let retired = clones.pop().map(|(map, _)| map.retire());
        if let Some(mut retired) = retired {
            while retired.drop_pages(3) {}
        }
        for (map, model) in &clones {
            check(map, model);
        }
        check(&map, &model);
    }
}

/// The children of `/zookeeper` are such greater keys for most znodes of their depth.
#[test]
fn ascending_keys_fill_their_pages_before_a_few_greater_ones() {
    let mut map = Map::new();
    for first in [u64::MAX, u64::MAX - 1].into_iter().chain(0..1_000) {
        map.insert(Pair(first, String::new(), 0));
    }
    let Node::Inner(root) = &*map.root else {
        panic!("one page cannot hold them");
    };
    assert_eq!(root.items.len(), 17);
}

#[test]
fn a_search_reads_one_key_wherever_the_keys_differ() {
    #[derive(Clone)]
    struct Counted<'a>(Pair, &'a Cell<usize>);

    impl Item for Counted<'_> {
        fn key(&self) -> Key<'_> {
            self.1.update(|reads| reads + 1);
            self.0.key()
        }
    }

    let reads = Cell::new(0);
    for per_folder in [1, 7, 100, 20_000] {
        let pair = |number: usize| {
            let path = alloc::format!("/{:05}/partitions/{number:05}/state", number / per_folder);
            Pair(4, path, 0)
        };
        let mut map = Map::new();
        for number in (0..20_000).step_by(2) {
            map.push(Counted(pair(number), &reads));
        }
        for number in 0..20_000 {
            reads.set(0);
            assert_eq!(map.rank(pair(number).key()), number.div_ceil(2));
            assert_eq!(reads.get(), 1);
        }
    }
}
