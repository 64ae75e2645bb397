//! The tree against a plain ordered map, through splits, joins, clones and reloads.

use alloc::collections::BTreeMap;
use alloc::format;

use super::*;
use crate::base::rng::Rng;

type Model = BTreeMap<(usize, String), Record>;

/// Prefixes that end inside a character, and some that are longer than a block.
fn draw_path(rng: &mut Rng) -> String {
    let parent = match rng.below(100) {
        0 => format!("/{}", "x".repeat(1_000 * rng.between(1, 5) as usize)),
        number => [
            "",
            "/a",
            "/a-",
            "/a-shared-prefix-\u{e4}",
            "/a-shared-prefix-\u{e5}",
            "/a/7",
        ][number as usize % 6]
            .into(),
    };
    format!("{parent}/{}", rng.below(700))
}

/// Paths like those of real deployments, which differ in several places that are far apart.
fn draw_real_path(rng: &mut Rng) -> String {
    let (group, item) = (rng.below(25), rng.below(40));
    match rng.below(5) {
        0 => format!("/flat/{:07}", group * 40 + item),
        1 => format!("/folders/d{group:05}/n{:08}", group * 1_000 + item),
        2 => format!("/brokers/topics/orders-{group}/partitions/{item}/state"),
        // These znodes have no parents, but `usage` relies on no depth being empty.
        3 => format!("/{}", group * 40 + item).repeat(1 + item as usize % 7),
        _ => format!(
            "/clickhouse/tables/{:016x}/shard-01/replicas/chi-0-{}/parts/20261231_{item}_{item}_0",
            Rng::new(group).next_u64(),
            item % 2
        ),
    }
}

fn draw_data(rng: &mut Rng) -> Option<Vec<u8>> {
    let longest = match rng.below(200) {
        0 => 70_000,
        1..8 => 5_000,
        8..20 => return None,
        _ => 100,
    };
    Some(vec![rng.next_u64() as u8; rng.below(longest) as usize])
}

fn write(tree: &mut Tree, model: &mut Model, rng: &mut Rng, path: String, delete_percent: u64) {
    let key = (path::depth(&path), path.clone());
    let facts = Facts {
        mtime_ms: rng.next_u64() >> rng.below(64),
        ..Facts::default()
    };
    if rng.below(100) < delete_percent {
        assert_eq!(
            tree.take(&path).map(|taken| taken.record),
            model.remove(&key)
        );
    } else if rng.chance(300)
        && let Some((place, znode)) = tree.find(&path)
    {
        assert_eq!(znode.path(), path);
        tree.change(place, &facts, Edit::Metadata);
        let record = Record::new(&path, &facts, model[&key].data());
        model.insert(key, record);
    } else {
        let record = Record::new(&path, &facts, draw_data(rng).as_deref());
        assert_eq!(tree.put(record.clone()), model.insert(key, record));
    }
}

fn check(tree: &Tree, model: &Model) {
    assert!(
        tree.iter()
            .map(Znode::to_record)
            .eq(model.values().cloned())
    );
    assert_eq!(tree.count(), model.len() as u64);
    assert_eq!(
        tree.record_bytes,
        model
            .values()
            .map(|record| record.0.len() as u64)
            .sum::<u64>()
    );
    assert!(tree.is_digest_right());
    assert!(tree.znodes.blocks.iter().all(|block| block.len() > 0));
    for (_, path) in model.keys() {
        tree.prefetch([path, "/absent", ""].into_iter(), true);
        let znode = tree.get(path).unwrap();
        assert_eq!((znode.path(), znode.name()), (&**path, path::name(path)));
    }
    for root in [
        "/",
        "/a",
        "/a-",
        "/a-shared-prefix-\u{e4}",
        "/folders/d00007",
        "/brokers/topics/orders-1/partitions/7",
    ] {
        let below = || {
            model
                .values()
                .filter(|record| record.path().starts_with(&*path::prefix(root)))
        };
        let bytes = below().map(|record| length(record.data()) as i64).sum();
        assert_eq!(
            tree.usage(root),
            Usage {
                count: below().count() as i64,
                bytes
            }
        );
        let children = below()
            .map(Record::path)
            .filter(|child| path::parent(child) == root);
        assert!(
            tree.children(root)
                .map(|child| child.to_path())
                .eq(children)
        );
    }
}

#[test]
fn the_tree_and_its_clones_match_an_ordered_map() {
    compare_with_model(draw_path);
}

#[test]
fn trees_of_real_shapes_match_an_ordered_map() {
    compare_with_model(draw_real_path);
}

fn compare_with_model(draw_path: fn(&mut Rng) -> String) {
    for seed in 0..4 {
        let (mut tree, mut model, mut rng) = (Tree::new(), Model::new(), Rng::new(seed));
        for (round, delete_percent) in [0, 30, 95, 95, 10, 50].into_iter().enumerate() {
            let (frozen, frozen_model) = (tree.clone(), model.clone());
            let mut recent = tree.clone();
            for left in (0..5_000).rev() {
                let path = draw_path(&mut rng);
                write(&mut tree, &mut model, &mut rng, path, delete_percent);
                // Few enough changes for the loader to share most blocks.
                if left == 20 << seed {
                    recent = tree.clone();
                }
            }
            check(&tree, &model);
            check(&frozen, &frozen_model);
            let (mut repacked, mut cursor) = (tree.clone(), RepackCursor::default());
            while let Some(next) = repacked.repack(cursor) {
                cursor = next;
            }
            check(&repacked, &model);
            assert!(repacked.znodes.blocks.len() < tree.znodes.blocks.len());
            for mut loader in [
                Loader::default(),
                Loader::over(&frozen),
                Loader::over(&recent),
            ] {
                let mut loaded = tree.clone();
                model
                    .values()
                    .for_each(|record| loader.push(record.borrow(), length(record.data())));
                loader.finish(&mut loaded);
                check(&loaded, &model);
                if round as u64 == seed {
                    tree = loaded;
                }
            }
        }
    }
}

#[test]
fn blocks_stay_well_filled_in_any_order_and_after_deletes() {
    for stride in [1, 4_999, 1_237] {
        let mut tree = Tree::new();
        let numbers = || (0..5_000).map(|step| step * stride % 5_000);
        for number in numbers() {
            tree.put(Record::new(
                &format!("/{number:04}"),
                &Facts::default(),
                None,
            ));
        }
        assert!(tree.znodes.blocks.len() < 5_000 / 7, "{stride}");
        for number in numbers().filter(|number| number % 10 != 0) {
            tree.take(&format!("/{number:04}"));
        }
        assert!(tree.znodes.blocks.len() < 500 / 2, "{stride}");
    }
}

#[test]
fn a_packed_block_takes_a_create_without_a_split() {
    let create =
        |tree: &mut Tree, path: String| tree.put(Record::new(&path, &Facts::default(), None));
    let mut tree = Tree::new();
    for number in 0..3_000 {
        create(&mut tree, format!("/{:04}", number * 7 % 3_000));
    }
    assert!(tree.repack(RepackCursor::default()).is_none());
    let blocks = tree.znodes.blocks.len();
    assert_eq!(blocks, 3_000 / (SLOTS - 1));
    for number in (0..3_000).step_by(SLOTS) {
        create(&mut tree, format!("/{number:04}-new"));
    }
    assert_eq!(tree.znodes.blocks.len(), blocks);
}
