//! The longest step of each row of the cost table, at its limits and at a tenth, slowest first. Run
//! it with `cargo bench -p otterkeeper-core --bench longest_steps -- [PART OF A ROW'S NAME]`.

use core::cmp::Reverse;
use core::time::Duration;
use std::env;
use std::time::Instant;

use mimalloc::MiMalloc;
use otterkeeper_node::internal::cost_table::Row;

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// Rows with a longer step than this are run three times, and the median counts.
const NOTABLE: Duration = Duration::from_millis(30);

/// The time of the longest step, and its counted work.
fn longest_step(row: &Row, divisor: usize) -> (Duration, u64) {
    let mut longest = (Duration::ZERO, 0);
    row.run(divisor, &mut |step| {
        let start = Instant::now();
        let work = step();
        longest = longest.max((start.elapsed(), work));
    });
    longest
}

fn median(row: &Row) -> (Duration, u64) {
    let first = longest_step(row, 1);
    if first.0 < NOTABLE {
        return first;
    }
    let mut runs = [first, longest_step(row, 1), longest_step(row, 1)];
    runs.sort_unstable();
    runs[1]
}

fn main() {
    let filter = env::args()
        .skip(1)
        .find(|argument| !argument.starts_with('-'))
        .unwrap_or_default();
    let rows = Row::all()
        .into_iter()
        .filter(|row| row.to_string().contains(&filter));
    let mut results = Vec::from_iter(rows.map(|row| (median(&row), longest_step(&row, 10).0, row)));
    results.sort_by_key(|(longest, ..)| Reverse(*longest));
    println!("{:>8} {:>8} {:>8}  row", "ms", "work", "a tenth");
    for ((time, work), tenth, row) in results {
        let [ms, tenth] = [time, tenth].map(|time| time.as_secs_f64() * 1e3);
        let remark = if row.is_exception() {
            " (never split)"
        } else {
            ""
        };
        println!("{ms:8.1} {work:8} {tenth:8.1}  {row}{remark}");
    }
}
