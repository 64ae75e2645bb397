//! The paths and values of the large trees. Every znode is a function of its number.

use core::hash::{Hash, Hasher};
use std::hash::DefaultHasher;

pub(super) const CLICKHOUSE_ROOT: &str = "/clickhouse";
/// A ClickHouse table has about this many znodes: parts on three replicas, block hashes and a log.
const PER_TABLE: u32 = 2_500;
const FOLDERS: [&str; 5] = [
    "replicas/chi-analytics-0-0/parts",
    "replicas/chi-analytics-0-1/parts",
    "replicas/chi-analytics-0-2/parts",
    "blocks",
    "log",
];

/// The partitions of consecutive Kafka topics.
const PARTITIONS: [u32; 6] = [1, 3, 6, 12, 28, 50];
const TEAMS: [&str; 4] = ["billing", "orders", "search-ranking", "telemetry"];

#[derive(Clone, Copy)]
pub(super) struct Tree {
    pub(super) name: &'static str,
    /// The path of a znode with data, from its number and the number of such znodes.
    pub(super) path: fn(u32, u32) -> String,
    /// 2 if each such znode has a parent of its own, which counts towards the tree's size.
    pub(super) znodes_per_path: u32,
    pub(super) value_bytes: usize,
    /// Whether clients use TLS, and the znodes have a digest ACL.
    pub(super) is_secure: bool,
}

const ONE_PARENT: Tree = Tree {
    name: "one parent (short)",
    path: |number, _| format!("/benchmark-short/{number:07}"),
    znodes_per_path: 1,
    value_bytes: 100,
    is_secure: false,
};

/// The trees whose speed is compared. They differ only in their paths and security.
pub(super) const SHAPES: [Tree; 5] = [
    ONE_PARENT,
    Tree {
        name: "folders",
        path: folders,
        ..ONE_PARENT
    },
    Tree {
        name: "ClickHouse",
        path: clickhouse,
        ..ONE_PARENT
    },
    Tree {
        name: "Kafka",
        path: kafka,
        znodes_per_path: 2,
        ..ONE_PARENT
    },
    Tree {
        name: "TLS and ACL",
        path: folders,
        is_secure: true,
        ..ONE_PARENT
    },
];

/// The tree for memory, restarts and backups, whose values are as small as ClickHouse's.
pub(super) const LONG: Tree = Tree {
    name: "long",
    path: clickhouse,
    value_bytes: 47,
    ..ONE_PARENT
};

pub(super) fn random(seed: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    seed.hash(&mut hasher);
    hasher.finish()
}

/// Bytes that cannot be compressed.
pub(super) fn value(seed: u32, length: usize) -> Vec<u8> {
    (0_u32..)
        .flat_map(|word| random((seed, word)).to_le_bytes())
        .take(length)
        .collect()
}

fn folders(number: u32, _count: u32) -> String {
    format!("/folder/d{:05}/n{number:08}", number / 1_000)
}

fn kafka(number: u32, _count: u32) -> String {
    let per_group: u32 = PARTITIONS.iter().sum();
    let (group, mut partition, mut topic) = (number / per_group, number % per_group, 0);
    while partition >= PARTITIONS[topic] {
        partition -= PARTITIONS[topic];
        topic += 1;
    }
    let team = TEAMS[group as usize % TEAMS.len()];
    format!("/brokers/topics/{team}.tenant-{group}.events-{topic}/partitions/{partition}/state")
}

/// Tables take turns, so that adjacent znodes differ in their zxids and times.
fn clickhouse(number: u32, count: u32) -> String {
    let tables = count.div_ceil(PER_TABLE);
    let (table, row) = (number % tables, number / tables);
    let (folder, part) = (FOLDERS[row as usize % 5], row / 5);
    let draw = |field: u8| random((table, part, field));
    let day = format!("2026{:02}{:02}", draw(0) % 12 + 1, draw(1) % 28 + 1);
    let first = u64::from(part) * 200 + draw(2) % 100;
    let name = match folder {
        "blocks" => format!("{day}_{}_{}", draw(3), draw(4)),
        "log" => format!("log-{part:010}"),
        _ => format!("{day}_{first}_{}_{}", first + draw(3) % 100, draw(4) % 6),
    };
    let mut uuid = format!("{:016x}{:016x}", random(table), random(!table));
    for at in [20, 16, 12, 8] {
        uuid.insert(at, '-');
    }
    format!(
        "{CLICKHOUSE_ROOT}/tables/{uuid}/shard-eu-{:02}/{folder}/{name}",
        table % 16
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_number_has_its_own_path() {
        for tree in SHAPES {
            let paths = BTreeSet::from_iter((0..6_000).map(|number| (tree.path)(number, 6_000)));
            assert_eq!(paths.len(), 6_000, "{}", tree.name);
        }
    }
}
