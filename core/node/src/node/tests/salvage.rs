//! A salvaged state differs from the real one only where its report says so.

use alloc::collections::BTreeSet;

use super::*;
use crate::service::path;
use crate::wire::snapshot::salvage::Salvage;

fn random_write(rng: &mut Rng) -> Request {
    let mut draw = || {
        let path = format!("/{}/{}", rng.below(8), rng.below(12));
        op(&match rng.below(4) {
            0 => format!("delete {path}"),
            1 => format!("create {path}"),
            _ => format!("set {path} {}", rng.below(1_000)),
        })
    };
    let mut ops = vec![draw(), draw()];
    ops.truncate(1 + usize::from(rng.chance(100)));
    Request::Multi(ops)
}

#[test]
fn every_difference_after_a_lost_part_is_reported() {
    let (mut exact, mut reported) = (0, 0);
    for seed in 0..10 {
        let (mut alone, mut rng) = (Alone::new(), Rng::new(seed));
        let (conn, ..) = alone.open();
        for folder in 0..8 {
            alone.send(conn, write(&format!("create /{folder}")));
        }
        for _ in 0..500 {
            alone.send(conn, random_write(&mut rng));
        }
        let (meta, frozen) = alone.node().view().frozen();
        for _ in 0..100 {
            alone.send(conn, random_write(&mut rng));
        }
        let view = alone.node().view();
        for lost in 0..frozen.parts(200).count() {
            let parts = frozen.parts(200).enumerate();
            let mut salvage =
                Salvage::of_snapshot(parts.map(|(at, (part, _))| (at != lost).then_some(part)));
            for entry in (meta.last.index.0 + 1..).map_while(|at| view.entry(Index(at))) {
                salvage.apply(entry).unwrap();
            }
            let [[after, before]] = &salvage.losses.ranges[..] else {
                panic!("{:?}", salvage.losses)
            };
            let order = |path: &String| (path::depth(path), path.clone());
            let trees = [view.machine().tree(), salvage.machine.tree()];
            for path in trees
                .iter()
                .flat_map(|tree| tree.iter())
                .map(|znode| znode.to_path())
            {
                let is_lost = after.as_ref().is_none_or(|last| order(last) < order(&path))
                    && before
                        .as_ref()
                        .is_none_or(|next| order(&path) < order(next));
                if is_lost || salvage.losses.doubtful.contains(&path) {
                    reported += 1;
                    continue;
                }
                let [real, saved] = trees.map(|tree| tree.get(&path).map(|znode| znode.read()));
                assert_eq!(real, saved, "seed {seed}, part {lost}, {path}");
                assert!(trees[1].get(path::parent(&path)).is_some());
                exact += 1;
            }
        }
    }
    assert!(exact > reported && reported > 0, "{exact} {reported}");
}

#[test]
fn a_recreated_parent_is_closed_although_all_survivors_are_open() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    for path in ["/parent", "/parent/child"] {
        alone.send(conn, write(&format!("create {path}")));
    }
    let (_, frozen) = alone.node().view().frozen();
    let mut recreated = BTreeSet::new();
    for lost in 0..frozen.parts(1).count() {
        let parts = frozen.parts(1).enumerate();
        let salvage =
            Salvage::of_snapshot(parts.map(|(at, (part, _))| (at != lost).then_some(part)));
        let tree = salvage.machine.tree();
        for path in salvage.losses.placeholders.iter().cloned() {
            let acl = tree.acl(tree.get(&path).unwrap().open().0.acl).unwrap();
            assert!(
                acl.iter().all(|entry| entry.id.starts_with("lost-acl")),
                "{path}"
            );
            recreated.insert(path);
        }
    }
    assert!(recreated.contains("/") && recreated.contains("/parent"));
}
