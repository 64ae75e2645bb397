//! No row of the cost table has a step with more than the bounded work, or with much more
//! allocation than its counted work explains.

use otterkeeper_node::internal::cost_table::Row;
use otterkeeper_sim_tests::counting::turnover;

/// The largest write, and a slice for each other part of a step.
const MOST_WORK: u64 = 70_000;
/// The bytes that a step may allocate and free: for each unit of work, and for copies of a request.
const BYTES_PER_WORK: u64 = 8 << 10;
const FIXED_BYTES: u64 = 64 << 20;
const PARTS: usize = 4;

fn check_part(part: usize) {
    let mut complaints = Vec::new();
    for row in Row::all().iter().skip(part).step_by(PARTS) {
        for divisor in [10, 1] {
            row.run(divisor, &mut |step| {
                let (work, bytes) = turnover(step);
                let is_bounded = work <= MOST_WORK || row.is_exception();
                if !is_bounded || bytes as u64 > FIXED_BYTES + BYTES_PER_WORK * work {
                    complaints.push(format!("{row} / {divisor}: work {work}, {bytes} bytes"));
                }
            });
        }
    }
    assert!(complaints.is_empty(), "{complaints:#?}");
}

#[test]
fn the_first_quarter_is_bounded() {
    check_part(0);
}

#[test]
fn the_second_quarter_is_bounded() {
    check_part(1);
}

#[test]
fn the_third_quarter_is_bounded() {
    check_part(2);
}

#[test]
fn the_fourth_quarter_is_bounded() {
    check_part(3);
}
