//! The paths and values of the two trees. Every znode is a function of its number.

use core::hash::{Hash, Hasher};
use std::hash::DefaultHasher;

pub(super) const SHORT_ROOT: &str = "/benchmark-short";
pub(super) const LONG_ROOT: &str = "/clickhouse";
/// A ClickHouse table has about this many znodes: parts on three replicas, block hashes and a log.
const PER_TABLE: u32 = 2_500;
const FOLDERS: [&str; 5] = [
    "replicas/chi-analytics-0-0/parts",
    "replicas/chi-analytics-0-1/parts",
    "replicas/chi-analytics-0-2/parts",
    "blocks",
    "log",
];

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

/// The keys of `otterkeeper bench`.
pub(super) fn short(number: u32, count: u32) -> String {
    let digits = (count - 1).to_string().len().max(6);
    format!("{SHORT_ROOT}/{number:0digits$}")
}

/// Tables take turns, so that adjacent znodes differ in their zxids and times.
pub(super) fn long(number: u32, count: u32) -> String {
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
        "{LONG_ROOT}/tables/{uuid}/shard-eu-{:02}/{folder}/{name}",
        table % 16
    )
}
